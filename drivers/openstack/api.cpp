#include "drivers/openstack/api.h"

#include <fmt/format.h>

#include <charconv>
#include <ctime>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "drivers/openstack/clouds_yaml.h"

namespace drivers::openstack {

namespace {

constexpr reactor::Duration kRequestTakes{60'000};
constexpr std::size_t kMaxAnswerBytes = 64 << 20, kMaxPages = 1'000;

struct ServiceFacts {
  Service service;
  const char *name, *type;
  const char* version;  ///< Ussuri has both
};
constexpr std::array kServices{
    ServiceFacts{Service::nova, "Nova", "compute", "compute 2.80"},
    ServiceFacts{Service::placement, "Placement", "placement", "placement 1.36"},
    ServiceFacts{Service::neutron, "Neutron", "network", nullptr}};

std::string without_end(std::string url, std::string_view end) {
  while (url.ends_with('/'))
    url.pop_back();
  if (url.ends_with(end)) url.resize(url.size() - end.size());
  return url;
}

http::Request request_to(Method method, std::string url, const Json& body, http::Trust trust) {
  return {.method = method,
          .url = std::move(url),
          .body = body.is_null() ? "" : actors::print_json(body),
          .headers = {"Accept: application/json", "Content-Type: application/json"},
          .login = {},
          .trust = std::move(trust),
          .limit = kRequestTakes,
          .max_answer_bytes = kMaxAnswerBytes};
}

// Python prints half of a UTF-16 surrogate pair if a user has sent one, and our parser refuses it.
std::string without_lone_surrogates(std::string text) {
  constexpr std::size_t kEscape = 6;  // \uXXXX
  constexpr unsigned kHigh = 0xd800, kLow = 0xdc00, kKindBits = 0xfc00;
  const auto kind_at = [&](std::size_t at) {
    unsigned unit = 0;
    if (at + kEscape <= text.size() && text.compare(at, 2, "\\u") == 0)
      std::from_chars(text.data() + at + 2, text.data() + at + kEscape, unit, 16);
    return unit & kKindBits;
  };
  for (std::size_t at = text.find('\\'); at != text.npos; at = text.find('\\', at + 2)) {
    const unsigned kind = kind_at(at);
    if (kind == kHigh && kind_at(at + kEscape) == kLow)
      at += kEscape;
    else if (kind == kHigh || kind == kLow)
      text.replace(at, kEscape, "\\ufffd");
  }
  return text;
}

// Any user can make Nova print a number that the parser refuses, as a rule of a server group. So
// long numbers are cut. A deep or wide answer would overflow the stack, or take hours to parse.
Json parse_answer(const std::string& text) {
  constexpr std::size_t kMaxDigits = 18, kMaxDepth = 32, kMaxKeys = 20'000;
  std::string tamed;
  std::vector<std::size_t> keys{0};  // of each open object or list
  bool quoted = false, escaped = false;
  std::size_t digits = 0;
  for (const char c : text) {
    digits = !quoted && c >= '0' && c <= '9' ? digits + 1 : 0;
    if (digits <= kMaxDigits) tamed += c;
    if (c == '"' && !escaped) quoted = !quoted;
    escaped = !escaped && c == '\\';
    if (quoted) continue;
    if (c == '{' || c == '[') keys.push_back(0);
    if ((c == '}' || c == ']') && keys.size() > 1) keys.pop_back();
    if (keys.size() > kMaxDepth || (c == ':' && ++keys.back() > kMaxKeys))
      return Json::value_t::discarded;
  }
  return actors::parse_json(without_lone_surrogates(std::move(tamed)));
}

// Each service wraps its message in another way.
std::string message_in(const Json& body) {
  for (const char* key : {"message", "detail"})
    if (std::string text = text_at(body, key); !text.empty()) return text;
  return body.is_structured() && !body.empty() ? message_in(body.front()) : "";
}

// After a server's own error, a request may still have had its effect.
Json body_of(const char* name, const http::Request& request,
             const reactor::Result<http::Answer>& result) {
  if (!result.ok()) throw Failure{result.error().code, name + (": " + result.error().detail)};
  const http::Answer& answer = result.value();
  Json body = answer.body.empty() ? Json::object() : parse_answer(answer.body);
  if (answer.good() && !body.is_discarded()) return body;
  const Errc code = answer.good()         ? Errc::malformed
                    : answer.status < 500 ? Errc::refused
                                          : Errc::outcome_unknown;
  const std::string message =
      answer.good() ? "no valid JSON" : actors::clean(message_in(body), 300);
  throw Failure{code,
                fmt::format("{} answers {} to {}{}{}", name, answer.status,
                            request.url.substr(0, request.url.find('?')),
                            message.empty() ? "" : ": " + actors::in_quotes(message),
                            answer.status == 403 ? "; the credential needs the role admin" : "")};
}

// Returns the query of the link `next`, with its `?`. Empty: this is the last page, on which
// Neutron still has a link `previous` (get_pagination_links() in neutron/api/api_common.py). The
// rest of the link is not used: behind a proxy it may name another host, which must not get our
// token.
std::string query_of_next_page(const Json& answer, const std::string& key) {
  for (const Json& link : answer.value(key + "_links", Json::array())) {
    const std::string url = text_at(link, "href");
    const std::size_t query = url.find('?');
    if (text_at(link, "rel") == "next" && query != std::string::npos) return url.substr(query);
  }
  return {};
}

std::map<Service, std::string> urls_in(const Json& catalog, const Credential& credential) {
  std::map<Service, std::string> out;
  for (const ServiceFacts& facts : kServices)
    for (const Json& entry : catalog)
      for (const Json& endpoint : entry.at("endpoints"))
        if (text_at(entry, "type") == facts.type &&
            text_at(endpoint, "interface") == credential.interface &&
            (credential.region.empty() || text_at(endpoint, "region_id") == credential.region))
          out.emplace(facts.service, without_end(text_at(endpoint, "url"), "/v2.0"));
  return out;
}

// Nova uses our token until a migration has ended. So it is renewed after half of its life.
Token log_in(const Credential& credential, const Transport& transport) {
  Json body;
  Json& identity = body["auth"]["identity"];
  identity["methods"] = Json::array({"application_credential"});
  identity["application_credential"] = {{"id", credential.id}, {"secret", credential.secret}};
  const http::Request request =
      request_to(Method::post, without_end(credential.auth_url, "/v3") + "/v3/auth/tokens", body,
                 credential.trust);
  const auto answer = transport.ask(request);
  if (answer.ok() && (answer.value().status == 401 || answer.value().status == 404))
    throw Failure{Errc::refused,
                  "Keystone refuses the application credential; check in clouds.yaml its id, its "
                  "secret and auth_url, and whether it has expired"};
  const Json token = body_of("Keystone", request, answer).at("token");
  const auto issued = parse_time(text_at(token, "issued_at")),
             expires = parse_time(text_at(token, "expires_at"));
  if (!issued || !expires) throw Failure{Errc::malformed, "Keystone's token lacks its times"};
  Token out{answer.value().auth_token,
            urls_in(token.at("catalog"), credential),
            {},
            credential.trust,
            std::chrono::steady_clock::now() + (*expires - *issued) / 2};
  for (const Json& role : token.at("roles"))
    out.roles.push_back(text_at(role, "name"));
  return out;
}

}  // namespace

std::string text_at(const Json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

std::optional<std::chrono::seconds> parse_time(const std::string& text) {
  tm parts{};
  if (strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts) == nullptr) return std::nullopt;
  return std::chrono::seconds{timegm(&parts)};
}

// If the login fails, the request that needed it was not sent.
Token Session::token(const Transport& transport, const std::string& rejected) {
  const std::lock_guard lock{mutex_};
  if (token_ && token_->text != rejected && std::chrono::steady_clock::now() < token_->renew_at)
    return *token_;
  const auto fresh = attempt([&] { return log_in(read_credential(settings_), transport); });
  if (!fresh.ok()) throw Failure{Errc::unreachable, fresh.error().detail};
  return *(token_ = fresh.value());
}

Json Api::send(Method method, Service service, const std::string& path, const Json& body) {
  const ServiceFacts& facts = kServices.at(static_cast<std::size_t>(service));
  for (std::string rejected;;) {
    const Token token = session_.token(transport_, rejected);
    if (!token.urls.contains(service))
      throw Failure{
          Errc::refused,
          fmt::format(
              "Keystone's catalog has no {}; check `region_name` and `interface` in clouds.yaml",
              facts.name)};
    http::Request request = request_to(method, token.urls.at(service) + path, body, token.trust);
    request.headers.push_back("X-Auth-Token: " + token.text);
    if (facts.version)
      request.headers.push_back(std::string{"OpenStack-API-Version: "} + facts.version);
    const auto answer = transport_.ask(request);
    if (!answer.ok() || answer.value().status != 401 || !rejected.empty() || token.text.empty())
      return body_of(facts.name, request, answer);
    rejected = token.text;
  }
}

Json Api::list(Service service, const std::string& path, const std::string& key) {
  Json out = Json::array();
  std::string page = path;
  for (std::size_t pages = 0; pages < kMaxPages; ++pages) {
    const Json answer = get(service, page);
    const Json& items = answer.at(key);
    out.insert(out.end(), items.begin(), items.end());
    const std::string query = query_of_next_page(answer, key);
    if (items.empty() || query.empty()) return out;
    page = path.substr(0, path.find('?')) + query;
  }
  throw Failure{Errc::malformed,
                fmt::format("{}'s list of {} has no end",
                            kServices.at(static_cast<std::size_t>(service)).name, key)};
}

void Api::wait(reactor::Duration time) const {
  if (!transport_.wait(time)) throw Failure{Errc::outcome_unknown, "nemuri is ending"};
}

}  // namespace drivers::openstack
