#include "drivers/http/client.h"

#include <openssl/ssl.h>
#include <strings.h>

#include <algorithm>
#include <array>
#include <chrono>

#include "reactor/invariant.h"

namespace drivers::http {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;

const char* name_of(Request::Method method) {
  switch (method) {
    case Request::Method::get: return "GET";
    case Request::Method::post: return "POST";
    case Request::Method::put: return "PUT";
    case Request::Method::del: return "DELETE";
  }
  INVARIANT(false);
}

/// For error texts: "POST https://10.0.1.11/redfish/v1/SessionService/Sessions".
std::string describe(const Request& request) {
  std::string url = request.url.substr(0, request.url.find('?'));  // may hold a password
  const std::size_t host = url.find("//");
  const std::size_t at = url.find('@');
  if (host != url.npos && at != url.npos) url.erase(host + 2, at - host - 1);
  return name_of(request.method) + (" " + url);
}

/// Explains a TLS handshake that has failed for good. Empty: `said` is another error. libcurl has
/// one code for all these, so only the text of OpenSSL 3 tells them apart.
std::string advice_for_handshake(std::string_view said) {
  const auto has = [&](std::string_view part) { return said.contains(part); };
  if (has("unsupported protocol") || has("alert protocol version") || has("legacy sigalg"))
    return "; the server offers only TLS 1.1 or older, which this machine does not allow; update "
           "its firmware, or use http:// on a separate network";
  if (has("unsafe legacy renegotiation"))
    return "; the server lacks secure renegotiation (RFC 5746); update it, or give a BMC or a "
           "meter a `pin` (docs/power.md)";
  return "";
}

/// What an operator can do if nemuri does not accept the server. Empty: another error.
std::string advice(CURLcode code, std::string_view said, const Trust& trust) {
  constexpr std::string_view kPinOfNothing = "sha256//47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=";
  switch (code) {
    case CURLE_SSL_CONNECT_ERROR: return advice_for_handshake(said);
    case CURLE_PEER_FAILED_VERIFICATION: return "; if it is the right one " + trust.advice;
    case CURLE_SSL_PINNEDPUBKEYNOTMATCH:
      if (trust.pin == kPinOfNothing)
        return "; `pin` is the hash of an empty text, so the command that printed it got no key; "
               "use the command in docs/power.md";
      return "; another machine answers there, or its key was renewed: then renew `pin`";
    case CURLE_SSL_CACERT_BADFILE: return "; `ca_file` must be a file of PEM certificates";
    default: return "";
  }
}

// OpenSSL 3 refuses a server without the extension for secure renegotiation, and Intel AMT lacks it
// (github.com/Ylianst/MeshCommander/issues/126). This lets the first handshake pass, and forbids
// all later ones. Source: SSL_CTX_set_options(3), "SECURE RENEGOTIATION".
CURLcode allow_server_without_rfc5746(CURL* /*easy*/, void* context, void* /*data*/) {
  SSL_CTX_set_options(static_cast<SSL_CTX*>(context),
                      SSL_OP_LEGACY_SERVER_CONNECT | SSL_OP_NO_RENEGOTIATION);
  return CURLE_OK;
}

bool curl_uses_openssl() {
  const char* library = curl_version_info(CURLVERSION_NOW)->ssl_version;
  return library != nullptr && std::string_view{library}.starts_with("OpenSSL/");
}

bool may_use_digest(const Login& login) {
  return login.kind == Login::Kind::digest || login.kind == Login::Kind::either;
}

// Two errors of libcurl have misleading names. "Unsupported protocol" is an answer that is not
// HTTP, and "login denied" is a URL that contains a user.
bool is_nonsense(CURLcode code) {
  return code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_WEIRD_SERVER_REPLY ||
         code == CURLE_URL_MALFORMAT || code == CURLE_LOGIN_DENIED ||
         code == CURLE_BAD_CONTENT_ENCODING;
}

}  // namespace

