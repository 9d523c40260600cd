#include "drivers/sim/scenario/trace_layout.h"

#include <algorithm>
#include <ranges>

namespace drivers::sim {

namespace {

using Cells = std::vector<std::string>;
using Lines = TraceLayout::Lines;
using reactor::Duration;

/// The first records of the file.
struct Sample {
  Cells header{};
  std::vector<Cells> records{};
  std::size_t line = 0;  ///< of the first of `records`

  std::string_view title(std::size_t column) const {
    return column < header.size() ? std::string_view{header[column]} : std::string_view{};
  }
};

bool is_time(std::string_view cell) {
  return !time_formats_of(cell).empty();
}

bool is_word(std::string_view cell) {
  return !load_number(cell) && !is_missing(cell) && !is_time(cell);
}

// A header can have numbers above its loads, such as minutes. Then only its first cell shows it.
bool is_header(const Cells& first, bool has_more) {
  constexpr auto kVagueTitles = std::to_array<std::string_view>(
      {"", "host", "Host", "id", "ID", "instance", "Instance", "server", "Server"});
  if (title_of(first.front()) == Title::vm || title_of(first.front()) == Title::time) return true;
  if (!has_more || is_time(first.front())) return false;
  const auto rest = first | std::views::drop(1);
  const bool has_no_load = std::ranges::all_of(
      rest, [](const std::string& cell) { return is_time(cell) || !load_number(cell); });
  return std::ranges::contains(kVagueTitles, first.front()) || (has_no_load && first.size() > 2);
}

// A large number can also be the name of a VM. Without a header, it is a time only if the next
// ones follow in equal steps of more than 1.
bool begins_with_times(const Sample& sample) {
  if (title_of(sample.title(0)) == Title::time) return true;
  if (title_of(sample.title(0)) == Title::vm || !is_time(sample.records[0][0])) return false;
  if (!plain_number(sample.records[0][0]) || !sample.header.empty()) return true;
  if (sample.records.size() < 3) return false;
  const auto at = [&](std::size_t i) { return plain_number(sample.records[i][0]).value_or(0); };
  return std::abs(at(1) - at(0)) > 1 && at(2) - at(1) == at(1) - at(0);
}

/// The columns of the first record that have this title. If none has it, those that pass the test.
std::vector<std::size_t> columns_of(const Sample& sample, Title title, const auto& test) {
  std::vector<std::size_t> titled, likely;
  for (std::size_t column = 0; column < sample.records[0].size(); ++column) {
    const Title its = title_of(sample.title(column));
    if (its == title) titled.push_back(column);
    if (its == Title::other && test(sample.records[0][column])) likely.push_back(column);
  }
  return titled.empty() ? likely : titled;
}

// Returns none if the records are not single values. A VM called "name" or "cpu" in the header of a
// line for each time has a load below it, and so is no column of names.
std::optional<std::variant<TraceLayout, CsvFault>> single_values(const Sample& sample) {
  const Cells& first = sample.records[0];
  const auto times = columns_of(sample, Title::time, is_time);
  const auto names = columns_of(sample, Title::vm, is_word);
  const auto loads = columns_of(sample, Title::load, [](const std::string& cell) {
    return !is_time(cell) && !is_word(cell);
  });
  if (times.empty() || names.empty() || loads.empty()) return std::nullopt;
  const bool has_load_title = title_of(sample.title(loads.front())) == Title::load;
  const bool has_vm_title = title_of(sample.title(names.front())) == Title::vm;
  const bool has_three = first.size() == 3;
  const bool is_certain = is_word(first[names.front()])
                              ? has_load_title || has_vm_title || has_three
                              : has_load_title && has_vm_title && has_three;
  if (!is_certain) return std::nullopt;
  if (times.size() > 1 || names.size() > 1 || loads.size() > 1) {
    const char* what = times.size() > 1 ? "time" : names.size() > 1 ? "VM's name" : "load";
    return CsvFault{sample.line, std::string{"has several columns that may be the "} + what +
                                     "; keep three columns, with the header: time,vm,value"};
  }
  return TraceLayout{.lines = Lines::for_each_value,
                     .header = sample.header,
                     .name = names.front(),
                     .time = times.front(),
                     .load = loads.front()};
}

// Of two formats, such as day first and month first, the one counts in which all cells are times,
// and in which they are closest together.
std::optional<TimeFormat> best_format(const std::vector<TimeFormat>& formats,
                                      const auto& for_each_cell) {
  if (formats.size() < 2) return formats.empty() ? std::nullopt : std::optional{formats.front()};
  const auto span_in = [&](const TimeFormat& format) {
    Duration first = Duration::max(), last = Duration::min();
    bool reads_all = true;
    for_each_cell([&](std::string_view cell) {
      const auto time = format.read(cell);
      reads_all &= time.has_value();
      first = std::min(first, time.value_or(first));
      last = std::max(last, time.value_or(last));
    });
    return reads_all ? last - first : Duration::max();
  };
  return std::ranges::min(formats, {}, span_in);
}

std::optional<TimeFormat> format_of_column(std::string_view text, const Sample& sample,
                                           std::size_t column) {
  const auto formats = time_formats_of(sample.records[0][column], sample.title(column));
  return best_format(formats, [&](const auto& take) {
    (void)read_csv(text, kAllRecords, [&](const CsvRecord& record) {
      if (record.line >= sample.line && column < record.cells.size()) take(record.cells[column]);
      return std::optional<std::string>{};
    });
  });
}

std::optional<TimeFormat> format_of_header(const Cells& header) {
  if (header.size() < 2) return std::nullopt;
  return best_format(time_formats_of(header[1], header[0]), [&](const auto& take) {
    std::ranges::for_each(header | std::views::drop(1), take);
  });
}

}  // namespace

std::variant<TraceLayout, CsvFault> layout_of(std::string_view text) {
  constexpr std::size_t kRecordsToDecide = 4;
  Sample sample;
  std::vector<std::size_t> lines;
  const auto fault = read_csv(text, kRecordsToDecide, [&](const CsvRecord& record) {
    sample.records.emplace_back(record.cells.begin(), record.cells.end());
    lines.push_back(record.line);
    return std::optional<std::string>{};
  });
  if (fault) return *fault;
  if (lines.empty()) return CsvFault{0, "has no line"};
  if (is_header(sample.records[0], lines.size() > 1)) {
    if (lines.size() == 1) return CsvFault{lines[0], "is a header, and no line follows it"};
    sample.header = std::move(sample.records[0]);
    sample.records.erase(sample.records.begin());
  }
  sample.line = lines[sample.header.empty() ? 0 : 1];

  auto out = single_values(sample).value_or(TraceLayout{.header = sample.header});
  auto* layout = std::get_if<TraceLayout>(&out);
  if (layout == nullptr) return out;
  const bool has_names_below = is_word(sample.records[0][0]) && !is_word(sample.title(1));
  if (layout->lines == Lines::for_each_vm && begins_with_times(sample) && !has_names_below)
    layout->lines = Lines::for_each_time;
  if (layout->lines == Lines::for_each_vm) {
    layout->times = format_of_header(sample.header);
    return out;
  }
  layout->times = format_of_column(text, sample, layout->time);
  const std::string& time = sample.records[0][layout->time];
  if (layout->times || (layout->lines == Lines::for_each_time && load_number(time))) return out;
  return CsvFault{sample.line, "'" + time.substr(0, 40) +
                                   "' is no time; write one such as 2027-01-04 08:05, or the "
                                   "seconds since 1970"};
}

}  // namespace drivers::sim
