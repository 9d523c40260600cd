// Keeps the host's DomainList current, with few calls of libvirt.
//
// Processes are read each second. libvirt lists its domains when it has rewritten a file in its
// state folder, which it does for every change of a running domain and at its own start. Its own
// events would miss new vCPUs. A GuestPoll says when a QEMU is asked. Source: design.md §5.
#pragma once

#include <functional>
#include <map>

#include "reactor/timer.h"
#include "reactor/uv_handle.h"
#include "tools/agent/guest_poll.h"
#include "tools/agent/host_reader.h"
#include "tools/agent/local_libvirt.h"

namespace tools::agent {

class DomainWatch {
 public:
  struct Events {
    std::function<void()> changed;  ///< libvirt has changed a domain, and the list shows that
    std::function<void()> back;     ///< libvirt answers again
  };

  DomainWatch(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt,
              Events events);

  /// While libvirt does not answer, it has the domains of its last answer.
  const DomainList& domains() const { return domains_; }
  bool has_listed() const { return has_listed_; }

  /// Call this each second. Reads the processes at once, and asks the guests that are due.
  void read();

 private:
  struct Watched {
    ProcessReader process;
    GuestPoll poll{};
    IoRate io{};
  };

  void watch_folder();
  void file_changed(std::string_view file);
  void list();
  void listed(const reactor::Result<DomainList>& found);
  void take(DomainList found);
  void touch(const actors::VmId& vm);
  DomainCounters* find(const actors::VmId& vm);

  reactor::Loop& loop_;
  const AgentSettings& settings_;
  LocalLibvirt& libvirt_;
  const Events events_;
  DomainList domains_;
  std::map<actors::VmId, Watched> watched_;  ///< one for each of `domains_`
  reactor::Owned<uv_fs_event_t> folder_;     ///< null: it cannot be watched, so we poll libvirt
  reactor::Timer next_list_;
  bool has_listed_ = false, is_listing_ = false, is_down_ = false;
  bool has_changed_ = false;  ///< since the last list began
};

}  // namespace tools::agent
