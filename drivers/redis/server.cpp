#include "drivers/redis/server.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <utility>

#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/redis/text.h"

namespace drivers::redis {

namespace {

using actors::ports::Done;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Fd;
using reactor::Instant;
using reactor::Result;
using reactor::Unit;

constexpr Duration kStep{100};
constexpr Duration kStartLimit{60'000};  ///< long, because Redis first reads its append-only file
constexpr Duration kAdoptLimit{10'000};  ///< for the answer of a server that already runs
constexpr Duration kTermLimit{10'000};   ///< then SIGKILL
constexpr Duration kSaveLimit{20'000};
constexpr Duration kFirstRestart{100}, kMaxRestart{10'000};
constexpr const char* kFolder = "/redis";  // in the state folder
constexpr Duration kTryAgain{500};
constexpr Duration kSetUpAgain{10'000};
constexpr Duration kSteady{60'000};  ///< a server that ran this long restarts quickly again

// True if the process is a Redis or Valkey whose working folder (its `dir`) is `folder`.
bool is_server_of(pid_t pid, const std::string& folder) {
  const std::string proc = "/proc/" + std::to_string(pid);
  std::error_code error;
  const bool in_folder = std::filesystem::equivalent(proc + "/cwd", folder, error);
  std::ifstream comm{proc + "/comm"};
  std::string name;
  std::getline(comm, name);
  return !error && in_folder &&
         (name.starts_with("redis-server") || name.starts_with("valkey-server"));
}

Words command_line(const std::string& program, const std::string& folder) {
  return with_fields({program},
                     {{"--port", "0"},
                      {"--dir", folder},
                      {"--unixsocket", "redis.sock"},
                      {"--unixsocketperm", "700"},
                      {"--pidfile", folder + "/redis.pid"},
                      {"--logfile", "redis.log"},
                      {"--loglevel", "warning"},
                      {"--daemonize", "no"},
                      {"--aclfile", folder + "/users.acl"},
                      {"--appendonly", "yes"},
                      {"--save", ""},
                      {"--acllog-max-len", "0"},  // user names in it can be huge
                      {"--maxmemory-policy", "noeviction"},
                      {"--client-query-buffer-limit", "64mb"},
                      // Searching a listpack is slow, and one HSET can cause many searches.
                      {"--hash-max-listpack-entries", "0"}});
}

/// Checks that the server on this connection is process `pid`. Errors: refused.
void check_pid(Connection& connection, pid_t pid, Done<Unit> done) {
  const std::string own = "process_id:" + std::to_string(pid) + "\r";
  connection.command({"INFO", "server"}, [own, done = std::move(done)](const Result<Value>& info) {
    if (!info.ok()) return done(info.error());
    if (info.value().text.contains(own)) return done(Unit{});
    done(Error{Errc::refused, "some other redis-server answers on our socket"});
  });
}

// Nobody can log in as `default`, but it needs all rights. Redis 7.0 checks them when it reads its
// append-only file. Without them, it drops what scripts wrote with more than one command, and
// reports that only in its log (redis/redis#14541).
std::string users_file(const ServerSettings& settings, const std::string& secret) {
  return "user default off resetpass ~* &* +@all\nuser " + settings.user + " on #" +
         pki::digest_of(secret) + " ~" + Keys{settings.pool}.prefix() + "* +@all\n";
}

Error cannot_open(const std::string& path) {
  return {Errc::refused, path + ": cannot open: " + std::strerror(errno)};
}

// Debian's redis-server would start a server that nobody uses. That package has only a link to a
// program of redis-tools, so nemuri's package has its own link.
constexpr const char *kRedis = "redis-server", *kValkey = "valkey-server",
                     *kOwnLink = "/usr/libexec/nemuri/redis-server";

std::string first_installed(std::initializer_list<const char*> programs) {
  for (const char* program : programs)
    if (os::can_run(program)) return program;
  return kRedis;
}

/// Returns the first bytes of the snapshot with which the append-only file begins. Empty: no server
/// has written data here yet.
std::string snapshot_header(const std::string& state_dir) {
  constexpr std::size_t kBytes = 64;
  std::error_code missing;
  for (const auto& file :
       std::filesystem::directory_iterator{state_dir + kFolder + "/appendonlydir", missing}) {
    if (!file.path().string().ends_with(".base.rdb")) continue;
    std::string header(kBytes, '\0');
    std::ifstream{file.path(), std::ios::binary}.read(header.data(), kBytes);
    return header;
  }
  return {};
}

}  // namespace

std::string server_program() {
  return first_installed({kRedis, kValkey, kOwnLink});
}

// The first field of a snapshot names its writer: "redis-ver" or "valkey-ver". Source:
// rdbSaveInfoAuxFields() in src/rdb.c of both programs.
std::string server_program(const std::string& state_dir) {
  const std::string header = snapshot_header(state_dir);
  if (header.contains("valkey-ver")) return first_installed({kValkey, kRedis, kOwnLink});
  if (header.contains("redis-ver")) return first_installed({kRedis, kOwnLink, kValkey});
  return server_program();
}

std::int64_t memory_limit(const RedisSettings& redis, std::size_t hosts) {
  constexpr std::int64_t kEachHost = 64 << 20;  // hash, saved definitions, entries not yet trimmed
  return 2 * (2 * redis.keep_bytes + redis.journal_bytes()) +
         kEachHost * static_cast<std::int64_t>(hosts);
}

Endpoint endpoint_of_own(const std::string& state_dir, const std::string& user) {
  Endpoint out;
  out.unix_path = state_dir + kFolder + "/redis.sock";
  out.user = user;
  out.password_file = state_dir + kSecrets + "/controller";
  return out;
}

Result<Endpoint> endpoint_of(const DriverSettings& settings, const std::string& pool) {
  const RedisSettings& redis = settings.redis;
  if (redis.url.empty()) return endpoint_of_own(settings.state_dir, redis.user);
  const bool no_login = redis.password_file.empty() && redis.user == RedisSettings{}.user;
  auto parsed = parse_url(redis.url, no_login ? "" : redis.user, redis.password_file);
  if (!parsed.ok()) return parsed;
  Endpoint out = std::move(parsed).value();
  out.probe_key = Keys{pool}.test();
  return out;
}

Server::Server(reactor::Loop& loop, ServerSettings settings)
    : loop_(loop),
      settings_(std::move(settings)),
      folder_(settings_.state_dir + kFolder),
      endpoint_(endpoint_of_own(settings_.state_dir, settings_.user)),
      process_(loop, [this](const std::string& how) { ended(how); }),
      step_(loop, [this] { step(); }),
      backoff_(kFirstRestart, kMaxRestart, std::random_device{}()) {}

Server::~Server() = default;

void Server::start(Done<Endpoint> done) {
  INVARIANT(phase_ == Phase::idle);
  phase_ = Phase::starting;
  started_ = std::move(done);
  began_ = loop_.now();
  step_.start(Duration::zero(), kStep);
  const auto prepared = prepare();
  if (!prepared.ok()) fault(prepared.error());
}

// Creates the folders, the secrets and the ACL file.
Result<Unit> Server::prepare() {
  for (const std::string& folder : {settings_.state_dir, folder_, settings_.state_dir + kSecrets}) {
    auto made =
        os::make_private_folder(folder, folder == settings_.state_dir ? os::kPassThrough : 0);
    if (!made.ok()) return made;
  }
  const auto path = parse_url("unix:" + endpoint_.unix_path);  // checks the length of the path
  if (!path.ok()) return path.error();
  const auto secret = own_secret(settings_.state_dir, "controller");
  if (!secret.ok()) return secret.error();
  return os::write_private_file(folder_ + "/users.acl", users_file(settings_, secret.value()));
}

// The server inherits the lock as descriptor 3 and holds it while it lives. So if the lock is free,
// no server of ours runs.
void Server::bring_up() {
  next_try_ = loop_.now() + kTryAgain;
  const std::string path = folder_ + "/lock";
  const Fd lock{open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
  if (lock.get() < 0) return fault(cannot_open(path));
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) {
    const auto spawned = spawn(lock.get());
    if (!spawned.ok()) fault(spawned.error());
  } else {
    adopt();
  }
  if (process_.running() && !admin_)
    admin_ =
        std::make_unique<Connection>(loop_, endpoint_, ConnectionEvents{[this] { set_up(); }, {}});
}

Result<Unit> Server::spawn(int lock) {
  adopted_ = false;
  const std::string program =
      settings_.program.empty() ? server_program(settings_.state_dir) : settings_.program;
  const auto check_began = std::chrono::steady_clock::now();
  std::ranges::move(repair_redis_data(settings_.state_dir, program), std::back_inserter(damage_));
  // The check reads all data, as the server will. It must not use up the server's time to start.
  began_ += std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - check_began);
  const std::string path = folder_ + "/redis.log";
  const Fd log{open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)};
  if (log.get() < 0) return cannot_open(path);
  auto spawned = process_.spawn(command_line(program, folder_), log.get(), lock);
  if (spawned.ok()) return spawned;
  return Error{Errc::refused,
               spawned.error().detail +
                   "; install redis-server or valkey-server, or set redis.url to one that runs"};
}

// The server may not have written its PID yet. Then the next try finds it.
void Server::adopt() {
  const auto text = os::read_small_file(folder_ + "/redis.pid");
  const auto pid = text.ok() ? parse_amount(text.value()) : std::nullopt;
  if (!pid || *pid == 0 || *pid > INT32_MAX) return;
  const auto is_it = [this](pid_t it) { return is_server_of(it, folder_); };
  if (!process_.adopt(static_cast<pid_t>(*pid), is_it).ok()) return;
  adopted_ = true;
  began_ = loop_.now();
  log::info("redis-server of an earlier run found: pid {}", process_.pid());
}

void Server::step() {
  if (phase_ == Phase::saving) return watch_save();
  if (phase_ == Phase::failing || phase_ == Phase::stopping) return finish_end();
  if (!process_.running() && loop_.now() >= next_try_) bring_up();
  if (phase_ == Phase::starting) watch_start();
  if (set_up_again_ && loop_.now() >= *set_up_again_ && admin_) set_up();
}

void Server::watch_start() {
  const Duration waited = loop_.now() - began_;
  const std::string why =
      admin_ ? admin_->why_down() : "its folder is locked by a process we do not know";
  if (waited >= kStartLimit) return fault({Errc::refused, "no answer: " + why});
  // An adopted server that does not answer or refuses our login must end. If it is still loading
  // its data, it gets more time.
  const bool loading = why.contains("LOADING");
  if (!process_.running() || !adopted_ || loading || waited < kAdoptLimit) return;
  if (terminate()) log::warn("redis-server of an earlier run ended, as it gave no answer: {}", why);
}

void Server::watch_save() {
  if (!admin_->up() || loop_.now() >= save_until_) {
    phase_ = Phase::stopping;
    return;
  }
  admin_->command({"INFO", "persistence"}, [this](const Result<Value>& info) {
    const bool runs = info.ok() && info.value().text.contains("aof_rewrite_in_progress:1");
    if (!runs && phase_ == Phase::saving) phase_ = Phase::stopping;
  });
}

// The first call sends SIGTERM and returns true. Later calls send SIGKILL after kTermLimit.
bool Server::terminate() {
  if (signalled_ == Instant{}) {
    signalled_ = loop_.now();
    process_.signal(SIGTERM);
    return true;
  }
  if (loop_.now() - signalled_ >= kTermLimit) process_.signal(SIGKILL);
  return false;
}

// Closes admin_, ends the server, and then calls the `done` of stop() or start(). stop() cannot do
// this itself, because it may be called from inside a callback of admin_.
void Server::finish_end() {
  admin_.reset();
  if (process_.running()) {
    terminate();
    return;
  }
  step_.stop();
  if (std::exchange(phase_, Phase::idle) == Phase::stopping) return std::exchange(stopped_, {})();
  std::exchange(started_, {})(Error{Errc::refused, "own redis-server in " + folder_ + ": " + why_});
}

// Configures each process of the server once.
void Server::set_up() {
  set_up_again_.reset();
  if (set_up_pid_ != 0 && process_.pid() == set_up_pid_) return;
  const auto then = [this](auto next) {
    return [this, next](const Result<Unit>& result) {
      if (result.ok()) return next();
      const Errc code = result.error().code;  // after a broken connection, set_up() runs again
      if (code == Errc::unreachable || code == Errc::outcome_unknown) return;
      set_up_again_ = loop_.now() + kSetUpAgain;
      fault(result.error());
    };
  };
  const auto last = then([this] { ready(); });
  check_pid(*admin_, process_.pid(), then([this, last] { configure(last); }));
}

// An adopted server may have another pool's name.
void Server::configure(Done<Unit> done) {
  admin_->command(
      {"ACL", "SETUSER", settings_.user, "resetkeys", "~" + Keys{settings_.pool}.prefix() + "*"});
  admin_->command({"CONFIG", "SET", "maxmemory", std::to_string(settings_.max_bytes)},
                  [done = std::move(done)](const Result<Value>& reply) {
                    reply.ok() ? done(Unit{}) : done(reply.error());
                  });
}

void Server::limit_memory(std::int64_t max_bytes) {
  if (std::exchange(settings_.max_bytes, max_bytes) == max_bytes) return;
  set_up_pid_ = 0;
  if (admin_) set_up();
}

void Server::ready() {
  ready_ = loop_.now();
  set_up_pid_ = process_.pid();
  log::info("own redis-server runs: pid {}, {}", process_.pid(), to_string(endpoint_));
  if (phase_ != Phase::starting) return;
  phase_ = Phase::running;
  std::exchange(started_, {})(endpoint_);
}

// While Redis starts, an error makes start() fail. Later errors are only logged.
void Server::fault(const Error& error) {
  if (phase_ == Phase::running) log::error("own redis-server: {}", error.detail);
  if (phase_ != Phase::starting) return;
  phase_ = Phase::failing;
  why_ = error.detail;
}

void Server::ended(const std::string& how) {
  set_up_pid_ = 0;
  const bool wanted = signalled_ != Instant{};
  signalled_ = {};
  if (loop_.now() - ready_ >= kSteady) backoff_.reset();
  next_try_ = loop_.now() + backoff_.pause();
  if (phase_ == Phase::starting && !adopted_)
    return fault({Errc::refused, "it ended " + how + "; its log: " + last_log_line()});
  if (!wanted) log::error("own redis-server ended {}; starting it again", how);
}

std::string Server::last_log_line() const {
  std::ifstream log{folder_ + "/redis.log"};
  std::string last, line;
  while (std::getline(log, line))
    if (!line.empty()) last = line;
  return last.empty() ? "(empty)" : last;
}

void Server::stop(std::function<void()> done) {
  INVARIANT(!stopped_);
  const bool saves = phase_ == Phase::running && admin_ && admin_->up();
  if (saves) admin_->command({"BGREWRITEAOF"});
  phase_ = saves ? Phase::saving : Phase::stopping;
  save_until_ = loop_.now() + kSaveLimit;
  stopped_ = std::move(done);
  step_.start(Duration::zero(), kStep);
}

}  // namespace drivers::redis
