#include "drivers/sim/scenario/csv.h"

#include <csv.h>

#include <algorithm>
#include <vector>

namespace drivers::sim {

namespace {

constexpr std::size_t kMaxLines = 10'000'000, kMaxCells = 10'000'000;
constexpr std::size_t kPieceBytes = 1 << 16;  // the limit of cells is checked after each piece

using Take = std::function<std::optional<std::string>(const CsvRecord&)>;

// A file with semicolons or tabs may have decimal commas, so commas count last.
unsigned char separator_of(std::string_view text) {
  bool is_quoted = false;
  for (const char letter : text.substr(0, text.find_first_of("\r\n"))) {
    if (letter == '"') is_quoted = !is_quoted;
    if (!is_quoted && (letter == ';' || letter == '\t')) return static_cast<unsigned char>(letter);
  }
  return ',';
}

// The length of the first line with its end, which is LF, CR, or both.
std::size_t line_length(std::string_view text) {
  const auto end = std::ranges::find_if(text, [](char one) { return one == '\n' || one == '\r'; });
  const auto length = static_cast<std::size_t>(end - text.begin());
  return std::min(length + (text.substr(length).starts_with("\r\n") ? 2 : 1), text.size());
}

// A title, a comment or Excel's hint "sep=;" has text only in its first cell.
bool is_above_table(std::string_view line) {
  const std::string_view filled = line.substr(0, line.find_last_not_of(",;\t \r\n") + 1);
  return line.starts_with("# ") || filled.find_first_of(",;\t") == filled.npos;
}

// Removes the lines above the table, and returns their number. If no table follows, they all stay.
std::size_t skip_to_table(std::string_view& text) {
  std::size_t lines = 0;
  for (std::string_view rest = text; !rest.empty(); ++lines) {
    const std::size_t length = line_length(rest);
    if (!is_above_table(rest.substr(0, length))) {
      text = rest;
      return lines;
    }
    rest.remove_prefix(length);
  }
  return 0;
}

class RecordParser {
 public:
  RecordParser(unsigned char separator, std::size_t skipped_lines, std::size_t max,
               const Take& take)
      : left_(max), take_(take), line_(skipped_lines) {
    csv_init(&parser_, 0);
    csv_set_delim(&parser_, separator);
  }
  ~RecordParser() { csv_free(&parser_); }
  RecordParser(const RecordParser&) = delete;
  RecordParser& operator=(const RecordParser&) = delete;

  bool is_done() const { return left_ == 0 || fault_; }

  void add_line(std::string_view line) {
    ++line_;
    const bool is_blank = line.find_first_not_of(" \r\n") == line.npos;
    if (begins_at_ == 0 && !is_blank) begins_at_ = line_;
    for (; !line.empty() && !is_done(); line.remove_prefix(std::min(line.size(), kPieceBytes))) {
      csv_parse(&parser_, line.data(), std::min(line.size(), kPieceBytes), on_cell, on_record,
                this);
      if (ends_.size() > kMaxCells) fault_ = {begins_at_, "has more than 10 000 000 values"};
    }
  }

  // A quote inside a cell is text, as in {domain="web"}. But one that never ends is a fault.
  std::optional<CsvFault> finish() {
    if (is_done()) return fault_;
    csv_set_opts(&parser_, CSV_STRICT | CSV_STRICT_FINI);
    if (csv_fini(&parser_, on_cell, on_record, this) == 0) return fault_;
    return CsvFault{begins_at_, "has a quote that is never closed"};
  }

 private:
  static void on_cell(void* text, std::size_t size, void* opaque) {
    auto& self = *static_cast<RecordParser*>(opaque);
    if (size > 0) self.text_.append(static_cast<const char*>(text), size);
    self.ends_.push_back(self.text_.size());
  }

  static void on_record(int /*line_end*/, void* opaque) {
    static_cast<RecordParser*>(opaque)->end_record();
  }

  void end_record() {
    cells_.clear();
    std::size_t begin = 0;
    for (const std::size_t end : ends_) {
      cells_.push_back(std::string_view{text_}.substr(begin, end - begin));
      begin = end;
    }
    if (!text_.empty() && !is_done()) {
      --left_;
      if (auto wrong = take_({begins_at_, cells_})) fault_ = {begins_at_, *std::move(wrong)};
    }
    text_.clear();
    ends_.clear();
    begins_at_ = 0;
  }

  csv_parser parser_{};
  std::size_t left_;  ///< records that are still wanted
  const Take& take_;
  std::size_t line_;
  std::size_t begins_at_ = 0;      ///< the first line of the open record; 0: none is open
  std::string text_;               ///< the cells of the open record, one after the other
  std::vector<std::size_t> ends_;  ///< of each of them in `text_`
  std::vector<std::string_view> cells_;
  std::optional<CsvFault> fault_;
};

}  // namespace

std::optional<CsvFault> read_csv(std::string_view text, std::size_t max, const Take& take) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with("PK\x03\x04"))
    return CsvFault{0, "is a workbook or a ZIP file; save the table as CSV"};
  if (text.contains('\0')) return CsvFault{0, "is not text in UTF-8; save it as \"CSV UTF-8\""};
  if (static_cast<std::size_t>(
          std::max(std::ranges::count(text, '\n'), std::ranges::count(text, '\r'))) > kMaxLines)
    return CsvFault{0, "has more than 10 000 000 lines"};
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  const std::size_t skipped = skip_to_table(text);
  RecordParser parser{separator_of(text), skipped, max, take};
  while (!text.empty() && !parser.is_done()) {
    const std::size_t length = line_length(text);
    parser.add_line(text.substr(0, length));
    text.remove_prefix(length);
  }
  return parser.finish();
}

}  // namespace drivers::sim
