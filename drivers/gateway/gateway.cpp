#include "drivers/gateway/gateway.h"

#include <sys/socket.h>

#include <csignal>
#include <cstring>

#include "drivers/os/log.h"

namespace drivers::gateway {

namespace {

constexpr std::size_t kMaxSessions = 256, kMaxOpenCalls = 64;
constexpr std::size_t kMaxArgumentBytes = 256 << 10;  // deeper XML would overflow the stack
constexpr int kMessagesInTurn = 16;  // so that a flood leaves time for the controller

}  // namespace

Gateway::~Gateway() {
  if (arrivals_) os::remove_socket(socket_, path_);
}

reactor::Result<reactor::Unit> Gateway::open(const std::string& path, const std::string& group) {
  const auto bound = os::bind_socket(path_ = path, group);
  if (!bound.ok()) return bound.error();
  listener_ = reactor::Fd{(socket_ = bound.value()).fd};
  if (listen(listener_.get(), SOMAXCONN) != 0)
    return reactor::Error{reactor::Errc::refused,
                          "socket " + path + ": listen: " + std::strerror(errno)};
  std::signal(SIGPIPE, SIG_IGN);
  arrivals_.reset(new uv_poll_t{});
  uv_poll_init(shared_.loop.uv(), arrivals_.get(), listener_.get());
  arrivals_->data = this;
  uv_poll_start(arrivals_.get(), UV_READABLE, [](uv_poll_t* handle, int, int) {
    auto& self = *static_cast<Gateway*>(handle->data);
    if (const int fd =
            accept4(self.listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
        fd >= 0)
      self.add_client(fd);
  });
  return reactor::Unit{};
}

void Gateway::add_client(int fd) {
  if (sessions_.size() == kMaxSessions) return void(close(fd));
  sessions_.emplace_back(shared_, fd);
  if (sessions_.size() == kMaxSessions)
    log::warn("{} has {} clients, and takes no more", path_, kMaxSessions);
}

void Gateway::poll() {
  for (Session& session : sessions_)
    if (!session.peer.is_gone()) session.poll();
  sessions_.remove_if([](const Session& session) { return session.peer.is_gone(); });
}

void Gateway::Session::poll() {
  int taken = 0;
  for (; taken < kMessagesInTurn; ++taken) {
    auto message = peer.next();
    if (!message) break;
    take(*std::move(message));
  }
  if (taken == kMessagesInTurn) peer.shared().loop.post([] {});
  events.poll();
  for (auto next = calls.begin(); next != calls.end();)
    next = next->second.poll() ? calls.erase(next) : std::next(next);
  peer.settle();
}

bool Gateway::Session::make_room() {
  if (calls.size() < kMaxOpenCalls) return true;
  const auto oldest =
      std::ranges::find_if(calls, [](const auto& one) { return one.second.is_drained(); });
  if (oldest != calls.end()) calls.erase(oldest);
  return calls.size() < kMaxOpenCalls;
}

void Gateway::Session::take(Message message) {
  constexpr std::uint32_t kPing = 1, kPong = 2;
  const std::uint32_t serial = message.serial;
  if (message.program == Program::keepalive) {
    if (message.procedure == kPing)
      peer.send({.procedure = kPong, .type = Type::event, .program = Program::keepalive});
  } else if (message.is_stream()) {
    if (calls.contains(serial)) calls.at(serial).write(std::move(message));
  } else if (message.body.size() <= kMaxArgumentBytes && make_room()) {
    calls.try_emplace(serial, peer, events, std::move(message));
  } else {
    const Message refusal =
        failure(VIR_ERR_OPERATION_FAILED,
                "this call has more than 256 KiB, or its client has too many open calls");
    peer.send(
        {message.procedure, refusal.body, Type::reply, Status::error, serial, message.program});
  }
}

}  // namespace drivers::gateway
