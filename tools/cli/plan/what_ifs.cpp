#include "tools/cli/plan/what_ifs.h"

#include <fmt/format.h>

#include <ranges>

#include "actors/base/text.h"
#include "drivers/config/setting.h"
#include "drivers/config/text_rules.h"
#include "tools/cli/plan/words.h"

namespace tools::cli {

namespace {

using drivers::config::Measure;
using drivers::config::Number;
using drivers::sim::HostModel;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr std::int64_t kMaxCoresOfOption = 10'000, kMaxMilliwatts = 100'000'000;
constexpr std::int64_t kMinKibOfOption = 16 << 10, kMaxKibOfOption = std::int64_t{1} << 36;

std::vector<std::string> between_commas(const std::string& text) {
  return text | std::views::split(',') | std::ranges::to<std::vector<std::string>>();
}

Number watts_number(std::int64_t& milliwatts) {
  return {&milliwatts, Measure::milliwatts, 1, kMaxMilliwatts};
}

// A first word without "=" is the name of the example.
Result<SizeOption> parse_sizes(const std::string& text, const char* option, const char* example,
                               const drivers::config::Table& table, SizeOption& into) {
  const auto fault = [&](const std::string& why) {
    return Error{Errc::malformed,
                 fmt::format("{} {}: {}; write it like {}", option, text, why, example)};
  };
  for (const auto& [place, part] : between_commas(text) | std::views::enumerate) {
    const std::size_t equals = part.find('=');
    if (equals == part.npos && place == 0) {
      into.like = part;
      continue;
    }
    const auto setting =
        std::ranges::find(table, part.substr(0, equals), &drivers::config::Setting::key);
    if (equals == part.npos || setting == table.end())
      return fault(actors::in_quotes(part) + " is not known");
    if (const auto wrong = assign(*setting, part.substr(equals + 1)))
      return fault(setting->key + ": " + *wrong);
  }
  if (into.like.empty() && into.memory == actors::Kib{})
    return fault("it has neither a name nor a memory");
  return into;
}

}  // namespace

Result<WattsOption> parse_watts(const std::string& text) {
  const auto fault = [&](const std::string& why) {
    return Error{
        Errc::malformed,
        fmt::format(
            "--watts {}: {}; write the idle and the full power like 120W,380W or srv3=120W,380W",
            text, why)};
  };
  WattsOption out;
  const std::size_t equals = text.find('=');
  if (equals != text.npos) out.hosts = text.substr(0, equals);
  std::vector<std::int64_t> values;
  for (const std::string& part : between_commas(text.substr(equals + 1)))
    if (const auto wrong = drivers::config::assign({"", watts_number(values.emplace_back())},
                                                   part.ends_with('W') ? part : part + 'W'))
      return fault(*wrong);
  if (values.size() < 2 || values.size() > 3) return fault("it needs two or three values");
  if (values[0] > values[1]) return fault("the idle power is above the full power");
  if (values.size() == 3 && values[2] > values[0])
    return fault("the power while off is above the idle power");
  out.idle_mw = values[0];
  out.full_mw = values[1];
  if (values.size() == 3) out.off_mw = values[2];
  return out;
}

Result<SizeOption> parse_new_host(const std::string& text) {
  SizeOption out;
  return parse_sizes(
      text, "--add-host", "srv3, or cores=32,memory=256GiB,idle=110W,full=320W",
      {{"cores", Number{&out.cores, Measure::count, 1, kMaxCoresOfOption}},
       {"memory", Number{&out.memory, Measure::kibibytes, kMinKibOfOption, kMaxKibOfOption}},
       {"idle", watts_number(out.idle_mw)},
       {"full", watts_number(out.full_mw)}},
      out);
}

Result<SizeOption> parse_new_vm(const std::string& text) {
  SizeOption out;
  return parse_sizes(
      text, "--fit", "web1, or vcpus=4,memory=8GiB",
      {{"vcpus", Number{&out.cores, Measure::count, 1, kMaxCoresOfOption}},
       {"memory", Number{&out.memory, Measure::kibibytes, kMinKibOfOption, kMaxKibOfOption}}},
      out);
}

Result<std::vector<actors::HostId>> hosts_called(const planning::Picture& picture,
                                                 const std::vector<std::string>& patterns,
                                                 std::string_view option) {
  std::set<actors::HostId> out;
  for (const std::string& pattern : patterns) {
    auto named = picture.scenario.hosts | std::views::filter([&](const HostModel& host) {
                   return actors::is_named({pattern}, host.plan.name.text, host.plan.labels);
                 });
    if (named.empty())
      return Error{Errc::refused, fmt::format("{}: {}", option, no_such_host(picture, pattern))};
    for (const HostModel& host : named)
      out.insert(host.plan.name);
  }
  return std::vector(out.begin(), out.end());
}

// The default for a host that is off fits a server with a BMC, and may be above a small machine's
// idle power.
Result<reactor::Unit> correct_watts(planning::Picture& picture, const WattsOption& given) {
  const auto named = hosts_called(picture, {given.hosts}, "--watts");
  if (!named.ok()) return named.error();
  const auto asleep = [&](std::int64_t usual) {
    return given.off_mw.value_or(std::min(usual, given.idle_mw / 5));
  };
  for (const HostModel& host : picture.scenario.hosts)
    if (std::ranges::contains(named.value(), host.plan.name))
      set_watts(picture, host.plan.name,
                {given.idle_mw, given.full_mw, asleep(host.power.asleep), asleep(host.power.off)});
  return reactor::Unit{};
}

// Without a name, the new host is like the one with the most memory, which is probably the newest.
Result<std::string> add_new_host(planning::Picture& picture, const SizeOption& size) {
  const std::vector<HostModel>& hosts = picture.scenario.hosts;
  const auto like = size.like.empty()
                        ? std::ranges::max_element(hosts, {}, &HostModel::memory)
                        : std::ranges::find(hosts, size.like, [](const HostModel& one) {
                            return one.plan.name.text;
                          });
  if (like == hosts.end())
    return Error{Errc::refused, "--add-host: " + no_such_host(picture, size.like)};
  const actors::HostId example = like->plan.name;
  std::set<std::string> names;
  for (const HostModel& host : hosts)
    names.insert(host.plan.name.text);

  HostModel model = *like;
  model.plan.name = {drivers::config::unique_name("added", names)};
  model.plan.may_sleep = true;
  model.asleep = false;
  if (size.cores > 0) {
    model.cores = size.cores;
    model.capacity = {size.cores * 1'000};
  }
  if (size.memory > actors::Kib{}) {
    model.memory = size.memory;
    model.layout.reset();
  }
  actors::ports::Watts watts = actors::ports::Watts::of(model.power);
  if (size.idle_mw > 0) watts.idle = size.idle_mw;
  watts.full = std::max(size.full_mw > 0 ? size.full_mw : watts.full, watts.idle);
  const actors::HostId name = model.plan.name;
  const std::string text =
      fmt::format("{}, which has {} and {}, and is otherwise like {}", name.text,
                  counted(model.cores, "core"), gib_text(model.memory), example.text);
  add_host(picture, std::move(model), example);
  if (size.idle_mw > 0 || size.full_mw > 0) set_watts(picture, name, watts);
  return text;
}

Result<planning::NewVm> size_of_new_vm(const planning::Picture& picture, const SizeOption& size) {
  planning::NewVm out;
  if (!size.like.empty()) {
    const auto like =
        std::ranges::find(picture.scenario.vms, size.like, &drivers::sim::VmModel::name);
    if (like == picture.scenario.vms.end())
      return Error{Errc::refused, "--fit: no VM that runs is called " +
                                      actors::in_quotes(size.like) +
                                      "; give a size like vcpus=4,memory=8GiB"};
    out = {like->vcpus, like->memory, *like};
  }
  if (size.cores > 0) out.vcpus = size.cores;
  if (size.memory > actors::Kib{}) out.memory = size.memory;
  return out;
}

}  // namespace tools::cli
