// nemuri doctor: can every VM migrate to every host? If not, says why and what to
// do.

#include <algorithm>

#include "actors/host/power_profile.h"
#include "drivers/config/members.h"
#include "drivers/openstack/cloud.h"
#include "drivers/os/log.h"
#include "drivers/redis/access.h"
#include "drivers/redis/sentinels.h"
#include "drivers/redis/server.h"
#include "drivers/xml/domain_resources.h"
#include "drivers/xml/domain_xml.h"
#include "tools/base/load_config.h"
#include "tools/cli/commands.h"
#include "tools/cli/doctor/common_cpu.h"
#include "tools/cli/doctor/examination.h"
#include "tools/cli/doctor/host_advice.h"
#include "tools/cli/doctor/pool_seen.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using doctor::Answer;
using doctor::PoolSeen;
using doctor::Row;
using drivers::config::Loaded;

namespace {

// The name of a VM cannot contain a slash.
reactor::Result<doctor::Subjects> read_subjects(const std::vector<std::string>& words) {
  doctor::Subjects out;
  for (const std::string& word : words) {
    if (!word.ends_with(".xml") && !word.contains('/')) {
      out.running.push_back(word);
      continue;
    }
    const auto xml = reactor::read_file(word, drivers::xml::kMaxDefinitionBytes);
    if (!xml.ok()) return reactor::Error{xml.error().code, word + ": " + xml.error().detail};
    auto facts = drivers::xml::read_domain(xml.value());
    if (!facts)
      return reactor::Error{reactor::Errc::malformed,
                            word + " is no definition of a VM in libvirt's XML: " +
                                drivers::xml::why_no_domain(xml.value()).value_or("")};
    out.new_vms.push_back({std::move(facts->requirements), std::move(facts->cpu),
                           drivers::xml::read_resources(xml.value())});
  }
  return out;
}

void add_last_errors(const Loaded& config, std::vector<Row>& rows) {
  const auto status = ask(config.drivers.tail_socket(), api::GetStatus{});
  if (!status.ok()) return;
  std::map<actors::VmId, std::optional<std::string>> errors;
  for (const api::VmStatus& vm : status.value().vms)
    errors[vm.id] = vm.last_error;
  for (Row& row : rows)
    row.last_error = errors[row.vm];
}

// What the pool would save depends on all its VMs, and on loads that only the controller knows.
void add_advice_on_cpus(const Loaded& config, const std::vector<Row>& rows, bool has_all_vms,
                        PoolSeen& pool) {
  const auto status = ask(config.drivers.tail_socket(), api::GetStatus{});
  const api::Status* loads = has_all_vms && status.ok() ? &status.value() : nullptr;
  if (auto advice = advice_on_cpus(pool, rows, config.settings, loads))
    pool.advice.push_back(*std::move(advice));
}

void add_advice_on_memory(const Loaded& config, PoolSeen& pool) {
  if (!config.settings.reclaim) return;
  std::vector<std::string>& out = pool.advice;
  std::ranges::move(advice_on_swap(pool), std::back_inserter(out));
  const auto status = ask(config.drivers.tail_socket(), api::GetStatus{});
  if (!status.ok()) return;
  std::map<std::string, std::string> names;
  for (const api::VmStatus& vm : status.value().vms)
    if (vm.why_not_reclaimed) names[*vm.why_not_reclaimed] += ' ' + actors::as_name(vm.name);
  for (const auto& [why, vms] : names)
    out.push_back(
        fmt::format("`memory.reclaim` takes nothing from:{}\n  why: {}", actors::clean(vms), why));
}

/// The names of the hosts whose agents report such facts, each after a space.
std::string hosts_where(const PoolSeen& pool, const auto& applies) {
  std::string out;
  for (const doctor::HostSeen& host : pool.hosts)
    if (host.info && host.info->facts && applies(*host.info)) out += " " + host.host.text;
  return out;
}

void add_advice_on_tls(PoolSeen& pool) {
  using actors::ports::TlsKind;
  constexpr const char* kFix =
      "\n  fix: install libvirt 11.6 or later there, and type `nemuri host add` again";
  const auto hosts_with = [&](TlsKind kind) {
    return hosts_where(
        pool, [&](const auto& info) { return info.facts->tls && info.facts->tls->kind == kind; });
  };
  if (const std::string hosts = hosts_with(TlsKind::rsa); !hosts.empty())
    pool.advice.push_back(
        "Migrations get forward secrecy only when QEMU's key is replaced, about once an hour, on:" +
        hosts + "\n  why: only RSA key exchange avoids a crash of QEMU with this libvirt" + kFix);
  const std::string without_rsa = hosts_where(
      pool, [](const auto& info) { return info.facts->tls && !info.facts->tls->allows_rsa; });
  if (const std::string hosts = hosts_with(TlsKind::tls13); !hosts.empty())
    pool.advice.push_back(
        "To avoid a crash of QEMU with TLS 1.3, a precopy never switches to postcopy, and large "
        "VMs use only precopy, to:" +
        hosts + "\n  why: RSA key exchange is forbidden on:" + without_rsa + kFix);
}

void add_advice_on_security(const Loaded& config, PoolSeen& pool) {
  const std::string plain = hosts_where(
      pool, [](const auto& info) { return !info.facts->migration_tls.value_or(false); });
  if (!plain.empty() && config.settings.migration.tls && !config.settings.manager)
    pool.advice.push_back(
        "The memory of migrating VMs is not encrypted to and from:" + plain +
        "\n  fix: remove other certificates of QEMU there (/etc/pki/qemu, qemu.conf), and type "
        "`nemuri host add`; or set migration.tls: false");
  if (config.settings.migration.tls && !config.settings.manager) add_advice_on_tls(pool);
  const auto redis = drivers::redis::endpoint_of(config.drivers, config.settings.pool);
  if (!redis.ok() || !pool.why_no_redis.empty()) return;
  const auto revision = ask_once(
      redis.value(), {"GET", drivers::redis::Keys{config.settings.pool}.access_revision()});
  const std::string behind = hosts_where(pool, [&](const auto& info) {
    const auto& own = info.facts->access_list;
    return revision.ok() && own && *own != revision.value().text &&
           info.state != actors::ports::AgentState::down;
  });
  if (!behind.empty())
    pool.advice.push_back("The firewall and the list of revoked hosts are out of date on:" +
                          behind + "\n  fix: if this lasts, see there: journalctl -u nemuri-renew");
}

std::vector<std::string> advice_on_setup(const Loaded& config) {
  const auto read = drivers::config::read_members(config.drivers.state_dir);
  const auto members = read.ok() ? read.value() : drivers::config::Members{};  // load() has checked
  std::string with_bmc, locked_out, with_old_secrets;
  for (const actors::HostConfig& host : config.settings.hosts) {
    const std::string password = drivers::redis::password_file(config.drivers.state_dir, host.name);
    if (config.drivers.revoked.contains(host.name))
      locked_out += " " + host.name.text;
    else if (members.contains(host.name.text) && !drivers::redis::retired_secrets(password).empty())
      with_old_secrets += " " + host.name.text;
    const auto member = members.find(host.name.text);
    if (member != members.end() && !member->second.bmc.empty() && !host.reads_power)
      with_bmc += " " + host.name.text;
  }
  std::vector<std::string> out;
  if (!locked_out.empty())
    out.push_back("These hosts are locked out:" + locked_out +
                  "\n  fix: nemuri recover HOST; nemuri host remove HOST");
  if (!with_old_secrets.empty())
    out.push_back("These hosts still trust the old secrets:" + with_old_secrets +
                  "\n  fix: nemuri wake --all");
  if (!with_bmc.empty())
    out.push_back("nemuri does not use the BMCs of:" + with_bmc +
                  "\n  fix: nemuri init --bmc-user USER --bmc-password-file FILE");
  return out;
}

// The pool still works with these faults, but it would not survive the next one.
void add_advice_on_failover(const Loaded& config, std::vector<std::string>& out) {
  if (const auto plane = ask(config.drivers.tail_socket(), api::GetControllers{}); plane.ok())
    for (const api::ControllerStatus& one : plane.value().controllers)
      if (!one.ready)
        out.push_back("The controller at " + one.address +
                      " is not ready to take over\n  fix: " + one.why);
  const auto redis = drivers::redis::endpoint_of(config.drivers, config.settings.pool);
  if (!redis.ok()) return;
  if (const auto failing = failing_sentinels(redis.value()); !failing.empty())
    out.push_back(
        "These Sentinels name no working Redis: " + to_string(failing) +
        "\n  fix: check their machines, and the units nemuri-sentinel and nemuri-redis there");
}

// Prometheus reads the metrics each minute by default, so ten minutes without a reading mean none.
void add_advice_on_alerts(const Loaded& config, std::vector<std::string>& out) {
  constexpr std::chrono::minutes kScrapedWithin{10};
  if (!config.drivers.alert.argv.empty()) return;
  const auto plane = ask(config.drivers.tail_socket(), api::GetControllers{});
  const auto read_ago = plane.ok() ? plane.value().metrics_read_ago : std::nullopt;
  if (read_ago && *read_ago < kScrapedWithin) return;
  out.emplace_back(
      "No alert would reach anybody: conf.yaml has no alert.command, and no Prometheus reads the "
      "metrics\n  fix: set up one of them, as docs/alerts.md or docs/monitoring.md says");
}

void add_advice_on_versions(PoolSeen& pool) {
  using actors::ports::HostCapabilities;
  for (const auto& [program, field] : {std::pair{"QEMU", &HostCapabilities::qemu_version},
                                       std::pair{"libvirt", &HostCapabilities::libvirt_version}}) {
    std::int64_t newest = 0;
    for (const doctor::HostSeen& host : pool.hosts)
      newest = std::max(newest, host.inspection.capabilities.*field);
    std::string behind;
    for (const doctor::HostSeen& host : pool.hosts)
      if (host.seen() && host.inspection.capabilities.*field < newest)
        behind += " " + host.host.text;
    if (!behind.empty())
      pool.advice.push_back(fmt::format(
          "{0} is older than {1} on:{2}\n  fix: nemuri reboot{2} -- YOUR-UPGRADE-COMMAND", program,
          actors::preflight::version_text(newest), behind));
  }
}

// The controller and an agent may be one minor version apart.
void add_advice_on_agents(PoolSeen& pool) {
  const auto minors = [](const std::string& version) {
    std::istringstream numbers{version};
    std::int64_t major = 0, minor = 0;
    (numbers >> major).ignore() >> minor;
    return major * 1'000 + minor;
  };
  std::string apart;
  for (const doctor::HostSeen& host : pool.hosts)
    if (host.info && std::abs(minors(host.info->version) - minors(NEMURI_VERSION)) > 1)
      apart += fmt::format(" {} ({})", host.host.text, actors::as_name(host.info->version));
  if (!apart.empty())
    pool.advice.push_back("These agents may not work with nemuri " NEMURI_VERSION ":" + apart +
                          "\n  fix: install the same version everywhere");
}

void add_advice_on_cloud(const Loaded& config, PoolSeen& pool) {
  std::vector<drivers::openstack::PoolHost> hosts;
  hosts.reserve(pool.hosts.size());
  for (const doctor::HostSeen& host : pool.hosts)
    hosts.push_back({host.host, host.info && host.info->facts ? host.info->facts->manager_postcopy
                                                              : std::nullopt});
  auto [faults, notes] = drivers::openstack::examine(config.drivers.openstack, hosts);
  pool.cloud_works = faults.empty();
  for (const auto& lines : {faults, notes})
    pool.advice.insert(pool.advice.end(), lines.begin(), lines.end());
}

PoolSeen look(const Loaded& config, const doctor::Subjects& subjects, reactor::Duration limit) {
  reactor::Loop loop;
  doctor::Examination examination{
      loop, config, drivers::redis::endpoint_of(config.drivers, config.settings.pool), limit};
  PoolSeen out;
  examination.begin(subjects, [&](PoolSeen seen) {
    out = std::move(seen);
    loop.stop();
  });
  loop.run();
  out.advice = advice_on_setup(config);
  add_advice_on_security(config, out);
  add_advice_on_versions(out);
  add_advice_on_agents(out);
  std::ranges::move(advice_on_unread_vms(out), std::back_inserter(out.advice));
  std::ranges::move(advice_on_locks(out), std::back_inserter(out.advice));
  std::ranges::move(advice_on_idle_power(out), std::back_inserter(out.advice));
  add_advice_on_failover(config, out.advice);
  add_advice_on_alerts(config, out.advice);
  add_advice_on_memory(config, out);
  if (config.settings.manager) add_advice_on_cloud(config, out);
  for (std::size_t i = 0; i < out.hosts.size(); ++i)
    if (const auto& info = out.hosts[i].info; info && info->facts)
      out.hosts[i].sleep =
          how_it_sleeps(config.settings.hosts[i], config.settings.power, *info->facts);
  return out;
}

bool is(const Row& row, const std::string& wanted) {
  return row.name == wanted || row.vm.text() == wanted;
}

/// The first VM in the options that matches no row.
std::optional<std::string> unknown(const std::vector<Row>& rows, const doctor::Subjects& subjects) {
  for (const std::string& wanted : subjects.running)
    if (std::ranges::none_of(rows, [&](const Row& row) { return is(row, wanted); })) return wanted;
  return std::nullopt;
}

bool cannot_move(const Row& row) {
  return std::ranges::count(row.cells, Answer::no, &doctor::Cell::answer) > 0;
}

}  // namespace

