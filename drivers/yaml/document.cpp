#include "drivers/yaml/document.h"

#include <yaml-cpp/eventhandler.h>

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <vector>

namespace drivers::yaml {

namespace {

// The size of a tree is that of its texts, plus kNodeBytes for each node. 5 000 hosts may each
// repeat a section with a dozen settings.
constexpr std::size_t kNodeBytes = 16, kMaxRepeatedBytes = 4 << 20;
constexpr std::size_t kMaxDepth = 100;  // scenarios have 6 levels

constexpr const char* kMergeKey = "<<";

[[noreturn]] void refuse(const YAML::Mark& mark, const std::string& message) {
  throw YAML::RepresentationException{mark, message};
}

/// Watches the parser's events. Throws if the tree would lack a part of the text, or be too large.
class Inspector : public YAML::EventHandler {
 public:
  /// The place of the last node that the parser has read.
  const YAML::Mark& last() const { return last_; }
  bool has_left_first_document() const { return second_.has_value(); }

  // The parser takes a stray comma for an empty document, and does not consume it.
  void OnDocumentStart(const YAML::Mark& mark) override {
    if (start_ && !second_) second_ = mark;
    if (start_ == mark.pos && second_->pos == mark.pos)
      refuse(mark, "is not valid YAML: remove this comma");
    if (start_ == mark.pos) refuse_second_document();
    start_ = mark.pos;
  }
  void OnDocumentEnd() override {}

  // An empty document, as after a last line `---`, does no harm.
  void OnNull(const YAML::Mark& /*mark*/, YAML::anchor_t anchor) override {
    close({anchor, kNodeBytes});
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    check(mark, tag);
    close({anchor, kNodeBytes + value.size()});
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto named = anchors_.find(anchor);
    if (named == anchors_.end()) refuse(mark, "has an alias inside of the part that it names");
    repeated_ += named->second.bytes;
    if (repeated_ > kMaxRepeatedBytes)
      refuse(mark, "has aliases that repeat more than 4 MiB; use fewer, or name smaller parts");
    check_depth(mark, named->second.depth);
    close({YAML::NullAnchor, named->second.bytes, named->second.depth});
  }

  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    check(mark, tag);
    open_.push_back({anchor, kNodeBytes});
  }
  void OnSequenceEnd() override {
    const Subtree whole = open_.back();
    open_.pop_back();
    close(whole);
  }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value style) override {
    OnSequenceStart(mark, tag, anchor, style);
  }
  void OnMapEnd() override { OnSequenceEnd(); }

 private:
  /// Measures a node as if its aliases were copies.
  struct Subtree {
    YAML::anchor_t anchor;
    std::size_t bytes, depth = 1;
  };

  // yaml-cpp gives the tag "?" to a plain node, and "!" to one in quotes.
  void check(const YAML::Mark& mark, const std::string& tag) {
    if (second_) refuse_second_document();
    last_ = mark;
    if (tag != "?" && tag != "!" && !tag.starts_with("tag:yaml.org,2002:"))
      refuse(mark, "has a tag, which nemuri cannot read; put a text that begins with ! in quotes");
    check_depth(mark, 1);
  }

  void check_depth(const YAML::Mark& mark, std::size_t below) const {
    if (open_.size() + below > kMaxDepth) refuse(mark, "is nested more than 100 levels deep");
  }

  void close(const Subtree& node) {
    if (node.anchor != YAML::NullAnchor) anchors_[node.anchor] = node;
    if (open_.empty()) return;
    open_.back().bytes += node.bytes;
    open_.back().depth = std::max(open_.back().depth, node.depth + 1);
  }

  [[noreturn]] void refuse_second_document() const {
    refuse(*second_,
           "has a second document from here on, but nemuri reads only one; indent this line like "
           "the first one, move it into the braces, or remove the --- or ...");
  }

  std::optional<int> start_;          ///< of the current document
  std::optional<YAML::Mark> second_;  ///< the start of the second document
  YAML::Mark last_;
  std::vector<Subtree> open_;
  std::map<YAML::anchor_t, Subtree> anchors_;
  std::size_t repeated_ = 0;
};

