#include "actors/host/admission.h"

#include <algorithm>
#include <utility>

#include "reactor/invariant.h"

namespace actors {

using enum RequestState;
using enum ReasonCode;

namespace {

bool promises(RequestState state) {
  return state == granted || state == moving || state == settling;
}

}  // namespace

AdmissionLimits limits_for(Motive motive, AdmissionLimits limits) {
  if (motive == Motive::exchange) limits.max.cpu = {INT64_MAX};
  return limits;
}

AdmissionChanges Admission::on(reactor::Instant now, const AdmissionLimits& limits,
                               const AdmissionEvent& event) {
  Context context{now, limits};
  std::visit([&](const auto& known) { take(known, context); }, event);
  expire(context);
  serve(context);
  std::erase_if(requests_, [](const Request& request) { return request.state == closed; });
  return std::move(context.out);
}

void Admission::take(const Measured& event, Context& context) {
  used_cpu_ = event.used ? std::optional{event.used->cpu} : std::nullopt;
  if (event.used) {
    used_memory_ = event.used->memory;
    bindings_.clear();
    for (const ports::Binding* binding : event.bindings)
      bindings_.push_back(*binding);
  }
  vms_ = event.vms;
  awake_ = event.awake;
  usable_ = event.usable;
  refuses_ = event.refuses;
  for (const Newcomer& newcomer : event.newcomers) {
    Request* request = find(newcomer.vm);
    if (!request || request->state != settling) continue;
    request->measured = newcomer.measured;
    if (newcomer.full) change(*request, closed, why(window_full), context);
  }
}

// An urgent request goes before the first one that waits and is not urgent. If a VM asks again, its
// first request stays and gets the answer.
void Admission::take(const Asked& event, Context&) {
  if (find(event.vm)) return;
  const auto gives_way = [&](const Request& other) {
    return is_urgent(event.motive) && other.state == RequestState::queued &&
           !is_urgent(other.motive);
  };
  requests_.insert(
      std::ranges::find_if(requests_, gives_way),
      {event.vm, event.need.cpu, {}, event.need.memory, event.binding, event.motive, asked});
}

void Admission::take(const FoundComing& event, Context&) {
  std::erase_if(requests_, [&](const Request& request) { return request.vm == event.vm; });
  requests_.push_back(
      {event.vm, event.need.cpu, {}, event.need.memory, event.binding, Motive::found, moving});
}

// A running migration continues. Ended gives its ticket back.
void Admission::take(const Withdrawn& event, Context& context) {
  Request* request = find(event.vm);
  if (request && request->state != moving) change(*request, closed, why(withdrawn), context);
}

void Admission::take(const Deferred& event, Context&) {
  Request* request = find(event.vm);
  if (!request) return;
  request->deferred = event.waits;
  request->expires_at.reset();
}

void Admission::take(const Starting& event, Context& context) {
  Request* request = find(event.vm);
  const RequestState state = request ? request->state : closed;
  if (state == granted) return change(*request, moving, why(migration_started), context);
  context.out.push_back({event.vm, state, state, why(no_ticket)});  // it may have expired by now
}

void Admission::take(const Ended& event, Context& context) {
  Request* request = find(event.vm);
  if (!request || request->state != moving) return;
  if (!event.arrived) return change(*request, closed, why(not_arrived), context);
  used_memory_ = used_memory_ + request->memory;  // until the next Measured, which includes it
  if (request->binding) bindings_.push_back(*request->binding);
  ++vms_;
  change(*request, settling, why(arrived), context);
}

void Admission::change(Request& request, RequestState to, Reason reason, Context& context) {
  INVARIANT(request.state != closed && request.state != to);
  context.out.push_back({request.vm, request.state, to, std::move(reason)});
  request.state = to;  // the only place that sets it
}

void Admission::expire(Context& context) {
  for (Request& request : requests_) {
    if (request.state != granted) continue;
    if (auto reason = why_closed()) {
      change(request, closed, *std::move(reason), context);
    } else if (!request.expires_at) {
      if (awake_ && !request.deferred)
        request.expires_at = context.now + context.limits.ticket_timeout;
    } else if (context.now >= *request.expires_at) {
      change(request, closed, why(ticket_expired, {context.limits.ticket_timeout.count()}),
             context);
    }
  }
}

// Nobody knows on which NUMA node the memory of an arriving VM will be, until the host has measured
// it. So while a VM that is bound to nodes wants to come, all VMs come one by one.
Admission::Tickets Admission::tickets(const AdmissionLimits& limits) const {
  const auto needs_nodes = [](const Request& request) {
    return request.state != closed && request.binding && request.binding->names_nodes();
  };
  if (std::ranges::any_of(requests_, needs_nodes) && limits.layout &&
      limits.layout->has_several_nodes())
    return {tickets_out() + count(settling), 1};
  return {tickets_out(), limits.tickets};
}

// Answers the requests in their order. A VM that does not fit leaves the queue, so that it blocks
// no other.
void Admission::serve(Context& context) {
  if (requests_.empty()) return;
  const auto has_free_ticket = [&] {
    const Tickets all = tickets(context.limits);
    return all.in_use < all.limit;
  };
  bool is_free = has_free_ticket();
  const bool refuses_all = why_closed().has_value();
  for (Request& request : requests_) {
    const bool turn_has_come = request.state == RequestState::queued && (is_free || refuses_all);
    if (request.state != asked && !turn_has_come) continue;
    answer(request, context);
    if (request.state != RequestState::queued) is_free = has_free_ticket();
  }
}

void Admission::answer(Request& request, Context& context) {
  if (auto reason = refusal(limits_for(request.motive, context.limits),
                            {request.cpu, request.memory}, bindings_of(request.binding)))
    return change(request, closed, *std::move(reason), context);
  if (const Tickets all = tickets(context.limits); all.in_use < all.limit)
    return grant(request, context);
  enqueue(request, context);
}

void Admission::grant(Request& request, Context& context) {
  if (awake_) request.expires_at = context.now + context.limits.ticket_timeout;
  Reason reason = why(ticket_granted, {request.cpu.count, request.memory.count, tickets_out() + 1,
                                       context.limits.tickets});
  reason.clears_at = request.expires_at;
  change(request, granted, std::move(reason), context);
}

void Admission::enqueue(Request& request, Context& context) {
  if (waiting() >= context.limits.queue_limit)
    return change(request, closed, why(queue_full, {waiting(), context.limits.queue_limit}),
                  context);
  const std::int64_t ahead =
      std::ranges::count(requests_.data(), &request, RequestState::queued, &Request::state);
  const Tickets all = tickets(context.limits);
  Reason reason = why(tickets_in_use, {all.in_use, all.limit, ahead + 1});
  if (const std::int64_t passed = waiting() - ahead; passed > 0) reason.values.push_back(passed);
  change(request, RequestState::queued, std::move(reason), context);
}

std::optional<Reason> Admission::refusal(const AdmissionLimits& limits, const Load& need,
                                         const Bindings& bindings) const {
  const auto reason = why_closed();
  return reason ? reason : misfit(limits, need, bindings);
}

// An empty host takes any VM whose memory fits. Otherwise a VM that needs a host for itself would
// fit nowhere.
std::optional<Reason> Admission::misfit(const AdmissionLimits& limits, const Load& need,
                                        const Bindings& bindings) const {
  const Load promise = promised();
  const Load& max = limits.max;
  const std::int64_t vms = vms_ + tickets_out();
  if (is_taken(limits)) return why(host_taken, {vms, *limits.vms});
  if (!used_cpu_) return why(no_window);
  if (vms > 0 && *used_cpu_ + promise.cpu + need.cpu > max.cpu)
    return why(cpu_does_not_fit,
               {used_cpu_->count, promise.cpu.count, need.cpu.count, max.cpu.count});
  MemoryLedger ledger = limits.empty_ledger();
  ledger.book(used_memory_);
  for (const ports::Binding& binding : bindings_)
    ledger.book({}, {&binding});
  book_tickets(ledger);
  if (!ledger.fits(need.memory))
    return why(memory_does_not_fit,
               {used_memory_.count, promise.memory.count, need.memory.count, max.memory.count});
  if (bindings.empty()) return std::nullopt;
  auto reason = ledger.why_not_bound(bindings);
  if (reason) reason->about = host_.text;
  return reason;
}

void Admission::book_tickets(MemoryLedger& ledger) const {
  for (const Request& request : requests_)
    if (request.state == granted || request.state == moving)
      ledger.book(request.memory, bindings_of(request.binding));
}

// The memory of a settling VM is already in the host's use, and so is its measured CPU. Here only
// the CPU reserved beyond that counts, so that each VM counts once, with the larger value.
Load Admission::promised() const {
  Load sum;
  for (const Request& request : requests_) {
    if (!promises(request.state)) continue;
    sum.cpu.count += std::max(request.cpu.count - request.measured.count, std::int64_t{0});
    if (request.state != settling) sum.memory = sum.memory + request.memory;
  }
  INVARIANT(sum.cpu.count >= 0 && sum.memory.count >= 0);
  return sum;
}

Load Admission::queued() const {
  Load sum;
  for (const Request& request : requests_)
    if (request.state == RequestState::queued) sum = sum + Load{request.cpu, request.memory};
  return sum;
}

// Why admission refuses all VMs whose migration has not started. None: it is open.
std::optional<Reason> Admission::why_closed() const {
  return usable_ ? refuses_ : why(host_unusable);
}

Reason Admission::why(ReasonCode code, std::vector<std::int64_t> values) const {
  return {.code = code, .values = std::move(values), .about = host_.text};
}

std::int64_t Admission::count(RequestState state) const {
  return std::ranges::count(requests_, state, &Request::state);
}

std::int64_t Admission::tickets_out() const {
  return count(granted) + count(moving);
}

std::optional<reactor::Instant> Admission::due() const {
  std::optional<reactor::Instant> out;
  for (const Request& request : requests_)
    if (request.state == granted && request.expires_at)
      out = out ? std::min(*out, *request.expires_at) : *request.expires_at;
  return out;
}

std::optional<RequestState> Admission::state_of(const VmId& vm) const {
  const auto found = std::ranges::find(requests_, vm, &Request::vm);
  return found == requests_.end() ? std::nullopt : std::optional{found->state};
}

std::size_t Admission::place_of(const VmId& vm) const {
  return static_cast<std::size_t>(std::ranges::find(requests_, vm, &Request::vm) -
                                  requests_.begin());
}

std::vector<VmId> Admission::vms_in(RequestState state) const {
  std::vector<VmId> out;
  for (const Request& request : requests_)
    if (request.state == state) out.push_back(request.vm);
  return out;
}

Admission::Request* Admission::find(const VmId& vm) {
  const auto found = std::ranges::find(requests_, vm, &Request::vm);
  return found == requests_.end() || found->state == closed ? nullptr : &*found;
}

}  // namespace actors
