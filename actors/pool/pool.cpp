#include "actors/pool/pool.h"

#include <algorithm>

#include "actors/ports/text.h"

namespace actors {

namespace {

const std::set<VmId> kNobody;

bool comes(VmState state) {
  return state == VmState::waiting || state == VmState::moving;
}

Place place_of(const Vm& known) {
  const VmActor& vm = known.actor;
  return {.state = vm.state(),
          .host = vm.host(),
          .target = comes(vm.state()) ? vm.target() : HostId{},
          .name = known.name,
          .memory = known.max_memory,
          .listens = vm.listens(),
          .flaps = vm.ping_pong(),
          .asks_at = vm.asks_at()};
}

const std::vector<std::string>& labels_of(const Vm& vm) {
  static const std::vector<std::string> kNoLabels;
  return vm.needs ? vm.needs->labels : kNoLabels;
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
  return {.host = host.plan.name,
          .offers = host.offers ? &*host.offers : nullptr,
          .hello = host.hello ? &*host.hello : nullptr,
          .silent_port = {},
          .clock_ahead = {}};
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

bool fills_memory(const Vm& vm) {
  return vm.needs && vm.needs->fills_memory.value_or(false);
}

bool has_label(const Vm& vm, std::string_view label) {
  return vm.needs && std::ranges::count(vm.needs->labels, label) > 0;
}

Host* Pool::find(const HostId& host) {
  const auto found = hosts.find(host);
  return found == hosts.end() ? nullptr : &found->second;
}

void Pool::order_hosts() {
  in_order_.clear();
  for (auto& [id, host] : hosts)
    host.order.reset();
  for (std::size_t place = 0; place < settings.hosts.size(); ++place) {
    const HostPlan& plan = settings.hosts[place];
    Host* host = find(plan.name);
    if (!host) continue;
    host->order = place;
    in_order_.push_back(host);
  }
}

std::string duties_of(const Host& host) {
  std::string out;
  if (host.hello && host.hello->facts)
    for (const std::string& duty : host.hello->facts->duties)
      out += (out.empty() ? "" : ", ") + as_name(duty);
  return out.empty() ? host.record.duties() : out;
}

void Pool::plan(Host& host) const {
  host.plan = settings.hosts[*host.order];
  const bool needed = !duties_of(host).empty() && !host.plan.sleeps_on_duty;
  if (needed || never_sleeps(host.plan, settings.power)) host.plan.may_sleep = false;
}

const std::set<VmId>& Pool::residents(const HostId& host) const {
  const auto found = hosts.find(host);
  return found == hosts.end() ? kNobody : found->second.use.residents;
}

std::set<VmId> Pool::asking(reactor::Instant now) const {
  std::set<VmId> out;
  for (auto next = asking_.begin(); next != asking_.end() && next->first <= now; ++next)
    out.insert(next->second);
  return out;
}

std::int64_t Pool::needed_by(const Host& host) {
  return static_cast<std::int64_t>(host.use.residents.size() + host.passing.size() +
                                   host.to_start.size()) +
         std::ssize(host.use.coming) + host.use.moves;
}

std::int64_t Pool::needed_by(const HostId& host) const {
  const auto found = hosts.find(host);
  return found == hosts.end() ? 0 : needed_by(found->second);
}

const Migration* Pool::migration_of(const VmId& vm) const {
  const auto found = std::ranges::find_if(
      migrations, [&](const auto& entry) { return entry.second.plan().vm == vm; });
  return found == migrations.end() ? nullptr : &found->second;
}

// With overcommit, a VM counts with 110 % of what it uses, but with at least its maximum divided by
// memory.overcommit.
Kib Pool::memory_of(const VmId& id) const {
  constexpr std::int64_t kMarginPct = 110;
  const Vm& vm = vms.at(id);
  if (settings.memory_overcommit_pct == 100 || fills_memory(vm)) return vm.max_memory;
  const auto host = hosts.find(vm.actor.host());
  const Kib used = host == hosts.end() ? Kib{} : host->second.load.memory(id);
  if (used.count == 0) return vm.max_memory;
  const std::int64_t least = least_memory(vm.max_memory).count;
  return {std::min(std::max(used.count * kMarginPct / 100, least), vm.max_memory.count)};
}

Kib Pool::least_memory(Kib maximum) const {
  return {std::min(maximum.count, kMostAmount) * 100 / settings.memory_overcommit_pct};
}

// VMs that start there, or that somebody else migrates, need their memory, too.
Kib Pool::memory_of(const Host& host) const {
  Kib others, running;
  for (const auto& [vm, start] : host.to_start)
    if (!host.use.residents.contains(vm)) others = others + least_memory(start.memory);
  for (const auto& [vm, part] : host.passing)
    if (!host.use.residents.contains(vm) && !host.to_start.contains(vm) && !migration_of(vm))
      others = others + least_memory(part.max_memory);
  const bool overcommits = settings.memory_overcommit_pct > 100;
  Kib measured = overcommits ? host.load.memory_of_programs() : beyond_reserve(host);
  if (overcommits || measured > Kib{}) measured = measured + host.load.memory(host.use.residents);
  if (!overcommits) return others + std::max(host.use.memory, measured);
  for (const VmId& vm : host.use.residents)
    running = running + memory_of(vm);
  return others + std::max(running, measured);
}

// Linux counts huge pages as used, but not as part of a VM. So they would count as other programs.
Kib Pool::beyond_reserve(const Host& host) const {
  const Kib more{host.load.memory_of_programs().count - settings.memory_reserve.count};
  return more > Kib{} && !host.has_huge_pages.value_or(false) ? more : Kib{};
}

bool Pool::short_of_memory(const Host& host) const {
  return settings.memory_overcommit_pct > 100 && host.hello &&
         host.load.memory().count > host.hello->memory.count - settings.memory_reserve.count;
}

Load Pool::need_of(const VmId& id) const {
  return {average(id).value_or(Mcores{}), memory_of(id)};
}

ports::MigrationMode Pool::mode_of(const VmId& id) const {
  return rules.mode_of(id, labels_of(vms.at(id)), settings.migration.mode);
}

Mcores Pool::capacity(const Host& host) const {
  return host.hello ? host.hello->capacity : Mcores{};
}

std::string Pool::libvirt_uri(const Host& host) const {
  return actors::libvirt_uri(settings, host.plan, host.hello ? host.hello->address : std::string{});
}

std::optional<std::int64_t> Pool::load_pct(const Host& host) const {
  const auto average = host.load.average(settings);
  const Mcores most = capacity(host);
  if (!average || most.count <= 0) return std::nullopt;
  return average->count * 100 / most.count;
}

bool Pool::overloaded(const Host& host) const {
  return load_pct(host).value_or(0) >= settings.distribution_threshold_pct;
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
  const HostRecord* last = nullptr;  // other hosts may have the name from before a rename
  for (const auto& [id, host] : hosts)
    if (host.record.is_shut_off(vm) && (!last || host.record.last_end(vm) > last->last_end(vm)))
      last = &host.record;
  return last ? last->shut_off().at(vm) : vm.text();
}

std::optional<preflight::Finding> Pool::obstacle(const Host& target, const VmId& id) const {
  const auto known = vms.find(id);
  if (known == vms.end()) return std::nullopt;
  if (const auto part = target.passing.find(id); part != target.passing.end())
    return preflight::Finding{.check = preflight::Check::name,
                              .severity = preflight::Severity::no,
                              .what = words_for_copy(part->second.state),
                              .mend = "see nemuri status"};
  auto move = move_to(target, id);
  if (!move) return std::nullopt;
  const Domains running = running_as(known->second.name, target);
  move->target.running = &running;
  return preflight::obstacle(*move);
}

std::optional<preflight::Move> Pool::move_to(const Host& target, const VmId& id) const {
  const auto known = vms.find(id);
  if (known == vms.end() || !known->second.needs) return std::nullopt;
  const ports::VmNeeds& needs = *known->second.needs;
  const auto source = hosts.find(known->second.actor.host());
  if (source == hosts.end()) return std::nullopt;
  const auto cpu = needs.cpu ? cpus.find(*needs.cpu) : cpus.end();
  const auto fit = needs.cpu ? target.fits.find(*needs.cpu) : target.fits.end();
  return preflight::Move{.vm = needs,
                         .source = side_of(source->second),
                         .target = side_of(target),
                         .cpu = cpu == cpus.end() ? nullptr : &cpu->second,
                         .fit = fit == target.fits.end() ? nullptr : &fit->second,
                         .mode = mode_of(id),
                         .allowed = rules.allowed_for(id)};
}

// Stops at the first host that can run the VM, which is nearly always the first one. A running
// domain of the same name does not count, because it may be gone soon.
std::optional<std::string> Pool::why_nowhere(const VmId& id) const {
  const HostId& here = vms.at(id).actor.host();
  preflight::Finding first;
  std::size_t cannot = 0;
  for (const Host* host : in_order_) {
    if (host->plan.name == here) continue;
    const auto move = move_to(*host, id);
    auto no = move ? preflight::obstacle(*move) : std::nullopt;
    if (!no) return std::nullopt;
    if (cannot > 0 && no->what == first.what) continue;  // the cause is not on the target
    if (++cannot == 1) first = *std::move(no);
  }
  if (cannot == 0) return std::nullopt;
  const std::string others =
      cannot == 2 ? "1 other host" : std::to_string(cannot - 1) + " other hosts";
  if (cannot > 1) first.what += "; " + others + " cannot run it either";
  return with_fix(first);
}

bool Pool::index(const VmId& id) {
  Vm& vm = vms.at(id);
  Place place = place_of(vm);
  if (place == vm.place) return false;
  if (vm.place.state == VmState::gone || place.name != vm.place.name) regroup(id);
  leave(id, vm.place);
  enter(id, place);
  vm.place = std::move(place);
  return true;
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

void Pool::enter(const VmId& id, const Place& place) {
  if (place.state == VmState::gone) return;
  by_state_[slot(place.state)].insert(id);
  if (place.flaps) flapping_.insert(id);
  if (place.asks_at) asking_.emplace(*place.asks_at, id);
  if (Host* target = find(place.target)) target->use.coming.insert(id);
  Host* host = find(place.host);
  if (!host) return;
  host->use.residents.insert(id);
  host->use.names.emplace(place.name, id);
  host->use.memory.count += place.memory.count;
  if (place.state == VmState::asking || comes(place.state)) host->use.leaving.insert(id);
  if (place.listens) host->use.listening.insert(id);
}

void Pool::leave(const VmId& id, const Place& place) {
  if (place.state == VmState::gone) return;
  by_state_[slot(place.state)].erase(id);
  flapping_.erase(id);
  if (place.asks_at) asking_.erase({*place.asks_at, id});
  if (Host* target = find(place.target)) target->use.coming.erase(id);
  Host* host = find(place.host);
  if (!host) return;
  host->use.residents.erase(id);
  host->use.names.erase({place.name, id});
  host->use.memory.count -= place.memory.count;
  host->use.leaving.erase(id);
  host->use.listening.erase(id);
}

void Pool::forget(const VmId& id) {
  std::int64_t last = kSavedUnseen;
  const HostId& on = vms.at(id).actor.host();
  for (const auto& [name, host] : hosts)
    last = std::max(last, host.record.last_end(id));
  Host* host = find(on);
  if (host && !vms.at(id).migrated_away) host->record.ended(id, last + 1);
  leave(id, vms.at(id).place);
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
  for (const RuleGroups::Group& group : rules.all())
    if (!std::ranges::all_of(group.vms, [this](const VmId& vm) { return vms.contains(vm); }))
      return false;
  const auto named = [](const auto& host) { return host.first == host.second.plan.name; };
  return settings.memory_overcommit_pct >= 100 && std::ranges::all_of(hosts, named) &&
         std::ranges::all_of(vms, [&](const auto& v) { return consistent(v.first, v.second); }) &&
         std::ranges::all_of(migrations,
                             [&](const auto& m) { return consistent(m.first, m.second); });
}

bool Pool::consistent(const VmId& id, const Vm& vm) const {
  const VmState state = vm.actor.state();
  const bool going = state == VmState::waiting || state == VmState::moving;
  const bool moves = state == VmState::moving || state == VmState::stranded;
  const bool nowhere =
      vm.actor.host().text.empty() && (state == VmState::unknown || state == VmState::unmanaged);
  return state != VmState::gone && (nowhere || hosts.contains(vm.actor.host())) &&
         (!going || hosts.contains(vm.actor.target())) && moves == (migration_of(id) != nullptr);
}

bool Pool::consistent(const MigrationId& id, const Migration& migration) const {
  const MigrationPlan& plan = migration.plan();
  const auto same = [&](const auto& m) { return m.second.plan().vm == plan.vm; };
  return plan.id == id && !migration.over() && vms.contains(plan.vm) &&
         hosts.contains(plan.source) && hosts.contains(plan.target) &&
         std::ranges::count_if(migrations, same) == 1;
}

void Pool::rebuild_index() {
  by_state_ = {};
  flapping_.clear();
  asking_.clear();
  for (auto& [id, host] : hosts)
    host.use = {};
  for (auto& [id, vm] : vms) {
    vm.place = place_of(vm);
    enter(id, vm.place);
  }
  for (const auto& [id, migration] : migrations)
    count_moves(migration.plan(), 1);
  order_hosts();
}

}  // namespace actors
