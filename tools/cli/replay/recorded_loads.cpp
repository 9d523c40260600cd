#include "tools/cli/replay/recorded_loads.h"

#include <fmt/ranges.h>
#include <zlib.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "drivers/config/table.h"
#include "drivers/sim/scenario.h"

namespace tools::cli {

using actors::HostId;
using actors::Json;
using actors::Pool;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr reactor::Duration kEvery{10'000};
constexpr std::int64_t kMcoresPerCore = 1'000;

// Turns a VM's name into a short, unique word, as a scenario needs. Two VMs may have had the same
// name, one after the other.
template <class Vms>
std::string unique_word(const std::string& name, const Vms& others) {
  constexpr std::size_t kMax = 50;
  std::string word = name.substr(0, kMax);
  std::ranges::replace_if(
      word, [](unsigned char c) { return std::isalnum(c) == 0 && c != '.' && c != '-'; }, '_');
  const auto is_word = [&](const auto& other) { return other.second.name == word; };
  while (word.empty() || std::ranges::any_of(others, is_word))
    word += "_" + std::to_string(others.size());
  return word;
}

/// The settings that differ from `defaults`, as in conf.yaml. Leaves out commands.
Json changed(const drivers::config::Table& table, const drivers::config::Table& defaults) {
  Json out = Json::object();
  for (std::size_t i = 0; i < table.size(); ++i) {
    const std::string value = show(table[i]);
    const auto* names = std::get_if<drivers::config::Names>(&table[i].slot);
    if (value == show(defaults[i]) || (is_list(table[i]) && !names)) continue;
    std::string key = "/" + std::string{table[i].key};
    std::ranges::replace(key, '.', '/');
    out[Json::json_pointer{key}] = names ? Json(*names->value) : Json(value);
  }
  return out;
}

/// The section `conf` of the scenario. A dry run is simulated with its moves.
Json conf_of(actors::Settings settings) {
  using namespace drivers::config;
  settings.dry_run = false;
  Loaded now{std::move(settings), {}}, usual{drivers::sim::default_settings(), {}};
  Json out = changed(settings_table(now), settings_table(usual));
  actors::VmRule empty;
  for (actors::VmRule& rule : now.settings.rules)
    out["rules"].push_back(changed(rule_table(rule), rule_table(empty)));
  return out;
}

// A simulated VM has another UUID, and perhaps another name. It gets the real ones as labels, so
// that the same patterns match it.
std::set<std::string> labels_of(const actors::VmId& id, const actors::Vm& vm,
                                const std::string& simulated_name) {
  std::set<std::string> out{id.text()};
  if (vm.name != simulated_name) out.insert(vm.name);
  if (vm.requirements) out.insert(vm.requirements->labels.begin(), vm.requirements->labels.end());
  out.erase("");
  return out;
}

bool write_packed(const std::string& path, const std::string& text) {
  const gzFile file = gzopen(path.c_str(), "wb");
  if (file == nullptr) return false;
  const bool written = text.empty() || gzfwrite(text.data(), text.size(), 1, file) == 1;
  return gzclose(file) == Z_OK && written;
}

/// The CPU that the host itself uses: its load minus the load of its VMs.
std::int64_t own_mcores(const Pool& pool, const actors::Host& host) {
  std::int64_t out = host.load.average(pool.settings).value_or(actors::Mcores{}).count;
  for (const actors::VmId& vm : host.use.residents)
    out -= pool.average(vm).value_or(actors::Mcores{}).count;
  return std::max(out, std::int64_t{0});
}

/// We use the median so that the short CPU peaks of migrations do not count.
std::int64_t median(std::vector<std::int64_t> values) {
  if (values.empty()) return 0;
  const auto middle = values.begin() + std::ssize(values) / 2;
  std::ranges::nth_element(values, middle);
  return *middle;
}

std::string in_watts(std::int64_t milliwatts) {
  return fmt::format("{:.1f}W", static_cast<double>(milliwatts) / 1'000);
}

std::string in_ms(reactor::Duration time) {
  return std::to_string(time.count()) + "ms";
}

}  // namespace

void RecordedLoads::look(reactor::Instant now, const Pool& pool) {
  const auto is_measured = [&](const auto& vm) { return pool.average(vm.first).has_value(); };
  if (vms_.empty() && std::ranges::none_of(pool.vms, is_measured)) return;
  note_hosts(pool);
  books_.book(now, pool);
  if (looks_ == 0) next_ = now;
  for (; next_ <= now; next_ += kEvery)
    note_loads(pool);
}

void RecordedLoads::note_hosts(const Pool& pool) {
  settings_ = pool.settings;
  for (const auto& [id, host] : pool.hosts) {
    if (!host.actor.info() && settings_.rules.empty()) continue;  // rules may name any host
    HostSeen& seen = hosts_[id];
    seen.role = host.actor.config().role;
    seen.labels = host.actor.config().labels;
    if (!host.actor.info()) continue;
    seen.watts = host.watts();
    books_.calibrate(id, seen.watts.model());
    seen.cores = std::max(pool.capacity(host).count / kMcoresPerCore, std::int64_t{1});
    seen.memory = host.actor.info()->memory;
    seen.may_sleep = host.actor.may_sleep();
    if (host.actor.state() != actors::HostState::awake) continue;
    seen.own_mcores.push_back(own_mcores(pool, host));
  }
}

// Records the CPU that each VM wants: what it uses plus what it waits for. After a migration the VM
// has no average for a while, so we repeat its last value.
void RecordedLoads::note_loads(const Pool& pool) {
  for (const auto& [id, vm] : pool.vms) {
    const auto host = pool.hosts.find(vm.actor.host());
    if (host == pool.hosts.end()) continue;
    if (!vms_.contains(id)) vms_.emplace(id, VmSeen{unique_word(vm.name, vms_), host->first});
    VmSeen& seen = vms_.at(id);
    seen.vcpus = std::max(vm.vcpus, std::int64_t{1});  // a false host may report none
    seen.memory = vm.max_memory;
    seen.labels = labels_of(id, vm, seen.name);
    const auto used = pool.average(id);
    const std::int64_t last = seen.per_mille.empty() ? 0 : seen.per_mille.back();
    seen.per_mille.resize(looks_, 0);
    const std::int64_t lacks = host->second.load.cpu_wait(id).count;
    const std::int64_t wants = used ? used->count + lacks : 0;
    lacked_ += kEvery * lacks / kMcoresPerCore;
    seen.per_mille.push_back(used ? std::min(wants / seen.vcpus, std::int64_t{1'000}) : last);
  }
  ++looks_;
}

Json RecordedLoads::hosts() const {
  Json out = Json::array();
  for (const auto& known : hosts_) {
    const auto& [id, host] = known;
    const bool used =
        std::ranges::any_of(vms_, [&](const auto& vm) { return vm.second.on == known.first; });
    out.push_back({{"name", id.text},
                   {"labels", host.labels},
                   {"cores", host.cores},
                   {"memory", std::to_string(host.memory.count) + "KiB"},
                   {"overhead", std::to_string(median(host.own_mcores) / 10) + "%"},
                   {"watts",
                    {{"idle", in_watts(host.watts.idle)},
                     {"full", in_watts(host.watts.full)},
                     {"asleep", in_watts(host.watts.asleep)}}},
                   {"may_sleep", host.may_sleep},
                   {"asleep", !used && host.may_sleep}});
    if (settings_.policy == "paper2011") out.back()["role"] = name_of(host.role);
  }
  return out;
}

Json RecordedLoads::vms() const {
  Json out = Json::array();
  for (const auto& [id, vm] : vms_)
    out.push_back(
        {{"name", vm.name},
         {"on", vm.on.text},
         {"labels", vm.labels},
         {"load", {{"format", "bitbrains"}, {"every", in_ms(kEvery)}, {"row", out.size() + 1}}}});
  return out;
}

/// The trace: a row for each VM, in the order of vms().
std::string RecordedLoads::loads() const {
  std::string out;
  for (const auto& [id, vm] : vms_) {
    std::vector<std::int64_t> values = vm.per_mille;
    values.resize(looks_, 0);
    out += fmt::format("{},{},0,{},{}\n", vm.name, vm.vcpus, vm.memory.count / 1024,
                       fmt::join(values, ","));
  }
  return out;
}

Result<Unit> RecordedLoads::write(const std::string& folder) const {
  if (looks_ == 0) return Error{Errc::refused, "the journal has no loads"};
  const Json out{{"length", in_ms(kEvery * static_cast<std::int64_t>(looks_))},
                 {"conf", conf_of(settings_)},
                 {"link", {{"bandwidth_mb_s", 120}}},
                 {"trace", "loads.csv.gz"},
                 {"hosts", hosts()},
                 {"vms", vms()}};
  std::error_code ignored;  // a folder that cannot be made fails the writes below
  for (const char* name : {"/scenario.yaml", "/loads.csv.gz"})
    if (std::filesystem::exists(folder + name, ignored))
      return Error{Errc::refused, folder + name + " exists already; name another folder"};
  std::filesystem::create_directories(folder, ignored);
  std::ofstream scenario{folder + "/scenario.yaml"};
  scenario << actors::print_json(out, 1) << '\n';
  if (!write_packed(folder + "/loads.csv.gz", loads()) || !scenario.flush())
    return Error{Errc::refused, "cannot write scenario.yaml and loads.csv.gz in " + folder};
  return Unit{};
}

}  // namespace tools::cli
