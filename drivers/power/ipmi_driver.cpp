#include "drivers/power/ipmi_driver.h"

#include <fmt/ranges.h>

#include <sstream>

#include "drivers/power/secret.h"

namespace drivers::power {

using namespace std::chrono_literals;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

/// A failed login, by a text that `ipmitool -v` prints. The first match counts.
struct LoginFailure {
  std::string_view printed;
  Errc code;
  const char* advice;
};
constexpr auto kLoginFailures = std::to_array<LoginFailure>(
    {{"Address lookup", Errc::unreachable, "cannot resolve this name"},
     {"insufficient resources", Errc::unreachable, "the BMC has no free session"},
     {"HMAC is invalid", Errc::refused, "login failed; check user and password_file"},
     {"indicates an error", Errc::refused,
      "the BMC does not let this user in; it has to exist, with privilege OPERATOR or more"},
     {"is not what we requested 0x", Errc::refused,
      "the BMC answers with another cipher suite, so it may be a false one; check the address"},
     {"Error in open session response", Errc::refused,
      "the BMC does not take this cipher suite; try cipher_suite: 17, or 3"},
     {"does not support IPMI v2", Errc::refused, "the BMC does not speak IPMI 2.0 (RMCP+)"}});

// Every user can see the arguments, so ipmitool reads the password from its file. Without -v, it
// prints the same for a wrong password and for a silent BMC.
std::vector<std::string> ipmitool_command(const IpmiSettings& bmc, const std::string& secret) {
  const std::vector<std::pair<std::string, std::string>> options{
      {"-I", "lanplus"},
      {"-C", std::to_string(bmc.cipher_suite)},
      {"-H", bmc.address},
      {"-p", std::to_string(bmc.port)},
      {"-U", bmc.user},
      {"-f", secret},
      {"-L", "OPERATOR"},
      {"-N", std::to_string(std::max<std::int64_t>(1, bmc.limit / 2s))},  // seconds for one packet
      {"-R", "2"}};                                                       // tries
  std::vector<std::string> out{"ipmitool", "-v"};
  for (const auto& [option, value] : options)
    out.insert(out.end(), {option, value});
  out.emplace_back("raw");
  return out;
}

// True if the BMC will always refuse this request. It uses many other codes while the host is off.
bool is_unsupported(std::uint8_t code) {
  constexpr std::uint8_t kUnknownCommand = 0xc1, kNoPrivilege = 0xd4, kDisabled = 0xd6;
  return code == kUnknownCommand || code == kNoPrivilege || code == kDisabled;
}

}  // namespace

std::vector<std::uint8_t> bytes_of(const std::string& raw_answer) {
  std::vector<std::uint8_t> out;
  std::istringstream words{raw_answer};
  for (unsigned byte = 0; words >> std::hex >> byte && byte <= UINT8_MAX;)
    out.push_back(static_cast<std::uint8_t>(byte));
  return out;
}

// IPMI 2.0 table 20-7.
std::optional<Power> power_of_acpi(std::uint8_t system_state) {
  switch (system_state & 0x7fU) {
    case 0x00:  // S0
    case 0x20:  // on, without ACPI
      return Power::on;
    case 0x01:
    case 0x02:
    case 0x03:  // S1, S2, S3
    case 0x08:
    case 0x09:  // S1, S2 or S3
      return Power::asleep;
    case 0x04:
    case 0x05:
    case 0x06:  // S4 or S5
    case 0x07:  // mechanical off
    case 0x0a:  // S5, because somebody held the power button
    case 0x21:  // off, without ACPI
      return Power::off;
    default: return {};
  }
}

// The answer has: a group id, four values in watts (current, minimum, maximum, average), a time, a
// period, and a flag "is measuring". Numbers are little-endian. Source: DCMI 1.5 table 6-16.
std::optional<Milliwatts> reading_of_dcmi(std::span<const std::uint8_t> answer) {
  constexpr std::size_t kSize = 18;
  constexpr unsigned kMeasures = 0x40;
  constexpr std::int64_t kMwPerWatt = 1'000;
  if (answer.size() < kSize || (answer.back() & kMeasures) == 0) return {};
  const std::int64_t watts = answer[1] + 256 * answer[2];
  return watts > 0 ? std::optional{Milliwatts{watts * kMwPerWatt}} : std::nullopt;
}

// Some BMCs refuse "power up" for a host that is on. So the power state decides after a refusal.
void IpmiDriver::wake(Done<Unit> done) {
  const auto chassis_power_up = {0x00, 0x02, 0x01};
  request(chassis_power_up, Errc::outcome_unknown, [this, done](const Result<Reply>& reply) {
    if (!reply.ok()) return done(reply.error());
    if (reply.value().code == 0) return done(Unit{});
    read([done, refused = refusal(reply.value())](const Result<Power>& power) {
      power.ok() && power.value() == Power::on ? done(Unit{}) : done(refused);
    });
  });
}

