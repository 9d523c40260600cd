// Runs child processes from the loop, without a shell. Each has a deadline.
//
// The program is searched on PATH unless its name has a slash. Its standard input is a file in
// memory, so nothing blocks if the program does not read it. We keep up to kMaxOutput of the
// output and discard the rest, so that the program never blocks. At the deadline we kill the
// program (SIGKILL), but not its children. If its children keep the output open, we wait for them
// until the deadline. The program gets a fixed locale (environment.h).
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "reactor/loop.h"

namespace drivers::os {

inline constexpr std::size_t kMaxOutput = 64UL * 1024;  ///< bytes of stdout, and of stderr

struct ChildResult {
  int exit_code = -1;      ///< -1: it never ran, or a signal ended it
  int signal = 0;          ///< the signal that ended it
  bool timed_out = false;  ///< killed at the deadline
  std::string failure;     ///< why it never ran
  std::string out, err;    ///< each cut at kMaxOutput
  bool good() const { return exit_code == 0; }
};

struct Command {
  std::vector<std::string> argv;  ///< not empty
  reactor::Duration limit{};
  std::string input{};  ///< empty: /dev/null
  /// If set, this gets complete lines of the output as they arrive, and each call restarts `limit`.
  /// ChildResult::out then holds only an unfinished last line. We read at most 800 KiB a second
  /// from such a command, so that it cannot keep the loop busy.
  std::function<void(std::string_view)> on_lines{};
};

/// Describes the result for people, such as "/sbin/x: exit status 3: no such host".
std::string describe(const std::vector<std::string>& argv, const ChildResult& result);

/// Blocks until the program has ended. For programs that have no loop of their own.
ChildResult run_and_wait(const Command& command);

class Children {
 public:
  using Done = std::function<void(ChildResult)>;

  explicit Children(reactor::Loop& loop) : loop_(loop) {}
  /// Kills running children; their `done` never runs. The loop must outlive this object.
  ~Children();
  Children(const Children&) = delete;
  Children& operator=(const Children&) = delete;

  /// Returns at once; `done` runs exactly once, on the loop, never from inside the call.
  void run(const Command& command, Done done);

  std::size_t running() const { return runs_.size(); }

 private:
  class Run;

  reactor::Loop& loop_;
  std::set<Run*> runs_;  ///< each owns itself, since libuv calls it until its handles are closed
};

}  // namespace drivers::os
