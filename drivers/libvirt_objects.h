// Owns and reads what libvirt's functions return.
#pragma once

#include <libvirt/libvirt.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/base/ids.h"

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

/// Empty if libvirt has no valid UUID.
inline actors::VmId id_of(virDomainPtr domain) {
  std::array<char, VIR_UUID_STRING_BUFLEN> text{};
  if (virDomainGetUUIDString(domain, text.data()) != 0) return {};
  return actors::VmId::parse(text.data()).value_or(actors::VmId{});
}

/// None: the call has failed. libvirt returns the count that the host claims, even if the array is
/// shorter. So only the null at the end of the array counts.
inline std::optional<std::vector<Owned<virDomain>>> all_domains(virConnectPtr connection,
                                                                unsigned flags) {
  virDomainPtr* array = nullptr;
  const bool listed = virConnectListAllDomains(connection, &array, flags) >= 0;
  std::vector<Owned<virDomain>> out;
  for (virDomainPtr* one = array; one != nullptr && *one != nullptr; ++one)
    out.emplace_back(*one, virDomainFree);
  std::free(array);  // NOLINT(cppcoreguidelines-no-malloc): libvirt's malloc
  if (!listed) return std::nullopt;
  return out;
}

}  // namespace drivers
