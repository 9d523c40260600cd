// Moves that an earlier controller left, of which no looks tell, or not all: it was killed, and
// then something else broke.
#include <doctest/doctest.h>

#include "actors/director/director.h"
#include "actors/policy/places.h"
#include "actors/pool/passing.h"
#include "tests/actors/witness.h"
#include "tests/vm_id.h"

using namespace actors;
using namespace std::chrono_literals;
using enum ports::DomainState;
using ports::DomainState;
using ports::KeptStage;
using reactor::Instant;

namespace {

const VmId kVm = vm_id("a");
const HostId kSource{"wh1"}, kTarget{"s1"}, kOther{"s2"};

Settings pool() {
  Settings out;
  out.power.proof = Proof::off;
  out.start_patience = 30s;
  out.migration.on_lost = OnLost::restart;
  out.hosts = {{.name = kSource, .role = Role::warehouse, .libvirt_uri = {}},
               {.name = kTarget, .role = Role::server, .libvirt_uri = {}},
               {.name = kOther, .role = Role::server, .libvirt_uri = {}}};
  return out;
}

ports::KeptMove move_of(KeptStage stage) {
  return {.vm = kVm,
          .name = "a",
          .vcpus = 2,
          .max_memory = {1 << 20},
          .source = kSource,
          .target = kTarget,
          .stage = stage};
}

/// A director that starts; its hosts, and what is on them, answer by themselves.
class Life {
 public:
  explicit Life(Settings settings = pool()) : witness_(settings) { turn({input::Leading{1}}); }

  void read(std::vector<ports::KeptMove> moves) { turn({input::MovesRead{std::move(moves), {}}}); }
  void read(KeptStage stage) { read(std::vector{move_of(stage)}); }

