#include "drivers/power/ipmi_driver.h"

#include <utility>

#include "drivers/power/secret.h"

namespace drivers::power {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

Error refusal_of(std::uint8_t code) {
  return {Errc::refused,
          "the BMC refused it, completion code " + std::to_string(code) + " (IPMI 2.0 §5.2)"};
}

}  // namespace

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

// BMCs use many other codes while the host is off. Source: IPMI 2.0 table 5-2.
bool never_measures(std::uint8_t code) {
  constexpr std::uint8_t kUnknownCommand = 0xc1, kNoPrivilege = 0xd4, kDisabled = 0xd6;
  return code == kUnknownCommand || code == kNoPrivilege || code == kDisabled;
}

IpmiDriver::IpmiDriver(reactor::Loop& loop, IpmiLibrary& library, IpmiSettings settings)
    : loop_(loop),
      library_(library),
      settings_(std::move(settings)),
      begin_(loop, [this] { look_up(); }),
      deadline_(loop, [this] {
        fail({Errc::unreachable, "no answer within " + std::to_string(settings_.limit.count()) +
                                     " ms; is that its address, and has it IPMI over LAN?"});
      }) {}

// Some BMCs refuse "power up" for a host that is on. So the power state decides after a refusal.
void IpmiDriver::wake(Done<Unit> done) {
  begin(IpmiRequest::power_up, [this, done = std::move(done)](const Outcome& outcome) {
    if (outcome.ok() && (!refusal_ || outcome.value().power == Power::on)) return done(Unit{});
    done(refusal_ ? named(*refusal_) : outcome.error());
  });
}

void IpmiDriver::read(Done<Power> done) {
  begin(IpmiRequest::acpi_power_state, [done = std::move(done)](const Outcome& outcome) {
    if (outcome.ok()) return done(outcome.value().power);
    done(outcome.error());
  });
}

void IpmiDriver::measure(Done<Milliwatts> done) {
  begin(IpmiRequest::power_reading, [done = std::move(done)](const Outcome& outcome) {
    if (outcome.ok()) return done(outcome.value().reading);
    done(outcome.error());
  });
}

void IpmiDriver::begin(IpmiRequest request, Done<Answer> done) {
  request_ = request;
  done_ = std::move(done);
  sent_ = false;
  refusal_.reset();
  deadline_.start(settings_.limit);
  if (session_) return ask(request);
  begin_.start({});
}

void IpmiDriver::look_up() {
  auto password = read_secret(settings_.password_file);
  if (!password.ok()) return fail(password.error());
  password_ = std::move(password).value();
  if (password_.size() > kLongestIpmiPassword)
    return fail({Errc::refused, "the password in " + settings_.password_file +
                                    " is too long; IPMI 2.0 takes at most 20 bytes"});
  if (reactor::is_address(settings_.address)) return log_in(settings_.address);
  const auto begun = resolver_.emplace(loop_).look_up(
      settings_.address, [this](const Result<std::string>& address) {
        if (!address.ok()) return fail({Errc::unreachable, address.error().detail});
        log_in(address.value());
      });
  if (!begun.ok()) fail({Errc::refused, begun.error().detail});
}

void IpmiDriver::log_in(const std::string& address) {
  const IpmiTarget target{.address = address,
                          .port = settings_.port,
                          .user = settings_.user,
                          .password = std::exchange(password_, {})};
  session_.emplace(loop_, library_).open(target, [this](const Result<Unit>& opened) {
    if (!opened.ok()) return fail(opened.error());
    ask(request_);
  });
}

void IpmiDriver::ask(IpmiRequest request) {
  request_ = request;
  sent_ = true;
  session_->ask(request, [this](const Result<IpmiReply>& reply) {
    if (!reply.ok()) return fail(reply.error());
    replied(reply.value());
  });
}

void IpmiDriver::replied(const IpmiReply& reply) {
  constexpr std::uint8_t kNoState = 0x7f;
  const bool good = reply.code == 0;
  const std::uint8_t state = good && !reply.data.empty() ? reply.data.front() : kNoState;
  switch (request_) {
    case IpmiRequest::power_up:
      if (good) return end(Answer{});
      refusal_ = refusal_of(reply.code);
      return ask(IpmiRequest::acpi_power_state);
    case IpmiRequest::acpi_power_state:
      if (const auto power = power_of_acpi(state)) return end(Answer{.power = *power});
      return ask(IpmiRequest::chassis_status);
    case IpmiRequest::chassis_status:
      if (good && reply.data.empty()) return fail({Errc::malformed, "an answer without a state"});
      if (good) return end(Answer{.power = (state & 1U) != 0 ? Power::on : Power::off});
      break;
    case IpmiRequest::power_reading:
      if (const auto reading = reading_of_dcmi(reply.data); good && reading)
        return end(Answer{.reading = *reading});
      if (!never_measures(reply.code)) return fail({Errc::busy, kNoWatts});
      break;
  }
  fail(refusal_of(reply.code));
}

// If a wake request was sent but not answered, the host may be waking.
void IpmiDriver::fail(Error error) {
  if (error.code == Errc::unreachable && sent_ && request_ == IpmiRequest::power_up)
    error.code = Errc::outcome_unknown;
  end(named(error));
}

Error IpmiDriver::named(const Error& error) const {
  return {error.code, "IPMI " + settings_.address + " port " + std::to_string(settings_.port) +
                          ", user " + settings_.user + ": " + error.detail};
}

void IpmiDriver::end(const Outcome& outcome) {
  begin_.stop();
  deadline_.stop();
  password_.clear();
  resolver_.reset();
  const bool is_answered = outcome.ok() || outcome.error().code == Errc::busy;
  if (!is_answered || request_ != IpmiRequest::power_reading) session_.reset();
  const auto done = std::exchange(done_, nullptr);
  done(outcome);
}

}  // namespace drivers::power
