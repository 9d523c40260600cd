// Wakes a host by Wake-on-LAN: sends a magic packet to the broadcast address of its subnet.
//
// Nobody acknowledges the packet, and it can get lost, so it is sent kTimes. nemuri cannot know
// whether the network card accepts it (`ethtool CARD`: Wake-on: g). Source: AMD, Magic Packet
// Technology, publication 20213 (1995); power.md.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <optional>

#include "drivers/power/secret.h"
#include "drivers/power/threaded_driver.h"

namespace drivers::power {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

constexpr int kTimes = 4;
constexpr reactor::Duration kApart{100};

// "0a:ff:..." or "0a-ff-...": pairs of digits, each pair but the last followed by one character.
std::optional<std::string> bytes_of(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); i += 3) {
    unsigned byte = 0;
    const char* from = text.data() + i;
    const auto [end, fault] =
        std::from_chars(from, text.data() + std::min(i + 2, text.size()), byte, 16);
    if (fault != std::errc{} || end != from + 2) return {};
    if (i + 2 < text.size() && text[i + 2] != ':' && text[i + 2] != '-') return {};
    out.push_back(static_cast<char>(byte));
  }
  return out.size() * 3 == text.size() + 1 ? std::optional{out} : std::nullopt;
}

/// 6 bytes 0xff, 16 times the MAC, then the SecureOn password, if any.
Result<std::string> packet_of(const WolSettings& settings) {
  constexpr std::size_t kMac = 6, kShortSecureOn = 4;
  const auto mac = bytes_of(settings.mac);
  if (!mac || mac->size() != kMac)
    return Error{Errc::refused, "'" + settings.mac + "' is not a MAC address"};
  std::string out(kMac, '\xff');
  for (int i = 0; i < 16; ++i)
    out += *mac;
  if (settings.secure_on_file.empty()) return out;
  const auto secret = read_secret(settings.secure_on_file);
  if (!secret.ok()) return secret.error();
  const auto password = bytes_of(secret.value());
  if (!password || (password->size() != kMac && password->size() != kShortSecureOn))
    return Error{Errc::refused,
                 "the secret of secure_on_file is not a SecureOn password; expected four or six "
                 "bytes, such as 01:02:03:04:05:06"};
  return out + *password;
}

int broadcast_socket() {
  const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int yes = 1;
  if (fd >= 0) setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &yes, sizeof yes);
  return fd;
}

Error failed(const WolSettings& settings, const char* tried) {
  return {Errc::unreachable, "Wake-on-LAN packet to " + settings.broadcast + " port " +
                                 std::to_string(settings.port) + ": " + tried +
                                 " failed: " + std::strerror(errno) +
                                 "; has this machine an address in that subnet, or a route to it?"};
}

}  // namespace

// Success: at least one packet left this machine.
Result<Unit> wake_by(const WolSettings& settings, const Stop& stop) {
  const auto packet = packet_of(settings);
  if (!packet.ok()) return packet.error();
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(static_cast<std::uint16_t>(settings.port));
  inet_pton(AF_INET, settings.broadcast.c_str(), &to.sin_addr);
  const int socket = broadcast_socket();
  if (socket < 0) return failed(settings, "a socket");
  Result<Unit> outcome = failed(settings, "sending");
  for (int i = 0; i < kTimes && !stop.stop_requested(); ++i) {
    if (sendto(socket, packet.value().data(), packet.value().size(), 0,
               reinterpret_cast<const sockaddr*>(&to), sizeof to) >= 0)
      outcome = Unit{};
    else if (!outcome.ok())
      outcome = failed(settings, "sending");
    if (i + 1 < kTimes) sleep_for(kApart, stop);
  }
  close(socket);
  return outcome;
}

}  // namespace drivers::power
