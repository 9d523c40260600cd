#include "drivers/libvirt/connection.h"

#include <fmt/format.h>
#include <libvirt/virterror.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "actors/base/text.h"
#include "drivers/libvirt/mapping.h"
#include "drivers/net/reach.h"

namespace drivers::libvirt {

using actors::VmId;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

/// The data of a callback. libvirt keeps one for each registration.
struct Ear {
  Scope& scope;
  Hear hear;

  static void free(void* ear) { delete static_cast<Ear*>(ear); }
  // Usually runs on the loop, but any thread that reads the socket can report a close.
  static void tell(void* opaque, Announcement announcement) {
    const auto* ear = static_cast<Ear*>(opaque);
    ear->scope.post(
        [hear = ear->hear, announcement = std::move(announcement)] { hear(announcement); });
  }
};

namespace {

int on_lifecycle(virConnectPtr, virDomainPtr domain, int event, int detail, void* opaque) {
  Ear::tell(opaque, LifecycleEvent{id_of(domain), event, detail});
  return 0;
}

void on_pass(virConnectPtr, virDomainPtr domain, int pass, void* opaque) {
  Ear::tell(opaque, PassBegun{id_of(domain), pass});
}

// Reports a metadata change as a changed definition, because the metadata holds the VM's labels.
void on_metadata(virConnectPtr conn, virDomainPtr domain, int, const char*, void* opaque) {
  on_lifecycle(conn, domain, VIR_DOMAIN_EVENT_DEFINED, VIR_DOMAIN_EVENT_DEFINED_UPDATED, opaque);
}

// A new device may tie the VM to its host, or add memory.
void on_device(virConnectPtr conn, virDomainPtr domain, const char*, void* opaque) {
  on_metadata(conn, domain, 0, nullptr, opaque);
}

void on_job_completed(virConnectPtr, virDomainPtr domain, virTypedParameterPtr params, int count,
                      void* opaque) {
  auto stats = to_stats(params, count);
  if (!stats) return;
  stats->vm = id_of(domain);
  Ear::tell(opaque, std::move(*stats));
}

void on_close(virConnectPtr, int reason, void* opaque) {
  const auto why = [&] {
    switch (reason) {
      case VIR_CONNECT_CLOSE_REASON_EOF: return "libvirt closed the connection";
      case VIR_CONNECT_CLOSE_REASON_KEEPALIVE: return "no answer to keepalives";
      case VIR_CONNECT_CLOSE_REASON_CLIENT: return "closed from here";
      default: return "I/O error";
    }
  }();
  Ear::tell(opaque, Closed{why});
}

// Like VIR_DOMAIN_EVENT_CALLBACK: libvirt casts the pointer back to the type of the event.
template <class Callback>
virConnectDomainEventGenericCallback generic(Callback callback) {
  const auto any = reinterpret_cast<void (*)()>(callback);
  return reinterpret_cast<virConnectDomainEventGenericCallback>(any);
}

void be_quiet(void*, virErrorPtr) {}

// Otherwise ssh would show a host's questions on our terminal, and send it what the operator types.
std::string without_prompts(const std::string& uri) {
  if (!net::is_ssh(uri)) return uri;
  return uri + (uri.contains('?') ? "&" : "?") + "no_tty=1";
}

// libvirt closes the connection one interval after the last ping, so after 6 s. Drivers without a
// socket (test:///) have no keepalives.
bool keep_alive(virConnectPtr conn) {
  constexpr int kSeconds = 2;
  constexpr unsigned kPings = 2;
  return virConnectSetKeepAlive(conn, kSeconds, kPings) >= 0 ||
         last_fault().code == VIR_ERR_NO_SUPPORT;
}

}  // namespace

Fault last_fault() {
  const virErrorPtr error = virGetLastError();
  if (error == nullptr || error->message == nullptr) return {0, "no reason given"};
  return {error->code, error->message};
}

Error failed(Errc code, std::string_view tried, const Fault& fault, std::string_view what_to_do) {
  return {code, fmt::format("{}: libvirt says: {} (error {}): {}", tried,
                            actors::in_quotes(fault.text), fault.code, what_to_do)};
}

Conn::Conn(const Conn& other) : conn_(other.conn_), is_read_only_(other.is_read_only_) {
  if (conn_ != nullptr) virConnectRef(conn_);
}

Conn::~Conn() {
  if (conn_ != nullptr) virConnectClose(conn_);
}

Result<Conn> connect(const std::string& uri, Owner owner) {
  virSetErrorFunc(nullptr, be_quiet);  // otherwise libvirt prints each error on stderr
  const OwnSockets own{owner, uri};
  if (!own.allowed()) return Error{Errc::unreachable, "connecting to " + uri + ": nemuri ends"};
  const auto error = [&] {
    return failed(Errc::unreachable, "connecting to " + uri, last_fault(),
                  "is the host up, does its libvirtd or virtproxyd listen there, and is that port "
                  "open in its firewall?");
  };
  Conn conn{virConnectOpen(without_prompts(uri).c_str())};
  if (conn.get() == nullptr) return error();
  if (!keep_alive(conn.get())) return error();
  return conn;
}

Result<Conn> connect_read_only(const std::string& uri, Owner owner) {
  virSetErrorFunc(nullptr, be_quiet);
  const OwnSockets own{owner, uri};
  if (!own.allowed()) return Error{Errc::unreachable, "nemuri ends"};
  Conn conn{virConnectOpenReadOnly(without_prompts(uri).c_str()), true};
  if (conn.get() != nullptr && keep_alive(conn.get())) return conn;
  return Error{Errc::unreachable, last_fault().text};
}

bool HostConnection::listen_to(int event_id, virConnectDomainEventGenericCallback call,
                               Scope& scope, const Hear& hear) {
  auto ear = std::make_unique<Ear>(Ear{scope, hear});
  const int id =
      virConnectDomainEventRegisterAny(conn_.get(), nullptr, event_id, call, ear.get(), Ear::free);
  if (id < 0) return false;
  (void)ear.release();
  callbacks_.push_back(id);
  return true;
}

HostConnection::HostConnection(Conn conn, std::function<void()> cut)
    : conn_(std::move(conn)), cut_(std::move(cut)) {}

Result<Unit> HostConnection::listen(Scope& scope, const Hear& hear) {
  close_ear_ = std::make_shared<Ear>(Ear{scope, hear});
  const bool hears_close =
      virConnectRegisterCloseCallback(conn_.get(), on_close, close_ear_.get(), nullptr) == 0;
  if (hears_close && listen_to(VIR_DOMAIN_EVENT_ID_LIFECYCLE, generic(on_lifecycle), scope, hear) &&
      listen_to(VIR_DOMAIN_EVENT_ID_MIGRATION_ITERATION, generic(on_pass), scope, hear) &&
      listen_to(VIR_DOMAIN_EVENT_ID_METADATA_CHANGE, generic(on_metadata), scope, hear) &&
      listen_to(VIR_DOMAIN_EVENT_ID_DEVICE_ADDED, generic(on_device), scope, hear) &&
      listen_to(VIR_DOMAIN_EVENT_ID_DEVICE_REMOVED, generic(on_device), scope, hear) &&
      listen_to(VIR_DOMAIN_EVENT_ID_JOB_COMPLETED, generic(on_job_completed), scope, hear))
    return Unit{};
  return failed(Errc::unreachable, "listening for domain events", last_fault(),
                "tried again by itself");
}

// Removes the callbacks, because each holds a reference that keeps the connection open. If the host
// refuses to remove the close callback, libvirt keeps it. Then we cut the socket and call again, so
// that libvirt notices the cut and runs the callback for the last time. The loop may be running
// this callback just now, so the loop frees its data.
HostConnection::~HostConnection() {
  for (const int id : callbacks_)
    virConnectDomainEventDeregisterAny(conn_.get(), id);
  if (!close_ear_ || virConnectUnregisterCloseCallback(conn_.get(), on_close) == 0) return;
  cut_();
  virConnectUnregisterCloseCallback(conn_.get(), on_close);
  Scope& scope = close_ear_->scope;
  scope.post([ear = std::move(close_ear_)] {});
}

}  // namespace drivers::libvirt
