#include "actors/director/links.h"

#include <algorithm>
#include <utility>

#include "actors/ports/json_text.h"

namespace actors {

namespace {

constexpr Duration kHelloAgain{1'000};
constexpr Duration kRefusedAgain{60'000};
constexpr Duration kForeignAgain{10'000};  // perhaps only the hello is outdated
constexpr Duration kAgentReports{10'000};  // an agent that runs sends a sample within this time

/// Returns the pause before the next hello is read. The journal stores each hello, so we read at
/// most about 32 KB a second. That is a pause of 6 s for 1 000 VMs.
Duration pause_after(const ports::HostHello& hello) {
  constexpr std::size_t kOfHost = 4'000, kOfVm = 100, kEachMs = 32;  // bytes
  std::size_t length = kOfHost;
  for (const ports::InventoryVm& vm : hello.vms)
    length += kOfVm + vm.name.size() + (vm.unmovable ? vm.unmovable->size() : 0) +
              (vm.attachments ? json_text(*vm.attachments).size() : 0);
  return Duration{length / kEachMs};
}

/// True if the hello comes from another machine, while the old one still needs the name: its agent
/// may still report, or VMs run at its address. Somebody has probably copied agent.ini.
bool takes_a_name(const Stage& stage, const Host& host, const ports::HostHello& hello) {
  if (!is_other_machine(hello, host.record.machine())) return false;
  const auto heard = std::max(host.own_sample_at, stage.leads_since);
  if (hello.boot != host.record.boot() && stage.now - heard < kAgentReports) return true;
  return host.hello && !host.use.residents.empty() && hello.address != host.hello->address;
}

/// Returns the reason to refuse a host whose URI does not lead to the machine of its agent.
Reason why_foreign(const Pool& pool, const Host& host, const std::string& machine) {
  for (const auto& [id, other] : pool.hosts)
    if (other.hello && other.hello->facts && other.hello->facts->machine == machine)
      return {.code = ReasonCode::same_machine, .about = id.text};
  return {.code = ReasonCode::other_machine, .detail = host.link_uri};
}

}  // namespace

void Links::ask_hello(Host& host) {
  host.reading_hello = true;
  host.read_hello_again = stage_.now + kHelloAgain * 5;
  stage_.ask(effect::ReadHello{host.plan.name});
}

void Links::want_hello(Host& host) {
  if (std::exchange(host.reading_hello, true)) return;
  ask_hello_again(host);
}

void Links::ask_hello_again(Host& host) {
  if (host.reading_hello && stage_.now >= host.read_hello_again) ask_hello(host);
}

void Links::take(const input::Hello& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  if (!event.hello) {
    host->read_hello_again = stage_.now + kHelloAgain;
    return stage_.touch(*host);  // its deadline is earlier now
  }
  // An agent with a wrong --host may have described this host. So if we refuse the description,
  // we read it again soon: the host's own agent may have replaced it by then.
  const Duration soon = std::max(kHelloAgain * 5, pause_after(*event.hello));
  if (Host* twin = same_boot(*host, *event.hello)) return refuse(*host, *twin, soon);
  if (takes_a_name(stage_, *host, *event.hello)) {
    const std::string where = host->hello ? pool_.libvirt_uri(*host) : "its earlier address";
    return refuse(*host, {.code = ReasonCode::other_machine, .detail = where}, soon);
  }
  if (host->linked && is_other_machine(*event.hello, host->machine))
    close(*host);  // accept() checks the new connection
  host->reading_hello = false;
  host->read_hello_again = stage_.now + pause_after(*event.hello);
  note_boot(*host, *event.hello);
  const bool other_facts = host->hello && host->hello->facts != event.hello->facts;
  host->hello = event.hello;
  plan_for_duties(*host);
  stage_.touch_use(*host);
  if (other_facts) surveys_.judge_all();
  surveys_.judge_residents(event.host);
  if (event.hello->state == ports::AgentState::down) return went_down(*host);
  open(*host);
}

// A host with duties for other machines may sleep only if conf.yaml allows it for this host.
void Links::plan_for_duties(Host& host) {
  const bool slept = host.plan.may_sleep;
  if (host.order) pool_.plan(host);
  if (slept && !host.plan.may_sleep)
    stage_.say_of(host, {.code = ReasonCode::has_duties, .detail = duties_of(host)});
}

void Links::open(Host& host) {
  std::string uri = pool_.libvirt_uri(host);
  if (host.link_uri == uri) return;
  host.link_uri = uri;
  host.linked = host.known = false;
  stage_.ask(effect::OpenLink{host.plan.name, std::move(uri)});
}

bool Links::accept(const input::Linked& event) {
  Host* host = pool_.find(event.host);
  if (!host || host->link_uri.empty()) return false;
  if (host->hello && is_other_machine(*host->hello, event.machine)) {
    refuse(*host, why_foreign(pool_, *host, event.machine), kForeignAgain);
    return false;
  }
  if (Host* twin = same_machine(*host, event.machine)) {
    note_machine(*host, "");
    refuse(*host, *twin, kRefusedAgain);
    return false;
  }
  note_machine(*host, event.machine);
  host->refused.reset();
  host->accepted_uri = host->link_uri;
  host->linked = host->known = host->met = true;
  host->linked_at = stage_.now;
  stage_.touch(*host);
  return true;
}

// Finds two names for one machine. Otherwise every VM there would seem to run twice. A machine
// belongs to its name until this name leads elsewhere or leaves conf.yaml, also after a restart.
Host* Links::same_machine(const Host& host, const std::string& machine) const {
  const bool is_new = host.record.machine() != machine;
  const auto twin = std::ranges::find_if(pool_.hosts, [&](const auto& entry) {
    const Host& other = entry.second;
    const bool before =
        is_new && other.order && other.machine.empty() && other.record.machine() == machine;
    return &other != &host && !machine.empty() && (other.machine == machine || before);
  });
  return twin == pool_.hosts.end() ? nullptr : &twin->second;
}

void Links::note_machine(Host& host, const std::string& machine) {
  host.machine = machine;
  if (host.record.machine() == machine) return;
  host.record.link_to(machine);
  stage_.keep_record(host.plan.name);
}

// Call this when the name of `host` leads to the machine of `twin`. If `twin` is no longer in
// conf.yaml, the host was renamed, and it takes over the record and the incomplete VMs of `twin`.
void Links::refuse(Host& host, Host& twin, Duration retry) {
  const bool renamed = !twin.order && twin.use.moves == 0;
  if (renamed) {
    try_later(host, kHelloAgain);
    twin.machine.clear();
    host.record = twin.record;
    host.passing.merge(std::exchange(twin.passing, {}));
    stage_.keep_record(host.plan.name);
    return went_down(twin);
  }
  host.record.booted({});  // otherwise two hosts could never swap their names
  refuse(host, {.code = ReasonCode::same_machine, .about = twin.plan.name.text}, retry);
  doubt_hello(twin);
}

// Leaves the host alone until `retry` has passed. The tail gives the reason once.
void Links::refuse(Host& host, const Reason& why, Duration retry) {
  try_later(host, retry);
  host.machine.clear();
  if (!host.refused || host.refused->code != why.code) stage_.say_of(host, why);
  host.refused = why;
}

void Links::try_later(Host& host, Duration pause) {
  close(host);
  host.reading_hello = true;
  host.read_hello_again = stage_.now + pause;
}

// Drops the hello of a sleeping host if it says `up`, because the agent of another machine may have
// written it. A host without a hello is woken, and then its own agent writes a new one.
void Links::doubt_hello(Host& host) {
  const bool up = host.hello && host.hello->state == ports::AgentState::up;
  if (!up || host.actor.state() != HostState::asleep) return;
  close(host);
  host.hello.reset();
}

// Two agents with the same boot id run on the same machine. A sleep does not change the boot id.
Host* Links::same_boot(const Host& host, const ports::HostHello& hello) const {
  const auto twin = std::ranges::find_if(pool_.hosts, [&](const auto& entry) {
    const Host& other = entry.second;
    const bool was_seen = !other.machine.empty() || !other.record.machine().empty();
    const bool in_use = !other.link_uri.empty() || (other.order && was_seen);
    const bool open = other.hello && !other.link_uri.empty();
    const auto boot = open ? other.hello->boot : other.record.boot();
    return &other != &host && in_use && boot == hello.boot;
  });
  return twin == pool_.hosts.end() ? nullptr : &twin->second;
}

// A host that slept continues its old boot. A new boot means that it lost its memory.
void Links::note_boot(Host& host, const ports::HostHello& hello) {
  if (host.record.boot() != hello.boot) {
    host.record.booted(hello.boot);
    stage_.keep_record(host.plan.name);
  }
  const HostState state = host.actor.state();
  const bool was_down = state == HostState::asleep || state == HostState::waking;
  if (was_down && host.hello && host.hello->boot != hello.boot)
    stage_.say_of(host, {.code = ReasonCode::came_up_anew});
}

// Closes the connection to a sleeping host, because calls to it would only hang.
void Links::went_down(Host& host) {
  close(host);
  host.met = true;
}

void Links::close(Host& host) {
  if (!std::exchange(host.link_uri, {}).empty()) stage_.ask(effect::CloseLink{host.plan.name});
  host.linked = host.known = false;
  stage_.touch(host);
}

void Links::list_again(Host& host) {
  if (host.link_uri.empty()) return;
  close(host);
  open(host);
}

}  // namespace actors
