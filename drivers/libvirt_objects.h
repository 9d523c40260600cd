// Frees what libvirt's functions return.
#pragma once

#include <cstdlib>
#include <memory>
#include <optional>
#include <string>

namespace drivers {

/// An object with its function to free it, such as virDomainFree().
template <class T>
using Owned = std::unique_ptr<T, int (*)(T*)>;

/// Copies and frees a text. None: the call has failed.
inline std::optional<std::string> take_text(char* text) {
  const std::unique_ptr<char, void (*)(void*)> owned{text, std::free};
  if (!owned) return std::nullopt;
  return owned.get();
}

}  // namespace drivers
