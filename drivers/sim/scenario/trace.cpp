#include "drivers/sim/scenario/trace.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>

#include "drivers/sim/scenario/trace_grid.h"
#include "drivers/sim/scenario/trace_layout.h"

namespace drivers::sim {

namespace {

using Problem = std::optional<std::string>;

constexpr std::size_t kShown = 40;  // characters of a wrong cell in an error
constexpr std::size_t kMaxVmsOfTrace = 1'000'000;

std::string wrong_cell(const CsvRecord& record, std::size_t column, std::string_view expected) {
  return fmt::format("column {} is '{}'; expected {}", column + 1,
                     record.cells[column].substr(0, kShown), expected);
}

Problem beyond_limits(const Trace& trace, std::size_t values) {
  if (trace.rows.size() > kMaxVmsOfTrace) return "has more than 1 000 000 VMs";
  if (values <= kMaxTraceValues) return std::nullopt;
  return "has more than 64 000 000 values; export longer steps, or a shorter time";
}

/// A format of published traces: a line for each VM, without times, and with no value missing.
struct FixedFormat {
  std::size_t heads;      ///< number of columns before the values
  std::string_view head;  ///< names of these columns
  double to_percent;      ///< factor for a value; 0: the value is MB
  std::int64_t max;       ///< largest value
  std::string_view value;
};

const FixedFormat& fixed_format(TraceFormat format) {
  static constexpr FixedFormat kPlanetlab{1, "name", 1, 100, "a number of percent, 0 to 100"};
  static constexpr FixedFormat kBitbrains{4, "name,cores,MHz,RAM_MB", 0.1, 10'000,
                                          "a number of tenths of a percent, 0 to 10000"};
  static constexpr FixedFormat kPercent{4, kBitbrains.head, 1, 200,
                                        "a number of percent; for MB, set memory_format=memory_mb"};
  static constexpr FixedFormat kMegabytes{4, kBitbrains.head, 0, INT32_MAX, "a number of MB"};
  static constexpr std::array kAll{kPlanetlab, kBitbrains, kPercent, kMegabytes};
  return kAll.at(static_cast<std::size_t>(format));
}

class FixedReader {
 public:
  FixedReader(const FixedFormat& format, Trace& into) : format_(format), trace_(into) {
    trace_.unit = LoadUnit::percent;
  }

  Problem add(const CsvRecord& record) {
    if (record.cells.size() <= format_.heads || record.cells.front().empty())
      return fmt::format("has {} columns; expected {} and then values, with commas between them",
                         record.cells.size(), format_.head);
    if (trace_.rows.empty() && title_of(record.cells.front()) == Title::vm) return std::nullopt;
    TraceRow& row = trace_.rows.emplace_back(std::string{record.cells.front()});
    if (format_.heads > 1) read_size(record, row);
    for (std::size_t column = format_.heads; column < record.cells.size(); ++column)
      row.values.push_back(percent(number(record, column, 0, format_.max, format_.value), row));
    if (problem_) return problem_;
    if (row.values.size() != trace_.length())
      return fmt::format("has {} values; expected {} as in line 1", row.values.size(),
                         trace_.length());
    return beyond_limits(trace_, trace_.rows.size() * trace_.length());
  }

 private:
  static constexpr std::int64_t kKibPerMib = 1'024;

  void read_size(const CsvRecord& record, TraceRow& row) {
    constexpr std::int64_t kMaxVcpus = 10'000, kMaxMebibytes = 1'000'000'000;
    row.vcpus = std::llround(number(record, 1, 1, kMaxVcpus, "a number of cores"));
    row.memory.count = std::llround(number(record, 3, 1, kMaxMebibytes, "RAM in MB") * kKibPerMib);
  }

  float percent(double value, const TraceRow& row) const {
    if (format_.to_percent > 0) return static_cast<float>(value * format_.to_percent);
    const std::int64_t used =
        std::min<std::int64_t>(std::llround(value * kKibPerMib), row.memory.count);
    const std::int64_t per_mille = used * 1'000 / std::max<std::int64_t>(row.memory.count, 1);
    return static_cast<float>(per_mille) / 10;
  }

  // Remembers the first wrong cell. In "4,096" MB, the comma would be no decimal one.
  double number(const CsvRecord& record, std::size_t column, std::int64_t min, std::int64_t max,
                std::string_view expected) {
    const std::string_view cell = record.cells[column];
    const auto value = format_.heads == 1 ? load_number(cell) : plain_number(cell);
    if (value >= static_cast<double>(min) && value <= static_cast<double>(max)) return *value;
    if (!problem_) problem_ = wrong_cell(record, column, expected);
    return 0;
  }

