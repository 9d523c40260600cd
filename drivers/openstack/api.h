// Requests to OpenStack's services, with the login at Keystone. All functions block, and throw
// Failure: refused (HTTP 4xx), unreachable, outcome_unknown, malformed.
#pragma once

#include <chrono>
#include <functional>
#include <mutex>
#include <nlohmann/json.hpp>

#include "actors/base/fields.h"
#include "drivers/http/client.h"
#include "drivers/openstack/failure.h"
#include "drivers/settings.h"

namespace drivers::openstack {

using actors::HostId;
using actors::Json;
using actors::VmId;
using Method = http::Request::Method;

/// The network and the time. Tests replace them with recorded answers.
struct Transport {
  std::function<reactor::Result<http::Answer>(const http::Request&)> ask;
  std::function<bool(reactor::Duration)> wait;  ///< false: nemuri is ending
};

enum class Service { nova, placement, neutron };

struct Token {
  std::string text;
  std::map<Service, std::string> urls;
  std::vector<std::string> roles;
  http::Trust trust;
  std::chrono::steady_clock::time_point renew_at;
};

/// The login that all threads share.
class Session {
 public:
  explicit Session(OpenStackSettings settings) : settings_(std::move(settings)) {}

  /// Logs in if there is no fresh token, or if it is the one that a service has `rejected`.
  Token token(const Transport& transport, const std::string& rejected = {});

 private:
  const OpenStackSettings settings_;
  std::mutex mutex_;
  std::optional<Token> token_;  ///< under mutex_
};

/// For one thread.
class Api {
 public:
  Api(Session& session, Transport transport)
      : session_(session), transport_(std::move(transport)) {}

  Token token() { return session_.token(transport_); }
  Json get(Service service, const std::string& path) { return send(Method::get, service, path); }
  Json send(Method method, Service service, const std::string& path, const Json& body = {});
  /// All pages of a list. `key` names the list in the answer.
  Json list(Service service, const std::string& path, const std::string& key);
  void wait(reactor::Duration time) const;

 private:
  Session& session_;
  Transport transport_;
};

/// The text under `key`. Empty: it is missing or null.
std::string text_at(const Json& object, const char* key);
/// Reads a time such as 2026-01-31T12:00:00, as seconds since 1970. None: the text is no time.
std::optional<std::chrono::seconds> parse_time(const std::string& text);

}  // namespace drivers::openstack
