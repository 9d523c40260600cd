#include "drivers/gateway/call.h"

#include <libvirt/libvirt.h>

namespace drivers::gateway {

using reactor::Errc;
using reactor::Error;
using reactor::kNextPoll;
using reactor::Unit;

namespace {

constexpr reactor::Duration kControllerStarts{60'000}, kHostsSubscribe{2'000};

// A client asks for the features of a migration before it begins. It gets our advice only if they
// seem to be there.
Message about_connection(const Message& call, Peer& peer) {
  constexpr std::uint32_t kLastKnownFeature = 16;
  Decoder in{call.body};
  Encoder out;
  if (call.procedure == proc::auth_list) out.number(1).number(0);  // one method: none
  if (call.procedure == proc::connect_supports_feature) {
    peer.uses_libvirt_library = true;  // that library asks this whenever it opens a connection
    out.number(in.number() <= kLastKnownFeature ? 1 : 0);
  }
  if (call.procedure == proc::connect_get_uri) out.text("qemu:///system");
  if (call.procedure == proc::connect_is_secure) out.number(1);
  if (call.procedure != proc::connect_open) return out.reply();
  if (const std::string name = in.optional_text();
      !name.empty() && !name.starts_with("qemu:///system"))
    return failure(VIR_ERR_NO_CONNECT, "this socket serves only qemu:///system; see nemuri uri");
  if ((in.number() & VIR_CONNECT_RO) != 0) peer.make_read_only();
  return out.reply();
}

// The socket can answer this call without a host, so it must refuse it as a host would.
bool asks_for_secrets(const Message& call) {
  constexpr std::uint32_t kWithSecrets = VIR_DOMAIN_XML_SECURE | VIR_DOMAIN_XML_MIGRATABLE;
  Decoder in{call.body};
  in.domain();
  return call.procedure == proc::domain_get_xml_desc && (in.number() & kWithSecrets) != 0;
}

const char* advice_for(Route route) {
  if (route == Route::migration)
    return "this address is the whole pool; to move a VM, type `nemuri migrate VM [HOST]`";
  if (route == Route::saved_memory)
    return "the pool starts no VM from saved memory, because old memory destroys the disks; shut "
           "the VM down instead, or type `nemuri inhibit VM`, and use virsh on its host";
  return "this call is for a single host, but this address is the whole pool; type `nemuri wake "
         "HOST`, and use virsh on that host";
}

}  // namespace

Call::Call(Peer& peer, Events& events, Message request)
    : peer_(peer), events_(events), request_(std::move(request)) {}

// Half a list would make Terraform create the other half again.
bool Call::is_early() const {
  return procedure_.route != Route::connection && !broker_.is_ready();
}

Call::Step Call::run() {
  for (const auto end = now() + kControllerStarts; is_early() && now() < end;)
    co_await kNextPoll;
  Message reply;
  if (is_early())
    reply = failure(VIR_ERR_OPERATION_FAILED,
                    "the controller does not know its VMs yet; see nemuri status");
  else if (peer_.is_read_only() &&
           (changes_something(procedure_.route) || asks_for_secrets(request_)))
    reply = failure(VIR_ERR_OPERATION_DENIED, "this connection is read-only");
  else
    reply = co_await answer();
  if (reply.ok() && opens_stream(request_) && exchange_) stream_ = Stream::open;
  if (stream_ == Stream::none || procedure_.route != Route::volume_change)
    release();  // agents see a console
  reply.type = screen_.get() < 0 ? Type::reply : Type::reply_with_fds;
  reply = as_reply(std::move(reply));
  if (screen_.get() < 0) peer_.send(reply);
  while (screen_.get() >= 0 && !peer_.send_with_fd(reply, screen_.get()))
    co_await kNextPoll;
  if (stream_ == Stream::open) co_await relay_stream();
  co_return Unit{};
}

Call::Reply Call::answer() {
  using enum Route;
  switch (procedure_.route) {
    case stats: return read_stats();
    case definition_read: return read_definition();
    case vm_read:
    case snapshot_read: return read_vm(request_);
    case vm_change:
    case guest_command:
    case disk_change:
    case start:
    case define: return change_vm();
    case destroy: return destroy_vm();
    case graphics: return open_graphics();
    case host_read:
    case volume_lookup:
    case volume_read: return read_host(request_);
    case uuid_lookup: return find_by_uuid();
    case volume_change: return change_volume();
    case shared_define:
    case shared_change: return change_all_hosts();
    case subscribe: return this->subscribe();
    case connection:
    case list:
    case unsubscribe:
    case migration:
    case saved_memory:
    case one_host: break;
  }
  return answer_alone();
}

Call::Reply Call::answer_alone() {
  if (procedure_.route == Route::connection) co_return about_connection(request_, peer_);
  if (procedure_.route == Route::list) co_return shared_.directory.list(request_);
  if (procedure_.route != Route::unsubscribe)
    co_return failure(VIR_ERR_OPERATION_UNSUPPORTED, advice_for(procedure_.route));
  events_.unsubscribe(Decoder{request_.body}.number());
  co_return Encoder{}.reply();
}

Call::Reply Call::subscribe() {
  const auto id = events_.subscribe(request_);
  if (!id) co_return failure(VIR_ERR_OPERATION_FAILED, "this client has too many event callbacks");
  for (const auto end = now() + kHostsSubscribe; !events_.is_in_place(*id) && now() < end;)
    co_await kNextPoll;
  co_return Encoder{}.number(*id).reply();
}

Message Call::as_reply(Message message) const {
  message.program = request_.program;
  message.procedure = request_.procedure;
  message.serial = request_.serial;
  return message;
}

void Call::write(Message message) {
  if (stream_ != Stream::none) exchange_->send(std::move(message));
}

Call::Step Call::relay_stream() {
  for (Status status = Status::more; status == Status::more;) {
    while (!exchange_->is_ready())
      co_await kNextPoll;
    auto taken = exchange_->take();
    const bool is_lost = !taken.ok();
    Message next = is_lost ? failure(taken.error()) : std::move(taken).value();
    if (is_lost) next.type = Type::stream;
    status = next.status;
    if (next.body.empty()) {
      stream_ = Stream::drained;
      release();
    }
    peer_.send(as_reply(std::move(next)));
  }
  if (request_.procedure == proc::storage_vol_upload)
    ++shared_.volume_changes;  // its format may be new
  co_return Unit{};
}

reactor::Task<reactor::Result<actors::ports::Grant>> Call::acquire(Claim claim) {
  if (peer_.role() == ClientRole::monitor)
    co_return Error{Errc::refused,
                    "only a host that sleeps knows this, and the read-only socket wakes no host"};
  claim.who = peer_.who();
  ticket_ = broker_.claim(std::move(claim));
  for (;;) {
    if (auto result = broker_.poll(*ticket_)) co_return *std::move(result);
    co_await kNextPoll;
  }
}

void Call::release() {
  if (ticket_) broker_.release(*std::exchange(ticket_, std::nullopt), outcome_);
}

// A call such as a block copy may take hours. It ends early only with its host.
Call::Attempt Call::ask(HostId host, Message call, std::optional<reactor::Duration> limit) {
  events_.listen_to(host);
  exchange_.emplace(peer_.link_to(host), std::move(call));
  const reactor::Instant end = limit ? now() + *limit : reactor::Instant::max();
  while (!exchange_->is_ready() && now() < end)
    co_await kNextPoll;
  co_return exchange_->take();
}

// A refresh of volumes may have taken long, so we check the claim again.
Call::Reply Call::forward(HostId host) {
  if (const auto grant = broker_.poll(*ticket_); grant && !grant->ok())
    co_return failure(grant->error());
  outcome_ = Error{Errc::outcome_unknown, "the libvirt client has left"};
  auto reply = co_await ask_by_name(host, request_);
  if (!reply.ok()) {
    outcome_ = reply.error();
    co_return failure(reply.error());
  }
  outcome_.reset();
  if (!reply.value().ok()) outcome_ = Error{Errc::refused, fault_in(reply.value()).text};
  co_return std::move(reply).value();
}

Call::Step Call::wait(reactor::Duration time) {
  for (const auto end = now() + time; now() < end;)
    co_await kNextPoll;
  co_return Unit{};
}

}  // namespace drivers::gateway
