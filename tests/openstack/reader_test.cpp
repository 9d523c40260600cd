#include "drivers/openstack/reader.h"

#include "actors/policy/cloud_demand.h"
#include "drivers/openstack/clouds_yaml.h"
#include "drivers/openstack/doctor.h"
#include "tests/openstack/recorded.h"
#include "tests/vm_id.h"

using actors::Headroom;
using actors::ports::CloudVm;
using actors::ports::Scheduling;

namespace {

struct Reading : Recorded {
  CloudHost read(const std::string& host) { return reader.read(api, {{host}}).hosts.at(0); }
  Headroom headroom(const std::string& host) {
    const auto reading = reader.read(api, {{host}});
    demand.add(reading.time, reading.creations);
    for (const auto& creation : reading.creations)
      CHECK_FALSE(demand.is_new(reading.time, creation));
    return demand.headroom(reading.time, std::array{&reading.hosts.at(0)});
  }
  actors::CloudDemand demand;
  drivers::openstack::Reader reader;
};

/// The links of a page that has only this one.
Json links(const char* rel, const char* href) {
  Json out = Json::array();
  out.push_back({{"rel", rel}, {"href", href}});
  return out;
}

CloudVm vm_on(const CloudHost& host, const std::string& name) {
  const auto found = std::ranges::find(host.vms, server(name), &CloudVm::vm);
  REQUIRE(found != host.vms.end());
  return *found;
}

}  // namespace

TEST_CASE_FIXTURE(Reading, "openstack: hosts with their room, zones and servers") {
  const auto hosts = reader.read(api, {{"h1"}, {"h2"}, {"h3.example.org"}, {"other"}}).hosts;
  const CloudHost &h1 = hosts[0], &h2 = hosts[1], &h3 = hosts[2], &other = hosts[3];
  const Allocation flavor{1, {128 << 10}, 1};
  CHECK(h1.scheduling == Scheduling::cordoned);
  CHECK_FALSE(h1.allocated);
  CHECK(h1.zone == "cellar");
  CHECK(headroom("h1") == Headroom{.largest = flavor});
  const auto reading = reader.read(api, {{"h2"}, {"h3"}});
  demand.add(reading.time, reading.creations);
  CHECK(demand.headroom(reading.time, std::array{&reading.hosts.at(0), &reading.hosts.at(1)}) ==
        Headroom{.largest = flavor, .burst = 3, .each = flavor});
  CHECK(h2.scheduling == Scheduling::open);
  CHECK(h2.free.memory.count == 256 << 10);
  CHECK(h2.duty.starts_with("the server " + server("db").text() + " is SHUTOFF there"));
  CHECK(vm_on(h2, "db").pinned == "its status in Nova is SHUTOFF");
  CHECK(h3.zone == h2.zone);
  CHECK(h3.duty.empty());
  CHECK_FALSE(vm_on(h2, "web2").group.empty());
  CHECK(vm_on(h3, "web1") == CloudVm{server("web1"), flavor, "", vm_on(h2, "web2").group, 1});
  CHECK(other.scheduling == Scheduling::closed);
  CHECK(other.why_closed.starts_with("Nova has no compute service on other"));
}

TEST_CASE_FIXTURE(Reading, "openstack: later readings take four requests, and see a deletion") {
  read("h2");
  read("h2");
  requests.clear();
  replies["/servers/detail"] = {reply(recorded("servers_changed"))};
  const CloudHost h2 = read("h2");
  CHECK(requests.size() == 4);
  CHECK(sent("changes-since=20").size() == 1);
  CHECK(h2.vms.size() == 1);
  CHECK(h2.duty.empty());
}

