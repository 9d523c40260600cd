#include "actors/views/activity.h"

#include <algorithm>
#include <map>
#include <set>

#include "actors/migration/migration.h"

namespace actors {

using api::TailLine;

namespace {

// A line takes some microseconds to parse, and the controller's loop waits meanwhile.
constexpr std::size_t kMaxLinesOfPool = 2'000, kMaxLinesOfOne = 5'000;
constexpr std::size_t kMaxActivitiesOfPool = 100, kMaxActivitiesOfOne = 500;

bool is_on_the_way(std::string_view state) {
  using enum VmState;
  constexpr std::array kStates{pending, waiting, moving, stranded};
  return std::ranges::any_of(kStates, [&](VmState one) { return state == name_of(one); });
}

bool is_about_cpu(const TailLine& line) {
  return line.reason.code == ReasonCode::lacks_cpu ||
         line.reason.code == ReasonCode::lack_of_cpu_over;
}

bool is_of_dry_run(const TailLine& line) {
  return line.reason.code == ReasonCode::dry_run_only;
}

/// Turns lines into activities, the oldest first. Drops a move whose first line is missing.
class ActivityList {
 public:
  using Filter = bool (*)(const TailLine&);
  /// `is_shown` chooses among the lines that belong to no move.
  explicit ActivityList(Filter is_shown) : is_shown_(is_shown) {}

  void add(const TailLine& line) {
    const bool is_vm_line = line.kind == ActorKind::vm && !is_of_dry_run(line);
    if (is_vm_line && !is_about_cpu(line))
      add_vm_line(line);
    else if (line.kind == ActorKind::migration)
      add_migration_line(line);
    else
      add_single(line);
  }

  std::vector<Activity> take() { return std::move(activities_); }

 private:
  // After a takeover, the next controller finds the VM moving. That continues the open move.
  void add_vm_line(const TailLine& line) {
    const bool was_on_the_way = is_on_the_way(line.from), goes_on = is_on_the_way(line.to);
    const bool asks_anew = line.to == name_of(VmState::pending) && !was_on_the_way;
    if (asks_anew && open_.contains(line.vm)) end_move(line);
    const bool is_open = open_.contains(line.vm);
    const bool is_only_listed = line.to == name_of(VmState::unknown) && !was_on_the_way;

    if (is_open && goes_on)
      continue_move(line);
    else if (is_open && !is_only_listed)
      end_move(line);
    else if (goes_on && !was_on_the_way)
      begin_move(line);
    else if (!was_on_the_way)
      add_single(line);
  }

  void add_migration_line(const TailLine& line) {
    if (api::is_routine(line)) return;
    if (open_.contains(line.vm))
      move_of(line).last = line.text;
    else if (line.to != name_of(Phase::complete))
      add_single(line);
  }

  void add_single(const TailLine& line) {
    if (is_shown_(line)) activities_.push_back(activity_of(line));
  }

  void begin_move(const TailLine& line) {
    open_[line.vm] = activities_.size();
    activities_.push_back(activity_of(line));
    activities_.back().move = PastMove{.source = {line.host}, .state = state_in(line)};
  }

  void continue_move(const TailLine& line) {
    PastMove& move = move_of(line);
    const bool names_target = line.reason.code == ReasonCode::ticket_granted ||
                              line.reason.code == ReasonCode::tickets_in_use;
    const bool names_method =
        line.from == name_of(VmState::waiting) && line.to == name_of(VmState::moving);
    move.state = state_in(line);
    move.last = names_method ? "" : line.text;
    if (names_target) move.target = HostId{line.reason.about};
    if (names_method) move.method = line.text;
  }

  // If a controller has ended meanwhile, the line says where the VM is, but not how it got there.
  void end_move(const TailLine& line) {
    PastMove& move = move_of(line);
    const bool has_left = line.host != move.source.text;
    if (has_left) move.target = HostId{line.host};
    move.state = has_left ? MoveState::moved : MoveState::stayed;
    if (line.to == name_of(VmState::gone)) move.state = MoveState::gone;
    move.last = is_on_the_way(line.from) ? line.text : "the controller has changed meanwhile";
    open_.erase(line.vm);
  }

