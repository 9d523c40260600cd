#include <algorithm>

#include "actors/base/text.h"
#include "drivers/sim/scenario/reading.h"
#include "drivers/sim/scenario/trace.h"

namespace drivers::sim {

using config::Measure;
using config::Number;
using config::Text;

namespace {

struct Place {
  const std::string& label;
  Ucores max;  ///< all vCPUs of the VM
};

constexpr const char* kTooMuch = "is more than its vCPUs can use";

void read_step(Reading& in, const YAML::Node& node, const Place& place,
               std::vector<LoadStep>& steps) {
  LoadStep step;
  const config::Table table{{"at", time(step.at)}, {"cpu", share(step.cpu)}};
  in.reader.map(node, {table, place.label + ".", "", {}});
  need(in, node, place.label + ".", {"at", "cpu"});
  if (step.cpu > place.max) in.reader.fault(node.Mark(), place.label, kTooMuch);
  if (!steps.empty() && step.at <= steps.back().at)
    in.reader.fault(node.Mark(), place.label, "has steps out of order");
  steps.push_back(step);
}

std::vector<LoadStep> read_steps(Reading& in, const YAML::Node& node, const Place& place) {
  std::vector<LoadStep> steps;
  for (const YAML::Node& item : node) {
    if (item.IsMap())
      read_step(in, item, place, steps);
    else
      in.reader.fault(item.Mark(), place.label, "has a step that is not a map");
  }
  return steps;
}

void check_ranges(Reading& in, const YAML::Node& node, const Place& place, const LoadModes& modes) {
  if (modes.active_from > modes.active_to || modes.idle_from > modes.idle_to ||
      modes.lasts_from > modes.lasts_to)
    in.reader.fault(node.Mark(), place.label, "has a range whose end is below its beginning");
  if (modes.lasts_from < Duration{1})
    in.reader.fault(node.Mark(), place.label + ".lasts_from", "must be 1ms or more");
  if (std::max(modes.active_to, modes.idle_to) > place.max)
    in.reader.fault(node.Mark(), place.label, kTooMuch);
}

LoadModes read_modes(Reading& in, const YAML::Node& node, const Place& place) {
  LoadModes modes;
  const config::Table table{{"active_share", Number{&modes.active_pct, Measure::percent, 0, 100}},
                            {"active_from", share(modes.active_from)},
                            {"active_to", share(modes.active_to)},
                            {"idle_from", share(modes.idle_from)},
                            {"idle_to", share(modes.idle_to)},
                            {"lasts_from", time(modes.lasts_from)},
                            {"lasts_to", time(modes.lasts_to)},
                            {"work_from", time(modes.work_from)},
                            {"work_varies", time(modes.work_varies)},
                            {"work_lasts", time(modes.work_lasts)}};
  in.reader.map(node, {table, place.label + ".", "", {}});
  need(in, node, place.label + ".", {"active_share"});
  check_ranges(in, node, place, modes);
  return modes;
}

bool is_trace(const YAML::Node& node) {
  constexpr std::array kKeys{"trace", "format", "unit", "every", "full", "part", "row"};
  return std::ranges::any_of(kKeys, [&](const char* key) { return node[key].IsDefined(); });
}

}  // namespace

LoadPlan read_load(Reading& in, const YAML::Node& node, const std::string& label,
                   std::int64_t vcpus) {
  const Place place{label, std::max(vcpus, std::int64_t{1}) * kMcoresPerCore * kUcoresPerMcore};
  if (node.IsSequence()) return {read_steps(in, node, place)};
  if (node.IsMap() && is_trace(node)) return read_trace_load(in, node, label, vcpus);
  if (node.IsMap()) return {read_modes(in, node, place)};
  in.reader.fault(node.Mark(), label, "is neither a list of steps, nor random modes, nor a trace");
  return {};
}

namespace {

constexpr std::int64_t kMaxRows = 1'000'000'000;
constexpr std::int64_t kDay = 24LL * 3'600'000;
constexpr std::int64_t kMaxParts = 1'000;

/// A part of the trace's rows. "2/4" is the second of four parts of equal size.
struct Part {
  std::size_t place = 1, of = 1;
};

std::optional<Part> parse_part(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == text.npos) return std::nullopt;
  const auto of = actors::to_number(text.substr(slash + 1), 1, kMaxParts);
  const auto place = actors::to_number(text.substr(0, slash), 1, of.value_or(0));
  if (!of || !place) return std::nullopt;
  return Part{static_cast<std::size_t>(*place), static_cast<std::size_t>(*of)};
}

std::optional<std::string> bad_part(const std::string& text) {
  if (parse_part(text)) return std::nullopt;
  return "'" + text + "' is not a part; expected 2/4 for the second of four";
}

/// The settings of a trace, as written in the scenario.
struct TraceEntry {
  LoadTrace load;
  TraceFormat format = TraceFormat::planetlab;
  LoadUnit unit = LoadUnit::automatic;
  std::string part = "1/1";
  std::int64_t row = 0;  ///< row within the part, from 1; 0: all rows
};

const Trace* find_trace(Reading& in, const YAML::Node& node, const std::string& label,
                        TraceFormat format) {
  const std::string path = node["trace"] ? trace_path(in, node["trace"]) : in.trace;
  if (path.empty()) {
    in.reader.fault(node.Mark(), label,
                    "names no file, and there is none at the top; expected one, such as by "
                    "--set trace=FILE.csv.gz");
    return nullptr;
  }
  const auto [found, is_new] = in.traces.try_emplace({path, format});
  if (is_new) {
    auto trace = load_trace(path, format);
    if (trace.ok())
      found->second = std::move(trace).value();
    else
      in.reader.fault(node.Mark(), label, trace.error().detail);
  }
  return found->second.rows.empty() ? nullptr : &found->second;
}

// All parts have the same size, but the last one may be smaller.
std::vector<const TraceRow*> rows_of(const std::vector<TraceRow>& trace, const TraceEntry& entry) {
  const Part part = parse_part(entry.part).value_or(Part{});
  const std::size_t size = (trace.size() + part.of - 1) / part.of;
  std::vector<const TraceRow*> out;
  for (std::size_t i = (part.place - 1) * size; i < std::min(part.place * size, trace.size()); ++i)
    out.push_back(&trace[i]);
  if (entry.row == 0) return out;
  const auto row = static_cast<std::size_t>(entry.row) - 1;
  return row < out.size() ? std::vector{out[row]} : std::vector<const TraceRow*>{};
}

// Takes the step from the file, if that has times. Checks that the trace lasts long enough.
void take_times(Reading& in, const YAML::Node& node, const std::string& label, const Trace& trace,
                LoadTrace& load) {
  const auto text = [](Duration time) {
    return config::show_quantity(time.count(), Measure::milliseconds);
  };
  if (node["every"] && trace.every && trace.every != load.every)
    in.reader.fault(node["every"].Mark(), label + ".every",
                    "the times in the trace are " + text(*trace.every) + " apart; remove this key");
  load.every = trace.every.value_or(load.every);
  const Duration covered = load.every * static_cast<std::int64_t>(trace.length());
  if (covered < in.out.length)
    in.reader.fault(node.Mark(), label,
                    "the trace ends after " + text(covered) +
                        ", before the scenario does; shorten `length`" +
                        (trace.every ? "" : ", or correct `every`"));
}

}  // namespace

