#include "drivers/redis/server.h"

#include "tests/redis/server_bench.h"

using namespace redis_tests;

namespace {

bool alive(pid_t pid) {
  return std::filesystem::exists("/proc/" + std::to_string(pid) + "/cwd");
}

// A run of nemuri that is killed: a process of its own, SIGKILLed once its server runs.
pid_t server_of_a_killed_run(const ServerSettings& settings) {
  int pipe_fds[2];
  REQUIRE(pipe(pipe_fds) == 0);
  const pid_t run = fork();
  if (run == 0) {
    Loop loop;
    Server server{loop, settings};
    server.start([&](const Result<Endpoint>& endpoint) {
      const pid_t pid = endpoint.ok() ? server.pid() : -1;
      if (write(pipe_fds[1], &pid, sizeof(pid)) < 0) _exit(1);
    });
    loop.run();
    _exit(0);
  }
  pid_t pid = 0;
  CHECK(read(pipe_fds[0], &pid, sizeof(pid)) == sizeof(pid));
  ::kill(run, SIGKILL);
  waitpid(run, nullptr, 0);
  close(pipe_fds[0]);
  close(pipe_fds[1]);
  return pid;
}

// While the disk is slow Redis answers before it writes.
bool has_written_all(Loop& loop, Connection& connection) {
  return run_until(loop, [&] {
    const auto state = ask(loop, connection, {"INFO", "persistence"});
    return state.ok() && state.value().text.contains("aof_buffer_length:0");
  });
}

}  // namespace

TEST_CASE("own server: started: takes commands of the controller, keeps them over a stop") {
  const State state;
  Loop loop;
  Server server{loop, state.settings()};
  const Endpoint endpoint = started(loop, server).value();
  {
    Connection connection{loop, endpoint, {}, 1};
    CHECK(ask(loop, connection, {"SET", Keys{"p"}.epoch(), "4"}).ok());
    CHECK(ask(loop, connection, {"SET", "other", "4"}).error().detail.starts_with("NOPERM"));
    CHECK(ask(loop, connection, {"CONFIG", "GET", "maxmemory-policy"}).value().items[1].text ==
          "noeviction");
  }
  const pid_t pid = server.pid();
  stopped(loop, server);
  CHECK_FALSE(alive(pid));
  Server again{loop, state.settings()};
  REQUIRE(started(loop, again).ok());
  CHECK_FALSE(again.adopted());
  {
    Connection connection{loop, endpoint, {}, 1};
    CHECK(ask(loop, connection, {"GET", Keys{"p"}.epoch()}).value().text == "4");
  }
  stopped(loop, again);
}

TEST_CASE("own server: our run is killed: the next one adopts the server, with its own settings") {
  const State state;
  const pid_t pid = server_of_a_killed_run(state.settings());
  REQUIRE(pid > 0);
  CHECK(alive(pid));
  Loop loop;
  ServerSettings settings = state.settings();
  settings.pool = "renamed";
  Server server{loop, settings};
  REQUIRE(started(loop, server).ok());
  CHECK(server.adopted());
  CHECK(server.pid() == pid);
  Connection connection{loop, state.controller(), {}, 1};
  CHECK(ask(loop, connection, hset(Keys{"renamed"}, "h9")).ok());

  ::kill(pid, SIGKILL);  // an adopted one is started again too
  REQUIRE(run_until(loop, [&] { return server.pid() != 0 && server.pid() != pid; }));
  CHECK(ask(loop, connection, {"PING"}).ok());
  CHECK_FALSE(server.adopted());
  stopped(loop, server);
}

TEST_CASE("own server: without redis-server, valkey-server is started and adopted") {
  const State state;
  const TempFolder programs;
  const std::string link = "ln -s \"$(command -v valkey-server || command -v redis-server)\" " +
                           programs.file("valkey-server");
  REQUIRE(std::system(link.c_str()) == 0);
  const std::string path = std::getenv("PATH");
  setenv("PATH", programs.path.c_str(), 1);
  const pid_t pid = server_of_a_killed_run(state.settings());
  setenv("PATH", path.c_str(), 1);
  REQUIRE(pid > 0);
  Loop loop;
  Server server{loop, state.settings()};
  REQUIRE(started(loop, server).ok());
  CHECK(server.pid() == pid);
  stopped(loop, server);
}

TEST_CASE("own server: our locale is missing: the server gets one that exists") {
  const State state;
  Loop loop;
  const TempFolder programs;
  ServerSettings settings = state.settings();
  settings.program = programs.file("redis-server");
  // Redis 7.0 ignores a missing locale, but later releases exit.
  std::ofstream{settings.program} << "#!/bin/sh\n[ -z \"$(locale 2>&1 >/dev/null)\" ] && exec "
                                  << server_program() << " \"$@\"\n";
  std::filesystem::permissions(settings.program, std::filesystem::perms::owner_all);
  Server strict{loop, settings};
  setenv("LC_ALL", "xx_XX.UTF-8", 1);
  const auto endpoint = started(loop, strict);
  unsetenv("LC_ALL");
  REQUIRE(endpoint.ok());
  stopped(loop, strict);
}

