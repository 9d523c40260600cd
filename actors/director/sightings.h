// Tracks where VMs are, from libvirt's domain lists, events and answers about single VMs. During a
// migration that nemuri follows, the migration's record handles these reports.
//
// Operators migrate VMs, too. nemuri only watches such a migration, and keeps both hosts awake
// until it ends. It never repairs one: it would know source and target only from what hosts report,
// and a host may lie.
//
// People and tools also pause, save, copy, stop and start VMs. nemuri leaves such a VM alone until
// it runs normally again, and never undoes what they did. If a VM runs on two hosts, nemuri acts
// only if one of its own migrations may be the cause.
//
// If only one host shows somebody else's migration for a long time, the tail reports it.
// kept_moves.h handles the migrations that an earlier controller saved.
#pragma once

#include "actors/director/migrations.h"
#include "actors/director/pool_guard.h"
#include "actors/director/surveys.h"
#include "actors/pool/passing.h"

namespace actors {

class Sightings {
 public:
  Sightings(Stage& stage, const PoolGuard& guard, Vms& vms, Surveys& surveys,
            Migrations& migrations)
      : stage_(stage),
        pool_(stage.pool),
        guard_(guard),
        vms_(vms),
        surveys_(surveys),
        migrations_(migrations) {}

  /// Takes a host's list of domains. Call this only if Links has accepted the connection.
  void take(const input::Linked& event);
  void take(const input::Unlinked& event);
  void take(const input::News& event);
  void take(const input::LookDone& event);
  /// Checks the parts of VMs on a host, if it is time.
  void look_again(Host& host);
  /// Follows a migration of an earlier controller when no host has a complete copy of the VM.
  void adopt(const ports::KeptMove& move, Found found);

 private:
  void place(Host& host, ports::DomainLook look);
  void seek(const VmId& vm, Host& left);
  void vanished(const HostId& here, const ports::DomainLook& look);
  void place_whole(const Host& host, const ports::DomainLook& look);
  void unlisted(Host& host, const std::vector<ports::DomainLook>& domains);
  void note_passing(Host& host, const ports::DomainLook& look);
  bool may_adopt(const VmId& vm, const Ends& ends) const;
  void adopt(const ports::DomainLook& look, const Ends& ends, Found found);
  void note_broken(const Host& host, const VmId& vm);
  void note_second_copies(const Host& whole, const VmId& vm);
  void note_left_over(const Host& whole, const VmId& vm);
  void look_if_whole(const Host& host, const VmId& vm, const Part& part);
  void tell_if_alone(Host& host, const VmId& vm, Part& part);
  void tell_if_broken(const Host& host, const VmId& vm, Part& part);
  void part_gone(const Host& host, const ports::DomainLook& look, const Part& part);
  void say(const Host& host, const VmId& vm, const Part& part, VmState to, const Reason& why);
  Reason why_alone(const Host& host, const VmId& vm, const Part& part) const;
  bool is_alone(const VmId& vm, const Part& part) const;
  bool record_stays(Host& host, Host& known, const ports::DomainLook& look);
  bool found_twice(Host& host, const ports::DomainLook& look);
  void describe(const ports::DomainLook& look);

  Stage& stage_;
  Pool& pool_;
  const PoolGuard& guard_;
  Vms& vms_;
  Surveys& surveys_;
  Migrations& migrations_;
};

}  // namespace actors
