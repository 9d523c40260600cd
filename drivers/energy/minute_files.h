// Keeps the energy of each minute for years: one file a day, STATE_DIR/energy/2026-12-17.csv. So
// a new controller needs to read only the files of the last days. The energy of VMs is in
// energy/vms/, by the hour.
//
// A line has about 55 bytes, so a host needs about 30 MB a year. Spreadsheets can read the files.
//
// A month of 100 hosts has four million lines. So each day that has ended also gets a file with the
// sums of its hours, hours/2026-12-17.csv, in the same format. That file has the modification time
// of the minutes from which it was made, and counts only while the minutes still have that time or
// are deleted.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/ports/energy.h"
#include "reactor/result.h"

namespace drivers::energy {

/// The lines of a file, and back. Damaged lines are skipped.
std::string to_lines(const std::vector<actors::ports::EnergyEntry>& minutes);
std::vector<actors::ports::EnergyEntry> from_lines(const std::string& text);

/// A time since 1970. A minute or an hour belongs to the period in which it begins.
struct Period {
  reactor::Duration from{}, until = reactor::Duration::max();
  bool has(reactor::Duration at) const { return from <= at && at < until; }
};

class MinuteFiles {
 public:
  using Use = std::function<void(const actors::ports::EnergyEntry&)>;
  /// What a reader needs. Both give the same sums, but `hours` is many times faster.
  enum class Detail { minutes, hours };

  explicit MinuteFiles(std::string folder) : folder_(std::move(folder)) {}

  /// Appends the minutes to the file of their day (UTC). All must be of one day. Errors: refused.
  reactor::Result<reactor::Unit> append(
      const std::vector<actors::ports::EnergyEntry>& minutes) const;

  /// Calls `use` for the entries of the period, oldest day first. A day that has only one kind of
  /// file gives that kind. Skips damaged lines and returns their number.
  std::int64_t read(const Period& period, Detail detail, const Use& use) const;

  /// The days that have ended before `now` and lack the sums of their hours, the oldest first.
  std::vector<std::string> days_to_sum_up(reactor::Duration now) const;
  /// Writes the hours of that day, and a damaged line for each damaged one, so that readers still
  /// hear of it. Writes nothing if no line can be read.
  /// Errors: refused.
  reactor::Result<reactor::Unit> sum_up(const std::string& day) const;

 private:
  std::string minutes_of(const std::string& day) const { return folder_ + '/' + day + ".csv"; }
  std::string hours_folder() const { return folder_ + "/hours"; }
  std::string hours_of(const std::string& day) const { return hours_folder() + '/' + day + ".csv"; }
  bool has_current_hours(const std::string& day) const;
  std::int64_t read_day(const std::string& day, const Period& period, Detail detail,
                        const Use& use) const;

  std::string folder_;
};

}  // namespace drivers::energy
