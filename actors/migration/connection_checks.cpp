// Checks that the source of a migration reaches the target's ports, and that TLS works between
// them.
#include "actors/base/text.h"
#include "actors/migration/checks.h"

namespace actors::preflight {

using enum Severity;
using ports::HostFacts;

namespace {

struct TlsOfHosts {
  ports::MigrationTls source, target;
};

/// None: nemuri does not ask for TLS in this migration.
std::optional<TlsOfHosts> tls_of(const Move& move) {
  const HostFacts *from = facts_of(move.source), *to = facts_of(move.target);
  if (!move.wants_tls || move.by_manager || !from || !to) return std::nullopt;
  if (from->migration_tls != true || to->migration_tls != true) return std::nullopt;
  return TlsOfHosts{from->tls.value_or(ports::MigrationTls{}),
                    to->tls.value_or(ports::MigrationTls{})};
}

}  // namespace

void address(const Move& move, Report& report) {
  const HostSide& to = move.target;
  const HostFacts* facts = facts_of(to);
  if (facts && facts->address_here == false)
    report.add(no, Check::address, "correct --migration-address of its agent",
               "the migration address {} is on no interface of {}", to.info->migration_address,
               to.host.text);
  if (!to.silent_port || (move.source.probe && move.source.probe->closed_ports)) return;
  const HostFacts ports = facts ? *facts : HostFacts{};
  report.add(
      warning, Check::address,
      fmt::format("open ports {} to {} between the hosts", ports.first_port, ports.last_port),
      "the migration address of {}, port {}, does not answer this machine", to.host.text,
      *to.silent_port);
}

// The source's agent has tried the ports. The target's agent answers, so its host is up.
void closed_ports(const Move& move, Report& report) {
  const ports::ProbeResult* probe = move.source.probe;
  const HostFacts* facts = facts_of(move.target);
  if (!probe || !probe->closed_ports || !facts || !move.target.probe) return;
  const ports::HostInfo& target = *move.target.info;
  const auto check = [&](const ports::TcpPort& port, const std::string& needed) {
    if (std::ranges::count(*probe->closed_ports, port) == 0) return;
    report.add(no, Check::address,
               fmt::format("open TCP {} in the firewall of {} for the pool's machines; with ufw or "
                           "firewalld, you can add that host again",
                           needed, move.target.host.text),
               "port {} of {} is closed for {}", needed, move.target.host.text,
               move.source.host.text);
  };
  check({target.address, ports::kLibvirtPort}, std::to_string(ports::kLibvirtPort));
  check({target.migration_address, facts->last_port},
        fmt::format("{}-{}", facts->first_port, facts->last_port));
}

// libvirt would only say "TLS handshake failed", and leave the reason in a log of QEMU.
void handshake(const Move& move, Report& report) {
  const auto tls = tls_of(move);
  if (!tls) return;
  const auto check = [&](const HostSide& side, const ports::MigrationTls& own) {
    if (!own.fault) return;
    report.add(no, Check::qemu,
               "check its clock, its crypto policy and /etc/pki/qemu, then type there: systemctl "
               "start nemuri-renew",
               "TLS does not work for QEMU on {}: {}", side.host.text, in_quotes(*own.fault));
  };
  check(move.source, tls->source);
  check(move.target, tls->target);
  if (tls->target.kind == ports::TlsKind::rsa && !tls->source.allows_rsa)
    report.add(
        no, Check::qemu,
        "wait a minute for a new certificate; if none comes, upgrade nemuri-agent on " +
            move.target.host.text,
        "the crypto policy of {} forbids RSA key exchange, which the certificate of {} needs",
        move.source.host.text, move.target.host.text);
}

// A postcopy sends each page once, over the main connection. GnuTLS renews the key after 2^24
// records, and QEMU makes two records of a page, so that is after 32 GiB. The rest is a margin for
// the pages that are sent before the switch, or again after a resume.
void rekey(const Move& move, Report& report) {
  constexpr std::int64_t kMaxGib = 24;
  if (move.vm.memory <= Kib{kMaxGib << 20} || !may_crash_at_rekey(move)) return;
  report.add(precopy, Check::qemu,
             "install libvirt 11.6 or later on one of the two hosts, and add that host again",
             "{} encrypts with TLS 1.3, which crashes QEMU in a postcopy of more than {} GiB",
             move.target.host.text, kMaxGib);
}

bool may_crash_at_rekey(const Move& move) {
  const auto tls = tls_of(move);
  return tls && tls->target.kind == ports::TlsKind::tls13 &&
         tls->source.kind != ports::TlsKind::tls12;
}

// A QEMU that waits for a migration would take the agent's connection for the source. libvirt gives
// each one the lowest free port, so the last port of a large range is unused.
std::vector<ports::TcpPort> ports_to_check(const ports::HostInfo& target,
                                           std::string_view libvirt_uri) {
  constexpr std::int64_t kLargeRange = 16;
  std::vector<ports::TcpPort> out;
  if (!target.facts || !target.facts->access_list) return out;
  if (libvirt_uri == "qemu+tls://" + ports::in_uri(target.address) + "/system")
    out.push_back({target.address, ports::kLibvirtPort});
  if (target.facts->last_port - target.facts->first_port >= kLargeRange)
    out.push_back({target.migration_address, target.facts->last_port});
  return out;
}

}  // namespace actors::preflight
