#include "tools/agent/start_check.h"

#include <libvirt/virterror.h>

#include <future>
#include <thread>

#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/redis/text.h"
#include "drivers/redis/wire.h"
#include "drivers/xml/domain_resources.h"
#include "drivers/xml/domain_xml.h"
#include "tools/agent/controllers.h"
#include "tools/agent/inspection.h"
#include "tools/agent/membership.h"
#include "tools/agent/other_hosts.h"
#include "tools/agent/outbox.h"

namespace tools::agent {

namespace {

constexpr reactor::Duration kCheckLimit{2'000}, kAskAgain{300}, kReadEvery{20}, kDisksLimit{800};

// libvirt has locked the domain while it waits for its hook. Its storage driver still answers, and
// only a volume needs that.
std::vector<std::string> disks_to_start(Prober& prober, const std::string& xml) {
  std::vector<Resource> images = drivers::xml::read_images(xml);
  std::erase_if(images, [](const Resource& image) { return !image.writable || image.id.empty(); });
  const bool has_volume =
      std::ranges::count(images, actors::ports::ResourceKind::volume, &Resource::kind) > 0;
  virConnectPtr libvirt = has_volume ? virConnectOpen(prober.settings().libvirt.c_str()) : nullptr;
  std::vector<ResourceStatus> probed;
  std::ranges::transform(prober.probe(libvirt, images, Content::unread), std::back_inserter(probed),
                         &Probed::status);
  return exclusive_disks(xml, probed);
}

/// Empty: the VM may start. None: the controller does not answer.
std::optional<std::string> ask_controller(drivers::redis::BlockingClient& redis,
                                          const AgentSettings& settings,
                                          const actors::ports::InventoryVm& vm) {
  using namespace drivers::redis;
  const Keys keys{settings.pool};
  actors::ports::Reply question{settings.host, {}, actors::ports::ReplyKind::starting, {}, {}};
  question.start = vm;
  actors::clean_texts(question);
  const auto asked = redis.ask(write_reply(keys, question));
  while (asked.ok()) {
    std::this_thread::sleep_for(kReadEvery);
    const auto newest =
        redis.ask({"XREVRANGE", keys.commands(settings.host), "+", "-", "COUNT", "8"});
    if (!newest.ok()) break;
    for (const Value& entry : newest.value().items) {
      if (entry.items.size() != 2 ||
          as_numbers({entry.items[0].text}).first < as_numbers({asked.value().text}).first)
        continue;
      const auto command = decode_command(entry.items[1]);
      if (command.ok() && command.value().kind == actors::ports::CommandKind::judge_start &&
          command.value().vm == vm.vm)
        return command.value().objection.value_or("");
    }
  }
  return std::nullopt;
}

// The controller may not know yet that the other copy has just ended, so we ask a second time.
std::optional<std::string> objection_of_controller(Prober& prober, const std::string& xml,
                                                   actors::ports::InventoryVm vm) {
  const auto controllers = known_controllers(prober.settings());
  if (!controllers.ok()) return std::nullopt;
  vm.attachments.disks = disks_to_start(prober, xml);
  drivers::redis::BlockingClient redis{controllers.value()};
  auto first = ask_controller(redis, prober.settings(), vm);
  if (!first || first->empty()) return first;
  std::this_thread::sleep_for(kAskAgain);
  return ask_controller(redis, prober.settings(), vm);
}

std::string objection_of_hosts(const actors::ports::InventoryVm& vm) {
  const auto uri =
      find_running(uris_of_other_hosts(installed_host_addresses()), vm.vm, vm.name, kCheckLimit);
  return uri ? "it already runs at " + *uri : "";
}

}  // namespace

// The process ends without a destructor, because that would wait for a check that hangs.
void check_start(AgentSettings settings, const std::string& xml) {
  drivers::log::silence();  // libvirt shows our output to its client
  virInitialize();
  virSetErrorFunc(nullptr, [](void*, virErrorPtr) {});
  settings.probe_limit = kDisksLimit;
  Prober prober{std::move(settings)};
  const auto deadline = std::chrono::steady_clock::now() + kCheckLimit;
  const auto facts = drivers::xml::read_domain(xml);
  if (!facts || drivers::xml::other_manager(xml) ||
      Pacemaker{prober}.manages(facts->requirements.name))
    std::_Exit(0);
  const actors::ports::InventoryVm vm{
      facts->requirements.vm, facts->requirements.name, facts->vcpus, {}, {}};
  auto check = std::async(std::launch::async, objection_of_controller, std::ref(prober), xml, vm);
  const auto answer =
      check.wait_until(deadline) == std::future_status::ready ? check.get() : std::nullopt;
  const std::string why = answer ? *answer : objection_of_hosts(vm);
  if (!why.empty())
    std::fprintf(
        stderr,
        "nemuri refuses this start: %s; give your tools the address that `nemuri uri` prints\n",
        why.c_str());
  std::_Exit(why.empty() ? 0 : kStartRefused);
}

}  // namespace tools::agent
