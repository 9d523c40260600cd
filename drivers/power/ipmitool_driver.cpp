#include "drivers/power/ipmitool_driver.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "drivers/power/ipmi_driver.h"
#include "drivers/power/secret.h"

namespace drivers::power {

using namespace std::chrono_literals;
using process::ChildResult;
using reactor::Errc;
using reactor::Error;
using reactor::Unit;

namespace {

using Argv = std::vector<std::string>;

Argv arguments(const IpmiSettings& way, const std::string& password_file) {
  return {"ipmitool",
          "-I",
          "lanplus",
          "-C",
          std::to_string(way.cipher_suite),
          "-H",
          way.address,
          "-p",
          std::to_string(way.port),
          "-U",
          way.user,
          "-f",
          password_file,
          "-L",
          "OPERATOR",
          "-N",  // timeout in seconds; ipmitool gives up after two, at half of our limit
          std::to_string(std::max<std::int64_t>(1, way.limit / 4s)),
          "-R",
          "1"};
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

// ipmitool prints the completion code of a refused request as "rsp=0xd5".
bool may_measure_later(const std::string& error) {
  constexpr std::string_view kCode = "rsp=0x";
  const std::size_t at = error.find(kCode);
  if (at == std::string::npos) return false;
  const auto code = power::bytes_of(error.substr(at + kCode.size(), 2));
  return !code.empty() && !never_measures(code.front());
}

}  // namespace

std::vector<std::uint8_t> bytes_of(const std::string& raw_answer) {
  constexpr unsigned kLargest = 0xff;
  std::vector<std::uint8_t> out;
  std::istringstream words{raw_answer};
  for (unsigned byte = 0; words >> std::hex >> byte && byte <= kLargest;)
    out.push_back(static_cast<std::uint8_t>(byte));
  return out;
}

IpmitoolDriver::IpmitoolDriver(reactor::Loop& loop, IpmiSettings settings)
    : loop_(loop), settings_(std::move(settings)), children_(loop) {}

void IpmitoolDriver::run(const Argv& asked, std::function<void(Error)> fail, Judge judge) {
  const auto file = secret_file(settings_.password_file);
  if (!file.ok())
    return loop_.post([fail = std::move(fail), error = file.error()] { fail(error); });
  Argv argv = arguments(settings_, file.value());
  argv.insert(argv.end(), asked.begin(), asked.end());
  children_.run({argv, settings_.limit}, std::move(judge));
}

void IpmitoolDriver::wake(Done<Unit> done) {
  run(
      {"chassis", "power", "on"}, [done](Error error) { done(std::move(error)); },
      [this, done](const ChildResult& result) {
        if (result.good()) return done(Unit{});
        Error error = error_of(result);
        if (result.timed_out) error.code = Errc::outcome_unknown;
        if (error.code != Errc::refused) return done(std::move(error));
        // Some BMCs refuse "power on" for a host that is on.
        read([done, error](const reactor::Result<Power>& power) {
          if (power.ok() && power.value() == Power::on) return done(Unit{});
          done(error);
        });
      });
}

void IpmitoolDriver::read(Done<Power> done) {
  run(
      {"raw", "0x06", "0x07"}, [done](Error error) { done(std::move(error)); },
      [this, done](const ChildResult& result) {
        const Error error = error_of(result);
        if (!result.good() && error.code == Errc::unreachable) return done(error);
        const auto bytes = result.good() ? bytes_of(result.out) : std::vector<std::uint8_t>{};
        const auto power = bytes.empty() ? std::nullopt : power_of_acpi(bytes.front());
        if (power) return done(*power);
        read_chassis(done);
      });
}

void IpmitoolDriver::read_chassis(const Done<Power>& done) {
  run(
      {"chassis", "power", "status"}, [done](Error error) { done(std::move(error)); },
      [this, done](const ChildResult& result) {
        if (!result.good()) return done(error_of(result));
        if (has(result.out, "Chassis Power is on")) return done(Power::on);
        if (has(result.out, "Chassis Power is off")) return done(Power::off);
        done(Error{Errc::malformed, "ipmitool: no power state in its output"});
      });
}

void IpmitoolDriver::measure(Done<Milliwatts> done) {
  run(
      {"raw", "0x2c", "0x02", "0xdc", "0x01", "0x00", "0x00"},
      [done](Error error) { done(std::move(error)); },
      [this, done](const ChildResult& result) {
        if (!result.good() && !may_measure_later(result.err)) return done(error_of(result));
        if (const auto reading = reading_of_dcmi(bytes_of(result.out))) return done(*reading);
        done(Error{Errc::busy, kNoWatts});
      });
}

// ipmitool prints the same error for a wrong password and for a BMC that does not answer.
Error IpmitoolDriver::error_of(const ChildResult& result) const {
  const bool no_session = result.timed_out || has(result.err, "Unable to establish");
  return {no_session ? Errc::unreachable : Errc::refused,
          "IPMI " + settings_.address + " port " + std::to_string(settings_.port) + ", user " +
              settings_.user + ": " + process::describe({"ipmitool"}, result)};
}

}  // namespace drivers::power
