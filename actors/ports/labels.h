// The labels in a VM's definition. A label with one of nemuri's keys is a rule, such as `apart=db`.
// Any other word is the owner's own label, which conf.yaml can name. Source: docs/operation.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/base/units.h"

namespace actors::ports {

/// Labels that affect only the VM that has them.
inline constexpr std::string_view kLeaveAlone = "manage=no", kNoPostcopy = "postcopy=no";

/// True if the label has one of nemuri's keys, or a misspelling of one. It may be faulty.
bool is_for_nemuri(std::string_view label);
/// True if the label begins with `apart=`, `together=` or `hosts=`.
bool takes_a_name(std::string_view label);
/// True if the label is for nemuri, but nemuri does not understand it: `manage=false`, `host=srv1`.
bool is_faulty_label(std::string_view label);
/// Describes the first faulty label and its correct form. The text continues "the VM has ...".
std::optional<std::string> fault_of_labels(const std::vector<std::string>& labels);

/// The least memory that the guest of a VM keeps: `min_memory=6GiB`, `min_memory=75%`, or else
/// half. With `reclaim=no` or a faulty label, it keeps all.
Kib minimum_by_labels(const std::vector<std::string>& labels, Kib size);

}  // namespace actors::ports
