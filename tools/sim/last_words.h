// If the process aborts during a run, this prints the command that repeats the run.
#pragma once

#include <string>

namespace sim_tool {

/// Prints the command only if this thread aborts while the object exists.
class LastWords {
 public:
  explicit LastWords(const std::string& repeat);
  ~LastWords();
  LastWords(const LastWords&) = delete;
  LastWords& operator=(const LastWords&) = delete;

 private:
  std::string text_;
};

}  // namespace sim_tool
