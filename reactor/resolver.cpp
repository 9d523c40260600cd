#include "reactor/resolver.h"

#include <arpa/inet.h>

#include <utility>

namespace reactor {

struct Resolver::Request {
  uv_getaddrinfo_t handle{};
  Resolver* owner = nullptr;  ///< nullptr after the Resolver was destroyed
  std::string name;
  Done done;
};

namespace {

Result<std::string> first_address(const std::string& name, int status, const addrinfo* found) {
  if (status == 0 && found != nullptr) return ip_text(*found->ai_addr);
  return Error{Errc::unreachable, "cannot look up \"" + name +
                                      "\": " + (status < 0 ? uv_strerror(status) : "nothing")};
}

bool is_ip(int family, std::string_view text) {
  in6_addr bytes{};
  return !text.contains('\0') && inet_pton(family, std::string{text}.c_str(), &bytes) == 1;
}

}  // namespace

std::string ip_text(const sockaddr& address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (address.sa_family == AF_INET)
    uv_ip4_name(reinterpret_cast<const sockaddr_in*>(&address), text.data(), text.size());
  if (address.sa_family == AF_INET6)
    uv_ip6_name(reinterpret_cast<const sockaddr_in6*>(&address), text.data(), text.size());
  return text.data();
}

bool is_ipv4(std::string_view text) {
  return is_ip(AF_INET, text);
}

bool is_ipv6(std::string_view text) {
  return is_ip(AF_INET6, text);
}

bool is_address(std::string_view host) {
  return is_ipv4(host) || is_ipv6(host);
}

Resolver::~Resolver() {
  if (request_ == nullptr) return;
  request_->owner = nullptr;
  uv_cancel(reinterpret_cast<uv_req_t*>(&request_->handle));
}

// If libuv refuses the request, it never calls the callback, so the request is freed here.
Result<Unit> Resolver::look_up(const std::string& name, Done done) {
  INVARIANT(request_ == nullptr);
  auto request = std::make_unique<Request>(Request{{}, this, name, std::move(done)});
  request->handle.data = request.get();
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  const int status = uv_getaddrinfo(
      loop_.uv(), &request->handle,
      [](uv_getaddrinfo_t* handle, int result, addrinfo* found) { ended(handle, result, found); },
      request->name.c_str(), nullptr, &hints);
  if (status != 0)
    return Error{Errc::malformed, "no host name: \"" + name + "\": " + uv_strerror(status)};
  request_ = request.release();
  return Unit{};
}

void Resolver::ended(uv_getaddrinfo_t* handle, int status, addrinfo* found) {
  const std::unique_ptr<Request> request{static_cast<Request*>(handle->data)};
  auto address = first_address(request->name, status, found);
  uv_freeaddrinfo(found);
  if (request->owner == nullptr) return;
  request->owner->request_ = nullptr;
  request->done(std::move(address));
}

}  // namespace reactor
