// Checks numbers, words and texts that come from outside.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace drivers::redis {

/// Parses decimal digits, 0 to kMaxAmount (actors/base/units.h). None: any other text.
std::optional<std::int64_t> parse_amount(std::string_view text);

/// A name without spaces: 1 to 253 printable ASCII characters.
bool is_word(std::string_view text);

/// An IP address (IPv6 without brackets) or a host name. It has no characters that are special in a
/// URI, a command-line option or a shell.
bool is_address(std::string_view text);

/// The id of a stream entry, such as "1700000000000-0".
bool is_stream_id(std::string_view text);

/// Valid UTF-8 without control characters, so that it can go into JSON and onto a terminal.
bool is_text(std::string_view text);

}  // namespace drivers::redis