  void meet(const HostId& host) {
    ports::HostHello hello;
    hello.host = host;
    hello.boot = {"boot of " + host.text};
    hello.capacity = {1'000};
    hello.memory = {1 << 22};
    linked_.insert(host);
    turn({input::Hello{host, hello}});
    std::vector<ports::DomainLook> domains;
    if (there.contains(host)) domains.push_back(look(host));
    turn({input::Linked{host, std::move(domains)}});
  }
  void meet_all(const std::array<HostId, 3>& order = {kSource, kTarget, kOther}) {
    for (const HostId& host : order)
      meet(host);
  }

  /// The last controller knew that the VM was destroyed on kOther before it ran elsewhere.
  void recall_old_definition() {
    there[kOther] = shut_off;
    endings[kOther] = ports::Ending::destroyed;
    HostRecord record;
    record.looked(look(kOther));
    record.ran_elsewhere(kVm);
    turn({input::RecordRead{kOther, record, {}}});
  }

  void run(Duration time) {
    for (const Instant end = now_ + time; now_ < end; now_ += 100ms)
      turn({input::Ticked{}});
  }

  void turn(std::vector<Input> inputs) {
    std::ranges::move(std::exchange(answers_, {}), std::back_inserter(inputs));
    const Turn done = witness_.turn(now_, std::move(inputs));
    for (const Effect& effect : done.effects)
      std::visit([this](const auto& known) { carry(known); }, effect);
  }

  std::int64_t said(ReasonCode code) const {
    return std::ranges::count_if(witness_.changes(), [&](const Change& change) {
      return change.kind == ActorKind::vm && change.id == kVm.text() && change.reason.code == code;
    });
  }
  const Pool& seen() const { return witness_.pool(); }
  const Migration* record() const { return seen().migration_of(kVm); }
  void check_replays() { witness_.check_replays(); }

  std::map<HostId, DomainState> there;  ///< the VM, as looks find it
  std::map<HostId, ports::Ending> endings;
  HostId slow;       ///< answers searches, but no other looks
  bool jobs = true;  ///< of incomplete copies
  std::vector<KeptStage> marks;
  std::map<AlertKind, int> alerts;
  int reads = 0, drops = 0, destroyed = 0, starts = 0;

 private:
  template <class T>
  void carry(const T&) {}
  void carry(const effect::ReadMoves&) { ++reads; }
  void carry(const effect::DropDefinition&) { ++drops; }
  void carry(const effect::MarkDefinition& effect) {
    marks.push_back(effect.move.stage);
    answers_.emplace_back(input::DefinitionDone{effect.migration, std::nullopt});
  }
  void carry(const effect::Act& effect) {
    if (effect.act != ports::DomainAct::destroy) return;
    ++destroyed;
    there.erase(effect.host);
  }
  void carry(const effect::StartAnew& effect) {
    ++starts;
    there[effect.host] = running;
  }
  void carry(const effect::SendAlert& effect) {
    const bool of_vm = effect.alert.actor == ActorKind::vm;  // its hosts send no samples
    if (of_vm && effect.alert.step == AlertStep::raised) ++alerts[effect.alert.kind];
  }
  void carry(const effect::LookAt& effect) {
    if (effect.host == slow) return;
    answers_.emplace_back(input::LookDone{effect.host, effect.vm, answer(effect.host)});
  }
  void carry(const effect::Search& effect) {
    input::Searched done{effect.migration, {}};
    for (const HostId& host : effect.hosts)
      done.answers.push_back({host, answer(host)});
    answers_.emplace_back(std::move(done));
  }

  std::optional<ports::DomainLook> answer(const HostId& host) const {
    return linked_.contains(host) ? std::optional{look(host)} : std::nullopt;
  }

  ports::DomainLook look(const HostId& host) const {
    const auto found = there.find(host);
    const DomainState state = found == there.end() ? absent : found->second;
    return {.vm = kVm,
            .run = ports::is_gone(state) ? 0 : 1,
            .state = state,
            .ending = endings.contains(host) ? endings.at(host) : ports::Ending::unknown,
            .job = jobs && ports::is_part(state) ? ports::Job::migration : ports::Job::none,
            .name = "a",
            .vcpus = 2,
            .max_memory = {1 << 20}};
  }

  Witness witness_;
  Instant now_{1h};
  std::set<HostId> linked_;
  std::vector<Input> answers_;
};

}  // namespace

TEST_CASE("director: kept moves are read whenever it begins to lead") {
  Life life;
  CHECK(life.reads == 1);
  life.turn({input::Blind{"gone"}});
  life.turn({input::Leading{2}});
  CHECK(life.reads == 2);
}

// The controller is killed, then the VM ends on its target. Perhaps somebody destroyed it there.
TEST_CASE("director: killed, then it ended on its target: not started, told once, in each order") {
  for (const int order : {0, 1, 2, 3}) {
    CAPTURE(order);
    Life life;
    life.there = {{kSource, paused_postcopy_failed}};
    if (order == 0) life.read(KeptStage::moving);
    life.meet(kSource);
    if (order == 1) life.read(KeptStage::moving);
    CHECK(life.record() == nullptr);  // its target may have it
    life.meet(kTarget);
    if (order == 2) life.read(KeptStage::moving);
    CHECK(life.record() == nullptr);  // or the third host
    life.meet(kOther);
    if (order == 3) life.read(KeptStage::moving);
    life.run(31s);  // its target might say that it has crashed
    CHECK(life.said(ReasonCode::adopted_kept) + life.said(ReasonCode::adopted) == 1);
    life.run(40s);
    CHECK(life.marks == std::vector{KeptStage::vanished});
    CHECK(life.destroyed + life.starts == 0);
    CHECK(life.alerts == std::map<AlertKind, int>{{AlertKind::lost, 1}});
    life.check_replays();
  }
}

TEST_CASE("director: killed, then its target crashed, as its boot shows: started anew") {
  Life life;
  life.there = {{kSource, paused_postcopy_failed}};
  life.meet_all();
  ports::KeptMove move = move_of(KeptStage::moving);
  move.target_boot = "an earlier boot";
  life.read(std::vector{move});
  life.run(80s);
  CHECK(life.starts == 1);
  CHECK(life.seen().vms.at(kVm).actor.host() == kSource);
  CHECK_FALSE(wait_for(life.seen().hosts.at(kTarget)));  // it gets no other VM for a while
  life.turn({input::MaintenanceAsked{kTarget, false}});
  CHECK_FALSE(life.seen().hosts.at(kTarget).shunned_until);
  life.check_replays();
}

TEST_CASE("director: killed, then its source died: half a guest at its target: lost, told once") {
  Settings settings = pool();
  settings.migration.on_lost = OnLost::leave;
  Life life{settings};
  life.there = {{kSource, shut_off}, {kTarget, running_postcopy_failed}};
  life.meet_all();
  life.read(KeptStage::moving);
  life.run(20s);
  CHECK(life.said(ReasonCode::lost) == 1);
  CHECK(life.alerts == std::map<AlertKind, int>{{AlertKind::lost, 1}});
  CHECK(life.marks == std::vector{KeptStage::lost});
  CHECK(life.destroyed == 0);
  CHECK(life.seen().hosts.at(kTarget).passing.contains(kVm));
  life.run(20min);
  CHECK(life.said(ReasonCode::other_end_missing) == 0);      // that is known
  CHECK_FALSE(life.seen().hosts.at(kTarget).shunned_until);  // it was not the target's fault
  life.check_replays();
}

TEST_CASE("director: killed between destroy and start: started, in each order of arrival") {
  for (const bool first : {true, false}) {
    Life life;
    life.there = {{kSource, shut_off}};
    if (first) life.read(KeptStage::clearing);
    life.meet(kSource);
    life.meet(kTarget);
    CHECK(life.record() == nullptr);  // it may be on the third host
    life.meet(kOther);
    if (!first) life.read(KeptStage::clearing);
    REQUIRE(life.record() != nullptr);
    CHECK(life.seen().vms.at(kVm).actor.state() == VmState::stranded);
    CHECK(life.seen().vms.at(kVm).name == "a");
    life.run(5s);
    CHECK(life.starts == 1);
    life.run(20s);
    CHECK(life.record() == nullptr);
    CHECK(life.seen().vms.at(kVm).actor.host() == kSource);
    CHECK(life.alerts == std::map<AlertKind, int>{{AlertKind::stranded, 1}});
    CHECK(life.drops == 1);
    life.check_replays();
  }
}

TEST_CASE("director: killed as it started the VM, which somebody then destroyed: left alone") {
  Life life;
  life.there = {{kSource, shut_off}};
  life.endings[kSource] = ports::Ending::destroyed;
  life.read(KeptStage::starting);
  life.meet_all();
  life.run(1min);
  CHECK(life.starts == 0);
  CHECK(life.said(ReasonCode::lost) == 1);
  CHECK(life.marks == std::vector{KeptStage::vanished});
  life.check_replays();
}

TEST_CASE("director: killed while it was cleared, a host does not speak: started once it does") {
  Life life;
  life.there = {{kSource, shut_off}};
  life.read(KeptStage::clearing);
  life.meet(kSource);
  life.meet(kTarget);
  life.run(29s);
  CHECK(life.record() == nullptr);
  life.run(1min);
  CHECK(life.record() != nullptr);
  CHECK(life.starts == 0);  // the third host may run the VM
  life.meet(kOther);
  life.run(30s);
  CHECK(life.starts == 1);
}

TEST_CASE("director: killed, and nothing is left of its move: not started, told once") {
  Life life;
  life.meet_all();
  life.read(KeptStage::moving);
  life.run(20s);
  CHECK(life.starts == 0);
  CHECK(life.said(ReasonCode::lost) == 1);
  CHECK(life.alerts[AlertKind::lost] == 1);
  CHECK(life.marks == std::vector{KeptStage::vanished});
  CHECK(life.record() == nullptr);
  SUBCASE("also by the next controller") {
    Life next;
    next.meet_all();
    next.read(KeptStage::vanished);
    next.run(20s);
    CHECK(next.said(ReasonCode::lost) == 0);
    CHECK(next.drops == 0);
  }
  SUBCASE("somebody starts it: its definition is kept no more") {
    life.there[kOther] = running;
    life.turn({input::News{{kOther, kVm, ports::News::started}}});
    life.run(1s);
    CHECK(life.drops == 1);
    CHECK(life.seen().kept.empty());
  }
  life.check_replays();
}

TEST_CASE("director: lost while that could not be kept: it is with the next lease") {
  Life life;
  life.meet_all();
  life.read(KeptStage::moving);
  life.run(20s);
  life.turn({input::Leading{2}});
  life.read(KeptStage::moving);
  life.run(20s);
  CHECK(life.marks == std::vector{KeptStage::vanished, KeptStage::vanished});
  CHECK(life.said(ReasonCode::lost) == 1);
}

TEST_CASE("director: the VM of a kept move is whole: its definition is dropped") {
  for (const HostId& host : {kSource, kTarget, kOther})
    for (const KeptStage stage : {KeptStage::moving, KeptStage::clearing, KeptStage::lost}) {
      Life life;
      life.there[host] = running;
      life.read(stage);
      life.meet_all();
      life.run(5s);
      CHECK(life.record() == nullptr);
      CHECK(life.drops == 1);
      CHECK(life.seen().kept.empty());
      CHECK(life.seen().vms.at(kVm).actor.host() == host);
    }
}

TEST_CASE("director: a kept move that both ends show: as any that is found under way") {
  Life life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(KeptStage::moving);
  life.meet_all();
  REQUIRE(life.record() != nullptr);
  life.run(5s);
  CHECK(life.record()->phase() == Phase::resumed);
  life.there = {{kTarget, running_migrated}};
  life.run(5s);
  CHECK(life.record() == nullptr);
  CHECK(life.drops == 1);
  life.check_replays();
}

TEST_CASE(
    "director: a kept move between hosts that conf.yaml does not name: told, and not started") {
  Settings settings = pool();
  settings.hosts.erase(settings.hosts.begin() + 1);
  Life life{settings};
  life.there = {{kSource, paused_postcopy_failed}};
  life.read(KeptStage::moving);
  life.meet(kSource);
  life.meet(kOther);
  life.run(20s);
  CHECK(life.said(ReasonCode::ends_not_named) == 1);
  CHECK(may_run_on(life.seen(), kVm) == kTarget);
  CHECK(life.record() == nullptr);
  life.check_replays();
}

TEST_CASE("director: dry run: kept moves are looked at, and nothing is done about them") {
  for (const KeptStage stage : {KeptStage::moving, KeptStage::clearing}) {
    Settings settings = pool();
    settings.dry_run = true;
    Life life{settings};
    life.there = {{kSource, paused_postcopy_failed}};
    life.read(stage);
    life.meet_all();
    life.run(2min);
    CHECK(life.said(ReasonCode::lost) == 1);
    CHECK(life.marks.empty());
    CHECK(life.drops + life.destroyed + life.starts == 0);
  }
}

TEST_CASE("director: half of somebody's migration, whose other end does not show: told once") {
  for (const DomainState state : {paused_postcopy_failed, running_postcopy, paused_migrating}) {
    Life life;
    life.there = {{kTarget, state}};
    life.meet_all();
    life.read(std::vector<ports::KeptMove>{});
    const Duration limit = pool().migration.resume_limit;
    life.run(limit);
    CHECK(life.said(ReasonCode::other_end_missing) == 0);
    life.run(limit);
    CHECK(life.said(ReasonCode::other_end_missing) == 1);
    CHECK(life.record() == nullptr);
    CHECK(life.destroyed + life.starts == 0);
    CHECK(life.seen().hosts.at(kTarget).passing.contains(kVm));
    life.check_replays();
  }
}

TEST_CASE("director: half of a VM that runs elsewhere again: told once, and how to remove it") {
  HostId whole = kTarget, part = kSource;
  DomainState state = paused_postcopy_failed;
  SUBCASE("of the source") {}
  SUBCASE("of the target, which answers after the host that has all of it") {
    std::swap(whole, part);
    state = running_postcopy_failed;
  }
  Life life;
  life.there = {{part, state}, {whole, running}};
  life.meet(whole);
  life.meet_all();
  life.read(std::vector<ports::KeptMove>{});
  life.run(pool().migration.resume_limit * 3);
  CHECK(life.record() == nullptr);
  CHECK(life.said(ReasonCode::part_left_over) == 1);
  CHECK(left_over_on(life.seen(), kVm) == part);
  CHECK(life.seen().obstacle(life.seen().hosts.at(part), kVm).has_value());
  CHECK_FALSE(life.seen().obstacle(life.seen().hosts.at(kOther), kVm));
  CHECK(why_not_start(life.seen(), kVm, part).find("to remove it, type virsh") !=
        std::string::npos);
  CHECK(life.said(ReasonCode::other_end_missing) == 0);
  CHECK(life.destroyed + life.starts == 0);
  life.check_replays();
}

// libvirt would put old memory into a VM if the halves of two migrations were joined.
TEST_CASE("director: halves of an old migration, while the VM runs on a third host: never joined") {
  for (const bool kept : {false, true})
    for (const auto& order : {std::array{kSource, kTarget, kOther}, {kOther, kSource, kTarget}}) {
      Life life;
      life.there = {
          {kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}, {kOther, running}};
      life.read(kept ? std::vector{move_of(KeptStage::moving)} : std::vector<ports::KeptMove>{});
      life.meet_all(order);
      CHECK(life.record() == nullptr);
      life.run(5s);
      CHECK(life.record() == nullptr);
      CHECK(life.seen().vms.at(kVm).actor.host() == kOther);
      life.there.erase(kOther);  // its owner ends it: the halves stay what they are
      life.turn({input::News{{kOther, kVm, ports::News::destroyed}}});
      life.run(5s);
      CHECK(life.record() == nullptr);
      CHECK(life.destroyed + life.starts == 0);
      life.check_replays();
    }
}

// A host that was taken over could otherwise have both halves of any migration destroyed.
TEST_CASE("director: a VM migrates, and a third host claims it: no half is called left over") {
  for (const bool kept : {false, true})
    for (const auto& order : {std::array{kSource, kTarget, kOther},
                              {kOther, kSource, kTarget},
                              {kSource, kOther, kTarget},
                              {kTarget, kOther, kSource}}) {
      Life life;
      life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}, {kOther, running}};
      life.read(kept ? std::vector{move_of(KeptStage::moving)} : std::vector<ports::KeptMove>{});
      life.meet_all(order);
      life.run(5min);
      CHECK(life.said(ReasonCode::part_left_over) == 0);
      CHECK(life.drops + life.destroyed + life.starts == 0);
      life.check_replays();
    }
}

