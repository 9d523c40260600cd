#include "actors/agent/disk_jobs.h"

#include <algorithm>

namespace actors::agent {

namespace {

using ports::DiskOutcome;
using ports::DiskStep;

bool copies(DiskStep step) {
  return step == DiskStep::receive || step == DiskStep::send;
}

bool prepares_copy(DiskStep step) {
  return step == DiskStep::list || step == DiskStep::freeze;
}

bool ends_copy(const ports::DiskOrder& order, const DiskJobs::Key& job) {
  const bool settles = order.step == DiskStep::withdraw || order.step == DiskStep::thaw ||
                       order.step == DiskStep::accept || order.step == DiskStep::retire;
  return job.vm == order.vm && (job.move < order.move || (job.move == order.move && settles));
}

}  // namespace

// A copy holds the lock of its VM's record, so the step that undoes it would wait for its end.
DiskJobs::Decision DiskJobs::take(const ports::DiskOrder& order) {
  const auto [job, is_new] = jobs_.try_emplace(key_of(order));
  Decision out{job->second, is_new};
  std::erase_if(jobs_, [&](const auto& other) {
    const bool runs = other.second.outcome == DiskOutcome::running;
    if (!ends_copy(order, other.first) || (runs && !copies(other.first.step))) return false;
    if (runs) out.called_off.push_back(other.first);
    return true;
  });
  return out;
}

// The result of a copy stays, because one copier cannot repeat it alone. So do the results of the
// steps before it: the next controller asks for them while the copy holds the lock. All other steps
// can simply run again, and so can a copy that has not begun for lack of space.
bool DiskJobs::take(const Key& job, const ports::DiskReport& report) {
  const auto known = jobs_.find(job);
  if (known == jobs_.end()) return false;
  const bool has_ended = report.outcome != DiskOutcome::running;
  const bool has_new_port = report.port != known->second.port;
  const bool has_begun = known->second.port != 0 || job.step == DiskStep::send;
  known->second = report;
  const bool stays =
      copies(job.step) ? has_begun : prepares_copy(job.step) && report.outcome == DiskOutcome::done;
  if (has_ended && !stays) jobs_.erase(known);
  return has_ended || has_new_port;
}

bool DiskJobs::is_busy() const {
  return std::ranges::any_of(
      jobs_, [](const auto& job) { return job.second.outcome == DiskOutcome::running; });
}

}  // namespace actors::agent
