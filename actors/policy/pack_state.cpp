// Writes and reads the state of `pack`. In a file of its own, because it takes long to compile.
#include "actors/base/json.h"
#include "actors/policy/pack.h"

namespace actors {

std::string Pack::state() const {
  return json_text(*this);
}

bool Pack::restore(std::string_view state) {
  return from_json(ParsedJson{state}.stored_tree(), *this) && next_drain_ >= 0 &&
         slow_drains_.is_valid();
}

}  // namespace actors