/// A handle of libcurl, for one request or for several that differ only in body and limits. The
/// handle has the server's nonce, which curl_easy_reset() would drop (curl issue 3267).
class Transfer {
 public:
  explicit Transfer(const Request& request);
  ~Transfer() {
    curl_easy_cleanup(easy_);
    curl_slist_free_all(headers_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  CURL* easy() const { return easy_; }
  bool fits(const Request& request) const;
  /// Call this before each request. `request` must fit, and must live until its result.
  void prepare(const Request& request);
  Result<Answer> result(CURLcode code);

 private:
  template <class Value>
  void set(CURLoption option, Value value) {
    INVARIANT(curl_easy_setopt(easy_, option, value) == CURLE_OK);
  }
  void set_headers(const Request& request);
  void set_login(const Login& login);
  void set_trust(const Trust& trust);
  void set_bounds();

  static std::size_t on_body(char* text, std::size_t size, std::size_t count, void* self);
  static std::size_t on_header(char* text, std::size_t size, std::size_t count, void* self);
  bool body_went_out() const;

  CURL* easy_ = curl_easy_init();
  const Request first_;
  std::size_t longest_ = 0;
  curl_slist* headers_ = nullptr;
  std::array<char, CURL_ERROR_SIZE> error_{};
  std::string body_, location_, token_;
  bool too_long_ = false;
};

Transfer::Transfer(const Request& request) : first_(request) {
  INVARIANT(easy_ != nullptr);
  set(CURLOPT_URL, request.url.c_str());
  set_headers(request);
  set_login(request.login);
  set_trust(request.trust);
  set_bounds();
  set(CURLOPT_ERRORBUFFER, error_.data());
  set(CURLOPT_WRITEFUNCTION, &Transfer::on_body);
  set(CURLOPT_WRITEDATA, this);
  set(CURLOPT_HEADERFUNCTION, &Transfer::on_header);
  set(CURLOPT_HEADERDATA, this);
}

bool Transfer::fits(const Request& request) const {
  return request.method == first_.method && request.url == first_.url &&
         request.headers == first_.headers && request.login == first_.login &&
         request.trust == first_.trust;
}

void Transfer::prepare(const Request& request) {
  body_.clear();
  longest_ = request.max_answer_bytes;
  set(CURLOPT_TIMEOUT_MS, std::max(1L, static_cast<long>(request.limit.count())));
  set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(request.connect_limit.count()));
  const bool put = request.method == Request::Method::put;
  if (put || request.method == Request::Method::del)
    set(CURLOPT_CUSTOMREQUEST, name_of(request.method));
  if (!put && request.method != Request::Method::post) return;
  set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));
  set(CURLOPT_POSTFIELDS, request.body.c_str());
}

void Transfer::set_headers(const Request& request) {
  headers_ = curl_slist_append(nullptr, "Expect:");  // embedded servers ignore "100-continue"
  for (const std::string& header : request.headers)
    headers_ = curl_slist_append(headers_, header.c_str());
  set(CURLOPT_HTTPHEADER, headers_);
}

void Transfer::set_login(const Login& login) {
  if (login.kind == Login::Kind::none) return;
  const auto basic = login.kind == Login::Kind::digest ? 0 : CURLAUTH_BASIC;
  const auto digest = login.kind == Login::Kind::basic ? 0 : CURLAUTH_DIGEST;
  set(CURLOPT_HTTPAUTH, static_cast<long>(basic | digest));
  set(CURLOPT_USERNAME, login.user.c_str());
  set(CURLOPT_PASSWORD, login.password.c_str());
}

void Transfer::set_trust(const Trust& trust) {
  const bool unsigned_will_do = trust.any || (!trust.pin.empty() && trust.ca_file.empty());
  set(CURLOPT_SSL_VERIFYPEER, unsigned_will_do ? 0L : 1L);
  set(CURLOPT_SSL_VERIFYHOST, unsigned_will_do ? 0L : 2L);
  if (!trust.pin.empty()) set(CURLOPT_PINNEDPUBLICKEY, trust.pin.c_str());
  if (!trust.pin.empty() && curl_uses_openssl())
    set(CURLOPT_SSL_CTX_FUNCTION, &allow_server_without_rfc5746);
  if (trust.ca_file.empty()) return;
  set(CURLOPT_CAINFO, trust.ca_file.c_str());
  set<const char*>(CURLOPT_CAPATH, nullptr);  // otherwise the CAs of the system count, too
}

void Transfer::set_bounds() {
  set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  set(CURLOPT_DISALLOW_USERNAME_IN_URL, 1L);
  set(CURLOPT_FOLLOWLOCATION, 0L);
  set(CURLOPT_PROXY, "");  // otherwise libcurl uses http_proxy of the environment
  set(CURLOPT_NOSIGNAL, 1L);
  // The libcurl of Enterprise Linux 9 knows neither option. Without the first, a slow name server
  // can hold up a request beyond its limit.
  curl_easy_setopt(easy_, CURLOPT_QUICK_EXIT, 1L);
  constexpr auto kProtocolsAsBits = static_cast<CURLoption>(CURLOPTTYPE_LONG + 181);
  if (curl_easy_setopt(easy_, CURLOPT_PROTOCOLS_STR, "http,https") != CURLE_OK)
    set(kProtocolsAsBits, static_cast<long>(CURLPROTO_HTTP | CURLPROTO_HTTPS));
}

