// Schedules migrations by deadline and bandwidth. Source: [21] Stage, Setzer, ICSE CLOUD 2009.
//
// Each move has a deadline. The move that must begin first gets the links of its two hosts. Other
// moves wait for free links, so that migrations do not slow each other down.
//
// Our guesses: The paper describes an architecture and leaves the choice of moves open. We take
// them from relieve_overloads() and consolidate(). A saturated host must be relieved at once, a
// host at the threshold within a minute, and a drain has an hour. A policy cannot set the bandwidth
// of a migration. So a move needs a whole link, or half of it if it would miss its deadline.
#include <algorithm>

#include "tools/sim/planners/common.h"

namespace planners {

namespace {

class NetworkAware final : public Planner {
  static constexpr Limits kLimits{};

  struct Request {
    VmView* vm;
    HostView* to;
    Motive motive;
    double slack_s;  ///< how long the move can wait and still meet its deadline
  };

  // A move that has to wait is planned again in the next review, with the loads of that time.
  void review(ClusterView& cluster) override {
    relieve_overloads(cluster, kLimits, Motive::overload);
    if (some_wait_ || is_time_to_consolidate(cluster)) consolidate(cluster, kLimits);
    const std::vector<Request> requests = take_requests(cluster);
    std::map<const HostView*, std::size_t> begun;
    for (const Request& request : requests) {
      const auto has_bandwidth = [&](const HostView* host) {
        const actors::Occupancy& use = host->host->use;
        return use.leaving.size() + use.coming.size() + begun[host] < (request.slack_s > 0 ? 1 : 2);
      };
      if (!has_bandwidth(request.vm->from) || !has_bandwidth(request.to) ||
          !request.to->fits(request.vm->need()))
        continue;
      ++begun[request.vm->from], ++begun[request.to];
      send(cluster, *request.vm, *request.to, request.motive);
    }
    some_wait_ = cluster.steps() < requests.size();
  }

  // Takes the moves out of the plan. The most urgent comes first.
  static std::vector<Request> take_requests(ClusterView& cluster) {
    std::vector<Request> out;
    for (const actors::Move& move : cluster.moves())
      out.push_back({&cluster.vm(move.vm), cluster.vm(move.vm).host, move.motive, 0});
    cluster.undo(0);
    for (Request& request : out) {
      const actors::Transfer& transfer = cluster.transfer(*request.vm);
      request.slack_s = deadline_s(request) - ratio(transfer.memory.count, transfer.link_s.count);
    }
    std::ranges::stable_sort(out, {}, &Request::slack_s);
    return out;
  }

  static double deadline_s(const Request& request) {
    constexpr double kOfDrain = 3'600, kAtThreshold = 60;
    if (request.motive == Motive::drain) return kOfDrain;
    return kAtThreshold * (1 - cpu_share(*request.vm->from)) / (1 - kLimits.overloaded);
  }

  bool some_wait_ = false;
};

}  // namespace

std::unique_ptr<Planner> make_network_aware(const Setup&) {
  return std::make_unique<NetworkAware>();
}

}  // namespace planners
