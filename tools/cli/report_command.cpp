// nemuri report: one web page on what the pool saved in a period. drivers/web/report/ draws it.
#include <fmt/format.h>

#include "actors/base/json_text.h"
#include "drivers/web/embedded.h"
#include "tools/base/find_pool.h"
#include "tools/base/moment.h"
#include "tools/base/wall_clock.h"
#include "tools/cli/energy_records.h"
#include "tools/daemon/energy_view.h"
#include "tools/sim/result_folder.h"

namespace tools::cli {

namespace {

/// The data of the page. Its dates are texts, because the reader may be in another time zone.
struct PoolReport : daemon::EnergyView {
  std::string pool{};
  std::string version = NEMURI_VERSION;
  bool simulated = false;
  std::optional<std::string> month{};  ///< "March 2027"; none: the period is no calendar month
  bool month_goes_on = false;
  std::string from_text{}, until_text{};
  std::string price{};
  std::int64_t co2_g_per_kwh = 0;
  static void fields(auto& archive, auto& self) {
    EnergyView::fields(archive, self);
    archive("pool", self.pool)("version", self.version)("simulated", self.simulated);
    archive("month", self.month)("month_goes_on", self.month_goes_on);
    archive("from_text", self.from_text)("until_text", self.until_text)("price", self.price);
    archive("co2_g_per_kwh", self.co2_g_per_kwh);
  }
};

}  // namespace

int write_report(const EnergyOptions& options) {
  const auto records = EnergyRecords::find("report", options);
  if (!records) return kBadUsage;
  const drivers::DriverSettings& settings = records->config.drivers;
  PoolReport report{daemon::read_energy_view(settings.state_dir, records->period, settings.energy)};
  records->warn_of(report.damaged_lines);
  if (report.real.covered_ms == 0) return records->fail_for_no_figures();

  report.pool = records->config.settings.pool;
  report.simulated = simulated_pool(settings.state_dir).has_value();
  if (const auto month = month_of(options.month, wall_clock())) {
    report.month = local_text(report.from, "%B %Y");
    report.month_goes_on = month->until > report.until;
  }
  report.from_text = local_text(report.from, "%-d %B %Y, %H:%M");
  report.until_text = local_text(report.until, "%-d %B %Y, %H:%M %Z");
  report.price = settings.energy.price;
  report.co2_g_per_kwh = settings.energy.co2_g;

  const auto written = sim::write_file(
      options.out, drivers::web::with_data(drivers::web::report_page(), actors::json_text(report)));
  if (!written.ok()) return fail("report", written.error().detail);
  fmt::print(stderr, "the report is in {}\n", options.out);  // the report itself may go to stdout
  return 0;
}

}  // namespace tools::cli
