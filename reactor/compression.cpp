#include "reactor/compression.h"

#include <openssl/evp.h>
#include <zlib.h>

#include <algorithm>
#include <charconv>
#include <memory>
#include <vector>

#include "reactor/invariant.h"

namespace reactor {

std::string compressed(std::string_view text) {
  uLongf size = compressBound(text.size());
  const auto stream = std::make_unique_for_overwrite<Bytef[]>(size);  // NOLINT(*-avoid-c-arrays)
  const int result = compress2(stream.get(), &size, reinterpret_cast<const Bytef*>(text.data()),
                               text.size(), Z_BEST_SPEED);
  INVARIANT(result == Z_OK);
  std::string base64((size + 2) / 3 * 4, '=');
  EVP_EncodeBlock(reinterpret_cast<Bytef*>(base64.data()), stream.get(), static_cast<int>(size));
  return std::to_string(text.size()) + ':' + base64;
}

std::optional<std::string> uncompressed(std::string_view text) {
  constexpr std::size_t kBestRatio = 1'032;  // of zlib
  uLongf length = 0;
  std::from_chars(text.data(), text.data() + text.size(), length);
  if (std::max<std::size_t>(length, text.size()) > kLongestCompressible ||
      length > text.size() * kBestRatio)
    return std::nullopt;
  text.remove_prefix(text.find(':') + 1);
  std::vector<Bytef> stream(text.size());
  const int size = EVP_DecodeBlock(stream.data(), reinterpret_cast<const Bytef*>(text.data()),
                                   static_cast<int>(text.size()));
  if (size < 0) return std::nullopt;
  std::string out(length, ' ');
  const int result = uncompress(reinterpret_cast<Bytef*>(out.data()), &length, stream.data(),
                                static_cast<uLong>(size));
  if (result != Z_OK || length != out.size()) return std::nullopt;
  return out;
}

}  // namespace reactor