  const FixedFormat& format_;
  Trace& trace_;
  Problem problem_;
};

/// Reads a table that has a header or times. Values may be missing in it.
class TableReader {
 public:
  TableReader(const TraceLayout& layout, Trace& into) : layout_(layout), trace_(into) {}

  Problem add(const CsvRecord& record) {
    const bool is_first = columns_ == 0;
    if (is_first) columns_ = record.cells.size();
    if (record.cells.size() != columns_)
      return fmt::format("has {} columns; expected {} as in the first line", record.cells.size(),
                         columns_);
    if (columns_ < 2) return "has 1 column; expected commas, semicolons or tabs between the cells";
    if (is_first) begin(record);
    if (is_first && !layout_.header.empty()) return problem_;
    switch (layout_.lines) {
      case Lines::for_each_vm: add_vm(record); break;
      case Lines::for_each_time: add_time(record); break;
      case Lines::for_each_value: add_value(record); break;
    }
    return problem_ ? problem_ : beyond_limits(trace_, values_);
  }

  std::optional<CsvFault> finish() {
    const auto is_unused = [](const TraceRow& row) {
      return row.name.empty() &&
             std::ranges::all_of(row.values, [](float v) { return std::isnan(v); });
    };
    if (layout_.lines == Lines::for_each_time) std::erase_if(trace_.rows, is_unused);
    if (trace_.rows.empty()) return CsvFault{0, "has no load"};
    if (layout_.times)
      if (auto fault = put_into_steps(trace_, stamps_)) return fault;
    merge_series(trace_);
    fill_gaps(trace_);
    return std::nullopt;
  }

 private:
  using Lines = TraceLayout::Lines;

  void begin(const CsvRecord& first) {
    const bool has_header = !layout_.header.empty();
    if (layout_.lines != Lines::for_each_value) stamps_.emplace_back();
    for (std::size_t column = 1; column < columns_; ++column) {
      if (layout_.lines == Lines::for_each_vm && !first.cells[column].empty())
        add_stamp(first, column, stamps_.front());
      if (layout_.lines == Lines::for_each_time)
        trace_.rows.emplace_back(has_header ? vm_of_series(first.cells[column])
                                            : std::to_string(column));
    }
    const bool has_one_title = has_header && layout_.lines == Lines::for_each_value;
    if (has_one_title && layout_.header[layout_.load].contains('%'))
      trace_.unit = LoadUnit::percent;
  }

  // A separator at the end of each line makes a last column without a time.
  void add_vm(const CsvRecord& record) {
    TraceRow& row = trace_.rows.emplace_back(vm_of_series(record.cells.front()));
    for (std::size_t column = 1; column < columns_; ++column)
      if (!layout_.header[column].empty()) add_load(record, column, row);
    if (row.values.empty()) problem_ = "has no load below a time of the header";
  }

  void add_time(const CsvRecord& record) {
    add_stamp(record, 0, stamps_.front());
    for (std::size_t column = 1; column < columns_; ++column)
      add_load(record, column, trace_.rows[column - 1]);
  }

  void add_value(const CsvRecord& record) {
    auto place = places_.find(record.cells[layout_.name]);
    if (place == places_.end()) {
      place = places_.emplace(record.cells[layout_.name], trace_.rows.size()).first;
      trace_.rows.emplace_back(vm_of_series(place->first));
      stamps_.emplace_back();
    }
    add_stamp(record, layout_.time, stamps_[place->second]);
    add_load(record, layout_.load, trace_.rows[place->second]);
  }

  // A time of day that is far before the last one belongs to the next day.
  void add_stamp(const CsvRecord& record, std::size_t column, TimeStamps& stamps) {
    constexpr Duration kWholeDay = std::chrono::days{1};
    if (!layout_.times || problem_) return;
    auto time = layout_.times->read(record.cells[column]);
    if (!time) {
      problem_ = wrong_cell(record, column, "a time like the first one");
      return;
    }
    if (!layout_.times->has_date() && !stamps.empty())
      *time += (stamps.back().at - *time + kWholeDay / 2) / kWholeDay * kWholeDay;
    stamps.push_back({*time, record.line});
  }

  void add_load(const CsvRecord& record, std::size_t column, TraceRow& row) {
    constexpr double kMax = 1e9;
    const std::string_view cell = record.cells[column];
    const auto value = load_number(cell);
    const bool is_load = value >= 0 && value <= kMax;
    if (!is_load && !is_missing(cell) && !problem_)
      problem_ = wrong_cell(record, column, "a load: a number from 0, or an empty cell");
    row.values.push_back(is_load ? static_cast<float>(*value) : std::nanf(""));
    if (row.values.back() > row.peak.value) row.peak = {row.values.back(), record.line};
    if (cell.ends_with('%')) trace_.unit = LoadUnit::percent;
    ++values_;
  }