TEST_CASE_FIXTURE(Reading,
                  "openstack: the largest burst of a month sets the room for new servers") {
  const auto burst_of = [&](const std::vector<std::string>& times) {
    Json all = recorded("servers"), one = all["servers"][0];
    all["servers"].clear();
    for (const std::string& time : times) {
      one["id"] = vm_id(time.substr(8)).text();
      all["servers"].emplace_back(one)["created"] = time;
    }
    replies["/servers/detail"] = {reply(all)};
    replies["/os-services?"] = {services_with({{"updated_at", "2099-02-01T00:00:00"}})};
    reader = {};
    demand = {};
    return headroom("h2").burst;
  };
  CHECK(burst_of({"2099-01-01T10:00:00", "2099-01-01T10:00:01"}) == 0);
  CHECK(burst_of({"2099-01-09T10:00:00", "2099-01-09T10:04:00", "2099-01-09T10:08:00",
                  "2099-01-20T10:00:00"}) == 2);
  std::vector<std::string> nine;
  for (char second = '1'; second <= '9'; ++second)
    nine.push_back(std::string{"2099-01-09T10:00:0"} + second);
  CHECK(burst_of(nine) == 4);  // one host
}

TEST_CASE_FIXTURE(Reading, "openstack: a server that found no host asks for a spare, for a while") {
  Json all = recorded("servers");
  all["servers"][0].update({{"OS-EXT-SRV-ATTR:host", nullptr}, {"created", "2099-01-01T10:00:00"}});
  const auto spares = [&](const char* status, const char* now) {
    all["servers"][0]["status"] = status;
    replies["/servers/detail"] = {reply(all)};
    replies["/os-services?"] = {services_with({{"updated_at", now}})};
    return headroom("h1").spares;
  };
  CHECK(spares("BUILD", "2099-01-01T10:00:01") == 0);
  CHECK(spares("ERROR", "2099-01-01T10:00:06") == 1);
  CHECK(spares("DELETED", "2099-01-01T10:05:00") == 1);
  CHECK(spares("DELETED", "2099-01-01T10:31:00") == 0);
}

TEST_CASE_FIXTURE(Reading, "openstack: a list of several pages is read to its end") {
  Json first = recorded("servers"), second = first;
  first["servers"].erase(first["servers"].begin() + 1, first["servers"].end());
  first["servers_links"] = links("next", "http://inside:8774/servers/detail?limit=1&marker=m");
  second["servers"].erase(0);
  replies["/servers/detail"] = {reply(first), reply(second)};
  CHECK(read("h2").vms.size() == 2);
  CHECK(sent("/servers/detail?limit=1&marker=m").size() == 1);
  CHECK(sent("inside").empty());
}

TEST_CASE_FIXTURE(Reading, "openstack: a duty on a later page of Neutron's agents counts") {
  const auto page = [](const char* type, const char* link) {
    Json out;
    out["agents"].push_back({{"host", "h3"}, {"agent_type", type}});
    out["agents_links"] = links(link, "http://neutron/v2.0/agents?marker=x");
    return reply(out);
  };
  replies["/v2.0/agents"] = {page("Metadata agent", "next"), page("Metering agent", "next"),
                             page("L3 agent", "previous")};
  CHECK(read("h3").duty == "it runs Neutron's L3 agent");
  CHECK(sent("/v2.0/agents").size() == 3);
}

TEST_CASE_FIXTURE(Reading, "openstack: server groups are read beyond a short page") {
  Json other = recorded("groups"), none = other;
  other["server_groups"][0].update({{"id", "other"}, {"members", Json::array()}});
  none["server_groups"].clear();
  replies["/os-server-groups"] = {reply(other), reply(recorded("groups")), reply(none)};
  CHECK(vm_on(read("h3"), "web1").at_most == 1);
  CHECK(sent("&offset=1").size() == 1);
}

TEST_CASE_FIXTURE(Reading,
                  "openstack: affinity pins servers, and soft anti-affinity keeps them apart") {
  for (const std::string policy : {"affinity", "soft-affinity", "soft-anti-affinity"}) {
    Json groups = recorded("groups");
    groups["server_groups"][0]["policy"] = policy;
    replies["/os-server-groups"] = {reply(groups)};
    reader = {};
    const CloudVm vm = vm_on(read("h3"), "web1");
    CHECK(vm.pinned.empty() == has(policy, "anti"));
    CHECK(vm.at_most == (has(policy, "anti") ? 1 : 0));
  }
}

