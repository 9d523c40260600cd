// The page without its data, made at build time by drivers/web/embed_page.cmake from page/ and
// Debian's dygraphs.
#pragma once

#include <string_view>

namespace report {

std::string_view embedded_page();

}  // namespace report