  const TraceLayout& layout_;
  Trace& trace_;
  std::size_t columns_ = 0, values_ = 0;
  std::vector<TimeStamps> stamps_;
  std::map<std::string, std::size_t, std::less<>> places_;  ///< of the rows, by their cells
  Problem problem_;
};

std::optional<CsvFault> read_into(Trace& trace, std::string_view text, TraceFormat format) {
  TraceLayout layout;
  if (format == TraceFormat::planetlab) {
    auto found = layout_of(text);
    if (const auto* fault = std::get_if<CsvFault>(&found)) return *fault;
    layout = std::get<TraceLayout>(std::move(found));
  }
  if (layout.lines == TraceLayout::Lines::for_each_vm && layout.header.empty()) {
    FixedReader reader{fixed_format(format), trace};
    const auto fault = read_csv(text, kAllRecords, std::bind_front(&FixedReader::add, &reader));
    return fault || !trace.rows.empty() ? fault : CsvFault{0, "has no line"};
  }
  TableReader reader{layout, trace};
  const auto fault = read_csv(text, kAllRecords, std::bind_front(&TableReader::add, &reader));
  return fault ? fault : reader.finish();
}

reactor::Error error_of(const std::string& file, const CsvFault& fault) {
  const std::string line = fault.line > 0 ? fmt::format(":{}", fault.line) : "";
  return {reactor::Errc::malformed, fmt::format("{}{}: {}", file, line, fault.what)};
}

/// The value that means all vCPUs of a VM.
double full_value(LoadUnit unit, std::int64_t vcpus) {
  switch (unit) {
    case LoadUnit::automatic:
    case LoadUnit::percent: return 100;
    case LoadUnit::share: return 1;
    case LoadUnit::core_percent: return 100 * static_cast<double>(vcpus);
    case LoadUnit::cores: return static_cast<double>(vcpus);
  }
  return 100;
}

// Exporters also count QEMU's own threads, so a small VM can use much more than its vCPUs.
bool is_too_high(const TraceRow& row, LoadUnit unit, std::int64_t vcpus) {
  constexpr double kCoresOfQemu = 1;
  const double share = row.peak.value / full_value(unit, vcpus);
  return (share - 1) * static_cast<double>(vcpus) > kCoresOfQemu;
}

}  // namespace

reactor::Result<Trace> read_trace(std::string_view text, TraceFormat format,
                                  const std::string& file) {
  Trace out{file};
  if (const auto fault = read_into(out, text, format)) return error_of(file, *fault);
  return out;
}

reactor::Result<LoadUnit> unit_of(const Trace& trace, LoadUnit given,
                                  const std::function<std::int64_t(const TraceRow&)>& vcpus_of,
                                  std::string_view option) {
  const std::string advice = fmt::format(
      "give {} as percent (100 is the whole VM), share (1 is the whole VM), cores, or core_percent "
      "(100 is one core)",
      option);
  const LoadUnit unit = given != LoadUnit::automatic ? given : trace.unit;
  const auto is_used = [&](const TraceRow& row) { return vcpus_of(row) > 0; };
  const auto is_no_cores = [&](const TraceRow& row) {
    return is_used(row) && is_too_high(row, LoadUnit::cores, vcpus_of(row));
  };
  // A few VMs prove nothing, because they may have had more vCPUs then.
  if (unit == LoadUnit::automatic && std::ranges::count_if(trace.rows, is_no_cores) * 2 <
                                         std::ranges::count_if(trace.rows, is_used))
    return error_of(trace.file,
                    {0, "its loads are so low that they may be percent or cores; " + advice});
  const LoadUnit chosen = unit == LoadUnit::automatic ? LoadUnit::percent : unit;
  const auto row = std::ranges::find_if(trace.rows, [&](const TraceRow& one) {
    return is_used(one) && is_too_high(one, chosen, vcpus_of(one));
  });
  if (row == trace.rows.end()) return chosen;
  return error_of(trace.file,
                  {row->peak.line,
                   fmt::format("the load {} of '{}' is more than its {} vCPUs can use, if the unit "
                               "is {}; {}",
                               row->peak.value, row->name.substr(0, kShown), vcpus_of(*row),
                               actors::name_of(chosen), advice)});
}

std::vector<std::int16_t> per_mille_of(const TraceRow& row, LoadUnit unit, std::int64_t vcpus) {
  const double factor = 1'000 / full_value(unit, vcpus);
  std::vector<std::int16_t> out(row.values.size());
  std::ranges::transform(row.values, out.begin(), [&](float value) {
    return static_cast<std::int16_t>(std::lround(std::min<double>(value * factor, INT16_MAX)));
  });
  return out;
}

}  // namespace drivers::sim
