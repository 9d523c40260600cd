#include "drivers/config/wake_methods.h"

#include <fmt/ranges.h>

#include <optional>
#include <set>

#include "actors/base/text.h"
#include "drivers/config/spelling.h"
#include "drivers/config/wake_method_rules.h"

namespace drivers::config {

namespace {

using Keys = std::set<std::string>;

Number port(std::int64_t& value) {
  return {&value, Measure::count, 1, 65'535};
}
Number limit(reactor::Duration& value) {
  return {&value, Measure::milliseconds, 100, 300'000};
}
Choice suite(std::optional<std::int64_t>& value) {
  return {{"auto", "3", "17"},
          [&value] { return value ? std::to_string(*value) : "auto"; },
          [&value](const std::string& word) { value = actors::to_number(word); }};
}

constexpr std::string_view kTimeoutHelp =
    "The time for one wake or one reading, with its "
    "[retries](power.md#timeouts-retries-and-sessions).";

Table table_of(ExecSettings& /*method*/) {
  return {};
}

Table table_of(WolSettings& method) {
  return {{"mac", Text{&method.mac, bad_mac}, "Address of the host's network card, in quotes."},
          {"broadcast", Text{&method.broadcast, bad_broadcast},
           "Broadcast address of the host's subnet."},
          {"port", port(method.port), "UDP port."},
          {"secure_on_file", Text{&method.secure_on_file, bad_secret},
           "Secret with the SecureOn password."}};
}

Table table_of(IpmiSettings& method) {
  return {{"address", Text{&method.address, bad_bmc_address}, "IP address or name of the BMC."},
          {"port", port(method.port), "UDP port."},
          {"user", Text{&method.user, bad_ipmi_user}, "A user with the privilege OPERATOR."},
          {"password_file", Text{&method.password_file, bad_secret}, "Secret of up to 20 bytes."},
          {"cipher_suite", suite(method.cipher_suite),
           "`auto`: nemuri finds out which of the two the BMC takes."},
          {"timeout", limit(method.limit), kTimeoutHelp}};
}

Table table_of(RedfishSettings& method) {
  return {
      {"url", Text{&method.url, bad_web_address}, "`https://ADDRESS` or `https://ADDRESS:PORT`."},
      {"system", Text{&method.system, bad_resource_path},
       "The host, such as `/redfish/v1/Systems/1`. Needed only if the BMC has several systems."},
      {"user", Text{&method.user, bad_web_user}, "A user with the role Operator."},
      {"password_file", Text{&method.password_file, bad_secret}, "Secret with the password."},
      {"ca_file", Text{&method.ca_file, bad_path},
       "CA certificates, instead of those of the system."},
      {"pin", Text{&method.pin, bad_pin}, "`sha256//...` of the BMC's own certificate."},
      {"timeout", limit(method.limit), kTimeoutHelp}};
}

Table table_of(AmtSettings& method) {
  return {{"url", Text{&method.url, bad_web_address},
           "`https://ADDRESS:16993`, or `http://ADDRESS:16992` without encryption."},
          {"user", Text{&method.user, bad_web_user}, "A user of Intel AMT."},
          {"password_file", Text{&method.password_file, bad_secret}, "Secret with the password."},
          {"ca_file", Text{&method.ca_file, bad_path}, "As for `redfish`."},
          {"pin", Text{&method.pin, bad_pin}, "As for `redfish`."},
          {"timeout", limit(method.limit), "As for `redfish`. Use at least 20s."}};
}

template <std::size_t... I>
std::vector<WakeMethodSettings> one_of_each(std::index_sequence<I...> /*all*/) {
  return {WakeMethodSettings{std::in_place_index<I>}...};
}

std::vector<std::string> all_kinds() {
  std::vector<std::string> out;
  for (const WakeMethodSettings& method : wake_methods())
    out.emplace_back(kind_of(method));
  return out;
}

std::optional<WakeMethodSettings> of_kind(const std::string& kind) {
  for (const WakeMethodSettings& method : wake_methods())
    if (kind_of(method) == kind) return method;
  return {};
}

std::string unknown_kind(const std::string& kind) {
  const std::string near = nearest(kind, all_kinds());
  const std::string advice = near.empty() ? fmt::format("known: {}", fmt::join(all_kinds(), ", "))
                                          : "did you mean '" + near + "'?";
  return "'" + kind.substr(0, 64) + "' is not a wake method; " + advice;
}

void read_method_settings(Reader& reader, const std::string& label, const YAML::Node& node,
                          WakeMethodSettings& method) {
  const Table table = wake_method_table(method);
  reader.map(node, {table, label, "", {}});
  for (const std::string& key : required_keys(method))
    if (!reader.places().contains(label + key))
      reader.fault(node.Mark(), label + key,
                   "is missing; " + std::string{kind_of(method)} + " needs it");
}

void read_value(Reader& reader, const std::string& key, const YAML::Node& value,
                std::vector<WakeMethodSettings>& into) {
  WakeMethodSettings& method = into.back();
  if (auto* exec = std::get_if<ExecSettings>(&method); exec != nullptr && value.IsSequence())
    reader.command(key, value, exec->argv);
  else if (exec != nullptr)
    reader.fault(value.Mark(), key,
                 "exec is not a list here; expected an argument list, such as "
                 "[/usr/sbin/etherwake, MAC]");
  else if (value.IsMap())
    read_method_settings(reader, label_of(key, into.size() - 1, method), value, method);
  else
    reader.fault(value.Mark(), key,
                 std::string{kind_of(method)} + " is a section; expected its settings below it");
}

void read_method(Reader& reader, const std::string& key, const YAML::Node& node,
                 std::vector<WakeMethodSettings>& into) {
  if (!node.IsMap() || node.size() != 1 || !node.begin()->first.IsScalar())
    return reader.fault(node.Mark(), key,
                        fmt::format("has an item that is not a wake method; expected one key, of "
                                    "{}, such as `exec: [argument, ...]`",
                                    fmt::join(all_kinds(), ", ")));
  const YAML::Node kind = node.begin()->first;
  const auto method = of_kind(kind.Scalar());
  if (!method) return reader.fault(kind.Mark(), key, unknown_kind(kind.Scalar()));
  into.push_back(*method);
  read_value(reader, key, node.begin()->second, into);
}

}  // namespace

Keys required_keys(const WakeMethodSettings& method) {
  static const std::map<std::string_view, Keys> kNeeded{
      {WolSettings::kKind, {"mac", "broadcast"}},
      {IpmiSettings::kKind, {"address", "user", "password_file"}},
      {RedfishSettings::kKind, {"url", "user", "password_file"}},
      {AmtSettings::kKind, {"url", "password_file"}}};
  const auto found = kNeeded.find(kind_of(method));
  return found == kNeeded.end() ? Keys{} : found->second;
}

const std::vector<WakeMethodSettings>& wake_methods() {
  static const auto kMethods =
      one_of_each(std::make_index_sequence<std::variant_size_v<WakeMethodSettings>>{});
  return kMethods;
}

Table wake_method_table(WakeMethodSettings& method) {
  return std::visit([](auto& settings) { return table_of(settings); }, method);
}

Table ipmi_connection_table(IpmiSettings& method, const std::string& prefix) {
  Table out = table_of(method);
  std::erase_if(out,
                [](const Setting& row) { return required_keys(IpmiSettings{}).contains(row.key); });
  for (Setting& row : out)
    row.key.insert(0, prefix);
  return out;
}

std::string label_of(const std::string& key, std::size_t place, const WakeMethodSettings& method) {
  std::string out = key + "[" + std::to_string(place + 1) + "].";
  return out.append(kind_of(method)).append(".");
}

void read_wake_methods(Reader& reader, const std::string& key, const YAML::Node& node,
                       std::vector<WakeMethodSettings>& into) {
  for (const YAML::Node& method : node)
    read_method(reader, key, method, into);
}

std::string show(const WakeMethodSettings& method) {
  std::string out = std::string{kind_of(method)} + ": ";
  WakeMethodSettings shown = method;
  if (auto* exec = std::get_if<ExecSettings>(&shown))
    return out + show(Setting{"exec", Command{&exec->argv}});
  std::string settings;
  for (const Setting& setting : wake_method_table(shown))
    settings.append(settings.empty() ? "" : ", ")
        .append(setting.key)
        .append(": ")
        .append(show(setting));
  return out + "{" + settings + "}";
}

}  // namespace drivers::config
