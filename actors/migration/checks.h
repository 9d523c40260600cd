// What the files with the checks of preflight.h share. Each check adds its findings to a report.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "actors/migration/preflight.h"

namespace actors::preflight {

/// False if the source's QEMU would corrupt the VM in a precopy.
bool precopy_is_safe(const Move& move);

/// Null: the host's agent has not reported.
inline const ports::HostFacts* facts_of(const HostSide& side) {
  return side.info && side.info->facts ? &*side.info->facts : nullptr;
}

/// Collects the findings of at least one severity. It skips the texts of others, which is faster.
class Report {
 public:
  Report(const Move& move, Severity min) : move_(move), least_(min) {}

  template <class... Args>
  void add(Severity severity, Check check, std::string_view fix, fmt::format_string<Args...> what,
           Args&&... args) {
    if (weigh(severity) < least_) return;
    add({check, severity, fmt::format(what, std::forward<Args>(args)...), std::string{fix}});
  }
  void add(Finding finding) {
    const auto severity = weigh(finding.severity);
    if (!severity || severity < least_) return;
    if (std::exchange(finding.severity, *severity) != severity)
      finding.what += "; a precopy is unsafe, too, because the VM runs without KVM";
    found_.push_back(std::move(finding));
  }
  bool said(std::string_view what) const {
    return std::ranges::count(found_, what, &Finding::what) > 0;
  }
  std::vector<Finding> take() && { return std::move(found_); }
  const std::vector<Finding>& found() const { return found_; }

 private:
  /// None: the finding does not matter for this migration.
  std::optional<Severity> weigh(Severity severity) const {
    if (severity != Severity::precopy) return severity;
    if (!may_be_postcopy(move_.mode)) return std::nullopt;
    return precopy_is_safe(move_) ? Severity::precopy : Severity::no;
  }

  const Move& move_;
  Severity least_;
  std::vector<Finding> found_;
};

// These are in memory_checks.cpp.
inline constexpr const char* kUseSmallerPages = "use pages of 2 MiB in <memoryBacking>";
void default_pages(const Move& move, Report& report);
void memory_budgets(const Move& move, Report& report);
void huge_pages(const Move& move, Report& report);
void memory(const Move& move, Report& report);

// These are in connection_checks.cpp.
void address(const Move& move, Report& report);
void closed_ports(const Move& move, Report& report);
void handshake(const Move& move, Report& report);
void rekey(const Move& move, Report& report);

}  // namespace actors::preflight
