// Loopback is a network with a broadcast address too: what arrives there is what was sent. Whether
// others take it for a magic packet: wol_test.py.
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

#include "drivers/power/threaded_driver.h"
#include "tests/power/answers.h"
#include "tests/power/double.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using reactor::Errc;
using reactor::Result;
using reactor::Unit;

namespace {

using WolDriver = ThreadedDriver<drivers::WolSettings>;

const std::string kMac = "52:54:00:00:00:0a";
const std::string kPacket = [] {
  std::string out(6, '\xff');
  for (int i = 0; i < 16; ++i)
    out += std::string{"\x52\x54\0\0\0\x0a", 6};
  return out;
}();

/// Takes what is sent to a port of its own.
class Receiver {
 public:
  Receiver() : fd_(socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    socklen_t size = sizeof address;
    REQUIRE(bind(fd_, reinterpret_cast<sockaddr*>(&address), size) == 0);
    getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size);
    port = ntohs(address.sin_port);
  }
  ~Receiver() { close(fd_); }
  Receiver(const Receiver&) = delete;
  Receiver& operator=(const Receiver&) = delete;

  std::vector<std::string> taken() const {
    std::vector<std::string> out;
    std::array<char, 2000> room{};
    for (ssize_t size = 0; (size = recv(fd_, room.data(), room.size(), 0)) >= 0;)
      out.emplace_back(room.data(), static_cast<std::size_t>(size));
    return out;
  }

  std::int64_t port = 0;

 private:
  int fd_;
};

drivers::WolSettings to(const Receiver& receiver) {
  return {.mac = kMac, .broadcast = "127.255.255.255", .port = receiver.port, .secure_on_file = {}};
}

Result<Unit> wake(const drivers::WolSettings& settings) {
  RunningLoop running;
  WolDriver driver{running.loop, settings};
  return answer_of<Unit>(running, [&](auto done) { driver.wake(done); });
}

}  // namespace

TEST_CASE("wol: four times to a broadcast address: six times 0xff, sixteen times the MAC") {
  for (const char* mac : {"52:54:00:00:00:0a", "52-54-00-00-00-0A"}) {
    const Receiver receiver;
    drivers::WolSettings settings = to(receiver);
    settings.mac = mac;
    CHECK(wake(settings).ok());
    CHECK(receiver.taken() == std::vector<std::string>(4, kPacket));
  }
}

TEST_CASE("wol: what is no MAC: refused") {
  const Receiver receiver;
  drivers::WolSettings settings = to(receiver);
  for (const char* mac : {"", "52", "52:54:00:00:00", "52:54:00:00:00:0a:", "52:54:00:00:00:0g",
                          "52.54.00.00.00.0a", "52:54:00:00:00:0", "5 :54:00:00:00:0a"}) {
    settings.mac = mac;
    CHECK(wake(settings).error().code == Errc::refused);
  }
  CHECK(receiver.taken().empty());
}

TEST_CASE("wol: SecureOn: from its file, anew at each wake; what is no password is not told") {
  const SecretFile secret;
  const Receiver receiver;
  drivers::WolSettings settings = to(receiver);
  settings.secure_on_file = "/nowhere/secure_on";
  CHECK(wake(settings).error().code == Errc::refused);
  settings.secure_on_file = secret.write("");
  RunningLoop running;
  WolDriver driver{running.loop, settings};
  const auto wake_with = [&](const std::string& password) {
    secret.write(password);
    return answer_of<Unit>(running, [&](auto done) { driver.wake(done); });
  };
  for (const char* password : {"hunter2", "0a:0b:0c", "0a:0b:0c:0d:0e", "0a0b0c0d"}) {
    const auto result = wake_with(password);
    CHECK(result.error().code == Errc::refused);
    CHECK(!result.error().detail.contains(password));
  }
  CHECK(receiver.taken().empty());
  CHECK(wake_with("01:02:03:04:05:06").ok());
  CHECK(receiver.taken() == std::vector<std::string>(4, kPacket + "\x01\x02\x03\x04\x05\x06"));
  CHECK(wake_with("0a:0b:0c:0d").ok());
  CHECK(receiver.taken() == std::vector<std::string>(4, kPacket + "\x0a\x0b\x0c\x0d"));
}

TEST_CASE("wol: the packet cannot leave: unreachable, and said why") {
  const Receiver receiver;
  drivers::WolSettings settings = to(receiver);
  settings.port = 0;  // which the kernel refuses, whatever routes there are
  const auto result = wake(settings);
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::unreachable);
  CHECK(result.error().detail.find(
            "Wake-on-LAN packet to 127.255.255.255 port 0: sending failed") == 0);
}

TEST_CASE("wol: it goes between two packets: nobody is told, nothing more is sent") {
  const Receiver receiver;
  RunningLoop running;
  bool told = false;
  {
    WolDriver driver{running.loop, to(receiver)};
    driver.wake([&](const Result<Unit>&) { told = true; });
    REQUIRE(running.until([&] { return !receiver.taken().empty(); }));
  }
  static_cast<void>(receiver.taken());  // more, if this machine was busy
  running.run_for(300ms);
  CHECK_FALSE(told);
  CHECK(receiver.taken().empty());
}
