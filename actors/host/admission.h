// Admission of one host: which VMs may move to it, in the order they asked. Only the move of an
// operator or of an overload goes before others that wait.
//
// on() does no I/O. It returns which requests were granted, queued or refused.
// Source: design.md §1 (admission, tickets, promises), §8 (invariant 2); paper §III-C.
#pragma once

#include "actors/base/reason.h"
#include "actors/memory/ledger.h"
#include "actors/settings.h"

namespace actors {

/// What the policy allows on a host.
struct AdmissionLimits {
  std::int64_t tickets = 1;           ///< how many VMs may move to the host at a time
  std::int64_t queue_limit = 0;       ///< requests that may wait
  Load max{};                         ///< CPU and memory for all VMs together
  std::optional<std::int64_t> vms{};  ///< at most so many VMs; none: any number
  Duration ticket_timeout{};          ///< time to start the migration; runs while the host is awake
  std::optional<ports::MemoryLayout> layout{};

  /// The ledger of this host without any VM.
  MemoryLedger empty_ledger() const { return {max.memory, layout}; }
  static void fields(auto& archive, auto& self) {
    archive("tickets", self.tickets)("queue_limit", self.queue_limit);
    archive("max_cpu", self.max.cpu)("max_memory", self.max.memory)("vms", self.vms);
    archive("ticket_timeout_ms", self.ticket_timeout)("layout", self.layout);
  }
};

/// In an exchange, a quiet VM may come to an overloaded host, because a busier one leaves for it.
AdmissionLimits limits_for(Motive motive, AdmissionLimits limits);

// Events, all of one host.

/// A VM that arrived, but was not measured for a full window yet.
struct Newcomer {
  VmId vm;
  Mcores measured;    ///< its share of `Measured::used`
  bool full = false;  ///< the host's window now contains no time before the VM came
};
struct Measured {
  std::optional<Load> used{};  ///< average CPU, and Pool::memory_of(); none: not known yet
  std::int64_t vms = 0;        ///< number of VMs on the host
  std::vector<Newcomer> newcomers{};
  bool awake = false;               ///< a ticket expires only while the host is awake
  bool usable = false;              ///< awake or may be woken: not unreachable, not faulty
  std::optional<Reason> refuses{};  ///< why the host accepts no VMs now; none: it does
  Bindings bindings{};              ///< of the VMs in `used`
};
struct Asked {
  VmId vm;
  Load need;  ///< its average CPU, and its memory by Pool::memory_of()
  Motive motive = Motive::idle;
  std::optional<ports::Binding> binding{};
};
struct FoundComing {  ///< the VM already migrates to this host; it has no ticket
  VmId vm;
  Load need;
  std::optional<ports::Binding> binding{};
};
struct Withdrawn {  ///< the VM does not come, or has left again
  VmId vm;
};
struct Deferred {  ///< a ticket does not expire while its VM waits for a migration slot
  VmId vm;
  bool waits = true;
};
struct Starting {  ///< sent before the migration starts; if refused, it must not start
  VmId vm;
};
struct Ended {
  VmId vm;
  bool arrived = false;  ///< true: the VM now runs on this host
};
using AdmissionEvent =
    std::variant<Measured, Asked, FoundComing, Withdrawn, Deferred, Starting, Ended>;

/// A request holds a ticket while it is `granted` or `moving`. It holds a reservation in these two
/// states and while it is `settling`.
enum class RequestState { asked, queued, granted, moving, settling, closed };
constexpr auto names(RequestState) {
  return std::array{"asked"sv, "queued"sv, "granted"sv, "moving"sv, "settling"sv, "closed"sv};
}

struct RequestChanged {  ///< `from` == `to`: refused, and nothing changed
  VmId vm;
  RequestState from, to;
  Reason reason;
  friend bool operator==(const RequestChanged&, const RequestChanged&) = default;
};
using AdmissionChanges = std::vector<RequestChanged>;

class Admission {
 public:
  Admission() = default;
  explicit Admission(HostId host) : host_(std::move(host)) {}

  AdmissionChanges on(reactor::Instant now, const AdmissionLimits& limits,
                      const AdmissionEvent& event);

