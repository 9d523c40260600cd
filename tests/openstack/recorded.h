// An OpenStack that gives the answers in answers/, which tests/cloud/record.py has recorded. There,
// web1 on h3 and web2 on h2 keep apart, db is stopped on h2, and h1 is empty and cordoned. Neutron
// was a stub, so tests write its agents by hand.
#pragma once

#include <doctest/doctest.h>

#include <deque>
#include <fstream>

#include "actors/base/json.h"
#include "drivers/openstack/api.h"
#include "reactor/fd.h"
#include "tests/temp_folder.h"

using namespace drivers::openstack;

inline Json recorded(const std::string& name) {
  return actors::parse_json(
      reactor::read_file(NEMURI_SOURCE_DIR "/tests/openstack/answers/" + name + ".json").value());
}

inline VmId server(const std::string& name) {
  const Json all = recorded("servers");
  for (const Json& one : all.at("servers"))
    if (one.at("name") == name) return *VmId::parse(text_at(one, "id"));
  return {};
}

inline bool has(const std::string& text, const std::string& part) {
  return text.contains(part);
}

struct Recorded {
  using Reply = reactor::Result<drivers::http::Answer>;
  static Reply reply(const Json& body, int status = 200) {
    return drivers::http::Answer{status, body.is_null() ? "" : actors::print_json(body), "",
                                 "secret-token"};
  }

  Recorded() {
    write_clouds(
        "auth: {auth_url: 'http://keystone:5000/', application_credential_id: i, "
        "application_credential_secret: hush}");
    for (const auto& [part, name] : {std::pair{"/v3/auth/tokens", "token"},
                                     {"/os-services?", "services"},
                                     {"/allocation_candidates", "candidates"},
                                     {"/servers/detail", "servers"},
                                     {"/os-hypervisors", "hypervisors"},
                                     {"/os-aggregates", "aggregates"},
                                     {"/flavors", "flavors"},
                                     {"/os-server-groups", "groups"}})
      replies[part] = {reply(recorded(name))};
    set_agents({"[]"});
    replies["/os-services/"] = {reply(Json::object())};
    replies["/action"] = replies["/migrations/"] = {reply({}, 202)};
  }

  void write_clouds(const std::string& entry, const char* file = "clouds.yaml") const {
    std::ofstream{folder.file(file)} << "clouds: {lab: {" << entry << "}}";
  }
  void set_agents(const std::vector<std::string>& lists) {
    replies["/v2.0/agents"].clear();
    for (const std::string& list : lists)
      replies["/v2.0/agents"].push_back(reply({{"agents", actors::parse_json(list)}}));
  }
  /// The bodies of the requests whose URL has this part.
  std::vector<std::string> sent(const std::string& part) const {
    std::vector<std::string> out;
    for (const auto& request : requests)
      if (has(request.url, part)) out.push_back(request.body);
    return out;
  }

  /// By a part of the URL. Each reply is given once, and the last one for ever.
  std::map<std::string, std::deque<Reply>> replies;
  std::vector<drivers::http::Request> requests;
  TempFolder folder;
  drivers::OpenStackSettings settings{"lab", folder.file("clouds.yaml"), true};
  Session session{settings};
  Transport transport{[this](const drivers::http::Request& request) { return answer(request); },
                      [](reactor::Duration) { return true; }};
  Api api{session, transport};

 private:
  Reply answer(const drivers::http::Request& request) {
    requests.push_back(request);
    const auto found =
        std::ranges::find_if(replies, [&](const auto& one) { return has(request.url, one.first); });
    REQUIRE_MESSAGE(found != replies.end(), request.url);
    Reply next = found->second.front();
    if (found->second.size() > 1) found->second.pop_front();
    return next;
  }
};

/// The services, with other values for h1.
inline Recorded::Reply services_with(const Json& values) {
  Json all = recorded("services");
  for (Json& one : all["services"])
    if (one["host"] == "h1") one.update(values);
  return Recorded::reply(all);
}

Error error_of(const auto& work) {
  const auto result = attempt(work);
  REQUIRE_FALSE(result.ok());
  return result.error();
}
