#include "tools/sim/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "tools/sim/planners/planners.h"
#include "tools/sim/summary.h"

namespace tools::sim {

using experiments::RunSummary;

namespace {

Score score_of(const std::string& policy, const std::vector<RunSummary>& rows) {
  const auto median = [&](const char* figure) {
    std::vector<double> values;
    for (const RunSummary& row : rows)
      if (row.policy == policy) values.push_back(*figures_of(row).at(figure));
    return spread_of(std::move(values))->median;
  };
  return {policy, median("energy_j") / kJoulesPerKwh, median("lost_cpu_s"), median("migrations")};
}

// The edges of the plot, in pixels. The labels are to the right of it.
constexpr double kLeft = 70, kRight = 560, kTop = 40, kBottom = 330;

/// Maps values to pixels. Its first and last tick are its ends.
struct Axis {
  std::vector<double> ticks;
  double from_px, to_px;
  bool logarithmic;

  double px(double value) const {
    const auto scaled = [&](double it) { return logarithmic ? std::log(it) : it; };
    const double first = scaled(ticks.front()), last = scaled(ticks.back());
    return std::lerp(from_px, to_px, (scaled(std::max(value, ticks[0])) - first) / (last - first));
  }
};

// The first of ..., 1, 2, 5, 10, 20, ... that is above the value.
double round_above(double value) {
  const double power = std::pow(10, std::floor(std::log10(value) + 1e-9));
  return power * (value < 1.999 * power ? 2 : value < 4.999 * power ? 5 : 10);
}

std::vector<double> linear_ticks(double low, double high) {
  const double step = round_above(std::max({high - low, high / 100, 1e-6}) / 8);
  std::vector<double> out{std::floor(low / step) * step};
  while (out.back() <= high)
    out.push_back(out.back() + step);
  return out;
}

// Policies can differ in lost CPU by a factor of 100. A linear axis would then hide the good ones.
Axis lost_cpu_axis(const std::vector<Score>& scores) {
  const auto [low, high] = std::ranges::minmax(scores, {}, &Score::lost_cpu_s);
  if (low.lost_cpu_s < 1 || high.lost_cpu_s < 10 * low.lost_cpu_s)
    return {linear_ticks(low.lost_cpu_s, high.lost_cpu_s), kLeft, kRight, false};
  std::vector<double> ticks{round_above(low.lost_cpu_s / 2.5)};
  while (ticks.back() <= high.lost_cpu_s)
    ticks.push_back(round_above(ticks.back()));
  return {ticks, kLeft, kRight, true};
}

std::string svg_text(double x, double y, std::string_view attributes, std::string text) {
  std::ranges::replace_if(text, [](char it) { return it == '<' || it == '&'; }, '_');
  return fmt::format("<text x=\"{:.0f}\" y=\"{:.0f}\" {}>{}</text>\n", x, y, attributes, text);
}

std::string grid(const Axis& x, const Axis& y) {
  constexpr auto kMiddle = R"(text-anchor="middle")";
  std::string out = svg_text(12, kTop - 18, "", "kWh") +
                    svg_text((kLeft + kRight) / 2, kBottom + 40, kMiddle,
                             x.logarithmic ? "lost CPU (s), logarithmic" : "lost CPU (s)");
  for (const double tick : x.ticks)
    out += fmt::format("<path d=\"M{:.0f} {}V{}\" stroke=\"#eee\"/>", x.px(tick), kTop, kBottom) +
           svg_text(x.px(tick), kBottom + 18, kMiddle, fmt::format("{:.7g}", tick));
  for (const double tick : y.ticks)
    out += fmt::format("<path d=\"M{} {:.0f}H{}\" stroke=\"#eee\"/>", kLeft, y.px(tick), kRight) +
           svg_text(kLeft - 8, y.px(tick) + 4, R"(text-anchor="end")", fmt::format("{:.7g}", tick));
  return out;
}

// A policy has the same colour in every chart.
const char* colour_of(const std::string& policy) {
  constexpr std::array kColours{"#e6550d", "#1f6fc4", "#8c564b", "#d01c8b",
                                "#1b9e3e", "#7b3fc4", "#00a0b0"};
  const std::vector<std::string_view> names = planners::names();
  const auto place = static_cast<std::size_t>(std::ranges::find(names, policy) - names.begin());
  if (place < names.size()) return kColours[place % kColours.size()];
  return policy == "pack" ? "#000" : "#888";
}

// The labels stand in a column, so that they stay readable if points are close together.
std::string labelled_point(const Score& score, double x, double y, double label_y) {
  const char* colour = colour_of(score.policy);
  return fmt::format(
             "<path d=\"M{0:.0f} {1:.0f}H{2}L{3} {4:.0f}\" fill=\"none\" stroke=\"{5}\" "
             "opacity=\".5\"/><circle cx=\"{0:.0f}\" cy=\"{1:.0f}\" r=\"5\" fill=\"{5}\"/>",
             x, y, kRight, kRight + 40, label_y, colour) +
         svg_text(kRight + 45, label_y + 4, fmt::format("fill=\"{}\"", colour),
                  fmt::format("{}, {:.0f} migration{}", score.policy, score.migrations,
                              score.migrations == 1 ? "" : "s"));
}

}  // namespace

std::vector<Score> scores_of(const std::vector<RunSummary>& rows) {
  std::vector<Score> out;
  for (const RunSummary& row : rows)
    if (!row.policy.empty() && std::ranges::count(out, row.policy, &Score::policy) == 0)
      out.push_back(score_of(row.policy, rows));
  const auto pack = std::ranges::find(out, "pack", &Score::policy);
  for (Score& it : out)
    it.beats_pack =
        pack != out.end() && it.kwh <= pack->kwh && it.lost_cpu_s <= pack->lost_cpu_s &&
        it.migrations <= pack->migrations &&
        it.kwh + it.lost_cpu_s + it.migrations < pack->kwh + pack->lost_cpu_s + pack->migrations;
  return out;
}

std::string chart_of(const std::string& title, std::vector<Score> scores) {
  std::ranges::stable_sort(scores, {}, &Score::kwh);
  const Axis x = lost_cpu_axis(scores);
  const Axis y{linear_ticks(scores.front().kwh, scores.back().kwh), kBottom, kTop, false};
  std::string body =
      grid(x, y) + svg_text(kLeft, kTop - 18, R"(font-weight="bold")",
                            title + ": energy against lost CPU; lower left is better");
  const double spacing = (kBottom - kTop) / static_cast<double>(scores.size());
  double label_y = kBottom + spacing / 2;
  for (const Score& it : scores)
    body += labelled_point(it, x.px(it.lost_cpu_s), y.px(it.kwh), label_y -= spacing);
  return R"(<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 860 385" )"
         R"(font-family="sans-serif" font-size="13"><rect width="860" height="385" fill="#fff"/>)"
         "\n" +
         body + "</svg>\n";
}

}  // namespace tools::sim
