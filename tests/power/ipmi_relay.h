// Helpers for the tests of the IPMI driver.
#pragma once

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <string>

#include "reactor/uv_handle.h"
#include "tests/power/ipmi_sim/sim_bmc.h"
#include "tests/running_loop.h"

/// Stands between a way and its BMC, and counts logins.
class Relay {
 public:
  Relay(RunningLoop& running, std::int64_t bmc) : front_(socket_at(0)), back_(socket_at(0)) {
    to_ = loopback(bmc);
    sockaddr_in address{};
    socklen_t size = sizeof address;
    getsockname(front_, reinterpret_cast<sockaddr*>(&address), &size);
    port = ntohs(address.sin_port);
    front_poll_ = watch(running, front_);
    back_poll_ = watch(running, back_);
  }
  ~Relay() {
    front_poll_.reset();
    back_poll_.reset();
    close(front_);
    close(back_);
  }
  Relay(const Relay&) = delete;
  Relay& operator=(const Relay&) = delete;

  std::int64_t port = 0;
  int logins = 0;               ///< RAKP messages 1, which name the user
  int proofs = 0;               ///< RAKP messages 3 with a hash of the password
  int datagrams = 0;            ///< to the BMC
  bool deaf = false;            ///< nothing gets through
  bool downgrades = false;      ///< the BMC seems to choose cipher suite 0
  bool refuses_suites = false;  ///< the BMC seems to have no cipher suite that was asked for
  bool pleads_full = false;     ///< the BMC refuses each session with "insufficient resources"
  bool hides_cause = false;     ///< the same, but only for a session that it refuses anyway

 private:
  static sockaddr_in loopback(std::int64_t port) {
    sockaddr_in out{};
    out.sin_family = AF_INET;
    out.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    out.sin_port = htons(static_cast<std::uint16_t>(port));
    return out;
  }
  static int socket_at(std::int64_t port) {
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const sockaddr_in address = loopback(port);
    REQUIRE(bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
    return fd;
  }
  reactor::Owned<uv_poll_t> watch(RunningLoop& running, int fd) {
    auto* poll = new uv_poll_t{};
    uv_poll_init(running.loop.uv(), poll, fd);
    poll->data = this;
    uv_poll_start(poll, UV_READABLE, [](uv_poll_t* ready, int, int) {
      if (ready->data != nullptr) static_cast<Relay*>(ready->data)->pass();
    });
    return reactor::Owned<uv_poll_t>{poll};
  }
  void pass() {
    constexpr unsigned char kRmcpPlus = 0x06, kOpenSessionResponse = 0x11, kRakp1 = 0x12;
    constexpr unsigned char kRakp3 = 0x14;
    constexpr ssize_t kRakp3WithoutHash = 24;  // IPMI 2.0 table 13-13, with the headers
    std::array<unsigned char, 2'048> room{};
    socklen_t size = sizeof from_;
    for (ssize_t n = 0; (n = recvfrom(front_, room.data(), room.size(), 0,
                                      reinterpret_cast<sockaddr*>(&from_), &size)) > 0;) {
      ++datagrams;
      if (n > 5 && room[4] == kRmcpPlus && (room[5] & 0x3fU) == kRakp1) ++logins;
      if (n > kRakp3WithoutHash && room[4] == kRmcpPlus && (room[5] & 0x3fU) == kRakp3) ++proofs;
      if (!deaf) send_to(back_, room.data(), n, to_);
    }
    for (ssize_t n = 0; (n = recv(back_, room.data(), room.size(), 0)) > 0;) {
      if (downgrades && room[4] == kRmcpPlus && room[5] == kOpenSessionResponse)
        room[32] = room[40] = room[48] = 0;  // the three algorithms; IPMI 2.0 table 13-10
      if (refuses_suites && room[4] == kRmcpPlus && room[5] == kOpenSessionResponse)
        room[17] = 0x11;  // the status "no cipher suite match"; IPMI 2.0 table 13-15
      if (room[4] == kRmcpPlus && room[5] == kOpenSessionResponse &&
          (pleads_full || (hides_cause && room[17] != 0)))
        room[17] = 0x01;
      if (!deaf) send_to(front_, room.data(), n, from_);
    }
  }
  static void send_to(int fd, const void* data, ssize_t size, const sockaddr_in& to) {
    static_cast<void>(sendto(fd, data, static_cast<std::size_t>(size), 0,
                             reinterpret_cast<const sockaddr*>(&to), sizeof to));
  }

  int front_, back_;
  sockaddr_in to_{}, from_{};
  reactor::Owned<uv_poll_t> front_poll_, back_poll_;
};

inline drivers::IpmiSettings through(const Relay& relay, drivers::IpmiSettings settings) {
  settings.port = relay.port;
  return settings;
}

inline std::string private_file(const TempFolder& folder, const std::string& text) {
  const std::string path = folder.path / "password";
  std::ofstream{path} << text;
  REQUIRE(chmod(path.c_str(), 0600) == 0);
  return path;
}

/// By one request, which is repeated if this machine stands still before the answer is read.
inline bool was_only_woken(const SimBmc& bmc) {
  const std::string log = bmc.log(), wake = "set power 1\n";
  std::size_t at = 0;
  while (log.compare(at, wake.size(), wake) == 0)
    at += wake.size();
  return at > 0 && at == log.size();
}
