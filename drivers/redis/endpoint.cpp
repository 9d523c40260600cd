#include "drivers/redis/endpoint.h"

#include <sys/un.h>

#include <algorithm>
#include <array>
#include <utility>

#include "actors/ports/text.h"

namespace drivers::redis {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr std::size_t kLongestUnixPath = sizeof(sockaddr_un::sun_path) - 1;
constexpr std::size_t kLongestHost = 253;

struct Scheme {
  std::string_view text;
  Trust trust;
};

constexpr std::array kSchemes{Scheme{"tcp://", Trust::network},
                              Scheme{"rediss://", Trust::authority}, Scheme{"", Trust::own}};

Error not_an_address(std::string_view url, std::string_view why) {
  return {Errc::malformed,
          "Redis address \"" + std::string{url} + "\": " + std::string{why} +
              "; expected HOST:PORT, tcp://HOST:PORT, rediss://HOST:PORT or unix:/PATH"};
}

// libuv would cut a path that is too long, without an error.
Result<Endpoint> parse_unix(std::string_view url, std::string_view path) {
  if (path.empty() || path.front() != '/') return not_an_address(url, "the path is not absolute");
  if (path.size() > kLongestUnixPath) return not_an_address(url, "the path is over 107 bytes");
  Endpoint endpoint;
  endpoint.unix_path = path;
  return endpoint;
}

std::string_view without_brackets(std::string_view host) {
  if (host.size() < 2 || host.front() != '[' || host.back() != ']') return host;
  return host.substr(1, host.size() - 2);
}

Result<Endpoint> parse(std::string_view url) {
  constexpr std::string_view kUnix = "unix:";
  if (url.starts_with(kUnix)) return parse_unix(url, url.substr(kUnix.size()));
  const auto* scheme = std::ranges::find_if(
      kSchemes, [&](const Scheme& each) { return url.starts_with(each.text); });
  const std::string_view rest = url.substr(scheme->text.size());
  Endpoint endpoint;
  endpoint.trust = scheme->trust;
  const std::size_t colon = rest.rfind(':');
  const auto port = actors::to_number(rest.substr(colon + 1), 1, 65'535);
  if (colon == rest.npos || !port)
    return not_an_address(url, "no port of 1..65535 after the last colon");
  endpoint.port = static_cast<int>(*port);
  endpoint.host = without_brackets(rest.substr(0, colon));
  if (endpoint.host.empty() || endpoint.host.size() > kLongestHost ||
      endpoint.host.find_first_of("/ []@") != std::string::npos)
    return not_an_address(url, "no host before the port");
  return endpoint;
}

}  // namespace

Result<Endpoint> parse_url(std::string_view url, std::string user, std::string password_file) {
  auto parsed = parse(url);
  if (!parsed.ok()) return parsed;
  Endpoint endpoint = std::move(parsed).value();
  endpoint.user = std::move(user);
  endpoint.password_file = std::move(password_file);
  return endpoint;
}

std::string to_string(const Endpoint& endpoint) {
  if (!endpoint.unix_path.empty()) return "unix:" + endpoint.unix_path;
  const bool ipv6 = endpoint.host.find(':') != std::string::npos;
  const auto* scheme = std::ranges::find(kSchemes, endpoint.trust, &Scheme::trust);
  return std::string{scheme->text} + (ipv6 ? "[" + endpoint.host + "]" : endpoint.host) + ":" +
         std::to_string(endpoint.port);
}

}  // namespace drivers::redis
