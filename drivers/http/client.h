// An HTTP(S) client for BMCs, meters and clouds. It blocks: use a thread.
//
// It checks the server's certificate (Trust) and follows no redirects. Requests have a time
// limit, and answers a size limit, because a server may be slow or never stop. It uses HTTP/1.1
// only, and ignores proxies, cookies and .netrc. No error text contains a password. Source:
// libcurl 7.88.
#pragma once

#include <curl/curl.h>

#include <cstddef>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "reactor/result.h"
#include "reactor/time.h"

namespace drivers::http {

/// Which certificates to accept. Both empty: those that a CA of the system has signed.
struct Trust {
  /// PEM file. Only these CAs count, and the certificate must match the URL's host.
  std::string ca_file;
  /// sha256//BASE64 of the server's public key. Without `ca_file`, the rest of the certificate is
  /// ignored: it may be self-signed, expired, or for another name. With a pin, the server may
  /// also lack the extension for secure renegotiation (RFC 5746), as Intel AMT does.
  std::string pin;
  bool any = false;  ///< accepts every certificate
  /// For the error text: how an operator makes nemuri accept a certificate.
  std::string advice = "give it a `pin` of its key, or a `ca_file` (docs/power.md)";

  friend bool operator==(const Trust&, const Trust&) = default;
};

struct Login {
  enum class Kind { none, basic, digest, either };
  Kind kind = Kind::none;
  std::string user, password;

  friend bool operator==(const Login&, const Login&) = default;
};

struct Request {
  enum class Method { get, post, put, del };
  Method method = Method::get;
  std::string url;                   ///< http:// or https://, without user and password
  std::string body;                  ///< only for POST and PUT
  std::vector<std::string> headers;  ///< "Name: value"
  Login login;
  Trust trust;
  reactor::Duration limit{5'000};  ///< for everything: name lookup, connection, login, answer
  std::size_t max_answer_bytes = 64UL * 1024;  ///< bytes of the body
  reactor::Duration connect_limit{};  ///< for the connection, with its TLS handshake; 0: `limit`
};

inline constexpr int kUnauthorized = 401;

struct Answer {
  int status = 0;  ///< any status: 401 and 500 are answers, too
  std::string body;
  std::string location, auth_token;  ///< headers Location, and X-Auth-Token or X-Subject-Token
  bool good() const { return status >= 200 && status < 300; }
  /// True if the server cannot serve requests now, but may do so a little later.
  bool is_overloaded() const { return status == 429 || (status >= 500 && status != 501); }
};

class Transfer;

/// Sends requests one after the other, on one connection if the server keeps it open.
///
/// A login by digest lasts for the next requests to the same URL. Otherwise each request would cost
/// the server a new nonce, and a Shelly plug has only 32 (github.com/evcc-io/evcc/issues/32836).
class Client {
 public:
  /// Once `stop` is requested, every request fails at once. The error code then means nothing.
  explicit Client(std::stop_token stop);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// Sets a new stop token, for a client that continues in another thread.
  void stop_by(std::stop_token stop) { stop_ = std::move(stop); }

  /// Errors: unreachable (no answer, and nothing of the body was sent), outcome_unknown (no answer,
  /// but some of the body was sent), refused (bad certificate, outdated TLS), malformed (not HTTP,
  /// too long).
  reactor::Result<Answer> ask(const Request& request);

 private:
  struct Close {
    void operator()(CURLM* multi) const { curl_multi_cleanup(multi); }
  };

  reactor::Result<Answer> send(const Request& request);
  CURLcode perform();

  std::stop_token stop_;
  std::unique_ptr<CURLM, Close> multi_;  ///< because curl_easy_perform() cannot be stopped
  std::unique_ptr<Transfer> transfer_;   ///< between requests: the one that has a login by digest
};

}  // namespace drivers::http
