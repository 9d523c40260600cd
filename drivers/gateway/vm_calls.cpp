// The calls about VMs.
#include <libvirt/libvirt.h>

#include <algorithm>
#include <random>

#include "drivers/gateway/call.h"
#include "drivers/xml/domain_xml.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

using reactor::Errc;
using reactor::Error;
using reactor::kNextPoll;

namespace {

constexpr reactor::Duration kStatsTimeout{5'000}, kRefreshTimeout{5'000};
constexpr reactor::Duration kStatsAreLate{2'000}, kStuckVmIsAssumed{60'000};
constexpr reactor::Duration kMigrationEnds{3'600'000};

VmId random_uuid() {
  std::random_device source;
  std::uniform_int_distribution<std::uint64_t> bits;
  return {(bits(source) & ~0xf000ULL) | 0x4000, bits(source) >> 2 | 1ULL << 63};  // version 4
}

// For a moment, the source of a migration has the VM as shut off.
bool shows_no_run(const Message& call, const Message& reply) {
  Decoder in{call.body};
  in.domain();
  return call.procedure == proc::domain_get_xml_desc &&
         (in.number() & (VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_MIGRATABLE)) == 0 &&
         xml::texts_at(Decoder{reply.body}.text(), "domain/@id").empty();
}

}  // namespace

Domain Call::domain() const {
  Decoder in{request_.body};
  if (request_.type == Type::call_with_fds) in.number();
  if (procedure_.object == Object::snapshot) in.text();
  return in.domain();
}

// A read holds nothing, so the VM may move, and its host may go to sleep, while we ask. Then we ask
// again. The source of a migration answers until it has given the VM up.
Call::Reply Call::read_vm(Message call) {
  const Domain wanted = domain();
  bool waits = procedure_.route == Route::snapshot_read || opens_stream(call);
  for (const auto began = now(); now() < began + kMigrationEnds;) {
    const auto vm = broker_.find(wanted.vm);
    if (!vm) co_return no_such_vm(wanted.name);
    const auto uri = broker_.uri_of(vm->host);
    if (vm->migrates || !uri.ok())
      if (auto known = read_without_host(call, *vm)) co_return *std::move(known);
    if (vm->migrates && (waits || !uri.ok())) {
      co_await kNextPoll;
      continue;
    }
    if (!uri.ok())
      co_return failure(VIR_ERR_OPERATION_INVALID,
                        "only the VM's host knows this, but " + uri.error().detail);
    auto reply = co_await ask(vm->host, call);
    const auto after = broker_.find(wanted.vm);
    const bool good =
        reply.ok() && reply.value().ok() && !(vm->migrates && shows_no_run(call, reply.value()));
    if (after && (after->host != vm->host || after->migrates != vm->migrates)) continue;
    if (good) shared_.directory.note_counters(call, reply.value());
    if (good && call.procedure == proc::domain_get_xml_desc)
      co_return Encoder{}
          .text(shared_.directory.translate(Decoder{reply.value().body}.text(), vm->id))
          .reply();
    if (good || (reply.ok() &&
                 (!vm->migrates || fault_in(reply.value()).code == VIR_ERR_NO_DOMAIN_METADATA)))
      co_return std::move(reply).value();
    if (!reply.ok() && peer_.is_read_only())  // a scrape has no time for further attempts
      if (auto known = read_without_host(call, *vm)) co_return *std::move(known);
    if (!vm->migrates && now() > began + kRetryFor) co_return failure(reply.error());
    waits = true;
    co_await wait(kRetryPause);
  }
  co_return failure(VIR_ERR_OPERATION_TIMEOUT,
                    "the VM's migration does not end; see nemuri status");
}

// An exporter ends its whole scrape at the first error. So a client that only reads gets a VM's
// last counters while its host is away. Other clients get the error, which names the cause.
std::optional<Message> Call::read_without_host(const Message& call, const PoolVm& vm) {
  if (auto known = shared_.directory.read(call, vm)) return known;
  const bool host_answers = vm.migrates && broker_.uri_of(vm.host).ok();
  return peer_.is_read_only() && !host_answers ? shared_.directory.last_counters(call)
                                               : std::nullopt;
}

// Builds the call for the statistics of some VMs, which have one host. libvirt waits for each VM
// whose job lock is held, unless the call has the flag NOWAIT. With that flag, it leaves out what
// only this VM's QEMU knows. A healthy VM's lock is often held for a moment, so we set the flag
// only for a host that has a migration, or whose answer was late.
Message Call::stats_call(const std::vector<const PoolVm*>& vms, std::uint32_t groups,
                         std::uint32_t flags) {
  Encoder call;
  call.number(vms.size());
  for (const PoolVm* vm : vms)
    call.domain(shared_.directory.domain_of(*vm));
  const bool has_stuck_vm = now() < shared_.has_stuck_vm_until[vms.front()->host];
  if (has_stuck_vm || std::ranges::any_of(vms, &PoolVm::migrates))
    flags |= VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT;
  return call.number(groups).number(flags).call(request_.procedure);
}

