// How the copier gives up. It follows one order, as a long row of system calls, and then ends. So
// a failure is an exception here, and run_copier() turns it into the last report.
#pragma once

#include <fmt/format.h>

#include <stdexcept>
#include <system_error>

#include "reactor/result.h"

namespace tools::copier {

/// Another try would fail in the same way. Every other exception may have a passing cause.
class Refusal : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// The host has too little space for the disks.
class NoSpace : public Refusal {
 public:
  using Refusal::Refusal;
};

template <class... Values>
[[noreturn]] void refuse(fmt::format_string<Values...> text, Values&&... values) {
  throw Refusal{fmt::format(text, std::forward<Values>(values)...)};
}

/// Throws with the text of errno, unless a system call has worked.
inline void check_call(bool has_worked, const char* what, std::string_view subject = {}) {
  if (has_worked) return;
  const int error = errno;
  throw std::system_error{error, std::generic_category(),
                          fmt::format("{}{}{}", what, subject.empty() ? "" : " ", subject)};
}

template <class T>
T value_or_throw(reactor::Result<T> result) {
  if (!result.ok()) throw std::runtime_error{result.error().detail};
  return std::move(result).value();
}

}  // namespace tools::copier
