#include "drivers/net/reach.h"

#include <cctype>
#include <memory>
#include <utility>

#include "actors/base/text.h"
#include "reactor/timer.h"

namespace drivers::net {

namespace {

Echo echo_of(int connect_result) {
  switch (connect_result) {
    case 0:
    case UV_ECONNREFUSED:
    case UV_ECONNRESET: return Echo::answer;
    case UV_ETIMEDOUT: return Echo::timeout;
    case UV_EHOSTUNREACH: return Echo::no_host;
    default: return Echo::unasked;
  }
}

}  // namespace

/// Lives on the heap until libuv has closed its socket.
struct Reach::Question {
  Reach* reach = nullptr;  ///< null: already answered
  std::function<void(Echo)> done;
  int port = 0;
  Echo echo = Echo::timeout;          ///< the answer when the timer fires
  std::shared_ptr<Question*> self{};  ///< a name lookup may outlive the question
  uv_tcp_t socket{};
  uv_connect_t connect{};
  reactor::Timer timer{reach->loop_, [this] { answer(*this, echo); }};
};

Reach::~Reach() {
  while (!open_.empty()) {
    (*open_.begin())->done = nullptr;
    answer(**open_.begin(), Echo::timeout);
  }
}

void Reach::ask(const std::string& asker, const Endpoint& endpoint, reactor::Duration limit,
                std::function<void(Echo)> done) {
  auto* question = new Question{.reach = this, .done = std::move(done)};
  open_.insert(question);
  question->self = std::make_shared<Question*>(question);
  question->socket.data = question->connect.data = question;
  question->port = static_cast<int>(actors::to_number(endpoint.port, 0, UINT16_MAX).value_or(0));
  uv_tcp_init(loop_.uv(), &question->socket);
  answer_after(limit, *question, Echo::timeout);
  if (reactor::is_address(endpoint.host)) return connect(*question, endpoint.host);
  reactor::Resolver& resolver = resolvers_.try_emplace(asker, loop_).first->second;
  if (resolver.busy()) return;
  const auto found = [asked = std::weak_ptr{question->self}](const auto& address) {
    if (const auto still = asked.lock()) connect(**still, address.ok() ? address.value() : "");
  };
  if (!resolver.look_up(endpoint.host, found).ok()) answer_after({}, *question, Echo::unasked);
}

void Reach::connect(Question& question, const std::string& address) {
  sockaddr_in6 to{};  // large enough for IPv4, too
  const bool valid =
      uv_ip4_addr(address.c_str(), question.port, reinterpret_cast<sockaddr_in*>(&to)) == 0 ||
      uv_ip6_addr(address.c_str(), question.port, &to) == 0;
  const auto connected = [](uv_connect_t* r, int result) {
    if (result != UV_ECANCELED) answer(*static_cast<Question*>(r->data), echo_of(result));
  };
  if (!valid || uv_tcp_connect(&question.connect, &question.socket,
                               reinterpret_cast<sockaddr*>(&to), connected) != 0)
    answer_after({}, question, Echo::unasked);
}

void Reach::answer_after(reactor::Duration time, Question& question, Echo echo) {
  question.echo = echo;
  question.timer.start(time);
}

void Reach::answer(Question& question, Echo echo) {
  if (question.reach == nullptr) return;
  question.reach->open_.erase(&question);
  question.reach = nullptr;
  question.self.reset();
  const auto closed = [](uv_handle_t* h) { delete static_cast<Question*>(h->data); };
  uv_close(reinterpret_cast<uv_handle_t*>(&question.socket), closed);
  question.timer.stop();
  const auto done = std::exchange(question.done, nullptr);
  if (done) done(echo);
}

}  // namespace drivers::net
