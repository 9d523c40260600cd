// nemuri redis script and nemuri redis use: moves a pool to a Redis that outlives one machine.
#include <fmt/ranges.h>
#include <unistd.h>

#include <filesystem>
#include <set>

#include "drivers/config/text_rules.h"
#include "drivers/redis/lease.h"
#include "drivers/redis/sentinels.h"
#include "drivers/redis/server.h"
#include "tools/base/load_config.h"
#include "tools/cli/replay/redis_copy.h"
#include "tools/cli/setup/installation.h"
#include "tools/cli/setup/setup.h"

namespace tools::cli {

namespace {

using drivers::config::Loaded;
using drivers::redis::BlockingClient;
using drivers::redis::Keys;
using drivers::redis::Value;
using drivers::redis::Words;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

constexpr int kSentinelPort = 7382;

// One script for all machines. All servers have one certificate, and the password ends with its
// digest. The servers bind to all addresses, because systemd may start them before the network.
// Debian's packages of the servers would start a Redis without a password, whose user could read
// the certificate's key. redis-tools has the same program, which acts by the name under which it
// runs. After `nemuri pool rotate-secrets`, the script keeps only the data.
constexpr const char* kSentinelScript = R"sh(set -eu
umask 077
fail() {{ echo "$(uname -n): $*" >&2; exit 1; }}
own=$(for address in {machines}; do [ -z "$(ip -o addr show to "$address")" ] || echo "$address"; done | head -n 1)
[ -n "$own" ] || fail "this machine has none of the addresses {machines}"
[ "$(id -u)" = 0 ] || fail "run this script as root"
R=${{NEMURI_ROOT:-}}
bin=$R/usr/local/libexec/nemuri-redis state=$R/var/lib/nemuri-redis units=$R/etc/systemd/system
# Keeps the program that has written the data, because Redis and Valkey may not read each other's.
server() {{ {{ [ -x "$bin/redis-server" ] && readlink "$bin/redis-server"; }} || command -v redis-check-rdb || command -v valkey-check-rdb; }}
server >/dev/null || ! command -v apt-get >/dev/null ||
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q redis-tools </dev/null >/dev/null
server >/dev/null || fail "install redis or valkey, but do not enable its service"
unit() {{ # unit NAME PROGRAM
  ln -sf "$(server)" "$bin/$2"
  cat >"$units/nemuri-$1.service" <<END
[Unit]
Description=$2 for nemuri
After=network.target

[Service]
Type=notify
ExecStart=$bin/$2 $state/$1.conf --supervised systemd
Restart=always
User=nemuri-redis
DynamicUser=yes
StateDirectory=nemuri-redis
StateDirectoryMode=0700

[Install]
WantedBy=multi-user.target
END
}}
(umask 022 && mkdir -p "$bin" "$units" "${{state%/*}}" && unit redis redis-server && unit sentinel redis-sentinel)
has() {{ for one; do case $(cat "$state/sentinel.conf" 2>/dev/null) in *"$one"*) return 0; esac; done; return 1; }}
retired='{retired}'
if ! has {password}; then
  if [ -e "$state/sentinel.conf" ]; then
    has $retired || fail "another pool has set up $state"
    systemctl stop nemuri-sentinel nemuri-redis
  elif [ -n "$retired" ] && [ "$own" = {first} ]; then
    fail "the first machine becomes the master, so name one first that has the pool's data"
  fi
  mkdir -p "$state" && cd "$state"
  echo '{pem}' >tls.pem
  common="port 0
bind * -::*
protected-mode no
tls-cert-file $state/tls.pem
tls-key-file $state/tls.pem
tls-ca-cert-file $state/tls.pem
tls-auth-clients no
tls-replication yes
dir $state
user default off resetpass ~* &* +@all
user {user} on >{password} ~* &* +@all"
  cat >redis.conf <<END
$common
tls-port 7381
replica-announce-ip $own
masteruser {user}
masterauth {password}
$([ "$own" = {first} ] || echo replicaof {first} 7381)
min-replicas-to-write 1
min-replicas-max-lag 3
repl-backlog-size 64mb
repl-diskless-sync-delay 0
repl-timeout 20
appendonly yes
save ""
maxmemory {memory}
hash-max-listpack-entries 0
END
  cat >sentinel.conf <<END
$common
tls-port {port}
sentinel announce-ip $own
sentinel sentinel-user {user}
sentinel sentinel-pass {password}
sentinel monitor nemuri {first} 7381 2
sentinel auth-user nemuri {user}
sentinel auth-pass nemuri {password}
sentinel down-after-milliseconds nemuri 3000
sentinel failover-timeout nemuri 3000
END
fi
if firewall-cmd -q --state 2>/dev/null; then
  device=$(ip -o addr show to "$own" | awk '{{ print $2; exit }}')
  zone=$(firewall-cmd --get-zone-of-interface "$device" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone)
  for when in '' --permanent; do firewall-cmd -q $when --zone "$zone" --add-port 7381-{port}/tcp; done
fi
! LC_ALL=C ufw status 2>/dev/null | grep -q '^Status: active' || ufw allow 7381:{port}/tcp comment nemuri-redis >/dev/null
systemctl enable -q --now nemuri-redis nemuri-sentinel
echo "$(uname -n): Redis and Sentinel run on the ports 7381 and {port}, with TLS."
)sh";