  /// Why a VM with this need does not fit now; none: it fits. Ignores tickets. For policies.
  std::optional<Reason> misfit(const AdmissionLimits& limits, const Load& need,
                               const Bindings& bindings = {}) const;
  /// True if the host has as many VMs as it may have.
  bool is_taken(const AdmissionLimits& limits) const {
    return limits.vms && vms_ + tickets_out() >= *limits.vms;
  }
  /// Like misfit(), but first checks whether the host accepts any VM now.
  std::optional<Reason> refusal(const AdmissionLimits& limits, const Load& need,
                                const Bindings& bindings = {}) const;
  /// When the next ticket expires; none: no ticket has a deadline now.
  std::optional<reactor::Instant> due() const;
  std::int64_t tickets_out() const;
  std::int64_t waiting() const { return count(RequestState::queued); }
  Load promised() const;
  /// Books the memory of the VMs that have a ticket.
  void book_tickets(MemoryLedger& ledger) const;
  /// What the VMs in the queue need.
  Load queued() const;
  std::optional<RequestState> state_of(const VmId& vm) const;
  /// The place of the VM's request in the order of service.
  std::size_t place_of(const VmId& vm) const;
  /// The VMs whose requests are in this state, in the order of service.
  std::vector<VmId> vms_in(RequestState state) const;
  /// VMs that arrived, but were not measured for a full window yet.
  std::vector<VmId> newcomers() const { return vms_in(RequestState::settling); }

  static void fields(auto& archive, auto& self) {
    archive("host", self.host_)("used_cpu", self.used_cpu_)("used_memory", self.used_memory_);
    archive("vms", self.vms_)("bindings", self.bindings_);
    archive("awake", self.awake_)("usable", self.usable_)("refuses", self.refuses_);
    archive("requests", self.requests_);
  }

 private:
  struct Request {
    VmId vm;
    Mcores cpu;       ///< CPU reserved for the VM
    Mcores measured;  ///< the part of it that used_cpu_ already contains
    Kib memory;
    std::optional<ports::Binding> binding;
    Motive motive = Motive::idle;
    RequestState state = RequestState::asked;
    std::optional<reactor::Instant> expires_at{};  ///< set once the host is awake
    bool deferred = false;
    static void fields(auto& archive, auto& self) {
      archive("vm", self.vm)("cpu", self.cpu)("measured", self.measured)("memory", self.memory);
      archive("binding", self.binding)("motive", self.motive);
      archive("state", self.state)("expires_at", self.expires_at)("deferred", self.deferred);
    }
  };

  struct Context {  ///< the data of one call of on()
    reactor::Instant now;
    const AdmissionLimits& limits;
    AdmissionChanges out{};
  };

  void take(const Measured& event, Context& context);
  void take(const Asked& event, Context& context);
  void take(const FoundComing& event, Context& context);
  void take(const Withdrawn& event, Context& context);
  void take(const Deferred& event, Context& context);
  void take(const Starting& event, Context& context);
  void take(const Ended& event, Context& context);
  static void change(Request& request, RequestState to, Reason reason, Context& context);
  struct Tickets {
    std::int64_t in_use, limit;
  };
  Tickets tickets(const AdmissionLimits& limits) const;
  void expire(Context& context);
  void serve(Context& context);
  void answer(Request& request, Context& context);
  void grant(Request& request, Context& context);
  void enqueue(Request& request, Context& context);
  Reason why(ReasonCode code, std::vector<std::int64_t> values = {}) const;
  std::optional<Reason> why_closed() const;
  std::int64_t count(RequestState state) const;
  Request* find(const VmId& vm);

  HostId host_;
  std::optional<Mcores> used_cpu_;  ///< none: not known yet
  Kib used_memory_;
  std::vector<ports::Binding> bindings_;  ///< of the VMs in `used_memory_`
  std::int64_t vms_ = 0;
  bool awake_ = false, usable_ = false;
  std::optional<Reason> refuses_;
  std::vector<Request> requests_;  ///< in the order of service; tickets are counted from it
};

}  // namespace actors
