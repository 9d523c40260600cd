// Makes a long text short. The result is a text, too, so it fits into JSON.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace reactor {

inline constexpr std::size_t kLongestCompressible = std::size_t{1} << 30U;

/// Returns the length of `text`, a colon, and the base64 of its zlib stream. `text` must not be
/// longer than kLongestCompressible.
std::string compressed(std::string_view text);
/// None: `text` is not a result of compressed().
std::optional<std::string> uncompressed(std::string_view text);

}  // namespace reactor
