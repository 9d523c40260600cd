#include "tools/daemon/enrolment.h"

#include <fmt/format.h>

#include "actors/base/json.h"
#include "actors/host/power_profile.h"
#include "drivers/os/addresses.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/redis/access.h"
#include "reactor/resolver.h"
#include "tools/daemon/authorities.h"

namespace tools::daemon {

using drivers::Application;
using drivers::Invitation;
using drivers::Member;
using drivers::config::kMembers;
using drivers::config::kRevoked;
using drivers::redis::Value;
using drivers::redis::Words;
using reactor::Result;
using reactor::Unit;

namespace {

std::filesystem::file_time_type changed_at(const std::string& folder) {
  std::error_code missing;
  return std::filesystem::last_write_time(folder, missing);
}

std::string as_lines(const std::set<std::string>& items) {
  std::string out;
  for (const std::string& item : items)
    out += item + "\n";
  return out;
}

const actors::ports::HostFacts* facts_of(const actors::Pool& pool, const actors::HostId& host) {
  const auto known = pool.hosts.find(host);
  if (known == pool.hosts.end()) return nullptr;
  const auto& info = known->second.actor.info();
  return info && info->facts ? &*info->facts : nullptr;
}

// A machine with several addresses may connect from any of them. So each reports all.
drivers::PkiFiles who_may_connect(const drivers::config::Loaded& config,
                                  const drivers::config::Members& members,
                                  const std::vector<std::string>& revoked,
                                  const actors::Pool& pool) {
  const auto& allowed = config.drivers.firewall_allow;
  std::set<std::string> controllers{allowed.begin(), allowed.end()}, hosts, names;
  const auto add = [](std::set<std::string>& to, const std::vector<std::string>& addresses) {
    std::ranges::copy_if(addresses, std::inserter(to, to.end()), reactor::is_address);
  };
  add(controllers, drivers::os::source_addresses());
  if (const auto proxies = drivers::redis::parse_url(config.drivers.redis.listen); proxies.ok())
    for (const drivers::redis::HostPort& proxy : proxies.value().servers)
      add(controllers, {proxy.host});
  for (const auto& [name, member] : members) {
    if (std::ranges::count(revoked, member.public_key) > 0) continue;
    names.insert(common_name(name, member));
    add(hosts, {member.address, member.migration_address});
  }
  for (const actors::HostConfig& host : config.settings.hosts)
    if (const auto* facts = facts_of(pool, host.name);
        facts != nullptr && facts->addresses && !config.drivers.revoked.contains(host.name))
      add(hosts, *facts->addresses);
  return {{"controllers", as_lines(controllers)},
          {"hosts", as_lines(hosts)},
          {"names", as_lines(names)}};
}

// If one host cannot use RSA key exchange, no host may demand it, or VMs could never leave that
// one.
drivers::PkiFile hosts_without_rsa(const drivers::config::Loaded& config,
                                   const actors::Pool& pool) {
  std::set<std::string> names;
  for (const actors::HostConfig& host : config.settings.hosts) {
    const auto* facts = facts_of(pool, host.name);
    const bool forbids = facts != nullptr && facts->tls && !facts->tls->allows_rsa;
    if (forbids && !config.drivers.revoked.contains(host.name)) names.insert(host.name.text);
  }
  return {drivers::kWithoutRsa, as_lines(names)};
}

void log_if_unwritten(const Result<Unit>& written) {
  if (!written.ok())
    drivers::log::error("the controller may accept revoked keys: {}", written.error().detail);
}

template <class T>
std::optional<T> parsed_reply(const Result<Value>& reply) {
  T out;
  if (reply.ok() && actors::from_json_text(reply.value().text, out)) return out;
  return std::nullopt;
}

}  // namespace

Enrolment::Enrolment(reactor::Loop& loop, drivers::os::DiskQueue& disk,
                     const drivers::redis::Endpoint& redis, const drivers::config::Loaded& config,
                     std::function<const actors::Pool&()> pool, Events events)
    : disk_(disk),
      config_(config),
      keys_(config.settings.pool),
      pool_(std::move(pool)),
      events_(std::move(events)),
      revoked_(drivers::config::revoked_keys(state_dir())),
      members_changed_(changed_at(state_dir() + kMembers)),
      revoked_changed_(changed_at(state_dir() + kRevoked)),
      redis_(loop, redis, {.up = [this] { connected(); }, .down = [](const auto&) {}}, 0,
             drivers::redis::Voice::silent),
      looks_(loop, [this] { look(); }),
      pool_looks_(loop,
                  [this] {
                    follow_pool();
                    offer_new_secrets();
                  }),
      renewals_(loop, [this] { renew_all(); }) {
  constexpr reactor::Duration kOften{250}, kSeldom{2'000}, kDaily{24 * 3'600'000};
  if (const auto members = drivers::config::read_members(state_dir()); members.ok())
    members_ = members.value();
  log_if_unwritten(write_revocation_list(state_dir()));  // before the lease, and before libvirt
  looks_.start(kOften, kOften);
  pool_looks_.start(kSeldom, kSeldom);
  renewals_.start(kDaily, kDaily);
}

// Redis may have lost its data.
void Enrolment::connected() {
  access_ = {};
  follow_pool();
  offer_new_secrets();
  renew_all();
}

void Enrolment::look() {
  follow_members();
  if (!redis_.up()) return;
  if (!due_.empty()) publish_certificates(due_.extract(due_.begin()).value());
  if (admitting_) return;
  redis_.command({"GETDEL", keys_.application()}, [this](const Result<Value>& reply) {
    const auto application = parsed_reply<Application>(reply);
    if (!application) return;
    redis_.command({"GET", keys_.join(application->token)},
                   [this, application](const Result<Value>& saved) {
                     if (const auto invitation = parsed_reply<Invitation>(saved))
                       consider(*application, *invitation);
                   });
  });
}

void Enrolment::follow_members() {
  const auto changed =
      std::pair{changed_at(state_dir() + kMembers), changed_at(state_dir() + kRevoked)};
  if (changed == std::pair{members_changed_, revoked_changed_}) return;
  std::tie(members_changed_, revoked_changed_) = changed;
  const auto members = drivers::config::read_members(state_dir());
  if (!members.ok()) return drivers::log::error("{}", members.error().detail);
  const auto revoked = drivers::config::revoked_keys(state_dir());
  if (members_ == members.value() && revoked_ == revoked) return;
  members_ = members.value();
  revoked_ = revoked;
  // The reload connects to a revoked host again, and that must fail by the new list.
  disk_.run([folder = state_dir()] { return write_revocation_list(folder); },
            [this](const Result<Unit>& written) {
              log_if_unwritten(written);
              events_.reload();
              follow_pool();
            });
}

// The lists of revoked keys get another signature each time, so the revision has only their
// content.
void Enrolment::follow_pool() {
  if (!redis_.up()) return;
  drivers::AccessList next{{}, who_may_connect(config_, members_, revoked_, pool_())};
  next.files.push_back(hosts_without_rsa(config_, pool_()));
  std::string content = actors::json_text(next.files) + actors::json_text(revoked_);
  for (const Purpose purpose : {Purpose::libvirt, Purpose::qemu})
    if (const auto authority = authority_of(state_dir(), purpose))
      content += authority->certificate;
  next.revision = drivers::pki::fingerprint_of(content);
  if (next.revision == access_.revision) return;
  std::ranges::move(files_of_authorities(state_dir()), std::back_inserter(next.files));
  access_ = std::move(next);
  offers_.clear();
  redis_.command({"MSET", keys_.access_list(), actors::json_text(access_), keys_.access_revision(),
                  access_.revision},
                 [this](const Result<Value>& reply) {
                   if (!reply.ok()) access_.revision.clear();
                 });
}

// The invitations last a minute. We write them again until the host reports the new list.
void Enrolment::offer_new_secrets() {
  if (!redis_.up()) return;
  for (const actors::HostConfig& host : config_.settings.hosts) {
    const std::string& name = host.name.text;
    const std::string file = drivers::redis::password_file(state_dir(), host.name);
    if (!members_.contains(name)) continue;
    const auto tokens = drivers::redis::retired_secrets(file);
    if (tokens.empty()) continue;
    const auto* facts = facts_of(pool_(), host.name);
    const bool is_done = facts != nullptr && facts->access_list == access_.revision;
    const Member& member = members_.at(name);
    if (!offers_.contains(name))
      if (const auto sealed = welcome(host, member))
        offers_[name] = actors::json_text(Invitation{name, {}, member.public_key, sealed});
    if (!offers_.contains(name)) continue;
    for (const std::string& token : tokens)
      redis_.command(is_done ? Words{"DEL", keys_.join(token)}
                             : Words{"SET", keys_.join(token), offers_.at(name), "EX", "60"});
    if (!is_done) continue;
    disk_.save("the list of old passwords", [retired = drivers::redis::retired_file(file)] {
      std::remove(retired.c_str());
      return Unit{};
    });
  }
}

// Signing takes some milliseconds, so look() takes one host at a time.
void Enrolment::renew_all() {
  for (const auto& [host, member] : members_)
    due_.insert(host);
}

void Enrolment::publish_certificates(const std::string& host) {
  if (!members_.contains(host) || config_.drivers.revoked.contains({host})) return;
  redis_.command({"SET", keys_.certificate({host}),
                  actors::json_text(certificates_for(state_dir(), host, members_.at(host)))});
}

// The host applies again until it has an answer, so nothing has to be remembered here.
void Enrolment::consider(const Application& application, const Invitation& invitation) {
  const Member& member = application.member;
  if (admitting_) return;
  if (!invitation.public_key.empty() && invitation.public_key != member.public_key) return;
  if (!invitation.address.empty() && invitation.address != member.address) return;
  if (!drivers::pki::is_signed_by(application.signed_text(), application.signature,
                                  member.public_key))
    return;
  const auto known = members_.find(invitation.host);
  const bool replaces = known != members_.end() && known->second.public_key != member.public_key;
  const bool was_admitted = !invitation.public_key.empty() && !invitation.objection;
  admitting_ = true;
  admit(invitation.host, member, [=, this](const Result<Unit>& admitted) {
    admitting_ = false;
    if (admitted.ok() && (replaces || !was_admitted))
      events_.joined({{invitation.host},
                      fmt::format("with the address {} and the key {}", member.address,
                                  drivers::pki::fingerprint_of(member.public_key)),
                      replaces});
    answer(application, invitation, admitted);
  });
}

void Enrolment::answer(const Application& application, Invitation invitation,
                       const Result<Unit>& admitted) {
  const auto host = std::ranges::find(config_.settings.hosts, actors::HostId{invitation.host},
                                      &actors::HostConfig::name);
  invitation.public_key = application.member.public_key;
  invitation.objection = admitted.ok() ? std::nullopt : std::optional{admitted.error().detail};
  if (admitted.ok() && host != config_.settings.hosts.end())
    invitation.welcome = welcome(*host, application.member);
  redis_.command(
      {"SET", keys_.join(application.token), actors::json_text(invitation), "XX", "KEEPTTL"});
}

// Returns the member as it will be saved. A BMC is not used if its address belongs to something
// else.
Result<Member> Enrolment::checked(const std::string& host, Member member) const {
  const auto refuse = [](std::string why) {
    return reactor::Error{reactor::Errc::refused, std::move(why)};
  };
  if (const auto fault = drivers::config::fault_of(member)) return refuse(*fault);
  if (drivers::pki::public_key_in(member.public_key) != member.public_key)
    return refuse("its key is malformed");
  if (std::ranges::count(revoked_, member.public_key) > 0)
    return refuse("it was removed from the pool; type `nemuri-agent --leave`, and use a new line");
  if (member.bmc == member.address) member.bmc.clear();
  for (const auto& [name, other] : members_) {
    if (name == host) continue;
    if (other.address == member.address || other.public_key == member.public_key)
      return refuse(fmt::format(
          "{0} has the address {1}, or the same key; first type there: nemuri host remove {0}",
          name, member.address));
    if (member.bmc == other.bmc || member.bmc == other.address) member.bmc.clear();
  }
  return member;
}

// If another machine gets the name of a member, the old machine is locked out.
//
// Three steps wait for the disk, and each begins the next: the member's file, the list of revoked
// keys with the reload, and the host's password. `done` comes after the last one.
void Enrolment::admit(const std::string& host, const Member& applicant,
                      const drivers::os::DiskQueue::Done& done) {
  const auto member = checked(host, applicant);
  if (!member.ok()) return done(member.error());
  const auto known = members_.find(host);
  if (known != members_.end() && known->second == member.value()) return done(Unit{});
  const bool replaces = known != members_.end() && known->second.public_key != applicant.public_key;
  const auto write = [folder = state_dir(), host, replaces,
                      text = actors::json_text(member.value())] {
    auto step = drivers::os::make_private_folder(folder + kMembers);
    if (step.ok() && replaces) step = lock_out(folder, host);
    if (!step.ok()) return step;
    return drivers::os::write_private_file(drivers::config::member_file(folder, host), text + "\n");
  };
  disk_.run(write, [this, host, done](const Result<Unit>& written) {
    members_changed_ = {};
    follow_members();
    disk_.then([this, host, done, written] {
      publish_certificates(host);
      disk_.then([done, written] { done(written); });
    });
  });
}

// Sealed for the member. None: Redis has no user for the host yet, or no access list.
std::optional<std::string> Enrolment::welcome(const actors::HostConfig& host,
                                              const Member& member) const {
  const auto secret =
      drivers::os::read_password(drivers::redis::password_file(state_dir(), host.name));
  if (!secret.ok() || access_.revision.empty()) return std::nullopt;
  drivers::Welcome out{
      secret.value(), certificates_for(state_dir(), host.name.text, member), access_,
      how_it_sleeps(host, config_.settings.power,
                    {.qemu_user = {}, .address_here = {}, .can_suspend = member.has_s3})};
  if (host.wake_methods.empty() && !member.bmc.empty())
    out.sleep =
        "can sleep when nemuri has a login for its BMC. Type on the management node: nemuri "
        "init --bmc-user USER --bmc-password-file FILE";
  return drivers::pki::seal(actors::json_text(out), member.public_key);
}

}  // namespace tools::daemon
