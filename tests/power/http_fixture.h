// The wake methods over HTTP, each on a loop of its own, with a password file.
#pragma once

#include <memory>

#include "drivers/power/bmc_driver.h"
#include "tests/power/answers.h"
#include "tests/power/double.h"

template <class Settings>
struct HttpFixture {
  using PowerDriver = drivers::power::BmcDriver;
  explicit HttpFixture(const std::string& url, reactor::Duration limit = reactor::Duration{30'000},
                       const char* password = "secret") {
    settings.url = url;
    settings.user = "admin";
    settings.password_file = secret.write(password);
    settings.limit = limit;
  }

  PowerDriver& driver() {
    if (!way_) way_ = std::make_unique<PowerDriver>(running.loop, settings);
    return *way_;
  }
  reactor::Result<reactor::Unit> wake() {
    return answer_of<reactor::Unit>(running, [&](auto done) { driver().wake(done); }, kLimit);
  }
  reactor::Result<drivers::power::Power> read() {
    return answer_of<drivers::power::Power>(
        running, [&](auto done) { driver().read(done); }, kLimit);
  }
  reactor::Result<drivers::power::Milliwatts> measure() {
    return answer_of<drivers::power::Milliwatts>(
        running, [&](auto done) { driver().measure(done); }, kLimit);
  }

  static constexpr reactor::Duration kLimit{40'000};
  SecretFile secret;
  Settings settings;
  RunningLoop running;
  std::unique_ptr<PowerDriver> way_;
};

struct AmtFixture : HttpFixture<drivers::AmtSettings> {
  static constexpr const char* kDouble = "amt_double.py";
  using HttpFixture::HttpFixture;
};

struct RedfishFixture : HttpFixture<drivers::RedfishSettings> {
  static constexpr const char* kDouble = "redfish_double.py";
  template <class... Words>
  explicit RedfishFixture(const Words&... words) : HttpFixture(words...) {
    settings.system = "/redfish/v1/Systems/1";
  }
};

inline bool has(const std::string& text, const std::string& part) {
  return text.contains(part);
}
