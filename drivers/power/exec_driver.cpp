#include "drivers/power/exec_driver.h"

#include <algorithm>

#include "reactor/fingerprint.h"
#include "reactor/invariant.h"

namespace drivers::power {

namespace {

using os::ChildResult;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

using Argv = std::vector<std::string>;

Result<Unit> judge_wake(const Argv& argv, const ChildResult& result) {
  if (result.good()) return Unit{};
  return Error{result.timed_out ? Errc::outcome_unknown : Errc::refused,
               "wake command " + describe(argv, result)};
}

Result<Power> judge_power(const Argv& argv, const ChildResult& result) {
  if (!result.good())
    return Error{result.timed_out ? Errc::unreachable : Errc::refused,
                 "power command " + describe(argv, result)};
  const std::size_t end = result.out.find_last_not_of(" \t\r\n");
  const std::string said = result.out.substr(0, end == std::string::npos ? 0 : end + 1);
  const auto all = names(Power{});
  const auto found = std::ranges::find(all, said);
  if (found != all.end()) return static_cast<Power>(found - all.begin());
  return Error{Errc::malformed, "power command " + argv.front() + " printed '" +
                                    said.substr(0, 200) + "'; expected on, asleep or off"};
}

}  // namespace

void ExecDriver::wake(Done<Unit> done) {
  INVARIANT(!commands_.wake.empty());
  children_.run({commands_.wake, limit_},
                [argv = commands_.wake, done = std::move(done)](const ChildResult& result) {
                  done(judge_wake(argv, result));
                });
}

// The command's arguments may contain a password.
std::string ExecDriver::address() const {
  reactor::Fingerprint words;
  for (const std::string& word : commands_.read)
    words.add(word + '\n');
  return "power_command " + std::to_string(words.value() % 1'000'000'000);
}

void ExecDriver::read(Done<Power> done) {
  INVARIANT(reads());
  children_.run({commands_.read, limit_},
                [argv = commands_.read, done = std::move(done)](const ChildResult& result) {
                  done(judge_power(argv, result));
                });
}

}  // namespace drivers::power
