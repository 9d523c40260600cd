// Changes values in the text of a conf.yaml. All other text stays as it is: comments, indentation,
// line ends, and the braces of a JSON file.
#pragma once

#include <map>
#include <string>

#include "reactor/result.h"

namespace drivers::config {

/// Sets these keys in a section, or at the top level if `section` is empty. An empty value removes
/// its key. Parses the result, and checks that exactly these values have changed. Errors: refused
/// (the text is no valid YAML, or a value is written in a way that cannot be changed in place).
reactor::Result<std::string> with_values(const std::string& text, const std::string& section,
                                         const std::map<std::string, std::string>& values);

}  // namespace drivers::config