int run_doctor(const DoctorOptions& options) {
  drivers::log::silence();  // the report already shows the errors of the drivers
  const auto subjects = read_subjects(options.vms);  // before root gives up its rights
  if (!subjects.ok()) return fail("doctor", subjects.error().detail, kBadUsage);
  auto config = load_config_as_service(options.config);
  if (!config) config = load_last_good(options.config);
  if (!config) return kBadUsage;
  if (config->settings.hosts.empty())
    return fail("doctor", "the pool has no hosts yet; type: nemuri host add NAME");
  PoolSeen pool = look(*config, subjects.value(), reactor::Duration{options.limit_ms});
  std::vector<Row> rows = judge(pool, config->settings);
  const bool all_are_read =
      std::ranges::all_of(pool.hosts, [](const auto& host) { return host.unread.empty(); });
  if (const auto name = unknown(rows, subjects.value()); name && all_are_read)
    return fail("doctor", "no VM '" + *name + "' found on the hosts that answered");
  add_last_errors(*config, rows);
  for (const doctor::NewVm& vm : pool.new_vms) {
    auto row = judge(pool, config->settings, vm);
    if (!row)
      return fail("doctor",
                  "no agent has answered in time; a host must be awake, and the controller must "
                  "run; on a busy machine, raise --limit");
    rows.push_back(*std::move(row));
  }
  add_advice_on_cpus(*config, rows, options.vms.empty(), pool);
  const std::string said = options.json ? as_json(pool, rows) : as_text(pool, rows);
  std::fputs(said.c_str(), stdout);
  const bool any = std::ranges::any_of(pool.hosts, &doctor::HostSeen::seen);
  return any && pool.cloud_works && std::ranges::none_of(rows, cannot_move) ? 0 : kFailed;
}

}  // namespace tools::cli
