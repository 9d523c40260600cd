// Wakes a host by its BMC, with "chassis power up" of IPMI 2.0. This does nothing if the host is
// on. Each request is one run of `ipmitool`, and so one login.
//
// nemuri uses only the cipher suites 3 and 17. In both, the BMC proves that it knows the password,
// and ipmitool refuses a BMC that answers with another suite. This matters, because
// `nemuri recover` believes a BMC that says "off". Source: IPMI 2.0 §22.15.2, §28.2, §28.3.
#include "drivers/power/ipmi_driver.h"

#include <fmt/ranges.h>

#include <sstream>

#include "drivers/power/bmc.h"
#include "drivers/power/secret.h"
#include "drivers/power/threaded_driver.h"

namespace drivers::power {

using namespace std::chrono_literals;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

// IPMI 2.0 demands suite 3, so nemuri tries it first. OpenBMC has only suite 17
// (github.com/openbmc/openbmc/issues/3666). Without -C, ipmitool 1.8.19 would choose in each run
// anew, by a list that it asks the BMC for (ipmi_find_best_cipher_suite() in lanplus.c).
constexpr std::int64_t kSha1Suite = 3, kSha256Suite = 17;

/// A failed login, by a text that `ipmitool -v` prints (lanplus.c). The first match counts.
struct LoginFailure {
  enum class Cause { no_access, password, cipher_suite, wrong_device };
  std::string_view printed;
  Cause cause;
  const char* advice;
};
using LoginCause = LoginFailure::Cause;
constexpr std::string_view kRefusedSession = "Error in open session response";
constexpr auto kLoginFailures = std::to_array<LoginFailure>(
    {{"Address lookup", LoginCause::no_access, "cannot resolve this name"},
     {"insufficient resources", LoginCause::no_access, "the BMC has no free session"},
     {"HMAC is invalid", LoginCause::password, "login failed; check user and password_file"},
     {"indicates an error", LoginCause::password,
      "the BMC does not let this user in; it has to exist, with privilege OPERATOR or more"},
     {"is not what we requested 0x", LoginCause::wrong_device,
      "the BMC answers with another cipher suite, so it may be a false one; check the address"},
     {kRefusedSession, LoginCause::cipher_suite,
      "the BMC takes neither cipher suite 3 nor 17; enable one of them for the privilege OPERATOR, "
      "because nemuri uses no weaker suite"},
     {"does not support IPMI v2", LoginCause::wrong_device,
      "the BMC does not speak IPMI 2.0 (RMCP+)"}});

bool has_printed(const os::ChildResult& run, std::string_view text) {
  return run.err.contains(text);
}

/// Null: the login has worked, or has failed in an unknown way.
const LoginFailure* login_failure_of(const os::ChildResult& run) {
  if (run.good() || has_printed(run, "RAW REQ")) return nullptr;
  for (const LoginFailure& failure : kLoginFailures)
    if (has_printed(run, failure.printed)) return &failure;
  return nullptr;
}

// BMCs give many reasons for a suite that they lack. Intel's S2600 boards even say "insufficient
// resources" (github.com/siderolabs/sidero/issues/926).
bool may_lack_cipher_suite(const os::ChildResult& run) {
  return login_failure_of(run) != nullptr && has_printed(run, kRefusedSession);
}

// Every user can see the arguments, so ipmitool reads the password from its file. Without -v, it
// prints the same for a wrong password and for a silent BMC.
std::vector<std::string> ipmitool_command(const IpmiSettings& bmc, std::int64_t cipher_suite,
                                          const std::string& secret,
                                          std::initializer_list<int> bytes) {
  constexpr int kTriesOfPacket = 4;
  const std::int64_t seconds_for_packet = bmc.limit / kTriesOfPacket / 1s;
  const std::vector<std::pair<std::string, std::string>> options{
      {"-I", "lanplus"},
      {"-C", std::to_string(cipher_suite)},
      {"-H", bmc.address},
      {"-p", std::to_string(bmc.port)},
      {"-U", bmc.user},
      {"-f", secret},
      {"-L", "OPERATOR"},
      {"-N", std::to_string(std::max<std::int64_t>(1, seconds_for_packet))},
      {"-R", std::to_string(kTriesOfPacket)}};
  std::vector<std::string> out{"ipmitool", "-v"};
  for (const auto& [option, value] : options)
    out.insert(out.end(), {option, value});
  out.emplace_back("raw");
  for (const int byte : bytes)
    out.push_back(std::to_string(byte));
  return out;
}

struct IpmiReply {
  std::uint8_t code = 0;  ///< the completion code (IPMI 2.0 table 5-2); 0: success
  std::vector<std::uint8_t> data{};

