// nemuri tail: the lines of a running controller, as they come.
#include <unistd.h>

#include <deque>
#include <thread>

#include "drivers/config/spelling.h"
#include "tools/base/wall_clock.h"
#include "tools/cli/socket_client.h"
#include "tools/cli/tail_text.h"

namespace tools::cli {

using reactor::Duration;
using reactor::Result;

namespace {

constexpr Duration kBetweenAttempts{250};
// A new connection asks for this much more than it has missed, because two controllers' clocks
// may differ.
constexpr Duration kOverlap{5'000};

// Without this warning, a reader could conclude that nothing happened to his VM.
void warn_of_short_history(const TailOptions& options, Duration since) {
  const auto history = ask(options.socket, api::GetTailHistory{});
  if (history.ok() && history.value().reaches < wall_clock() - since)
    fail("tail", "the pool's first line is " + actors::age_text(history.value().reaches) + " old");
}

/// Says that this name is not known. Empty: it is.
std::string not_listed(const std::vector<std::string>& known, const std::string& kind,
                       const std::string& name) {
  if (name.empty() || std::ranges::count(known, name) > 0) return {};
  const std::string meant = drivers::config::nearest(name, known);
  return "no " + kind + " '" + name + "' in the pool" +
         (meant.empty() ? "" : " (did you mean " + actors::as_name(meant) + "?)");
}

// An unknown VM is no error: it may have ended a moment ago, or be about to start.
int check_names(const TailOptions& options) {
  if (options.vm.empty() && options.host.empty()) return 0;
  const auto status = ask(options.socket, api::GetStatus{});
  if (!status.ok()) return 0;  // a standby has the tail, but no status
  std::vector<std::string> hosts, vms;
  for (const api::HostStatus& host : status.value().hosts)
    hosts.push_back(host.name.text);
  const auto add = [&](const auto& vm) { vms.insert(vms.end(), {vm.name, vm.id.text()}); };
  std::ranges::for_each(status.value().vms, add);
  std::ranges::for_each(status.value().shut_off, add);
  if (const auto why = not_listed(hosts, "host", options.host); !why.empty())
    return fail("tail", why);
  const auto why = not_listed(vms, "VM", options.vm);
  const char* waits = options.follow ? "; waiting for such a VM until you press Ctrl-C" : "";
  return why.empty() ? 0 : fail("tail", why + waits, 0);
}

/// Prints each line once, over any number of connections. A connection ends when the controller
/// restarts, and when our own reader, such as `less`, has taken nothing for a while.
class Follower {
 public:
  Follower(const TailOptions& options, TimeRange range)
      : options_(options), range_(range), newest_(range.since.value_or(wall_clock())) {}

  /// Reads the lines of one connection. False: it has ended before the last line.
  Result<bool> read(SocketClient socket) {
    const bool is_first = !std::exchange(has_connected_, true);
    if (!is_first) range_.since = std::max(range_.since.value_or(began_), newest_ - kOverlap);
    const Duration back =
        range_.since ? std::max(wall_clock() - *range_.since, Duration{1}) : Duration{};
    if (!is_first) await_history(socket, back);
    const api::Tail request{back, options_.vm, options_.host, options_.follow};
    if (!socket.send_line(api::request_line(request)).ok()) return false;
    const std::deque<Printed> before = printed_;
    for (;;) {
      const auto line = socket.read_line();
      if (!line.ok() || !line.value()) return false;
      const actors::ParsedJson json{*line.value()};
      if (api::Refusal no; from_json(json.tree(), no))
        return reactor::Error{reactor::Errc::refused, no.error};
      if (api::type_of(json.tree()) == api::TailEnd::kKind) return true;
      if (std::ranges::count(before, *line.value(), &Printed::text) > 0) continue;
      print_line(options_, range_, *line.value());
      if (api::TailLine change; from_json(json.tree(), change))
        remember(change.wall, *line.value());
    }
  }

 private:
  struct Printed {
    Duration wall;
    std::string text;
  };

  void remember(Duration wall, const std::string& text) {
    newest_ = std::max(newest_, wall);
    printed_.push_back({wall, text});
    while (!printed_.empty() && printed_.front().wall < newest_ - kOverlap)
      printed_.pop_front();
  }

  // A controller that has just started needs a moment to read the earlier lines from Redis.
  static void await_history(SocketClient& socket, Duration back) {
    constexpr int kMaxAttempts = 8;
    for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
      const auto history = socket.ask(api::GetTailHistory{});
      if (!history.ok() || history.value().reaches >= back) return;
      std::this_thread::sleep_for(kBetweenAttempts);
    }
  }

  const TailOptions& options_;
  TimeRange range_;
  const Duration began_ = wall_clock();
  Duration newest_;              ///< the time of the newest line so far
  std::deque<Printed> printed_;  ///< the lines that a new connection would send again
  bool has_connected_ = false;
};

// Errors: refused; unreachable if no controller returns, and the tail is not to follow.
Result<SocketClient> connect_again(const TailOptions& options) {
  for (bool is_first = true;; is_first = false) {
    std::this_thread::sleep_for(kBetweenAttempts);
    auto client = SocketClient::connect(options.socket);
    if (client.ok() || client.error().code != reactor::Errc::unreachable || !options.follow)
      return client;
    if (is_first)
      fail("tail", "the controller has ended; waiting for the next one until you press Ctrl-C");
  }
}

}  // namespace

int tail(const TailOptions& given) {
  TailOptions options = given;
  options.follow = given.follow && given.until.empty();
  const TimeRange range = range_of(options.since, options.until, wall_clock());
  if (range.since && range.until && range.until < range.since)
    return fail("tail", "--until is before --since", kBadUsage);
  if (const int code = check_names(options); code != 0) return code;
  if (range.since) warn_of_short_history(options, *range.since);
  // A program such as `grep -c` prints nothing before its input ends.
  if (range.since && options.follow && isatty(STDOUT_FILENO) == 0 && isatty(STDERR_FILENO) != 0)
    fail("tail", "after the past lines, it waits for new ones; add --no-follow to end there");
  Follower follower{options, range};
  for (auto client = SocketClient::connect(options.socket);; client = connect_again(options)) {
    const char* advice = range.since ? "; `nemuri replay --tail` needs no controller" : "";
    if (!client.ok()) return fail("tail", client.error().detail + advice);
    const auto is_complete = follower.read(std::move(client).value());
    if (!is_complete.ok()) return fail("tail", is_complete.error().detail);
    if (is_complete.value()) return 0;
  }
}

}  // namespace tools::cli
