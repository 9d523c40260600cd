#include "tools/daemon/live_page.h"

#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/views/explanation.h"
#include "actors/views/live_view.h"
#include "drivers/os/log.h"
#include "drivers/web/embedded.h"

namespace tools::daemon {

using actors::Json;
using drivers::web::Page;

namespace {

constexpr std::size_t kMaxLines = 200;
constexpr reactor::Duration kBetweenViews{1'000};

}  // namespace

LivePage::LivePage(reactor::Loop& loop, const std::string& listen,
                   const actors::Controller& controller, const EnergyRecorder& energy,
                   const DryRun& dry_run, const Peers& peers, bool simulated)
    : loop_(loop),
      listen_(listen),
      controller_(controller),
      energy_(energy),
      dry_run_(dry_run),
      peers_(peers),
      simulated_(simulated),
      server_(loop, listen, "/events", [this](const std::string& path) { return answer(path); }),
      timer_(loop, [this] {
        if (server_.has_listeners()) server_.publish("pool", view());
      }) {}

void LivePage::open() {
  if (listen_.empty()) return;
  const auto opened = server_.open();
  if (!opened.ok())
    return drivers::log::error("cannot open the live page: {}", opened.error().detail);
  timer_.start(kBetweenViews, kBetweenViews);
  drivers::log::info("the live page is at http://{}/", opened.value());
}

void LivePage::publish(const std::string& line) {
  lines_.push_back(line);
  if (lines_.size() > kMaxLines) lines_.pop_front();
  server_.publish("line", line);
}

std::optional<Page> LivePage::answer(const std::string& path) {
  if (path == "/")
    return Page{"text/html; charset=utf-8", std::string{drivers::web::embedded_page()}};
  if (path == "/history") return Page{"application/json", history()};
  if (path == "/metrics") {
    metrics_read_at_ = loop_.now();
    return Page{"text/plain; version=0.0.4; charset=utf-8",
                actors::metrics_of(loop_.now(), controller_, energy_.accounts(), turns_) +
                    peers_.metrics()};
  }
  constexpr std::string_view kExplain = "/explain/";
  return path.starts_with(kExplain) ? explain(path.substr(kExplain.size())) : std::nullopt;
}

std::optional<Page> LivePage::explain(const std::string& name) const {
  const auto found = actors::explanation_of(loop_.now(), controller_.reconciler(), name);
  if (!found.ok()) return std::nullopt;
  return Page{"application/json", api::answer_line(found.value())};
}

// What a page needs at its start: the pool, the last hour's power and the last lines of the tail.
const std::string& LivePage::history() {
  if (!history_.empty() && loop_.now() - history_at_ < kBetweenViews) return history_;
  history_at_ = loop_.now();
  std::string& out = history_ = "{\"pool\":" + view() + ",\"points\":[";
  for (const EnergyRecorder::Point& point : energy_.points())
    out += actors::print_json({point.at.count(), point.power.now, point.power.all_awake}) + ',';
  if (out.ends_with(',')) out.pop_back();
  out += "],\"lines\":[";
  for (const std::string& line : lines_)
    out += line + ',';
  if (out.ends_with(',')) out.pop_back();
  return out += simulated_ ? "],\"simulated\":true}" : "]}";
}

std::string LivePage::view() const {
  Json out =
      actors::live_view(loop_.now(), controller_.reconciler(), energy_.accounts(), energy_.today());
  if (const auto savings = dry_run_.view()) out["savings"] = actors::to_json(*savings);
  return actors::print_json(out);
}

}  // namespace tools::daemon