  /// True if the BMC will always refuse this request. It uses many other codes while the host is
  /// off, or changes its state.
  bool is_unsupported() const {
    constexpr std::uint8_t kUnknownCommand = 0xc1, kNoPrivilege = 0xd4, kDisabled = 0xd6;
    return code == kUnknownCommand || code == kNoPrivilege || code == kDisabled;
  }
  Error refusal() const {
    return {is_unsupported() ? Errc::refused : Errc::busy,
            fmt::format("the BMC refused it, completion code {} (IPMI 2.0 §5.2)", code)};
  }
};

class Ipmi final : public Bmc {
 public:
  Ipmi(reactor::Loop& loop, IpmiSettings settings)
      : settings_(std::move(settings)),
        password_(settings_.password_file),
        cipher_suite_(settings_.cipher_suite.value_or(kSha1Suite)),
        ipmitool_(loop) {}

  // Each measurement is a login, and more logins would fill the BMC's log.
  Features features() const override {
    return {.power_off = true, .uuid = true, .watts = true, .min_measure_interval = 1min};
  }
  std::string address() const override {
    return fmt::format("ipmi {} port {}", settings_.address, settings_.port);
  }
  std::string label() const override {
    return fmt::format("IPMI {} port {}, user {}", settings_.address, settings_.port,
                       settings_.user);
  }
  Result<Unit> power_on(const Deadline& deadline) override { return control(true, deadline); }
  Result<Unit> power_off(const Deadline& deadline) override { return control(false, deadline); }
  Result<Power> read(const Deadline& deadline) override;
  Result<std::string> read_uuid(const Deadline& deadline) override;
  Result<Milliwatts> measure(const Deadline& deadline) override;
  // The cipher suite stays, because request() notices when the BMC has dropped it.
  void start_over(const Deadline& /*deadline*/) override { may_know_acpi_ = true; }

 private:
  Result<Unit> control(bool on, const Deadline& deadline);
  Result<Power> read_chassis(const Deadline& deadline);
  /// `bytes`: network function, command and data.
  Result<IpmiReply> request(std::initializer_list<int> bytes, const Deadline& deadline);
  Result<IpmiReply> reply_of(const os::ChildResult& run);
  Error error_of(const LoginFailure& failure);

