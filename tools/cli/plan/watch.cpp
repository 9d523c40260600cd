#include "tools/cli/plan/watch.h"

#include <fmt/format.h>
#include <unistd.h>

#include <csignal>
#include <thread>

#include "actors/base/text.h"
#include "drivers/net/libvirt_uri.h"
#include "reactor/thread_pool.h"

namespace tools::cli {

namespace {

namespace libvirt = drivers::libvirt;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using reactor::Duration;

// The first look at a host reads each VM's definition, with several round trips for each.
constexpr Duration kConnectTimeout = 15s, kLookTimeout = 50s, kCloseTimeout = 2s;

// Looks come often at first, so that an early Ctrl-C has a load to show.
Duration pause_after(Duration watched) {
  return std::clamp<Duration>(watched / 4, 1s, 30s);
}

class Watcher {
 public:
  Watcher(reactor::Loop& loop, const std::vector<std::string>& uris, Duration time)
      : loop_(loop),
        time_(time),
        survey_{.loads = planning::LoadRecord{time}},
        events_(loop),
        scope_(loop),
        lines_(uris.size()),
        threads_(scope_, uris.size(), uris.size()) {
    for (const std::string& uri : uris)
      survey_.hosts.push_back({uri});
    loop.on_tick([this] { tick(); });
    loop.on_signal(SIGINT, [this] {
      survey_.was_interrupted = true;
      loop_.stop();
    });
  }

  // The threads end only when no call waits for a host any more.
  ~Watcher() {
    while (!events_.cut_all())
      std::this_thread::sleep_for(5ms);
    if (shows_bar_) std::fputs("\r\033[K", stderr);
  }
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  Survey take_survey() { return std::move(survey_); }

 private:
  /// The connection to one host.
  struct Line {
    libvirt::Conn conn{};
    std::optional<Duration> busy_since{};  ///< a thread works for this host
    Duration began{};                      ///< its last look
    std::int64_t looks = 0;
    bool was_cut = false;
  };
  struct Answer {
    libvirt::Conn conn;
    reactor::Result<libvirt::Look> look;
  };

  static libvirt::Owner owner_of(std::size_t place) { return place + 1; }
  Duration since_start(Clock::time_point time = Clock::now()) const {
    return std::chrono::duration_cast<Duration>(time - start_);
  }

  void tick() {
    const Duration now = since_start();
    show_progress(now);
    const auto is_busy = [](const Line& line) { return line.busy_since.has_value(); };
    if (closing_since_) {
      if (std::ranges::none_of(lines_, is_busy) || now > *closing_since_ + kCloseTimeout)
        loop_.stop();
      return;
    }
    bool is_complete = true;
    for (std::size_t place = 0; place < lines_.size(); ++place) {
      const auto due = next_look(place);
      if (is_busy(lines_[place]))
        cut_if_late(place, now);
      else if (due && now >= *due)
        begin_look(place, now);
      is_complete &= !due && !is_busy(lines_[place]);
    }
    if (is_complete) close_all(now);
  }

  // None: the host needs no more looks. One that has never answered gets no second one.
  std::optional<Duration> next_look(std::size_t place) const {
    const Line& line = lines_[place];
    const WatchedHost& host = survey_.hosts[place];
    if (line.looks == 0) return Duration{};
    if (!host.machine) return std::nullopt;
    const bool has_questions = !unknown_cpus(host).empty() || is_asked_for_model(place);
    if (has_questions && host.fault.empty()) return Duration{};
    if (line.began >= time_) return std::nullopt;
    return std::min(line.began + pause_after(line.began), time_);
  }

  std::vector<actors::ports::GuestCpu> unknown_cpus(const WatchedHost& host) const {
    std::vector<actors::ports::GuestCpu> out;
    for (const auto& [id, cpu] : survey_.cpus)
      if (!host.fits.contains(id)) out.push_back(cpu);
    return out;
  }

  // The first host that answers is asked once, when all hosts have had their first look.
  bool is_asked_for_model(std::size_t place) const {
    const auto first = std::ranges::find_if(
        survey_.hosts, [](const auto& one) { return one.machine.has_value(); });
    return !has_asked_for_model_ &&
           first - survey_.hosts.begin() == static_cast<std::ptrdiff_t>(place) &&
           std::ranges::none_of(lines_, [](const Line& line) { return line.looks == 0; });
  }

  libvirt::LookCall call_for(std::size_t place) {
    const WatchedHost& host = survey_.hosts[place];
    libvirt::LookCall out{.is_first = !host.machine, .cpus = unknown_cpus(host)};
    for (const auto& [vm, resources] : host.resources)
      out.known.insert(vm);
    if (!is_asked_for_model(place)) return out;
    has_asked_for_model_ = true;
    for (const WatchedHost& one : survey_.hosts)
      if (one.machine && !one.machine->capabilities.cpu.empty())
        out.host_cpus.push_back(one.machine->capabilities.cpu);
    return out;
  }

