// nemuri join: prints a command that sets up the agent of a host. The command fetches a script with
// the host's password from Redis. It works only once, and only for an hour.
#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <thread>

#include "actors/host/power_profile.h"
#include "drivers/redis/access.h"
#include "drivers/redis/certificate.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/private_files.h"
#include "drivers/redis/server.h"
#include "tools/commands/commands.h"
#include "tools/commands/load_config.h"

namespace commands {

namespace {

constexpr const char* kSeconds = "3600";  ///< how long the printed command works

// The host name and the password cannot end a here-document early: nemuri checked the name and
// generated the password. The script keeps the other lines of an existing agent.ini. It also keeps
// the migration address there, unless the host's address changes.
constexpr const char* kScript = R"(umask 077
mkdir -p /etc/nemuri
cat > /etc/nemuri/agent.secret <<'END'
{secret}
END
own=$(grep -Evs '^ *(host|pool|address|migration-address|redis|redis-user|redis-password-file) *=' /etc/nemuri/agent.ini)
migration=$(grep -Fqsx 'address = {address}' /etc/nemuri/agent.ini && sed -n 's/^ *migration-address *= *//p' /etc/nemuri/agent.ini)
cat > /etc/nemuri/agent.ini <<'END'
host = {host}
pool = {pool}
address = {address}
redis = {redis}
redis-user = agent-{host}
redis-password-file = /etc/nemuri/agent.secret
END
echo "migration-address = ${{migration:-{address}}}" >> /etc/nemuri/agent.ini
[ -z "$own" ] || printf '%s\n' "$own" >> /etc/nemuri/agent.ini
systemctl restart nemuri-agent || exit
host={host} address={address}
if grep -qsw mem /sys/power/state && grep -qsw deep /sys/power/mem_sleep ||
  grep -qs '^ *suspend-command' /etc/nemuri/agent.ini
then echo "$host: {with_s3}"
else echo "$host: {without_s3}"
fi
marked=$(grep -Ls manage=no /etc/libvirt/qemu/autostart/*.xml | sed 's|.*/||; s|\.xml$||' | paste -sd ' ')
[ -z "$marked" ] || echo "$host: after a boot, the controller now starts these VMs: $marked." \
  "If it needs one of them, such as a router, give that VM the label manage=no; see docs/power.md"
! grep -qs '^ON_SHUTDOWN=.\?suspend' /etc/default/libvirt-guests ||
  echo "$host: nemuri starts no VM that has saved memory; set ON_SHUTDOWN=shutdown in /etc/default/libvirt-guests"
)";

// This script prints how the host can be woken. If the host's address belongs to a bridge, the
// script uses the network card that is a port of this bridge.
constexpr const char* kSayHowToWake = R"(set -- $(ip -o -4 addr show to "$address" 2>/dev/null)
card=$2 broadcast=$6
[ "$5" = brd ] || broadcast=LAST-ADDRESS-OF-$4
for port in "/sys/class/net/$card/brif"/*; do
  [ ! -e "/sys/class/net/${port##*/}/device" ] || card=${port##*/}
done
[ -z "$card" ] || echo "$host: to wake it by Wake-on-LAN, write in conf.yaml:" \
  "wake: [{wol: {mac: \"$(cat "/sys/class/net/$card/address")\", broadcast: $broadcast}}]"
[ -z "$card" ] || ethtool "$card" 2>/dev/null | grep -q '^[[:space:]]*Wake-on:.*g' ||
  echo "$host: Wake-on-LAN is off for $card, or ethtool is not installed"
ipmitool lan print 2>/dev/null | awk '/^IP Address  /{print "its BMC has the address " $4}'
)";

std::string how_it_sleeps(const actors::Settings& settings, const std::string& host, bool has_s3) {
  const auto config =
      std::ranges::find(settings.hosts, actors::HostId{host}, &actors::HostConfig::name);
  if (config == settings.hosts.end()) return "is not in conf.yaml";
  return actors::how_it_sleeps(*config, settings.power,
                               {.qemu_user = {}, .address_here = {}, .can_suspend = has_s3});
}

/// Waits until the host has fetched the script, and then until its agent has reported.
int follow(const JoinOptions& options, const drivers::redis::Endpoint& redis,
           const std::string& key) {
  constexpr std::chrono::seconds kOften{1}, kReportsWithin{5};
  fmt::print(stderr, "Waiting for {}. Ctrl-C ends only the waiting.\n", options.host);
  for (;;) {
    const auto there = drivers::redis::ask_once(redis, {"EXISTS", key});
    if (!there.ok()) return fail("join", there.error().detail);
    if (there.value().integer == 0) break;
    std::this_thread::sleep_for(kOften);
  }
  std::this_thread::sleep_for(kReportsWithin);
  return run_doctor({.config = options.config});
}

}  // namespace

int join(const JoinOptions& options) {
  const auto config = load_config_as_service(options.config);
  if (!config) return kBadUsage;
  const std::string& listen = config->drivers.redis.listen;
  if (!config->drivers.redis.url.empty())
    return fail(
        "join",
        "it does not work with redis.url; set up each agent manually: see nemuri agent --help",
        kBadUsage);
  if (listen.empty())
    return fail(
        "join",
        "redis.listen is empty in " + options.config + ", so agents cannot reach nemuri's Redis",
        kBadUsage);
  if (listen.starts_with("0.0.0.0:") || listen.starts_with("[::]:"))
    return fail("join",
                "redis.listen in " + options.config + " is " + listen +
                    ", so hosts would connect to themselves; write an address of this machine "
                    "there, and restart nemuri",
                kBadUsage);
  const auto redis = drivers::redis::endpoint_of(config->drivers);
  const auto secret =
      drivers::redis::read_small_file(config->drivers.state_dir + drivers::redis::kSecrets + "/" +
                                      drivers::redis::agent_user({options.host}));
  if (!redis.ok() || !secret.ok())
    return fail("join", redis.ok() ? secret.error().detail : redis.error().detail);
  if (secret.value().empty())
    return fail("join", "nemuri has no password for " + options.host + " yet: list the host in " +
                            options.config + ", and type systemctl reload nemuri");
  const std::string& pool = config->settings.pool;
  const std::string script = fmt::format(
      kScript, fmt::arg("secret", secret.value()), fmt::arg("host", options.host),
      fmt::arg("pool", pool), fmt::arg("address", options.address), fmt::arg("redis", listen),
      fmt::arg("with_s3", how_it_sleeps(config->settings, options.host, true)),
      fmt::arg("without_s3", how_it_sleeps(config->settings, options.host, false)));
  const std::string token =
      drivers::redis::random_hex(16) + drivers::redis::certificate_in(secret.value());
  const std::string key = drivers::redis::Keys{pool}.join(token);
  for (const drivers::redis::Words& words :
       {drivers::redis::Words{"ACL", "SETUSER", drivers::redis::kNewcomer,
                              drivers::redis::password_rule(token)},
        drivers::redis::Words{"SET", key, script + kSayHowToWake, "EX", kSeconds}})
    if (const auto done = drivers::redis::ask_once(redis.value(), words); !done.ok())
      return fail("join", done.error().detail);
  fmt::print(stderr, "Type this as root on {}. It works once, and for an hour:\n", options.host);
  fmt::print("echo {}/{}/{} | nemuri-agent --join\n", listen, pool, token);
  std::fflush(stdout);
  return isatty(STDOUT_FILENO) == 1 ? follow(options, redis.value(), key) : 0;
}

}  // namespace commands
