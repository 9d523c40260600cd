#include "tools/cli/plan/answer.h"

#include <fmt/format.h>

#include "tools/base/text_table.h"
#include "tools/cli/plan/words.h"

namespace tools::cli {

namespace {

std::string paragraphs(const std::vector<std::string>& texts) {
  std::string out;
  for (const std::string& text : texts)
    out += wrapped("", text, 0, kTerminalWidth);
  return texts.empty() ? out : out + '\n';
}

std::string items(const std::string& title, const std::vector<std::string>& texts) {
  std::string out = wrapped("", title, 0, kTerminalWidth);
  for (const std::string& text : texts)
    out += wrapped("  - ", text, 4, kTerminalWidth);
  return out + '\n';
}

std::string host_table(const std::vector<PlannedHost>& hosts) {
  TextTable rows{{"HOST", ">CORES", ">MEMORY", ">WATTS", ">VMS NOW", "WITH NEMURI"}};
  for (const PlannedHost& host : hosts) {
    const std::string awake =
        host.vms == 0 ? "awake, without VMs"
                      : counted(host.vms, "VM") + " with " + gib_text(host.memory_of_vms);
    rows.push_back({host.name.text, std::to_string(host.cores), gib_text(host.memory),
                    fmt::format("{}{}-{}", host.guesses_watts ? "~" : "", host.idle_mw / 1'000,
                                host.full_mw / 1'000),
                    std::to_string(host.vms_now), host.sleeps ? "sleeps" : awake});
  }
  return to_text(std::move(rows), kTerminalWidth) + '\n';
}

}  // namespace

std::string terminal_text(const PlanAnswer& answer) {
  constexpr std::size_t kMaxLosses = 5;
  std::string out =
      paragraphs(answer.warnings) + paragraphs(answer.replies) + paragraphs(answer.summary);
  std::vector<std::string> obstacles, losses;
  for (const Obstacle& obstacle : answer.obstacles)
    obstacles.push_back(obstacle.text);
  if (!obstacles.empty()) out += items("What stands in the way of a larger saving:", obstacles);
  out += host_table(answer.hosts);
  for (const HostLoss& loss : answer.fatal_losses)
    if (losses.size() < kMaxLosses) losses.push_back(loss.text);
  if (const std::size_t more = answer.fatal_losses.size() - losses.size(); more > 0)
    losses.push_back(fmt::format("--json and --report have {} more.", more));
  out += items(answer.survival, losses) + items("This assumes:", answer.assumptions);
  out.pop_back();
  return out;
}

}  // namespace tools::cli
