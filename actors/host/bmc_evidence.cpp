// BmcEvidence, and the host actor's side of the BMC.
#include "actors/host/bmc_evidence.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "actors/host/host_actor.h"
#include "actors/messages/effect.h"

namespace actors {

namespace {

using UuidBytes = std::array<std::uint8_t, 16>;

constexpr Duration kCheckBmcEvery{300'000}, kCheckFailedBmcEvery{60'000};

/// Reads 32 hexadecimal digits, with or without hyphens. None: the text is something else.
std::optional<UuidBytes> uuid_bytes(std::string_view text) {
  std::string digits{text};
  std::erase(digits, '-');
  UuidBytes out{};
  if (digits.size() != 2 * out.size()) return std::nullopt;
  for (std::size_t i = 0; i < out.size(); ++i) {
    const char* const end = digits.data() + 2 * i + 2;
    if (std::from_chars(end - 2, end, out[i], 16).ptr != end) return std::nullopt;
  }
  return out;
}

/// SMBIOS stores the first three fields of a UUID with their lowest byte first.
UuidBytes in_smbios_order(UuidBytes bytes) {
  std::reverse(bytes.begin(), bytes.begin() + 4);
  std::swap(bytes[4], bytes[5]);
  std::swap(bytes[6], bytes[7]);
  return bytes;
}

/// True for all zeros, all ones, and the default of AMI's firmware.
bool is_placeholder(const UuidBytes& bytes) {
  const UuidBytes ami = uuid_bytes("03000200-0400-0500-0006-000700080009").value();
  const bool is_uniform = std::ranges::count(bytes, bytes.front()) == std::ssize(bytes);
  return is_uniform || bytes == ami || in_smbios_order(bytes) == ami;
}

}  // namespace

bool names_machine(std::string_view bmc_uuid, std::string_view machine) {
  const auto reported = uuid_bytes(bmc_uuid), own = uuid_bytes(machine);
  if (!own) return !machine.empty() && bmc_uuid == machine;
  if (!reported || is_placeholder(*own)) return false;
  UuidBytes in_ipmi_order = *own;  // IPMI 2.0 §20.8
  std::ranges::reverse(in_ipmi_order);
  return reported == own || reported == in_smbios_order(*own) || reported == in_ipmi_order;
}

bool BmcEvidence::begins_check(reactor::Instant now, bool answers, bool has_passed) {
  if (!answers) {
    checked_at_.reset();
    doubted_at_.reset();
    return false;
  }
  off_since_.reset();
  was_cut_ = false;
  const Duration pause = has_passed && identity_ ? kCheckBmcEvery : kCheckFailedBmcEvery;
  if (checked_at_ && now - *checked_at_ < pause) return false;
  checked_at_ = now;
  identity_.reset();
  return true;
}

void BmcEvidence::read_while_silent(reactor::Instant now, std::optional<ports::Power> power) {
  if (power != ports::Power::off)
    off_since_.reset();
  else if (!off_since_)
    off_since_ = now;
}

bool BmcEvidence::is_refuted(reactor::Instant heard_at) {
  constexpr Duration kSampleTakes{1'000};  // from the host to the controller
  if (!doubted_at_ || heard_at < *doubted_at_ + kSampleTakes) return false;
  doubted_at_.reset();
  return true;
}

bool BmcEvidence::identified(const ports::BmcIdentity& identity) {
  identity_ = identity;
  return std::exchange(was_off_in_test_, false);
}

Duration BmcEvidence::steady_in(reactor::Instant now) const {
  const Duration needed = was_cut_ ? kSteadyAfterCut : kSteadyOff;
  return std::max(needed - (now - off_since_.value_or(now)), Duration{});
}

// The BMC is checked with each setting of `host.on_failure`, because `nemuri recover` needs it,
// too.
void HostActor::check_bmc(const HostContext& context) {
  if (bmc_.is_refuted(heard_at()) && !record_.doubts_bmc()) {
    edit_record().check_bmc(false);
    edit_record().set_proven_bmc(std::nullopt);
  }
  if (!profile_.is_watched()) return;
  if (bmc_.begins_check(context.now, answers(), record_.bmc_is_right() == true))
    context.out.ask(effect::ReadPower{config_.name});
}

void HostActor::judge_reading(const HostContext& context, std::optional<ports::Power> power) {
  const bool is_on = power == ports::Power::on;
  if (answers()) {
    if (!power) return;
    if (!is_on) bmc_.doubt(context.now);
    if (is_on && record_.bmc_is_right() != true) edit_record().check_bmc(true);
    if (is_on && profile_.is_watched()) context.out.ask(effect::IdentifyBmc{config_.name});
    return;
  }
  const bool said_off = bmc_.says_off();
  bmc_.read_while_silent(context.now, power);
  if (!bmc_.says_off()) return;
  if (test_ == WakeTest::running && record_.bmc_is_right() == true) bmc_.note_off_in_wake_test();
  // At the first "off", asks the BMC who it is. Its address may have passed to another server since
  // the last check, and then the proof must end before anybody believes this reading.
  if (!said_off && state() == HostState::unreachable && record_.proven_bmc())
    context.out.ask(effect::IdentifyBmc{config_.name});
}

void HostActor::bmc_identified(const ports::BmcIdentity& identity, bool names_other_host) {
  std::optional<std::string> proven = identity.address + ' ' + identity.uuid;
  bool has_proof = proven == record_.proven_bmc();
  if (answers() && record_.bmc_is_right() == true) {
    const bool has_followed = bmc_.identified(identity);
    has_proof |= has_followed || names_machine(identity.uuid, record_.machine());
  }
  if (!has_proof || names_other_host) proven.reset();
  if (proven != record_.proven_bmc()) edit_record().set_proven_bmc(std::move(proven));
}

bool HostActor::is_proven_off(reactor::Instant now) const {
  return record_.proven_bmc() && bmc_.steady_in(now) == Duration{};
}

}  // namespace actors
