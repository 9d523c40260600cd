// A controller that starts and finds one VM, or parts of it, on three hosts.
#pragma once

#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/policy/filters.h"
#include "actors/reconciler/reconciler.h"
#include "actors/views/status.h"
#include "tests/actors/witness.h"
#include "tests/vm_id.h"

namespace restarted {

using namespace actors;
using namespace std::chrono_literals;
using enum ports::DomainState;
using ports::DomainState;
using ports::SavedStage;
using reactor::Instant;

inline const VmId kVm = vm_id("a");
inline const HostId kSource{"wh1"}, kTarget{"s1"}, kOther{"s2"};

inline Settings pool() {
  Settings out;
  out.power.wake_test = WakeTestMode::off;
  out.startup_timeout = 30s;
  out.migration.on_lost = OnLost::restart;
  out.hosts = {{.name = kSource}, {.name = kTarget}, {.name = kOther}};
  return out;
}

inline ports::SavedMigration move_of(SavedStage stage) {
  return {.vm = kVm,
          .name = "a",
          .vcpus = 2,
          .max_memory = {1 << 20},
          .source = kSource,
          .target = kTarget,
          .stage = stage,
          .method = {ports::MigrationMode::postcopy}};
}

/// A reconciler that starts; its hosts, and what is on them, answer by themselves.
class RestartedController {
 public:
  explicit RestartedController(Settings settings = pool()) : witness_(settings) {
    turn({input::Leading{1}});
  }

  void read(std::vector<ports::SavedMigration> moves) {
    turn({input::Leading{1, {}, std::move(moves)}});
  }
  void read(SavedStage stage) { read(std::vector{move_of(stage)}); }

  void meet(const HostId& host, const std::string& boot = "boot of ") {
    ports::HostInfo info;
    info.host = host;
    info.boot = {boot + host.text};
    info.address = host.text;
    info.capacity = {1'000};
    info.memory = {1 << 22};
    connected_.insert(host);
    turn({input::InfoRead{host, info}});
    std::vector<ports::DomainStatus> domains;
    if (there.contains(host)) domains.push_back(look(host));
    turn({input::Connected{host, std::move(domains)}});
  }
  void meet_all(const std::array<HostId, 3>& sequence = {kSource, kTarget, kOther}) {
    for (const HostId& host : sequence)
      meet(host);
  }

  /// The last controller knew that the VM ended on this host before it ran elsewhere.
  void recall_old_definition(ports::ShutoffReason ending = ports::ShutoffReason::destroyed,
                             const HostId& host = kOther) {
    there[host] = shut_off;
    endings[host] = ending;
    Inventory before;
    before.observe(host, look(host), true);
    before.outdate_definitions(kVm);
    const SavedHost record{{}, before.saved(host)};
    input::Leading lead{1, {{host, record}}};
    for (const VmId& vm : seen().inventory.unfollowed())
      lead.moves.push_back(seen().inventory.at(vm).operation->saved);
    turn({lead});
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
  std::string tail() const {
    std::string out;
    for (const Change& change : witness_.changes())
      out += to_text(change.reason) + "\n";
    return out;
  }
  const Pool& seen() const { return witness_.pool(); }
  const Copy& copy(const HostId& host) const { return seen().inventory.at(kVm).on(host); }
  Json status() const { return to_json(status_of(now_, witness_.reconciler())); }
  const Migration* record() const { return seen().migration_of(kVm); }
  void check_replays() { witness_.check_replays(); }

  std::map<HostId, DomainState> there;  ///< the VM, as looks find it
  std::map<HostId, ports::ShutoffReason> endings;
  HostId slow;  ///< answers searches, but no other looks
  HostId busy;  ///< its complete copy has a job
  ports::Job busy_with = ports::Job::other;
  bool jobs = true;  ///< of incomplete copies
  std::vector<SavedStage> marks;
  std::vector<ports::SavedMigration> marked;  ///< what the last mark saved
  std::set<HostId> suspended_on;
  std::map<AlertKind, int> alerts;
  int resumes = 0;
  int drops = 0, destroyed = 0, paused = 0, switched = 0, starts = 0, records = 0;

 private:
  template <class T>
  void carry(const T&) {}
  void carry(const effect::ResumePostcopy&) { ++resumes; }
  void carry(const effect::SaveRecord&) { ++records; }
  void carry(const effect::DropDefinition&) { ++drops; }
  void carry(const effect::UpdateMigration& effect) {
    marks.push_back(effect.move.stage);
    marked = {effect.move};
    answers_.emplace_back(input::DefinitionDone{effect.migration, std::nullopt});
  }
  void carry(const effect::SaveDefinition& effect) {
    answers_.emplace_back(input::DefinitionDone{effect.migration, std::nullopt});
  }
  void carry(const effect::Act& effect) {
    if (effect.act == ports::DomainAct::pause_postcopy) ++paused;
    if (effect.act == ports::DomainAct::switch_over) ++switched;
    if (effect.act == ports::DomainAct::suspend) suspended_on.insert(effect.host);
    if (effect.act != ports::DomainAct::destroy) return;
    ++destroyed;
    there.erase(effect.host);
    answers_.emplace_back(input::ActDone{effect.host, effect.vm, effect.act, std::nullopt});
  }
  void carry(const effect::RestartVm& effect) {
    ++starts;
    there[effect.host] = running;
  }
  void carry(const effect::SendAlert& effect) {
    const bool of_vm = effect.alert.actor == ActorKind::vm;  // its hosts send no samples
    if (of_vm && effect.alert.step == AlertStep::raised) ++alerts[effect.alert.kind];
  }
  void carry(const effect::ReadStatus& effect) {
    if (effect.host == slow) return;
    answers_.emplace_back(input::StatusRead{effect.host, effect.vm, answer(effect.host)});
  }
  void carry(const effect::Search& effect) {
    input::Searched done{effect.migration, {}};
    for (const HostId& host : effect.hosts)
      done.answers.push_back({host, answer(host)});
    answers_.emplace_back(std::move(done));
  }

  std::optional<ports::DomainStatus> answer(const HostId& host) const {
    return connected_.contains(host) ? std::optional{look(host)} : std::nullopt;
  }

  ports::DomainStatus look(const HostId& host) const {
    const auto found = there.find(host);
    const DomainState state = found == there.end() ? absent : found->second;
    return {.vm = kVm,
            .domain_id = ports::is_gone(state) ? 0 : 1,
            .state = state,
            .shutoff = endings.contains(host) ? endings.at(host) : ports::ShutoffReason::unknown,
            .job = jobs && ports::is_part(state)      ? ports::Job::migration
                   : host == busy && runs_here(state) ? busy_with
                                                      : ports::Job::none,
            .name = "a",
            .vcpus = 2,
            .max_memory = {1 << 20}};
  }

  Witness witness_;
  Instant now_{1h};
  std::set<HostId> connected_;
  std::vector<Input> answers_;
};

}  // namespace restarted