TEST_CASE("own server: Redis and Valkey are both installed: the one that wrote the data runs") {
  const State state;
  const TempFolder programs;
  for (const char* name : {"redis-server", "valkey-server"})
    std::filesystem::create_symlink("/bin/true", programs.file(name));
  const std::string data = state.path() + "/redis/appendonlydir";
  std::filesystem::create_directories(data);
  const auto program_for = [&](const std::string& header) {
    std::ofstream{data + "/appendonly.aof.3.base.rdb"} << header;
    const std::string path = std::getenv("PATH");
    setenv("PATH", programs.path.c_str(), 1);
    std::string program = server_program(state.path());
    setenv("PATH", path.c_str(), 1);
    return program;
  };
  CHECK(program_for("REDIS0012\xfa\tredis-ver") == "redis-server");
  CHECK(program_for("REDIS0011\xfa\nvalkey-ver") == "valkey-server");
  CHECK(program_for("VALKEY080\xfa\nvalkey-ver") == "valkey-server");
  std::filesystem::remove(programs.file("valkey-server"));
  CHECK(program_for("REDIS0011\xfa\nvalkey-ver") == "redis-server");
}

TEST_CASE("own server: the one left over hangs: ended, a new one started") {
  const State state;
  const pid_t pid = server_of_a_killed_run(state.settings());
  ::kill(pid, SIGSTOP);
  Loop loop;
  Server server{loop, state.settings()};
  REQUIRE(started(loop, server).ok());
  CHECK(server.pid() != pid);
  CHECK_FALSE(alive(pid));
  stopped(loop, server);
}

TEST_CASE("own server: a stale pid of another process: left alone") {
  const State state;
  Loop loop;
  {
    Server server{loop, state.settings()};
    REQUIRE(started(loop, server).ok());
    stopped(loop, server);
  }
  std::ofstream{state.path() + "/redis/redis.pid"} << getpid() << "\n";
  Server server{loop, state.settings()};
  REQUIRE(started(loop, server).ok());
  CHECK_FALSE(server.adopted());
  stopped(loop, server);
}

// Redis reads these back as one transaction, and asks for the rights of its default user.
TEST_CASE("own server: killed, started again: what one script wrote in two commands is there") {
  const State state;
  const Keys keys{"p"};
  Loop loop;
  Server server{loop, state.settings()};
  Connection connection{loop, started(loop, server).value(), {}, 1};
  constexpr const char* kTwo = "redis.call('SET', KEYS[1], 'a') redis.call('SET', KEYS[2], 'b')";
  CHECK(ask(loop, connection, {"EVAL", kTwo, "2", keys.epoch(), keys.lease()}).ok());
  REQUIRE(has_written_all(loop, connection));
  const pid_t pid = server.pid();
  ::kill(pid, SIGKILL);
  REQUIRE(run_until(loop, [&] { return server.pid() != 0 && server.pid() != pid; }));
  CHECK(ask(loop, connection, {"GET", keys.epoch()}).value().text == "a");
  CHECK(ask(loop, connection, {"GET", keys.lease()}).value().text == "b");
  stopped(loop, server);
}

TEST_CASE("own server: killed while we run: started again, data and agents are back") {
  const State state;
  Loop loop;
  Server server{loop, state.settings()};
  const Endpoint endpoint = started(loop, server).value();
  Connection connection{loop, endpoint, {}, 1};
  const auto proxy = state.proxy(endpoint);
  Connection agent{loop, state.agent("h1", *proxy), {}, 1};
  REQUIRE(run_until(loop, [&] { return agent.up(); }));
  REQUIRE(ask(loop, connection, {"XADD", Keys{"p"}.stats(kHost), "*", "a", "b"}).ok());
  for (int i = 0; i < 3; ++i) {
    CHECK(ask(loop, connection, {"INCR", Keys{"p"}.epoch()}).value().integer == i + 1);
    REQUIRE(has_written_all(loop, connection));
    const pid_t pid = server.pid();
    ::kill(pid, SIGKILL);
    REQUIRE(run_until(loop, [&] { return server.pid() != 0 && server.pid() != pid; }));
    CHECK(run_until(loop, [&] { return connection.up() && agent.up(); }));
  }
  CHECK(ask(loop, connection, {"XLEN", Keys{"p"}.stats(kHost)}).value().integer == 1);
  stopped(loop, server);
}

TEST_CASE("own server: what can't run says why") {
  const State state, open_folder;
  Loop loop;
  ServerSettings settings = state.settings();
  settings.program = "/nonexistent/redis-server";
  Server missing{loop, settings};
  CHECK(started(loop, missing).error().detail.contains("no such file"));

  std::filesystem::create_directory(open_folder.path());
  chmod(open_folder.path().c_str(), 0755);
  Server readable{loop, open_folder.settings()};
  CHECK(started(loop, readable).error().detail.contains("chmod 700"));
}
