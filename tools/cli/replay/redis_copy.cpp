#include "tools/cli/replay/redis_copy.h"

#include <grp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "drivers/redis/access.h"
#include "drivers/redis/server.h"

namespace tools::cli {

using reactor::Errc;
using reactor::Error;

namespace {

// $1 is the program, $2 the folder of the data. The first line of the output is "ready SOCKET", or
// an error. The script ends with its input.
constexpr const char* kCopyScript = R"(server=
export LC_ALL=C # Redis exits if the locale is missing
folder=$(mktemp -d --tmpdir nemuri-replay-XXXXXX) && cd "$folder" || exit
trap '[ -z "$server" ] || kill -KILL $server; wait; rm -rf "$PWD"' EXIT
trap exit PIPE TERM
cp -r "$2" appendonlydir && : >log || exit
"$1" --port 0 --unixsocket redis.sock --appendonly yes --auto-aof-rewrite-percentage 0 --save '' \
  >log 2>&1 </dev/null &
server=$!
until grep -qi 'ready to accept' log; do
  kill -0 $server 2>/dev/null || { server=; tail -n 1 log; exit; }
  sleep 0.05
done
rm -r appendonlydir
echo "ready $PWD/redis.sock"
read -r _)";
constexpr std::string_view kCopyIsReady = "ready ";

// Redis runs the commands in its data files. So root must not load the files of another user.
bool become_owner(const struct stat& folder) {
  if (geteuid() != 0 || folder.st_uid == 0) return true;
  return setgroups(0, nullptr) == 0 && setgid(folder.st_gid) == 0 && setuid(folder.st_uid) == 0;
}

// Runs in the child. It has its own session, so that Ctrl-C does not stop it from cleaning up.
[[noreturn]] void run_copy_script(int line, const struct stat& folder, const std::string& state_dir,
                                  const std::string& data) {
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    dup2(line, standard);
  const std::string program = drivers::redis::server_program(state_dir);
  if (setsid() >= 0 && chdir("/") == 0 && become_owner(folder))
    execl("/bin/sh", "sh", "-c", kCopyScript, "sh", program.c_str(), data.c_str(), nullptr);
  dprintf(STDERR_FILENO, "%s\n", std::strerror(errno));
  _exit(1);
}

std::string first_line_from(int descriptor) {
  std::string out;
  for (char next = 0; read(descriptor, &next, 1) == 1 && next != '\n';)
    out += next;
  return out;
}

Error no_copy(const std::string& data, const std::string& why) {
  return {Errc::refused,
          "Redis does not run, and nemuri cannot load a copy of " + data + ": " + why};
}

}  // namespace

reactor::Result<std::unique_ptr<RedisCopy>> RedisCopy::start(const std::string& state_dir) {
  const std::string data = std::filesystem::absolute(state_dir) / "redis/appendonlydir";
  struct stat folder{};
  if (stat(state_dir.c_str(), &folder) != 0 || access(data.c_str(), F_OK) != 0)
    return Error{Errc::refused, state_dir +
                                    " has no data of Redis, as if no controller has run there; "
                                    "name another pool with --config"};
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return no_copy(data, std::strerror(errno));
  reactor::Fd ours{ends[0]}, theirs{ends[1]};
  const pid_t script = fork();
  if (script < 0) return no_copy(data, std::strerror(errno));
  if (script == 0) run_copy_script(theirs.get(), folder, state_dir, data);
  theirs = reactor::Fd{};
  std::unique_ptr<RedisCopy> copy{new RedisCopy{script, std::move(ours)}};
  const std::string said = first_line_from(copy->line_.get());
  if (!said.starts_with(kCopyIsReady)) return no_copy(data, said);
  copy->socket_ = said.substr(kCopyIsReady.size());
  return copy;
}

RedisCopy::~RedisCopy() {
  line_ = reactor::Fd{};
  waitpid(script_, nullptr, 0);
}

}  // namespace tools::cli
