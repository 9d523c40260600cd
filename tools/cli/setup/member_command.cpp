// nemuri host add and nemuri host remove. drivers/member.h describes a join.
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <csignal>
#include <thread>

#include "actors/base/json.h"
#include "drivers/config/members.h"
#include "drivers/config/text_rules.h"
#include "drivers/pki/certificate.h"
#include "drivers/redis/access.h"
#include "drivers/redis/server.h"
#include "tools/base/load_config.h"
#include "tools/cli/setup/setup.h"
#include "tools/cli/socket_client.h"
#include "tools/daemon/authorities.h"

namespace tools::cli {

namespace {

using drivers::config::Loaded;
using drivers::redis::Words;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

Result<drivers::redis::Value> ask_redis(const Loaded& config, const Words& words) {
  const auto redis = drivers::redis::endpoint_of(config.drivers, config.settings.pool);
  return redis.ok() ? drivers::redis::ask_once(redis.value(), words) : redis.error();
}

// A standby's own answer names the leader.
Result<api::Status> ask_controller(const Loaded& config) {
  auto answer = ask(config.drivers.tail_socket(), api::GetStatus{});
  if (answer.ok() || answer.error().code == Errc::refused) return answer;
  return Error{Errc::unreachable, "the controller does not run; type: systemctl start nemuri"};
}

std::optional<std::string> why_none_can_join(const MemberOptions& options, const Loaded& config) {
  const std::string& listen = config.drivers.redis.listen;
  for (const std::string& host : options.hosts)
    if (auto fault = drivers::config::bad_name(host)) return fault;
  if (!options.address.empty() && options.hosts.size() > 1) return "--address is for a single host";
  if (listen.empty() || listen.starts_with("0.0.0.0:") || listen.starts_with("[::]:"))
    return "hosts cannot reach the controller; write an address of this machine as redis.listen "
           "in " +
           options.config + ", and restart nemuri";
  return std::nullopt;
}

/// Returns whether the host had a line that was still valid.
bool cancel_invitations(const Loaded& config, const std::string& host) {
  const auto keys =
      ask_redis(config, {"KEYS", drivers::redis::Keys{config.settings.pool}.join("*")});
  if (!keys.ok()) return false;
  bool found = false;
  for (const drivers::redis::Value& key : keys.value().items) {
    if (key.text.size() - key.text.rfind(':') - 1 != drivers::kTokenLength)
      continue;  // an old password
    const auto saved = ask_redis(config, {"GET", key.text});
    drivers::Invitation invitation;
    if (saved.ok() && actors::from_json_text(saved.value().text, invitation) &&
        invitation.host == host)
      found = ask_redis(config, {"DEL", key.text}).ok();
  }
  return found;
}

/// Returns the word that the host needs. Its end is the digest of the certificate that the host
/// must expect of the controller.
Result<std::string> invite(const Loaded& config, const drivers::Invitation& invitation) {
  constexpr const char* kSeconds = "3600";
  const std::string& state_dir = config.drivers.state_dir;
  if (const auto leads = ask_controller(config); !leads.ok()) return leads.error();
  auto digest = drivers::pki::own_certificate(state_dir + drivers::redis::kCertificate);
  if (!digest.ok()) return digest;
  if (cancel_invitations(config, invitation.host))
    fmt::print(stderr, "The older line for {} no longer works.\n", invitation.host);
  const std::string token = drivers::pki::random_hex(16) + digest.value();
  const std::string key = drivers::redis::Keys{config.settings.pool}.join(token);
  const auto saved = ask_redis(config, {"SET", key, actors::json_text(invitation), "EX", kSeconds});
  if (!saved.ok()) return saved.error();
  return fmt::format("{}/{}/{}", config.drivers.redis.listen, config.settings.pool, token);
}

// Once the host has left the pool, nemuri can no longer wake it or finish its migrations. In a dry
// run no VM can move, so the VMs leave the pool with their host.
std::optional<std::string> why_host_must_stay(const api::Status& status, const std::string& name) {
  using enum actors::HostState;
  const actors::HostId id{name};
  actors::HostState state = unreachable;
  for (const api::HostStatus& host : status.hosts)
    if (host.name == id) state = host.state;
  if (state == asleep || state == suspending || state == waking)
    return fmt::format("{0} is {1}; first type: nemuri wake {0}; nemuri maintenance {0}", name,
                       name_of(state));
  const auto involves_it = [&](const api::MigrationStatus& one) {
    return one.source == id || one.target == id;
  };
  if (status.dry_run && state == awake && std::ranges::none_of(status.migrations, involves_it)) {
    if (std::ranges::contains(status.vms, id, &api::VmStatus::host))
      fmt::print(stderr,
                 "The pool is in a dry run, so the VMs of {} stay there, and keep running.\n",
                 name);
    return std::nullopt;
  }
  for (const api::VmStatus& vm : status.vms)
    if (vm.host == id || vm.target == id)
      return fmt::format("{0} has VMs; first type: nemuri {1} {0}. For a stolen host, use --force",
                         name, state == awake ? "maintenance" : "recover");
  if (state != awake)
    fmt::print(stderr, "{} does not answer, so nemuri cannot check that it has no VMs.\n", name);
  for (const api::InactiveVmStatus& vm : status.shut_off)
    if (state == awake && vm.host == id)
      return fmt::format(
          "{0} defines VMs that are shut off; to move them, type `nemuri maintenance {0}`. If one "
          "stays, `nemuri recover {0}` moves it, or says what to do",
          name);
  return std::nullopt;
}

// Tries the settings without the host's file, because rules or meters may name the host.
std::optional<std::string> why_settings_need(const std::string& path, const std::string& name) {
  const auto read = drivers::config::load(path, name);
  if (const auto* faults = std::get_if<drivers::config::Faults>(&read))
    return "first correct what would be wrong without " + name + ": " +
           to_text(*faults, path, "; ");
  if (std::get<Loaded>(read).drivers.wake.hosts.contains({name}))
    return "first delete the entry of " + name + " under `hosts` in " + path +
           ", and then repeat this command";
  return std::nullopt;
}

bool lists(const api::Status& status, const actors::HostId& host) {
  return std::ranges::count(status.hosts, host, &api::HostStatus::name) > 0;
}

// A host that has not joined exists only by its entry in conf.yaml. After the operator has deleted
// that, the controller and Redis still know the host.
bool has_remains(const Loaded& config, const api::Status& status, const actors::HostId& host) {
  const auto record =
      ask_redis(config, {"EXISTS", drivers::redis::Keys{config.settings.pool}.wakes(host)});
  return lists(status, host) || (record.ok() && record.value().integer > 0);
}

// Does what `systemctl reload nemuri` does. If it fails, has_left() stays false.
void reload_controller(const Loaded& config) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  config.drivers.tail_socket().copy(address.sun_path, sizeof address.sun_path - 1);
  const reactor::Fd line{socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  ucred controller{};
  socklen_t size = sizeof controller;
  if (connect(line.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) return;
  getsockopt(line.get(), SOL_SOCKET, SO_PEERCRED, &controller, &size);
  if (controller.pid > 0) kill(controller.pid, SIGHUP);
}

// True if the controller has dropped the host, and a standby can know of that, too.
bool has_left(const Loaded& config, const actors::HostId& host) {
  const auto status = ask_controller(config);
  if (!status.ok() || lists(status.value(), host)) return false;
  const std::string digests = drivers::redis::Keys{config.settings.pool}.files() + ":digests";
  const auto shared = ask_redis(config, {"HEXISTS", digests, "hosts/" + host.text + ".json"});
  return shared.ok() && shared.value().integer == 0;
}

// Until the host has left, the controller would write its record again. Its samples stay as long as
// the journal that refers to them, because a replay needs them.
Result<drivers::redis::Value> forget_in_redis(const Loaded& config, const actors::HostId& host) {
  constexpr int kTries = 50;
  constexpr std::chrono::milliseconds kPause{300};  // the proxy closes the host's connections
  const drivers::redis::Keys keys{config.settings.pool};
  for (int tries = 0; tries < kTries; ++tries) {
    std::this_thread::sleep_for(kPause);
    if (!has_left(config, host)) continue;
    const std::string keep_ms = std::to_string(config.drivers.redis.keep.count());
    if (auto ends = ask_redis(config, {"PEXPIRE", keys.stats(host), keep_ms}); !ends.ok())
      return ends;
    return ask_redis(config, {"UNLINK", keys.host(host), keys.commands(host), keys.replies(host),
                              keys.wakes(host), keys.certificate(host)});
  }
  return Error{Errc::busy, "the controller has not dropped it; `nemuri tail --since 5m` says why"};
}

}  // namespace

int add_hosts(const MemberOptions& options) {
  const auto config = load_config_as_service(options.config);
  if (!config) return kBadUsage;
  if (const auto why = why_none_can_join(options, *config))
    return fail("host add", *why, kBadUsage);
  for (const std::string& host : options.hosts) {
    const auto word = invite(*config, {host, options.address});
    if (!word.ok()) return fail("host add", word.error().detail);
    fmt::print("echo {} | nemuri-agent --join  # on {}\n", word.value(), host);
  }
  std::fflush(stdout);
  std::fputs("Type each line as root on its host, within an hour. Then type here: nemuri doctor\n",
             stderr);
  return 0;
}

int remove_host(const MemberOptions& options) {
  const auto config = load_config_as_service(options.config);
  if (!config)
    return fail("host remove", "the host keeps its access; correct this, and repeat the command",
                kBadUsage);
  const std::string &name = options.hosts.front(), &state_dir = config->drivers.state_dir;
  const bool was_invited = cancel_invitations(*config, name);
  if (was_invited) fmt::print(stderr, "The line for {} no longer works.\n", name);
  const auto status = ask_controller(*config);
  if (!status.ok()) return fail("host remove", status.error().detail);
  if (!config->drivers.wake.hosts.contains({name}) && !has_remains(*config, status.value(), {name}))
    return was_invited ? 0 : fail("host remove", "there is no host '" + name + "' in the pool");
  const std::string member = drivers::config::member_file(state_dir, name);
  const bool has_joined = access(member.c_str(), F_OK) == 0;
  auto why = why_host_must_stay(status.value(), name);
  if (!why) why = why_settings_need(options.config, name);
  if (why && !options.force) return fail("host remove", *why);
  if (why && !has_joined)
    return fail("host remove",
                name + " has not joined, so nemuri cannot revoke its certificate; " + *why);
  if (const auto done = daemon::lock_out(state_dir, name); !done.ok())
    return fail("host remove", done.error().detail);
  if (why) {
    fmt::print(stderr,
               "{0} is locked out. It stays in the pool as unreachable, so that its VMs are not "
               "forgotten.\nSwitch it off, and type: nemuri recover {0}; nemuri host remove {0}\n",
               name);
    return 0;
  }
  if (has_joined && std::remove(member.c_str()) != 0)
    return fail("host remove", "cannot delete the file of " + name + ": " + std::strerror(errno));
  if (!has_joined) reload_controller(*config);  // it notices only a member's file by itself
  if (const auto forgotten = forget_in_redis(*config, {name}); !forgotten.ok())
    return fail("host remove", fmt::format("{} is not forgotten yet, so repeat this command: {}",
                                           name, forgotten.error().detail));
  if (!has_joined) {
    fmt::print(stderr,
               "{} has left the pool. Stop its agent. It had not joined, so nemuri cannot revoke "
               "its certificate.\n",
               name);
    return 0;
  }
  fmt::print(stderr,
             "{} has left the pool, and is locked out. To undo its set-up, type there as root:\n",
             name);
  std::puts("nemuri-agent --leave");
  return 0;
}

}  // namespace tools::cli
