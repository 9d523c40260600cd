// Each row is a situation, the operator's options, and what `nemuri recover` does.
#include "actors/repair/judge.h"

#include <doctest/doctest.h>

namespace actors::repair {

using enum DomainState;

namespace {

using Edit = std::function<void(VmFacts&)>;

Copy on(const char* host, DomainState state, const char* disks = "a") {
  const bool migrates = is_part(state);
  Copy out{
      .host = {host}, .state = state, .domain_id = is_gone(state) ? 0 : 7, .migrates = migrates};
  if (!migrates || actors::has_switched(state)) out.definition = DefinitionSummary{disks};
  return out;
}

Copy with(bool Copy::* flag, Copy copy) {
  copy.*flag = !(copy.*flag);
  return copy;
}

RepairOptions keep(const char* host) {
  return {.keep = HostId{host}};
}
const RepairOptions kGiveUp{.give_up = true}, kOnH3{.on = HostId{"h3"}};

const Edit kLost = [](VmFacts& vm) { vm.interrupted = true; };
const Edit kThirdRan = [](VmFacts& vm) { vm.ran_elsewhere = true; };
const Edit kLeavesH1 = [](VmFacts& vm) { vm.leaving = HostId{"h1"}; };
Edit of_dead_host(bool ran, const char* tie = "") {
  return [=](VmFacts& vm) {
    vm.kept = DefinitionSummary{"a", tie};
    vm.kept_from = {"dead"};
    vm.kept_from_dead = true;
    vm.interrupted = ran;
  };
}

struct Row {
  const char* situation;
  std::vector<Copy> copies;
  /// The steps; or "no: " and words of the refusal; or "ok: " and words of the answer.
  std::string expected;
  RepairOptions options{};
  Edit change{};
};

std::string steps_of(const Verdict& verdict) {
  std::string out;
  for (const RepairStep& step : verdict.steps)
    out += (out.empty() ? "" : ", ") + std::string{name_of(step.action)} + " " + step.host.text +
           (step.from.text.empty() ? "" : "<" + step.from.text);
  return out;
}

void check(const std::vector<Row>& rows) {
  for (const Row& row : rows) {
    VmFacts vm{
        .name = "web", .copies = row.copies, .kept = DefinitionSummary{"a"}, .kept_from = {"h1"}};
    vm.room = HostId{"free"};
    if (row.change) row.change(vm);
    const Verdict verdict = judge(vm, row.options);
    INFO(std::string{row.situation}, ": ", verdict.why);
    const bool refuses = row.expected.starts_with("no: ");
    const bool only_words = refuses || row.expected.starts_with("ok: ");
    CHECK(verdict.refused == refuses);
    CHECK(steps_of(verdict) == (only_words ? "" : row.expected));
    if (only_words) CHECK(verdict.why.contains(row.expected.substr(4)));
  }
}

const Copy kRuns = on("h1", running), kSource = on("h1", paused_postcopy_failed),
           kTarget = on("h2", running_postcopy_failed), kOff = on("h1", shut_off);

}  // namespace

TEST_CASE("recover: it changes nothing while it cannot see all, or somebody else is at work") {
  const auto works = [](Work work) { return [=](VmFacts& vm) { vm.work = work; }; };
  const Edit unlisted = [](VmFacts& vm) { vm.unlisted = HostId{"h9"}; };
  check({
      {"healthy", {kRuns}, "ok: web runs on h1, and needs no recovery."},
      {"paused", {on("h1", paused)}, "ok: is paused on h1"},
      {"silent host",
       {kSource},
       "no: nemuri recover h9",
       kGiveUp,
       [](VmFacts& vm) { vm.silent = HostId{"h9"}; }},
      {"removed host", {kSource}, "no: --host-is-off", {}, unlisted},
      {"removed and off", {kSource}, "destroy h1, start h1", {.host_is_off = true}, unlisted},
      {"nemuri migrates", {kSource, kTarget}, "no: is migrating", kGiveUp, works(Work::migrates)},
      {"nemuri repairs", {kSource}, "no: being repaired", {}, works(Work::repairs)},
      {"nemuri starts", {kOff, on("h2", shut_off)}, "no: being started", {}, works(Work::starts)},
      {"precopy",
       {with(&Copy::migrates, kRuns), on("h2", paused_migrating)},
       "no: Wait",
       keep("h1")},
      {"it ends", {on("h1", shutting_down), on("h2", running)}, "no: shutting down"},
      {"typo", {kRuns, on("h2", running)}, "no: no copy on h7", keep("h7")},
  });
}

TEST_CASE("recover: a broken postcopy") {
  const Copy sends = on("h1", paused_postcopy), receives = on("h2", running_postcopy);
  const Copy waits = on("h2", paused_migrating);
  const std::string boots = "destroy h2, destroy h1, undefine h2, start h1";
  check({
      {"both failed", {kSource, kTarget}, "resume h2<h1"},
      {"half open", {kSource, receives}, "resume h2<h1"},
      {"only the target failed", {sends, kTarget}, "resume h2<h1"},
      {"it works", {sends, receives}, "no: still works", kGiveUp},
      {"it stands still",
       {sends, receives},
       "resume h2<h1",
       {},
       [](VmFacts& vm) { vm.stranded = true; }},
      {"given up", {kSource, kTarget}, boots, kGiveUp},
      {"a third host ran it", {kSource, kTarget}, "no: older than its disks", {}, kThirdRan},
      {"that host lies", {kSource, kTarget}, "resume h2<h1", keep("h2"), kThirdRan},
      {"hangs in the switch", {sends, waits}, "no: postcopy failed to start"},
      {"hangs, given up", {sends, waits}, boots, kGiveUp},
      {"I/O error on the target", {kSource, on("h2", paused)}, "no: check the storage"},
      {"three parts", {kSource, kTarget, on("h3", running_postcopy)}, "no: belong together"},
      {"both wait", {on("h1", paused_migrating), waits}, "no: --give-up"},
  });
}

TEST_CASE("recover: a VM that runs twice, or beside incomplete copies") {
  const Copy second = on("h2", running), third = on("h3", running);
  check({
      {"both run", {kRuns, second}, "no: --keep HOST"},
      {"both run, given up", {kRuns, second}, "no: --keep HOST", kGiveUp},
      {"chosen", {kRuns, second}, "discard h1, undefine h1", keep("h2")},
      {"the transient one stays",
       {kRuns, with(&Copy::persistent, second)},
       "discard h1, persist h2<h2, undefine h1",
       keep("h2")},
      {"snapshots stay", {with(&Copy::has_snapshots, kRuns), second}, "discard h1", keep("h2")},
      {"one is paused", {kRuns, on("h2", paused)}, "discard h2, undefine h2"},
      {"old memory is chosen", {kRuns, on("h2", paused)}, "no: old memory", keep("h2")},
      {"both are paused", {on("h1", paused), on("h2", paused)}, "no: --give-up"},
      {"stray part", {kSource, third}, "destroy h1, undefine h1"},
      {"the source has not yet ended its migration",
       {on("h1", paused_migrating), third},
       "no: Try again in a moment",
       keep("h3")},
      {"the source has lost its migration",
       {with(&Copy::migrates, on("h1", paused_migrating)), third},
       "discard h1, undefine h1",
       keep("h3")},
      {"a part that may work", {on("h2", running_postcopy), third}, "no: --keep h3"},
      {"a third host runs it", {kSource, kTarget, third}, "no: --keep h3. If not, add --keep h1"},
      {"the third is right",
       {kSource, kTarget, third},
       "destroy h2, destroy h1, undefine h1, undefine h2",
       keep("h3")},
      {"the third is wrong", {kSource, kTarget, third}, "discard h3", keep("h1")},
  });
}

TEST_CASE("recover: a lost VM") {
  check({
      {"remains on the source", {kSource}, "destroy h1, start h1"},
      {"the target defines it",
       {kSource, on("h2", shut_off, "b")},
       "destroy h1, undefine h2, start h1"},
      {"remains on the target", {kOff, kTarget}, "destroy h2, undefine h2, start h1"},
      {"transient", {with(&Copy::persistent, kSource)}, "destroy h1, create h1<h1"},
      {"source in maintenance",
       {with(&Copy::in_maintenance, kSource)},
       "destroy h1, define free<h1, undefine h1, start free"},
      {"no remains", {kOff}, "start h1", {}, kLost},
      {"no definition", {}, "create free", {}, kLost},
      {"only an old definition",
       {with(&Copy::old, kOff)},
       "define free, undefine h1, start free",
       {},
       kLost},
      {"nothing to boot from",
       {kTarget},
       "no: keeps none",
       {},
       [](VmFacts& vm) { vm.kept.reset(); }},
      {"the rest may be outside", {on("h2", running_postcopy)}, "no: outside the pool"},
      {"saved", {with(&Copy::saved, kOff)}, "ok: saved memory", {}, kLost},
  });
}

TEST_CASE("recover: definitions") {
  const Copy other = on("h2", shut_off, "b"), old = with(&Copy::old, other);
  check({
      {"one", {kOff}, "ok: web runs nowhere. h1 has its definition; `nemuri start web`"},
      {"outdated", {kOff, old}, "undefine h2"},
      {"beside a running VM", {kRuns, other}, "undefine h2"},
      {"the only permanent one",
       {with(&Copy::persistent, kRuns), old},
       "persist h1<h1, undefine h2"},
      {"transient", {with(&Copy::persistent, kRuns)}, "ok: needs no recovery"},
      {"same disks", {on("h0", shut_off), kOff}, "undefine h0"},
      {"other disks", {kOff, other}, "no: --keep HOST"},
      {"chosen", {kOff, other}, "undefine h1", keep("h2")},
      {"an old one is chosen", {old}, "undefine h2, define h2<h2", keep("h2")},
      {"saved memory", {kOff, with(&Copy::saved, on("h2", shut_off))}, "no: --keep HOST"},
      {"snapshots", {kOff, with(&Copy::has_snapshots, old)}, "no: snapshots or checkpoints on h2"},
      {"moved", {kOff}, "define h3<h1, undefine h1", kOnH3},
      {"moved onto an old one",
       {kOff, with(&Copy::old, on("h3", shut_off))},
       "undefine h3, define h3<h1, undefine h1",
       kOnH3},
      {"maintenance", {kOff}, "check_target free<h1, define free<h1, undefine h1", {}, kLeavesH1},
      {"maintenance, saved", {with(&Copy::saved, kOff)}, "no: saved memory", {}, kLeavesH1},
      {"maintenance, snapshots",
       {with(&Copy::has_snapshots, kOff)},
       "check_target free<h1, define free<h1, move_snapshots free<h1, undefine h1",
       {},
       kLeavesH1},
  });
}

TEST_CASE("recover: the VMs of a dead host") {
  const Edit full = [](VmFacts& vm) {
    of_dead_host(true)(vm);
    vm.room.reset();
  };
  check({
      {"it ran", {}, "create free", {}, of_dead_host(true)},
      {"it was shut off", {}, "define free", {}, of_dead_host(false)},
      {"it had left", {on("h2", running)}, "ok: needs no recovery", {}, of_dead_host(true)},
      {"it was leaving",
       {on("h2", running_postcopy)},
       "destroy h2, define free, undefine h2, start free",
       {},
       of_dead_host(true)},
      {"an old definition",
       {with(&Copy::old, kOff)},
       "define free, undefine h1, start free",
       {},
       of_dead_host(true)},
      {"a rival definition",
       {on("h1", shut_off, "b")},
       "no: several definitions",
       {},
       of_dead_host(false)},
      {"a tie", {}, "no: because it has a GPU", {}, of_dead_host(true, "has a GPU")},
      {"a tie, and a host", {}, "create h3", kOnH3, of_dead_host(true, "has a GPU")},
      {"no room", {}, "no: fits on no host", {}, full},
      {"no huge pages",
       {},
       "no: because it needs huge pages",
       {},
       [&](VmFacts& vm) {
         full(vm);
         vm.kept.value().needs.binding = ports::Binding{.memory = {{.page_size = Kib{}}}};
       }},
  });
}

TEST_CASE("recover: a VM takes its UEFI variables, TPM state and snapshots along") {
  const DefinitionSummary sealed{.disks = "a", .state_files = {"/var/lib/libvirt/swtpm/1"}};
  Copy off = with(&Copy::has_snapshots, kOff);
  off.definition = sealed;
  const auto dead = [&](std::optional<Duration> age, bool is_failover) -> Edit {
    return [=](VmFacts& vm) {
      of_dead_host(true)(vm);
      vm.kept = sealed;
      if (age) vm.kept_state = {.copied = sealed.state_files, .age = *age};
      vm.kept_snapshots = true;
      vm.is_failover = is_failover;
    };
  };
  const Duration hour{3'600'000};
  check({
      {"its host is emptied",
       {off},
       "check_target free<h1, copy_files free<h1, define free<h1, move_snapshots free<h1, undefine "
       "h1, wipe_files h1",
       {},
       kLeavesH1},
      {"its host is dead",
       {},
       "copy_files free, create free, move_snapshots free",
       {},
       dead(hour, false)},
      {"no operator reads the plan", {}, "no: type `nemuri recover dead`", {}, dead(hour, true)},
      {"there is no copy",
       {},
       "no: Restore /var/lib/libvirt/swtpm/1 from your backup",
       {},
       dead({}, false)},
  });
}

TEST_CASE("recover: an undefined VM gets each state file from its last host, if that has it") {
  const auto undefined = [](const KeptState& state) -> Edit {
    return [=](VmFacts& vm) {
      vm.kept = DefinitionSummary{.disks = "a", .state_files = {"uefi", "tpm"}};
      vm.kept_from = {"h1"};
      vm.kept_state = state;
    };
  };
  const KeptState unasked{.copied = {"uefi", "tpm"}, .home_is_unasked = true};
  check({
      {"it has both",
       {},
       "copy_files h3<h1, define h3, wipe_files h1",
       kOnH3,
       undefined({.at_home = {"uefi", "tpm"}})},
      {"it has one",
       {},
       "copy_files h3, copy_files h3<h1, define h3, wipe_files h1",
       kOnH3,
       undefined({.at_home = {"tpm"}, .copied = {"uefi"}})},
      {"it sleeps", {}, "no: Type `nemuri wake h1`", kOnH3, undefined(unasked)},
      {"it is off for good",
       {},
       "copy_files h3, define h3",
       {.on = HostId{"h3"}, .host_is_off = true},
       undefined(unasked)},
  });
}

TEST_CASE("recover: a VM with state files in other folders leaves by the advice that it gets") {
  const DefinitionSummary tied{.disks = "a", .foreign_files = {"/nvram/my vm.fd", "/swtpm/1"}};
  Copy off = kOff;
  off.definition = tied;
  const Edit dead = [&](VmFacts& vm) {
    of_dead_host(true)(vm);
    vm.kept = tied;
  };
  check({
      {"its host is emptied",
       {off},
       "no: type on h1: `rsync -aR --no-implied-dirs '/nvram/my vm.fd' /swtpm/1 HOST:/`. Then type "
       "`nemuri recover web --on HOST`.",
       {},
       kLeavesH1},
      {"the files are copied", {off}, "define h3<h1, undefine h1", {.on = HostId{"h3"}}},
      {"its host is dead", {}, "no: Restore '/nvram/my vm.fd' /swtpm/1 from your backup", {}, dead},
  });
}

TEST_CASE("recover: a copy that could not be described may be transient, so no definition goes") {
  Copy undescribed = on("h2", running);
  undescribed.definition.reset();
  check({
      {"the target of a migration",
       {kSource, kTarget},
       "no: Leave out --keep",
       {.keep = HostId{"h2"}, .give_up = true}},
      {"beside an old definition", {kOff, undescribed}, "no: cannot read now"},
      {"beside a second copy", {kRuns, undescribed}, "discard h1", keep("h2")},
  });
}

TEST_CASE("recover: a host is dead only by its BMC, or by the operator's word") {
  using actors::ports::Power;
  using enum Liveness;
  struct HostRow {
    HostFacts host;
    Liveness by_itself, if_told;
  };
  const std::vector<HostRow> rows{
      {{.name = "answers", .connected = true}, answers, unclear},
      {{.name = "no BMC"}, unclear, Liveness::dead},
      {{.name = "off", .powers_off = true, .power = Power::off}, Liveness::dead, Liveness::dead},
      {{.name = "off, says a strange BMC",
        .powers_off = true,
        .power = Power::off,
        .bmc_is_unproven = true},
       unclear,
       Liveness::dead},
      {{.name = "off for a moment",
        .powers_off = true,
        .power = Power::off,
        .steady_in = Duration{1}},
       unclear,
       Liveness::dead},
      {{.name = "off, or in S3", .power = Power::off}, unclear, Liveness::dead},
      {{.name = "on", .known_dead = true, .power = Power::on}, unclear, unclear},
      {{.name = "suspended with VMs", .power = Power::asleep}, unclear, unclear},
      {{.name = "wrong BMC", .agent_reports = true, .powers_off = true, .power = Power::off},
       unclear,
       unclear},
      {{.name = "wakes", .wakes = true, .powers_off = true, .power = Power::off}, unclear, unclear},
      {{.name = "sleeps", .sleeps = true, .powers_off = true, .power = Power::off},
       sleeps,
       Liveness::dead},
      {{.name = "dead, without a BMC", .known_dead = true}, unclear, Liveness::dead},
      {{.name = "dead, and off, says a strange BMC",
        .known_dead = true,
        .powers_off = true,
        .power = Power::off,
        .bmc_is_unproven = true},
       unclear,
       Liveness::dead},
      {{.name = "dead, and still off", .known_dead = true, .powers_off = true, .power = Power::off},
       Liveness::dead,
       Liveness::dead}};
  for (const HostRow& row : rows) {
    INFO(row.host.name);
    CHECK(judge(row.host, {}).life == row.by_itself);
    CHECK(judge(row.host, {.host_is_off = true}).life == row.if_told);
  }
}

}  // namespace actors::repair
