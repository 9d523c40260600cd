// The section `meters` of conf.yaml.
#include <algorithm>

#include "drivers/config/hosts.h"
#include "drivers/config/wake_method_rules.h"

namespace drivers::config {

namespace {

constexpr const char* kMeters = "meters";

TextFault bad_meter_url(const std::string& text) {
  const std::size_t path = text.find('/', std::size("https://"));
  if (!bad_web_address(text.substr(0, path)) && !text.contains(' ')) return {};
  return "expected http://HOST/PATH or https://HOST/PATH, without a user and without blanks";
}

TextFault bad_pointer(const std::string& text) {
  if (text.starts_with('/')) return {};
  return "'" + text + "' is no JSON pointer; expected one such as /meters/0/power";
}

// True if both entries read the same number for the same target, which would then count twice.
bool is_same_reading(const MeterSettings& a, const MeterSettings& b) {
  return a.target() == b.target() && a.url == b.url && a.command == b.command && a.json == b.json &&
         a.metric == b.metric;
}

TextFault bad_meter(const MeterSettings& meter, const Loaded& in) {
  const std::string& name = meter.target();
  const bool is_host = in.drivers.wake.hosts.contains({name});
  if (meter.host.empty() == meter.network_switch.empty()) return "needs either `host` or `switch`";
  if (is_host == meter.host.empty())
    return "'" + name + (is_host ? "' is a host, not a switch" : "' is no host; see `hosts:`");
  if (meter.url.empty() == meter.command.empty()) return "needs either `url` or `command`";
  const auto is_same = [&](const MeterSettings& other) { return is_same_reading(meter, other); };
  if (std::ranges::any_of(in.drivers.energy.meters, is_same))
    return "'" + name + "' has this meter already, and its watts would count twice; keep one";
  if (!meter.json.empty() && !meter.metric.empty()) return "has `json` and `metric`; keep one";
  if (meter.url.empty() && !(meter.json + meter.user).empty())
    return "`json` and `user` need a `url`";
  if (!meter.pin.empty() && !meter.url.starts_with("https:"))
    return "`pin` needs a `url` with https";
  if (meter.user.empty() != meter.password_file.empty())
    return "needs both `user` and `password_file`, or neither";
  return {};
}

void read_meter(Reader& reader, const YAML::Node& node, Loaded& into,
                std::set<std::string>& metered) {
  if (!node.IsMap())
    return reader.fault(node.Mark(), kMeters,
                        "has an entry that is not a meter; expected `host:`, ...");
  const std::string label = "meters[" + std::to_string(into.drivers.energy.meters.size() + 1) + "]";
  MeterSettings meter;
  const Table table = meter_table(meter);
  reader.map(node, {table, label + ".", "", {}});
  const auto faulty = [&](const Setting& setting) {
    return reader.faulty(label + "." + setting.key);
  };
  if (auto why = bad_meter(meter, into); why && std::ranges::none_of(table, faulty))
    reader.fault(node.Mark(), label, *std::move(why));
  into.drivers.energy.meters.push_back(meter);
  metered.insert(meter.target());
}

}  // namespace

Table meter_table(MeterSettings& meter) {
  return {
      {"host", Text{&meter.host, bad_name},
       "The host that the meter measures. If a host has several meters, such as one for each power "
       "supply, nemuri adds them up."},
      {"switch", Text{&meter.network_switch, bad_name},
       "Instead of `host`: any name for a network switch."},
      {"url", Text{&meter.url, bad_meter_url}, "nemuri reads this URL."},
      {"user", Text{&meter.user, bad_web_user}, "User for `url`."},
      {"password_file", Text{&meter.password_file, bad_secret}, "Secret for `url`."},
      {"pin", Text{&meter.pin, bad_pin}, "As for the wake method `redfish`."},
      {"command", Command{&meter.command},
       "Instead of `url`: program and arguments, run without a shell. It may end, or print a line "
       "again and again."},
      {"json", Text{&meter.json, bad_pointer},
       "Where the number is in the JSON of `url`, such as `/meters/0/power`."},
      {"metric", Text{&meter.metric, [](const std::string&) { return TextFault{}; }},
       "Instead of `json`: the text before the number, such as `watts{outlet=\"2\"}`. Without "
       "both, the last line must be only a number."},
      {"unit", Number{&meter.unit_mw, Measure::milliwatts, 1, 1'000'000}, "Unit of the readings."},
      {"accuracy", Number{&meter.accuracy_pct, Measure::percent, 0, 100},
       "From the meter's data sheet. nemuri only shows it."}};
}

void read_meters(Reader& reader, const YAML::Node& node, Loaded& into) {
  if (node && !node.IsSequence() && !node.IsNull())
    return reader.fault(reader.place(kMeters), kMeters,
                        "is not a list; expected `- host: ...` for each meter");
  std::set<std::string> metered;
  for (const YAML::Node& entry : node)
    read_meter(reader, entry, into, metered);
  for (const actors::HostConfig& host : into.settings.hosts) {
    const std::string key = "hosts." + host.name.text + ".suspend.verify";
    if (host.verify == actors::SuspendCheck::watts && !metered.contains(host.name.text))
      reader.fault(
          reader.place(key), key,
          "'watts' needs an entry for this host in `meters`; with a BMC, write `verify: s3`");
  }
}

}  // namespace drivers::config
