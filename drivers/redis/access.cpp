#include "drivers/redis/access.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <sstream>
#include <utility>

#include "drivers/log.h"
#include "drivers/redis/certificate.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/private_files.h"

namespace drivers::redis {

namespace {

using actors::HostId;
using actors::ports::Done;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

constexpr std::size_t kSecretBytes = 32;
constexpr std::size_t kLongestName = 200;

struct User {
  std::string name;
  std::vector<std::string> rules;  ///< in the form of ACL SETUSER
};

// The proxy and the trimmer keep Redis below this limit. If they fail, Redis refuses the writes of
// hosts, but not those of the controller.
std::int64_t most_memory(const ServerSettings& settings) {
  constexpr std::int64_t kEachHost = 64 << 20;  // hash, saved definitions, entries not yet trimmed
  return 2 * settings.stream_bytes + kEachHost * std::ssize(settings.hosts);
}

// Nobody can log in as this user, but it needs all rights. Redis 7.0 checks the rights of `default`
// when it reads its append-only file. Without them, it drops what scripts wrote with more than one
// command, and reports that only in its log (redis/redis#14541).
User nobody() {
  return {"default", {"off", "resetpass", "~*", "&*", "+@all"}};
}

User controller(const ServerSettings& settings, const std::string& secret) {
  const Keys keys{settings.pool};
  return {settings.user, {"on", password_rule(secret), "~" + keys.prefix() + "*", "+@all"}};
}

// `nemuri host add` adds a password to this user for each new host. set_users() keeps these
// passwords.
User newcomer(const ServerSettings& settings) {
  const Keys keys{settings.pool};
  return {kNewcomer,
          {"on", "clearselectors", "-@all", "+auth", "+ping",
           "(+get +getdel ~" + keys.join("*") + ")", "(+set %W~" + keys.application() + ")"}};
}

// Selectors allow each command only on certain keys. With one common list, a host could replace its
// stream `stats:H` by a hash, and the controller's read of all streams would fail. A host cannot
// read what it writes. Otherwise it could keep Redis busy with copying a long text.
User agent(const ServerSettings& settings, const HostId& host, const std::string& secret) {
  const Keys keys{settings.pool};
  return {agent_user(host),
          {"on", password_rule(secret), "-@all", "+auth", "+ping", "+time",
           "(+hset ~" + keys.host(host) + ")", "(+xread +xrevrange %R~" + keys.orders(host) + ")",
           "(+get %R~" + keys.certificate(host) + " %R~" + keys.revoked() + ")",
           "(+xadd %W~" + keys.stats(host) + " %W~" + keys.replies(host) + ")"}};
}

Result<Unit> check_name(const std::string& name) {
  const auto fine = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  if (!name.empty() && name.size() <= kLongestName && std::all_of(name.begin(), name.end(), fine))
    return Unit{};
  return Error{Errc::refused, "\"" + name +
                                  "\" can't be a pool or host of an own Redis: it goes into key "
                                  "patterns and file names; use letters, digits, '.', '_', '-'"};
}

// Creates a new secret only if there is none, or if the old one names another certificate. If
// others can read a secret, the operator must decide what to do.
Result<std::string> secret_of(const ServerSettings& settings, const std::string& name,
                              const std::string& certificate = {}) {
  const std::string path = settings.state_dir + kSecrets + "/" + name;
  auto kept = read_password(path);
  const bool missing = !kept.ok() && kept.error().code == Errc::unreachable;
  if (!missing && (!kept.ok() || kept.value().ends_with(certificate))) return kept;
  if (!missing)
    log::warn(
        "new password for {}, as Redis has another certificate: join this host again "
        "(nemuri host add)",
        name);
  const std::string secret = random_hex(kSecretBytes) + certificate;
  const auto written = write_private_file(path, secret + "\n");
  if (!written.ok()) return written.error();
  return secret;
}

Result<std::vector<User>> users_of(const ServerSettings& settings) {
  auto named = check_name(settings.pool);
  if (!named.ok()) return named.error();
  const auto own = secret_of(settings, "controller");
  if (!own.ok()) return own.error();
  const auto certificate = own_certificate(settings.state_dir + kCertificate);
  if (!certificate.ok()) return certificate.error();
  std::vector<User> users{nobody(), newcomer(settings), controller(settings, own.value())};
  for (const HostId& host : settings.hosts) {
    named = check_name(host.text);
    if (!named.ok()) return named.error();
    const auto secret = secret_of(settings, agent_user(host), certificate.value());
    if (!secret.ok()) return secret.error();
    users.push_back(agent(settings, host, secret.value()));
  }
  return users;
}

// Returns the commands that change the server's users from `present` to `users`. We do not use ACL
// LOAD, because it disconnects all clients. "reset" removes the old rules of an existing user.
Commands commands_for(const std::vector<User>& users, const Value& present) {
  Commands commands;
  std::set<std::string> wanted;
  for (const User& user : users) {
    Words words{"ACL", "SETUSER", user.name};
    if (user.name != kNewcomer) words.emplace_back("reset");
    words.insert(words.end(), user.rules.begin(), user.rules.end());
    commands.push_back(std::move(words));
    wanted.insert(user.name);
  }
  for (const Value& user : present.items)
    if (!wanted.contains(user.text)) commands.push_back({"ACL", "DELUSER", user.text});
  return commands;
}

/// Runs the commands one after the other, and stops at the first error.
void run_in_turn(Connection& connection, Commands commands, Done<Unit> done) {
  if (commands.empty()) return done(Unit{});
  const Words words = std::move(commands.front());
  commands.erase(commands.begin());
  connection.command(words, [&connection, commands = std::move(commands),
                             done = std::move(done)](const Result<Value>& reply) mutable {
    if (!reply.ok()) return done(reply.error());
    run_in_turn(connection, std::move(commands), std::move(done));
  });
}

bool is_in_path(const std::string& program) {
  const char* path = std::getenv("PATH");
  std::istringstream folders{path != nullptr ? path : "/usr/bin"};
  for (std::string folder; std::getline(folders, folder, ':');)
    if (access((std::filesystem::path{folder} / program).c_str(), X_OK) == 0) return true;
  return false;
}

}  // namespace

std::string installed_variant() {
  return !is_in_path("redis-server") && is_in_path("valkey-server") ? "valkey" : "redis";
}

std::string password_rule(const std::string& secret) {
  return "#" + digest_of(secret);
}

Result<std::string> users_file(const ServerSettings& settings) {
  const auto users = users_of(settings);
  if (!users.ok()) return users.error();
  std::string text;
  for (const User& user : users.value()) {
    text.append("user ").append(user.name);
    for (const std::string& rule : user.rules)
      text.append(" ").append(rule);
    text.append("\n");
  }
  return text;
}

void set_users(Connection& connection, const ServerSettings& settings, Done<Unit> done) {
  connection.command({"ACL", "USERS"}, [&connection, settings, done = std::move(done)](
                                           const Result<Value>& present) mutable {
    if (!present.ok()) return done(present.error());
    const auto users = users_of(settings);
    if (!users.ok()) return done(users.error());
    Commands commands = commands_for(users.value(), present.value());
    commands.push_back({"CONFIG", "SET", "maxmemory", std::to_string(most_memory(settings))});
    commands.push_back({"CONFIG", "SET", "tls-port", "0"});  // an older nemuri may have opened it
    run_in_turn(connection, std::move(commands), std::move(done));
  });
}

}  // namespace drivers::redis
