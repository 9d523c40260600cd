#include "drivers/gateway/gateway.h"

#include <algorithm>
#include <csignal>

#include "drivers/os/log.h"

namespace drivers::gateway {

namespace {

constexpr std::ptrdiff_t kMaxSessions = 256;
constexpr std::size_t kMaxOpenCalls = 64;
constexpr std::size_t kMaxArgumentBytes = 256 << 10;  // deeper XML would overflow the stack
constexpr int kMessagesInTurn = 16;  // so that a flood leaves time for the controller

}  // namespace

Gateway::~Gateway() {
  for (const auto& [path, listener] : listeners_)
    os::remove_socket(listener.socket(), path);
}

reactor::Result<reactor::Unit> Gateway::open(ClientRole role, const std::string& path,
                                             const std::string& group) {
  const auto bound = os::bind_socket(path, group);
  if (!bound.ok()) return bound.error();
  std::signal(SIGPIPE, SIG_IGN);
  listeners_.try_emplace(path, shared_.loop, bound.value(),
                         [this, role](int fd) { add_client(role, fd); });
  return reactor::Unit{};
}

// Each role has its own limit, so that monitors cannot lock the admins out.
void Gateway::add_client(ClientRole role, int fd) {
  const auto others = std::ranges::count_if(
      sessions_, [role](const Session& session) { return session.peer.role() == role; });
  if (others == kMaxSessions) return void(close(fd));
  sessions_.emplace_back(shared_, role, fd);
  if (others + 1 == kMaxSessions)
    log::warn("the pool's {} socket has {} clients, and takes no more",
              role == ClientRole::admin ? "libvirt" : "read-only libvirt", kMaxSessions);
}

void Gateway::poll() {
  shared_.screens.poll();
  shared_.backlog.poll();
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