void IpmiDriver::power_off(Done<Unit> done) {
  const auto chassis_power_down = {0x00, 0x02, 0x00};
  request(chassis_power_down, Errc::outcome_unknown, [this, done](const Result<Reply>& reply) {
    if (!reply.ok()) return done(reply.error());
    reply.value().code == 0 ? done(Unit{}) : done(refusal(reply.value()));
  });
}

void IpmiDriver::read(Done<Power> done) {
  const auto get_acpi_power_state = {0x06, 0x07};
  request(get_acpi_power_state, Errc::unreachable, [this, done](const Result<Reply>& reply) {
    if (!reply.ok()) return done(reply.error());
    const auto& data = reply.value().data;
    const auto power = data.empty() ? std::nullopt : power_of_acpi(data.front());
    power ? done(*power) : read_chassis(done);
  });
}

void IpmiDriver::read_chassis(const Done<Power>& done) {
  const auto get_chassis_status = {0x00, 0x01};
  request(get_chassis_status, Errc::unreachable, [this, done](const Result<Reply>& reply) {
    if (!reply.ok()) return done(reply.error());
    if (reply.value().code != 0) return done(refusal(reply.value()));
    if (reply.value().data.empty())
      return done(error(Errc::malformed, "an answer without a state"));
    done((reply.value().data.front() & 1U) != 0 ? Power::on : Power::off);
  });
}

std::string IpmiDriver::address() const {
  return fmt::format("ipmi {} port {}", settings_.address, settings_.port);
}

// Reads the server's UUID with Get System GUID (IPMI 2.0 §22.14). The result is empty if the BMC
// lacks this optional command.
void IpmiDriver::read_uuid(Done<std::string> done) {
  const auto get_system_guid = {0x06, 0x37};
  request(get_system_guid, Errc::unreachable, [this, done](const Result<Reply>& reply) {
    constexpr std::size_t kUuidBytes = 16;
    if (!reply.ok()) return done(reply.error());
    const auto& [code, data] = reply.value();
    if (code != 0 && !is_unsupported(code)) return done(refusal(reply.value()));
    done(data.size() == kUuidBytes ? fmt::format("{:02x}", fmt::join(data, "")) : std::string{});
  });
}

void IpmiDriver::measure(Done<Milliwatts> done) {
  const auto get_power_reading = {0x2c, 0x02, 0xdc, 0x01, 0x00, 0x00};
  request(get_power_reading, Errc::unreachable, [this, done](const Result<Reply>& reply) {
    if (!reply.ok()) return done(reply.error());
    if (const auto reading = reading_of_dcmi(reply.value().data)) return done(*reading);
    done(is_unsupported(reply.value().code) ? refusal(reply.value()) : error(Errc::busy, kNoWatts));
  });
}

void IpmiDriver::request(std::initializer_list<int> bytes, Errc unanswered, Done<Reply> done) {
  const auto file = ipmi_password_file(settings_.password_file);
  if (!file.ok()) {
    refuse_.emplace(loop_, [done, why = error(Errc::refused, file.error().detail)] { done(why); });
    return refuse_->start({});
  }
  std::vector<std::string> argv = ipmitool_command(settings_, file.value());
  for (const int byte : bytes)
    argv.push_back(std::to_string(byte));
  children_.run({argv, settings_.limit},
                [this, unanswered, done = std::move(done)](const os::ChildResult& run) {
                  done(reply_of(run, unanswered));
                });
}

Result<IpmiDriver::Reply> IpmiDriver::reply_of(const os::ChildResult& run, Errc unanswered) const {
  constexpr std::string_view kCode = "rsp=0x";
  const auto printed = [&](std::string_view text) { return run.err.find(text) != run.err.npos; };
  if (run.good()) return Reply{0, bytes_of(run.out)};
  if (!run.failure.empty())
    return error(Errc::refused, "cannot run ipmitool (" + run.failure + "); install it");
  if (printed(kCode)) {
    const auto code = bytes_of(run.err.substr(run.err.find(kCode) + kCode.size(), 2));
    if (!code.empty()) return Reply{code.front()};
  }
  if (printed("RAW REQ")) return error(unanswered, "no answer after the login");
  for (const LoginFailure& failure : kLoginFailures)
    if (printed(failure.printed)) return error(failure.code, failure.advice);
  if (!run.timed_out) return error(Errc::unreachable, os::describe({"ipmitool"}, run));
  return error(Errc::unreachable,
               fmt::format("no answer within {} ms; is that its address, and has it IPMI over LAN?",
                           settings_.limit.count()));
}

Error IpmiDriver::error(Errc code, const std::string& what) const {
  return {code, fmt::format("IPMI {} port {}, user {}: {}", settings_.address, settings_.port,
                            settings_.user, what)};
}

Error IpmiDriver::refusal(const Reply& reply) const {
  return error(Errc::refused,
               fmt::format("the BMC refused it, completion code {} (IPMI 2.0 §5.2)", reply.code));
}

}  // namespace drivers::power
