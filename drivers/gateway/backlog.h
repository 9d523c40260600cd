// The changes of storage pools, networks, filters and secrets that hosts have missed, because they
// were off. Each host gets its calls in their order, as soon as it answers again.
//
// Each host has a private file with its calls, as they were on the wire. The serial is 1 for
// SharedChange::is_new, and otherwise 0. The calls may contain secrets.
// A call that reaches a host twice does no harm. Source: design.md §12.
#pragma once

#include <list>
#include <memory>

#include "actors/ports/broker.h"
#include "drivers/gateway/shared_objects.h"
#include "drivers/os/disk_queue.h"

namespace drivers::gateway {

/// A call that is to reach all hosts.
struct SharedChange {
  Message call;
  bool is_new = false;  ///< it makes an object, and must not replace a host's own one of that name
  bool is_ephemeral =
      false;  ///< it concerns a secret that libvirt never writes to a disk, so neither do we
};

class Backlog {
 public:
  /// Of one host. Beyond this, it loses its oldest calls, and the log says so.
  static constexpr std::size_t kMaxCalls = 1'024, kMaxBytes = 2 << 20;
  /// A host that refuses a call gets it again for this long. The time without its mounts is extra.
  static constexpr std::chrono::minutes kTriesFor{10};

  Backlog(reactor::Loop& loop, const actors::ports::Broker& broker, std::string pki_path)
      : loop_(loop), broker_(broker), pki_path_(std::move(pki_path)) {}

  /// Reads the folder, and keeps it up to date from now on.
  void open(os::DiskQueue& disk, const std::string& folder);

  void add(const HostId& host, const SharedChange& change);
  /// True if the host has missed a call about this object. Later ones must then wait behind it.
  bool concerns(const HostId& host, const ObjectName& object) const;
  /// True while a file is still being written.
  bool is_saving() const { return writes_.use_count() > 1; }
  /// True if a host has returned, and has not been offered all its calls yet.
  bool is_catching_up() const;
  void poll();

 private:
  struct Missed : SharedChange {
    std::int64_t number;
    ObjectName object = object_of(call);
    std::optional<reactor::Instant> refused_since{};
  };
  struct OfHost {
    std::list<Missed> calls;
    std::optional<reactor::Instant> next_try;  ///< none: it has not been tried since its return
    std::optional<reactor::Task<reactor::Unit>> replay;
  };

  reactor::Task<reactor::Unit> replay(HostId host);
  /// True: the host needs this call no more.
  reactor::Task<bool> offer(HostId host, ObjectCalls& there, Missed missed);
  /// True: the call is given up.
  bool note_refusal(const HostId& host, std::int64_t number, const std::string& why);
  void save(const HostId& host);

  reactor::Loop& loop_;
  const actors::ports::Broker& broker_;
  const std::string pki_path_;
  os::DiskQueue* disk_ = nullptr;
  std::string folder_;
  std::map<HostId, OfHost> hosts_;
  std::int64_t numbers_ = 0;
  /// Each write holds a copy. It may outlive us.
  std::shared_ptr<reactor::Unit> writes_ = std::make_shared<reactor::Unit>();
  reactor::Instant look_at_{};
};

/// Gives a change to the backlog of the hosts that lack it, also if the client leaves half way.
struct Remainder {
  Remainder(Backlog& to, std::vector<HostId> all) : backlog(to), hosts(std::move(all)) {}
  Remainder(Remainder&&) = delete;
  ~Remainder() {
    for (const HostId& host : hosts)
      if (change) backlog.add(host, *change);
  }

  Backlog& backlog;
  std::vector<HostId> hosts;
  std::optional<SharedChange> change;  ///< none: no host has it
};

}  // namespace drivers::gateway
