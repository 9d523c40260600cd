#include "tools/cli/doctor/common_cpu.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"
#include "drivers/xml/cpu_xml.h"
#include "tools/cli/doctor/packing.h"

namespace doctor {

namespace {

using actors::Kib;
using actors::ports::CpuFit;
using actors::ports::GuestCpu;

std::string_view cpu_kind(const HostSeen& host) {
  return cpu_kind_of(host.info ? &*host.info : nullptr);
}

// Returns the place of the host that answers for this one: the host itself, or if it sleeps,
// another host with the same kind of CPU. None: there is no such host.
std::optional<std::size_t> stand_in(const PoolSeen& pool, std::size_t place) {
  const HostSeen& host = pool.hosts[place];
  if (host.seen()) return place;
  for (std::size_t other = 0; other < pool.hosts.size(); ++other)
    if (pool.hosts[other].seen() && !cpu_kind(host).empty() &&
        cpu_kind(pool.hosts[other]) == cpu_kind(host))
      return other;
  return std::nullopt;
}

bool is_barred_by_cpu(const Cell& cell) {
  using actors::preflight::Check;
  return std::ranges::any_of(cell.findings, [](const actors::preflight::Finding& one) {
    return one.check == Check::way_back ||
           (one.check == Check::cpu && one.severity == actors::preflight::Severity::no);
  });
}

bool is_restricted(const Row& row) {
  return std::ranges::any_of(row.cells, is_barred_by_cpu);
}

bool all_hosts_run(const PoolSeen& pool, const GuestCpu& cpu) {
  return std::ranges::all_of(pool.hosts, [&](const HostSeen& host) {
    if (!host.seen()) return true;
    const auto verdict = host.fits.find(cpu.id);
    return verdict != host.fits.end() &&
           (verdict->second.fit == CpuFit::identical || verdict->second.fit == CpuFit::superset);
  });
}

std::vector<PackedHost> packed_hosts(const PoolSeen& pool, const actors::Settings& settings,
                                     const actors::api::Status& status) {
  std::vector<PackedHost> out;
  for (const HostSeen& seen : pool.hosts) {
    PackedHost& host = out.emplace_back();
    const auto known = std::ranges::find(status.hosts, seen.host, &actors::api::HostStatus::name);
    const auto config = std::ranges::find(settings.hosts, seen.host, &actors::HostConfig::name);
    if (known == status.hosts.end() || config == settings.hosts.end()) continue;
    host.room = {known->capacity * settings.admission_max_cpu_pct / 100, known->memory_limit};
    const bool serves_others = seen.info && seen.info->facts && !seen.info->facts->duties.empty();
    if (config->may_sleep && !serves_others)
      host.sleep_saves = {config->watts.idle - config->watts.off};
  }
  return out;
}

std::optional<actors::ports::Binding> binding_of(const PoolSeen& pool, const Row& row) {
  const auto& vms = std::ranges::find(pool.hosts, row.on, &HostSeen::host)->inspection.vms;
  const auto found = std::ranges::find(vms, row.vm, &actors::ports::VmRequirements::vm);
  return found == vms.end() ? std::nullopt : found->binding;
}

// Obstacles other than the CPU stay. With `by_cpu`, the CPU counts, too.
std::vector<PackedVm> packed_vms(const PoolSeen& pool, const std::vector<Row>& rows,
                                 const actors::Settings& settings,
                                 const actors::api::Status& status, bool by_cpu) {
  const auto is_other_obstacle = [](const actors::preflight::Finding& one) {
    return one.severity == actors::preflight::Severity::no &&
           one.check != actors::preflight::Check::cpu;
  };
  std::vector<PackedVm> out;
  for (const Row& row : rows) {
    const auto known = std::ranges::find(status.vms, row.vm, &actors::api::VmStatus::id);
    if (known == status.vms.end()) continue;
    PackedVm& vm = out.emplace_back();
    const Kib memory = ordinary_part(known->max_memory, binding_of(pool, row));
    vm.need = {known->cpu.value_or(actors::Mcores{}), memory + settings.vm_overhead};
    for (std::size_t place = 0; place < row.cells.size(); ++place) {
      const bool is_barred =
          std::ranges::any_of(row.cells[place].findings, is_other_obstacle) ||
          (by_cpu && is_barred_by_cpu(row.cells[stand_in(pool, place).value_or(place)]));
      if (!is_barred) vm.hosts.push_back(place);
    }
  }
  return out;
}

std::string saving_text(const PoolSeen& pool, const std::vector<Row>& rows,
                        const actors::Settings& settings, const actors::api::Status& status) {
  constexpr std::int64_t kHoursOfAYear = 8'760;
  const std::vector<PackedHost> hosts = packed_hosts(pool, settings, status);
  const Sleepers now = pack(hosts, packed_vms(pool, rows, settings, status, true));
  const Sleepers then = pack(hosts, packed_vms(pool, rows, settings, status, false));
  const std::int64_t watts = (then.saved - now.saved).count / 1'000;
  if (watts <= 0)
    return "at the present load, no more hosts could sleep; but each host could be emptied into "
           "any other, for a maintenance or a reboot";
  return fmt::format(
      "at the present load, {} of {} hosts could sleep instead of {}; that saves about {} W, or {} "
      "kWh a year",
      then.hosts, hosts.size(), now.hosts, watts, watts * kHoursOfAYear / 1'000);
}

std::string restricted_names(const std::vector<Row>& rows) {
  std::string out;
  for (const Row& row : rows)
    if (is_restricted(row)) out += ' ' + actors::vm_word(row.name, row.vm);
  return out;
}

}  // namespace

std::optional<std::string> advice_on_cpus(const PoolSeen& pool, const std::vector<Row>& rows,
                                          const actors::Settings& settings,
                                          const actors::api::Status* status) {
  const std::string names = restricted_names(rows);
  if (names.empty()) return std::nullopt;
  std::string out = "The hosts have different CPUs, so these VMs cannot use all hosts:" + names;
  std::string unknown;
  for (std::size_t place = 0; place < pool.hosts.size(); ++place)
    if (!stand_in(pool, place)) unknown += ' ' + pool.hosts[place].host.text;
  if (!unknown.empty())
    return fmt::format(
        "{0}\n  fix: type `nemuri wake{1}`, and then `nemuri doctor` again; it then prints a CPU "
        "model that all hosts can run",
        out, unknown);
  const auto common = std::ranges::find_if(pool.common_cpus, [&](const GuestCpu& cpu) {
    return all_hosts_run(pool, cpu) && drivers::xml::virt_xml_option(cpu);
  });
  if (common == pool.common_cpus.end())
    return out +
           "\n  fix: none, because libvirt finds no CPU model that all hosts can run, as with "
           "Intel "
           "and AMD; nemuri packs each kind of host by itself";
  // The first command removes the features of an earlier model, which the second would keep.
  out += fmt::format(
      "\n  all hosts can run the model {}"
      "\n  fix: type these two lines for each VM, then shut the VM down and start it (a reboot in "
      "the guest is not enough):"
      "\n    virt-xml --connect \"$(nemuri uri)\" VM --edit --cpu host-model"
      "\n    virt-xml --connect \"$(nemuri uri)\" VM --edit --cpu {}",
      drivers::xml::model_name(*common), drivers::xml::virt_xml_option(*common).value_or(""));
  if (status) out += "\n  then: " + saving_text(pool, rows, settings, *status);
  return out;
}

}  // namespace doctor
