#include "drivers/gateway/backlog.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"

namespace drivers::gateway {

namespace {

constexpr reactor::Duration kLookForHostsEvery{100}, kTryAgainAfter{5'000};

// Terraform may make and remove the same objects all day while a host sleeps. And the value of a
// secret must not outlive the secret.
bool is_made_needless(const Message& earlier, const Message& later) {
  if (later.procedure == proc::secret_set_value) return earlier.procedure == later.procedure;
  if (deed_of(later) == Deed::undefines) return deed_of(earlier) != Deed::stops;
  return deed_of(later) == Deed::stops &&
         (deed_of(earlier) == Deed::starts || deed_of(earlier) == Deed::stops);
}

/// True if the later call ends the object that the earlier one has made.
bool ends_life(const SharedChange& earlier, const Message& later) {
  const bool is_transient = deed_of(earlier.call) == Deed::starts;
  return earlier.is_new && deed_of(later) == (is_transient ? Deed::stops : Deed::undefines);
}

}  // namespace

void Backlog::open(os::DiskQueue& disk, const std::string& folder) {
  disk_ = &disk;
  folder_ = folder;
  std::error_code no_folder;
  for (const auto& file : std::filesystem::directory_iterator{folder, no_folder}) {
    if (file.path().extension() == ".new") continue;
    const auto bytes = reactor::read_file(file.path(), kMaxBytes);
    Framer framer{kMaxBytes};
    if (bytes.ok()) framer.add(bytes.value());
    std::list<Missed>& calls = hosts_[{file.path().filename()}].calls;
    while (auto call = framer.next())
      calls.push_back({{*call, call->serial == 1}, ++numbers_});
    if (!bytes.ok() || framer.buffered() > 0)
      log::warn(
          "{} is damaged, so this host may lack storage pools, networks or secrets; type nemuri "
          "doctor",
          file.path().string());
  }
}

// A host that has never got an object must not get its removal, which would hit its own object of
// that name.
void Backlog::add(const HostId& host, const SharedChange& change) {
  std::list<Missed>& calls = hosts_[host].calls;
  Missed next{change, ++numbers_};
  next.call.serial = change.is_new ? 1 : 0;
  const auto birth = std::ranges::find_if(calls, [&](const Missed& earlier) {
    return earlier.object == next.object && ends_life(earlier, next.call);
  });
  const std::int64_t born = birth == calls.end() ? 0 : birth->number;
  calls.remove_if([&](const Missed& earlier) {
    return earlier.object == next.object &&
           (born != 0 ? earlier.number >= born : is_made_needless(earlier.call, next.call));
  });
  if (born == 0) calls.push_back(next);
  std::size_t bytes = 0;
  for (const Missed& one : calls)
    bytes += one.call.bytes().size();
  for (; calls.size() > kMaxCalls || bytes > kMaxBytes; calls.pop_front()) {
    bytes -= calls.front().call.bytes().size();
    log::warn(
        "{} has missed too many changes, so it will not get one of {}; type nemuri doctor when it "
        "is awake",
        host.text, actors::in_quotes(calls.front().object.name));
  }
  save(host);
}

bool Backlog::concerns(const HostId& host, const ObjectName& object) const {
  const auto found = hosts_.find(host);
  return found != hosts_.end() &&
         std::ranges::contains(found->second.calls, object, &Missed::object);
}

bool Backlog::is_catching_up() const {
  if (hosts_.empty()) return false;
  return std::ranges::any_of(broker_.hosts(), [this](const HostId& host) {
    return hosts_.contains(host) && !hosts_.at(host).next_try;
  });
}

void Backlog::poll() {
  for (auto& [host, its] : hosts_)
    if (its.replay && its.replay->poll()) its.replay.reset();
  if (hosts_.empty() || loop_.now() < look_at_ || !broker_.is_ready()) return;
  look_at_ = loop_.now() + kLookForHostsEvery;
  const std::vector<HostId> awake = broker_.hosts(), all = broker_.all_hosts();
  for (auto& [host, its] : hosts_) {
    if (its.replay) continue;
    if (!std::ranges::contains(all, host)) {
      its.calls.clear();
      save(host);
    } else if (!std::ranges::contains(awake, host)) {
      its.next_try.reset();
      for (Missed& one : its.calls)
        one.refused_since.reset();
    } else if (!its.calls.empty() && loop_.now() >= its.next_try.value_or(loop_.now())) {
      its.replay.emplace(replay(host));
      its.replay->poll();
    }
  }
  std::erase_if(hosts_,
                [](const auto& one) { return one.second.calls.empty() && !one.second.replay; });
}

// A call that fails holds up only the later ones about its own object. add() may change the list
// while we wait for an answer, so we go by the numbers of the calls.
reactor::Task<reactor::Unit> Backlog::replay(HostId host) {
  Link link{loop_, host, broker_.uri_of(host), pki_path_, 0};
  ObjectCalls there{loop_, link};
  OfHost& its = hosts_.at(host);
  const std::size_t before = its.calls.size();
  std::set<ObjectName> held_up;
  for (std::int64_t last = 0; !link.error();) {
    const auto next = std::ranges::upper_bound(its.calls, last, {}, &Missed::number);
    if (next == its.calls.end()) break;
    last = next->number;
    if (held_up.contains(next->object)) continue;
    ObjectName object = next->object;
    const bool is_done = co_await offer(host, there, *next);
    if (!is_done) held_up.insert(std::move(object));
    if (is_done) its.calls.remove_if([last](const Missed& one) { return one.number == last; });
  }
  its.next_try = loop_.now() + kTryAgainAfter;
  if (its.calls.size() != before) save(host);
  co_return reactor::Unit{};
}

reactor::Task<bool> Backlog::offer(HostId host, ObjectCalls& there, Missed missed) {
  const auto present = co_await there.definition_of(missed.object);
  if (!present.ok()) co_return false;
  if (is_on_local_devices(missed.call, present.value())) co_return true;
  ObjectCalls::Attempt asking =
      missed.is_new ? there.exchange(missed.call) : there.ask(missed.call);
  const auto reply = co_await std::move(asking);
  if (!reply.ok()) co_return false;
  const Fault fault = fault_in(reply.value());
  co_return needs_no_change(missed.call, fault) || note_refusal(host, missed.number, fault.text);
}

// The calls about an object that the host has refused to make are not meant for its own one.
bool Backlog::note_refusal(const HostId& host, std::int64_t number, const std::string& why) {
  std::list<Missed>& calls = hosts_.at(host).calls;
  const auto missed = std::ranges::find(calls, number, &Missed::number);
  if (missed == calls.end()) return true;
  if (!missed->refused_since || !broker_.missing_mounts(host).empty())
    missed->refused_since = loop_.now();
  if (loop_.now() - *missed->refused_since < kTriesFor) return false;
  log::warn("{} refuses a change of {} that it has missed: {}; repeat it with virsh there",
            host.text, actors::in_quotes(missed->object.name), actors::in_quotes(why));
  if (missed->is_new)
    calls.remove_if([object = missed->object](const Missed& one) { return one.object == object; });
  return true;
}

void Backlog::save(const HostId& host) {
  if (disk_ == nullptr) return;
  std::string bytes;
  for (const Missed& one : hosts_.at(host).calls)
    if (!one.is_ephemeral) bytes += one.call.bytes();
  disk_->save("the changes that " + host.text + " has missed",
              [folder = folder_, file = folder_ + '/' + host.text,
               bytes]() -> reactor::Result<reactor::Unit> {
                if (bytes.empty()) {
                  std::remove(file.c_str());
                  return reactor::Unit{};
                }
                const auto made = os::make_private_folder(folder);
                return made.ok() ? os::write_private_file(file, bytes) : made;
              });
  disk_->then([write = writes_] {});
}

}  // namespace drivers::gateway
