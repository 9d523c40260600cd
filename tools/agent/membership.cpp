#include "tools/agent/membership.h"

#include <fcntl.h>
#include <sys/file.h>

#include <climits>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <sstream>
#include <thread>

#include "actors/base/json.h"
#include "drivers/member.h"
#include "drivers/os/child.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/pki/certificate.h"
#include "drivers/pki/pki.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "reactor/fd.h"
#include "tools/agent/controllers.h"
#include "tools/agent/files.h"
#include "tools/agent/migration_tls.h"

namespace tools::agent {

namespace {

using drivers::redis::is_refused_login;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

constexpr const char* kNewLine = "; `nemuri host add` prints a new one";

// The prefix is /usr for a package, and /usr/local for a tarball.
std::string setup_script() {
  constexpr const char* kScript = "libexec/nemuri/setup-host";
  std::error_code error;
  const auto beside =
      std::filesystem::read_symlink("/proc/self/exe", error).parent_path().parent_path() / kScript;
  return std::filesystem::exists(beside, error) ? beside.string() : path_of("/usr/") + kScript;
}

/// Returns what the program prints. `input` may be secret.
Result<std::string> setup_host(std::vector<std::string> argv, std::string input = {}) {
  argv.insert(argv.begin(), setup_script());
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

// Returns the key in this file, and makes one if there is none.
Result<std::string> own_key(const char* file, std::string (*make)()) {
  auto old = reactor::read_file(pki_file(file));
  if (old.ok() && drivers::pki::is_private_key(old.value())) return old;
  const std::string key = make();
  auto done = drivers::os::make_private_folder(path_of("/etc/nemuri/pki"));
  if (done.ok()) done = drivers::os::write_private_file(pki_file(file), key);
  if (!done.ok()) return done.error();
  return key;
}

/// A join and a renewal write the same files. This waits until the other one has ended.
reactor::Fd lock_files() {
  reactor::Fd folder{open(pki_file("").c_str(), O_RDONLY | O_CLOEXEC)};
  flock(folder.get(), LOCK_EX);
  return folder;
}

// Drops the controller's certificates for QEMU if this host signs its own (migration_tls.h). They
// belong to a key that the host has replaced.
drivers::PkiFiles without_superseded(drivers::PkiFiles files) {
  const bool is_issuer =
      std::ranges::count(files, drivers::kQemuIssuer, &drivers::PkiFile::name) > 0 ||
      read_file(pki_file(drivers::kQemuIssuer));
  if (is_issuer)
    std::erase_if(files, [](const drivers::PkiFile& file) {
      return file.name == "qemu-server.pem" || file.name == "qemu-client.pem";
    });
  return files;
}

// The revision comes last, so that the agent reports it only when all is in effect.
Result<Unit> install(const drivers::PkiFiles& certificates, const drivers::AccessList& access) {
  for (const drivers::PkiFiles& files : {without_superseded(certificates), access.files})
    for (const auto& [name, text] : files)
      if (!name.contains('/') && read_file(pki_file(name)) != text)
        if (auto done = drivers::os::write_private_file(pki_file(name), text); !done.ok())
          return done;
  if (auto done = renew_migration_keys(); !done.ok()) return done;
  if (auto done = change_host({"access"}); !done.ok()) return done;
  if (auto done = test_migration_tls(); !done.ok()) return done;
  return drivers::os::write_private_file(pki_file("revision"), access.revision);
}

/// `facts`: lines of KEY=VALUE.
drivers::Member member_of(const std::string& facts, const std::string& key,
                          const std::string& qemu_key) {
  std::map<std::string, std::string> of;
  std::istringstream lines{facts};
  for (std::string name, value; std::getline(lines, name, '=') && std::getline(lines, value);)
    of[name] = value;
  return {of["address"],
          of["migration_address"],
          of["mac"],
          of["broadcast"],
          of["bmc"],
          drivers::pki::public_key_in(key).value(),
          drivers::pki::public_key_in(qemu_key).value(),
          of["s3"] == "yes"};
}

std::optional<drivers::Welcome> welcome_in(const drivers::Invitation& invitation,
                                           const std::string& key) {
  const auto text = drivers::pki::unseal(invitation.welcome.value_or(""), key);
  if (drivers::Welcome out; text && actors::from_json_text(*text, out)) return out;
  return std::nullopt;
}

struct Join {
  drivers::redis::Endpoint controller;
  std::string url, pool;

  std::string key() const { return drivers::redis::Keys{pool}.join(controller.password); }

  Result<drivers::Invitation> invitation() const {
    const auto saved = drivers::redis::ask_once(controller, {"GET", key()});
    if (!saved.ok() && !is_refused_login(saved.error().detail)) return saved.error();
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
      if (!sent.ok() && sent.error().detail.starts_with("NOPERM"))
        return Error{Errc::refused,
                     std::string{"this line is older than the pool's secrets"} + kNewLine};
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
      if (auto welcome = welcome_in(it, own_key)) return *std::move(welcome);
    }
    return Error{Errc::unreachable,
                 "the controller does not admit this host; type there: nemuri run --check"};
  }

  Result<Unit> set_up(const drivers::Invitation& invited, const drivers::Member& member,
                      const drivers::Welcome& welcome) const {
    const std::string& host = invited.host;
    const reactor::Fd lock = lock_files();
    auto done = install(welcome.certificates, welcome.access);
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
  if (pool == std::string::npos || !controller.ok() || controller.value().servers.empty() ||
      word.size() - token - 1 != drivers::kTokenLength)
    return std::nullopt;
  Join out{std::move(controller).value(), word.substr(0, pool),
           word.substr(pool + 1, token - pool - 1)};
  out.controller.password = word.substr(token + 1);
  return out;
}

template <class T>
Result<T> fetch(const drivers::redis::Endpoint& controller, const std::string& key) {
  const auto value = drivers::redis::ask_once(controller, {"GET", key});
  if (!value.ok()) return value.error();
  if (T out; actors::from_json_text(value.value().text, out)) return out;
  return Error{Errc::unreachable, "the controller has no " + key + " yet"};
}

/// Of the certificate that expires first. None: the host has no certificate of the pool.
std::optional<int> days_left() {
  std::optional<int> out;
  for (const char* file : {"cert.pem", "qemu-server.pem", drivers::kQemuIssuer})
    if (const auto text = read_file(pki_file(file)))
      out = std::min(drivers::pki::days_left(*text).value_or(-1), out.value_or(INT_MAX));
  return out;
}

// The password comes last, because the old one lets us try again.
Result<Unit> take_new_secrets(const AgentSettings& settings, drivers::redis::Endpoint controller) {
  const auto old = drivers::os::read_password(settings.redis_password_file);
  if (!old.ok()) return old.error();
  controller.user = drivers::redis::kNewcomer;
  const auto invitation =
      fetch<drivers::Invitation>(controller, drivers::redis::Keys{settings.pool}.join(old.value()));
  const auto welcome =
      invitation.ok() ? welcome_in(invitation.value(), read_file(pki_file("key.pem")).value_or(""))
                      : std::nullopt;
  if (!welcome)
    return Error{Errc::refused,
                 "the controller does not know this machine; to join again, type `nemuri-agent "
                 "--leave`, and there: nemuri host add " +
                     settings.host.text};
  if (auto done = install(welcome->certificates, welcome->access); !done.ok()) return done;
  std::puts("This host has the pool's new secrets.");
  return drivers::os::write_private_file(settings.redis_password_file, welcome->secret + "\n");
}

Result<Unit> renew(const AgentSettings& settings) {
  constexpr int kRenewsAtDays = 300;
  const drivers::redis::Keys keys{settings.pool};
  const auto controller = known_controllers(settings);
  if (!controller.ok()) return controller.error();
  const auto access = fetch<drivers::AccessList>(controller.value(), keys.access_list());
  if (!access.ok() && is_refused_login(access.error().detail))
    return take_new_secrets(settings, controller.value());
  if (!access.ok()) return access.error();
  const bool lacks_issuer =
      has_migration_certificates() && !read_file(pki_file(drivers::kQemuIssuer));
  if (days_left().value_or(INT_MAX) >= kRenewsAtDays && !lacks_issuer)
    return install({}, access.value());
  const auto fresh = fetch<drivers::PkiFiles>(controller.value(), keys.certificate(settings.host));
  return fresh.ok() ? install(fresh.value(), access.value()) : fresh.error();
}

}  // namespace

Result<Unit> join_pool(const std::string& word) {
  const auto join = parse_word(word);
  if (!join) return Error{Errc::malformed, "type the whole line that `nemuri host add` printed"};
  const auto invitation = join->invitation();
  if (!invitation.ok()) return invitation.error();
  const drivers::Invitation& invited = invitation.value();
  const auto facts =
      setup_host({"facts", invited.host, join->controller.servers.front().host, invited.address});
  if (!facts.ok())
    return Error{facts.error().code, facts.error().detail + "\nNothing was changed on this host."};
  const auto key = own_key("key.pem", drivers::pki::new_key);
  // Only an older controller uses this key. Otherwise install() replaces it.
  const auto qemu_key = key.ok() ? own_key("qemu-key.pem", drivers::pki::new_rsa_key) : key;
  if (!qemu_key.ok()) return qemu_key.error();
  const drivers::Member member = member_of(facts.value(), key.value(), qemu_key.value());
  const auto welcome = join->apply(member, key.value());
  if (!welcome.ok()) return welcome.error();
  return join->set_up(invited, member, welcome.value());
}

// libvirtd does not start with an expired certificate. So TLS is then switched off.
Result<Unit> renew_membership(const AgentSettings& settings) {
  if (!installed_access_list()) return Unit{};
  const reactor::Fd lock = lock_files();
  auto done = renew(settings);
  if (done.ok()) return done;
  const bool has_expired = days_left().value_or(0) < 0;
  if (has_expired) static_cast<void>(change_host({"no-tls"}));
  return Error{Errc::refused,
               (has_expired ? "the certificates have expired, and cannot be renewed: "
                            : "cannot update the firewall and the certificates: ") +
                   done.error().detail};
}

std::optional<std::string> installed_access_list() {
  return read_file(pki_file("revision"));
}

std::string installed_host_addresses() {
  return read_file(pki_file("hosts")).value_or("");
}

void close_ports_to_hosts() {
  if (!installed_access_list()) return;
  if (const auto done = setup_host({"close"}); !done.ok())
    drivers::log::warn("cannot close the pool's ports for the sleep: {}", done.error().detail);
}

Result<Unit> leave_pool() {
  return change_host({"leave"});
}

}  // namespace tools::agent
