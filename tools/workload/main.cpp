// The only program of a lab guest, so it runs as process 1. It takes orders on the second serial
// port, one per line: load PERCENT MIB_PER_S [MIB] | stat | verify | ping WORD | off
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>

#include "tools/workload/workload.h"

namespace {

constexpr int kFirstPages = 1024;  // so that a guest that never had a load can be verified too

void mount_at(const char* where, const char* type) {
  if (mount(type, where, type, 0, nullptr) != 0) std::perror(where);
}

// In the order of their names, because some modules need others.
void load_modules() {
  for (const std::filesystem::path& path :
       std::set<std::filesystem::path>(std::filesystem::directory_iterator("/modules"), {})) {
    const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (syscall(SYS_finit_module, file, "", 0) != 0) std::perror(path.c_str());
    close(file);
  }
}

// Without KVM, each wake-up of the kernel costs the host much time.
void quiet_kernel() {
  std::ofstream("/proc/sys/vm/stat_interval") << 3600;
  std::ofstream("/proc/sys/vm/dirty_writeback_centisecs") << 0;
}

std::size_t free_pages() {
  struct sysinfo info {};
  sysinfo(&info);
  return info.freeram * info.mem_unit / sizeof(workload::Page);
}

// The terminal driver of the kernel puts the lines together.
int open_port() {
  const int port = open("/dev/ttyS1", O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
  termios settings{};
  if (tcgetattr(port, &settings) != 0) std::perror("/dev/ttyS1");
  settings.c_iflag = ICRNL | IGNBRK;
  settings.c_oflag = 0;
  settings.c_lflag = ICANON;
  settings.c_cflag |= CLOCAL | CREAD;
  cfsetspeed(&settings, B115200);
  tcsetattr(port, TCSANOW, &settings);
  return port;
}

// Reads one order, without its newline. Empty: no order has arrived.
std::string read_order(int port) {
  std::array<char, 256> line;
  const ssize_t size = read(port, line.data(), line.size());
  return size > 0 ? std::string(line.data(), static_cast<std::size_t>(size - 1)) : "";
}

void reply(int port, const std::string& text) {
  if (write(port, (text + "\n").data(), text.size() + 1) < 0) std::perror("reply");
}

[[noreturn]] void power_off(int port) {
  reply(port, "ok off");
  tcdrain(port);
  while (true)
    reboot(RB_POWER_OFF);
}

}  // namespace

int main() {
  if (getpid() != 1) {
    std::puts("workload runs only as process 1 of a guest");
    return 1;
  }
  mount_at("/proc", "proc");
  mount_at("/dev", "devtmpfs");
  load_modules();
  quiet_kernel();
  const int port = open_port();
  workload::Memory memory(free_pages() / 100 * 85);
  for (int i = 0; i < kFirstPages; ++i)
    memory.write_next(kFirstPages);
  const char* seed = std::getenv("SEED");
  workload::Worker worker(memory, std::strtoul(seed ? seed : "1", nullptr, 10));
  std::printf("workload: ready up=%.2f memory_mib=%zu\n", workload::now_s(),
              memory.pages().size_bytes() >> 20);
  std::fflush(stdout);
  while (true) {
    const std::string order = read_order(port);
    if (order == "off") power_off(port);
    if (!order.empty()) {
      reply(port, worker.answer(order, workload::now_s()));
    } else if (!worker.work(workload::now_s())) {
      worker.sleep(port);
    }
  }
}
