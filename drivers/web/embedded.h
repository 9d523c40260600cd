// The pages that are built into the program. embed_page.cmake makes each from its folder here, from
// shared/, and from Debian's dygraphs.
#pragma once

#include <string>
#include <string_view>

namespace drivers::web {

std::string_view live_page();
/// The page of `nemuri report`, without its data.
std::string_view report_page();
/// The page of `nemuri plan --report`, without its data.
std::string_view plan_page();

/// Puts JSON into a page, in place of its mark. Escapes `<`, because only this character can end
/// the <script> element that holds the JSON.
inline std::string with_data(std::string_view page, std::string_view json) {
  constexpr std::string_view kMark = "{{data}}";
  const std::size_t mark = page.find(kMark);
  std::string out{page.substr(0, mark)};
  for (const char c : json) {
    if (c == '<')
      out += "\\u003c";
    else
      out += c;
  }
  return out.append(page.substr(mark + kMark.size()));
}

}  // namespace drivers::web
