#include "drivers/config/text_rules.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <string_view>

#include "actors/base/text.h"
#include "drivers/settings.h"
#include "reactor/resolver.h"

namespace drivers::config {

namespace {

constexpr std::size_t kMaxNameBytes = 64;
// Linux allows 107 bytes. The path of the command socket is this path plus kCommandSocketEnd.
constexpr std::size_t kMaxSocketPathBytes = 107 - std::string_view{kCommandSocketEnd}.size();
constexpr std::string_view kDefaultSocket = "/nemuri.sock";

bool plain(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '_' || c == '-';
}

bool is_address(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  return colon != text.npos && colon > 0 && is_port(text.substr(colon + 1));
}

bool are_addresses(std::string_view text) {
  const std::size_t comma = text.find(',');
  return is_address(text.substr(0, comma)) && text.find_first_of("/* ") == text.npos &&
         (comma == text.npos || are_addresses(text.substr(comma + 1)));
}

}  // namespace

bool is_port(std::string_view text) {
  return actors::to_number(text, 1, 65'535).has_value();
}

TextFault bad_name(const std::string& text) {
  if (text.empty()) return "is empty; expected a name";
  if (text.size() <= kMaxNameBytes && std::ranges::all_of(text, plain)) return {};
  return "'" + text.substr(0, kMaxNameBytes) +
         "' is not a valid name; allowed: up to 64 of the characters a-z A-Z 0-9 . _ -";
}

std::string unique_name(std::string text, std::set<std::string>& taken) {
  constexpr std::size_t kNumberBytes = 8;
  if (text.empty()) text = "unnamed";
  text.resize(std::min(text.size(), kMaxNameBytes));
  std::ranges::replace_if(text, std::not_fn(plain), '_');
  std::string out = text;
  for (int number = 2; !taken.insert(out).second; ++number)
    out = text.substr(0, kMaxNameBytes - kNumberBytes) + '-' + std::to_string(number);
  return out;
}

TextFault bad_group(const std::string& text) {
  return text.empty() ? TextFault{} : bad_name(text);
}

TextFault bad_path(const std::string& text) {
  if (text.empty() || text.front() == '/') return {};
  return "'" + text + "' is not an absolute path; begin it with /";
}

TextFault bad_socket_path(const std::string& text) {
  if (text.size() > kMaxSocketPathBytes)
    return "the path has " + std::to_string(text.size()) +
           " bytes; allowed: " + std::to_string(kMaxSocketPathBytes);
  return bad_path(text);
}

TextFault bad_absolute_path(const std::string& text) {
  if (text.empty()) return "is empty; expected an absolute path";
  if (auto fault = bad_path(text)) return fault;
  if (bad_socket_path(text + std::string{kDefaultSocket}))
    return "the path is too long: nemuri creates sockets below it, and their paths may have " +
           std::to_string(kMaxSocketPathBytes) + " bytes";
  return {};
}

TextFault bad_redis_url(const std::string& text) {
  const std::string_view url = text;
  if (url.contains('@'))
    return "contains a user or a secret; use redis.user and redis.password_file";
  if (url.empty() || (url.starts_with("unix:/") && url.size() > 6)) return {};
  for (const std::string_view scheme : {"tcp://", "rediss://"})
    if (url.starts_with(scheme) && are_addresses(url.substr(scheme.size()))) return {};
  const std::size_t master = url.rfind('/') + 1;
  for (const std::string_view scheme : {"sentinel://", "sentinel+tcp://", "sentinel+rediss://"})
    if (url.starts_with(scheme) && master > scheme.size() && !bad_name(text.substr(master)) &&
        are_addresses(url.substr(scheme.size(), master - scheme.size() - 1)))
      return {};
  return "'" + text +
         "' is not a Redis address; expected rediss://HOST:PORT, tcp://HOST:PORT, "
         "sentinel://HOST:PORT,HOST:PORT,HOST:PORT/MASTER or unix:/PATH";
}

TextFault bad_listen_addresses(const std::string& text) {
  if (text.empty() || are_addresses(text)) return {};
  return "'" + text +
         "' is not an address to listen on; expected HOST:PORT, such as 10.0.0.1:7379, or several "
         "with commas and no spaces";
}

TextFault bad_listen_address(const std::string& text) {
  if (text.empty() || (is_address(text) && text.find_first_of("/*") == text.npos)) return {};
  return "'" + text + "' is not an address to listen on; expected HOST:PORT, such as 10.0.0.1:7379";
}

TextFault bad_network(const std::string& text) {
  const std::size_t slash = text.find('/');
  const std::string address = text.substr(0, slash);
  const std::int64_t bits = reactor::is_ipv4(address) ? 32 : 128;
  if (reactor::is_address(address) &&
      (slash == text.npos || actors::to_number(text.substr(slash + 1), 0, bits)))
    return std::nullopt;
  return actors::in_quotes(text) +
         " is not an IP address; expected one such as 10.0.0.7 or 10.0.0.0/24";
}

TextFault bad_price(const std::string& text) {
  double price = 0;
  const auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), price);
  const std::string_view currency{end, text.data() + text.size()};
  const bool good = fault == std::errc{} && price >= 0 && currency.size() > 1 && currency[0] == ' ';
  if (text.empty() || good) return {};
  return "'" + text + "' is not a price; expected one such as '0.30 EUR'";
}

TextFault bad_libvirt_uri(const std::string& text) {
  if (text.empty() || text.contains("://")) return {};
  return "'" + text + "' is not a libvirt URI; expected one such as qemu+tls://host1/system";
}

TextFault bad_uri_pattern(const std::string& text) {
  const auto start = text.find("://"), place = text.find("ADDRESS");
  if (start != text.npos && place != text.npos && start < place) return {};
  return "'" + text + "' is not a libvirt URI with ADDRESS in it; expected one such as " +
         "qemu+tls://ADDRESS/system";
}

TextFault bad_command(const std::vector<std::string>& argv) {
  if (argv.empty() || argv.front().empty())
    return "names no program; expected an argument list, such as [/usr/sbin/etherwake, MAC]";
  const bool ipmitool = argv.front().ends_with("ipmitool");
  for (const std::string& word : argv)
    if (word == "--password" || word.starts_with("--password=") || (ipmitool && word == "-P"))
      return "contains a secret, which every user of this machine could see in the process list; "
             "let the command read it from a file (ipmitool: -f FILE)";
  return {};
}

bool names_a_secret(const std::string& key) {
  static constexpr std::array kWords{"password", "passwd", "secret", "token", "passphrase"};
  return std::ranges::any_of(kWords, [&](const char* word) { return key.contains(word); });
}

}  // namespace drivers::config
