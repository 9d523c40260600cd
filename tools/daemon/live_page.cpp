#include "tools/daemon/live_page.h"

#include <utility>

#include "actors/views/explanation.h"
#include "actors/views/live_view.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/web/embedded.h"
#include "tools/base/wall_clock.h"
#include "tools/daemon/energy_view.h"

namespace tools::daemon {

using drivers::web::Page;
using drivers::web::Status;
using reactor::Duration;

namespace {

constexpr Duration kPoolKept{500}, kEnergyKept{2'000};  // so that more viewers cost no more
constexpr Duration kWeek = std::chrono::weeks{1};
constexpr std::size_t kMaxWaitingReads = 8;
constexpr std::size_t kMaxTailBytes = 64 << 20;  // the loop waits while they are searched

// These structs are the answers. drivers/web/live/answers.ts has the same types.

struct PoolAnswer : actors::LiveView {
  Duration wall{};
  std::string page_version{};  ///< an open page loads itself again if this changes
  std::vector<std::string> pages{};
  bool simulated = false;
  std::int64_t tail_size = 0;  ///< it changes with each line
  std::optional<DryRunReport> savings{};
  std::set<actors::HostId> would_sleep{};
  static void fields(auto& archive, auto& self) {
    LiveView::fields(archive, self);
    archive("wall_ms", self.wall)("page_version", self.page_version)("pages", self.pages);
    archive("simulated", self.simulated)("tail_size", self.tail_size)("savings", self.savings);
    archive("would_sleep", self.would_sleep);
  }
};

struct StandbyAnswer {
  std::string why{};
  std::vector<std::string> pages{};
  static void fields(auto& archive, auto& self) {
    archive("standby", self.why)("pages", self.pages);
  }
};

struct PastAnswer : actors::Past {
  Duration wall{};
  std::optional<api::VmPast> vm{};
  static void fields(auto& archive, auto& self) {
    Past::fields(archive, self);
    archive("wall_ms", self.wall)("vm", self.vm);
  }
};

/// The rest of the path. None: it does not begin so.
std::optional<std::string> after(std::string_view begin, const std::string& path) {
  return path.starts_with(begin) ? std::optional{path.substr(begin.size())} : std::nullopt;
}

std::optional<Duration> length_of(std::string_view period) {
  using namespace std::chrono;
  if (period == "hour") return hours{1};
  if (period == "day") return days{1};
  if (period == "week") return kWeek;
  if (period == "month") return days{30};
  return std::nullopt;
}

}  // namespace

LivePage::LivePage(reactor::Loop& loop, Daemon& daemon, const actors::Controller& controller,
                   const actors::EnergyAccounts& accounts, const DryRun& dry_run, bool simulated)
    : loop_(loop),
      daemon_(daemon),
      controller_(controller),
      accounts_(accounts),
      dry_run_(dry_run),
      simulated_(simulated),
      page_version_(std::to_string(std::hash<std::string_view>{}(drivers::web::live_page()))),
      server_(loop, daemon.pages(), [this](const std::string& path) { return answer(path); }),
      reader_(loop, 1, kMaxWaitingReads) {}

void LivePage::open() {
  if (daemon_.web_address().empty()) return;
  const auto opened = simulated_ ? listen_as_before() : server_.open(daemon_.web_address());
  if (opened.ok())
    drivers::log::info("the live page is at http://{}/", opened.value());
  else
    drivers::log::error("cannot open the live page: {}", opened.error().detail);
}

// A simulation takes any free port. It tries that of its last run first, so that an open page
// returns.
reactor::Result<std::string> LivePage::listen_as_before() {
  const std::string file = daemon_.config().drivers.state_dir + "/page-address";
  if (const auto before = drivers::os::read_small_file(file);
      before.ok() && !before.value().empty())
    if (auto opened = server_.open(before.value()); opened.ok()) return opened;
  auto opened = server_.open(daemon_.web_address());
  if (opened.ok())
    daemon_.disk().save("the address of the live page", [file, address = opened.value()] {
      return drivers::os::write_private_file(file, address);
    });
  return opened;
}

Page LivePage::answer(const std::string& path) {
  if (path == "/") return Page::html(drivers::web::live_page());
  if (path == "/pool") return pool();
  if (path == "/leads") return {.type = "text/plain", .is_public = true};
  if (path == "/past") return past_of_pool();
  if (const auto name = after("/past/", path)) return past_of(*name);
  if (const auto name = after("/explain/", path)) return explanation(*name);
  if (const auto question = after("/energy/", path)) return energy(*question);
  if (path != "/metrics") return Page::not_found();
  metrics_read_at_ = loop_.now();
  return Page::metrics(actors::metrics_of(loop_.now(), controller_, accounts_, turns_) +
                       daemon_.peers().metrics());
}

Page LivePage::pool() {
  if (pool_ && loop_.now() - pool_->made_at < kPoolKept) return Page::json(pool_->json);
  PoolAnswer out{actors::live_view(loop_.now(), controller_, accounts_)};
  out.wall = wall_clock();
  out.page_version = page_version_;
  out.pages = daemon_.pages();
  out.simulated = simulated_;
  out.tail_size = daemon_.tail_log().size();
  out.savings = dry_run_.view();
  out.would_sleep = dry_run_.would_sleep();
  pool_ = {actors::json_text(out), loop_.now()};
  return Page::json(pool_->json);
}

Page LivePage::explanation(const std::string& name) const {
  const auto found = actors::explanation_of(loop_.now(), controller_.reconciler(), name);
  return found.ok() ? Page::json(actors::json_text(found.value())) : Page::not_found();
}

actors::TailSource LivePage::tail() const {
  const drivers::local::TailLog& log = daemon_.tail_log();
  reactor::Instant from = std::max(loop_.now() - kWeek, log.begins());
  if (const std::int64_t oldest = log.within(kMaxTailBytes);
      oldest > log.first() && oldest < log.end())
    from = std::max(from, log.at(oldest).at);
  return {.begins = wall_clock() - (loop_.now() - from),
          .visit = [&log, from](const auto& visitor) { log.visit_back(from, visitor); }};
}

Page LivePage::past_of_pool() {
  const std::int64_t size = daemon_.tail_log().size();
  if (std::exchange(tail_of_past_, size) != size)
    past_of_pool_ = actors::json_text(PastAnswer{actors::past_of_pool(tail()), wall_clock()});
  return Page::json(past_of_pool_);
}

Page LivePage::past_of(const std::string& name) const {
  const actors::Reconciler& reconciler = controller_.reconciler();
  const auto& hosts = reconciler.pool().hosts;
  if (const auto host = hosts.find(actors::HostId{name}); host != hosts.end()) {
    auto past = actors::past_of_host(tail(), host->first, host->second.actor.state());
    return Page::json(actors::json_text(PastAnswer{std::move(past), wall_clock()}));
  }
  const auto found = actors::explanation_of(loop_.now(), reconciler, name, kWeek);
  const auto vm = found.ok() ? found.value().past : std::nullopt;
  if (!vm) return Page::not_found();
  return Page::json(actors::json_text(PastAnswer{past_of_vm(tail(), *vm), wall_clock(), vm}));
}

// Reads the files on a thread, because a day of 100 hosts takes longer than the loop may wait.
Page LivePage::energy(const std::string& question) {
  std::erase_if(energy_, [this](const auto& entry) {
    return entry.second && loop_.now() - entry.second->made_at >= kEnergyKept;
  });
  if (const auto known = energy_.find(question); known != energy_.end()) {
    const std::optional<KeptAnswer>& kept = known->second;
    return kept ? Page::json(kept->json) : Page{.status = Status::later};
  }

  const std::size_t slash = question.find('/');
  const auto length = length_of(std::string_view{question}.substr(0, slash));
  const std::string host = slash == std::string::npos ? "" : question.substr(slash + 1);
  const bool has_host = controller_.reconciler().pool().hosts.contains(actors::HostId{host});
  if (!length || (!host.empty() && !has_host)) return Page::not_found();

  const drivers::DriverSettings& settings = daemon_.config().drivers;
  const Duration now = wall_clock();
  auto read = [state_dir = settings.state_dir, rates = settings.energy, host,
               period = drivers::energy::Period{now - *length, now}] {
    return actors::json_text(read_energy_view(state_dir, period, rates, host));
  };
  auto keep = [this, question](std::string json) {
    energy_[question] = {std::move(json), loop_.now()};
    server_.ask_again();
  };
  if (!reader_.submit(std::move(read), std::move(keep)))
    return Page::refusal(Status::unavailable, "too many viewers ask for the energy; try again");
  energy_.emplace(question, std::nullopt);
  return {.status = Status::later};
}

Page page_of_standby(Daemon& daemon, const std::string& path, const std::string& why) {
  if (path == "/") return Page::html(drivers::web::live_page());
  if (path == "/metrics") return Page::metrics(daemon.peers().metrics());
  const StandbyAnswer answer{why, daemon.pages()};
  return Page::json(actors::json_text(answer), Status::unavailable);
}

}  // namespace tools::daemon
