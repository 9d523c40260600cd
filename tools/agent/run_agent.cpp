#include <malloc.h>

#include <csignal>
#include <cstdlib>

#include "drivers/os/log.h"
#include "drivers/os/service.h"
#include "tools/agent/agent.h"
#include "tools/agent/controllers.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

// By default, glibc keeps a heap for each thread. The agent has few threads that are mostly idle,
// so it uses one heap for all and returns free memory early.
void use_little_memory() {
  mallopt(M_ARENA_MAX, 1);
  mallopt(M_MMAP_THRESHOLD, 128 * 1024);
  mallopt(M_TRIM_THRESHOLD, 128 * 1024);
}

}  // namespace

int run_agent(const AgentSettings& settings) {
  use_little_memory();
  drivers::os::allow_many_files();  // one for each vCPU
  const auto endpoint = known_controllers(settings);
  const actors::BootId boot{first_word(settings.boot_id_file)};
  if (!endpoint.ok() || boot.text.empty()) {
    drivers::log::error("{}", endpoint.ok()
                                  ? "reading " + settings.boot_id_file + ": not there, or empty"
                                  : endpoint.error().detail);
    return 1;
  }
  wait_for_pending_sleep(settings);
  reactor::Loop loop;
  Agent agent{loop, settings, endpoint.value(), boot};
  for (const int signum : {SIGTERM, SIGINT})
    loop.on_signal(signum, [&] { agent.end([&] { loop.stop(); }); });
  drivers::log::info("agent of host {} in pool {}, boot {}", settings.host.text, settings.pool,
                     boot.text);
  drivers::os::report_ready(loop);
  loop.run();
  // A thread that waits for libvirt or for the host to sleep cannot be stopped, and the destructors
  // would wait for it. So exit without them; end() has written what it could.
  std::_Exit(0);
}

}  // namespace tools::agent