  const IpmiSettings settings_;
  Password password_;
  std::int64_t cipher_suite_;
  bool may_know_acpi_ = true;
  BlockingChild ipmitool_;
};

Result<Unit> Ipmi::control(bool on, const Deadline& deadline) {
  const auto chassis_control = {0x00, 0x02, on ? 0x01 : 0x00};
  const auto reply = request(chassis_control, deadline);
  if (!reply.ok()) return reply.error();
  if (reply.value().code != 0) return reply.value().refusal();
  return Unit{};
}

// The ACPI state is only a note that the host's firmware has left in the BMC (IPMI 2.0 §20.6,
// §20.7). After a power failure, it still says "on". So the chassis decides between on and off.
// But the chassis knows no third state, so only the note can tell that the host is suspended.
Result<Power> Ipmi::read(const Deadline& deadline) {
  if (may_know_acpi_) {
    const auto get_acpi_power_state = {0x06, 0x07};
    const auto reply = request(get_acpi_power_state, deadline);
    if (!reply.ok()) return reply.error();
    may_know_acpi_ = !reply.value().is_unsupported();
    const auto& data = reply.value().data;
    if (!data.empty() && is_acpi_sleep(data.front())) return Power::asleep;
  }
  return read_chassis(deadline);
}

Result<Power> Ipmi::read_chassis(const Deadline& deadline) {
  const auto get_chassis_status = {0x00, 0x01};
  const auto reply = request(get_chassis_status, deadline);
  if (!reply.ok()) return reply.error();
  if (reply.value().code != 0) return reply.value().refusal();
  if (reply.value().data.empty()) return Error{Errc::malformed, "an answer without a state"};
  return (reply.value().data.front() & 1U) != 0 ? Power::on : Power::off;
}

// Reads the server's UUID with Get System GUID (IPMI 2.0 §22.14), in the byte order of the answer.
// The result is empty if the BMC lacks this optional command.
Result<std::string> Ipmi::read_uuid(const Deadline& deadline) {
  constexpr std::size_t kUuidBytes = 16;
  const auto get_system_guid = {0x06, 0x37};
  const auto reply = request(get_system_guid, deadline);
  if (!reply.ok()) return reply.error();
  const auto& [code, data] = reply.value();
  if (code != 0 && !reply.value().is_unsupported()) return reply.value().refusal();
  return data.size() == kUuidBytes ? fmt::format("{:02x}", fmt::join(data, "")) : std::string{};
}

// OpenBMC before July 2023 marks all its readings as not active. Another BMC may mean that the
// watts are those from before the poweroff. So such a reading counts only while the host is on.
Result<Milliwatts> Ipmi::measure(const Deadline& deadline) {
  const auto get_power_reading = {0x2c, 0x02, 0xdc, 0x01, 0x00, 0x00};
  const auto reply = request(get_power_reading, deadline);
  if (!reply.ok()) return reply.error();
  if (reply.value().is_unsupported()) return reply.value().refusal();
  const auto reading = reading_of_dcmi(reply.value().data);
  if (!reading) return Error{Errc::busy, kNoWatts};
  if (reading->is_active) return reading->power;
  const auto chassis = read_chassis(deadline);
  if (!chassis.ok()) return chassis.error();
  if (chassis.value() != Power::on) return Error{Errc::busy, kNoWatts};
  return reading->power;
}

// A BMC refuses a cipher suite before it sees the user, so that does not count as a failed login.
Result<IpmiReply> Ipmi::request(std::initializer_list<int> bytes, const Deadline& deadline) {
  if (const auto password = password_.read(); !password.ok()) return password.error();
  const auto file = ipmi_password_file(settings_.password_file);
  if (!file.ok()) return file.error();
  const auto run_ipmitool = [&] {
    const auto argv = ipmitool_command(settings_, cipher_suite_, file.value(), bytes);
    return ipmitool_.run({argv, deadline.left()}, deadline.stop());
  };
  const os::ChildResult run = run_ipmitool();
  if (settings_.cipher_suite || !may_lack_cipher_suite(run)) return reply_of(run);
  const std::int64_t first_suite = cipher_suite_;
  cipher_suite_ = first_suite == kSha1Suite ? kSha256Suite : kSha1Suite;
  const os::ChildResult second_run = run_ipmitool();
  const bool is_full = login_failure_of(run)->cause == LoginCause::no_access;
  if (!is_full || !may_lack_cipher_suite(second_run)) return reply_of(second_run);
  cipher_suite_ = first_suite;
  return reply_of(run);
}

Result<IpmiReply> Ipmi::reply_of(const os::ChildResult& run) {
  constexpr std::string_view kCode = "rsp=0x";
  if (run.good()) return IpmiReply{0, bytes_of(run.out)};
  if (!run.failure.empty())
    return Error{Errc::refused, "cannot run ipmitool (" + run.failure + "); install it"};
  if (has_printed(run, kCode)) {
    const auto code = bytes_of(run.err.substr(run.err.find(kCode) + kCode.size(), 2));
    if (!code.empty()) return IpmiReply{code.front()};
  }
  if (has_printed(run, "RAW REQ")) return Error{Errc::outcome_unknown, "no answer after the login"};
  if (const LoginFailure* failure = login_failure_of(run)) return error_of(*failure);
  if (!run.timed_out) return Error{Errc::unreachable, os::describe({"ipmitool"}, run)};
  return Error{Errc::unreachable,
               fmt::format("no answer within {} ms; is that its address, and has it IPMI over LAN?",
                           settings_.limit.count())};
}

Error Ipmi::error_of(const LoginFailure& failure) {
  switch (failure.cause) {
    case LoginCause::no_access: return {Errc::unreachable, failure.advice};
    case LoginCause::password: return password_.refused({Errc::refused, failure.advice});
    case LoginCause::wrong_device: return {Errc::refused, failure.advice};
    case LoginCause::cipher_suite:
      if (!settings_.cipher_suite) return {Errc::refused, failure.advice};
      return {Errc::refused,
              fmt::format("the BMC does not take cipher suite {}; try cipher_suite: auto",
                          cipher_suite_)};
  }
  INVARIANT(false);
}

}  // namespace

std::vector<std::uint8_t> bytes_of(const std::string& raw_answer) {
  std::vector<std::uint8_t> out;
  std::istringstream words{raw_answer};
  for (unsigned byte = 0; words >> std::hex >> byte && byte <= UINT8_MAX;)
    out.push_back(static_cast<std::uint8_t>(byte));
  return out;
}

// True if the ACPI state that the BMC reports is a sleep that keeps the memory (S1 to S3).
// Source: IPMI 2.0 table 20-7.
bool is_acpi_sleep(std::uint8_t system_state) {
  constexpr unsigned kS1 = 0x01, kS3 = 0x03, kS1ToS3 = 0x08, kSleeping = 0x09;
  const unsigned state = system_state & 0x7fU;
  return (state >= kS1 && state <= kS3) || state == kS1ToS3 || state == kSleeping;
}

// The answer has: a group id, four values in watts (current, minimum, maximum, average), a time, a
// period, and a flag "is measuring". Numbers are little-endian. Source: DCMI 1.5 table 6-16.
std::optional<DcmiReading> reading_of_dcmi(std::span<const std::uint8_t> answer) {
  constexpr std::size_t kSize = 18;
  constexpr unsigned kMeasures = 0x40;
  constexpr std::int64_t kMwPerWatt = 1'000;
  if (answer.size() < kSize) return {};
  const std::int64_t watts = answer[1] + 256 * answer[2];
  if (watts == 0) return {};
  return DcmiReading{Milliwatts{watts * kMwPerWatt}, (answer[kSize - 1] & kMeasures) != 0};
}

std::unique_ptr<Bmc> make_bmc(reactor::Loop& loop, const IpmiSettings& settings) {
  return std::make_unique<Ipmi>(loop, settings);
}

}  // namespace drivers::power
