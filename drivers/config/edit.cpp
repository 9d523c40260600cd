#include "drivers/config/edit.h"

#include <fmt/format.h>

#include "actors/base/json_text.h"
#include "drivers/yaml/document.h"

namespace drivers::config {

namespace {

constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
constexpr std::size_t kNowhere = std::string::npos;

/// Each value of a tree by its path, such as ".redis.url".
using Leaves = std::map<std::string, std::string>;

void add_leaves(const YAML::Node& node, const std::string& path, Leaves& into) {
  if (node.IsScalar()) into[path] = node.Scalar();
  for (std::size_t i = 0; node.IsSequence() && i < node.size(); ++i)
    add_leaves(node[i], fmt::format("{}[{}]", path, i), into);
  if (!node.IsMap()) return;
  for (const auto& pair : node)
    add_leaves(pair.second, path + "." + pair.first.Scalar(), into);
}

Leaves leaves_of(const YAML::Node& root) {
  Leaves out;
  add_leaves(root, "", out);
  return out;
}

struct Entry {
  YAML::Node key, value;
};

std::optional<Entry> find_entry(const YAML::Node& map, const std::string& key) {
  if (!map.IsMap()) return std::nullopt;
  for (const auto& pair : map)
    if (pair.first.Scalar() == key) return Entry{pair.first, pair.second};
  return std::nullopt;
}

bool is_in_braces(const YAML::Node& map) {
  return map.Style() == YAML::EmitterStyle::Flow;
}

/// Inside of braces, the result is also valid JSON.
std::string spell(const std::string& value, const YAML::Node& map) {
  if (value == "true" || value == "false") return value;
  return is_in_braces(map) ? actors::json_text(value) : YAML::Dump(YAML::Node{value});
}

/// Makes one change at the places that yaml-cpp has noted for the nodes. It knows only the usual
/// ways to write a value. With others, such as an alias, the result is wrong, so check it.
class Editor {
 public:
  /// `root` is the parsed `text`.
  Editor(std::string text, const YAML::Node& root)
      : text_(std::move(text)),
        root_(root),
        skipped_(text_.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0),
        line_end_(text_.find("\r\n") != kNowhere ? "\r\n" : "\n") {}

  std::string set(const std::string& section, const std::string& key, const std::string& value) && {
    const auto parent = find_entry(root_, section);
    const YAML::Node map = parent ? parent->value : root_;
    const auto entry = parent || section.empty() ? find_entry(map, key) : std::nullopt;
    if (entry && value.empty())
      remove(*entry, map);
    else if (entry)
      text_.replace(begin(entry->value), size(entry->value), spell(value, map));
    else if (!value.empty())
      add(section, key, value);
    return std::move(text_);
  }

 private:
  std::size_t begin(const YAML::Node& node) const {
    return std::min(static_cast<std::size_t>(node.Mark().pos) + skipped_, text_.size());
  }
  std::size_t size(const YAML::Node& scalar) const {
    const bool is_quoted = scalar.Tag() == "!";
    return scalar.Scalar().size() + (is_quoted ? 2 : 0);
  }
  static std::string indentation(const YAML::Node& map) {
    std::string out;
    if (map.size() > 0) out.resize(static_cast<std::size_t>(map.begin()->first.Mark().column), ' ');
    return out;
  }
  std::size_t next_line(std::size_t from) const {
    return std::min(text_.find('\n', from), text_.size() - 1) + 1;
  }
  /// Where the first character is that is not white space, or the end.
  std::size_t next_word(std::size_t from) const {
    return std::min(text_.find_first_not_of(" \t\r\n", from), text_.size());
  }

