#include "drivers/xml/labels_xml.h"

#include <fmt/format.h>

#include <set>

#include "actors/ports/labels.h"

namespace drivers::xml {

namespace {

using pugi::xml_node;

// The controller keeps the labels of each VM, and a host can report thousands of VMs.
constexpr std::size_t kMaxLabels = 64, kMaxLabelBytes = 4'096;

std::string local_name(const std::string& name) {
  return name.substr(name.find(':') + 1);
}

/// The URI of an element's namespace, which pugixml does not resolve. Empty: it has none.
std::string namespace_of(const xml_node& element) {
  const std::string name = element.name();
  const std::size_t colon = name.find(':');
  const std::string declaration = colon == name.npos ? "xmlns" : "xmlns:" + name.substr(0, colon);
  for (xml_node node = element; node; node = node.parent())
    if (const pugi::xml_attribute uri = node.attribute(declaration.c_str())) return uri.value();
  return {};
}

// Whoever sets the labels chooses the prefix (`virsh metadata --key`). The prefix `nemuri` also
// counts with a misspelled URI.
bool holds_labels(const xml_node& element) {
  const std::string name = element.name(), uri = namespace_of(element);
  return uri.contains("nemuri") || name.starts_with("nemuri:") ||
         (uri.empty() && local_name(name) == "labels");
}

/// Collects the texts and attributes of an element and its children, with spaces between them.
struct LabelText : pugi::xml_tree_walker {
  bool begin(xml_node& element) override { return for_each(element); }

  bool for_each(xml_node& node) override {
    for (const pugi::xml_attribute& one : node.attributes())
      if (!std::string_view{one.name()}.starts_with("xmlns")) add(one.name(), one.value());
    if (node.type() != pugi::node_element) add(node.parent().name(), node.value());
    if (node.type() == pugi::node_element && !node.first_child()) add(node.name(), "");
    return true;
  }

  // The name matters in <manage>no</manage> and in manage="no", but not in <label>db</label>.
  void add(const char* name, const std::string& value) {
    const std::string pair = local_name(name) + '=' + value;
    text.append(actors::ports::is_for_nemuri(pair) ? pair : value).append(" ");
  }

  std::string text;
};

// White space, commas and semicolons separate labels. But `hosts=srv1,srv2` may be meant as a list,
// and must not silently become `hosts=srv1`. So it stays one word, which is then a faulty label.
std::vector<std::string> split_labels(const std::string& text) {
  constexpr const char* kSeparators = " \t\r\n,;";
  std::vector<std::string> out;
  std::size_t end = 0;
  for (std::size_t begin = text.find_first_not_of(kSeparators); begin != text.npos;
       begin = text.find_first_not_of(kSeparators, end)) {
    const bool after_comma = text.substr(end, begin - end).find_first_of(",;") != text.npos;
    end = text.find_first_of(kSeparators, begin);
    const std::string word = text.substr(begin, end - begin);
    const bool continues_list = after_comma && !word.contains('=') && !out.empty() &&
                                actors::ports::takes_a_name(out.back());
    if (continues_list)
      out.back() += ',' + word;
    else
      out.push_back(word);
  }
  return out;
}

}  // namespace

// When libvirt defines a VM, it silently drops metadata that has no namespace, and keeps only the
// first element of each namespace (virXMLNodeSanitizeNamespaces).
Labels read_labels(const xml_node& domain) {
  constexpr const char* kLost =
      "labels that libvirt would drop; write all of them into one element of <metadata>: <labels "
      "xmlns='urn:nemuri'>...</labels>";
  Labels out;
  LabelText all;
  std::set<std::string> namespaces;
  for (xml_node element : domain.child("metadata").children()) {
    if (element.type() != pugi::node_element || !holds_labels(element)) continue;
    const std::string uri = namespace_of(element);
    const bool is_first = namespaces.insert(uri).second;
    if (uri.empty() || !is_first) out.fault = kLost;
    element.traverse(all);
  }
  if (domain.find_child(holds_labels)) out.fault = kLost;

  out.words = split_labels(all.text);
  std::size_t bytes = 0, count = 0;
  for (; count < std::min(out.words.size(), kMaxLabels); ++count) {
    bytes += out.words[count].size();
    if (bytes > kMaxLabelBytes) break;
  }
  if (count < out.words.size())
    out.fault = fmt::format("more than {} labels, or more than {} bytes of them; remove some",
                            kMaxLabels, kMaxLabelBytes);
  out.words.resize(count);
  if (!out.fault) out.fault = actors::ports::fault_of_labels(out.words);
  return out;
}

}  // namespace drivers::xml
