// The options and the help text of `nemuri plan`.
#include <memory>

#include "drivers/sim/scenario/trace.h"
#include "tools/cli/command_line/pool_options.h"
#include "tools/cli/plan/plan.h"

namespace tools::cli {

namespace {

constexpr std::int64_t kMsOfDay = 24LL * 3'600'000;

CLI::Validator up_to_days(std::int64_t days) {
  const auto check = [days](const std::string& ms) -> std::string {
    const double time = std::strtod(ms.c_str(), nullptr);
    if (time >= 1'000 && time <= static_cast<double>(days * kMsOfDay)) return {};
    return "must be from 1s to " + std::to_string(days) + "d";
  };
  return {check, ""};
}

CLI::Option* add_repeated(CLI::App& command, const char* name, const char* value_name,
                          std::vector<std::string>& values, const char* what) {
  return command.add_option(name, values, what)->option_text(value_name)->allow_extra_args(false);
}

void add_load_options(CLI::App& command, PlanOptions& options) {
  constexpr const char* kGroup = "Loads";
  constexpr std::int64_t kLongestWatchDays = 31;
  CLI::Option* loads =
      command
          .add_option("--loads", options.loads,
                      "Read the loads from this CSV file, as Grafana or Prometheus export it")
          ->option_text("FILE")
          ->group(kGroup);
  as_time(command.add_option("--watch", options.watch_ms,
                             "How long to watch the hosts, up to 31d; default: 1m"))
      ->check(up_to_days(kLongestWatchDays))
      ->excludes(loads)
      ->group(kGroup);
  const auto units = names(drivers::sim::LoadUnit{});
  command
      .add_option("--unit", options.unit,
                  "Of its values: percent or share of the VM, cores, or core_percent")
      ->option_text("UNIT")
      ->check(CLI::IsMember(std::vector<std::string>(units.begin(), units.end())))
      ->needs(loads)
      ->group(kGroup);
  as_time(command.add_option("--every", options.every_ms,
                             "The time between its values, if it has no times"))
      ->check(up_to_days(1))
      ->needs(loads)
      ->group(kGroup);
}

void add_questions(CLI::App& command, PlanOptions& options) {
  constexpr const char* kGroup = "Questions";
  command
      .add_option("--fit", options.fit,
                  "How many more VMs fit? Give a VM's name, or vcpus=4,memory=8GiB")
      ->option_text("VM")
      ->group(kGroup);
  add_repeated(command, "--without", "HOST", options.without,
               "Can I retire this host? May be repeated")
      ->delimiter(',')
      ->group(kGroup);
  add_repeated(
      command, "--add-host", "HOST", options.add_hosts,
      "What if I add a host? Give a host's name, or cores=32,memory=256GiB; may be repeated")
      ->group(kGroup);
}

void add_corrections(CLI::App& command, PlanOptions& options) {
  constexpr const char* kGroup = "Corrections";
  add_repeated(command, "--watts", "WATTS", options.watts,
               "Idle and full power: 120W,380W for all hosts, or 'old*=150W,400W'; may be repeated")
      ->group(kGroup);
  add_repeated(command, "--shared", "FOLDER", options.shared,
               "All hosts share the disks in this folder or storage pool; may be repeated")
      ->group(kGroup);
  add_repeated(command, "--set", "KEY=VALUE", options.set,
               "A setting of conf.yaml, such as power.failover_hosts=1; may be repeated")
      ->group(kGroup);
  command.add_option("--price", options.price, "Of a kWh; default: energy.price, or '0.30 EUR'")
      ->option_text("PRICE")
      ->group(kGroup);
  command.add_option("--co2", options.co2_g, "Grams for each kWh; default: energy.co2, or 400")
      ->option_text("GRAMS")
      ->check(CLI::Range(0, 10'000))
      ->group(kGroup);
}

}  // namespace

void add_plan_command(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<PlanOptions>();
  CLI::App& command = add_command(
      app, kSetUp, "plan", "Says what nemuri would save, and what fits; changes nothing",
      "Examples: nemuri plan qemu+ssh://srv1/system qemu+ssh://srv2/system\n"
      "          nemuri plan --fit vcpus=4,memory=8GiB\n"
      "          nemuri plan --without srv3\n"
      "With addresses, it watches these hosts through read-only connections, and needs no agent,\n"
      "no conf.yaml and no root. Without them, it uses the history of the running pool.");
  command.add_option("uri", options->uris, "The libvirt addresses of the hosts")
      ->expected(0, 1'000);
  command.add_flag("--json", options->json, "Print one line of JSON");
  command.add_option("--report", options->report, "Also write the answer as a web page")
      ->option_text("FILE");
  command
      .add_option("--scenario", options->scenario,
                  "Also write the pool as a scenario for `nemuri sim`")
      ->option_text("FOLDER");
  add_questions(command, *options);
  add_load_options(command, *options);
  add_corrections(command, *options);
  const auto pool = add_pool_options(command);
  command.callback([options, pool, &exit_code] {
    options->pool = *pool;
    exit_code = plan(*options);
  });
}

}  // namespace tools::cli