  void add(const std::string& section, const std::string& key, const std::string& value) {
    const auto parent = find_entry(root_, section);
    const auto entry = [&](const YAML::Node& map) {
      return spell(key, map) + ": " + spell(value, map);
    };
    const std::string nested = indentation(root_) + "  " + entry(root_);
    if (section.empty())
      add_to_root(entry(root_));
    else if (!parent && is_in_braces(root_))
      add_to_root(spell(section, root_) + ": {" + entry(root_) + "}");
    else if (!parent)
      add_to_root(section + ":" + line_end_ + nested);
    else if (is_in_braces(parent->value))
      add_in_braces(parent->value, entry(parent->value));
    else if (parent->value.IsMap())
      add_line(next_line(begin(parent->key)), indentation(parent->value) + entry(parent->value));
    else
      add_line(next_line(begin(parent->key)), nested);
  }

  // The new line comes last, but before a line that ends the document.
  void add_to_root(const std::string& entry) {
    if (is_in_braces(root_)) return add_in_braces(root_, entry);
    const std::size_t marker =
        std::min(text_.find("\n...", begin(root_)), text_.find("\n---", begin(root_)));
    add_line(marker == kNowhere ? text_.size() : marker + 1, indentation(root_) + entry);
  }

  void add_line(std::size_t at, const std::string& line) {
    const bool begins_line = at == 0 || text_[at - 1] == '\n';
    text_.insert(at, (begins_line ? "" : line_end_) + line + line_end_);
  }

  // The new entry comes first, and the old first one keeps the white space before it.
  void add_in_braces(const YAML::Node& map, const std::string& entry) {
    const std::size_t inside = std::min(text_.find('{', begin(map)), text_.size() - 1) + 1;
    const std::string space = text_.substr(inside, next_word(inside) - inside);
    const char* comma = space.empty() ? ", " : ",";
    text_.insert(inside, space + entry + (map.size() == 0 ? "" : comma));
  }

  void remove(const Entry& entry, const YAML::Node& map) {
    const auto erase = [&](std::size_t from, std::size_t to) { text_.erase(from, to - from); };
    const std::size_t from = begin(entry.key), to = begin(entry.value) + size(entry.value);
    if (!is_in_braces(map)) return erase(text_.rfind('\n', from) + 1, next_line(to));
    if (text_[next_word(to)] == ',') return erase(from, next_word(next_word(to) + 1));
    erase(map.size() == 1 ? from : std::min(text_.rfind(',', from), from), to);
  }

  std::string text_;
  const YAML::Node root_;
  const std::size_t skipped_;  ///< bytes that the places of yaml-cpp do not count
  const std::string line_end_;
};

reactor::Result<std::string> with_value(const std::string& text, const std::string& section,
                                        const std::string& key, const std::string& value) {
  const auto refused = [](std::string why) {
    return reactor::Error{reactor::Errc::refused, std::move(why)};
  };
  const yaml::Document before = yaml::parse(text);
  if (before.problem)
    return refused(
        fmt::format("line {} {}", before.problem->mark.line + 1, before.problem->message));
  if (!before.root.IsMap()) return refused("it is not a list of `key: value` lines");
  const std::string path = section.empty() ? key : section + "." + key;
  const Leaves old_leaves = leaves_of(before.root);
  Leaves expected = old_leaves;
  expected.erase("." + path);
  if (!value.empty()) expected["." + path] = value;
  if (expected == old_leaves) return text;

  std::string changed = Editor{text, before.root}.set(section, key, value);
  const yaml::Document after = yaml::parse(changed);
  if (!after.problem && leaves_of(after.root) == expected) return changed;
  return refused(fmt::format(
      "nemuri cannot edit {} as it is written there; write it as a plain `{}: VALUE`, without an "
      "anchor or an alias, and repeat the command",
      path, key));
}

}  // namespace

reactor::Result<std::string> with_values(const std::string& text, const std::string& section,
                                         const std::map<std::string, std::string>& values) {
  reactor::Result<std::string> out = text;
  for (const auto& [key, value] : values)
    if (out.ok()) out = with_value(out.value(), section, key, value);
  return out;
}

}  // namespace drivers::config
