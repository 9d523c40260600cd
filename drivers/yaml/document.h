// Parses the YAML that people write: conf.yaml, scenarios and clouds.yaml.
//
// yaml-cpp does the reading. But YAML::Load() alone drops text without a word: all documents after
// the first, all lines after a quote that is never closed, and tags. YAML::LoadAll() never returns
// if a document begins with a comma. So parse() first watches the events of yaml-cpp's parser, and
// builds the tree only then.
#pragma once

#include <yaml-cpp/yaml.h>

#include <optional>
#include <string>
#include <string_view>

namespace drivers::yaml {

struct Problem {
  YAML::Mark mark;
  std::string message;  ///< what is wrong, and what to do; it may quote a few characters
};

struct Document {
  /// Merge keys (`<<`) are resolved. If there is a problem, this is null, or it lacks some text.
  YAML::Node root;
  std::optional<Problem> problem;
};

/// Never throws. The time grows in proportion to the text, and so does the tree: aliases may repeat
/// at most 4 MiB. The `pos` of a mark counts the bytes after a byte order mark.
Document parse(std::string_view text);

}  // namespace drivers::yaml
