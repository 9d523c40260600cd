// The migration network. Each host has a bandwidth for sending and the same for receiving, and its
// flows share it.
//
// A flow gets the smaller of its shares on both hosts. Rates change when a flow begins or ends. The
// duration of a flow is rounded up to whole milliseconds.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "reactor/scheduler.h"

namespace drivers::sim {

class Network {
 public:
  using FlowId = std::int64_t;
  static constexpr std::int64_t kNoLimit = std::int64_t{1} << 60;

  /// `bytes_s`: what one host can send, and what it can receive.
  Network(reactor::Scheduler& loop, std::int64_t bytes_s) : loop_(loop), bytes_s_(bytes_s) {}

  /// `told` is called when the rate of a host changes. `bytes_s` is sent plus received.
  void on_rate(std::function<void(std::size_t host, std::int64_t bytes_s)> told) {
    on_rate_ = std::move(told);
  }

  /// Runs `done` when all bytes have arrived, but never from inside this call.
  FlowId send(std::size_t from, std::size_t to, std::int64_t bytes, reactor::Work done,
              std::int64_t max_bytes_s = kNoLimit);
  /// Bytes that have not arrived yet. 0 after the flow has ended.
  std::int64_t left(FlowId flow) const;
  /// Ends the flow without a call of its `done`.
  void cancel(FlowId flow);
  /// While `held`, nothing moves to or from the host. Its flows continue afterwards.
  void hold(std::size_t host, bool held);
  bool held(std::size_t host) const { return held_.contains(host); }

 private:
  struct Flow {
    std::size_t from, to;
    std::int64_t max = 0;   ///< bytes per second
    std::int64_t left = 0;  ///< still to send at `since`, in thousandths of a byte
    std::int64_t rate = 0;  ///< bytes per second (= thousandths of a byte per millisecond)
    reactor::Instant since{};
    int changes = 0;  ///< counts changes of `rate`, so that older timers are ignored
    reactor::Work done{};
  };

  /// The network interface of a host.
  struct Port {
    std::set<FlowId> sending, receiving;
    std::int64_t rate = 0;  ///< sum of its flows, as last reported to on_rate_
  };

  void share(std::initializer_list<std::size_t> hosts);
  std::int64_t rate_of(const Flow& flow) const;
  void tell_rate(std::size_t host);
  void set_alarm(FlowId id, Flow& flow);
  void end(FlowId id, int changes);

  reactor::Scheduler& loop_;
  const std::int64_t bytes_s_;
  FlowId last_ = 0;
  std::map<FlowId, Flow> flows_;
  std::set<std::size_t> held_;
  std::map<std::size_t, Port> ports_;
  std::function<void(std::size_t, std::int64_t)> on_rate_;
};

}  // namespace drivers::sim
