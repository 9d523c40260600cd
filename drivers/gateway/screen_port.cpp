#include "drivers/gateway/screen_port.h"

#include <libvirt/libvirt.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>
#include <cstring>

#include "actors/base/text.h"
#include "drivers/gateway/procedure_numbers.h"
#include "drivers/os/addresses.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

using reactor::Errc;
using reactor::Error;
using reactor::kNextPoll;

/// Where one run of a VM has its screen.
struct ScreenOfRun {
  std::string domain_id;  ///< the host gives each start of a QEMU a new one
  xml::Screen screen;
  friend bool operator==(const ScreenOfRun&, const ScreenOfRun&) = default;
};

namespace {

constexpr reactor::Duration kViewerWaitsForMigration{120'000}, kScreenAnswers{15'000};

using SocketAddress = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

/// Null: this is no IP address. It never asks the DNS.
SocketAddress socket_address(const std::string& address, std::int64_t port) {
  addrinfo hints{}, *found = nullptr;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  const bool ok = getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found) == 0;
  return {ok ? found : nullptr, freeaddrinfo};
}

/// One address can be written in many ways. This returns the usual one; empty for no IP address.
std::string usual_form(const std::string& address) {
  constexpr std::string_view kIpv4InIpv6 = "::ffff:";
  const SocketAddress parsed = socket_address(address, 0);
  const std::string text = parsed ? reactor::ip_text(*parsed->ai_addr) : "";
  return text.starts_with(kIpv4InIpv6) ? text.substr(kIpv4InIpv6.size()) : text;
}

bool is_of_this_machine(const std::string& address) {
  return xml::is_on_every_host(address) ||
         std::ranges::contains(os::own_addresses(), address, &os::OwnAddress::address);
}

reactor::Task<reactor::Result<ScreenOfRun>> ask_for_screen(reactor::Loop& loop, Link& link,
                                                           Domain domain, std::size_t index) {
  Exchange exchange{link, Encoder{}.domain(domain).number(0).call(proc::domain_get_xml_desc)};
  for (const auto end = loop.now() + kScreenAnswers; !exchange.is_ready() && loop.now() < end;)
    co_await kNextPoll;
  const auto reply = exchange.take();
  if (!reply.ok()) co_return reply.error();
  if (!reply.value().ok()) co_return Error{Errc::refused, fault_in(reply.value()).text};
  const std::string definition = Decoder{reply.value().body}.text();
  const std::vector<std::string> ids = xml::texts_at(definition, "domain/@id");
  const std::vector<xml::Screen> screens = xml::read_screens(definition);
  if (ids.empty()) co_return Error{Errc::refused, "the VM does not run"};
  if (index >= screens.size()) co_return Error{Errc::refused, "the VM has no such screen"};
  co_return ScreenOfRun{ids.front(), screens[index]};
}

reactor::Task<reactor::Result<reactor::Fd>> connect_by_tcp(reactor::Loop& loop, std::string address,
                                                           std::int64_t port) {
  const auto failed = [&](int error) {
    return Error{Errc::refused, "cannot reach the VM's screen at port " + std::to_string(port) +
                                    " of " + address + ": " + std::strerror(error) +
                                    "; the host's firewall must let the controller's machine in"};
  };
  const SocketAddress to = socket_address(address, port);
  if (!to) co_return failed(EINVAL);
  reactor::Fd out{socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  const int on = 1;
  setsockopt(out.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (connect(out.get(), to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS)
    co_return failed(errno);
  pollfd connected{.fd = out.get(), .events = POLLOUT, .revents = 0};
  for (const auto end = loop.now() + kScreenAnswers; ::poll(&connected, 1, 0) <= 0;) {
    if (loop.now() >= end) co_return failed(ETIMEDOUT);
    co_await kNextPoll;
  }
  int error = 0;
  socklen_t size = sizeof error;
  getsockopt(out.get(), SOL_SOCKET, SO_ERROR, &error, &size);
  if (error != 0) co_return failed(error);
  co_return out;
}

Error only_on_its_host(const actors::ports::PoolVm& vm) {
  return {Errc::refused,
          "the VM's screen listens only inside its host; type `virt-viewer -c qemu+ssh://root@" +
              vm.host.text + "/system " + actors::vm_word(vm.name, vm.id) + "`"};
}

}  // namespace

// Each host has the addresses of loopback, and often also that of libvirt's NAT bridge.
std::optional<std::string> address_of(const xml::Screen& screen, const std::string& host) {
  std::string address = usual_form(screen.address);
  if (screen.port == 0 || address.empty() || host.empty()) return std::nullopt;
  if (address == "0.0.0.0" || address == "::") return host;
  if (is_of_this_machine(address) && !is_of_this_machine(usual_form(host))) return std::nullopt;
  return address;
}

// Between our question and our connection, the VM may end, and another VM may get its port. So we
// ask again afterwards. If the same QEMU had the port before and after, the connection is to it.
reactor::Task<reactor::Result<reactor::Fd>> connect_to_screen(reactor::Loop& loop,
                                                              const actors::ports::Broker& broker,
                                                              std::string pki_path, ScreenId id) {
  auto vm = broker.find(id.vm);
  for (const auto end = loop.now() + kViewerWaitsForMigration; vm && vm->migrates;
       vm = broker.find(id.vm)) {
    if (loop.now() >= end) co_return Error{Errc::refused, "the VM migrates; try again later"};
    co_await kNextPoll;
  }
  if (!vm) co_return Error{Errc::vanished, "the VM no longer exists"};
  if (!vm->active) co_return Error{Errc::refused, "the VM does not run"};
  Link link{loop, vm->host, broker.uri_of(vm->host), pki_path, VIR_CONNECT_RO};
  const Domain domain{vm->name, vm->id};
  const auto before = co_await ask_for_screen(loop, link, domain, id.index);
  if (!before.ok()) co_return before.error();
  const auto address = address_of(before.value().screen, link.address());
  if (!address) co_return only_on_its_host(*vm);
  auto connection = co_await connect_by_tcp(loop, *address, before.value().screen.port);
  if (!connection.ok()) co_return connection.error();
  const auto after = co_await ask_for_screen(loop, link, domain, id.index);
  if (!after.ok()) co_return after.error();
  if (after.value() != before.value())
    co_return Error{Errc::refused, "the VM has just restarted; try again"};
  co_return connection;
}

}  // namespace drivers::gateway
