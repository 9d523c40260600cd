#include "tools/cli/socket_client.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "actors/base/json.h"
#include "drivers/settings.h"

namespace tools::cli {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

Error socket_error(const std::string& what, const std::string& hint) {
  const Errc code = errno == EACCES ? Errc::refused : Errc::unreachable;
  return {code, what + ": " + std::strerror(errno) + hint};
}

}  // namespace

Result<SocketClient> SocketClient::connect(const std::string& path, std::chrono::seconds timeout) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path)
    return Error{Errc::refused, path + ": this path is too long for a unix socket"};
  std::memcpy(address.sun_path, path.data(), path.size());
  SocketClient client{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  const timeval limit{timeout.count(), 0};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    setsockopt(client.socket_.get(), SOL_SOCKET, option, &limit, sizeof limit);
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  if (::connect(client.socket_.get(), generic, sizeof address) != 0)
    return socket_error("cannot connect to " + path,
                        errno == EACCES
                            ? " (be root, or see socket.group and socket.admin_group in conf.yaml)"
                            : " (is `nemuri run` running? --config names another pool)");
  return client;
}

Result<Unit> SocketClient::send_line(const std::string& line) {
  std::string out = line + "\n";
  while (!out.empty()) {
    const ssize_t sent = ::send(socket_.get(), out.data(), out.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0) return socket_error("cannot send to nemuri", "");
    out.erase(0, static_cast<std::size_t>(sent));
  }
  return Unit{};
}

Result<std::optional<std::string>> SocketClient::read_line() {
  for (std::size_t searched = 0;;) {
    if (const auto end = buffer_.find('\n', searched); end != std::string::npos) {
      std::string line = buffer_.substr(0, end);
      buffer_.erase(0, end + 1);
      return std::optional{std::move(line)};
    }
    searched = buffer_.size();
    std::array<char, 65536> chunk{};
    const ssize_t got = ::read(socket_.get(), chunk.data(), chunk.size());
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return socket_error("cannot read from nemuri", "");
    if (got == 0) return std::optional<std::string>{};
    buffer_.append(chunk.data(), static_cast<std::size_t>(got));
  }
}

// A client that was slow to send its first request also gets the tail.
Result<std::string> SocketClient::exchange(const std::string& request) {
  if (const auto sent = send_line(request); !sent.ok()) return sent.error();
  while (true) {
    const auto line = read_line();
    if (!line.ok()) return line.error();
    if (!line.value())
      return Error{Errc::unreachable, "the controller has ended, or has too many clients"};
    const actors::ParsedJson json{*line.value()};
    const std::string type = api::type_of(json.tree());
    if (api::Refusal no; type == api::Refusal::kKind && from_json(json.tree(), no))
      return Error{no.temporary ? Errc::busy : Errc::refused, no.error};
    if (type != api::TailLine::kKind && type != api::LostLines::kKind) return *line.value();
  }
}

std::string command_socket(const std::string& tail_socket) {
  return tail_socket + drivers::kCommandSocketEnd;
}

}  // namespace tools::cli
