#include "drivers/openstack/doctor.h"

#include <filesystem>

#include "actors/base/text.h"
#include "drivers/openstack/clouds_yaml.h"
#include "drivers/openstack/reader.h"

namespace drivers::openstack {

namespace {

void check_postcopy(bool wanted, const std::vector<PoolHost>& hosts, Findings& out) {
  std::map<std::optional<bool>, std::string> names;
  for (const PoolHost& host : hosts)
    names[host.permits_postcopy] += " " + host.name.text;
  const std::string permit =
      "set live_migration_permit_post_copy = true in [libvirt] of nova.conf, and restart "
      "nova-compute";
  if (!wanted)
    out.notes.push_back("Servers move by precopy, so busy ones move slowly or never\n  fix: " +
                        (names.contains(false) || !names.contains(true) ? permit + "; then " : "") +
                        "write openstack.postcopy: true");
  if (wanted && names.contains(false))
    out.notes.push_back("Nova does not permit postcopy, so servers move by precopy from:" +
                        names[false] + "\n  fix: " + permit);
  if (wanted && names.contains(std::nullopt))
    out.notes.push_back(
        "nemuri has seen no nova.conf, and trusts openstack.postcopy for:" + names[std::nullopt] +
        "\n  fix: check live_migration_permit_post_copy there; without it, Nova pauses each "
        "migrating guest");
}

void check_services(Api& api, const std::vector<PoolHost>& hosts, Findings& out) {
  const std::vector<ComputeService> services = read_services(api);
  std::set<const ComputeService*> in_pool;
  std::vector<HostId> known;
  for (const PoolHost& host : hosts) {
    const ComputeService* service = find_service(services, host.name);
    in_pool.insert(service);
    service ? known.push_back(host.name) : out.faults.push_back(no_service_of(host.name));
  }
  for (const CloudHost& host : Reader{}.read(api, known).hosts)
    if (const std::string& why = host.duty.empty() ? host.why_closed : host.duty; !why.empty())
      out.notes.push_back(host.host.text + " does not go to sleep: " + actors::clean(why));
  for (const ComputeService& service : services)
    if (service.is_cordoned() && !in_pool.contains(&service))
      out.notes.push_back("nemuri has disabled " + actors::as_name(service.host) +
                          ", which is not in this pool\n  fix: unless another pool has it: "
                          "openstack compute service set --enable " +
                          actors::shell_word(actors::clean(service.host)) + " nova-compute");
}

void check_secrecy(Api& api, const OpenStackSettings& settings, Findings& out) {
  namespace fs = std::filesystem;
  const Token token = api.token();
  const auto is_plain = [](const auto& url) { return !url.second.starts_with("https:"); };
  if (token.trust.any || !read_credential(settings).auth_url.starts_with("https:") ||
      std::ranges::any_of(token.urls, is_plain))
    out.notes.emplace_back(
        "Others on the network can steal nemuri's login to OpenStack\n  fix: use https endpoints, "
        "and "
        "`cacert` instead of `verify: false`");
  const fs::path secure = fs::path{settings.clouds_file}.replace_filename("secure.yaml");
  const fs::path file = fs::exists(secure) ? secure : fs::path{settings.clouds_file};
  if ((fs::status(file).permissions() & fs::perms::others_read) != fs::perms::none)
    out.notes.push_back("All users can read the admin's credential\n  fix: chgrp nemuri " +
                        file.string() + "; chmod 640 " + file.string());
}

}  // namespace

// A reader may list everything, so only the role shows whether nemuri may migrate.
Findings examine(Api& api, const OpenStackSettings& settings, const std::vector<PoolHost>& hosts) {
  Findings out;
  const auto reached = attempt([&] {
    check_services(api, hosts, out);
    check_secrecy(api, settings, out);
    return std::ranges::count(api.token().roles, "admin") > 0;
  });
  if (!reached.ok())
    out.faults.push_back("nemuri cannot use OpenStack: " + actors::clean(reached.error().detail));
  else if (!reached.value())
    out.notes.emplace_back(
        "The application credential lacks the role admin\n  fix: add it, unless Nova's policy lets "
        "another role migrate servers and disable services");
  else
    out.notes.emplace_back("OpenStack: the login works, with the role admin");
  check_postcopy(settings.postcopy, hosts, out);
  return out;
}

}  // namespace drivers::openstack
