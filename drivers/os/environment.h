// The environment of the programs that nemuri starts.
#pragma once

#include <string>
#include <vector>

namespace drivers::os {

/// Returns our own environment as NAME=VALUE, but with a locale that exists and translates nothing.
/// nemuri reads the words and numbers that its children print. And Redis exits if its locale is
/// missing ("Failed to configure LOCALE"), which happens when ssh has passed on the client's LANG.
std::vector<std::string> child_environment();

}  // namespace drivers::os
