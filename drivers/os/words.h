// Converts a command's words for exec() and libuv. Both only read the words, but take them as
// `char*` without const.
#pragma once

#include <string>
#include <vector>

namespace drivers::os {

/// Returns pointers into `argv`, and a null at the end. Do not change `argv` while you use them.
inline std::vector<char*> c_words(const std::vector<std::string>& argv) {
  std::vector<char*> out;
  out.reserve(argv.size() + 1);
  for (const std::string& word : argv)
    out.push_back(const_cast<char*>(word.c_str()));
  out.push_back(nullptr);
  return out;
}

}  // namespace drivers::os