// Root runs the script, but the user `nemuri` can write the files that go into it.
bool consists_of(std::string_view text, std::string_view signs) {
  return std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || signs.contains(c);
  });
}

Result<std::string> sentinel_script(const Loaded& config,
                                    const std::vector<std::string>& machines) {
  using namespace drivers::redis;
  const std::string pem = secret_path(config, "sentinel.pem");
  if (const auto made = drivers::os::make_private_folder(config.drivers.state_dir + kSecrets);
      !made.ok())
    return made.error();
  auto digest = drivers::pki::own_certificate(pem);
  if (!digest.ok()) return digest;
  auto password = own_secret(config.drivers.state_dir, kSentinelSecret, digest.value());
  if (!password.ok()) return password;
  const std::string certificate = drivers::os::read_small_file(pem).value();
  if (!consists_of(password.value(), "") || !consists_of(certificate, "+/=- \n"))
    return Error{Errc::malformed, secret_path(config, kSentinelSecret) + " or its .pem is damaged"};
  auto retired = retired_secrets(secret_path(config, kSentinelSecret));
  std::erase_if(retired, [](const std::string& one) { return !consists_of(one, ""); });
  const std::size_t hosts = std::max<std::size_t>(config.settings.hosts.size(), 16);
  return fmt::format(
      kSentinelScript, fmt::arg("machines", fmt::format("{}", fmt::join(machines, " "))),
      fmt::arg("retired", fmt::format("{}", fmt::join(retired, " "))),
      fmt::arg("first", machines.front()), fmt::arg("user", drivers::RedisSettings{}.user),
      fmt::arg("password", password.value()), fmt::arg("pem", certificate),
      fmt::arg("port", kSentinelPort),
      fmt::arg("memory", memory_limit(config.drivers.redis, hosts)));
}

// A pool of this name may be there already. Only an earlier try of this controller is replaced.
Result<Unit> check_target(const Loaded& config, const drivers::redis::Endpoint& target) {
  const auto leader = ask_once(target, {"GET", Keys{config.settings.pool}.leader()});
  if (!leader.ok()) return Error{Errc::refused, leader.error().detail + "; nothing was changed"};
  if (const auto failing = failing_sentinels(target); !failing.empty())
    return Error{Errc::refused, "no Sentinel of this Redis answers at " + to_string(failing) +
                                    "; nothing was changed"};
  const auto own = drivers::os::read_small_file(config.drivers.state_dir + "/controller-name");
  if (leader.value().text.empty() || (own.ok() && own.value() == leader.value().text))
    return Unit{};
  return Error{Errc::refused, "that Redis has a pool " + config.settings.pool +
                                  " already, last led by " + leader.value().text +
                                  "; nothing was changed"};
}

// Copies strings and hashes. The streams have only the past.
Result<Unit> copy_key(BlockingClient& source, BlockingClient& target, const std::string& key) {
  const auto type = source.ask({"TYPE", key});
  if (!type.ok()) return type.error();
  const bool is_hash = type.value().text == "hash";
  if (!is_hash && type.value().text != "string") return Unit{};
  const auto value = source.ask({is_hash ? "HGETALL" : "GET", key});
  if (!value.ok()) return value.error();
  Words write = is_hash ? Words{"HSET", key} : Words{"SET", key, value.value().text};
  for (const Value& item : value.value().items)
    write.push_back(item.text);
  const auto written = target.ask(write);
  return written.ok() ? Result<Unit>{Unit{}} : written.error();
}

Result<Unit> copy_pool(const Keys& keys, BlockingClient& source, BlockingClient& target) {
  const auto old = target.ask({"KEYS", keys.prefix() + "*"});
  const auto all = old.ok() ? source.ask({"KEYS", keys.prefix() + "*"}) : old;
  if (!all.ok()) return all.error();
  for (const Value& key : old.value().items)
    if (const auto gone = target.ask({"UNLINK", key.text}); !gone.ok()) return gone.error();
  for (const Value& key : all.value().items) {
    if (key.text == keys.lease() || key.text.starts_with(keys.join(""))) continue;
    if (auto copied = copy_key(source, target, key.text); !copied.ok()) return copied;
  }
  return Unit{};
}