  PastMove& move_of(const TailLine& line) {
    std::optional<PastMove>& move = activities_.at(open_.at(line.vm)).move;
    return move ? *move : move.emplace();
  }

  static MoveState state_in(const TailLine& line) {
    if (line.to == name_of(VmState::moving)) return MoveState::moving;
    return line.to == name_of(VmState::stranded) ? MoveState::stranded : MoveState::waiting;
  }

  static Activity activity_of(const TailLine& line) {
    const bool is_migration = line.kind == ActorKind::migration;
    return {.at = line.wall,
            .actor = is_migration ? ActorKind::vm : line.kind,
            .id = is_migration ? line.vm : line.id,
            .name = line.name,
            .from = line.from,
            .to = line.to,
            .text = line.text};
  }

  Filter is_shown_;
  std::vector<Activity> activities_;
  std::map<std::string, std::size_t> open_;  ///< the moves that have not ended, by their VM
};

std::vector<Activity> activities_of(const std::vector<TailLine>& lines,
                                    ActivityList::Filter is_shown) {
  ActivityList list{is_shown};
  for (const TailLine& line : lines)
    list.add(line);
  return list.take();
}

std::vector<Activity> newest_first(std::vector<Activity> activities, std::size_t max) {
  std::ranges::reverse(activities);
  activities.resize(std::min(activities.size(), max));
  return activities;
}

bool is_news_of_pool(const TailLine& line) {
  return line.kind != ActorKind::vm || is_of_dry_run(line) || is_main_event(line);
}

/// The lines that a search has found, the oldest first.
struct FoundLines {
  std::vector<TailLine> lines;
  Duration complete_from{};  ///< the search has left out no later line
};

/// Parses only the newest `max` lines whose JSON text is wanted.
FoundLines search(const TailSource& tail, std::size_t max, const auto& is_wanted) {
  FoundLines out{.lines = {}, .complete_from = tail.begins};
  tail.visit([&](std::string_view text) {
    if (!is_wanted(text)) return true;
    if (TailLine line; from_stored_text(text, line)) out.lines.push_back(std::move(line));
    return out.lines.size() < max;
  });
  std::ranges::reverse(out.lines);
  if (out.lines.size() == max) out.complete_from = out.lines.front().wall;
  return out;
}

/// The UUID in the key `vm` of a line, without parsing the line. Empty: it has none.
std::string_view vm_in(std::string_view text) {
  constexpr std::string_view kKey = R"(},"vm":")";
  const std::size_t key = text.find(kKey);
  if (key == std::string_view::npos) return {};
  text.remove_prefix(key + kKey.size());
  return text.substr(0, text.find('"'));
}

// Before its first change, the host was in the state that this change leaves. But each controller
// begins with all hosts as `unreachable`, and that says nothing about them.
std::vector<PastStay> states_of(const FoundLines& found, HostState present) {
  std::vector<PastStay> out;
  for (const TailLine& line : found.lines) {
    if (!is_one_of<HostState>(line.to) || line.from == line.to) continue;
    if (out.empty() && line.from != name_of(HostState::unreachable))
      out.push_back({found.complete_from, line.from});
    if (out.empty() || out.back().where != line.to) out.push_back({line.wall, line.to});
  }
  if (out.empty()) out.push_back({found.complete_from, std::string{name_of(present)}});
  return out;
}

// Only some lines of a move name both of its hosts. So this first finds the VMs whose lines name
// the host, and then reads all lines of these VMs.
std::vector<Activity> moves_of(const TailSource& tail, const HostId& host) {
  const std::string name = json_text(host).substr(1);  // quotes are too common to search for
  std::set<std::string, std::less<>> vms;
  tail.visit([&](std::string_view text) {
    if (text.contains(name) && text.contains(R"(to":"waiting")")) vms.emplace(vm_in(text));
    return true;
  });
  const auto is_of_these_vms = [&](std::string_view text) { return vms.contains(vm_in(text)); };
  std::vector<Activity> out = activities_of(search(tail, kMaxLinesOfOne, is_of_these_vms).lines,
                                            [](const TailLine&) { return false; });
  std::erase_if(out, [&](const Activity& one) {
    return !one.move || (one.move->source != host && one.move->target != host);
  });
  return out;
}

}  // namespace

// Each line of a VM names the host that it had then. Before its first line, the VM was on that
// line's host, unless the line says that it has just come.
std::vector<PastStay> stays_of(const api::VmPast& past, const std::vector<TailLine>& lines,
                               Duration since) {
  std::vector<PastStay> out;
  for (const TailLine& line : lines) {
    const bool names_earlier_host = line.reason.code == ReasonCode::lacks_cpu && !out.empty();
    if (line.kind != ActorKind::vm || is_of_dry_run(line) || names_earlier_host) continue;
    const std::string host = line.to == name_of(VmState::gone) ? "" : line.host;
    const bool has_just_come = line.from == name_of(VmState::moving) && line.from != line.to;
    if (out.empty() && !has_just_come) out.push_back({since, line.host});
    if (out.empty() || out.back().where != host) out.push_back({line.wall, host});
  }
  if (out.empty() && past.host) out.push_back({since, past.host->text});
  return out;
}

bool is_main_event(const TailLine& line) {
  using enum ReasonCode;
  constexpr std::array kCodes{lacks_cpu, lack_of_cpu_over, guest_throttled, moved_by_operator};
  constexpr std::array kStates{VmState::pending, VmState::moving, VmState::stranded,
                               VmState::unmanaged, VmState::gone};
  const auto is_entered = [&](VmState state) { return line.to == name_of(state); };
  const bool ends_a_move =
      line.to == name_of(VmState::running) && line.from != name_of(VmState::unknown);
  const bool changes_state = line.kind == ActorKind::vm && line.from != line.to;
  return std::ranges::count(kCodes, line.reason.code) > 0 ||
         (changes_state && (ends_a_move || std::ranges::any_of(kStates, is_entered)));
}

// Each start of a controller lists all VMs. These lines must not push the earlier ones out, and are
// parsed only where they may end a move that the last controller has left open.
Past past_of_pool(const TailSource& tail) {
  std::vector<std::string_view> listings;
  FoundLines found = search(tail, kMaxLinesOfPool, [&](std::string_view text) {
    const bool is_listing = text.contains(R"(from":"unknown","to":"running")");
    if (is_listing) listings.push_back(text);
    return !is_listing && !text.contains(R"(from":"unknown","to":"unknown")");
  });
  std::set<std::string, std::less<>> vms;
  for (const TailLine& line : found.lines)
    vms.insert(line.vm);
  for (const std::string_view text : listings)
    if (TailLine line; vms.contains(vm_in(text)) && from_stored_text(text, line))
      found.lines.push_back(std::move(line));
  std::ranges::stable_sort(found.lines, {}, &TailLine::wall);
  return {.activities =
              newest_first(activities_of(found.lines, is_news_of_pool), kMaxActivitiesOfPool)};
}

Past past_of_vm(const TailSource& tail, const api::VmPast& vm) {
  const std::string id = vm.id.text();
  const FoundLines found =
      search(tail, kMaxLinesOfOne, [&](std::string_view text) { return vm_in(text) == id; });
  const auto any_line = [](const TailLine&) { return true; };
  return {.activities = newest_first(activities_of(found.lines, any_line), kMaxActivitiesOfOne),
          .stays = stays_of(vm, found.lines, found.complete_from)};
}

Past past_of_host(const TailSource& tail, const HostId& host, HostState state) {
  const std::string begin = R"({"type":"change","actor":"host","id":)" + json_text(host);
  const FoundLines own =
      search(tail, kMaxLinesOfOne, [&](std::string_view text) { return text.starts_with(begin); });
  std::vector<Activity> all = activities_of(own.lines, is_news_of_pool);
  std::ranges::move(moves_of(tail, host), std::back_inserter(all));
  std::ranges::stable_sort(all, {}, &Activity::at);
  return {.activities = newest_first(std::move(all), kMaxActivitiesOfOne),
          .stays = states_of(own, state)};
}

}  // namespace actors
