#include "drivers/redis/endpoint.h"

#include <sys/un.h>

#include <algorithm>
#include <array>
#include <utility>

#include "actors/base/text.h"

namespace drivers::redis {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr std::size_t kMaxUnixPathBytes = sizeof(sockaddr_un::sun_path) - 1;
constexpr std::size_t kMaxHostBytes = 253;

struct Scheme {
  std::string_view text;
  Trust trust;
  bool sentinel = false;
};

constexpr std::array kSchemes{Scheme{"tcp://", Trust::network},
                              Scheme{"rediss://", Trust::authority},
                              Scheme{"sentinel+tcp://", Trust::network, true},
                              Scheme{"sentinel+rediss://", Trust::authority, true},
                              Scheme{"sentinel://", Trust::own, true},
                              Scheme{"", Trust::own}};

Error not_an_address(std::string_view url, std::string_view why) {
  return {Errc::malformed, "Redis address \"" + std::string{url} + "\": " + std::string{why} +
                               "; expected HOST:PORT, tcp://HOST:PORT, rediss://HOST:PORT, "
                               "sentinel://HOST:PORT/MASTER or unix:/PATH"};
}

// libuv would cut a path that is too long, without an error.
Result<Endpoint> parse_unix(std::string_view url, std::string_view path) {
  if (path.empty() || path.front() != '/') return not_an_address(url, "the path is not absolute");
  if (path.size() > kMaxUnixPathBytes) return not_an_address(url, "the path is over 107 bytes");
  Endpoint endpoint;
  endpoint.unix_path = path;
  return endpoint;
}

std::string_view without_brackets(std::string_view host) {
  if (host.size() < 2 || host.front() != '[' || host.back() != ']') return host;
  return host.substr(1, host.size() - 2);
}

Result<HostPort> parse_server(std::string_view url, std::string_view text) {
  const std::size_t colon = text.rfind(':');
  const auto port = actors::to_number(text.substr(colon + 1), 1, 65'535);
  if (colon == text.npos || !port)
    return not_an_address(url, "no port of 1..65535 after the last colon");
  const std::string host{without_brackets(text.substr(0, colon))};
  if (host.empty() || host.size() > kMaxHostBytes || host.find_first_of("/ []@") != host.npos)
    return not_an_address(url, "no host before the port");
  return HostPort{host, static_cast<int>(*port)};
}

Result<Endpoint> parse(std::string_view url) {
  constexpr std::string_view kUnix = "unix:";
  if (url.starts_with(kUnix)) return parse_unix(url, url.substr(kUnix.size()));
  const auto* scheme = std::ranges::find_if(
      kSchemes, [&](const Scheme& each) { return url.starts_with(each.text); });
  std::string_view list = url.substr(scheme->text.size());
  Endpoint endpoint;
  endpoint.trust = scheme->trust;
  if (scheme->sentinel) {
    const std::size_t slash = list.find('/');
    if (slash == list.npos || slash + 1 == list.size())
      return not_an_address(url, "no name of a master after a slash");
    endpoint.master = list.substr(slash + 1);
    list = list.substr(0, slash);
  }
  for (std::size_t comma = 0; comma != list.npos; list.remove_prefix(comma + 1)) {
    comma = list.find(',');
    const auto server = parse_server(url, list.substr(0, comma));
    if (!server.ok()) return server.error();
    endpoint.servers.push_back(server.value());
  }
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
  const bool sentinel = !endpoint.master.empty();
  const auto* scheme = std::ranges::find_if(kSchemes, [&](const Scheme& each) {
    return each.trust == endpoint.trust && each.sentinel == sentinel;
  });
  return std::string{scheme->text} + to_string(endpoint.servers) +
         (sentinel ? "/" + endpoint.master : "");
}

std::string to_string(const HostPort& server) {
  const bool ipv6 = server.host.contains(':');
  return (ipv6 ? "[" + server.host + "]" : server.host) + ":" + std::to_string(server.port);
}

std::string to_string(const std::vector<HostPort>& servers) {
  std::string out;
  for (const HostPort& server : servers)
    out += (out.empty() ? "" : ",") + to_string(server);
  return out;
}

}  // namespace drivers::redis
