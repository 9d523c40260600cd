#include "drivers/power/redfish.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "reactor/invariant.h"

namespace drivers::power::redfish {

namespace {

using actors::Milliwatts;
using actors::ports::Power;
using nlohmann::json;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using Words = std::vector<std::string>;

constexpr const char* kAllowed = "ResetType@Redfish.AllowableValues";
constexpr std::size_t kMaxWordBytes = 200;

json parse(std::string_view body) {
  return json::parse(body, nullptr, false);
}

/// Returns null if the field is missing, or if `value` is not an object.
const json& field(const json& value, const char* name) {
  static const json none;
  if (!value.is_object()) return none;
  const auto found = value.find(name);
  return found == value.end() ? none : *found;
}

/// The first element if `value` is a list that has one; otherwise `value` itself.
const json& first(const json& value) {
  return value.is_array() && !value.empty() ? value.front() : value;
}

std::string text(const json& value) {
  return value.is_string() ? value.get<std::string>() : std::string{};
}

/// The path in {"@odata.id": ...}, or `usual` if there is none.
std::string linked(const json& value, const std::string& usual = {}) {
  const std::string path = path_of(text(field(value, "@odata.id")));
  return path.empty() ? usual : path;
}

std::optional<Words> words(const json& list) {
  if (!list.is_array()) return std::nullopt;
  Words out;
  for (const json& word : list)
    out.push_back(text(word));
  return out;
}

std::optional<Power> power_of(std::string_view said) {
  if (said == "On" || said == "PoweringOn" || said == "PoweringOff") return Power::on;
  if (said == "Off") return Power::off;
  if (said == "Paused") return Power::asleep;
  return std::nullopt;
}

// Cisco writes the number as text. 0 W is a missing reading, because the BMC itself uses power.
std::optional<Milliwatts> watts(const json& value) {
  constexpr double kMaxWatts = 1e6, kMwPerWatt = 1e3;
  const json number = value.is_string() ? parse(text(value)) : json{};
  const json& read = value.is_string() ? number : value;
  const double count = read.is_number() ? read.get<double>() : 0;
  if (!(count > 0 && count <= kMaxWatts)) return std::nullopt;
  return Milliwatts{std::llround(count * kMwPerWatt)};
}

std::string joined(const Words& words) {
  return fmt::format("{}", fmt::join(words, ", ")).substr(0, kMaxWordBytes);
}

// iLO gives no Message, only the id of a message and its arguments. iLO 4 writes MessageID.
std::string describe(const json& info) {
  if (std::string message = text(field(info, "Message")); !message.empty()) return message;
  const std::string id = text(field(info, "MessageId")) + text(field(info, "MessageID"));
  const std::string arguments = joined(words(field(info, "MessageArgs")).value_or(Words{}));
  return id.empty() || arguments.empty() ? id : id + " (" + arguments + ")";
}

// The first message: {"error": {"@Message.ExtendedInfo": [{"MessageId", "Message"}], "message"}}.
std::string message_of(std::string_view body) {
  const json all = parse(body);
  const json& error = field(all, "error");
  const std::string out = describe(first(field(error, "@Message.ExtendedInfo")));
  return (out.empty() ? text(field(error, "message")) : out).substr(0, kMaxWordBytes);
}

}  // namespace

Root read_root(std::string_view body) {
  const json all = parse(body);
  return {linked(field(field(all, "Links"), "Sessions"), "/redfish/v1/SessionService/Sessions"),
          linked(field(all, "Systems"), "/redfish/v1/Systems")};
}

std::string read_own_path(std::string_view body) {
  return linked(parse(body));
}

Result<std::string> only_system(std::string_view body) {
  const json all = parse(body);
  Words paths;
  for (const json& member : field(all, "Members"))
    paths.push_back(linked(member));
  if (paths.size() > 1)
    return Error{Errc::refused,
                 fmt::format("the BMC has {} systems; set `system` to one of: {:.800}",
                             paths.size(), fmt::format("{}", fmt::join(paths, ", ")))};
  if (paths.empty() || paths.front().empty())
    return Error{Errc::refused,
                 "the BMC lists no system; check the role of `user`, or set `system`"};
  return paths.front();
}

Result<System> read_system(std::string_view body) {
  const json all = parse(body);
  if (!all.is_object()) return Error{Errc::malformed, "the answer is not a JSON object"};
  System out;
  out.said = text(field(all, "PowerState")).substr(0, kMaxWordBytes);
  out.power = power_of(out.said);
  out.uuid = text(field(all, "UUID")).substr(0, kMaxWordBytes);
  const json& reset = field(field(all, "Actions"), "#ComputerSystem.Reset");
  out.target = path_of(text(field(reset, "target")));
  out.allowed = words(field(reset, kAllowed));
  out.action_info = path_of(text(field(reset, "@Redfish.ActionInfo")));
  out.chassis = linked(first(field(field(all, "Links"), "Chassis")));
  return out;
}

std::optional<Words> read_action_info(std::string_view body) {
  const json all = parse(body);
  const json& parameters = field(all, "Parameters");
  if (!parameters.is_array()) return std::nullopt;
  for (const json& parameter : parameters)
    if (text(field(parameter, "Name")) == "ResetType")
      return words(field(parameter, "AllowableValues"));
  return std::nullopt;
}

// New BMCs report the watts in EnvironmentMetrics, and old ones in Power.
Chassis read_chassis(const std::string& path, std::string_view body) {
  const json all = parse(body);
  Words links, usual;
  for (const char* name : {"EnvironmentMetrics", "Power"}) {
    if (const std::string link = linked(field(all, name)); !link.empty())
      links.push_back(link);
    else
      usual.push_back(path + (path.ends_with('/') ? "" : "/") + name);
  }
  Chassis out{links, !links.empty()};
  out.meters.insert(out.meters.end(), usual.begin(), usual.end());
  return out;
}

std::optional<Milliwatts> read_reading(std::string_view body) {
  const json all = parse(body);
  if (const auto now = watts(field(field(all, "PowerWatts"), "Reading"))) return now;
  if (const auto old = watts(field(first(field(all, "PowerControl")), "PowerConsumedWatts")))
    return old;
  for (const json& vendor : field(all, "Oem"))  // Fujitsu
    if (const auto own =
            watts(field(field(vendor, "ChassisPowerConsumption"), "CurrentPowerConsumptionW")))
      return own;
  return std::nullopt;
}

Result<Request> choose(const System& system) {
  const auto has = [&](const char* word) {
    return std::ranges::find(*system.allowed, word) != system.allowed->end();
  };
  if (system.target.empty())
    return Error{Errc::refused,
                 "it offers no ComputerSystem.Reset: is `system` the host itself, "
                 "and may `user` switch it on?"};
  if (!system.allowed || has("On")) return Request::on;
  if (!has("PushPowerButton"))
    return Error{Errc::refused,
                 "it allows neither On nor PushPowerButton, only: " + joined(*system.allowed)};
  if (system.power == Power::off) return Request::push_power_button;
  return Error{Errc::refused,
               "it has no On, and PowerState is '" + system.said +
                   "': its button could shut down a host that runs, so it is not pushed"};
}

std::string reset_body(Request request) {
  switch (request) {
    case Request::on: return R"({"ResetType":"On"})";
    case Request::push_power_button: return R"({"ResetType":"PushPowerButton"})";
    case Request::force_off: return R"({"ResetType":"ForceOff"})";
  }
  INVARIANT(false);
}

std::string explain(int status, std::string_view body) {
  const std::string message = message_of(body);
  return "HTTP status " + std::to_string(status) + (message.empty() ? "" : ": " + message);
}

bool is_session_limit(std::string_view body) {
  return body.contains("SessionLimitExceeded");
}

std::string path_of(std::string_view link) {
  if (const std::size_t host = link.find("://"); host != link.npos) {
    const std::size_t path = link.find('/', host + 3);
    link = path == link.npos ? "" : link.substr(path);
  }
  return link.starts_with('/') ? std::string{link} : std::string{};
}

}  // namespace drivers::power::redfish
