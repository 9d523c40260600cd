#include "tools/agent/incoming.h"

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>

#include "actors/base/text.h"
#include "reactor/fd.h"

namespace tools::agent {

namespace {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using Connections = std::vector<TcpConnection>;

constexpr std::uint32_t kEstablished = 1U << 1;  // TCP_ESTABLISHED of the kernel's tcp_states.h
constexpr std::size_t kBuffer = 32'768;          // the kernel sends at most this much at a time
constexpr timeval kNetlinkTimeout{1, 0};         // timeout; the kernel normally answers at once

struct Request {
  nlmsghdr header;
  inet_diag_req_v2 body;
};

std::string word(int error) {
  return std::strerror(error);
}

/// Owns a netlink socket.
class Netlink {
 public:
  Netlink() : socket_(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)) {
    setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &kNetlinkTimeout, sizeof kNetlinkTimeout);
  }

  bool ask(const Request& request) const {
    return send(socket_.get(), &request, sizeof request, 0) == sizeof request;
  }
  /// Empty: an error, see errno.
  std::vector<char> answer() const {
    std::vector<char> buffer(kBuffer);
    const ssize_t size = recv(socket_.get(), buffer.data(), buffer.size(), 0);
    buffer.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
    return buffer;
  }

 private:
  reactor::Fd socket_;
};

Request request(std::uint16_t type, std::uint16_t flags, std::uint8_t family) {
  Request out{};
  out.header.nlmsg_len = sizeof out;
  out.header.nlmsg_type = type;
  out.header.nlmsg_flags = NLM_F_REQUEST | flags;
  out.body.sdiag_family = family;
  out.body.sdiag_protocol = IPPROTO_TCP;
  out.body.idiag_states = kEstablished;
  return out;
}

/// Copies a T from the beginning of `data`. None: there are fewer bytes than a T needs.
template <class T>
std::optional<T> content(const char* data, std::size_t size) {
  if (size < sizeof(T)) return std::nullopt;
  T out;
  std::memcpy(&out, data, sizeof out);
  return out;
}

/// Returns the time since data last arrived, from the tcp_info attribute; 0 if it is missing. The
/// tcp_info of an older kernel is shorter than ours.
Duration quiet_for(const char* data, std::size_t size) {
  while (const auto attribute = content<rtattr>(data, size)) {
    const std::size_t length = attribute->rta_len;
    if (length < sizeof(rtattr) || length > size) break;
    tcp_info info{};
    std::memcpy(&info, data + sizeof(rtattr), std::min(length - sizeof(rtattr), sizeof info));
    if (attribute->rta_type == INET_DIAG_INFO) return Duration{info.tcpi_last_data_recv};
    const std::size_t step = std::min<std::size_t>(RTA_ALIGN(length), size);
    data += step;
    size -= step;
  }
  return Duration{0};
}

TcpConnection read(const inet_diag_msg& found, Duration quiet) {
  return {.inode = found.idiag_inode,
          .local_port = ntohs(found.id.idiag_sport),
          .quiet = quiet,
          .family = found.idiag_family,
          .id = found.id};
}

/// The error in a message of type NLMSG_ERROR; 0: it is an acknowledgement.
int error_in(const char* data, std::size_t size) {
  const auto error = content<nlmsgerr>(data, size);
  return error ? -error->error : EBADMSG;
}

/// Adds the connections of one buffer to `out`. Returns none if more buffers follow, 0 at the end
/// of the list, or an error number.
std::optional<int> take(const std::vector<char>& buffer, Connections& out) {
  const char* data = buffer.data();
  std::size_t left = buffer.size();
  while (const auto header = content<nlmsghdr>(data, left)) {
    const std::size_t length = header->nlmsg_len;
    if (length < NLMSG_HDRLEN || length > left) return EBADMSG;
    const char* body = data + NLMSG_HDRLEN;
    const std::size_t size = length - NLMSG_HDRLEN;
    if (header->nlmsg_type == NLMSG_DONE) return 0;
    if (header->nlmsg_type == NLMSG_ERROR) return error_in(body, size);
    if (const auto found = content<inet_diag_msg>(body, size))
      out.push_back(read(*found, quiet_for(body + sizeof *found, size - sizeof *found)));
    const std::size_t step = std::min<std::size_t>(NLMSG_ALIGN(length), left);
    data += step;
    left -= step;
  }
  return std::nullopt;
}

/// Lists the connections of one address family. Returns 0 or the error.
int list(std::uint8_t family, Connections& out) {
  const Netlink kernel;
  Request all = request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family);
  all.body.idiag_ext = 1U << (INET_DIAG_INFO - 1);
  if (!kernel.ask(all)) return errno;
  for (;;) {
    const auto buffer = kernel.answer();
    if (buffer.empty()) return errno;
    if (const auto end = take(buffer, out)) return *end;
  }
}

