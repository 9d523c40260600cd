#include "drivers/power/waker.h"

#include <algorithm>
#include <utility>

#include "reactor/invariant.h"

namespace drivers::power {

using actors::HostId;
using actors::ports::BmcIdentity;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

std::string no_reader(const HostId& host) {
  return "host " + host.text +
         " has no `power_command:` in conf.yaml, and no wake method that reads the power state";
}

}  // namespace

Waker::Waker(reactor::Loop& loop, PoolDrivers ways, std::int64_t operations)
    : loop_(loop), serve_(loop, [this] { serve(); }) {
  configure(std::move(ways), operations);
}

void Waker::configure(PoolDrivers&& ways, std::int64_t operations) {
  INVARIANT(operations > 0);
  operations_ = static_cast<std::size_t>(operations);
  hosts_.clear();
  for (Slot& slot : slots_)
    slot.retired = true;
  for (auto& [host, of_host] : ways)
    add(host, std::move(of_host));
  serve_.start({});
}

Waker::Slot* Waker::add(std::unique_ptr<PowerDriver> driver) {
  return &slots_.emplace_back(Slot{.driver = std::move(driver)});
}

void Waker::add(const HostId& host, HostDrivers ways) {
  Host& added = hosts_[host];
  for (auto& driver : ways.wake)
    added.wake.push_back(add(std::move(driver)));
  const auto reads = [](const Slot* slot) { return slot->driver->reads(); };
  const auto first = std::ranges::find_if(added.wake, reads);
  if (ways.reader != nullptr)
    added.reader = add(std::move(ways.reader));
  else if (first != added.wake.end())
    added.reader = *first;
}

void Waker::wake(const HostId& host, int driver, Done<Unit> done) {
  const auto found = hosts_.find(host);
  if (found == hosts_.end() || found->second.wake.empty())
    return fail(std::move(done), Errc::refused,
                "host " + host.text + " has no `wake:` in conf.yaml; give it one");
  const auto& ways = found->second.wake;
  const auto place = std::min(static_cast<std::size_t>(std::max(driver, 0)), ways.size() - 1);
  enqueue(wakes_, *ways[place], std::move(done), &PowerDriver::wake);
}

Waker::Slot* Waker::reader_of(const HostId& host) const {
  const auto found = hosts_.find(host);
  return found == hosts_.end() ? nullptr : found->second.reader;
}

void Waker::power_off(const HostId& host, Done<Unit> done) {
  Slot* reader = reader_of(host);
  if (reader == nullptr || !reader->driver->powers_off())
    return fail(std::move(done), Errc::refused,
                "neither `ipmi` nor `redfish` reads the power state of host " + host.text);
  enqueue(wakes_, *reader, std::move(done), &PowerDriver::power_off);
}

void Waker::identify(const HostId& host, Done<BmcIdentity> done) {
  Slot* reader = reader_of(host);
  if (reader == nullptr) return fail(std::move(done), Errc::refused, no_reader(host));
  const BmcIdentity known{.address = reader->driver->address(),
                          .cuts_power = reader->driver->powers_off()};
  const Done<std::string> finish = [known,
                                    done = std::move(done)](const Result<std::string>& uuid) {
    if (!uuid.ok()) return done(uuid.error());
    done(BmcIdentity{known.address, uuid.value(), known.cuts_power});
  };
  if (!reader->driver->reads_uuid()) return loop_.post([finish] { finish(std::string{}); });
  enqueue(reads_, *reader, finish, &PowerDriver::read_uuid);
}

void Waker::read(const HostId& host, Done<Power> done) {
  Slot* reader = reader_of(host);
  if (reader == nullptr) return fail(std::move(done), Errc::refused, no_reader(host));
  Slot& slot = *reader;
  slot.readers.push_back(std::move(done));
  if (slot.readers.size() > 1) return;
  const Done<Power> tell_all = [&slot](const Result<Power>& result) {
    for (const auto& waiting : std::exchange(slot.readers, {}))
      waiting(result);
  };
  enqueue(reads_, slot, tell_all, &PowerDriver::read);
}

template <class T>
void Waker::fail(Done<T> done, Errc code, std::string detail) {
  loop_.post([done = std::move(done), error = Error{code, std::move(detail)}] { done(error); });
}

template <class T>
void Waker::enqueue(Queue& queue, Slot& slot, Done<T> done, void (PowerDriver::*call)(Done<T>)) {
  if (wakes_.size() + reads_.size() >= kMaxWaiting)
    return fail(std::move(done), Errc::unreachable,
                std::to_string(kMaxWaiting) + " operations wait already; this one was not begun");
  const auto finish = [this, &slot, done = std::move(done)](Result<T> result) {
    ended(slot);
    done(std::move(result));
  };
  ++slot.calls;
  queue.push_back({&slot, [call, finish](PowerDriver& driver) { (driver.*call)(finish); }});
  serve_.start({});
}

void Waker::ended(Slot& slot) {
  INVARIANT(slot.busy);
  slot.busy = false;
  --slot.calls;
  --in_flight_;
  serve_.start({});
}

void Waker::serve() {
  serve(wakes_);
  serve(reads_);
  std::erase_if(slots_, [](const Slot& slot) {
    return slot.retired && slot.calls == 0 && slot.readers.empty();
  });
}

void Waker::serve(Queue& queue) {
  for (auto next = queue.begin(); next != queue.end() && in_flight_ < operations_;) {
    const auto job = next++;
    if (job->slot->busy) continue;
    job->slot->busy = true;
    ++in_flight_;
    job->start(*job->slot->driver);
    queue.erase(job);
  }
}

}  // namespace drivers::power
