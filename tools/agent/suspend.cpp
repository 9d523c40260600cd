// How a host goes to sleep: by a command, logind or /sys/power/state. Also how it powers off.
#include <spawn.h>
#include <sys/wait.h>
#include <systemd/sd-bus.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <memory>
#include <string_view>
#include <thread>

#include "drivers/os/log.h"
#include "drivers/os/words.h"
#include "tools/agent/sleeper.h"

namespace tools::agent {

namespace {

using namespace std::chrono_literals;
using actors::name_of;
using actors::ports::SleepMode;

// True if the text has the word, also in brackets, which mark the selected one: "s2idle [deep]".
bool has_word(std::string_view text, std::string_view word) {
  for (auto next = next_word(text); !next.empty(); next = next_word(text))
    if (next == word || next == "[" + std::string{word} + "]") return true;
  return false;
}

std::string shown(const std::string& text) {
  std::string_view rest{text};
  return "\"" + std::string{next_line(rest)} + "\"";
}

// "mem" means S3 only if `deep` is selected in mem_sleep. Otherwise it can mean s2idle, which saves
// little. logind does not change mem_sleep either. Kernels before 4.10 have no mem_sleep. There,
// "mem" always means S3.
Failure why_no_s3(const std::string& power) {
  const std::string state = read_file(power + "/state").value_or("");
  if (!has_word(state, "mem"))
    return power + "/state has " + shown(state) + ", no mem: this host cannot suspend to RAM";
  const std::string path = power + "/mem_sleep";
  const auto modes = read_file(path);
  if (!modes || has_word(*modes, "deep")) return std::nullopt;
  return path + " has " + shown(*modes) + ", no deep: no S3 here (look for it in the BIOS)";
}

Failure select_deep(const std::string& power) {
  if (auto failure = why_no_s3(power)) return failure;
  const std::string path = power + "/mem_sleep";
  if (read_file(path).value_or("[deep]").contains("[deep]")) return std::nullopt;
  if (auto failure = write_file(path, "deep")) return failure;
  const std::string now = read_file(path).value_or("");
  if (now.contains("[deep]")) return std::nullopt;
  return path + " has " + shown(now) + " after deep was written into it";
}

// The agent ignores SIGPIPE, and the command must not inherit that.
int spawn(const std::vector<std::string>& argv, pid_t& pid) {
  posix_spawnattr_t attributes;
  sigset_t pipe;
  sigemptyset(&pipe);
  sigaddset(&pipe, SIGPIPE);
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigdefault(&attributes, &pipe);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
  const int error = posix_spawnp(&pid, argv.front().c_str(), nullptr, &attributes,
                                 drivers::os::c_words(argv).data(), environ);
  posix_spawnattr_destroy(&attributes);
  return error;
}

// Runs the command, and kills it after 60 s of awake time. We count pauses instead of reading a
// clock, because a sleep can last for days, and the lab's clocks continue while a host is frozen.
Failure run_command(const std::string& purpose, const std::vector<std::string>& argv) {
  constexpr auto kPause = 20ms;
  constexpr int kMaxPauses = 60s / kPause;
  const std::string name = purpose + " command " + argv.front() + ": ";
  pid_t pid = 0;
  if (const int error = spawn(argv, pid); error != 0) return name + std::strerror(error);
  int status = 0;
  for (int pauses = 0; waitpid(pid, &status, WNOHANG) == 0; ++pauses) {
    if (pauses == kMaxPauses) kill(pid, SIGKILL);
    std::this_thread::sleep_for(kPause);
  }
  if (WIFSIGNALED(status)) return name + "ended by signal " + std::to_string(WTERMSIG(status));
  if (WEXITSTATUS(status) == 0) return std::nullopt;
  return name + "exit status " + std::to_string(WEXITSTATUS(status));
}

// ---- logind

struct LogindAnswer {
  bool absent = false;  ///< logind does not run
  Failure failure;
};

constexpr const char *kService = "org.freedesktop.login1", *kPath = "/org/freedesktop/login1",
                     *kManager = "org.freedesktop.login1.Manager";
constexpr std::uint64_t kSecond = 1'000'000, kCallLimit = 5 * kSecond;  // in microseconds
/// Limit for a whole suspend, without the sleep itself. It is longer than systemd waits for other
/// programs (5 s) and for their hooks (90 s). With a shorter limit, the agent could report a
/// failure while the suspend continues. The host could then get a VM and fall asleep with it.
constexpr int kAwakeSeconds = 180;

struct Unref {
  void operator()(sd_bus_message* message) const { sd_bus_message_unref(message); }
};
using Message = std::unique_ptr<sd_bus_message, Unref>;

/// A connection to logind.
class Logind {
 public:
  Logind() = default;
  ~Logind() {
    sd_bus_error_free(&error_);
    sd_bus_close_unref(bus_);
  }
  Logind(const Logind&) = delete;
  Logind& operator=(const Logind&) = delete;

