// What a snapshot of an actor gives back.
#pragma once

#include <doctest/doctest.h>

#include "actors/base/json.h"

/// The actor again, from its snapshot's text.
template <class Actor>
Actor restored(const Actor& actor) {
  Actor out{};
  REQUIRE(actors::from_json_text(actors::json_text(actor), out));
  return out;
}