TEST_CASE("director: a migration broke, and a third host claims the VM: no command destroys it") {
  Life life;
  life.there = {
      {kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}, {kOther, running}};
  life.read(std::vector<ports::KeptMove>{});
  life.meet_all();
  life.run(1min);
  CHECK(life.said(ReasonCode::parts_and_copy) == 2);
  CHECK(life.said(ReasonCode::part_left_over) == 0);
  CHECK(why_not_start(life.seen(), kVm, kSource).find("destroy") == std::string::npos);
}

TEST_CASE("director: two hosts claim to be the target of somebody's migration: it is not touched") {
  Life life;
  life.there = {
      {kSource, paused_postcopy}, {kTarget, running_postcopy}, {kOther, running_postcopy_failed}};
  life.read(std::vector<ports::KeptMove>{});
  life.meet_all();
  life.run(5s);
  CHECK(life.record() == nullptr);
}

TEST_CASE("director: a move whose VM was lost is over, so it cannot be why the VM runs twice") {
  Life life;
  life.read(KeptStage::lost);
  CHECK_FALSE(moved_by_us(life.seen(), kVm, {kSource, kTarget}));
}

TEST_CASE("director: a host waits for a VM that does not migrate: no migration is followed") {
  Life life;
  life.there = {{kSource, running}, {kTarget, paused_migrating}};
  life.read(std::vector<ports::KeptMove>{});
  life.meet_all();
  life.run(5s);
  CHECK(life.record() == nullptr);
  CHECK(life.seen().vms.at(kVm).actor.host() == kSource);
}

