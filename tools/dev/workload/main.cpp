// The only program of a lab guest, so it runs as process 1. It takes commands on the second serial
// port, one per line:
//   load PERCENT MIB_PER_S [MIB] | read MIB HOT_MIB | stat | verify | ping WORD | off
// The kernel's command line sets SEED. For a disk and a network card: ADDRESS, PEER and IO_RATE.
#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "tools/dev/workload/devices.h"
#include "tools/dev/workload/workload.h"

namespace {

constexpr int kFirstPages = 1024;  // so that a guest that never had a load can be verified too
constexpr std::uint16_t kPeerPort = 7000;
constexpr double kPeerTimeoutS = 15;

void mount_at(const char* where, const char* type) {
  if (mount(type, where, type, 0, nullptr) != 0) std::perror(where);
}

// In the order of their names, because some modules need others.
void load_modules(const char* folder) {
  for (const std::filesystem::path& path :
       std::set<std::filesystem::path>(std::filesystem::directory_iterator(folder), {})) {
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
  struct sysinfo info{};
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

// Reads one command, without its newline. Empty: no command has arrived.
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

const char* setting(const char* name, const char* otherwise) {
  const char* value = std::getenv(name);
  return value ? value : otherwise;
}

sockaddr_in address_of(const char* text, std::uint16_t port) {
  return {AF_INET, htons(port), {inet_addr(text)}, {}};
}

// Returns false if the guest has no network card.
bool start_network(const sockaddr_in& address) {
  const int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ifreq request{};
  std::strcpy(request.ifr_name, "eth0");
  std::memcpy(&request.ifr_addr, &address, sizeof address);
  const bool has_address = ioctl(control, SIOCSIFADDR, &request) == 0;
  request.ifr_flags = IFF_UP;
  const bool is_up = has_address && ioctl(control, SIOCSIFFLAGS, &request) == 0;
  close(control);
  return is_up;
}

// Each device has its own thread, so that a slow disk causes no gap in the TCP connection.
template <class Device>
void keep_using(Device& device) {
  const auto pause_us = static_cast<useconds_t>(1e6 / std::atof(setting("IO_RATE", "1")));
  std::thread([&device, pause_us] {
    for (;; usleep(pause_us))
      device.step();
  }).detach();
}

// Reads the second disk into the file cache. It stays open, or Linux would drop that cache.
std::string fill_cache() {
  static const int kDisk = open("/dev/vdb", O_RDONLY | O_CLOEXEC);
  std::vector<char> block(1 << 20);
  off_t mib = 0;
  while (pread(kDisk, block.data(), block.size(), mib << 20) > 0)
    ++mib;
  return mib > 0 ? "ok read_mib=" + std::to_string(mib) : "err cannot read /dev/vdb";
}

class Devices {
 public:
  void start(const char* address) {
    load_modules("/modules/io");
    const int file = open("/dev/vda", O_RDWR | O_DIRECT | O_DSYNC | O_CLOEXEC);
    if (file >= 0)
      keep_using(disk_.emplace(file, static_cast<std::uint64_t>(std::time(nullptr)) * 1'000'000));
    if (start_network(address_of(address, 0)))
      keep_using(connection_.emplace(address_of(setting("PEER", ""), kPeerPort)));
  }

  // Returns the words that the devices add to the reply.
  std::string answer(const std::string& order) {
    if (order == "stat") return stat();
    if (order != "verify") return "";
    if (disk_) disk_->verify();
    if (!connection_) return stat();
    const bool is_up = connection_->verify(kPeerTimeoutS);
    return stat() + (is_up ? " tcp=up" : " tcp=down");
  }

 private:
  std::string stat() const {
    return (disk_ ? disk_->stat() : "") + (connection_ ? connection_->stat() : "");
  }

  std::optional<workload::Disk> disk_;
  std::optional<workload::Connection> connection_;
};

}  // namespace

int main() {
  if (getpid() != 1) {
    std::puts("workload runs only as process 1 of a guest");
    return 1;
  }
  mount_at("/proc", "proc");
  mount_at("/dev", "devtmpfs");
  load_modules("/modules/base");
  quiet_kernel();
  const int port = open_port();
  Devices devices;
  if (const char* address = std::getenv("ADDRESS")) devices.start(address);
  workload::Memory memory(free_pages() / 100 * 85);
  for (int i = 0; i < kFirstPages; ++i)
    memory.write_next(kFirstPages);
  workload::Worker worker(memory, std::strtoul(setting("SEED", "1"), nullptr, 10));
  std::printf("workload: ready up=%.2f memory_mib=%zu\n", workload::now_s(),
              memory.pages().size_bytes() >> 20);
  std::fflush(stdout);
  while (true) {
    const std::string order = read_order(port);
    if (order == "off") power_off(port);
    if (order == "cache") {
      reply(port, fill_cache());
    } else if (!order.empty()) {
      reply(port, worker.answer(order, workload::now_s()) + devices.answer(order));
    } else if (!worker.work(workload::now_s())) {
      worker.sleep(port);
    }
  }
}
