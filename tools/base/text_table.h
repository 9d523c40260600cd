// Tables and paragraphs for a terminal.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace tools {

inline constexpr std::size_t kTerminalWidth = 100, kAnyWidth = SIZE_MAX;

/// Appends `text` to `line`, and breaks it between words at `width`. Further lines begin with
/// `indent` spaces. A command in backticks stays whole, because people paste it.
std::string wrapped(std::string line, std::string_view text, std::size_t indent, std::size_t width);

/// The first row has the headings. A heading that begins with ">" aligns its column to the right.
/// An empty heading hides its column.
using TextTable = std::vector<std::vector<std::string>>;

/// Each column is as wide as its longest cell. The last column has text. If that does not fit into
/// `width`, it stands below its row.
std::string to_text(TextTable rows, std::size_t width);

}  // namespace tools
