#include "tools/cli/plan/words.h"

#include <fmt/ranges.h>

#include "actors/base/text.h"
#include "tools/daemon/projection_text.h"

namespace tools::cli {

std::string counted(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", daemon::grouped(count), noun, count == 1 ? "" : "s");
}

std::string and_list(const std::vector<std::string>& parts) {
  if (parts.size() < 2) return parts.empty() ? "" : parts.front();
  return fmt::format("{} and {}", fmt::join(parts.begin(), parts.end() - 1, ", "), parts.back());
}

std::string some_names(const std::vector<std::string>& names) {
  constexpr std::size_t kShown = 6;
  const std::size_t shown = names.size() <= kShown ? names.size() : kShown - 1;
  std::vector<std::string> parts(shown);
  std::ranges::transform(std::span{names}.first(shown), parts.begin(), actors::as_name);
  if (shown < names.size()) parts.push_back(fmt::format("{} more", names.size() - shown));
  return and_list(parts);
}

std::string gib_text(actors::Kib memory) {
  const double gib = static_cast<double>(memory.count) / (1 << 20);
  return (gib < 10 ? fmt::format("{:.2g}", gib) : daemon::grouped(std::llround(gib))) + " GiB";
}

std::string period_text(reactor::Duration time) {
  using namespace std::chrono;
  if (time < 55s) return counted(round<seconds>(time).count(), "second");
  if (time < 100min) return counted(round<minutes>(time).count(), "minute");
  return time < 47h ? counted(round<hours>(time).count(), "hour")
                    : counted(round<days>(time).count(), "day");
}

std::string no_such_host(const planning::Picture& picture, const std::string& name) {
  std::vector<std::string> names;
  names.reserve(picture.scenario.hosts.size());
  for (const drivers::sim::HostModel& host : picture.scenario.hosts)
    names.push_back(host.plan.name.text);
  return fmt::format("there is no host {}; the hosts are {}", actors::in_quotes(name),
                     and_list(names));
}

}  // namespace tools::cli
