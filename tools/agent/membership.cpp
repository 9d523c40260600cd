#include "tools/agent/membership.h"

#include <cstdio>
#include <cstdlib>
#include <map>
#include <sstream>
#include <thread>

#include "actors/base/json.h"
#include "drivers/member.h"
#include "drivers/os/child.h"
#include "drivers/os/private_files.h"
#include "drivers/pki/certificate.h"
#include "drivers/pki/pki.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "reactor/fd.h"
#include "tools/agent/controllers.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

constexpr const char* kNewLine = "; `nemuri host add` prints a new one";

// Tests have a file system of their own in $NEMURI_ROOT.
std::string path_of(const std::string& path) {
  const char* root = std::getenv("NEMURI_ROOT");
  return root != nullptr ? root + path : path;
}

std::string pki_file(const std::string& name) {
  return path_of("/etc/nemuri/pki/") + name;
}

/// Returns what the program prints. `input` may be secret.
Result<std::string> setup_host(std::vector<std::string> argv, std::string input = {}) {
  argv.insert(argv.begin(), path_of("/usr/libexec/nemuri/setup-host"));
  const auto result = drivers::os::run_and_wait({argv, std::chrono::minutes{10}, std::move(input)});
  if (result.good()) return result.out;
  std::fputs(result.out.c_str(), stdout);
  return Error{Errc::refused, result.err.empty() ? drivers::os::describe(argv, result)
                                                 : result.err.substr(0, result.err.size() - 1)};
}

Result<Unit> change_host(std::vector<std::string> argv, std::string input = {}) {
  const auto said = setup_host(std::move(argv), std::move(input));
  if (!said.ok()) return said.error();
  std::fputs(said.value().c_str(), stdout);
  return Unit{};
}

// The key stays the same when the host joins again, or gets a new certificate.
Result<std::string> own_key() {
  auto old = reactor::read_file(pki_file("key.pem"));
  if (old.ok() && drivers::pki::is_private_key(old.value())) return old;
  const std::string key = drivers::pki::new_key();
  auto done = drivers::os::make_private_folder(path_of("/etc/nemuri/pki"));
  if (done.ok()) done = drivers::os::write_private_file(pki_file("key.pem"), key);
  if (!done.ok()) return done.error();
  return key;
}

/// `facts`: lines of KEY=VALUE.
drivers::Member member_of(const std::string& facts, std::string public_key) {
  std::map<std::string, std::string> of;
  std::istringstream lines{facts};
  for (std::string key, value; std::getline(lines, key, '=') && std::getline(lines, value);)
    of[key] = value;
  return {of["address"], of["migration_address"], of["mac"],         of["broadcast"],
          of["bmc"],     std::move(public_key),   of["s3"] == "yes", of["migration_tls"] == "yes"};
}

struct Join {
  drivers::redis::Endpoint controller;
  std::string url, pool;

  std::string key() const { return drivers::redis::Keys{pool}.join(controller.password); }

  Result<drivers::Invitation> invitation() const {
    const auto saved = drivers::redis::ask_once(controller, {"GET", key()});
    if (!saved.ok() && saved.error().detail.find("WRONGPASS") == std::string::npos)
      return saved.error();
    if (drivers::Invitation out; saved.ok() && actors::from_json_text(saved.value().text, out))
      return out;
    return Error{Errc::refused,
                 std::string{"this line was used before, was replaced, or is older than an hour"} +
                     kNewLine};
  }

  // All hosts write their applications to one key. So one may replace another, and we repeat ours.
  Result<drivers::Welcome> apply(const drivers::Member& member, const std::string& own_key) const {
    constexpr int kTries = 60;
    drivers::Application application{controller.password, member};
    application.signature = drivers::pki::signature_of(application.signed_text(), own_key);
    for (int tries = 0; tries < kTries; ++tries) {
      const auto sent = drivers::redis::ask_once(
          controller,
          {"SET", drivers::redis::Keys{pool}.application(), actors::json_text(application)});
      if (!sent.ok()) return sent.error();
      std::this_thread::sleep_for(std::chrono::milliseconds{500});
      const auto answer = invitation();
      if (!answer.ok()) return answer.error();
      const drivers::Invitation& it = answer.value();
      if (!it.public_key.empty() && it.public_key != member.public_key)
        return Error{Errc::refused,
                     "another machine has used this line, and has access to all hosts; if that was "
                     "not intended, type on the controller: nemuri host remove " +
                         it.host};
      if (it.objection)
        return Error{Errc::refused, "the controller refuses this host: " + *it.objection};
      const auto text = drivers::pki::unseal(it.welcome.value_or(""), own_key);
      if (drivers::Welcome welcome; text && actors::from_json_text(*text, welcome)) return welcome;
    }
    return Error{Errc::unreachable,
                 "the controller does not admit this host; type there: nemuri run --check"};
  }

