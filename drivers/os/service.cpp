#include "drivers/os/service.h"

#include <grp.h>
#include <pwd.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <vector>

namespace drivers::os {

void report_ready(reactor::Loop& loop) {
  const bool told = sd_notify(0, "READY=1\nWATCHDOG=1") > 0;
  if (told) loop.after(reactor::Duration{10'000}, [&loop] { report_ready(loop); });
}

void start_again() {
  std::ifstream line{"/proc/self/cmdline"};
  std::vector<std::string> words;
  for (std::string word; std::getline(line, word, '\0');)
    words.push_back(word);
  std::vector<char*> argv(words.size() + 1);
  std::ranges::transform(words, argv.begin(), [](std::string& word) { return word.data(); });
  close_range(3, ~0U, CLOSE_RANGE_CLOEXEC);
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  execv(reinterpret_cast<const char*>(getauxval(AT_EXECFN)), argv.data());
  std::perror("nemuri cannot start again");
  std::_Exit(1);
}

void allow_many_files() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = std::clamp<rlim_t>(65'536, files.rlim_cur, files.rlim_max);
  setrlimit(RLIMIT_NOFILE, &files);
}

reactor::Result<reactor::Unit> become_service_user(const std::string& state_dir) {
  constexpr const char* kName = "nemuri";
  struct stat folder{};
  std::filesystem::path existing = state_dir;
  while (stat(existing.c_str(), &folder) != 0 && existing.has_relative_path())
    existing = existing.parent_path();
  if (geteuid() != 0) return reactor::Unit{};
  const passwd* user = getpwnam(kName);
  if (user == nullptr || user->pw_uid != folder.st_uid) return reactor::Unit{};
  setenv("HOME", user->pw_dir, 1);
  for (const char* of_root : {"SSH_AUTH_SOCK", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME"})
    unsetenv(of_root);
  const gid_t group = user->pw_gid;
  if (initgroups(kName, group) == 0 && setgid(group) == 0 && setuid(folder.st_uid) == 0)
    return reactor::Unit{};
  return reactor::Error{reactor::Errc::refused,
                        std::string{"cannot change to the user nemuri: "} + std::strerror(errno)};
}

}  // namespace drivers::os
