#include "drivers/net/libvirt_uri.h"

#include <algorithm>

namespace drivers::net {

namespace {

constexpr const char *kTcpPort = "16509", *kTlsPort = "16514";

// Splits "[::1]:16509", "host:16509" or "host" into host and port.
Endpoint split(const std::string& authority, const std::string& usual_port) {
  const auto user = authority.find('@');
  const std::string place = user == std::string::npos ? authority : authority.substr(user + 1);
  const auto bracket = place.starts_with('[') ? place.find(']') : std::string::npos;
  const bool ipv6 = bracket != std::string::npos;
  const auto colon = place.find(':', ipv6 ? bracket : 0);
  const std::string host = ipv6 ? place.substr(1, bracket - 1) : place.substr(0, colon);
  return {host, colon == std::string::npos ? usual_port : place.substr(colon + 1)};
}

}  // namespace

std::string transport_of(const std::string& uri) {
  std::string scheme = uri.substr(0, uri.find(':'));
  for (char& c : scheme)
    c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  const auto plus = scheme.find('+');
  return plus == std::string::npos ? "tls" : scheme.substr(plus + 1);
}

std::optional<Endpoint> endpoint_of(const std::string& uri) {
  const auto mark = uri.find("://");
  if (mark == std::string::npos) return std::nullopt;
  const std::string rest = uri.substr(mark + 3);
  const std::string authority = rest.substr(0, rest.find_first_of("/?"));
  const std::string transport = transport_of(uri);
  if (authority.empty() || (transport != "tcp" && transport != "tls")) return std::nullopt;
  return split(authority, transport == "tcp" ? kTcpPort : kTlsPort);
}

std::string parameter_of(const std::string& uri, const std::string& name) {
  const std::size_t at = std::min(uri.find('?' + name + '='), uri.find('&' + name + '='));
  const std::string rest = at == std::string::npos ? "" : uri.substr(at + name.size() + 2);
  return rest.substr(0, rest.find('&'));
}

std::string local_uri(const std::string& uri) {
  const std::string place = uri.substr(0, uri.find('?'));
  const std::size_t path = std::min(place.find('/', place.find("://") + 3), place.size());
  return place.substr(0, place.find_first_of("+:")) + "://" + place.substr(path);
}

}  // namespace drivers::net
