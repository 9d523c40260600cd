// Asks all hosts for the copies of a VM, or of all VMs of a host, and judges them. Changes nothing.
#pragma once

#include <list>

#include "actors/controller/controller.h"
#include "tools/daemon/recover/definitions.h"

namespace recover {

/// What `nemuri recover` works with.
struct Tools {
  reactor::Scheduler& loop;
  actors::Controller& controller;
  actors::Ports ports;
  Definitions& definitions;
  const actors::Pool& pool() const { return controller.reconciler().pool(); }
};

struct Question {
  std::optional<HostId> host{};  ///< none: the question is about `vm`
  VmId vm{};
  Options options{};
  std::map<VmId, HostId> rooms{};  ///< the hosts that an earlier look has chosen
};

struct Case {
  VmId vm;
  VmFacts facts{};
  std::map<HostId, Definition> definitions{};  ///< the empty host has the one that nemuri keeps
  Verdict verdict{};
};

struct Findings {
  std::optional<HostId> host{};
  HostVerdict life{};  ///< only with a host
  std::vector<Case> cases{};
  bool declares_dead = false;  ///< the first step, before those of the VMs
};

/// Finds the host or VM with this name or UUID. Errors: refused.
reactor::Result<Question> question_about(const Tools& tools, const std::string& name,
                                         const Options& options);
/// `dead`: a host that is about to be declared dead.
Work work_on(const actors::Pool& pool, const VmId& vm, const std::optional<HostId>& dead);

class FactCollector {
 public:
  using Done = std::function<void(Findings)>;
  explicit FactCollector(const Tools& tools) : tools_(tools) {}

  /// `done` runs once, and never from inside this call.
  void look(Question question, Done done);

 private:
  struct Look {
    Question question;
    Done done;
    Findings findings{};
    std::vector<std::pair<std::size_t, HostId>> left{};  ///< case and host; the next is last
  };
  using At = std::list<Look>::iterator;

  void begin(At look);
  void ask_next(At look);
  void take(At look, Case& one, const HostId& host, const actors::ports::DomainStatus& status);
  void finish(At look);

  const Tools& tools_;
  std::list<Look> looks_;
};

// These are in facts.cpp.
HostFacts host_facts(const Tools& tools, const HostId& id,
                     std::optional<actors::ports::Power> power);
/// Adds what the controller knows to what the hosts have answered, and judges each VM.
void judge_all(const Tools& tools, const Question& question, Findings& findings);

}  // namespace recover
