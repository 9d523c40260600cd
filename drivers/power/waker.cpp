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

std::string too_many() {
  return std::to_string(kMaxWaiting) + " operations wait already; this one was not begun";
}

}  // namespace

Waker::Waker(reactor::Loop& loop, PoolDrivers ways, std::int64_t operations)
    : loop_(loop), serve_(loop, [this] { serve(); }) {
  configure(std::move(ways), operations);
}

void Waker::configure(PoolDrivers&& ways, std::int64_t operations) {
  INVARIANT(operations > 0);
  operations_ = static_cast<std::size_t>(operations);
  std::map<HostId, Host> old = std::exchange(hosts_, {});
  for (Slot& slot : slots_)
    slot.retired = true;
  for (auto& [host, of_host] : ways)
    add(host, std::move(of_host), old[host]);
  serve_.start({});
}

Waker::Slot* Waker::add(std::unique_ptr<PowerDriver> driver, const Host& old) {
  for (Slot* slot : old.wake) {
    if (!slot->driver->is_same_as(*driver)) continue;
    slot->retired = false;
    return slot;
  }
  return &slots_.emplace_back(Slot{.driver = std::move(driver)});
}

void Waker::add(const HostId& host, HostDrivers ways, const Host& old) {
  Host& added = hosts_[host];
  for (auto& driver : ways.wake)
    added.wake.push_back(add(std::move(driver), old));
  const auto reads = [](const Slot* slot) { return slot->driver->reads(); };
  const auto first = std::ranges::find_if(added.wake, reads);
  if (ways.reader != nullptr)
    added.reader = add(std::move(ways.reader), old);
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
  share(wakes_, *ways[place], ways[place]->wakers, std::move(done), &PowerDriver::wake);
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
  share(reads_, *reader, reader->readers, std::move(done), &PowerDriver::read);
}

template <class T>
void Waker::share(Queue& queue, Slot& slot, std::vector<Done<T>>& waiting, Done<T> done,
                  void (PowerDriver::*call)(Done<T>)) {
  if (waiting.size() >= kMaxWaiting) return fail(std::move(done), Errc::unreachable, too_many());
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  const Done<T> tell_all = [&waiting](const Result<T>& result) {
    for (const auto& caller : std::exchange(waiting, {}))
      caller(result);
  };
  enqueue(queue, slot, tell_all, call);
}

template <class T>
void Waker::fail(Done<T> done, Errc code, std::string detail) {
  loop_.post([done = std::move(done), error = Error{code, std::move(detail)}] { done(error); });
}

template <class T>
void Waker::enqueue(Queue& queue, Slot& slot, Done<T> done, void (PowerDriver::*call)(Done<T>)) {
  if (wakes_.size() + reads_.size() >= kMaxWaiting)
    return fail(std::move(done), Errc::unreachable, too_many());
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
    return slot.retired && slot.calls == 0 && slot.readers.empty() && slot.wakers.empty();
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
