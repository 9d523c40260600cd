#include "tools/agent/access_watch.h"

#include <algorithm>
#include <utility>

#include "drivers/os/log.h"
#include "tools/agent/membership.h"
#include "tools/agent/tls_policy.h"

namespace tools::agent {

namespace {

using reactor::Duration;

constexpr Duration kLookEvery{5'000}, kMaxRetryPause{60'000}, kRenewalLimit{300'000};

// systemctl would send its exit code to the agent's socket for notifications.
std::vector<std::string> renewal() {
  return {"env", "-u", "NOTIFY_SOCKET", "systemctl", "start", "nemuri-renew.service"};
}

}  // namespace

AccessWatch::AccessWatch(reactor::Loop& loop, drivers::redis::Connection& redis,
                         const drivers::redis::Keys& keys, std::function<void()> renewed)
    : loop_(loop),
      redis_(redis),
      key_(keys.access_revision()),
      renewed_(std::move(renewed)),
      timer_(loop, [this] { confirm(); }) {
  if (installed_access_list()) timer_.start(kLookEvery, kLookEvery);
}

void AccessWatch::confirm(Done done) {
  if (!installed_access_list()) return done(std::nullopt);
  if (!redis_.up() && drivers::redis::is_refused_login(redis_.why_down()))
    return renew(std::move(done));
  redis_.command({"GET", key_}, [this, done = std::move(done)](const auto& reply) {
    if (!reply.ok()) return done(reply.error().detail);
    if (reply.value().text != revision_ || crypto_policy() != policy_) return renew(done);
    done(std::nullopt);
  });
}

void AccessWatch::renew(Done done) {
  if (loop_.now() < retry_at_) return done(failure_);
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  revision_.reset();
  policy_ = crypto_policy();
  children_.run({renewal(), kRenewalLimit}, [this](const auto& result) { ended(result); });
}

void AccessWatch::ended(const drivers::os::ChildResult& result) {
  failure_ = result.good() ? "" : "nemuri-renew.service has failed";
  pause_ = result.good() ? Duration{} : std::clamp(2 * pause_, kLookEvery, kMaxRetryPause);
  retry_at_ = loop_.now() + pause_;
  if (result.good()) {
    revision_ = installed_access_list();
    renewed_();
  } else {
    drivers::log::warn("{}", drivers::os::describe(renewal(), result));
  }
  for (const Done& done : std::exchange(waiting_, {}))
    done(result.good() ? Failure{} : failure_);
}

}  // namespace tools::agent