// YAML also allows a lone CR as a line end, but for yaml-cpp a comment would go on after it.
//
// The comment at the end makes yaml-cpp notice a quote that is never closed. Without it, that only
// happens if the last line has no line end.
std::string for_yaml_cpp(std::string_view text) {
  std::string out{text};
  for (std::size_t at = out.find('\r'); at != std::string::npos; at = out.find('\r', at + 1))
    if (out[at + 1] != '\n') out[at] = '\n';
  return out + (out.ends_with('\n') ? "#" : "\n#");
}

// Names the usual causes, for which the message of yaml-cpp does not help.
Problem explain(const YAML::Exception& fault, const std::string& text, const YAML::Mark& last) {
  const std::string invalid = "is not valid YAML: ";
  if (fault.msg == YAML::ErrorMsg::EOF_IN_SCALAR)
    return {last, invalid + "a quote after this place is never closed"};
  std::istringstream lines{text};
  std::string line, advice;
  for (int number = 1; number <= fault.mark.line + 1 && std::getline(lines, line); ++number) {
    const bool has_no_break_space = line.substr(0, line.find('#')).contains("\u00a0");
    if (has_no_break_space)
      advice = "; line " + std::to_string(number) + " has a no-break space, so type it again";
  }
  if (line.find('\t') < line.find_first_not_of(" \t"))
    return {fault.mark, invalid + "this line is indented by a tab; use spaces"};
  if (line.starts_with("```")) return {fault.mark, invalid + "remove this line of Markdown"};
  return {fault.mark, invalid + fault.msg + advice};
}

// Gives `map` the keys that it lacks from `sources`, which is a map or a list of maps. The first
// source wins. Source: yaml.org/type/merge.html. Keys that a source has twice stay so.
void merge(YAML::Node& map, const YAML::Node& key, const YAML::Node& sources) {
  map.remove(key);
  std::set<std::string> known;
  for (const auto& pair : map)
    known.insert(pair.first.Scalar());
  if (known.contains(kMergeKey))
    refuse(key.Mark(), "has the merge key << twice; write <<: [*first, *second]");
  const auto list = sources.IsSequence() ? std::vector<YAML::Node>(sources.begin(), sources.end())
                                         : std::vector{sources};
  for (const YAML::Node& source : list) {
    if (!source.IsMap())
      refuse(key.Mark(), "has a merge key << that names no section; expected <<: *name");
    std::set<std::string> added;
    for (const auto& pair : source) {
      if (known.contains(pair.first.Scalar())) continue;
      map.force_insert(pair.first, pair.second);
      added.insert(pair.first.Scalar());
    }
    known.merge(added);
  }
}

void resolve_merge_keys(YAML::Node node) {
  if (node.IsSequence())
    for (const YAML::Node& item : node)
      resolve_merge_keys(item);
  if (!node.IsMap()) return;
  for (const auto& pair : node)
    resolve_merge_keys(pair.second);
  for (const auto& pair : node)
    if (pair.first.Scalar() == kMergeKey) return merge(node, pair.first, pair.second);
}

// yaml-cpp takes a zero byte for the start of an escape sequence, or for a part of a comment.
std::optional<Problem> find_zero_byte(std::string_view text) {
  const std::size_t at = text.find('\0');
  if (at == std::string_view::npos) return std::nullopt;
  YAML::Mark mark;
  mark.line = static_cast<int>(std::ranges::count(text.substr(0, at), '\n'));
  return Problem{mark, "has a zero byte, so it is damaged or in UTF-16; save it as UTF-8"};
}

}  // namespace

Document parse(std::string_view text) {
  if (auto problem = find_zero_byte(text)) return {{}, std::move(problem)};
  const std::string input = for_yaml_cpp(text);
  Inspector inspector;
  std::optional<Problem> problem;
  const auto attempt = [&](const auto& step) {
    try {
      step();
    } catch (const YAML::RepresentationException& fault) {
      if (!problem) problem = {fault.mark, fault.msg};
    } catch (const YAML::Exception& fault) {
      if (!problem) problem = explain(fault, input, inspector.last());
    }
  };
  attempt([&] {
    std::istringstream stream{input};
    YAML::Parser parser{stream};
    while (parser.HandleNextDocument(inspector)) {
    }
  });
  YAML::Node root;
  if (!problem || inspector.has_left_first_document())
    attempt([&] {
      root.reset(YAML::Load(input));
      resolve_merge_keys(root);
    });
  return {root, std::move(problem)};
}

}  // namespace drivers::yaml