// Our own Redis has ended with the controller, so we read its files.
Result<Unit> copy_state(const Loaded& from, const drivers::redis::Endpoint& to) {
  const std::string& state_dir = from.drivers.state_dir;
  if (!drivers::redis::Holder::take(state_dir).ok())
    return Error{Errc::refused, "first stop the controller; nothing was changed"};
  auto endpoint = drivers::redis::endpoint_of(from.drivers, from.settings.pool).value();
  std::unique_ptr<RedisCopy> own;
  if (from.drivers.redis.url.empty()) {
    if (!std::filesystem::exists(state_dir + "/redis")) return Unit{};
    auto copy = RedisCopy::start(state_dir);
    if (!copy.ok()) return copy.error();
    own = std::move(copy).value();
    endpoint = drivers::redis::parse_url("unix:" + own->socket()).value();
  }
  BlockingClient source{endpoint}, target{to};
  return copy_pool(Keys{from.settings.pool}, source, target);
}

}  // namespace

int print_redis_script(const RedisOptions& options) {
  const std::set<std::string> machines{options.machines.begin(), options.machines.end()};
  if (machines.size() != 3 || !std::ranges::all_of(machines, reactor::is_address))
    return fail("redis script", "name three different machines, by their IP addresses", kBadUsage);
  if (isatty(STDOUT_FILENO) != 0)
    return fail("redis script", "the script has secrets; add `| ssh MACHINE sh` for each machine",
                kBadUsage);
  const auto config = load_config_as_service(options.config);
  if (!config) return kBadUsage;
  const auto script = sentinel_script(*config, options.machines);
  if (!script.ok()) return fail("redis script", script.error().detail);
  std::vector<drivers::redis::HostPort> sentinels;
  sentinels.reserve(options.machines.size());
  for (const std::string& machine : options.machines)
    sentinels.push_back({machine, kSentinelPort});
  const std::string url = fmt::format("sentinel://{}/nemuri", to_string(sentinels));
  std::fputs(script.value().c_str(), stdout);
  if (!config->drivers.redis.url.starts_with("sentinel://"))
    fmt::print("echo 'After all three machines, type: nemuri redis use {}'\n", url);
  else if (config->drivers.redis.url != url)
    fmt::print("echo 'After all three machines, set redis.url to {}, and restart nemuri.'\n", url);
  return 0;
}

int use_redis(const RedisOptions& options) {
  const auto config = load_config(options.config);
  if (!config) return kBadUsage;
  if (const auto fault = drivers::config::bad_redis_url(options.url); fault || options.url.empty())
    return fail("redis use", fault.value_or("the address is empty"), kBadUsage);
  if (config->drivers.redis.url == options.url)
    return std::puts("The pool uses this Redis already.") < 0;
  if (config->drivers.redis.listen.contains(','))
    return fail("redis use", "first stop the standby, and delete it from redis.listen", kBadUsage);
  drivers::DriverSettings next = config->drivers;
  next.redis.url = options.url;
  next.redis.user = options.user.empty() ? drivers::RedisSettings{}.user : options.user;
  next.redis.password_file = options.password_file;
  if (options.password_file.empty() && options.url.starts_with("sentinel://")) {
    next.redis.password_file = secret_path(*config, kSentinelSecret);
    if (access(next.redis.password_file.c_str(), F_OK) != 0 && errno == ENOENT)
      return fail("redis use", "first set up the three machines; see nemuri redis script --help");
  }
  const auto target = drivers::redis::endpoint_of(next, config->settings.pool);
  if (!target.ok()) return fail("redis use", target.error().detail, kBadUsage);
  const auto text = edited_settings(
      options.config, config->text, "redis",
      {{"url", options.url}, {"user", options.user}, {"password_file", next.redis.password_file}});
  if (!text.ok()) return fail("redis use", text.error().detail);
  const auto as_service = [&](const auto& work) {
    return as_service_user("redis use", next.state_dir, work);
  };
  if (!as_service([&] { return check_target(*config, target.value()); })) return kFailed;
  if (const std::string unit = unit_of(options.config); !unit.empty())
    if (const auto done = control_unit("stop", unit); !done.ok())
      return fail("redis use", done.error().detail);
  int code = as_service([&] { return copy_state(*config, target.value()); }) ? 0 : kFailed;
  if (const auto written = code == 0 ? write_settings(options.config, text.value()) : Unit{};
      !written.ok())
    code = fail("redis use", written.error().detail);
  if (code == 0) std::puts("The pool's state is copied, and conf.yaml names the new Redis.");
  if (code != 0 && unit_of(options.config).empty()) return code;
  return std::max(code, restart_controller("redis use", options.config));
}

}  // namespace tools::cli
