// The ports for one start of the controller. A checker checks its requests. After this object is
// destroyed, the controller gets no more answers, as if its process was killed.
#pragma once

#include <memory>
#include <utility>

#include "actors/controller/controller.h"
#include "tools/sim/experiments/invariant_checker.h"

namespace experiments {

class CheckedPorts : public actors::ports::Hypervisor,
                     public actors::ports::HostWake,
                     public actors::ports::AgentCommands,
                     public actors::ports::Store {
 public:
  CheckedPorts(reactor::Scheduler& loop, actors::Ports to, InvariantChecker& checker)
      : loop_(loop), to_(to), checker_(checker) {}

  /// Another controller has taken over. This one still reaches the hosts, but not Redis. The model
  /// of libvirt has a single client, so it shares the connections of the new controller.
  void isolate() { isolated_ = true; }

  actors::Ports ports() { return {*this, *this, *this, *this, nullptr, to_.definitions}; }

  void open(const actors::HostId& host, const std::string& uri) override {
    if (!isolated_) to_.hypervisor.open(host, uri);
  }
  void close(const actors::HostId& host) override {
    if (!isolated_) to_.hypervisor.close(host);
  }
  void ping(const actors::HostId& host, const std::string& uri,
            actors::ports::Done<bool> done) override {
    to_.hypervisor.ping(host, uri, guard(std::move(done)));
  }
  void ping(const actors::ports::Witness& witness, actors::ports::Done<bool> done) override {
    to_.hypervisor.ping(witness, guard(std::move(done)));
  }
  void look_up(const actors::HostId& host, const actors::VmId& vm,
               actors::ports::Done<actors::ports::DomainStatus> done) override {
    to_.hypervisor.look_up(host, vm, guard(std::move(done)));
  }
  void read_progress(const actors::HostId& source, const actors::VmId& vm,
                     actors::ports::Done<actors::ports::MigrationProgress> done) override {
    to_.hypervisor.read_progress(source, vm, guard(std::move(done)));
  }
  void describe(const actors::HostId& host, const actors::VmId& vm,
                actors::ports::Done<actors::ports::Description> done) override {
    to_.hypervisor.describe(host, vm, guard(std::move(done)));
  }
  void remove_snapshots(const actors::HostId& host, const actors::VmId& vm,
                        const actors::ports::VmSnapshots& saved,
                        actors::ports::Done<reactor::Unit> done) override {
    to_.hypervisor.remove_snapshots(host, vm, saved, guard(std::move(done)));
  }
  void restore_snapshots(const actors::HostId& host, const actors::VmId& vm,
                         const actors::ports::VmSnapshots& saved,
                         actors::ports::Done<reactor::Unit> done) override {
    to_.hypervisor.restore_snapshots(host, vm, saved, guard(std::move(done)));
  }
  void read_files(const actors::HostId& host, const std::vector<std::string>& paths,
                  actors::ports::Done<actors::ports::StateFiles> done) override {
    to_.hypervisor.read_files(host, paths, guard(std::move(done)));
  }
  void write_files(const actors::HostId& host, const actors::ports::StateFiles& files,
                   std::optional<reactor::Duration> as_of,
                   actors::ports::Done<reactor::Unit> done) override {
    to_.hypervisor.write_files(host, files, as_of, guard(std::move(done)));
  }
  void inspect(const actors::ports::InspectCall& call,
               actors::ports::Done<actors::ports::Inspection> done) override {
    to_.hypervisor.inspect(call, guard(std::move(done)));
  }
  void migrate(const actors::ports::MigrateCall& call,
               actors::ports::Done<reactor::Unit> done) override {
    checker_.check_migrate(call);
    to_.hypervisor.migrate(call, guard(std::move(done)));
  }
  void resume_postcopy(const actors::ports::MigrateCall& call,
                       actors::ports::Done<reactor::Unit> done) override {
    to_.hypervisor.resume_postcopy(call, guard(std::move(done)));
  }
  void act(const actors::ports::ActCall& call, actors::ports::Done<reactor::Unit> done) override {
    checker_.check_act(call.host, call.vm, call.act);
    to_.hypervisor.act(call, guard(std::move(done)));
  }
  void start(const actors::HostId& host, const std::string& xml,
             actors::ports::Definition definition,
             actors::ports::Done<reactor::Unit> done) override {
    to_.hypervisor.start(host, xml, definition, guard(std::move(done)));
  }
  void wake(const actors::HostId& host, int way, actors::ports::Done<reactor::Unit> done) override {
    to_.wake.wake(host, way, guard(std::move(done)));
  }
  void power_off(const actors::HostId& host, actors::ports::Done<reactor::Unit> done) override {
    checker_.check_power_off(host);
    to_.wake.power_off(host, guard(std::move(done)));
  }
  void read(const actors::HostId& host, actors::ports::Done<actors::ports::Power> done) override {
    to_.wake.read(host, guard(std::move(done)));
  }
  void identify(const actors::HostId& host,
                actors::ports::Done<actors::ports::BmcIdentity> done) override {
    to_.wake.identify(host, guard(std::move(done)));
  }
  void give(const actors::HostId& host, const actors::ports::AgentCommand& command,
            actors::ports::Done<actors::CommandId> done) override {
    if (isolated_) return refuse(std::move(done));
    checker_.check_agent_command(host, command);
    to_.commands.give(host, command, guard(std::move(done)));
  }
  void append(const actors::ports::JournalFields& entry,
              actors::ports::Done<actors::StreamId> done) override {
    if (isolated_) return refuse(std::move(done));
    to_.store.append(entry, guard(std::move(done)));
  }
  reactor::Instant samples_read_at() const override {
    return isolated_ ? reactor::Instant{} : to_.store.samples_read_at();
  }
  void commit(const actors::ports::Writes& writes,
              actors::ports::Done<reactor::Unit> done) override {
    if (isolated_) return refuse(std::move(done));
    to_.store.commit(writes, guard(std::move(done)));
  }
  void read(actors::ports::Table table, const std::string& key,
            actors::ports::Done<std::optional<std::string>> done) override {
    if (isolated_) return refuse(std::move(done));
    to_.store.read(table, key, guard(std::move(done)));
  }
  void read_info(const actors::HostId& host,
                 actors::ports::Done<actors::ports::HostInfo> done) override {
    if (isolated_) return refuse(std::move(done));
    to_.store.read_info(host, guard(std::move(done)));
  }

 private:
  template <class T>
  actors::ports::Done<T> guard(actors::ports::Done<T> done) {
    return [alive = std::weak_ptr{alive_}, done = std::move(done)](const auto& result) {
      if (!alive.expired()) done(result);
    };
  }

  template <class T>
  void refuse(actors::ports::Done<T> done) {
    loop_.post([done = guard(std::move(done))] {
      done(reactor::Error{reactor::Errc::unreachable, "Redis does not answer"});
    });
  }

  reactor::Scheduler& loop_;
  bool isolated_ = false;
  actors::Ports to_;
  InvariantChecker& checker_;
  std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace experiments
