#include "actors/ports/json_text.h"

#include <algorithm>

#include "actors/ports/json.h"

namespace actors {

namespace {

bool plain(char c) {
  return c >= ' ' && c < 0x7F && c != '"' && c != '\\';
}

}  // namespace

Json parse_json(std::string_view text) {
  return Json::parse(text, nullptr, false);
}

// Nearly all text needs no escapes. The JSON library escapes the rest.
void append_quoted(std::string& out, std::string_view text) {
  if (!std::ranges::all_of(text, plain)) {
    out += Json(text).dump(-1, ' ', false, Json::error_handler_t::replace);
    return;
  }
  out += '"';
  out += text;
  out += '"';
}

}  // namespace actors
