// A pool that never changes by itself: `a` runs on h1, and `off` is shut off on h2, which sleeps.
#pragma once

#include "drivers/gateway/gateway.h"

struct FakeBroker final : actors::ports::Broker {
  using PoolVm = actors::ports::PoolVm;

  FakeBroker() {
    (void)kept.put(all[1].id,
                   {.host = {"h2"}, .xml = "<domain><graphics passwd='secret'/></domain>"});
  }

  bool is_ready() const override { return true; }
  std::vector<PoolVm> vms() const override { return all; }
  std::optional<PoolVm> find(const actors::VmId& vm) const override {
    const auto found = std::ranges::find(all, vm, &PoolVm::id);
    return found == all.end() ? std::nullopt : std::optional{*found};
  }
  const actors::ports::Definitions& definitions() const override { return kept; }
  std::vector<actors::HostId> hosts() const override { return awake; }
  std::vector<actors::HostId> all_hosts() const override { return {{"h1"}, {"h2"}}; }
  std::vector<actors::HostId> hosts_with_object(const std::string&, bool) const override {
    return {};
  }
  std::vector<actors::HostId> hosts_with_volume(const std::string&) const override { return {}; }
  Later<std::vector<actors::HostId>> hosts_with_twin(const actors::HostId&, const std::string&,
                                                     const std::vector<actors::HostId>&) override {
    return std::make_shared<std::optional<std::vector<actors::HostId>>>(std::in_place);
  }
  reactor::Result<std::string> uri_of(const actors::HostId& host) const override {
    if (host.text == "h1" && !uri.empty()) return uri;
    return reactor::Error{reactor::Errc::unreachable, host.text + " is asleep"};
  }
  bool is_shared(const std::string&) const override { return false; }
  std::vector<std::string> missing_mounts(const actors::HostId&) const override { return missing; }
  std::optional<std::string> object_name(const std::string&) const override { return {}; }
  Ticket claim(actors::ports::Claim) override { return ++claims; }
  std::optional<reactor::Result<actors::ports::Grant>> poll(Ticket) override {
    return actors::ports::Grant{all[0].id, {"h1"}};
  }
  void release(Ticket, std::optional<reactor::Error> error) override {
    outcomes.push_back(std::move(error));
  }
  Ticket refresh(const actors::HostId&, const actors::VmId&) override { return 0; }
  bool is_done(Ticket) const override { return true; }

  std::vector<PoolVm> all{{{0, 1}, "a", {"h1"}, true}, {{0, 2}, "off", {"h2"}}};
  std::vector<actors::HostId> awake{{"h1"}};
  actors::ports::Definitions kept;
  std::string uri;  ///< of h1
  std::vector<std::string> missing;
  Ticket claims = 0;
  std::vector<std::optional<reactor::Error>> outcomes;
};
