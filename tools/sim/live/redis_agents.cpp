#include "tools/sim/live/redis_agents.h"

#include <utility>

namespace tools::sim {

/// One agent's two connections. The agent sends nothing until it listens for commands.
class RedisAgents::Line {
 public:
  Line(drivers::redis::Endpoint endpoint, std::string commands,
       std::function<void(agent::ReceivedCommand)> on_command)
      : endpoint_(std::move(endpoint)),
        stream_(std::move(commands)),
        on_command_(std::move(on_command)),
        outbox_([this](const agent::Words& words, drivers::redis::ReplyDone done) {
          redis_->command(words, std::move(done));
        }) {}

  void connect(reactor::Loop& loop, std::function<void()> listening) {
    redis_.emplace(loop, endpoint_,
                   drivers::redis::ConnectionEvents{[this] { open(); },
                                                    [this](const auto&) { outbox_.down(); }},
                   std::random_device{}(), drivers::redis::Voice::silent);
    const auto first = [this, listening = std::move(listening)](std::int64_t /*epoch*/) {
      listening_ = true;
      open();
      listening();
    };
    commands_.emplace(loop, *redis_, stream_, agent::CommandEvents{first, on_command_});
  }

  agent::Outbox& outbox() { return outbox_; }

 private:
  void open() {
    if (listening_ && redis_->up()) outbox_.up();
  }

  const drivers::redis::Endpoint endpoint_;
  const std::string stream_;
  const std::function<void(agent::ReceivedCommand)> on_command_;
  bool listening_ = false;
  agent::Outbox outbox_;
  std::optional<drivers::redis::Connection> redis_;
  std::optional<agent::CommandReceiver> commands_;
};

RedisAgents::RedisAgents(reactor::Loop& caller, const RedisAccess& access,
                         const std::vector<actors::HostId>& hosts, const OnCommand& on_command)
    : keys_(access.pool) {
  for (std::size_t place = hosts.size(); place-- > 0;) {
    const actors::HostId& host = hosts[place];
    const std::string user = drivers::redis::agent_user(host);
    const auto endpoint =
        drivers::redis::parse_url(to_string(access.proxy), user, access.secrets + "/" + user);
    const auto heard = [&caller, on_command, place](const agent::ReceivedCommand& command) {
      caller.post([=] { on_command(place, command); });
    };
    lines_[host] = std::make_unique<Line>(endpoint.value(), keys_.commands(host), heard);
    unconnected_.push_back(lines_[host].get());
  }
  connect_next();
  connect_next();
  thread_ = std::thread{[this] { loop_.run(); }};
  pthread_setname_np(thread_.native_handle(), "agents");
}

RedisAgents::~RedisAgents() {
  loop_.post([this] { loop_.stop(); });
  thread_.join();
}

// All agents have one address, and the proxy lets only a few connections of an address log in at
// once.
void RedisAgents::connect_next() {
  if (unconnected_.empty()) return;
  unconnected_.back()->connect(loop_, [this] { connect_next(); });
  unconnected_.pop_back();
}

void RedisAgents::add(actors::ports::HostSample sample) {
  loop_.post([this, sample = std::move(sample)] {
    lines_.at(sample.host)->outbox().put_sample(agent::write_sample(keys_, sample));
  });
}

void RedisAgents::reply(actors::ports::Reply reply) {
  loop_.post([this, reply = std::move(reply)] {
    lines_.at(reply.host)->outbox().put_reply(agent::write_reply(keys_, reply));
  });
}

void RedisAgents::write(actors::ports::HostInfo info) {
  loop_.post([this, info = std::move(info)] {
    lines_.at(info.host)->outbox().put_info(agent::write_info(keys_, info));
  });
}

}  // namespace tools::sim