  Failure open(const std::string& address);

  /// `types` and `values` are as in sd_bus_message_append(). None: see failure().
  template <class... Values>
  Message call(const char* member, const char* types, Values... values) {
    sd_bus_message* reply = nullptr;
    sd_bus_error_free(&error_);
    (void)sd_bus_call_method(bus_, kService, kPath, kManager, member, &error_, &reply, types,
                             values...);
    return Message{reply};
  }
  LogindAnswer failure(const std::string& member) const;

  Failure suspend();
  Failure shut_down(const char* how) {
    return call(how, "b", 0) ? Failure{} : failure(how).failure;
  }
  /// True from the request for a sleep or a shutdown until the host is awake again.
  bool is_going_down();

 private:
  enum class Host { up, down, up_again };
  static int prepare(sd_bus_message* signal, void* host, sd_bus_error* /*error*/);

  sd_bus* bus_ = nullptr;
  sd_bus_error error_ = SD_BUS_ERROR_NULL;
  Host host_ = Host::up;
};

Failure Logind::open(const std::string& address) {
  int error = address.empty() ? sd_bus_open_system(&bus_) : sd_bus_new(&bus_);
  if (error >= 0 && !address.empty()) error = sd_bus_set_address(bus_, address.c_str());
  if (error >= 0 && !address.empty()) error = sd_bus_set_bus_client(bus_, 1);
  if (error >= 0 && !address.empty()) error = sd_bus_start(bus_);
  if (error < 0) return std::string{"no system bus: "} + std::strerror(-error);
  sd_bus_set_method_call_timeout(bus_, kCallLimit);
  return std::nullopt;
}

// Describes the last call's error. `absent` is set if logind does not run and cannot be started.
LogindAnswer Logind::failure(const std::string& member) const {
  const std::string name = error_.name != nullptr ? error_.name : "no answer that could be read";
  const bool absent = name == SD_BUS_ERROR_SERVICE_UNKNOWN ||
                      name == SD_BUS_ERROR_NAME_HAS_NO_OWNER ||
                      name.starts_with("org.freedesktop.DBus.Error.Spawn") ||
                      name.starts_with("org.freedesktop.systemd1.");
  const std::string detail = error_.message != nullptr ? ": " + std::string{error_.message} : "";
  return {absent, "logind: " + member + ": " + name + detail};
}

int Logind::prepare(sd_bus_message* signal, void* host, sd_bus_error* /*error*/) {
  int going_down = 0;
  if (sd_bus_message_read(signal, "b", &going_down) < 0) return 0;
  Host& now = *static_cast<Host*>(host);
  if (going_down != 0)
    now = Host::down;
  else if (now == Host::down)
    now = Host::up_again;
  return 0;
}

// Suspend returns as soon as logind has begun, so wait for its signal that the host is up again. We
// count waits of one second instead of reading a clock, so a sleep counts as one second at most.
Failure Logind::suspend() {
  sd_bus_match_signal(bus_, nullptr, kService, kPath, kManager, "PrepareForSleep", prepare, &host_);
  if (!call("Suspend", "b", 0)) return failure("Suspend").failure;
  for (int seconds = 0; seconds < kAwakeSeconds;) {
    const int done = sd_bus_process(bus_, nullptr);
    if (done < 0) return "the system bus closed the connection";
    if (host_ == Host::up_again) return std::nullopt;
    if (done == 0 && sd_bus_wait(bus_, kSecond) == 0) ++seconds;
  }
  return "logind: Suspend was accepted, and this host is not through it after " +
         std::to_string(kAwakeSeconds) + " s awake";
}

bool Logind::is_going_down() {
  return std::ranges::any_of(std::array{"PreparingForSleep", "PreparingForShutdown"},
                             [&](auto name) {
                               int going_down = 0;
                               (void)sd_bus_get_property_trivial(bus_, kService, kPath, kManager,
                                                                 name, nullptr, 'b', &going_down);
                               return going_down != 0;
                             });
}

// Names the first inhibitor that blocks this kind of sleep. A program that blocks sleep does not
// want a shutdown either. Since systemd 257 there is also the mode `block-weak`, which lets root
// pass. It counts, because GNOME uses it against automatic sleep (systemd-inhibit(1), --mode).
Failure blocked_by(sd_bus_message* inhibitors, SleepMode sleep) {
  const auto blocks = [&](const std::string& kinds) {
    return kinds.contains(":sleep:") ||
           (sleep != SleepMode::suspend && kinds.contains(":shutdown:"));
  };
  const char *what = "", *who = "", *why = "", *mode = "";
  std::uint32_t user = 0, process = 0;
  if (sd_bus_message_enter_container(inhibitors, 'a', "(ssssuu)") < 0)
    return "logind: ListInhibitors: no answer that could be read";
  while (sd_bus_message_read(inhibitors, "(ssssuu)", &what, &who, &why, &mode, &user, &process) > 0)
    if (std::string_view{mode}.starts_with("block") && blocks(':' + std::string{what} + ':'))
      return std::string{who} + " (pid " + std::to_string(process) + ") blocks sleep: " + why +
             "; see systemd-inhibit --list";
  return std::nullopt;
}

// Asks logind whether this host may sleep, and with `act` puts it to sleep. With logind, the
// hooks and inhibitors of other programs work. We do not use `systemctl suspend`: it does not wait
// for the sleep, and with --check-inhibitors=yes it refuses while any other user is logged in. For
// root, logind ignores `block` inhibitors of other programs (systemd issue 29818), so we check them
// first. `bus`: D-Bus address; empty: the system bus. Source: org.freedesktop.login1(5).
LogindAnswer ask_logind(const std::string& bus, SleepMode mode, bool act) {
  Logind logind;
  if (auto failure = logind.open(bus)) return {true, std::move(failure)};
  const char* method =
      std::array{"Suspend", "PowerOff", "Reboot"}.at(static_cast<std::size_t>(mode));
  const std::string question = std::string{"Can"} + method;
  const Message answer = logind.call(question.c_str(), "");
  if (!answer) return logind.failure(question);
  const char* said = "";
  (void)sd_bus_message_read(answer.get(), "s", &said);
  // The inhibitors come first, because newer versions of logind do not say "yes" while one blocks.
  const Message inhibitors = logind.call("ListInhibitors", "");
  if (!inhibitors) return {false, logind.failure("ListInhibitors").failure};
  if (auto failure = blocked_by(inhibitors.get(), mode)) return {false, std::move(failure)};
  if (said == std::string_view{"challenge"})
    return {false, "logind wants a password for a " + std::string{name_of(mode)} +
                       ": run the agent as root"};
  if (said != std::string_view{"yes"})
    return {false, "logind: " + question + " says \"" + said + "\""};
  if (!act) return {};
  return {false, mode == SleepMode::suspend ? logind.suspend() : logind.shut_down(method)};
}

}  // namespace

void wait_for_pending_sleep(const AgentSettings& settings) {
  Logind logind;
  if (logind.open(settings.bus) || !logind.is_going_down()) return;
  drivers::log::info("this host is going to sleep; the agent starts afterwards");
  for (int seconds = 0; seconds < kAwakeSeconds && logind.is_going_down(); ++seconds)
    std::this_thread::sleep_for(1s);
}

Failure suspend(const AgentSettings& settings, bool only_check) {
  const std::string power = settings.sys + "/power";
  if (!settings.suspend_command.empty())
    return only_check ? std::nullopt : run_command("suspend", settings.suspend_command);
  if (auto failure = select_deep(power)) return failure;
  auto answer = ask_logind(settings.bus, SleepMode::suspend, !only_check);
  if (!answer.absent) return std::move(answer.failure);
  return only_check ? std::nullopt : write_file(power + "/state", "mem");
}

bool can_suspend(const AgentSettings& settings) {
  return !settings.suspend_command.empty() || !why_no_s3(settings.sys + "/power");
}

Failure shut_down(const AgentSettings& settings, SleepMode mode, bool only_check) {
  auto answer = ask_logind(settings.bus, mode, !only_check);
  if (!answer.absent) return std::move(answer.failure);
  std::vector<std::string> command = settings.poweroff_command;
  if (mode == SleepMode::reboot) command.emplace_back("--reboot");
  return only_check ? std::nullopt : run_command("poweroff", command);
}

}  // namespace tools::agent