/// "socket:[12345]" -> 12345. None: something else.
std::optional<std::uint64_t> socket_inode(std::string_view link) {
  constexpr std::string_view kBefore = "socket:[", kAfter = "]";
  if (!link.starts_with(kBefore) || !link.ends_with(kAfter)) return std::nullopt;
  link = link.substr(kBefore.size(), link.size() - kBefore.size() - kAfter.size());
  const auto inode = actors::to_number(link);
  return inode ? std::optional{static_cast<std::uint64_t>(*inode)} : std::nullopt;
}

// A pid file may be old. So this checks that the command line of the process has the VM's UUID.
bool runs(const std::string& process, const actors::VmId& vm) {
  const auto words = read_file(process + "/cmdline");
  return words && words->contains('\0' + vm.text() + '\0');
}

}  // namespace

// If a socket listens on ::, its IPv4 connections are in the list of IPv6. ENOENT: this kernel has
// no IPv6.
Result<Connections> established_connections() {
  Connections out;
  int error = list(AF_INET, out);
  if (error == 0) error = list(AF_INET6, out);
  if (error == 0 || (error == ENOENT && !out.empty())) return out;
  return Error{Errc::unreachable, "listing TCP connections (NETLINK_SOCK_DIAG): " + word(error)};
}

Failure end_connection(const TcpConnection& connection) {
  const Netlink kernel;
  Request one = request(SOCK_DESTROY, NLM_F_ACK, connection.family);
  one.body.id = connection.id;
  const auto buffer = kernel.ask(one) ? kernel.answer() : std::vector<char>{};
  const bool answered = buffer.size() > NLMSG_HDRLEN;
  const int error =
      answered ? error_in(buffer.data() + NLMSG_HDRLEN, buffer.size() - NLMSG_HDRLEN) : errno;
  if (error == 0 || error == ENOENT) return std::nullopt;
  std::string what = "ending a TCP connection (SOCK_DESTROY): " + word(error);
  if (error != EOPNOTSUPP) return what;
  return what + "; this kernel has no CONFIG_INET_DIAG_DESTROY";
}

// ---- incoming migrations

Result<std::set<std::uint64_t>> sockets_of(const AgentSettings& settings, const std::string& name,
                                           const actors::VmId& vm) {
  namespace fs = std::filesystem;
  const auto pid = read_number(settings.pid_folder + "/" + name + ".pid");
  const std::string process = settings.proc + "/" + std::to_string(pid.value_or(0));
  if (!pid || !runs(process, vm))
    return Error{Errc::refused,
                 "no process of " + name + " by its pid file in " + settings.pid_folder};
  std::set<std::uint64_t> sockets;
  std::error_code error;
  for (fs::directory_iterator one{process + "/fd", error}, end; !error && one != end;
       one.increment(error)) {
    std::error_code closed;  // ignored: the file was closed meanwhile
    if (const auto inode = socket_inode(fs::read_symlink(one->path(), closed).string()))
      sockets.insert(*inode);
  }
  if (error) return Error{Errc::refused, "reading " + process + "/fd: " + error.message()};
  return sockets;
}

Result<Connections> quiet_incoming(const Connections& connections,
                                   const std::set<std::uint64_t>& sockets, PortRange ports) {
  Connections found;
  std::ranges::copy_if(connections, std::back_inserter(found), [&](const TcpConnection& one) {
    return sockets.contains(one.inode) && one.local_port >= ports.first &&
           one.local_port <= ports.last;
  });
  const std::string range =
      "ports " + std::to_string(ports.first) + " to " + std::to_string(ports.last);
  if (found.empty()) return Error{Errc::refused, "its process has no connection on " + range};
  const auto other = [&](const TcpConnection& one) {
    return one.local_port != found.front().local_port;
  };
  if (std::ranges::any_of(found, other))
    return Error{Errc::refused, "its process has connections on more than one of " + range};
  const auto newest = std::ranges::min(found, {}, &TcpConnection::quiet).quiet;
  if (newest < kQuiet)
    return Error{Errc::refused,
                 "data came by its connection " + std::to_string(newest.count()) + " ms ago"};
  return found;
}

Failure end_incoming(const AgentSettings& settings, const std::string& name, const actors::VmId& vm,
                     PortRange ports) {
  const auto sockets = sockets_of(settings, name, vm);
  if (!sockets.ok()) return sockets.error().detail;
  const auto connections = established_connections();
  if (!connections.ok()) return connections.error().detail;
  const auto found = quiet_incoming(connections.value(), sockets.value(), ports);
  if (!found.ok()) return found.error().detail;
  for (const TcpConnection& one : found.value())
    if (auto failure = end_connection(one)) return failure;
  return std::nullopt;
}

}  // namespace tools::agent
