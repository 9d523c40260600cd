#include "actors/migration/operator_commands.h"

#include <doctest/doctest.h>

#include <cstdio>

#include "actors/ports/text.h"
#include "tests/vm_id.h"

using namespace actors;

namespace {

std::string first_of(const std::string& commands) {
  return commands.substr(0, commands.find("  # "));
}

std::string said_by(const std::string& command) {
  std::string out;
  FILE* shell = popen(command.c_str(), "r");
  REQUIRE(shell != nullptr);
  for (int c = fgetc(shell); c != EOF; c = fgetc(shell))
    out += static_cast<char>(c);
  CHECK(pclose(shell) == 0);
  return out;
}

/// Runs the commands with a virsh that gives these answers on each host. Returns what they destroy.
std::string destroyed_by(const std::string& commands, const std::string& state, int run = 7,
                         const std::string& job = "Job type: None") {
  return said_by("virsh() { case $3 in domstate) echo '" + state + "';; domjobinfo) echo '" + job +
                 "' >&2;; domid) echo " + std::to_string(run) + ";; *) echo $3 $2;; esac; }; " +
                 commands + "\ntrue");
}

constexpr auto kReceives = "error: migration statistics are available only on the source host";

}  // namespace

TEST_CASE("commands: whatever a word has in it, a shell takes it as that one word") {
  for (const std::string word :
       {"qemu+tcp://10.77.0.1/system", "qemu+ssh://root@h1/system?keyfile=/k", "$(echo ran)",
        "`echo ran`", "it's", "a b", "a\nb", "\"x\"; echo ran", "*", "", "\\", "[fd00::1]"}) {
    CAPTURE(word);
    CHECK(said_by("printf '<%s>' " + shell_word(word)) == "<" + word + ">");
  }
}

TEST_CASE("commands: a resume by hand uses the target's migration address") {
  const std::string text =
      commands_for(ReasonCode::needs_operator, {.vm = vm_id("a"), .migration_address = "fd00::3"});
  CHECK(text.ends_with(" --migrateuri 'tcp://[fd00::3]'"));
}

TEST_CASE("commands: a URI with a command in it stays a word of virsh's") {
  const std::string uri = "qemu+ssh://h1/system?socket=$(reboot)";
  for (const auto code : {ReasonCode::half_open, ReasonCode::needs_operator, ReasonCode::runs_twice,
                          ReasonCode::migration_hangs, ReasonCode::lost}) {
    const std::string text = commands_for(code, {.vm = vm_id("a"),
                                                 .source_uri = uri,
                                                 .target_uri = uri,
                                                 .source_domain_id = 7,
                                                 .target_domain_id = 9});
    const auto found = text.find(uri);
    REQUIRE(found != text.npos);
    for (auto at = found; at != text.npos; at = text.find(uri, at + 1))
      CHECK(text.substr(at - 1, uri.size() + 2) == "'" + uri + "'");
  }
}

TEST_CASE("commands: half open: closes only the connections from one IP address") {
  Trouble trouble{.vm = vm_id("a"), .source_address = "10.77.0.1"};
  CHECK(first_of(commands_for(ReasonCode::half_open, trouble)) ==
        "on the target as root: ss -K state established dst 10.77.0.1 sport ge :49152 sport le "
        ":49215");
  trouble.first_port = 50'000;
  trouble.last_port = 50'099;
  for (const char* address : {"", "all"}) {
    trouble.source_address = address;
    CHECK(first_of(commands_for(ReasonCode::half_open, trouble))
              .ends_with(" dst IP_OF_THE_SOURCE sport ge :50000 sport le :50099"));
  }
}

// Not even after a `#`: zsh runs comments that are pasted into a terminal.
TEST_CASE("commands: while a migration may still be repaired, no command destroys anything") {
  const Trouble trouble{.vm = vm_id("a"), .source_domain_id = 7, .target_domain_id = 9};
  for (const auto code : {ReasonCode::half_open, ReasonCode::needs_operator,
                          ReasonCode::resume_stuck, ReasonCode::migration_hangs})
    CHECK(commands_for(code, trouble).find("destroy") == std::string::npos);
}

// Whoever pastes it may do so an hour later, when the VM runs there again.
TEST_CASE("commands: what is destroyed is only ever a part that a migration left") {
  const Trouble trouble{.vm = vm_id("a"),
                        .source_uri = "s",
                        .target_uri = "t",
                        .source_domain_id = 7,
                        .target_domain_id = 7};
  const std::string commands = commands_for(ReasonCode::lost, trouble);
  const auto destroys = [&](auto... answers) { return destroyed_by(commands, answers...); };
  CHECK(destroys("running (post-copy failed)").starts_with("destroy t\n"));
  // On the target, this state means a later migration.
  CHECK(destroys("paused (post-copy failed)") == "destroy s\n");
  CHECK(destroys("paused (migrating)", 7, kReceives) == "destroy t\ndestroy s\n");
  CHECK(destroys("paused (migrating)") == "");  // it was saved while paused, and restored
  CHECK(destroys("paused (starting up)") == "");
  CHECK(std::ranges::count(commands, ';') == 1);  // so each of the two can be pasted alone
  CHECK(destroys("running (migrated)") == "");
  CHECK(destroys("running (booted)") == "");
  CHECK(destroys("shut off (saved)") == "");
  CHECK(destroys("paused (post-copy failed)", 8) == "");  // a later migration broke
  CHECK(destroys("paused (post-copy)") == "");            // it migrates again, and has the same id
}

// Its other end may be a machine outside of the pool, while a host of the pool lies.
TEST_CASE("commands: a copy that seems left over is not destroyed while it still works") {
  const std::string commands =
      commands_for(ReasonCode::incomplete_copy_left,
                   {.vm = vm_id("a"), .source_uri = "s", .source_domain_id = 7});
  CHECK(destroyed_by(commands, "running (post-copy)", 7, kReceives) == "");
  CHECK(destroyed_by(commands, "paused (migrating)", 7, kReceives) == "");
  CHECK(destroyed_by(commands, "paused (post-copy)") == "");
  CHECK(destroyed_by(commands, "paused (post-copy failed)") == "destroy s\n");
  CHECK(destroyed_by(commands, "running (post-copy failed)") == "destroy s\n");
}

TEST_CASE("commands: of two copies, the paused one is destroyed only while the other one runs") {
  const std::string commands = commands_for(ReasonCode::runs_twice, {.vm = vm_id("a"),
                                                                     .source_uri = "s",
                                                                     .target_uri = "t",
                                                                     .source_domain_id = 7,
                                                                     .target_domain_id = 9});
  const auto destroys = [&](const std::string& source, const std::string& target) {
    return said_by("virsh() { case $2$3 in sdomstate) echo '" + source + "';; tdomstate) echo '" +
                   target + "';; tdomid) echo 9;; *) echo $3 $2;; esac; }; " + commands + "; true");
  };
  CHECK(destroys("running (booted)", "paused (user)") == "destroy t\n");
  CHECK(destroys("running (booted)", "running (migrated)") == "");
  CHECK(destroys("running (booted)", "running (unpaused)") == "");
  CHECK(destroys("shut off (destroyed)", "paused (user)") == "");
  CHECK(destroys("", "paused (user)") == "");
}