TEST_CASE("director: somebody's migration broke, and he started the VM elsewhere: all is said") {
  Life life;
  life.there = {{kSource, running}};
  life.meet_all();
  life.read(std::vector<ports::KeptMove>{});
  life.run(1s);
  life.there = {{kSource, paused_postcopy_failed}};
  life.turn({input::News{{kSource, kVm, ports::News::postcopy_failed_source}}});
  life.run(5s);
  CHECK(life.seen().vms.at(kVm).in_hands == ReasonCode::broken_by_owner);
  life.there[kOther] = running;
  life.turn({input::News{{kOther, kVm, ports::News::started}}});
  life.run(1min);
  CHECK(life.said(ReasonCode::part_left_over) == 1);
  CHECK(life.seen().vms.at(kVm).actor.host() == kOther);
  CHECK_FALSE(life.seen().vms.at(kVm).in_hands);
  life.check_replays();
}

TEST_CASE("director: our migration broke, and the VM was started elsewhere: no advice to resume") {
  Life life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(KeptStage::moving);
  life.meet_all();
  life.run(1s);
  life.there = {{kSource, paused_postcopy_failed}, {kOther, running}};
  life.turn({input::News{{kOther, kVm, ports::News::started}}});
  life.slow = kOther;
  life.run(10s);
  REQUIRE(life.record() == nullptr);
  CHECK(life.said(ReasonCode::broken_by_owner) == 0);
  CHECK_FALSE(life.seen().vms.at(kVm).in_hands);
}

