// The functions of this folder send many requests in a row, and read JSON, which throws. So they
// throw, too. attempt() turns that into a Result where a call leaves the folder.
#pragma once

#include <exception>

#include "reactor/result.h"

namespace drivers::openstack {

using reactor::Errc;
using reactor::Error;

struct Failure : std::exception {
  Failure(Errc code, std::string detail) : error{code, std::move(detail)} {}
  const char* what() const noexcept override { return error.detail.c_str(); }
  Error error;
};

template <class Work>
auto attempt(const Work& work) -> reactor::Result<decltype(work())> {
  try {
    return work();
  } catch (const Failure& failure) {
    return failure.error;
  } catch (const std::exception& other) {
    return Error{Errc::malformed,
                 std::string{"OpenStack gave an unexpected answer: "} + other.what()};
  }
}

}  // namespace drivers::openstack