LoadPlan read_trace_load(Reading& in, const YAML::Node& node, const std::string& label,
                         std::int64_t vcpus) {
  TraceEntry entry;
  const config::Table table{{"format", config::choice_of(entry.format)},
                            {"unit", config::choice_of(entry.unit)},
                            {"every", Number{&entry.load.every, Measure::milliseconds, 1, kDay}},
                            {"full", share(entry.load.full)},
                            {"part", Text{&entry.part, bad_part}},
                            {"row", Number{&entry.row, Measure::count, 1, kMaxRows}}};
  in.reader.map(node, {table, label + ".", "", {"trace"}});
  if (vcpus > 0 && entry.load.full > vcpus * kMcoresPerCore * kUcoresPerMcore)
    in.reader.fault(node.Mark(), label + ".full", "is more than its vCPUs can use");
  const Trace* trace = find_trace(in, node, label, entry.format);
  if (!trace) return {entry.load};
  take_times(in, node, label, *trace, entry.load);
  LoadPlan plan{entry.load, rows_of(trace->rows, entry)};
  plan.use = &in.trace_uses.try_emplace({trace, entry.unit}, node.Mark(), label).first->second;
  if (plan.rows.empty())
    in.reader.fault(
        node.Mark(), label,
        "names rows that are not there: the trace has " + std::to_string(trace->rows.size()));
  return plan;
}

void follow_traces(Reading& in) {
  for (const auto& [key, use] : in.trace_uses) {
    std::map<const TraceRow*, std::int64_t> vcpus;
    for (const auto& [vm, row] : use.vms)
      vcpus[row] = in.out.vms[vm].vcpus;
    const auto vcpus_of = [&](const TraceRow& row) {
      return vcpus.contains(&row) ? vcpus.at(&row) : 0;
    };
    const auto unit = unit_of(*key.first, key.second, vcpus_of, "`unit`");
    if (!unit.ok() && !use.vms.empty()) in.reader.fault(use.mark, use.label, unit.error().detail);
    if (!unit.ok()) continue;
    for (const auto& [vm, row] : use.vms) {
      VmModel& model = in.out.vms[vm];
      std::get<LoadTrace>(model.load).per_mille = per_mille_of(*row, unit.value(), model.vcpus);
    }
  }
}

std::string trace_path(Reading& in, const YAML::Node& node) {
  if (!node.IsScalar()) {
    in.reader.fault(node.Mark(), "trace", "is not a file name");
    return {};
  }
  return node.Mark().is_null() ? node.Scalar() : (in.folder / node.Scalar()).string();
}

}  // namespace drivers::sim
