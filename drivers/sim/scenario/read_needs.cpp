#include <algorithm>

#include "drivers/sim/scenario/reading.h"
#include "reactor/random.h"

namespace drivers::sim {

std::vector<NeedStep> read_needs(Reading& in, const YAML::Node& node, const std::string& label) {
  std::vector<NeedStep> out;
  each(in, node, "need", [&](const YAML::Node& item, const std::string& place) {
    NeedStep step;
    const config::Table table{
        {"at", time(step.at)},
        {"memory", config::Number{&step.need, config::Measure::kibibytes, 1, kMaxKib}},
        {"reboot", config::Flag{&step.reboots}}};
    in.reader.map(item, {table, label + place, "", {}});
    need(in, item, label + place, {"at", "memory"});
    if (!out.empty() && step.at <= out.back().at)
      in.reader.fault(item.Mark(), label + "need", "has steps out of order");
    out.push_back(step);
  });
  return out;
}

void read_activity(Reading& in, const YAML::Node& node, TraceFormat format) {
  auto trace = load_trace(trace_path(in, node), format);
  if (!trace.ok()) return in.reader.fault(node.Mark(), "memory_trace", trace.error().detail);
  in.activity = std::move(trace).value();
}

// A trace has the memory that a guest has used in some minutes. We assume that none of it is cache,
// that the guest keeps it for an hour, and that it comes on top of a base.
std::vector<NeedStep> needs_of(const Reading& in, const TraceRow& cpu, const VmModel& vm) {
  constexpr std::int64_t kMaxPerMille = 950;
  const std::vector<TraceRow>& rows = in.activity.rows;
  const auto row = std::ranges::find(rows, cpu.name, &TraceRow::name);
  if (row == rows.end()) return {};
  const Duration every = std::get<LoadTrace>(vm.load).every;
  const std::int64_t base_pct =
      reactor::Random{static_cast<std::uint64_t>(in.out.seed)}
          .branch(static_cast<std::uint64_t>(row - rows.begin()))
          .between(in.base_need_pct, std::max(in.base_need_pct, in.base_need_to_pct));
  const std::vector<std::int16_t> per_mille = per_mille_of(*row, LoadUnit::percent, vm.vcpus);
  const auto first = per_mille.begin();
  std::vector<NeedStep> out;
  for (std::int64_t i = 0; i < std::ssize(per_mille); ++i) {
    const std::int64_t active = *std::max_element(
        first + std::max<std::int64_t>(i - std::chrono::hours{1} / every, 0), first + i + 1);
    const actors::Kib need = vm.memory * std::min(base_pct * 10 + active, kMaxPerMille) / 1'000;
    if (out.empty() || out.back().need != need) out.push_back({every * i, need});
  }
  return out;
}

}  // namespace drivers::sim