TEST_CASE_FIXTURE(Reading,
                  "openstack: a user's endless number in a server group stops no reading") {
  std::string text = actors::print_json(recorded("groups"));
  text.insert(text.find(R"("rules":{)") + 9, R"("max_server_per_host":)" + std::string(400, '9'));
  replies["/os-server-groups"] = {drivers::http::Answer{200, text, "", ""}};
  CHECK(vm_on(read("h3"), "web1").at_most > 1'000);
}

TEST_CASE_FIXTURE(Reading, "openstack: a user's half of a surrogate pair spoils only that text") {
  for (const auto& [sent, understood] : {std::pair{R"(\ud800)", "\ufffd"},
                                         {R"(\uDC00\ud800x)", "\ufffd\ufffdx"},
                                         {R"(\ud800\ud83d\ude34)", "\ufffd\U0001f634"},
                                         {R"(\\ud800)", R"(\ud800)"}}) {
    const std::string text = R"({"name":")" + std::string{sent} + R"(","id":"a"})";
    replies["/odd"] = {drivers::http::Answer{200, text, "", ""}};
    CHECK(api.get(Service::nova, "/odd") == Json{{"name", understood}, {"id", "a"}});
  }
}

TEST_CASE_FIXTURE(Reading,
                  "openstack: an allocation without a server becomes a duty after ten minutes") {
  replies["/servers/detail"] = {reply({{"servers", Json::array()}})};
  CHECK(read("h3").duty.empty());
  for (int reading = 0; reading < 120; ++reading)
    read("h3");
  CHECK(has(read("h3").duty, "fits no server"));
}

TEST_CASE_FIXTURE(Reading, "openstack: only nemuri's own reason is a cordon") {
  const auto scheduling = [&](const Json& values) {
    replies["/os-services?"] = {services_with(values)};
    return read("h1").scheduling;
  };
  CHECK(scheduling({{"state", "down"}}) == Scheduling::cordoned);
  CHECK(scheduling({{"disabled_reason", "new disks"}}) == Scheduling::closed);
  CHECK(scheduling({{"disabled_reason", nullptr}}) == Scheduling::closed);
  CHECK(scheduling({{"forced_down", true}}) == Scheduling::closed);
  CHECK(scheduling({{"status", "enabled"}}) == Scheduling::down);  // Placement still has its trait
}

TEST_CASE_FIXTURE(Reading, "openstack: a host that Placement does not offer is full") {
  replies["/allocation_candidates"] = {reply({{"provider_summaries", Json::object()}})};
  CHECK(read("h1").allocated);
  CHECK(read("h1").free == Allocation{});
}

TEST_CASE_FIXTURE(Reading,
                  "openstack: routers and DHCP are duties, and a dead agent closes the host") {
  const auto with = [&](const std::string& agent) {
    set_agents({R"([{"host": "h3.example.org", )" + agent + "}]"});
    return read("h3");
  };
  CHECK(with(R"("agent_type": "DHCP agent")").duty == "it runs Neutron's DHCP agent");
  CHECK_FALSE(with(R"("agent_type": "L3 agent")").duty.empty());
  CHECK(with(R"("agent_type": "L3 agent", "configurations": {"agent_mode": "dvr"})").duty.empty());
  CHECK(with(R"("agent_type": "Open vSwitch agent", "alive": true)").scheduling ==
        Scheduling::open);
  CHECK(with(R"("agent_type": "Open vSwitch agent", "alive": false)").scheduling ==
        Scheduling::down);
}

TEST_CASE_FIXTURE(Reading, "openstack: an expired token is renewed once") {
  replies["/os-services?"].push_front(reply({}, 401));
  CHECK(read("h2").scheduling == Scheduling::open);
  CHECK(sent("http://keystone:5000/v3/auth/tokens").size() == 2);
  replies["/os-services?"] = {reply({}, 401)};
  CHECK(error_of([&] { return read("h2"); }).code == Errc::refused);
  CHECK(sent("/auth/tokens").size() == 3);
}

TEST_CASE_FIXTURE(Reading,
                  "openstack: any bad answer of any service is an error without a secret") {
  for (auto& [part, usual] : replies) {
    if (part == "/action" || part == "/migrations/" || part == "/os-services/") continue;
    for (const Reply& bad :
         {reply({}, 503), reply(Json::array({1})), reply("text"),
          Reply{drivers::http::Answer{500, std::string(100'000, '[') + std::string(100'000, ']'),
                                      "", ""}},
          Reply{drivers::http::Answer{200, "<html>", "", ""}},
          Reply{Error{Errc::unreachable, "no route"}}}) {
      const auto before = std::exchange(usual, {bad});
      Session fresh{settings};
      Api other{fresh, transport};
      const std::string text =
          error_of([&] { return drivers::openstack::Reader{}.read(other, {{"h1"}}); }).detail;
      CHECK_FALSE((text.empty() || has(text, "hush") || has(text, "secret-token")));
      usual = before;
    }
  }
}

TEST_CASE_FIXTURE(Reading, "clouds.yaml: secure.yaml completes it, and each fault has advice") {
  const auto credential = [&](const char* name = "lab") {
    return read_credential({name, folder.file("clouds.yaml")});
  };
  CHECK(error_of([&] { return credential("typo"); }).detail.ends_with("correct openstack.cloud"));
  write_clouds("auth: {application_credential_secret: 'hush");
  CHECK(error_of(credential).detail.ends_with("is no valid clouds.yaml"));
  write_clouds(
      "interface: internalURL, cacert: /ca, auth: {auth_url: u, application_credential_id: i}");
  CHECK(has(error_of(credential).detail, "lacks auth.application_credential_secret"));
  write_clouds("auth: {application_credential_secret: s}", "secure.yaml");
  CHECK(credential().secret + credential().interface + credential().trust.ca_file ==
        "sinternal/ca");
  CHECK(has(error_of([&] { return read("h1"); }).detail, "catalog has no Nova"));
}

TEST_CASE_FIXTURE(Reading, "clouds.yaml: each line is read as OpenStack's clients do, or refused") {
  const auto credential = [&](const std::string& text) {
    std::ofstream{folder.file("clouds.yaml")} << text;
    return read_credential({"lab", folder.file("clouds.yaml")});
  };
  const std::string base =
      "clouds:\n  base: &base\n"
      "    auth: {auth_url: u, application_credential_id: i, application_credential_secret: s}\n";
  const std::string lab = base + "  lab: {<<: *base, verify: no}\n";
  CHECK(credential(lab).secret == "s");
  CHECK(credential(lab).trust.any);
  const auto fault = [&](const std::string& text) {
    return error_of([&] { return credential(text); }).detail;
  };
  CHECK(fault(lab + base).ends_with(":5: `clouds` is given twice; keep one"));
  CHECK(fault(lab + "---\nclouds: {}\n").ends_with(":5: is no valid clouds.yaml"));
}

TEST_CASE_FIXTURE(Reading,
                  "doctor: the rights, the names of hosts, forgotten cordons and postcopy") {
  const Findings found = examine(api, settings, {{{"h2"}, true}, {{"h3"}, false}, {{"h9"}, {}}});
  REQUIRE(found.faults.size() == 1);
  CHECK(has(found.faults[0], "no compute service on h9"));
  for (const char* part : {"h2 does not go to sleep", "--enable h1 nova-compute", "the login works",
                           "steal nemuri's login", "by precopy from: h3", "postcopy for: h9"})
    CHECK_MESSAGE(
        std::ranges::any_of(found.notes, [&](const auto& note) { return has(note, part); }), part);
  replies["/os-services?"] = {reply(recorded("forbidden"), 403)};
  CHECK(examine(api, settings, {}).faults.at(0).ends_with("the credential needs the role admin"));
}