  void begin_look(std::size_t place, Duration now) {
    Line& line = lines_[place];
    line.busy_since = line.began = now;
    auto look = [conn = std::move(line.conn), uri = survey_.hosts[place].uri, place,
                 call = call_for(place)]() mutable -> Answer {
      if (conn.get() == nullptr) {
        auto made = libvirt::connect_read_only(uri, owner_of(place));
        if (!made.ok()) return {{}, made.error()};
        conn = std::move(made).value();
      }
      auto seen = look_at(conn, call);
      if (!seen.ok()) conn = {};
      return {std::move(conn), std::move(seen)};
    };
    (void)threads_.submit(std::move(look),
                          [this, place](Answer answer) { take(place, std::move(answer)); });
  }

  void cut_if_late(std::size_t place, Duration now) {
    const Duration waited = now - *lines_[place].busy_since;
    if (waited > kLookTimeout)
      events_.cut(owner_of(place));
    else if (waited > kConnectTimeout)
      events_.cut_if_connecting(owner_of(place));
    lines_[place].was_cut = waited > kConnectTimeout;
  }

  void take(std::size_t place, Answer answer) {
    Line& line = lines_[place];
    WatchedHost& host = survey_.hosts[place];
    line.conn = std::move(answer.conn);
    line.busy_since.reset();
    ++line.looks;
    const bool was_cut = std::exchange(line.was_cut, false);
    if (!answer.look.ok()) {
      host.fault = was_cut ? "it has not answered in time" : answer.look.error().detail;
      return;
    }
    host.fault.clear();
    libvirt::Look look = std::move(answer.look).value();
    record_loads(host.vms, look.vms);
    host.vms = std::move(look.vms);
    if (look.machine) host.machine = std::move(look.machine);
    if (look.objects) host.objects = *std::move(look.objects);
    if (!look.common_model.empty()) survey_.common_model = look.common_model;
    host.resources.merge(look.resources);
    if (look.inspection) learn(host, *look.inspection);
  }

  void learn(WatchedHost& host, const actors::ports::Inspection& inspection) {
    host.capabilities = inspection.capabilities;
    for (const actors::ports::VmRequirements& vm : inspection.vms)
      host.requirements[vm.vm] = vm;
    for (const actors::ports::GuestCpu& cpu : inspection.cpus)
      survey_.cpus.emplace(cpu.id, cpu);
    for (const actors::ports::CpuVerdict& verdict : inspection.fits)
      host.fits[verdict.cpu] = verdict;
  }

  // A counter that has fallen belongs to a VM that has started again. A short time says little,
  // because Linux counts CPU time in hundredths of a second.
  void record_loads(const std::vector<libvirt::SeenVm>& before,
                    const std::vector<libvirt::SeenVm>& now) {
    for (const libvirt::SeenVm& vm : now) {
      const auto earlier = std::ranges::find(before, vm.id, &libvirt::SeenVm::id);
      if (earlier == before.end() || vm.cpu_ns < earlier->cpu_ns) continue;
      const Duration from = since_start(earlier->read_at), until = since_start(vm.read_at);
      if (until - from < 500ms) continue;
      const std::uint64_t mcores = (vm.cpu_ns - earlier->cpu_ns) / 1'000 /
                                   static_cast<std::uint64_t>((until - from).count());
      survey_.loads.add(
          vm.id, from, until,
          {std::min(static_cast<std::int64_t>(mcores), std::int64_t{vm.vcpus} * 1'000)});
    }
  }

  // Without this, each libvirtd would log a broken connection.
  void close_all(Duration now) {
    closing_since_ = now;
    for (Line& line : lines_) {
      line.busy_since = now;
      const auto close = [conn = std::make_shared<libvirt::Conn>(std::move(line.conn))] {
        *conn = {};
        return reactor::Unit{};
      };
      (void)threads_.submit(close, [&line](reactor::Unit) { line.busy_since.reset(); });
    }
  }

  void show_progress(Duration now) const {
    constexpr std::int64_t kWidth = 30;
    if (!shows_bar_) return;
    const auto answering = std::ranges::count_if(
        survey_.hosts, [](const WatchedHost& host) { return host.machine && host.fault.empty(); });
    const std::int64_t done = now < time_ ? now * kWidth / time_ : kWidth;
    const Duration left =
        std::chrono::ceil<std::chrono::seconds>(std::max(time_ - now, Duration{}));
    fmt::print(stderr, "\r[{:<{}}] {} of {} hosts answer; {} to go\033[K",
               std::string(static_cast<std::size_t>(done), '#'), kWidth, answering, lines_.size(),
               actors::age_text(left));
  }

  reactor::Loop& loop_;
  const Duration time_;
  const Clock::time_point start_ = Clock::now();
  const bool shows_bar_ = isatty(STDERR_FILENO) != 0;
  Survey survey_;
  bool has_asked_for_model_ = false;
  std::optional<Duration> closing_since_;
  libvirt::EventLoop events_;
  libvirt::Scope scope_;
  std::vector<Line> lines_;
  reactor::ThreadPool threads_;
};

}  // namespace

Survey watch_hosts(const std::vector<std::string>& uris, Duration time) {
  if (time > Duration{})
    fmt::print(
        stderr,
        "nemuri watches the hosts for {}, and changes nothing. Ctrl-C gives the answer so far.\n",
        actors::age_text(time));
  reactor::Loop loop;
  Watcher watcher{loop, uris, time};
  loop.run();
  return watcher.take_survey();
}

}  // namespace tools::cli
