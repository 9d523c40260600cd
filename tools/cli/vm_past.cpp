#include "tools/cli/vm_past.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"
#include "actors/views/activity.h"
#include "tools/base/moment.h"
#include "tools/base/text_table.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::cores_text;
using actors::Mcores;
using actors::PastStay;
using reactor::Duration;

namespace {

constexpr std::int64_t kMaxColumns = 60;
constexpr std::size_t kMaxEvents = 30;

/// Cuts the time into the columns of the chart.
struct Columns {
  Columns(Duration since, Duration now) {
    constexpr Duration kSlot{30'000};
    const Duration all = std::max(now - since, kSlot);
    width = ((all - Duration{1}) / (kSlot * kMaxColumns) + 1) * kSlot;
    begin = since / kSlot * kSlot;
    count = static_cast<std::size_t>(std::max<std::int64_t>((now - begin) / width, 0) + 1);
  }
  std::size_t of(Duration wall) const {
    return std::min(static_cast<std::size_t>(std::max(wall - begin, {}) / width), count - 1);
  }

  Duration begin, width;
  std::size_t count;
};

// One bar for the highest value in each column. A column without a record stays empty.
std::string bars(const api::VmPast& past, Mcores api::LoadSpan::* figure, Mcores top,
                 const Columns& columns, Duration now) {
  constexpr std::array kBars{"_", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
  constexpr std::int64_t kSteps = std::ssize(kBars) - 1;
  std::vector<std::optional<Mcores>> highest(columns.count);
  for (const api::LoadSpan& span : past.loads) {
    // The controller's clock for slots is a little off ours, so the edges of a span do not count.
    const Duration begin = now - span.ago, edge = std::min(span.length, columns.width) / 4;
    for (std::size_t at = columns.of(begin + edge); at <= columns.of(begin + span.length - edge);
         ++at)
      highest[at] = std::max(highest[at].value_or(Mcores{}), span.*figure);
  }
  std::string out;
  for (const auto& value : highest) {
    const std::int64_t step = value ? (value->count * kSteps + top.count - 1) / top.count : 0;
    out +=
        value ? kBars.at(static_cast<std::size_t>(std::clamp<std::int64_t>(step, 0, kSteps))) : " ";
  }
  return out;
}

// One row for each host, in the order of their first stays, with a line where the VM was there.
TextTable host_rows(const std::vector<PastStay>& stays, const Columns& columns, Duration now) {
  TextTable out;
  for (auto stay = stays.begin(); stay != stays.end(); ++stay) {
    if (stay->where.empty()) continue;
    const std::string label = "on " + actors::clean(stay->where);
    auto row = std::ranges::find(out, label, [](const auto& cells) { return cells.front(); });
    if (row == out.end()) row = out.insert(row, {label, std::string(columns.count, ' ')});
    const Duration until = stay + 1 == stays.end() ? now : stay[1].from;
    for (std::size_t at = columns.of(stay->from); at <= columns.of(until); ++at)
      row->back()[at] = '=';
  }
  return out;
}

std::string time_row(const Columns& columns, const char* format) {
  constexpr std::size_t kEvery = 15;
  std::string out;
  for (std::size_t at = 0; at < columns.count; at += kEvery) {
    out.resize(at, ' ');
    out += "|" + local_text(columns.begin + columns.width * static_cast<std::int64_t>(at), format);
  }
  return out;
}

std::string events_text(const api::VmPast& past, std::vector<api::TailLine> lines, Duration since,
                        bool with_days) {
  std::erase_if(lines, [](const api::TailLine& line) { return !actors::is_main_event(line); });
  if (lines.empty()) return "The tail has no move of it in this time.\n";
  std::string out;
  const std::size_t first = lines.size() - std::min(lines.size(), kMaxEvents);
  if (first > 0)
    out = fmt::format(
        "{} earlier lines are left out; see nemuri tail --vm {} --since '{}' --no-follow\n", first,
        past.id.text(), local_text(since));
  for (const api::TailLine& line : std::span{lines}.subspan(first))
    out += fmt::format("  {}  {}\n", local_text(line.wall, with_days ? "%a %H:%M:%S" : "%H:%M:%S"),
                       actors::clean(line.text));
  return out;
}

std::string worst_wait_text(const api::VmPast& past, const std::vector<PastStay>& stays,
                            Duration now, const char* format) {
  const api::LoadSpan worst = std::ranges::max(past.loads, {}, &api::LoadSpan::wait);
  if (worst.wait == Mcores{}) return "nemuri has recorded no wait for CPU in this time.\n";
  const Duration begin = now - worst.ago + Duration{500}, end = begin + worst.length;
  std::vector<std::string> hosts;
  for (auto stay = stays.begin(); stay != stays.end(); ++stay) {
    const bool has_ended = stay + 1 != stays.end() && stay[1].from <= begin;
    if (stay->from < end && !has_ended && !stay->where.empty())
      hosts.push_back(actors::clean(stay->where));
  }
  return fmt::format("It waited most for CPU between {} and {}{}{}: for {} cores.\n",
                     local_text(begin, format), local_text(end, "%H:%M:%S"),
                     hosts.empty() ? "" : ", on ", fmt::join(hosts, " or "),
                     cores_text(worst.wait));
}

}  // namespace

reactor::Result<std::vector<api::TailLine>> ask_for_lines(const std::string& socket,
                                                          const actors::VmId& vm, Duration back) {
  auto connected = SocketClient::connect(socket);
  if (!connected.ok()) return connected.error();
  SocketClient client = std::move(connected).value();
  const auto sent = client.send_line(api::request_line(api::Tail{back, vm.text(), {}, false}));
  if (!sent.ok()) return sent.error();
  std::vector<api::TailLine> out;
  for (;;) {
    const auto text = client.read_line();
    if (!text.ok()) return text.error();
    if (!text.value())
      return reactor::Error{reactor::Errc::unreachable, "the controller has ended"};
    const actors::ParsedJson json{*text.value()};
    if (api::type_of(json.tree()) == api::TailEnd::kKind) return out;
    if (api::TailLine line; from_json(json.tree(), line)) out.push_back(std::move(line));
  }
}

std::string past_text(const api::VmPast& past, const std::vector<api::TailLine>& lines,
                      Duration since, Duration now) {
  const bool with_days = now - since > std::chrono::hours{20};
  const std::string events = events_text(past, lines, since, with_days);
  if (past.loads.empty()) return "\nnemuri has recorded no load of it in this time.\n" + events;
  since = std::max(since, now - past.loads.front().ago + Duration{500});
  const Columns columns{since, now};
  const std::vector<PastStay> stays = actors::stays_of(past, lines, since);
  const Mcores top =
      std::max({std::ranges::max(past.loads, {}, &api::LoadSpan::cpu).cpu,
                std::ranges::max(past.loads, {}, &api::LoadSpan::wait).wait, Mcores{100}});
  std::string out =
      fmt::format("\nSince {}. A column is {}, and a full bar is {} cores.\n", local_text(since),
                  actors::age_text(columns.width), cores_text(top));
  TextTable rows{{"load", bars(past, &api::LoadSpan::cpu, top, columns, now)},
                 {"wait", bars(past, &api::LoadSpan::wait, top, columns, now)}};
  std::ranges::move(host_rows(stays, columns, now), std::back_inserter(rows));
  rows.push_back({"", time_row(columns, with_days ? "%a %H:%M" : "%H:%M")});
  std::size_t widest = 0;
  for (const auto& row : rows)
    widest = std::max(widest, row.front().size());
  for (const auto& row : rows)
    out += fmt::format("  {:<{}}  {}\n", row.front(), widest, row.back());
  out += '\n';
  return out + worst_wait_text(past, stays, now, with_days ? "%a %H:%M:%S" : "%H:%M:%S") + events;
}

}  // namespace tools::cli
