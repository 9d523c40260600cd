#include "drivers/config/contradictions.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>

#include "drivers/config/table.h"
#include "drivers/config/wake_methods.h"

namespace drivers::config {

namespace {

struct Rule {
  std::vector<std::string> keys;
  bool broken;
  std::string why;
};

std::vector<Rule> of_loads(const actors::Settings& s) {
  return {{{"return_threshold", "paper2011.overload_threshold"},
           s.policy == "paper2011" && s.return_threshold_pct >= s.overload_threshold_pct,
           "must be below paper2011.overload_threshold, or VMs would move back and forth"},
          {{"admission.max_cpu", "paper2011.overload_threshold"},
           s.policy == "paper2011" && s.admission_max_cpu_pct > s.overload_threshold_pct,
           "must not be above paper2011.overload_threshold, or a VM that returns could overload "
           "its host"},
          {{"paper2011.min_relief", "paper2011.overload_threshold"},
           s.min_relief_pct >= s.overload_threshold_pct,
           "must be below paper2011.overload_threshold, or hardly any VM could be moved"},
          {{"hold.default", "window"},
           s.hold_default.count() != 0 && s.hold_default < s.window,
           "must not be shorter than the window, because measuring starts again when a VM arrives; "
           "0s switches it off"},
          {{"hold.warehouse", "window"},
           s.policy == "paper2011" && s.hold_warehouse.count() != 0 && s.hold_warehouse < s.window,
           "must not be shorter than the window, because measuring starts again when a VM arrives; "
           "0s switches it off"}};
}

std::vector<Rule> of_times(const Loaded& in) {
  const auto& [migration, power] = std::tie(in.settings.migration, in.settings.power);
  return {{{"migration.cool_down", "migration.max_cool_down"},
           migration.cool_down > migration.max_cool_down,
           "must not be longer than migration.max_cool_down"},
          {{"power.min_backoff", "power.max_backoff"},
           power.min_backoff > power.max_backoff,
           "must not be longer than power.max_backoff"},
          {{"power.wake_method_timeout", "power.wake_timeout"},
           power.wake_method_timeout > power.wake_timeout,
           "must not be longer than power.wake_timeout, the time for all wake methods together"},
          {{"power.command_timeout", "power.wake_method_timeout"},
           in.drivers.wake.command_timeout > power.wake_method_timeout,
           "must not be longer than power.wake_method_timeout, the time for one wake method"},
          {{"bmc.user", "bmc.password_file"},
           in.drivers.wake.bmc.user.empty() != in.drivers.wake.bmc.password_file.empty(),
           "and bmc.password_file belong together; write both, or none"}};
}

std::vector<Rule> of_redis(const RedisSettings& redis) {
  return {{{"redis.listen", "redis.url"},
           redis.url.empty() && redis.listen.contains(','),
           "names several controllers, but they need a common Redis; see docs/standby.md"},
          {{"redis.password_file", "redis.url"},
           redis.url.empty() && !redis.password_file.empty(),
           "belongs to the Redis of redis.url, which is not set; nemuri's own Redis makes its "
           "passwords itself"}};
}

std::string values_of(const Rule& rule, const Table& table) {
  std::string out;
  for (const std::string& key : rule.keys) {
    const auto setting = std::ranges::find(table, key, &Setting::key);
    out += (out.empty() ? "" : ", ") + key + " is " + show(*setting);
  }
  return out;
}

void apply(Reader& reader, const Rule& rule, const Table& table) {
  const auto faulty = [&](const std::string& key) { return reader.faulty(key); };
  if (!rule.broken || std::ranges::any_of(rule.keys, faulty)) return;
  const auto written = std::ranges::find_if(
      rule.keys, [&](const std::string& key) { return reader.places().contains(key); });
  reader.fault(reader.places().at(*written), rule.keys.front(),
               rule.why + " (" + values_of(rule, table) + ")");
}

bool has_role(const Reader& reader, const actors::HostConfig& host) {
  return reader.places().contains("hosts." + host.name.text + ".role");
}

// If the file names no policy, a host with a role means `paper2011`.
void choose_policy(const Reader& reader, actors::Settings& settings) {
  if (reader.places().contains("policy")) return;
  const bool roles = std::ranges::any_of(
      settings.hosts, [&](const actors::HostConfig& host) { return has_role(reader, host); });
  if (roles) settings.policy = "paper2011";
}

// `policy: paper2011` needs a role for each host, and at least one host of each role.
void check_roles(Reader& reader, const std::vector<actors::HostConfig>& hosts) {
  const YAML::Mark mark = reader.place("hosts");
  for (const actors::HostConfig& host : hosts)
    if (const std::string key = "hosts." + host.name.text; !has_role(reader, host))
      return reader.fault(
          reader.place(key + ".name"), key + ".role",
          "is missing; give every host a role, or none, which means `policy: pack`");
  for (const actors::Role role : {actors::Role::warehouse, actors::Role::server}) {
    const std::string name{actors::name_of(role)};
    if (std::ranges::none_of(hosts, [&](const auto& host) { return host.role == role; }))
      reader.fault(mark, "hosts",
                   std::string{"there is no "}
                       .append(name)
                       .append(" node; expected at least one host of `role: ")
                       .append(name)
                       .append("`"));
  }
}

// Returns the method's own `timeout` setting, or nullptr if this kind of method has none.
const reactor::Duration* limit_of(const WakeMethodSettings& method) {
  return std::visit(
      [](const auto& settings) -> const reactor::Duration* {
        if constexpr (requires { settings.limit; }) return &settings.limit;
        return nullptr;
      },
      method);
}

// Returns the key of a TLS setting that is set although the URL is not https, or nullptr.
const char* without_tls(const WakeMethodSettings& method) {
  return std::visit(
      [](const auto& settings) -> const char* {
        if constexpr (requires { settings.pin; }) {
          if (settings.url.starts_with("https:")) return nullptr;
          return !settings.pin.empty() ? "pin" : !settings.ca_file.empty() ? "ca_file" : nullptr;
        }
        return nullptr;
      },
      method);
}

void check_method(Reader& reader, const std::string& label, const WakeMethodSettings& method,
                  reactor::Duration wake_method_timeout) {
  const auto fault = [&](const std::string& key, std::string why) {
    const auto written = reader.places().find(label + key);
    const auto other = reader.places().find("power.wake_method_timeout");
    if (reader.faulty(label + key)) return;
    if (written != reader.places().end() || other != reader.places().end())
      reader.fault(written != reader.places().end() ? written->second : other->second, label + key,
                   std::move(why));
  };
  if (const auto* limit = limit_of(method); limit != nullptr && *limit > wake_method_timeout)
    fault("timeout",
          "must not be longer than power.wake_method_timeout, the time for one wake method");
  if (const char* key = without_tls(method); key != nullptr && !reader.faulty(label + "url"))
    fault(key, "needs TLS, but the url is http; write https, or remove this setting");
}

void check_methods(Reader& reader, const Loaded& in) {
  if (reader.faulty("power.wake_method_timeout")) return;
  for (const auto& [host, power] : in.drivers.wake.hosts)
    for (std::size_t i = 0; i < power.wake.size(); ++i)
      check_method(reader, label_of("hosts." + host.text + ".wake", i, power.wake[i]),
                   power.wake[i], in.settings.power.wake_method_timeout);
}

// False if a host's name or role has a fault. That host may have the role that seems to be missing.
bool roles_are_known(const Reader& reader, const std::vector<actors::HostConfig>& hosts) {
  if (reader.faulty("hosts")) return false;
  return std::ranges::none_of(hosts, [&](const actors::HostConfig& host) {
    return host.name.text.empty() || reader.faulty("hosts." + host.name.text + ".role");
  });
}

// `section` is "energy.", or the same section of a host.
void warn_of_watts(const Reader& reader, const std::string& section,
                   const actors::ports::Watts& watts, Faults& into) {
  const bool has_idle = reader.places().contains(section + "idle");
  if (watts.idle <= watts.full || (!has_idle && !reader.places().contains(section + "full")))
    return;
  into.push_back(reader.warning(
      section + (has_idle ? "idle" : "full"),
      "the idle power of " + show_quantity(watts.idle, Measure::milliwatts) +
          " is above the full power of " + show_quantity(watts.full, Measure::milliwatts) +
          ", so the estimates of energy are wrong; write both `idle` and `full`"));
}

// "1 200 IDR" would be 1 of the currency "200 IDR". No price is better than a wrong one.
void drop_unclear_price(const Reader& reader, Loaded& loaded) {
  std::string& price = loaded.drivers.energy.price;
  double amount = 0;
  const char* currency = std::from_chars(price.data(), price.data() + price.size(), amount).ptr;
  const bool amount_goes_on = std::strspn(currency, " 0123456789") > std::strspn(currency, " ");
  if (std::isfinite(amount) && !amount_goes_on) return;
  loaded.warnings.push_back(reader.warning(
      "energy.price", "'" + price + "' is not a price, so nemuri shows no costs; write the " +
                          "number without spaces, such as '1200 IDR'"));
  price.clear();
}

// A wrong indent or a stray quote joins lines into one pattern, which then protects no VM.
void warn_of_excludes(const Reader& reader, Loaded& loaded) {
  for (const std::string& pattern : loaded.settings.excluded) {
    const auto has = [&](const char* mark) { return pattern.contains(mark); };
    if (std::ranges::any_of(std::array{" - ", ": ", "\u201c", "\u2018"}, has))
      loaded.warnings.push_back(reader.warning(
          "exclude", "'" + pattern + "' counts as one name; check its indent and its quotes, or " +
                         "write ? for such a character"));
  }
}

void check_energy(const Reader& reader, Loaded& loaded) {
  warn_of_watts(reader, "energy.", loaded.drivers.energy.watts, loaded.warnings);
  for (const actors::HostConfig& host : loaded.settings.hosts)
    warn_of_watts(reader, "hosts." + host.name.text + ".energy.", host.watts, loaded.warnings);
  drop_unclear_price(reader, loaded);
}

}  // namespace

void check_together(Reader& reader, Loaded& loaded) {
  choose_policy(reader, loaded.settings);
  const Table table = settings_table(loaded);
  for (const auto& rules :
       {of_loads(loaded.settings), of_times(loaded), of_redis(loaded.drivers.redis)})
    for (const Rule& rule : rules)
      apply(reader, rule, table);
  check_methods(reader, loaded);
  check_energy(reader, loaded);
  warn_of_excludes(reader, loaded);
  if (!reader.faulty("hosts"))
    reader.check_hosts("power.never_sleep", loaded.settings.power.never_sleep,
                       loaded.settings.hosts);
  if (!roles_are_known(reader, loaded.settings.hosts)) return;
  if (loaded.settings.hosts.empty() && loaded.drivers.redis.listen.empty())
    return reader.fault(reader.place("hosts"), "hosts",
                        "there are no hosts; expected `- name: ...` for each, or redis.listen");
  if (loaded.settings.reclaim && !may_reclaim(loaded.settings))
    reader.fault(reader.place("memory.reclaim"), "memory.reclaim",
                 "needs `policy: pack`, and no OpenStack");
  if (loaded.settings.policy == "paper2011") check_roles(reader, loaded.settings.hosts);
}

}  // namespace drivers::config
