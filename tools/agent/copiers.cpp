#include "tools/agent/copiers.h"

#include "actors/base/json.h"
#include "drivers/os/log.h"
#include "tools/agent/files.h"

namespace tools::agent {

using actors::ports::DiskOutcome;
using actors::ports::DiskReport;

void Copiers::follow(const actors::CommandId& command, const actors::ports::DiskOrder& order) {
  const auto decision = jobs_.take(order);
  for (const Key& job : decision.called_off)
    running_.erase(job);
  if (decision.starts) return start(command, order);
  reply(command, actors::agent::DiskJobs::key_of(order), decision.so_far);
}

void Copiers::start(const actors::CommandId& command, const actors::ports::DiskOrder& order) {
  const Key job = actors::agent::DiskJobs::key_of(order);
  const auto ended = [this, job](const std::string& why) {
    take(job, {DiskOutcome::failed, "the copier has not answered (" + why +
                                        "); see there: journalctl -u 'nemuri-copier*'"});
  };
  auto& channel = running_.emplace(job, Copier{command}).first->second.channel;
  channel = std::make_unique<drivers::net::Channel>(
      drivers::net::ChannelEvents{std::bind_front(&Copiers::received, this, job), ended});
  const auto begun = channel->connect(loop_, {.unix_path = path_of(settings_.copier_socket)});
  if (!begun.ok()) return ended(begun.error().detail);
  channel->write(actors::json_text(order) + '\n');
}

// The last report ends the job.
void Copiers::received(Key job, std::string_view bytes) {
  running_.at(job).unread += bytes;
  while (running_.contains(job) && running_.at(job).unread.contains('\n')) {
    std::string& unread = running_.at(job).unread;
    const std::size_t length = unread.find('\n') + 1;
    DiskReport report;
    if (!actors::from_stored_text(std::string_view{unread}.substr(0, length), report))
      report = {DiskOutcome::failed, "the copier's report does not parse"};
    unread.erase(0, length);
    take(job, report);
  }
}

void Copiers::take(Key job, const DiskReport& report) {
  const actors::CommandId command = running_.at(job).command;
  if (report.outcome != DiskOutcome::running) {
    drivers::log::info("disks of VM {}: {}: {} {}", job.vm.text(), actors::name_of(job.step),
                       actors::name_of(report.outcome), report.why);
    running_.erase(job);
  }
  if (!jobs_.take(job, report)) return;
  events_.changed_record();
  reply(command, job, report);
}

void Copiers::reply(const actors::CommandId& command, const Key& job,
                    const DiskReport& report) const {
  events_.reply({.host = {},
                 .command = command,
                 .detail = {},
                 .disks = actors::ports::DiskAnswer{job.vm, job.move, job.step, report}});
}

}  // namespace tools::agent
