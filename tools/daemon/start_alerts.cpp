#include "tools/daemon/start_alerts.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "actors/base/json.h"
#include "actors/pool/alerts.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "tools/base/wall_clock.h"

namespace tools::daemon {

namespace {

using actors::AlertKind;
using actors::AlertStep;
using drivers::config::Loaded;

/// Times count from 1970.
struct Sent {
  reactor::Duration first{}, last{};
  std::int64_t times = 0;
  static void fields(auto& archive, auto& self) {
    archive("first_ms", self.first)("last_ms", self.last)("times", self.times);
  }
};

// systemd's folder is in memory, so it also works if the state folder is the trouble.
std::string down_file(const Loaded& config) {
  const char* of_systemd = std::getenv("RUNTIME_DIRECTORY");
  return (of_systemd != nullptr ? of_systemd : config.drivers.state_dir) + "/down-" +
         config.settings.pool;
}

std::optional<Sent> read_down(const Loaded& config) {
  const auto text = reactor::read_file(down_file(config));
  Sent out;
  return text.ok() && actors::from_stored_text(text.value(), out) ? std::optional{out}
                                                                  : std::nullopt;
}

void send_alert(drivers::local::ExecAlert& command, const Loaded& config, actors::Alert alert,
                const Sent& sent, const std::function<void(bool)>& then = {}) {
  alert.actor = actors::ActorKind::pool;
  alert.id = alert.name = config.settings.pool;
  alert.times = sent.times;
  command.tell(alert_line(alert, alert.id, sent.first, wall_clock()), [then](const auto& done) {
    if (!done.ok()) drivers::log::error("alert.command failed: {}", done.error().detail);
    if (then) then(done.ok());
  });
}

}  // namespace

// After a power cut, the mail server may come later than we do. So a failed alert does not count.
// A user who may not write the pool's files is not its controller.
void raise_down(const Loaded& config, const std::string& why) {
  const auto folder = std::filesystem::path{down_file(config)}.parent_path();
  if (access(folder.c_str(), W_OK) != 0 && errno == EACCES) return;
  const reactor::Duration now = wall_clock();
  Sent sent = read_down(config).value_or(Sent{.first = now});
  if (config.drivers.alert.argv.empty() || abs(now - sent.last) < config.settings.alerts.every)
    return;
  sent = {sent.first, now, sent.times + 1};
  reactor::Loop loop;
  drivers::local::ExecAlert command{loop, config.drivers.alert};
  const actors::Alert alert{.kind = AlertKind::down,
                            .step = sent.times == 1 ? AlertStep::raised : AlertStep::repeated,
                            .reason = {.code = actors::ReasonCode::cannot_start, .detail = why}};
  send_alert(command, config, alert, sent, [&](bool done) {
    if (done)
      static_cast<void>(
          drivers::os::write_private_file(down_file(config), actors::json_text(sent)));
    loop.stop();
  });
  loop.run();
}

void clear_down(drivers::local::ExecAlert& command, const Loaded& config) {
  const auto sent = read_down(config);
  if (!sent) return;
  std::remove(down_file(config).c_str());
  const actors::Reason why{.code = actors::ReasonCode::trouble_over,
                           .detail = "the controller runs"};
  send_alert(command, config, {.kind = AlertKind::down, .step = AlertStep::cleared, .reason = why},
             *sent);
}

void raise_damaged(drivers::local::ExecAlert& command, const Loaded& config,
                   const actors::Reason& why) {
  send_alert(command, config, {.kind = AlertKind::damaged, .reason = why},
             {.first = wall_clock(), .times = 1});
}

}  // namespace tools::daemon