std::size_t Transfer::on_body(char* text, std::size_t size, std::size_t count, void* self) {
  auto& transfer = *static_cast<Transfer*>(self);
  transfer.too_long_ = transfer.body_.size() + size * count > transfer.longest_;
  if (transfer.too_long_) return 0;
  transfer.body_.append(text, size * count);
  return size * count;
}

// Only the last answer counts, because a login by digest takes two.
std::size_t Transfer::on_header(char* text, std::size_t size, std::size_t count, void* self) {
  auto& transfer = *static_cast<Transfer*>(self);
  const std::string_view line{text, size * count};
  const auto take = [&](std::string_view name, std::string& value) {
    if (line.size() < name.size() || strncasecmp(text, name.data(), name.size()) != 0) return;
    value = line.substr(name.size());
    value.erase(value.find_last_not_of(" \t\r\n") + 1);
    value.erase(0, value.find_first_not_of(" \t"));
  };
  if (line.starts_with("HTTP/")) transfer.location_ = transfer.token_ = "";
  take("Location:", transfer.location_);
  take("X-Auth-Token:", transfer.token_);
  take("X-Subject-Token:", transfer.token_);
  return line.size();
}

bool Transfer::body_went_out() const {
  curl_off_t sent = 0;
  curl_easy_getinfo(easy_, CURLINFO_SIZE_UPLOAD_T, &sent);
  return sent > 0;
}

Result<Answer> Transfer::result(CURLcode code) {
  if (code == CURLE_OK) {
    long status = 0;
    curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
    return Answer{static_cast<int>(status), std::move(body_), location_, token_};
  }
  const std::string what = describe(first_);
  if (too_long_)
    return Error{Errc::malformed,
                 what + ": the answer is longer than " + std::to_string(longest_) + " bytes"};
  const char* said = error_[0] != '\0' ? error_.data() : curl_easy_strerror(code);
  const std::string text = what + ": " + said;
  if (const std::string remedy = advice(code, said, first_.trust); !remedy.empty())
    return Error{Errc::refused, text + remedy};
  if (is_nonsense(code)) return Error{Errc::malformed, text};
  return Error{body_went_out() ? Errc::outcome_unknown : Errc::unreachable, text};
}

Client::Client(std::stop_token stop) : stop_(std::move(stop)) {
  static const CURLcode once = curl_global_init(CURL_GLOBAL_DEFAULT);
  INVARIANT(once == CURLE_OK);
  multi_.reset(curl_multi_init());
  INVARIANT(multi_ != nullptr);
}

Client::~Client() = default;

// A server forgets its nonces after a while. If it does not mark the old one as stale, libcurl
// takes the 401 for a wrong password (curl issue 2136). So only a new login can fail with 401.
Result<Answer> Client::ask(const Request& request) {
  if (transfer_ != nullptr && transfer_->fits(request)) {
    const auto began = std::chrono::steady_clock::now();
    auto result = send(request);
    if (!result.ok() || result.value().status != kUnauthorized) return result;
    Request again = request;
    again.limit -= std::chrono::ceil<reactor::Duration>(std::chrono::steady_clock::now() - began);
    transfer_ = std::make_unique<Transfer>(again);
    return send(again);
  }
  transfer_ = std::make_unique<Transfer>(request);
  return send(request);
}

Result<Answer> Client::send(const Request& request) {
  transfer_->prepare(request);
  INVARIANT(curl_multi_add_handle(multi_.get(), transfer_->easy()) == CURLM_OK);
  auto result = transfer_->result(perform());
  curl_multi_remove_handle(multi_.get(), transfer_->easy());
  const bool is_logged_in = may_use_digest(request.login) && result.ok() && result.value().good();
  if (!is_logged_in) transfer_.reset();
  return result;
}

CURLcode Client::perform() {
  constexpr int kMaxWaitMs = 1'000;  // libcurl's own timers can end a wait earlier
  const std::stop_callback wake{stop_, [this] { curl_multi_wakeup(multi_.get()); }};
  while (!stop_.stop_requested()) {
    int running = 0, left = 0;
    curl_multi_perform(multi_.get(), &running);
    if (running == 0) return curl_multi_info_read(multi_.get(), &left)->data.result;
    curl_multi_poll(multi_.get(), nullptr, 0, kMaxWaitMs, nullptr);
  }
  return CURLE_ABORTED_BY_CALLBACK;
}

}  // namespace drivers::http
