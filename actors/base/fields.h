// Structs and enums list their names once. Both writing and reading use that list.
//
// A struct names its fields:
//   static void fields(auto& archive, auto& self) { archive("host", self.host)("cpu", self.cpu); }
// An enum names its values: `constexpr auto names(Power) { return std::array{"on"sv, ...}; }`.
// json_text.h writes such structs and enums as JSON, and json.h reads them.
#pragma once

#include <array>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "actors/base/ids.h"
#include "actors/base/units.h"
#include "reactor/result.h"
#include "reactor/time.h"

namespace actors {

using Json = nlohmann::ordered_json;

namespace fields_detail {

template <class T>
concept Named = std::is_enum_v<T> && requires(T value) { names(value); };

}  // namespace fields_detail

/// The name of an enumerator as it stands in journals, snapshots and on the tail.
template <fields_detail::Named Enum>
std::string_view name_of(Enum value) {
  return names(value)[static_cast<std::size_t>(value)];
}

}  // namespace actors
