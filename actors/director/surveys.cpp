#include "actors/director/surveys.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/pool/passing.h"
#include "actors/ports/json_text.h"

namespace actors {

using enum ReasonCode;

namespace {

constexpr Duration kAnswerLimit{15'000};
constexpr std::size_t kBytesPerMs = 256;  // of one host's answers, as the journal stores them

ports::SurveyCall& next_survey(Host& host) {
  if (!host.next_survey) host.next_survey = {host.plan.name, {}, {}};
  return *host.next_survey;
}

void add_to_survey(Host& host, const VmId& vm) {
  auto& vms = next_survey(host).vms;
  if (std::ranges::find(vms, vm) == vms.end()) vms.push_back(vm);
}

bool is_excluded(const Settings& settings, const VmId& id, const Vm& vm) {
  return is_named(settings.excluded, id, vm) || has_label(vm, kLeaveAlone) ||
         (!settings.managed.empty() && !is_named(settings.managed, id, vm));
}

/// Copies from the hello of the host's agent whether the VM can move.
void look_up(const Host* host, const VmId& id, Vm& vm) {
  if (!host || !host->hello) return;
  const auto found = std::ranges::find(host->hello->vms, id, &ports::InventoryVm::vm);
  if (found == host->hello->vms.end()) return;
  vm.listed = true;
  vm.unmovable = found->unmovable;
  vm.attachments = found->attachments.value_or(ports::Attachments{});
}

std::optional<Reason> why_unmovable(const Pool& pool, const VmId& id, const Vm& vm) {
  if (const auto other = also_runs_on(pool, id))
    return Reason{.code = runs_on_both, .about = vm.actor.host().text, .detail = other->text};
  if (vm.in_hands == broken_by_owner) return Reason{.code = broken_by_owner};
  if (is_excluded(pool.settings, id, vm)) return Reason{.code = excluded};
  if (!vm.listed) return Reason{.code = not_in_samples, .about = vm.actor.host().text};
  if (vm.in_hands) return Reason{.code = *vm.in_hands};
  if (vm.unmovable) return Reason{.code = unmovable, .detail = *vm.unmovable};
  if (!vm.needs) return Reason{.code = not_ready};  // its labels may forbid a move
  auto nowhere = pool.why_nowhere(id);
  if (!nowhere) return std::nullopt;
  return Reason{.code = no_host_can_take, .detail = *std::move(nowhere)};
}

/// True if we accept this host's definition of the VM. Other hosts may have an old or false one.
bool is_on(const Vm& vm, const HostId& host) {
  return vm.actor.host() == host || (vm.actor.target() == host && !vm.needs);
}

/// True if the survey may change which VMs the host can run. Ignores free memory, because it never
/// forbids a migration.
bool offers_change(const Host& host, const ports::Survey& survey) {
  auto known = host.offers;
  if (known) known->free = survey.offers.free;
  return known != survey.offers || std::ranges::any_of(survey.fits, [&](const auto& verdict) {
           return !host.fits.contains(verdict.cpu) || host.fits.at(verdict.cpu) != verdict;
         });
}

bool shows_huge_pages(const ports::Survey& survey) {
  const auto are_free = [](const ports::FreePages& pages) { return pages.free > 0; };
  const auto uses_them = [](const ports::VmNeeds& vm) { return !vm.page_sizes.empty(); };
  return std::ranges::any_of(survey.offers.huge_pages, are_free) ||
         std::ranges::any_of(survey.vms, uses_them);
}

}  // namespace

void Surveys::ask(Host& host, const std::vector<ports::DomainLook>& domains) {
  ports::SurveyCall call{host.plan.name, {}, {}};
  for (const ports::DomainLook& look : domains)
    if (!is_gone(look.state)) call.vms.push_back(look.vm);
  for (const auto& [id, cpu] : pool_.cpus)
    call.cpus.push_back(cpu);
  host.surveying_until = stage_.now + kPreflightWait;
  host.next_survey = std::move(call);
  send(host);
}

void Surveys::ask(const HostId& id, const VmId& vm) {
  Host* host = pool_.find(id);
  if (!host) return;
  add_to_survey(*host, vm);
  send(*host);
}

// One short event of a host causes a survey, and the answer can be very long. So a host has one
// survey at a time, and a pause after each answer. The questions of that time become one survey.
void Surveys::send(Host& host) {
  if (!host.next_survey) return;
  if (stage_.now < host.next_survey_at) return stage_.agenda.look_again(host, host.next_survey_at);
  host.next_survey_at = stage_.now + kAnswerLimit;
  stage_.ask(effect::Survey{*std::exchange(host.next_survey, std::nullopt)});
}

// Saved memory on a host keeps its VM from moving there. So does a transient domain that is shut
// off; libvirt also lists one for a moment when a VM leaves. libvirt sends no event when these go
// away.
void Surveys::ask_again(Host& host) {
  constexpr Duration kEvery{30'000};
  send(host);
  const auto blocks = [](const ports::DefinedDomain& one) { return one.saved || !one.persistent; };
  const auto is_unread = [this](const VmId& vm) { return !pool_.vms.at(vm).needs; };
  const bool blocked = host.offers && std::ranges::any_of(host.offers->defined, blocks);
  const bool unread = !host.offers || std::ranges::any_of(host.use.residents, is_unread);
  if (!host.linked || (!blocked && !unread)) return;
  const reactor::Instant due =
      blocked ? host.survey_again : std::max(host.survey_again, host.next_survey_at);
  if (stage_.now < due) return stage_.agenda.look_again(host, due);
  host.survey_again = stage_.now + kEvery;
  next_survey(host);
  for (const VmId& vm : host.use.residents)
    if (is_unread(vm)) add_to_survey(host, vm);
  send(host);
  stage_.agenda.look_again(host, host.survey_again);
}

// The pause also counts the changes that the answer caused. A short answer can change all VMs.
void Surveys::take(const input::Surveyed& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  if (!host->next_survey) host->surveying_until = {};
  stage_.touch_use(*host);
  const std::vector<Change>& changes = stage_.out.changes;
  std::size_t next = changes.size(), bytes = json_text(event).size();
  if (event.survey) learn(*host, *event.survey);
  for (; next < changes.size(); ++next)
    bytes += json_text(changes[next]).size();
  host->next_survey_at = stage_.now + Duration{bytes / kBytesPerMs};
  send(*host);
}

void Surveys::learn(Host& host, const ports::Survey& survey) {
  const bool concerns_all = offers_change(host, survey);
  host.offers = survey.offers;
  if (shows_huge_pages(survey)) host.has_huge_pages = true;
  for (const ports::CpuVerdict& verdict : survey.fits)
    host.fits.insert_or_assign(verdict.cpu, verdict);
  for (const ports::VmNeeds& needs : survey.vms)
    if (const auto known = pool_.vms.find(needs.vm);
        known != pool_.vms.end() && is_on(known->second, host.plan.name)) {
      known->second.needs = needs;
      pool_.regroup(needs.vm);
    }
  learn_cpus(host, survey.cpus);
  if (concerns_all) return judge_all();
  for (const ports::VmNeeds& needs : survey.vms)
    if (pool_.vms.contains(needs.vm)) judge(needs.vm);
}

// Checks a new CPU model on all connected hosts now, and on the others when they connect. Keeps
// only the models of existing VMs, because a host could report any number of them. The checks
// delay other calls to the hosts. So after its first models, a host may add only one a minute.
void Surveys::learn_cpus(Host& from, const std::vector<ports::GuestCpu>& cpus) {
  constexpr Duration kCost{60'000};
  if (std::ranges::all_of(cpus, [&](const auto& cpu) { return pool_.cpus.contains(cpu.id); }))
    return;
  std::set<CpuId> used, known_there;
  for (const auto& [id, vm] : pool_.vms) {
    if (!vm.needs || !vm.needs->cpu) continue;
    const CpuId& cpu = *vm.needs->cpu;
    used.insert(cpu);
    if (vm.actor.host() == from.plan.name && pool_.cpus.contains(cpu)) known_there.insert(cpu);
  }
  const auto is_unused = [&](const auto& known) { return !used.contains(known.first); };
  std::vector<ports::GuestCpu> fresh;
  for (const ports::GuestCpu& cpu : cpus) {
    const auto recent = static_cast<std::size_t>(from.new_cpus.debt(stage_.now) / kCost);
    if (std::max(recent, known_there.size() + fresh.size()) >= ports::kMostCpus) break;
    if (!used.contains(cpu.id) || !pool_.cpus.emplace(cpu.id, cpu).second) continue;
    fresh.push_back(cpu);
    from.new_cpus.spend(stage_.now, kCost);
  }
  if (fresh.empty()) return;
  std::erase_if(pool_.cpus, is_unused);
  for (auto& [id, host] : pool_.hosts)
    std::erase_if(host.fits, is_unused);
  for (auto& [id, host] : pool_.hosts) {
    if (!host.linked || &host == &from) continue;
    std::ranges::copy(fresh, std::back_inserter(next_survey(host).cpus));
    send(host);
  }
}

bool Surveys::answered(const HostId& host) const {
  const Host& known = pool_.hosts.at(host);
  return known.offers && stage_.now >= known.surveying_until;
}

// A VM stays `unknown` until an agent has reported whether it can move, and a survey has brought
// its definition. But a second copy is reported at once, because an agent may never report a false
// one.
void Surveys::judge(const VmId& id) {
  Vm& vm = pool_.vms.at(id);
  look_up(pool_.find(vm.actor.host()), id, vm);
  const bool was_judged = vm.actor.state() == VmState::unmanaged;
  const bool urgent = vm.in_hands == broken_by_owner || also_runs_on(pool_, id);
  if (!vm.listed && !was_judged && !is_excluded(pool_.settings, id, vm) && !urgent) return;
  auto why = why_unmovable(pool_, id, vm);
  if (why && why->code == not_ready && vm.actor.state() == VmState::unknown) return;
  vms_.tell(id, Movable{std::move(why)});
}

void Surveys::judge_residents(const HostId& host) {
  const std::set<VmId> residents = pool_.residents(host);
  for (const VmId& vm : residents)
    judge(vm);
}

void Surveys::judge_all() {
  std::vector<VmId> known;
  for (const auto& [id, vm] : pool_.vms)
    if (vm.needs) known.push_back(id);
  for (const VmId& id : known)
    if (pool_.vms.contains(id)) judge(id);
}

}  // namespace actors
