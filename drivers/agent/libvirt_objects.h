// Frees what libvirt's functions return.
#pragma once

#include <cstdlib>
#include <memory>
#include <string>

namespace drivers::agent {

/// An object with its function to free it, such as virDomainFree().
template <class T>
using Owned = std::unique_ptr<T, int (*)(T*)>;

/// Copies and frees a text. Empty: the call has failed.
inline std::string take_text(char* text) {
  const std::unique_ptr<char, void (*)(void*)> owned{text, std::free};
  return owned ? owned.get() : "";
}

}  // namespace drivers::agent