TEST_CASE("director: started on its source before the target's events arrive: it is found there") {
  using ports::News;
  Life life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(KeptStage::moving);
  life.meet_all();
  life.run(1s);
  life.there = {{kSource, running}};
  life.turn({input::News{{kSource, kVm, News::stopped_migrated}},
             input::News{{kSource, kVm, News::started}},
             input::News{{kTarget, kVm, News::resumed_migrated}},
             input::News{{kTarget, kVm, News::shut_down}}});
  life.run(5s);
  REQUIRE(life.seen().vms.contains(kVm));
  CHECK(life.seen().vms.at(kVm).actor.host() == kSource);
}

TEST_CASE(
    "director: somebody's migration, both ends there: nobody is told, however long it takes") {
  Life life;
  life.there = {{kSource, running}};
  life.meet_all();
  life.run(1s);
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.turn({input::News{{kSource, kVm, ports::News::suspended_postcopy}},
             input::News{{kTarget, kVm, ports::News::resumed_postcopy}}});
  life.run(20min);
  CHECK(life.said(ReasonCode::other_end_missing) == 0);
}

TEST_CASE("director: paused by its owner, then libvirtd died: it has stayed, and stays paused") {
  Life life;
  life.there = {{kSource, paused_migrating}};
  life.jobs = false;
  life.read(KeptStage::moving);
  life.meet_all();
  life.run(10s);
  CHECK(life.record() == nullptr);
  CHECK(life.seen().vms.at(kVm).in_hands == ReasonCode::paused_by_owner);
  CHECK(life.destroyed + life.starts == 0);
}

