#include "drivers/local/line_server.h"

#include <unistd.h>

#include <algorithm>
#include <map>
#include <utility>

namespace drivers::local {

namespace {

constexpr reactor::Duration kBatch{10};
constexpr int kBacklog = 64;

reactor::Owned<uv_pipe_t> new_pipe(reactor::Loop& loop) {
  auto* pipe = new uv_pipe_t{};
  uv_pipe_init(loop.uv(), pipe, 0);
  return reactor::Owned<uv_pipe_t>{pipe};
}

}  // namespace

LineServer::LineServer(reactor::Loop& loop, Options options, Answer answer, Confirm confirm)
    : loop_(loop),
      options_(std::move(options)),
      log_(std::max(options_.history_bytes, options_.client_bytes), loop.now()),
      setting_{loop,
               log_,
               options_.no_progress,
               options_.client_bytes,
               options_.max_request_bytes,
               budget_,
               std::move(answer),
               std::move(confirm),
               [this](LineClient& gone) {
                 clients_.remove_if([&](const auto& client) { return client.get() == &gone; });
               }},
      flush_(loop, [this] { flush(); }) {}

LineServer::~LineServer() {
  if (listener_) os::remove_socket(socket_, options_.path);
}

reactor::Result<reactor::Unit> LineServer::open() {
  const auto bound = os::bind_socket(options_.path, options_.group);
  if (!bound.ok()) return bound.error();
  socket_ = bound.value();
  listener_ = new_pipe(loop_);
  listener_->data = this;
  const auto connected = [](uv_stream_t* listener, int status) {
    if (status == 0 && listener->data != nullptr)
      static_cast<LineServer*>(listener->data)->accept();
  };
  int failed = uv_pipe_open(listener_.get(), socket_.fd);
  if (failed != 0) ::close(socket_.fd);
  if (failed == 0)
    failed = uv_listen(reinterpret_cast<uv_stream_t*>(listener_.get()), kBacklog, connected);
  if (failed == 0) return reactor::Unit{};
  return reactor::Error{reactor::Errc::refused,
                        "socket " + options_.path + ": listen: " + uv_strerror(failed)};
}

void LineServer::accept() {
  reactor::Owned<uv_pipe_t> pipe = new_pipe(loop_);
  if (uv_accept(reinterpret_cast<uv_stream_t*>(listener_.get()),
                reinterpret_cast<uv_stream_t*>(pipe.get())) != 0)
    return;
  if (clients_.size() >= kMaxClients) make_room();
  clients_.push_back(std::make_unique<LineClient>(setting_, std::move(pipe)));
}

// Closes one client (see kMaxClients), so that neither idle connections nor one user can keep the
// others out. If several clients qualify, closes the oldest.
void LineServer::make_room() {
  std::map<uid_t, std::size_t> connections;
  for (const auto& client : clients_)
    ++connections[client->user()];
  clients_.erase(std::ranges::max_element(clients_, {}, [&](const auto& client) {
    return std::pair{connections[client->user()], client->silent()};
  }));
}

// Notifies the clients later, because a client may be calling this function through `answer`.
void LineServer::publish(std::string_view line) {
  if (!std::exchange(due_, true)) flush_.start(kBatch);
  if (log_.add(line)) log_.seal(loop_.now());
}

// notify() may destroy the client, so the loop advances the iterator before it calls notify().
void LineServer::flush() {
  due_ = false;
  log_.seal(loop_.now());
  for (auto next = clients_.begin(); next != clients_.end();) {
    LineClient& client = **next++;
    client.notify();
  }
}

}  // namespace drivers::local
