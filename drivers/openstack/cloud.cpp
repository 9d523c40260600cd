#include "drivers/openstack/cloud.h"

#include <condition_variable>

#include "drivers/openstack/doctor.h"
#include "drivers/openstack/migration.h"
#include "drivers/openstack/reader.h"
#include "reactor/thread_pool.h"

namespace drivers::openstack {

using actors::ports::Done;
using reactor::Unit;

namespace {

Transport over_http(const std::stop_token& stop) {
  // A std::function must be copyable, and a client is not.
  const auto client = std::make_shared<http::Client>(stop);
  return {[client](const http::Request& request) { return client->ask(request); },
          [stop](reactor::Duration time) {
            std::mutex mutex;
            std::unique_lock lock{mutex};
            std::condition_variable_any{}.wait_for(lock, stop, time, [] { return false; });
            return !stop.stop_requested();
          }};
}

/// Each call blocks a thread. Migrations have their own, so that they never delay their abort.
class OpenStack final : public actors::ports::Cloud {
 public:
  OpenStack(reactor::Scheduler& loop, const OpenStackSettings& settings)
      : loop_(loop), session_(settings) {}
  ~OpenStack() override { stop_.request_stop(); }
  OpenStack(const OpenStack&) = delete;
  OpenStack& operator=(const OpenStack&) = delete;

  void read(std::vector<HostId> hosts, Done<actors::ports::CloudReading> done) override {
    run(reads_, done, [this, hosts](Api& api) { return reader_.read(api, hosts); });
  }
  void cordon(const HostId& host, bool on, Done<Unit> done) override {
    run(calls_, done, [=](Api& api) { return on ? disable(api, host) : enable(api, host); });
  }
  void migrate(const actors::ports::MigrateCall& call, Done<Unit> done) override {
    run(migrations_, done, [call](Api& api) { return live_migrate(api, call); });
  }
  void abort(const HostId& /*source*/, const VmId& vm, Done<Unit> done) override {
    run(calls_, done, [vm](Api& api) { return abort_migration(api, vm); });
  }
  void switch_over(const HostId& /*source*/, const VmId& vm, Done<Unit> done) override {
    run(calls_, done, [vm](Api& api) { return force_complete(api, vm); });
  }

 private:
  template <class T>
  void run(reactor::ThreadPool& pool, const Done<T>& done, auto work) {
    const auto call = [this, work] {
      Api api{session_, over_http(stop_.get_token())};
      return attempt([&] { return work(api); });
    };
    const auto answer = [stop = stop_.get_token(), done](reactor::Result<T> result) {
      if (!stop.stop_requested()) done(std::move(result));
    };
    if (!pool.submit(call, answer))
      loop_.post(
          [answer] { answer(Error{Errc::busy, "too many calls to OpenStack are waiting"}); });
  }

  reactor::Scheduler& loop_;
  std::stop_source stop_;
  Session session_;
  Reader reader_;  ///< only for the one thread of `reads_`
  // The pools come last, because their threads use the other members.
  reactor::ThreadPool reads_{loop_, 1, 4}, calls_{loop_, 32, 10'000},
      migrations_{loop_, 256, 1'000};
};

}  // namespace

std::unique_ptr<actors::ports::Cloud> make_cloud(reactor::Scheduler& loop,
                                                 const OpenStackSettings& settings) {
  return std::make_unique<OpenStack>(loop, settings);
}

Findings examine(const OpenStackSettings& settings, const std::vector<PoolHost>& hosts) {
  Session session{settings};
  Transport impatient = over_http({});
  impatient.ask = [ask = impatient.ask](http::Request request) {
    request.limit = reactor::Duration{15'000};
    return ask(request);
  };
  Api api{session, impatient};
  return examine(api, settings, hosts);
}

}  // namespace drivers::openstack