TEST_CASE("director: an old definition on a third host does not hide that the VM is lost") {
  Life life;
  life.there = {{kSource, paused_postcopy_failed}};
  life.recall_old_definition();
  life.meet_all();
  ports::KeptMove move = move_of(KeptStage::moving);
  move.target_boot = "an earlier boot";
  life.read(std::vector{move});
  life.run(80s);
  CHECK(life.alerts[AlertKind::lost] == 1);
  CHECK(life.starts == 0);  // libvirt does not say when it was destroyed there
}

TEST_CASE("director: killed, then saved on its target: not lost, and it ran last there") {
  Life life;
  life.there = {{kTarget, shut_off}};
  life.endings[kTarget] = ports::Ending::saved;
  life.recall_old_definition();
  life.meet_all();
  life.read(KeptStage::moving);
  life.run(80s);
  CHECK(life.alerts.empty());
  const HostRecord& target = life.seen().hosts.at(kTarget).record;
  CHECK(target.saved_memory(kVm) == SavedMemory::fresh);
  CHECK(target.last_end(kVm) > life.seen().hosts.at(kOther).record.last_end(kVm));
  life.check_replays();
}

TEST_CASE(
    "director: an earlier controller reported a loss, and the remains are still there: told") {
  Life life;
  life.there = {{kSource, shut_off}, {kTarget, running_postcopy_failed}};
  life.meet_all();
  life.read(KeptStage::lost);
  life.run(6min);
  CHECK(life.said(ReasonCode::other_end_missing) == 1);
  CHECK(life.destroyed + life.starts == 0);
}

TEST_CASE("director: saved on its target, while its source still has a part: it ran last there") {
  Life life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(KeptStage::moving);
  life.meet_all();
  life.run(1s);
  life.there = {{kSource, paused_postcopy_failed}, {kTarget, shut_off}};
  life.endings[kTarget] = ports::Ending::saved;
  life.turn({input::News{{kTarget, kVm, ports::News::resumed_migrated}},
             input::News{{kTarget, kVm, ports::News::saved}}});
  life.run(1min);
  const HostRecord& target = life.seen().hosts.at(kTarget).record;
  CHECK(target.saved_memory(kVm) == SavedMemory::fresh);
  CHECK(target.last_end(kVm) > life.seen().hosts.at(kSource).record.last_end(kVm));
}

TEST_CASE("director: killed, then paused, saved and restored on its target: it has arrived") {
  Life life;
  life.there = {{kTarget, paused_migrating}};
  life.jobs = false;
  life.read(KeptStage::moving);
  life.meet_all();
  life.run(1min);
  CHECK(life.alerts.empty());
  CHECK(life.destroyed + life.starts == 0);
  REQUIRE(life.seen().vms.contains(kVm));
  CHECK(life.seen().vms.at(kVm).actor.host() == kTarget);
}

TEST_CASE("director: somebody ends and undefines the remains on the target: not started again") {
  Life life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(KeptStage::moving);
  life.meet_all();
  life.turn({input::News{{kTarget, kVm, ports::News::resumed_postcopy}}});
  life.there[kSource] = shut_off;  // it has crashed
  for (int turn = 0; turn < 100 && life.marks.empty(); ++turn)
    life.run(100ms);
  REQUIRE(life.marks == std::vector{KeptStage::clearing});
  life.there.erase(kTarget);
  life.run(2min);
  CHECK(life.starts == 0);
  CHECK(life.marks.back() == KeptStage::vanished);
}
