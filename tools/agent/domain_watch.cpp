#include "tools/agent/domain_watch.h"

#include <algorithm>
#include <utility>

#include "drivers/os/log.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

constexpr reactor::Duration kAnswerLimit{10'000};
constexpr reactor::Duration kListEvery{60'000};
constexpr int kGatherShare = 4;  // one change has many events, so a list waits for 1/4 interval

}  // namespace

DomainWatch::DomainWatch(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt,
                         Events events)
    : loop_(loop),
      settings_(settings),
      libvirt_(libvirt),
      events_(std::move(events)),
      next_list_(loop, [this] { list(); }) {
  next_list_.start({});
}

// Somebody may have replaced the folder, so each list starts the watch again.
void DomainWatch::watch_folder() {
  if (!folder_) {
    folder_.reset(new uv_fs_event_t{});
    uv_fs_event_init(loop_.uv(), folder_.get());
    folder_->data = this;
  }
  const auto heard = [](uv_fs_event_t* handle, const char* file, int, int) {
    if (handle->data != nullptr && file != nullptr)
      static_cast<DomainWatch*>(handle->data)->file_changed(file);
  };
  uv_fs_event_stop(folder_.get());
  if (uv_fs_event_start(folder_.get(), heard, settings_.pid_folder.c_str(), 0) != 0)
    folder_.reset();
}

// The files are NAME.xml, NAME.pid and driver.pid.
void DomainWatch::file_changed(std::string_view file) {
  const auto domain =
      std::ranges::find(domains_, file.substr(0, file.rfind('.')), &DomainCounters::name);
  if (domain != domains_.end()) touch(domain->vm);
  if (!std::exchange(has_changed_, true) && !is_listing_)
    next_list_.start(settings_.interval / kGatherShare);
}

void DomainWatch::touch(const actors::VmId& vm) {
  if (const auto one = watched_.find(vm); one != watched_.end())
    one->second.poll.touch(loop_.now());
}

void DomainWatch::list() {
  watch_folder();
  is_listing_ = true;
  const bool has_changed = std::exchange(has_changed_, false);
  libvirt_.domains(kAnswerLimit, [this, has_changed](const auto& found) {
    is_listing_ = false;
    const bool is_complete = found.ok() && folder_ && !has_changed_;
    next_list_.start(is_complete ? kListEvery : settings_.interval);
    listed(found);
    if (found.ok() && has_changed) events_.changed();
  });
}

void DomainWatch::listed(const reactor::Result<DomainList>& found) {
  if (found.ok()) take(found.value());
  if (!has_listed_ || std::exchange(is_down_, !found.ok()) != found.ok()) return;
  if (is_down_)
    return drivers::log::warn("samples lack new VMs meanwhile: {}", found.error().detail);
  drivers::log::info("libvirt answers again");
  events_.back();
}

void DomainWatch::take(DomainList found) {
  has_listed_ = true;
  std::map<actors::VmId, Watched> before = std::exchange(watched_, {});
  for (DomainCounters& domain : found) {
    const DomainCounters* known = find(domain.vm);
    if (known != nullptr && known->name == domain.name && known->size == domain.size) {
      domain.process = known->process;
      watched_.insert(before.extract(domain.vm));
    } else {
      watched_.emplace(domain.vm, Watched{{settings_, domain.name}});
      touch(domain.vm);
    }
  }
  domains_ = std::move(found);
}

void DomainWatch::read() {
  const reactor::Duration t = boottime();
  std::vector<actors::VmId> due;
  for (DomainCounters& domain : domains_) {
    Watched& one = watched_.at(domain.vm);
    domain.process = one.process.read(domain.vcpus);
    if (one.poll.step(loop_.now(), domain.process ? domain.process->cpu_us : 0))
      due.push_back(domain.vm);
    domain.io = one.io.at(t);
  }
  if (due.empty()) return;
  libvirt_.guests(std::move(due), kAnswerLimit, [this](const auto& answers) {
    if (!answers.ok()) return;
    for (const GuestFigures& figures : answers.value())
      if (const auto one = watched_.find(figures.vm); one != watched_.end())
        one->second.io.add(figures.io);
  });
}

DomainCounters* DomainWatch::find(const actors::VmId& vm) {
  const auto found = std::ranges::lower_bound(domains_, vm, {}, &DomainCounters::vm);
  return found != domains_.end() && found->vm == vm ? &*found : nullptr;
}

}  // namespace tools::agent
