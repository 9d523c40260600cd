#include "actors/pool/pool.h"

#include <algorithm>

#include "actors/pool/blockers.h"

namespace actors {

namespace {

bool comes(VmState state) {
  return state == VmState::waiting || state == VmState::moving;
}

Place place_of(const Vm& known) {
  const VmActor& vm = known.actor;
  return {.state = vm.state(),
          .host = vm.host(),
          .target = comes(vm.state()) ? vm.target() : HostId{},
          .alternative = known.alternative,
          .name = known.name,
          .memory = known.max_memory,
          .reclaimable = std::min(known.reclaimable, known.ordinary_memory()),
          .away = std::min(known.away, known.ordinary_memory()),
          .huge_pages = known.max_memory - known.ordinary_memory(),
          .listens = vm.listens(),
          .flaps = vm.ping_pong(),
          .unread = !known.requirements,
          .is_bound = known.binding().has_value(),
          .slot = vm.slot(),
          .free_at = vm.free_at(),
          .disks = known.attachments.disks};
}

const std::vector<std::string>& labels_of(const Vm& vm) {
  static const std::vector<std::string> kNoLabels;
  return vm.requirements ? vm.requirements->labels : kNoLabels;
}

using Domains = std::vector<ports::DefinedDomain>;

/// The running domains with this name. Other domains cannot conflict.
Domains running_as(const std::string& name, const Host& host) {
  Domains out;
  const auto& names = host.use.names;
  for (auto next = names.lower_bound({name, {}}); next != names.end(); ++next) {
    if (next->first != name) break;
    out.push_back({next->second, name});
  }
  return out;
}

// `silent_port` and `clock_ahead` stay empty, because only `nemuri doctor` measures them.
preflight::HostSide side_of(const Host& host) {
  return {.host = host.name(),
          .capabilities = host.capabilities.last() ? &*host.capabilities.last() : nullptr,
          .info = host.info(),
          .silent_port = {},
          .clock_ahead = {}};
}

/// Estimates the host's load: its own use plus its VMs' averages. Used while the host's average is
/// unknown: a VM has just left, or the host has just woken. None: a VM was measured too briefly.
std::optional<Mcores> load_by_vms(const Pool& pool, const Host& host) {
  Mcores sum = host.load.own();
  for (const VmId& vm : host.use.sorted) {
    const auto average = host.load.average(vm, pool.settings);
    if (!average && host.admission.state_of(vm) != RequestState::settling) return std::nullopt;
    sum = sum + average.value_or(Mcores{});
  }
  return sum;
}

Newcomer newcomer(const Pool& pool, const Host& host, const VmId& vm) {
  const bool measured = host.load.average(vm, pool.settings).has_value();
  if (!host.load.average(pool.settings)) return {vm, {}, measured};
  const HostLoad::Share share = host.load.share(vm, pool.settings);
  return {vm, share.cpu, share.full};
}

const char* words_for_copy(ports::DomainState there) {
  if (ports::runs_here(there)) return "it runs there, too";
  return ports::is_part(there) ? "the host has an incomplete copy of it"
                               : "the host may have a copy of it";
}

}  // namespace

Reason cannot_take(const HostId& target, const preflight::Finding& no) {
  return {.code = ReasonCode::target_cannot_take, .about = target.text, .detail = no.what};
}

bool is_named(const std::vector<std::string>& patterns, const VmId& id, const Vm& vm) {
  if (patterns.empty()) return false;
  std::vector<std::string> words = labels_of(vm);
  words.push_back(id.text());
  return is_named(patterns, vm.name, words);
}

bool is_excluded(const Settings& settings, const VmId& id, const Vm& vm) {
  return is_named(settings.excluded, id, vm) || has_label(vm, ports::kLeaveAlone) ||
         (!settings.managed.empty() && !is_named(settings.managed, id, vm));
}

const std::optional<ports::Binding>& Vm::binding() const {
  static const std::optional<ports::Binding> kNoBinding;
  return requirements ? requirements->binding : kNoBinding;
}

bool fills_memory(const Vm& vm) {
  return vm.requirements && vm.requirements->fills_memory.value_or(false);
}

bool has_label(const Vm& vm, std::string_view label) {
  return vm.requirements && std::ranges::count(vm.requirements->labels, label) > 0;
}

Host* Pool::find(const HostId& host) {
  const auto found = host.text.empty() ? hosts.end() : hosts.find(host);
  return found == hosts.end() ? nullptr : &found->second;
}

bool Pool::connected(const HostId& host) const {
  const auto found = hosts.find(host);
  return found != hosts.end() && found->second.actor.connected();
}

bool Pool::agent_reports(reactor::Instant now, const Host& host) const {
  const auto sampled = host.load.sampled_at();
  return sampled && now - *sampled < settings.power.unreachable_after;
}

void Pool::order_hosts() {
  in_order_.clear();
  for (auto& [id, host] : hosts) {
    host.position.reset();
    host.copies = &inventory.on(id);
  }
  for (std::size_t place = 0; place < settings.hosts.size(); ++place) {
    const HostConfig& plan = settings.hosts[place];
    Host* host = find(plan.name);
    if (!host) continue;
    host->position = place;
    in_order_.push_back(host);
  }
}

std::optional<VmId> Pool::other_writer(const std::string& disk, const VmId& but) const {
  for (auto next = writers_.lower_bound({disk, {}}); next != writers_.end() && next->first == disk;
       ++next)
    if (next->second != but && connected(vms.at(next->second).actor.host())) return next->second;
  return std::nullopt;
}

bool has_older_qemu(const Host& host, const Host& than) {
  const auto &one = host.capabilities.last(), &other = than.capabilities.last();
  return one && other &&
         ports::release_of(one->qemu_version) < ports::release_of(other->qemu_version);
}

std::int64_t Pool::needed_by(const Host& host) {
  const auto waits = [&](const auto& vm) { return !host.starts.contains(vm.first); };
  const std::int64_t autostarts =
      host.actor.in_maintenance() ? 0 : std::ranges::count_if(host.autostart.pending, waits);
  const std::int64_t vms = std::ssize(host.use.residents) + std::ssize(host.watched()) +
                           std::ssize(host.starts) + autostarts + std::ssize(host.use.coming) +
                           host.use.moves + (host.in_repair ? 1 : 0) +
                           (host.use.moves == 0 && !host.unsettled_disks.empty() ? 1 : 0);
  const bool for_manager =
      (host.limits.allocated || host.limits.duty) && !host.actor.in_maintenance();
  return std::max<std::int64_t>(vms, for_manager ? 1 : 0);
}

const Migration* Pool::migration_of(const VmId& vm) const {
  const VmEntry& entry = inventory.at(vm);
  const auto found =
      entry.is_followed() ? migrations.find(entry.operation->migration) : migrations.end();
  return found == migrations.end() ? nullptr : &found->second;
}

const Host* Pool::host_of_start(const VmId& vm) const {
  for (const auto& [id, host] : hosts)
    if (host.starts.contains(vm)) return &host;
  return nullptr;
}

bool Pool::is_migrating(const VmId& vm) const {
  const VmEntry& entry = inventory.at(vm);
  const auto restore = restores.find(vm);
  return entry.is_followed() || (entry.copies.size() > 1 && ends_of(entry)) ||
         (entry.runs() && restore != restores.end() && restore->second.failures == 0);
}

Load Pool::need_of(const VmId& id) const {
  return {average(id).value_or(Mcores{}), memory_of(id)};
}

ports::MigrationMode Pool::mode_of(const VmId& id) const {
  const Vm& vm = vms.at(id);
  if (waits_for_memory(vm)) return ports::MigrationMode::precopy;  // libvirt refuses a postcopy
  const auto home = settings.manager ? hosts.find(vm.actor.host()) : hosts.end();
  return rules.mode_of(id, labels_of(vm),
                       home == hosts.end() ? usual_mode(settings, std::nullopt)
                                           : usual_mode(settings, home->second.actor.info()));
}

Mcores Pool::capacity(const Host& host) const {
  return host.actor.info() ? host.actor.info()->capacity : Mcores{};
}

// A host that is not awake has no CPU load.
Measured Pool::measure(const Host& host) const {
  const HostState state = host.actor.state();
  Measured out{.vms = std::ssize(host.use.residents) + std::ssize(host.watched()),
               .awake = state == HostState::awake,
               .usable = host.position && is_usable(state),
               .refuses = why_in_doubt(*this, host.name()),
               .bindings = bindings_on(host)};
  auto load = out.awake ? host.load.average(settings) : std::optional{Mcores{}};
  if (!load) load = load_by_vms(*this, host);
  if (host.waits_for_uncordon()) out.awake = false;  // so that no ticket expires meanwhile
  if (load && host.actor.info()) out.used = Load{*load, memory_of(host)};
  for (const VmId& vm : host.admission.newcomers())
    out.newcomers.push_back(newcomer(*this, host, vm));
  return out;
}

std::optional<std::int64_t> Pool::load_pct(const Host& host) const {
  const auto average = host.load.average(settings);
  const Mcores max = capacity(host);
  if (!average || max.count <= 0) return std::nullopt;
  return average->count * 100 / max.count;
}

bool Pool::overloaded(const Host& host) const {
  return load_pct(host).value_or(0) >= settings.overload_threshold_pct;
}

std::optional<Mcores> Pool::average(const VmId& vm) const {
  const auto known = vms.find(vm);
  if (known == vms.end()) return std::nullopt;
  const auto host = hosts.find(known->second.actor.host());
  return host == hosts.end() ? std::nullopt : host->second.load.average(vm, settings);
}

std::string Pool::name_of_vm(const VmId& vm) const {
  const auto found = vms.find(vm);
  if (found != vms.end() && !found->second.name.empty()) return found->second.name;
  const auto last = last_host_of(inventory.at(vm));  // other hosts may have an earlier name
  return last ? inventory.at(vm).on(*last).name : vm.text();
}

std::optional<preflight::Finding> Pool::obstacle(const Host& target, const VmId& id) const {
  const auto known = vms.find(id);
  if (known == vms.end()) return std::nullopt;
  if (target.watched().contains(id))
    return preflight::Finding{.check = preflight::Check::name,
                              .severity = preflight::Severity::no,
                              .what = words_for_copy(inventory.at(id).on(target.name()).state),
                              .fix = "see nemuri status"};
  auto move = move_to(target, id);
  if (!move) return std::nullopt;
  const Domains running = running_as(known->second.name, target);
  move->target.running = &running;
  return preflight::obstacle(*move);
}

std::optional<preflight::Finding> Pool::obstacle(const Host& target,
                                                 const ports::VmRequirements& new_vm) {
  return preflight::obstacle_to_start(new_vm, side_of(target));
}

bool Pool::is_one_way(const Host& target, const VmId& id) const {
  const auto& requirements = vms.at(id).requirements;
  const auto cpu = requirements && requirements->cpu ? cpus.find(*requirements->cpu) : cpus.end();
  if (cpu == cpus.end() || !cpu->second.of_host) return false;  // quicker
  const auto move = move_to(target, id);
  return move && preflight::is_one_way(*move);
}

std::optional<preflight::Move> Pool::move_to(const Host& target, const VmId& id) const {
  const auto known = vms.find(id);
  if (known == vms.end() || !known->second.requirements) return std::nullopt;
  const ports::VmRequirements& requirements = *known->second.requirements;
  const auto source = hosts.find(known->second.actor.host());
  if (source == hosts.end()) return std::nullopt;
  const auto cpu = requirements.cpu ? cpus.find(*requirements.cpu) : cpus.end();
  return preflight::Move{
      .vm = requirements,
      .source = side_of(source->second),
      .target = side_of(target),
      .cpu = cpu == cpus.end() ? nullptr : &cpu->second,
      .fit = requirements.cpu ? target.capabilities.fit(*requirements.cpu) : nullptr,
      .mode = mode_of(id),
      .is_paused = waits_for_memory(vms.at(id)),
      .allowed = rules.allowed_for(id),
      .by_manager = settings.manager.has_value(),
      .wants_tls = settings.migration.tls,
      .may_copy_disks = settings.migration.local_disks};
}

bool Pool::index(const VmId& id) {
  Vm& vm = vms.at(id);
  const bool has_moved = vm.place.state != VmState::gone && vm.actor.host() != vm.place.host;
  if (has_moved) vm.away = {};
  Place place = place_of(vm);
  if (place == vm.place) return false;
  if (vm.place.state == VmState::gone || place.name != vm.place.name) regroup(id);
  set_indexed(id, vm.place, false);
  set_indexed(id, place, true);
  vm.place = std::move(place);
  return true;
}

void Pool::index_disks(Host& host) {
  host.unsettled_disks.clear();
  settling_.erase(host.name());
  if (!host.info() || !host.info()->disks || host.actor.record().is_dead()) return;
  for (const ports::DiskRecord& record : *host.info()->disks)
    if (!is_settled(record.state)) host.unsettled_disks.insert(record.vm);
  if (!host.unsettled_disks.empty()) settling_.insert(host.name());
}

void Pool::regroup(const VmId& id) {
  const Vm& vm = vms.at(id);
  rules.set(id, vm.name, labels_of(vm));
}

void Pool::use(Settings next) {
  settings = std::move(next);
  rules.use(settings.rules);
  for (const auto& [id, vm] : vms)
    regroup(id);
}

void Pool::set_indexed(const VmId& id, const Place& place, bool indexed) {
  if (place.state == VmState::gone) return;
  const auto in = [&](auto& set, const auto& key) {
    indexed ? void(set.insert(key)) : void(set.erase(key));
  };
  in(by_state_[slot(place.state)], id);
  slots_[static_cast<std::size_t>(place.slot)] += indexed ? 1 : -1;
  for (const std::string& disk : place.disks)
    in(writers_, std::pair{disk, id});
  if (place.flaps) in(flapping_, id);
  if (Host* target = find(place.target)) in(target->use.coming, id);
  if (Host* other = find(place.alternative)) in(other->use.dependents, id);
  Host* host = find(place.host);
  if (!host) return;
  in(host->use.residents, id);
  const auto at = std::ranges::lower_bound(host->use.sorted, id);
  indexed ? host->use.sorted.insert(at, id) : host->use.sorted.erase(at);
  in(host->use.names, std::pair{place.name, id});
  host->use.memory.count += indexed ? place.memory.count : -place.memory.count;
  host->use.reclaimable += indexed ? place.reclaimable : -place.reclaimable;
  host->use.away += indexed ? place.away : -place.away;
  if (place.state == VmState::pending || comes(place.state)) in(host->use.leaving, id);
  if (place.listens) in(host->use.listening, id);
  host->use.huge_pages += indexed ? place.huge_pages : -place.huge_pages;
  if (place.is_bound) in(host->use.bound, id);
  if (place.unread) in(host->use.unread, id);
}

void Pool::forget(const VmId& id) {
  set_indexed(id, vms.at(id).place, false);
  rules.remove(id);
  vms.erase(id);
}

void Pool::add(Migration migration) {
  count_moves(migration.plan(), 1);
  const MigrationId id = migration.plan().id;
  migrations.emplace(id, std::move(migration));
}

void Pool::end(const MigrationId& id) {
  count_moves(migrations.at(id).plan(), -1);
  migrations.erase(id);
}

void Pool::count_moves(const MigrationPlan& plan, std::int64_t by) {
  for (const HostId& end : {plan.source, plan.target})
    if (Host* host = find(end)) host->use.moves += by;
}

bool Pool::consistent() const {
  if ((repair && !repair->consistent()) || !reboot.consistent()) return false;
  if (repair_copy && !(repair && hosts.contains(repair_copy->plan().source) &&
                       hosts.contains(repair_copy->plan().target)))
    return false;
  for (const RuleGroups::Group& group : rules.all())
    if (!std::ranges::all_of(group.vms, [this](const VmId& vm) { return vms.contains(vm); }))
      return false;
  for (const auto& [id, vm] : inventory.all()) {
    const auto known = [this](const HostId& host) { return hosts.contains(host); };
    if (vm.runs() != vms.contains(id) || (vm.is_followed() && !migration_of(id)) ||
        !std::ranges::all_of(vm.unverified, known) ||
        !std::ranges::all_of(vm.copies, known, &std::pair<const HostId, Copy>::first))
      return false;
  }
  const auto named = [](const auto& host) { return host.first == host.second.name(); };
  return std::ranges::all_of(hosts, named) &&
         std::ranges::all_of(vms, [&](const auto& v) { return consistent(v.first, v.second); }) &&
         std::ranges::all_of(migrations,
                             [&](const auto& m) { return consistent(m.first, m.second); });
}

bool Pool::consistent(const VmId& id, const Vm& vm) const {
  const VmState state = vm.actor.state();
  const bool going = state == VmState::waiting || state == VmState::moving;
  const bool moves = state == VmState::moving || state == VmState::stranded;
  return state != VmState::gone && inventory.at(id).home == vm.actor.host() &&
         hosts.contains(vm.actor.host()) && (!going || hosts.contains(vm.actor.target())) &&
         moves == (migration_of(id) != nullptr);
}

bool Pool::consistent(const MigrationId& id, const Migration& migration) const {
  const MigrationPlan& plan = migration.plan();
  return plan.id == id && !migration.over() && vms.contains(plan.vm) &&
         hosts.contains(plan.source) && hosts.contains(plan.target) &&
         migration_of(plan.vm) == &migration;
}

void Pool::rebuild_index() {
  inventory.rebuild_index();
  for (auto& [id, vm] : vms)
    set_indexed(id, vm.place = place_of(vm), true);
  for (const auto& [id, migration] : migrations)
    count_moves(migration.plan(), 1);
  for (auto& [id, host] : hosts)
    index_disks(host);
  order_hosts();
}

}  // namespace actors
