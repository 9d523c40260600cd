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

}  // namespace

TEST_CASE("commands: whatever a word has in it, a shell takes it as that one word") {
  for (const std::string word :
       {"qemu+tcp://10.77.0.1/system", "qemu+ssh://root@h1/system?keyfile=/k", "$(echo ran)",
        "`echo ran`", "it's", "a b", "a\nb", "\"x\"; echo ran", "*", "", "\\", "[fd00::1]"}) {
    CAPTURE(word);
    CHECK(said_by("printf '<%s>' " + shell_word(word)) == "<" + word + ">");
  }
}

TEST_CASE("commands: a URI with a command in it stays a word of virsh's") {
  const std::string uri = "qemu+ssh://h1/system?socket=$(reboot)";
  for (const auto code : {ReasonCode::half_open, ReasonCode::needs_operator, ReasonCode::runs_twice,
                          ReasonCode::waits_for_nothing, ReasonCode::lost}) {
    const std::string text = commands_for(
        code,
        {.vm = vm_id("a"), .source_uri = uri, .target_uri = uri, .source_run = 7, .target_run = 9});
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

TEST_CASE("commands: what can be tried says how it is given up, too") {
  const Trouble trouble{.vm = vm_id("a"),
                        .source_uri = "test:///s",
                        .target_uri = "test:///t",
                        .source_run = 7,
                        .target_run = 9};
  for (const auto code : {ReasonCode::half_open, ReasonCode::needs_operator})
    CHECK(commands_for(code, trouble)
              .ends_with("--postcopy-resume " + trouble.vm.text() +
                         " test:///t  # if that does not help, it is lost: " +
                         commands_for(ReasonCode::lost, trouble)));
}

// Whoever pastes it may do so an hour later, when the VM runs there again.
TEST_CASE("commands: what is destroyed is only ever a part that a migration left") {
  const Trouble trouble{
      .vm = vm_id("a"), .source_uri = "s", .target_uri = "t", .source_run = 7, .target_run = 7};
  std::string commands = commands_for(ReasonCode::lost, trouble);
  const auto destroys = [&](const std::string& state, int run = 7,
                            const std::string& job = "Job type: None") {
    const std::string virsh = "virsh() { case $3 in domstate) echo '" + state +
                              "';; domjobinfo) echo '" + job + "' >&2;; domid) echo " +
                              std::to_string(run) + ";; *) echo $3 $2;; esac; }; ";
    return said_by(virsh + commands + "; true");
  };
  CHECK(destroys("running (post-copy failed)").starts_with("destroy t\n"));
  // On the target, this state means a later migration.
  CHECK(destroys("paused (post-copy failed)") == "destroy s\n");
  CHECK(destroys("paused (migrating)", 7,
                 "error: migration statistics are available only on the source host") ==
        "destroy t\ndestroy s\n");
  CHECK(destroys("paused (migrating)") == "");  // it was saved while paused, and restored
  CHECK(destroys("paused (starting up)") == "");
  CHECK(std::ranges::count(commands, ';') == 1);  // so each of the two can be pasted alone
  CHECK(destroys("running (migrated)") == "");
  CHECK(destroys("running (booted)") == "");
  CHECK(destroys("shut off (saved)") == "");
  CHECK(destroys("paused (post-copy failed)", 8) == "");  // a later migration broke
  CHECK(destroys("paused (post-copy)") == "");            // it migrates again, and has the same id
  commands = commands_for(ReasonCode::resume_stuck, trouble);
  CHECK(destroys("paused (post-copy)") == "destroy s\n");  // the resume hangs
}

TEST_CASE("commands: of two copies, the paused one is destroyed only while the other one runs") {
  const std::string commands = commands_for(
      ReasonCode::runs_twice,
      {.vm = vm_id("a"), .source_uri = "s", .target_uri = "t", .source_run = 7, .target_run = 9});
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