// A host that fails or hangs costs only the figures of its VMs. A host that is late is asked again,
// because one stuck VM may hold up its answer.
Call::Reply Call::read_stats() {
  constexpr std::uint32_t kFilters = 0xff;
  Decoder in{request_.body};
  std::set<VmId> named;
  for (std::uint32_t left = in.number(); left > 0 && in.ok(); --left)
    named.insert(in.domain().vm);
  const std::uint32_t groups = in.number(), flags = in.number();
  std::vector<PoolVm> vms = shared_.directory.select(flags & kFilters);
  std::erase_if(vms, [&](const PoolVm& vm) { return !named.empty() && !named.contains(vm.id); });
  std::map<HostId, std::vector<const PoolVm*>> by_host;
  for (const PoolVm& vm : vms)
    by_host[vm.host].push_back(&vm);
  std::list<Exchange> asked;
  std::set<HostId> awaited;
  for (const auto& [host, its] : by_host) {
    asked.emplace_back(peer_.link_to(host), stats_call(its, groups, flags & ~kFilters));
    awaited.insert(host);
  }
  std::map<HostId, Message> replies;
  const reactor::Instant began = now();
  for (bool asked_again = false;;) {
    for (Exchange& one : asked) {
      if (!one.is_ready() || awaited.erase(one.link().host()) == 0) continue;
      if (auto reply = one.take(); reply.ok() && reply.value().ok())
        replies[one.link().host()] = std::move(reply).value();
    }
    if (awaited.empty() || now() >= began + kStatsTimeout) break;
    if (!asked_again && now() >= began + kStatsAreLate) {
      asked_again = true;
      for (const HostId& host : awaited) {
        shared_.has_stuck_vm_until[host] = now() + kStuckVmIsAssumed;
        asked.emplace_back(peer_.link_to(host),
                           stats_call(by_host.at(host), groups, flags & ~kFilters));
      }
    }
    co_await kNextPoll;
  }
  co_return shared_.directory.join_stats(vms, replies,
                                         groups == 0 || (groups & VIR_DOMAIN_STATS_STATE) != 0);
}

// During a migration, the core ends the VM while the claim waits. The host then has nothing left to
// destroy, but the client has got what it asked for.
Call::Reply Call::destroy_vm() {
  const auto before = broker_.find(domain().vm);
  Message reply = co_await change_vm();
  const auto after = broker_.find(domain().vm);
  const bool has_ended = before && before->active && (!after || !after->active);
  if (reply.ok() || !has_ended) co_return reply;
  outcome_.reset();
  co_return Encoder{}.reply();
}

// The client's next call must see this change, so the core reads the VM before we reply.
Call::Reply Call::change_vm() {
  if (procedure_.object == Object::running_vm)
    if (const auto vm = broker_.find(domain().vm);
        vm && !vm->active && !broker_.uri_of(vm->host).ok())
      co_return failure(VIR_ERR_OPERATION_INVALID, "domain is not running");
  if (procedure_.route == Route::disk_change) restore_screens_of_device();
  const auto claim = procedure_.route == Route::define ? claim_for_definition() : claim_for_vm();
  if (!claim.ok()) co_return failure(claim.error());
  const auto grant = co_await acquire(claim.value());
  if (!grant.ok()) co_return failure(grant.error());
  const HostId host = grant.value().host;
  if (procedure_.route == Route::guest_command) co_return co_await forward(host);
  if (procedure_.route != Route::vm_change && procedure_.route != Route::destroy)
    co_await refresh_volumes(host);
  Message reply = co_await forward(host);
  const auto refresh = broker_.refresh(host, grant.value().vm);
  for (const auto end = now() + kRefreshTimeout; !broker_.is_done(refresh) && now() < end;)
    co_await kNextPoll;
  if (reply.ok() &&
      (procedure_.route == Route::define || request_.procedure == proc::domain_create_with_flags))
    reply = Encoder{}.domain(shared_.directory.translate(Decoder{reply.body}.domain())).reply();
  co_return reply;
}

reactor::Result<actors::ports::Claim> Call::claim_for_vm() {
  if (request_.procedure == proc::domain_rename) {
    Decoder in{request_.body};
    in.domain();
    if (std::ranges::count(broker_.vms(), in.optional_text(), &PoolVm::name) > 0)
      return Error{Errc::refused, "the pool already has a VM with this name"};
  }
  if (procedure_.route == Route::guest_command) return Claim{Claim::Kind::guest, domain().vm};
  if (procedure_.route == Route::destroy) return Claim{Claim::Kind::destroy, domain().vm};
  return Claim{procedure_.route == Route::start ? Claim::Kind::start : Claim::Kind::vm,
               domain().vm};
}

// We choose a missing UUID, because the core knows a VM only by that. virt-install puts kernels and
// the ISO of cloud-init into a local folder, so its VM must begin on that host.
reactor::Result<actors::ports::Claim> Call::claim_for_definition() {
  Decoder in{request_.body};
  const std::string given = in.text();
  if (const auto why = xml::why_no_domain(given))
    return Error{Errc::refused, "this is no XML of a domain: " + *why};
  const std::string definition = xml::with_own_screens(xml::with_uuid(given, random_uuid().text()));
  const auto facts = xml::summary_of(definition);
  if (!facts || facts->needs.vm == VmId{})
    return Error{Errc::refused, "the domain's UUID is not valid"};
  if (const auto fault = label_fault(facts->needs))
    return Error{Errc::refused, "the VM has " + *fault};
  request_.body = Encoder{}.text(definition).raw(in.rest()).take();
  Claim out{request_.procedure == proc::domain_create_xml ? Claim::Kind::start : Claim::Kind::vm,
            {},
            facts};
  std::vector<std::string> files = facts->state_files;  // virt-clone copies the UEFI variables
  std::ranges::transform(facts->resources, std::back_inserter(files), &actors::ports::Resource::id);
  for (const std::string& file : files) {
    if (const auto volume = place_of(file))
      out.files[volume->path] = volume->host;
    else if (file.starts_with("/var/lib/libvirt/boot/virtinst-"))
      out.files[file] = {};
  }
  return out;
}

}  // namespace drivers::gateway
