// Where readings of watts come from: a BMC, a URL or a command.
#pragma once

#include <memory>
#include <optional>

#include "drivers/power/power_driver.h"
#include "drivers/settings.h"
#include "reactor/loop.h"

namespace drivers::power {

class MeterSource {
 public:
  /// Called on the loop with each reading. `place` is the index of the meter in the source's list,
  /// and 0 for a BMC.
  using Tell = std::function<void(std::size_t place, const reactor::Result<Milliwatts>&)>;

  virtual ~MeterSource() = default;
  /// Asks for new readings, unless the last request still runs.
  virtual void ask() = 0;
};

/// After an error, waits `pause` before the next request, and longer after each further error, up
/// to ten minutes. After `refused` (such as a wrong password), waits ten minutes at once.
/// After `busy`, does not wait.
std::unique_ptr<MeterSource> bmc_source(reactor::Loop& loop, std::unique_ptr<PowerDriver> bmc,
                                        reactor::Duration pause, MeterSource::Tell tell);
/// Reads meters that share one URL. `limit` is the time limit of one request.
std::unique_ptr<MeterSource> http_source(reactor::Loop& loop, std::vector<MeterSettings> meters,
                                         reactor::Duration limit, MeterSource::Tell tell);
/// Reads meters that share one command. The command is killed if it prints no line for `limit`.
std::unique_ptr<MeterSource> exec_source(reactor::Loop& loop, std::vector<MeterSettings> meters,
                                         reactor::Duration limit, MeterSource::Tell tell);

/// The last reading of this meter in the text. It may be negative. None: the text has nothing for
/// this meter. Errors: malformed (no number).
std::optional<reactor::Result<Milliwatts>> reading_in(std::string_view text,
                                                      const MeterSettings& meter);

}  // namespace drivers::power
