#include "tools/base/text_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace tools {

namespace {

std::size_t end_of_word(std::string_view text) {
  const std::size_t command = text.starts_with('`') ? text.find('`', 1) : text.npos;
  return std::min(text.find(' ', command == text.npos ? 0 : command), text.size());
}

std::string finished(std::string line) {
  return line.erase(line.find_last_not_of(' ') + 1) + '\n';
}

}  // namespace

std::string wrapped(std::string line, std::string_view text, std::size_t indent,
                    std::size_t width) {
  std::string out;
  while (!text.empty()) {
    const std::size_t length = end_of_word(text);
    if (line.size() > indent && line.size() + length > width)
      out += finished(std::exchange(line, std::string(indent, ' ')));
    line += text.substr(0, length + 1);
    text.remove_prefix(std::min(length + 1, text.size()));
  }
  return out + finished(line);
}

std::string to_text(TextTable rows, std::size_t width) {
  constexpr std::size_t kIndent = 4;
  std::vector<std::string> lines(rows.size());
  for (std::size_t column = 0; column + 1 < rows.front().size(); ++column) {
    std::string& heading = rows.front()[column];
    if (heading.empty()) continue;
    const bool right = heading.starts_with('>');
    heading.erase(0, right ? 1 : 0);
    std::size_t wide = 0;
    for (const auto& row : rows)
      wide = std::max(wide, row[column].size());
    for (std::size_t i = 0; i < rows.size(); ++i)
      lines[i] += fmt::format(fmt::runtime(right ? "{:>{}}  " : "{:<{}}  "), rows[i][column], wide);
  }
  std::string out;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const std::string& text = rows[i].back();
    const bool fits = text.empty() || lines[i].size() + text.size() <= width;
    out += fits ? finished(lines[i] + text)
                : finished(lines[i]) + wrapped(std::string(kIndent, ' '), text, kIndent, width);
  }
  return out;
}

}  // namespace tools
