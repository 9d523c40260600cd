#include "tools/daemon/standby.h"

#include <utility>

#include "actors/api/requests.h"
#include "drivers/os/log.h"
#include "drivers/os/service.h"
#include "tools/daemon/live_page.h"

namespace tools::daemon {

using api::ControllerRole;

reactor::Result<bool> Standby::wait(reactor::Loop& loop, Daemon& daemon,
                                    const std::string& config_file) {
  Standby standby{loop, daemon, config_file};
  daemon.set_role(&standby);
  daemon.peers().watch([&standby] { standby.look(); });
  while (!standby.outcome_)
    loop.run();
  daemon.peers().watch({});
  daemon.set_role(nullptr);
  return *standby.outcome_;
}

// If our own Redis has a fault, no other controller can lead, and a Leader shows more than
// a Standby. A standby shows the leader's tail, so that a reader can follow over a takeover.
void Standby::look() {
  Peers& peers = daemon_.peers();
  const bool has_fault = !peers.fault().empty();
  if (peers.take_new_hosts()) reload();
  if (peers.may_lead() || (has_fault && daemon_.parts().own_redis != nullptr)) return end(true);
  if (!has_fault && peers.other_leader().empty()) return;
  const auto before =
      std::exchange(state_, has_fault ? ControllerRole::not_leading : ControllerRole::standby);
  if (!before) open();
  if (!has_fault) daemon_.saved_tail()->read_others(peers.connection(), daemon_.tail_readers());
  if (before != state_)
    daemon_.say(actors::name_of(before.value_or(ControllerRole::not_leading)),
                actors::name_of(*state_), why());
}

void Standby::open() {
  if (const auto opened = daemon_.open(); !opened.ok()) return end(opened.error());
  const std::string listen = daemon_.web_address();
  if (listen.empty()) return;
  web_.emplace(loop_, daemon_.pages(), [this](const std::string& path) {
    return page_of_standby(daemon_, path, to_text(why()));
  });
  if (const auto opened = web_->open(listen); !opened.ok())
    drivers::log::error("cannot open the live page: {}", opened.error().detail);
}

void Standby::end(reactor::Result<bool> outcome) {
  if (!outcome_) outcome_ = std::move(outcome);
  loop_.stop();
}

// A standby has no state to lose, so it simply starts again.
void Standby::reload() {
  const auto read = drivers::config::load(config_file_);
  const auto* faults = std::get_if<drivers::config::Faults>(&read);
  if (faults == nullptr) {
    daemon_.disk().wait();
    drivers::os::start_again();
  }
  static_cast<void>(daemon_.admit_hosts(drivers::redis::Missing::skip));  // a host may be removed
  drivers::log::error("{} has faults, so nemuri keeps the old settings and hosts; {}", config_file_,
                      to_text(*faults, config_file_, "; "));
}

actors::Reason Standby::why() const {
  const Peers& peers = daemon_.peers();
  if (!peers.fault().empty())
    return {.code = actors::ReasonCode::pool_not_leading, .detail = peers.fault()};
  const std::string leader = peers.other_leader();
  return {.code = actors::ReasonCode::standing_by, .about = leader.empty() ? "nobody" : leader};
}

// Even `status` is refused. Otherwise a script could take the empty lists for the pool.
std::string Standby::answer(const std::string& request, bool /*may_act*/) {
  const Peers& peers = daemon_.peers();
  const auto op = api::op_of(actors::ParsedJson{request}.tree());
  if (op.ok() && op.value() == api::GetControllers::kKind)
    return api::answer_line(api::Controllers{peers.view(), daemon_.config().settings.pool,
                                             state_.value(), to_text(why())});
  const std::string leader = peers.other_leader();
  const std::string error =
      !leader.empty() ? "this controller is a standby; type the command on the leader, " + leader
                      : "this controller does not lead yet; " + to_text(why());
  return api::answer_line(api::Refusal{error});
}

void Standby::confirm(std::string answer, std::function<void(const std::string&)> send) {
  loop_.post([answer = std::move(answer), send = std::move(send)] { send(answer); });
}

}  // namespace tools::daemon