  Result<Unit> set_up(const drivers::Invitation& invited, const drivers::Member& member,
                      const drivers::Welcome& welcome) const {
    const std::string& host = invited.host;
    Result<Unit> done = Unit{};
    for (const auto& [name, text] : welcome.files)
      if (done.ok() && name.find('/') == name.npos)
        done = drivers::os::write_private_file(pki_file(name), text);
    if (done.ok() && !welcome.files.empty()) done = change_host({"tls"});
    if (done.ok())
      done = change_host({"agent", host, pool, url, member.address, member.migration_address},
                         welcome.secret + "\n");
    if (!done.ok())
      return Error{done.error().code,
                   done.error().detail + "; repair this, and type the line again"};
    static_cast<void>(drivers::redis::ask_once(controller, {"GETDEL", key()}));
    std::printf("%s has joined the pool, with the key %s. It %s.\n", host.c_str(),
                drivers::pki::fingerprint_of(member.public_key).c_str(), welcome.sleep.c_str());
    return done;
  }
};

std::optional<Join> parse_word(const std::string& word) {
  const std::size_t token = word.rfind('/');
  const std::size_t pool =
      token == std::string::npos || token == 0 ? std::string::npos : word.rfind('/', token - 1);
  auto controller = drivers::redis::parse_url(word.substr(0, pool), drivers::redis::kNewcomer);
  constexpr std::size_t kTokenLength = 96;
  if (pool == std::string::npos || !controller.ok() || controller.value().servers.empty() ||
      word.size() - token - 1 != kTokenLength)
    return std::nullopt;
  Join out{std::move(controller).value(), word.substr(0, pool),
           word.substr(pool + 1, token - pool - 1)};
  out.controller.password = word.substr(token + 1);
  return out;
}

Result<std::string> fetch(const AgentSettings& settings, const std::string& key) {
  const auto controller = known_controllers(settings);
  if (!controller.ok()) return controller.error();
  const auto value = drivers::redis::ask_once(controller.value(), {"GET", key});
  return value.ok() ? Result<std::string>{value.value().text} : value.error();
}

// After a failure the old file is back, so that the next run tries again.
Result<Unit> install(const std::string& name, const std::string& text) {
  const auto old = reactor::read_file(pki_file(name));
  if (text.empty() || (old.ok() && old.value() == text)) return Unit{};
  auto done = drivers::os::write_private_file(pki_file(name), text);
  if (done.ok()) done = change_host({"tls"});
  if (!done.ok())
    static_cast<void>(drivers::os::write_private_file(pki_file(name), old.ok() ? old.value() : ""));
  return done;
}

Result<Unit> renew(const AgentSettings& settings, const std::string& old) {
  const auto fresh =
      fetch(settings, drivers::redis::Keys{settings.pool}.certificate(settings.host));
  if (!fresh.ok()) return fresh.error();
  if (drivers::pki::public_key_in(fresh.value()) == drivers::pki::public_key_in(old))
    return install("cert.pem", fresh.value());
  return Error{Errc::refused,
               "the controller has no certificate for this machine; type there: nemuri host add " +
                   settings.host.text};
}

}  // namespace

Result<Unit> join_pool(const std::string& word) {
  const auto join = parse_word(word);
  if (!join) return Error{Errc::malformed, "type the whole line that `nemuri host add` printed"};
  const auto invitation = join->invitation();
  if (!invitation.ok()) return invitation.error();
  const drivers::Invitation& invited = invitation.value();
  const auto facts = setup_host({"facts", invited.host, join->controller.servers.front().host,
                                 invited.address, invited.tls ? "tls" : ""});
  if (!facts.ok()) return facts.error();
  const auto key = own_key();
  if (!key.ok()) return key.error();
  const drivers::Member member =
      member_of(facts.value(), drivers::pki::public_key_in(key.value()).value());
  const auto welcome = join->apply(member, key.value());
  if (!welcome.ok()) return welcome.error();
  return join->set_up(invited, member, welcome.value());
}

// libvirtd does not start with an expired certificate. So TLS is then switched off.
Result<Unit> renew_certificate(const AgentSettings& settings) {
  constexpr int kRenewsAtDays = 300;
  const auto old = reactor::read_file(pki_file("cert.pem"));
  if (!old.ok()) return Unit{};
  const int days = drivers::pki::days_left(old.value()).value_or(-1);
  if (const auto done = days < kRenewsAtDays ? renew(settings, old.value()) : Result<Unit>{Unit{}};
      !done.ok()) {
    if (days < 0) static_cast<void>(change_host({"no-tls"}));
    const std::string state =
        days < 0 ? "has expired" : "expires in " + std::to_string(days) + " days";
    return Error{Errc::refused, "libvirt's certificate " + state +
                                    ", and cannot be renewed: " + done.error().detail};
  }
  const auto revoked = fetch(settings, drivers::redis::Keys{settings.pool}.revoked());
  return revoked.ok() ? install("crl.pem", revoked.value()) : Unit{};  // the controller may be off
}

bool has_migration_certificates() {
  return read_file(pki_file("installed")).value_or("").find("/qemu/server-cert.pem") !=
         std::string::npos;
}

Result<Unit> leave_pool() {
  return change_host({"leave"});
}

}  // namespace tools::agent
