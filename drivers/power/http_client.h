// An HTTP(S) client for the small web servers in BMCs and firmware. It blocks: use a thread.
//
// It checks the server's certificate (HttpTrust) and follows no redirects. Requests have a time
// limit, and answers a size limit, because such servers may be slow or never stop. It uses HTTP/1.1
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

namespace drivers::power {

/// Which certificates to accept. Both empty: those that a CA of the system has signed.
struct HttpTrust {
  /// PEM file. Only these CAs count, and the certificate must match the URL's host.
  std::string ca_file;
  /// sha256//BASE64 of the server's public key. Without `ca_file`, the rest of the certificate is
  /// ignored: it may be self-signed, expired, or for another name.
  std::string pin;
};

struct HttpLogin {
  enum class Kind { none, basic, digest, either };
  Kind kind = Kind::none;
  std::string user, password;
};

struct HttpRequest {
  enum class Method { get, post, del };
  Method method = Method::get;
  std::string url;                   ///< http:// or https://, without user and password
  std::string body;                  ///< only for POST
  std::vector<std::string> headers;  ///< "Name: value"
  HttpLogin login;
  HttpTrust trust;
  reactor::Duration limit{5'000};  ///< for everything: name lookup, connection, login, answer
  std::size_t longest_answer = 64UL * 1024;  ///< bytes of the body
};

struct HttpAnswer {
  int status = 0;  ///< any status: 401 and 500 are answers, too
  std::string body;
  std::string location, auth_token;  ///< headers Location and X-Auth-Token
  bool good() const { return status >= 200 && status < 300; }
};

/// Sends requests one after the other, on one connection if the server keeps it open.
class HttpClient {
 public:
  /// Once `stop` is requested, every request fails at once. The error code then means nothing.
  explicit HttpClient(std::stop_token stop);
  /// Sets a new stop token, for a client that continues in another thread.
  void stop_by(std::stop_token stop) { stop_ = std::move(stop); }

  /// Errors: unreachable (no answer, and nothing of the body was sent), outcome_unknown (no answer,
  /// but some of the body was sent), refused (bad certificate), malformed (not HTTP, too
  /// long).
  reactor::Result<HttpAnswer> ask(const HttpRequest& request);

 private:
  struct Close {
    void operator()(CURLM* multi) const { curl_multi_cleanup(multi); }
  };

  CURLcode perform();

  std::stop_token stop_;
  std::unique_ptr<CURLM, Close> multi_;  ///< because curl_easy_perform() cannot be stopped
};

}  // namespace drivers::power
