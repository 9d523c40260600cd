#include "tests/agent/agent_bench.h"
#include "tools/agent/files.h"

using namespace agent_tests;
using actors::ports::AgentCommand;
using actors::ports::AgentState;
using actors::ports::CommandKind;
using Texts = std::vector<std::string>;

TEST_CASE("agent: suspend: accepted, down, acknowledged, command, info anew, resumed") {
  Bench bench;
  write_script(bench.folder.file("suspend"),
               std::string{"$(command -v redis-cli || echo valkey-cli) -s "} +
                   bench.server.socket_path() + " HGET '" + kKeys.host(kHost) + "' state >" +
                   bench.folder.file("seen") + "; sleep 0.4; cat /proc/uptime >" +
                   bench.folder.file("woke"));
  REQUIRE(bench.start_and_wait());
  const auto before = bench.controller.info();
  const auto command = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down"}));
  CHECK(bench.controller.info()->state == AgentState::down);
  const auto samples = bench.controller.samples().size();
  bench.ack(command);
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down", "resumed"}));
  std::string state;
  std::ifstream{bench.folder.file("seen")} >> state;
  CHECK(state == "down");
  const auto after = bench.controller.info();
  CHECK(after->state == AgentState::up);
  CHECK(after->up_since > before->up_since);
  CHECK(after->revision > before->revision);
  CHECK(after->epoch == 1);
  CHECK(bench.controller.wait([&] { return bench.controller.samples().size() > samples + 2; }));
  double woke = 0;  // seconds
  std::ifstream{bench.folder.file("woke")} >> woke;
  for (const auto& sample : bench.controller.samples()) {
    const Duration at{static_cast<Duration::rep>(woke * 1'000)};
    CHECK((sample.t <= at || sample.t - sample.dt >= at));  // the sleep is in no sample
  }
}

TEST_CASE("agent: suspend: time slept is in the reply") {
  Bench bench;
  REQUIRE(bench.start_and_wait());
  const auto command = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down"}));
  const auto acknowledged = std::chrono::steady_clock::now();
  bench.ack(command);
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down", "resumed"}));
  const auto since = std::chrono::steady_clock::now() - acknowledged;
  const auto entries =
      bench.controller.ask({"XREVRANGE", kKeys.replies(kHost), "+", "-", "COUNT", "1"});
  const auto reply = redis::decode_reply(entries.items.at(0).items.at(1));
  CHECK(reply.value().slept >= Duration{290});
  CHECK(reply.value().slept <= since + Duration{1});
}

TEST_CASE("agent: suspend: a domain is here, running or paused: in_use, and it stays up") {
  Bench bench;
  bench.libvirt.create("web1");
  REQUIRE(bench.start_and_wait());
  const auto command = bench.suspend();
  CHECK(bench.controller.wait_for_replies(command, {"refused in_use"}));
  CHECK(bench.controller.info()->state == AgentState::up);
}

TEST_CASE("agent: suspend: a domain arrives before the ack: up again, in_use") {
  Bench bench;
  REQUIRE(bench.start_and_wait());
  const auto command = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down"}));
  bench.libvirt.create("web1");
  bench.ack(command);
  CHECK(bench.controller.wait_for_replies(command, {"accepted", "going_down", "refused in_use"}));
  CHECK(bench.controller.wait([&] { return bench.controller.info()->vms.size() == 1; }));
  CHECK(bench.controller.info()->state == AgentState::up);
}

TEST_CASE("agent: suspend: a domain starts while the host falls asleep: too_late") {
  Bench bench;
  write_script(bench.folder.file("suspend"), "touch " + bench.folder.file("falls") +
                                                 "; until [ -e " + bench.folder.file("wakes") +
                                                 " ]; do sleep 0.05; done");
  REQUIRE(bench.start_and_wait());
  const auto command = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down"}));
  bench.ack(command);
  REQUIRE(bench.controller.wait([&] { return std::ifstream{bench.folder.file("falls")}.good(); }));
  bench.libvirt.create("web1");
  Texts said{"accepted", "going_down", "refused too_late"};
  CHECK(bench.controller.wait_for_replies(command, said));
  std::ofstream{bench.folder.file("wakes")};
  said.emplace_back("resumed");
  CHECK(bench.controller.wait_for_replies(command, said));
}

TEST_CASE("agent: suspend: no ack: up again, unable") {
  Bench bench;
  bench.settings.ack_limit = Duration{1'000};
  REQUIRE(bench.start_and_wait());
  const auto command = bench.suspend();
  CHECK(bench.controller.wait_for_replies(command, {"accepted", "going_down", "refused unable"}));
  CHECK(bench.controller.info()->state == AgentState::up);
  const auto samples = bench.controller.samples().size();
  CHECK(bench.controller.wait([&] { return bench.controller.samples().size() > samples; }));
}

TEST_CASE("agent: suspend: called off while it waits for the ack: up again") {
  Bench bench;
  REQUIRE(bench.start_and_wait());
  const auto command = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down"}));
  const auto cancel =
      bench.controller.give(Bench::command(CommandKind::cancel, actors::CommandId{command}));
  CHECK(bench.controller.wait_for_replies(cancel, {"accepted"}));
  CHECK(bench.controller.wait([&] { return bench.controller.info()->state == AgentState::up; }));
}

TEST_CASE("agent: suspend: the command fails: up again, unable") {
  Bench bench;
  write_script(bench.folder.file("suspend"), "exit 3");
  REQUIRE(bench.start_and_wait());
  const auto command = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down"}));
  bench.ack(command);
  CHECK(bench.controller.wait_for_replies(command, {"accepted", "going_down", "refused unable"}));
  CHECK(bench.controller.info()->state == AgentState::up);
}

TEST_CASE("agent: suspend: by sys: mem is written, and a host that stayed up says so") {
  Bench bench;
  bench.settings.suspend_command.clear();
  bench.settings.bus = "unix:path=/nonexistent";  // never the logind of this machine
  bench.settings.sys = bench.folder.path;
  std::filesystem::create_directories(bench.folder.file("power"));
  std::ofstream{bench.folder.file("power/state")} << "mem\n";
  std::ofstream{bench.folder.file("power/mem_sleep")} << "s2idle [deep]\n";
  REQUIRE(bench.start_and_wait());
  const auto command = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(command, {"accepted", "going_down"}));
  bench.ack(command);
  CHECK(bench.controller.wait_for_replies(command, {"accepted", "going_down", "refused unable"}));
  CHECK(agent::read_file(bench.folder.file("power/state")) == "mem");
  CHECK(bench.controller.info()->state == AgentState::up);
}

TEST_CASE("agent: suspend: the host's own clock is to wake it, and it has none: never down") {
  Bench bench;
  bench.settings.sys = bench.folder.path;
  REQUIRE(bench.start_and_wait());
  AgentCommand command = Bench::command(CommandKind::suspend);
  command.wake_after = Duration{60'000};
  CHECK(bench.controller.wait_for_replies(bench.controller.give(command), {"refused unable"}));
  CHECK(bench.controller.info()->state == AgentState::up);
}

TEST_CASE("agent: suspend: the host's own clock is set while it sleeps") {
  Bench bench;
  bench.settings.sys = bench.folder.path;
  const std::string rtc = bench.folder.file("class/rtc/rtc0/");
  std::filesystem::create_directories(rtc);
  std::ofstream{rtc + "since_epoch"} << "1700000000\n";
  std::ofstream{rtc + "wakealarm"} << "";
  write_script(bench.folder.file("suspend"),
               "cp " + rtc + "wakealarm " + bench.folder.file("seen"));
  REQUIRE(bench.start_and_wait());
  AgentCommand command = Bench::command(CommandKind::suspend);
  command.wake_after = Duration{60'000};
  const auto id = bench.controller.give(command);
  REQUIRE(bench.controller.wait_for_replies(id, {"accepted", "going_down"}));
  bench.ack(id);
  REQUIRE(bench.controller.wait_for_replies(id, {"accepted", "going_down", "resumed"}));
  CHECK(agent::read_file(bench.folder.file("seen")) == "1700000060");
  CHECK(agent::read_file(rtc + "wakealarm") == "0");
}

TEST_CASE("agent: the same suspend twice: the second one takes its place, one sleep only") {
  Bench bench;
  write_script(bench.folder.file("suspend"), "echo once >>" + bench.folder.file("sleeps"));
  REQUIRE(bench.start_and_wait());
  const auto first = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(first, {"accepted", "going_down"}));
  const auto second = bench.suspend();
  REQUIRE(bench.controller.wait_for_replies(second, {"accepted", "going_down"}));
  bench.ack(first);
  bench.ack(second);
  bench.ack(second);
  CHECK(bench.controller.wait_for_replies(second, {"accepted", "going_down", "resumed"}));
  CHECK(bench.controller.replies(first) ==
        Texts{"accepted", "going_down", "refused stale_command"});
  CHECK(agent::read_file(bench.folder.file("sleeps")) == "once\n");
}

// libvirt's test driver has no postcopy; the rest of the way is in incoming_test.cpp.
TEST_CASE("agent: end_incoming: a VM that is not here, or waits for nobody: refused, and why") {
  Bench bench;
  bench.libvirt.create("web1");
  REQUIRE(bench.start_and_wait());
  AgentCommand command = Bench::command(CommandKind::end_incoming);
  const auto said = [&](const actors::VmId& vm) {
    command.vm = vm;
    REQUIRE(bench.controller.wait_for_replies(bench.controller.give(command), {"refused unable"}));
    const auto last =
        bench.controller.ask({"XREVRANGE", kKeys.replies(kHost), "+", "-", "COUNT", "1"});
    const auto reply = redis::decode_reply(last.items.at(0).items.at(1)).value();
    CHECK(reply.vm == vm);
    return reply.detail;
  };
  CHECK(said({1, 2}) == "it is not here");
  CHECK(said(bench.controller.info()->vms.at(0).vm) == "web1 runs here, and waits for no source");
  command.epoch = 0;
  CHECK(
      bench.controller.wait_for_replies(bench.controller.give(command), {"refused stale_command"}));
}

TEST_CASE("agent: it lists autostart VMs until they have run or the controller cancels them") {
  Bench bench;
  bench.settings.state_dir = bench.folder.file("state");
  std::filesystem::create_directories(bench.settings.state_dir + "/autostart");
  std::map<std::string, virDomainPtr> domains;
  for (const std::string name : {"a", "b", "router"}) {
    domains[name] = bench.libvirt.define(name, "");
    const std::ofstream entry{bench.settings.state_dir + "/autostart/name-" + name};
  }
  virDomainSetMetadata(domains["router"], VIR_DOMAIN_METADATA_ELEMENT, "<labels>manage=no</labels>",
                       "nemuri", "urn:nemuri", 0);
  REQUIRE(bench.start_and_wait());
  const auto listed = [&] { return bench.controller.info()->autostart.value().size(); };
  CHECK(listed() >= 2);

  AgentCommand cancel = Bench::command(CommandKind::end_autostart);
  cancel.vm = vm_id("a");
  bench.controller.give(cancel);
  virDomainCreate(domains["b"]);
  CHECK(bench.controller.wait([&] { return listed() == 0; }));
  CHECK(virDomainIsActive(domains["a"]) == 0);
  CHECK(virDomainIsActive(domains["router"]) == 1);
  for (const auto& [name, domain] : domains) {
    virDomainDestroy(domain);
    virDomainUndefine(domain);
    virDomainFree(domain);
  }
}

TEST_CASE("agent: an order from before its start: never heard") {
  Bench bench;
  const auto command = bench.suspend();
  REQUIRE(bench.start_and_wait());
  const auto identify = bench.controller.give(Bench::command(CommandKind::identify));
  CHECK(bench.controller.wait_for_replies(identify, {"accepted"}));
  CHECK(bench.controller.replies(command).empty());
}

TEST_CASE("agent: another boot's, an expired, an older controller's order: stale_command") {
  Bench bench;
  REQUIRE(bench.start_and_wait());
  AgentCommand command = Bench::command(CommandKind::suspend);
  command.boot = {"boot-b"};
  CHECK(
      bench.controller.wait_for_replies(bench.controller.give(command), {"refused stale_command"}));
  command = Bench::command(CommandKind::suspend);
  CHECK(bench.controller.wait_for_replies(
      bench.controller.give(Bench::command(CommandKind::identify)), {"accepted"}));
  command.epoch = 5;
  command.boot = {"boot-b"};
  (void)bench.controller.give(command);
  CHECK(bench.controller.wait([&] { return bench.controller.info()->epoch == 5; }));
  CHECK(bench.controller.wait_for_replies(bench.suspend(), {"refused stale_command"}));
}

TEST_CASE("agent: an order that waited for longer than its ttl: stale_command") {
  Bench bench;
  REQUIRE(bench.start_and_wait());
  AgentCommand command = Bench::command(CommandKind::suspend);
  command.ttl = Duration{50};
  const auto time = bench.controller.ask({"TIME"});
  const auto now_ms = std::stoll(time.items.at(0).text) * 1'000;
  const auto id = std::to_string(now_ms - 5'000) + "-0";
  CHECK(bench.controller.give(command, id) == id);
  CHECK(bench.controller.wait_for_replies(id, {"refused stale_command"}));
}

TEST_CASE("agent: a new agent on the same host: keeps the epoch that was heard") {
  TempFolder folder;
  RedisServer server;
  TestHost libvirt;
  const AgentSettings settings = quick_settings(folder);
  for (const std::int64_t epoch : {7, 3}) {
    reactor::Loop loop;
    Controller controller{loop, server.unix_endpoint()};
    agent::Agent host{loop, settings, server.unix_endpoint(), actors::BootId{"boot-a"}};
    const auto samples = controller.samples().size();
    REQUIRE(controller.wait([&] { return controller.samples().size() > samples; }));
    AgentCommand command = Bench::command(CommandKind::identify);
    command.epoch = epoch;
    const Texts expected{epoch == 7 ? "accepted" : "refused stale_command"};
    CHECK(controller.wait_for_replies(controller.give(command), expected));
    CHECK(controller.info()->epoch == 7);
  }
}
