#include "drivers/power/bmc_driver.h"

#include <algorithm>

namespace drivers::power {

using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr int kMaxTries = 6;
constexpr std::chrono::hours kStartOverEvery{1};
constexpr Duration kLogoutTimeout{5'000};  // the end of the program waits so long at most

template <class T>
bool has_failed_with(const Result<T>& result, Errc code) {
  return !result.ok() && result.error().code == code;
}

/// Gives an error with the code `from` the code `to`. Other results stay as they are.
template <class T>
Result<T> with_code(Result<T> result, Errc from, Errc to) {
  if (has_failed_with(result, from)) return Error{to, result.error().detail};
  return result;
}

template <class T>
bool may_work_later(const Result<T>& result) {
  return has_failed_with(result, Errc::unreachable) ||
         has_failed_with(result, Errc::outcome_unknown) || has_failed_with(result, Errc::busy);
}

/// Calls `once` until it succeeds, fails for good, or has no tries or no time left.
template <class Once>
auto with_retries(const Deadline& deadline, Once once) {
  const Duration interval = deadline.timeout() / kMaxTries;
  Duration left_at_last_try = deadline.left();
  auto result = once();
  for (int tries = 1; tries < kMaxTries && may_work_later(result); ++tries) {
    const Duration left_at_next_try = std::min(left_at_last_try - interval, deadline.left());
    if (left_at_next_try < interval / 2) break;
    sleep_for(deadline.left() - left_at_next_try, deadline.stop());
    if (deadline.stop().stop_requested()) break;
    left_at_last_try = deadline.left();
    result = once();
  }
  return result;
}

/// Translates the error of a request that cannot change the host into the codes of PowerDriver.
template <class T>
Result<T> as_reading(Result<T> result) {
  return with_code(with_code(std::move(result), Errc::outcome_unknown, Errc::unreachable),
                   Errc::busy, Errc::refused);
}

/// The same for a request that switches the host.
Result<Unit> as_switching(Result<Unit> result) {
  return with_code(with_code(std::move(result), Errc::malformed, Errc::refused), Errc::busy,
                   Errc::refused);
}

Result<Unit> power_on_once(Bmc& bmc, const Deadline& deadline) {
  Result<Unit> sent = bmc.power_on(deadline);
  const bool is_refused = has_failed_with(sent, Errc::refused) || has_failed_with(sent, Errc::busy);
  if (is_refused && bmc.stays_on(deadline)) return Unit{};
  return sent;
}

Result<Unit> wake_with_retries(Bmc& bmc, const Deadline& deadline) {
  bool may_have_worked = false;
  Result<Unit> woken = with_retries(deadline, [&] {
    Result<Unit> result = power_on_once(bmc, deadline);
    may_have_worked = may_have_worked || has_failed_with(result, Errc::outcome_unknown);
    return result;
  });
  if (!woken.ok() && may_have_worked) return Error{Errc::outcome_unknown, woken.error().detail};
  return as_switching(std::move(woken));
}

}  // namespace

BmcDriver::BmcDriver(reactor::Loop& loop, WakeMethodSettings settings, std::unique_ptr<Bmc> bmc,
                     Duration timeout)
    : loop_(loop),
      settings_(std::move(settings)),
      timeout_(timeout),
      bmc_(std::move(bmc)),
      thread_(std::in_place, loop) {}

BmcDriver::~BmcDriver() {
  thread_.reset();
  if (!bmc_->has_session()) return;
  run_in_background(loop_, [bmc = std::shared_ptr<Bmc>{std::move(bmc_)}](const Stop& stop) {
    bmc->start_over(Deadline{kLogoutTimeout, stop});
  });
}

bool BmcDriver::is_same_as(const PowerDriver& other) const {
  const auto* driver = dynamic_cast<const BmcDriver*>(&other);
  return driver != nullptr && driver->settings_ == settings_;
}

template <class T, class Function>
void BmcDriver::call(Done<T> done, Function function) {
  thread_->run<T>(std::move(done), [this, function](const Stop& stop) -> Result<T> {
    const Deadline deadline{timeout_, stop};
    Result<T> result = function(*bmc_, deadline);
    const auto now = std::chrono::steady_clock::now();
    const bool is_due =
        has_failed_with(result, Errc::refused) || now - started_over_at_ >= kStartOverEvery;
    const bool has_time_to_log_out = deadline.left() >= timeout_ / 2;
    if (is_due && has_time_to_log_out) {
      bmc_->start_over(deadline);
      started_over_at_ = now;
    }
    if (result.ok()) return result;
    return Error{result.error().code, bmc_->label() + ": " + result.error().detail};
  });
}

void BmcDriver::wake(Done<Unit> done) {
  call<Unit>(std::move(done), wake_with_retries);
}

void BmcDriver::power_off(Done<Unit> done) {
  call<Unit>(std::move(done), [](Bmc& bmc, const Deadline& deadline) {
    return as_switching(bmc.power_off(deadline));
  });
}

void BmcDriver::read(Done<Power> done) {
  call<Power>(std::move(done), [](Bmc& bmc, const Deadline& deadline) {
    return as_reading(with_retries(deadline, [&] { return bmc.read(deadline); }));
  });
}

void BmcDriver::read_uuid(Done<std::string> done) {
  call<std::string>(std::move(done), [](Bmc& bmc, const Deadline& deadline) {
    return as_reading(with_retries(deadline, [&] { return bmc.read_uuid(deadline); }));
  });
}

void BmcDriver::measure(Done<Milliwatts> done) {
  thread_->keep_thread();
  call<Milliwatts>(std::move(done), [](Bmc& bmc, const Deadline& deadline) {
    return with_code(bmc.measure(deadline), Errc::outcome_unknown, Errc::unreachable);
  });
}

}  // namespace drivers::power
