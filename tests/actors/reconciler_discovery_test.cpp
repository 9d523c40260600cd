// What is under way when we come: migrations that are not ours, and runs that may touch nothing.
#include <doctest/doctest.h>

#include <chrono>

#include "actors/reconciler/reconciler.h"
#include "tests/vm_id.h"

using namespace actors;
using namespace std::chrono_literals;
using reactor::Instant;

namespace {

const HostId kHost{"s1"};
const VmId kVm = vm_id("vm");

Settings one_server(Duration patience) {
  Settings settings;
  settings.startup_timeout = patience;
  settings.power.wake_test = WakeTestMode::off;
  settings.hosts = {{.name = {"wh1"}}, {.name = kHost}};
  return settings;
}

/// A reconciler to which kHost says hello and a sample each second, with this domain on it.
class DiscoveryFixture {
 public:
  explicit DiscoveryFixture(ports::DomainState state, Duration patience = Duration{0})
      : reconciler_(one_server(patience)) {
    turn({input::Leading{1}});
    meet(kHost, {look(state)});
  }

  void meet(const HostId& host, std::vector<ports::DomainStatus> domains) {
    ports::HostInfo info;
    info.host = host;
    info.boot = {host == kHost ? "boot" : "boot of " + host.text};
    info.capacity = {1'000};
    info.memory = {1 << 22};
    for (const ports::DomainStatus& domain : domains)
      info.vms.push_back({domain.vm, domain.name, domain.vcpus, domain.max_memory, std::nullopt});
    turn({input::InfoRead{host, info}});
    turn({input::Connected{host, std::move(domains), machine}});
  }

  const Pool& seen() const { return reconciler_.pool(); }

  static ports::DomainStatus look(ports::DomainState state) {
    return {.vm = kVm,
            .state = state,
            .job = ports::is_part(state) ? ports::Job::migration : ports::Job::none,
            .name = "vm",
            .vcpus = 1,
            .max_memory = {1 << 20}};
  }

  void turn(std::vector<Input> inputs) {
    for (const Effect& effect : reconciler_.turn(now_, inputs).effects) {
      suspends += std::holds_alternative<effect::SendCommand>(effect) ? 1 : 0;
      if (const auto* at = std::get_if<effect::ReadStatus>(&effect)) polled(at->host);
      if (const auto* inspection = std::get_if<effect::Inspection>(&effect);
          inspection && inspection->call.host == kHost)
        answers_.emplace_back(input::Inspected{kHost, synced()});
      if (const auto* check = std::get_if<effect::CheckStart>(&effect))
        answers_.emplace_back(input::StartChecked{check->host, check->vm});
      const auto* at = std::get_if<effect::Act>(&effect);
      if (at && at->act == ports::DomainAct::suspend) there[at->host] = ports::DomainState::paused;
      if (at && at->act == ports::DomainAct::start) ++starts;
    }
  }

  void polled(const HostId& host) {
    ++looks;
    if (there.contains(host))
      answers_.emplace_back(input::StatusRead{host, kVm, look(there[host])});
  }

  void run(Duration time) {
    for (const Instant end = now_ + time; now_ < end; now_ += 100ms) {
      std::vector<Input> inputs = std::exchange(answers_, {});
      inputs.emplace_back(input::Ticked{});
      if (now_.time_since_epoch() % 1s == 0ms) inputs.emplace_back(sample());
      turn(std::move(inputs));
    }
  }

  bool knows() const { return reconciler_.pool().vms.contains(kVm); }
  const VmActor& vm() const { return reconciler_.pool().vms.at(kVm).actor; }

  const Host& host(const HostId& id) const { return reconciler_.pool().hosts.at(id); }

  std::string machine;  ///< that is behind the next link
  int suspends = 0, looks = 0, starts = 0;
  std::map<HostId, ports::DomainState> there;  ///< what looks find, once they are to be answered

 private:
  static ports::Inspection synced() {
    return {.capabilities = {.libvirt_version = 9'000'000, .qemu_version = 7'002'000},
            .vms = {{.vm = kVm}}};
  }

  input::Stats sample() const {
    ports::HostSample sample;
    sample.host = kHost;
    sample.boot = {"boot"};
    sample.t = now_.time_since_epoch();
    sample.dt = 1s;
    sample.use.memory = {512 * 1024};
    return {kHost, {"1-0"}, {"1-0"}, 0, {sample}};
  }

  Reconciler reconciler_;
  Instant now_{1h};
  std::vector<Input> answers_;
};

}  // namespace

TEST_CASE("reconciler: a host never says whether it has a VM: each start is refused in time") {
  DiscoveryFixture life{ports::DomainState::shut_off};
  life.there[kHost] = ports::DomainState::shut_off;
  life.meet({"wh1"}, {});
  life.turn({input::HostWanted{kHost}});
  life.run(2s);
  for (int round = 0; round < 2; ++round) {
    life.turn({input::StartAsked{kVm, kHost}});
    life.run(25s);
    CHECK(life.host(kHost).starts.size() == 1);
    life.run(10s);
    CHECK(life.host(kHost).starts.empty());
  }
  CHECK(life.starts == 0);
  life.turn({input::CreateAsked{vm_id("new"), kHost, "new", {1 << 20}}});
  life.run(35s);
  CHECK(why_not_create(life.seen(), vm_id("new"), "new") == "");  // one may try again
  life.there[{"wh1"}] = ports::DomainState::absent;
  life.turn({input::StartAsked{kVm, kHost}});
  life.run(5s);
  CHECK(life.starts == 1);
}

TEST_CASE(
    "reconciler: a migration that is not ours: its host stays awake, is looked at, then sleeps") {
  for (const auto state :
       {ports::DomainState::paused_postcopy, ports::DomainState::running_postcopy,
        ports::DomainState::paused_migrating, ports::DomainState::shutting_down}) {
    DiscoveryFixture life{state};
    life.run(5s);
    CHECK(life.suspends == 0);
    CHECK(life.looks >= 3);
    CHECK(life.looks <= 6);
    life.turn({input::StatusRead{kHost, kVm, DiscoveryFixture::look(ports::DomainState::absent)}});
    life.run(5s);
    CHECK(life.suspends == 1);
  }
}

// libvirt then says `paused (migrating)`, but no migration runs.
TEST_CASE(
    "reconciler: a VM was saved while paused, and restored: it is complete, and its owner's") {
  DiscoveryFixture life{ports::DomainState::absent};
  ports::DomainStatus restored = DiscoveryFixture::look(ports::DomainState::paused_migrating);
  restored.job = ports::Job::none;
  life.turn({input::StatusRead{kHost, kVm, restored}});
  life.run(2min);
  CHECK(life.suspends == 0);
  REQUIRE(life.seen().vms.contains(kVm));
  CHECK(life.seen().vms.at(kVm).manual_action == ReasonCode::paused_by_owner);
}

TEST_CASE(
    "reconciler: a start: a VM leaves for nobody knows where: nobody sleeps till it is seen") {
  const auto leaving = [] {
    ports::DomainStatus look = DiscoveryFixture::look(ports::DomainState::running);
    look.job = ports::Job::migration;
    return look;
  };
  DiscoveryFixture life{ports::DomainState::absent, 20s};
  life.run(2s);
  CHECK(life.suspends == 0);  // wh1 was not looked at yet
  life.meet({"wh1"}, {leaving()});
  life.run(2s);
  CHECK(life.suspends == 0);
  SUBCASE("it comes here") {
    life.turn({input::StatusRead{kHost, kVm,
                                 DiscoveryFixture::look(ports::DomainState::paused_migrating)}});
    life.run(30s);
    CHECK(life.suspends == 0);
  }
  SUBCASE("its job was another one") {
    life.turn(
        {input::StatusRead{{"wh1"}, kVm, DiscoveryFixture::look(ports::DomainState::running)}});
    life.run(1s);
    CHECK(life.suspends == 1);
  }
  SUBCASE("that is never found out") {
    life.run(20s);
    CHECK(life.suspends == 1);
  }
}

// An earlier controller's, whose setup has begun: the source's job is all there is to see of it.
TEST_CASE("reconciler: a VM with a job that is not ours is placed once the job is over") {
  DiscoveryFixture life{ports::DomainState::absent};
  ports::DomainStatus look = DiscoveryFixture::look(ports::DomainState::running);
  look.job = ports::Job::migration;
  life.turn({input::Connected{kHost, {look}}});
  life.run(5s);
  CHECK(life.looks >= 3);
  CHECK_FALSE(life.knows());
  look.job = ports::Job::none;
  life.turn({input::StatusRead{kHost, kVm, look}});
  CHECK(life.knows());
}

TEST_CASE(
    "reconciler: a VM was started, and libvirt does not answer: the host stays awake till then") {
  DiscoveryFixture life{ports::DomainState::absent};
  life.turn({input::DomainEvent{{kHost, kVm, ports::DomainEvent::started}},
             input::StatusRead{kHost, kVm, {}}});
  life.run(5s);
  CHECK(life.suspends == 0);
  CHECK(life.looks >= 3);
  life.turn({input::StatusRead{kHost, kVm, DiscoveryFixture::look(ports::DomainState::running)}});
  CHECK(life.knows());
}

TEST_CASE(
    "reconciler: a VM arrives that we did not send: its host stays awake until it is checked") {
  DiscoveryFixture life{ports::DomainState::absent};
  life.turn({input::DomainEvent{{kHost, kVm, ports::DomainEvent::arriving}}});
  CHECK(life.looks == 1);
  life.run(5s);
  CHECK(life.suspends == 0);
  life.there[kHost] = ports::DomainState::absent;
  life.run(5s);
  CHECK(life.suspends == 1);
}

TEST_CASE("reconciler: in use after all: what its agent sees there is listed anew") {
  DiscoveryFixture life{ports::DomainState::absent};
  life.run(2s);
  REQUIRE(life.suspends == 1);
  ports::Reply refusal{.host = kHost,
                       .command = {"1-1"},
                       .kind = ports::ReplyKind::accepted,
                       .refusal = ports::RefusalKind::none,
                       .detail = {}};
  life.turn({input::AgentReply{refusal}});
  refusal.kind = ports::ReplyKind::refused;
  refusal.refusal = ports::RefusalKind::in_use;
  life.turn({input::AgentReply{refusal}});
  life.run(20s);
  CHECK(life.suspends == 1);  // not before the list has come
  life.turn({input::Connected{kHost, {}}});
  life.run(5s);
  CHECK(life.suspends == 2);
}

TEST_CASE(
    "reconciler: a start: a move of ours doubled a VM: the second is suspended, no host sleeps") {
  using enum ports::DomainState;
  for (const bool source_first : {true, false}) {
    DiscoveryFixture life{source_first ? absent : running_migrated};
    life.meet({"wh1"}, {DiscoveryFixture::look(running)});
    if (source_first)
      life.turn({input::Connected{kHost, {DiscoveryFixture::look(running_migrated)}}});
    life.turn(
        {input::Leading{1, {}, {{.vm = kVm, .name = "vm", .source = {"wh1"}, .target = kHost}}}});
    life.there = {{kHost, running_migrated}, {{"wh1"}, running}};
    life.run(5s);
    CHECK(life.vm().state() == VmState::stranded);
    CHECK(life.there == std::map<HostId, ports::DomainState>{{kHost, paused}, {{"wh1"}, running}});
    life.run(1min);
    CHECK(life.suspends == 0);
    life.there[kHost] = absent;
    life.run(15s);
    CHECK(life.vm().host() == HostId{"wh1"});
    CHECK(life.suspends == 1);
  }
}

TEST_CASE(
    "reconciler: somebody else runs a VM on two hosts: neither is touched, and it is not moved") {
  using enum ports::DomainState;
  DiscoveryFixture life{running};
  life.meet({"wh1"}, {DiscoveryFixture::look(running)});
  life.there = {{kHost, running}, {{"wh1"}, running}};
  life.run(1min);
  CHECK(life.there == std::map<HostId, ports::DomainState>{{kHost, running}, {{"wh1"}, running}});
  CHECK(life.vm().state() == VmState::unmanaged);
  CHECK(life.suspends == 0);
  life.there[{"wh1"}] = absent;
  life.turn({input::DomainEvent{{{"wh1"}, kVm, ports::DomainEvent::destroyed}}});
  life.run(15s);
  CHECK(life.vm().state() != VmState::unmanaged);
  CHECK(life.vm().host() == kHost);
}

TEST_CASE(
    "reconciler: two names for one machine: the second is refused, and its list is not believed") {
  using enum ports::DomainState;
  DiscoveryFixture life{absent};
  life.machine = "m1";
  life.turn({input::Connected{kHost, {DiscoveryFixture::look(running)}, "m1"}});
  life.meet({"wh1"}, {DiscoveryFixture::look(running)});
  CHECK_FALSE(life.host({"wh1"}).actor.connected());
  CHECK(life.vm().host() == kHost);
  SUBCASE("conf.yaml is mended") {
    life.run(61s);
    life.machine = "m2";
    life.meet({"wh1"}, {});
    CHECK(life.host({"wh1"}).actor.connected());
  }
}

TEST_CASE("reconciler: a VM that its owner paused, or is at work on, is left alone meanwhile") {
  using enum ports::DomainState;
  for (const ports::Job job : {ports::Job::none, ports::Job::other}) {
    DiscoveryFixture life{running};
    life.run(100ms);  // the survey brings its definition
    const auto seen = [&](ports::DomainState state, ports::Job at_work) {
      ports::DomainStatus look = DiscoveryFixture::look(state);
      look.job = at_work;
      life.turn({input::StatusRead{kHost, kVm, look}});
    };
    seen(job == ports::Job::none ? paused : running, job);
    CHECK(life.vm().state() == VmState::unmanaged);
    seen(running, ports::Job::none);
    CHECK(life.vm().state() == VmState::unknown);
    CHECK(life.vm().free_at() >= life.vm().since() + Settings{}.window);  // its figures are old
  }
}

TEST_CASE("reconciler: started elsewhere beside a part of it: it does not run twice") {
  using enum ports::DomainState;
  DiscoveryFixture life{running};
  life.meet({"wh1"}, {});
  life.turn({input::StatusRead{kHost, kVm, DiscoveryFixture::look(paused_postcopy_failed)}});
  ports::DomainStatus starts = DiscoveryFixture::look(running);
  starts.job = ports::Job::migration;  // the driver cannot tell the end of a start from that
  life.turn({input::StatusRead{{"wh1"}, kVm, starts}});
  life.turn({input::StatusRead{{"wh1"}, kVm, DiscoveryFixture::look(running)}});
  CHECK(life.vm().host() == HostId{"wh1"});
  CHECK_FALSE(duplicate_on(life.seen().inventory.at(kVm)));
}

TEST_CASE("reconciler: a VM that came here has left where it was: found, and then no more looks") {
  using enum ports::DomainState;
  DiscoveryFixture life{absent};
  life.meet({"wh1"}, {DiscoveryFixture::look(running)});
  life.run(5s);
  life.there = {{kHost, running_migrated}, {{"wh1"}, absent}};
  const int looks = life.looks;
  life.turn({input::DomainEvent{{kHost, kVm, ports::DomainEvent::resumed_migrated}}});
  life.run(10s);
  CHECK(life.looks == looks + 3);  // the new host, the old one, and the new one again
  CHECK(life.vm().host() == kHost);
}
