// Takes libvirt's URIs apart. Pure.
#pragma once

#include <optional>
#include <string>

namespace drivers::net {

struct Endpoint {
  std::string host, port;
};

/// The word after the plus of "qemu+tcp://", in lower case.
std::string transport_of(const std::string& uri);
/// True if libvirt starts the program ssh for this URI.
inline bool is_ssh(const std::string& uri) {
  return transport_of(uri) == "ssh";
}
/// Where libvirt would connect by TCP or TLS. None: another transport (unix, ssh, test).
std::optional<Endpoint> endpoint_of(const std::string& uri);
/// The value of a parameter, such as `pkipath`. Empty: the URI has none.
std::string parameter_of(const std::string& uri, const std::string& name);
/// The URI as the server knows it: "qemu:///system".
std::string local_uri(const std::string& uri);

}  // namespace drivers::net
