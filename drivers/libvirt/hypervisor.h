// Implements the port Hypervisor with libvirt 9: connections, checks of VMs,
// migrations.
//
// Nothing here blocks the loop. libvirt's calls run in three separate groups of threads:
// connections (host_connections.h), short calls (control_queue.h) and migrations (migrate_call.h).
// A start runs like a migration, on its own connection.
// Every call ends, whatever the other side does. If the host is gone, keepalives end the call. If
// libvirtd hangs, we shut down the socket. The destructor shuts down all sockets and waits for the
// threads. This takes long only if a thread is in a DNS lookup or a TCP connect. A running
// migration continues without us, because the source's libvirtd controls it.
//
// In mode `postcopy`, this driver also does the switch, as soon as libvirt accepts it. The
// reconciler's tick would be too slow. A process can have only one Hypervisor (event_loop.h).
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/ports/hypervisor.h"
#include "drivers/libvirt/control_queue.h"
#include "drivers/libvirt/domain_calls.h"
#include "drivers/libvirt/host_connections.h"
#include "drivers/libvirt/mapping.h"
#include "drivers/libvirt/migrate_call.h"

namespace drivers::libvirt {

class Hypervisor final : public actors::ports::Hypervisor {
 public:
  /// `listener` must outlive this object. It is called on the loop, never from inside a call to
  /// this object.
  Hypervisor(reactor::Loop& loop, const LibvirtSettings& settings,
             actors::ports::HypervisorListener& listener);
  ~Hypervisor() override;

  void open(const actors::HostId& host, const std::string& uri) override;
  void close(const actors::HostId& host) override;
  void ping(const actors::ports::Witness& witness, actors::ports::Done<bool> done) override;
  void ping(const actors::HostId& host, const std::string& uri,
            actors::ports::Done<bool> done) override;
  void look_up(const actors::HostId& host, const actors::VmId& vm,
               actors::ports::Done<actors::ports::DomainStatus> done) override;
  void read_progress(const actors::HostId& source, const actors::VmId& vm,
                     actors::ports::Done<actors::ports::MigrationProgress> done) override;
  void describe_at_rest(const actors::HostId& host, const actors::VmId& vm,
                        actors::ports::Done<actors::ports::Description> done) override;
  void describe(const actors::HostId& host, const actors::VmId& vm,
                actors::ports::Done<actors::ports::Description> done) override;
  void remove_snapshots(const actors::HostId& host, const actors::VmId& vm,
                        const actors::ports::VmSnapshots& saved,
                        actors::ports::Done<reactor::Unit> done) override;
  void restore_snapshots(const actors::HostId& host, const actors::VmId& vm,
                         const actors::ports::VmSnapshots& saved,
                         actors::ports::Done<reactor::Unit> done) override;
  void read_files(const actors::HostId& host, const std::vector<std::string>& paths,
                  actors::ports::Done<actors::ports::StateFiles> done) override;
  void write_files(const actors::HostId& host, const actors::ports::StateFiles& files,
                   std::optional<reactor::Duration> as_of,
                   actors::ports::Done<reactor::Unit> done) override;
  void inspect(const actors::ports::InspectCall& call,
               actors::ports::Done<actors::ports::Inspection> done) override;
  void migrate(const actors::ports::MigrateCall& call,
               actors::ports::Done<reactor::Unit> done) override;
  void resume_postcopy(const actors::ports::MigrateCall& call,
                       actors::ports::Done<reactor::Unit> done) override;
  void act(const actors::ports::ActCall& wanted, actors::ports::Done<reactor::Unit> done) override;
  void start(const actors::HostId& host, const std::string& xml,
             actors::ports::Definition definition,
             actors::ports::Done<reactor::Unit> done) override;

  /// See HostConnections::reconnect().
  void reconnect(const actors::HostId& host, const std::string& why) {
    peers_.reconnect(host, why);
  }
  /// Why the last attempt to connect failed. Empty: none has failed, or the connection is up.
  std::string why_disconnected(const actors::HostId& host) const { return peers_.why_down(host); }

 private:
  struct Migration {
    actors::ports::MigrateCall call;
    actors::ports::Done<reactor::Unit> done;
    std::shared_ptr<OwnJob> job;
    Owner link = 0;      ///< the source's connection at the start; if it changed, events were lost
    int passes = 0;      ///< passes that have begun, by libvirt's events
    bool asked = false;  ///< the switch was requested, and not refused
    int tries = 0;
  };

  /// A short call (control_queue.h). `vm` is empty if the call is about the whole host.
  template <class T>
  void call(const actors::HostId& host, const actors::VmId& vm, const std::string& what,
            std::optional<reactor::Errc> late, std::function<reactor::Result<T>(const Conn&)> run,
            actors::ports::Done<T> done);
  reactor::Result<Conn> connect_spare(const std::string& uri, Owner owner);
  void call_start(const actors::HostId& host,
                  std::function<reactor::Result<reactor::Unit>(const Conn&)> run,
                  actors::ports::Done<reactor::Unit> done);
  void await_removal(const actors::HostId& host, const actors::VmId& vm, reactor::Duration pause);
  void announce_change_later(const actors::HostId& host, const actors::VmId& vm);
  HostConnectionEvents connection_events();
  void announced(const actors::HostId& host, const Announcement& announcement);
  void on_pass(const actors::HostId& source, const PassBegun& pass);
  void on_connected(const actors::HostId& host);
  bool copied_first(const actors::HostId& source, const actors::VmId& vm) const;
  void ask_who_paused(const actors::HostId& source, const actors::VmId& vm);
  void try_switch(Owner id);
  void switch_tried(Owner id, int tries, const reactor::Result<Switch>& result);
  bool has_room_for(const actors::ports::MigrateCall& call) const;
  /// Returns the key in migrations_. None: the call has failed, and `done` gets the error.
  std::optional<Owner> begin(const actors::ports::MigrateCall& call, MigrateKind kind,
                             actors::ports::Done<reactor::Unit> done);
  void migrated(Owner id, const MigrateEnd& end);
  reactor::Result<reactor::Unit> judge(const Migration& migration, const MigrateEnd& end) const;

  LibvirtSettings settings_;
  actors::ports::HypervisorListener& listener_;
  EventLoop events_;
  Scope scope_;
  Owner last_owner_ = 0;
  std::map<Owner, Migration>
      migrations_;  ///< calls that have not returned, by their sockets' owner
  /// The job of each VM's last migrate call. It is kept for `call_timeout` after the call, so that
  /// a late abort is refused.
  std::map<actors::VmId, std::shared_ptr<OwnJob>> jobs_;
  std::map<actors::HostId, EventReader> readers_;
  std::set<std::pair<actors::HostId, actors::VmId>> awaited_removals_, unannounced_changes_;
  std::set<actors::HostId> refuse_files_;  ///< only prevents repeated lines in the log
  net::Reach reach_;
  HostConnections peers_;
  ControlQueue lane_;
  reactor::ThreadPool migrate_pool_;
};

}  // namespace drivers::libvirt
