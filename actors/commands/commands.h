// The commands of operators. accept() checks a request against the pool. It returns the inputs for
// the next turn, and how to tell when the command is done. Pure. Source: design.md §4.
#pragma once

#include <functional>

#include "actors/api/requests.h"
#include "actors/policy/suitability.h"
#include "actors/reconciler/reconciler.h"

namespace actors::commands {

struct Context {
  reactor::Instant now;
  const Reconciler& reconciler;
  const Pool& pool = reconciler.pool();
};

/// Looks at a command that goes on, and fills its progress. `changes` already has the new lines of
/// the tail about its subjects. True: it is done. Errors: why it has failed.
using Watch = std::function<reactor::Result<bool>(const Context&, api::Progress&)>;

struct Accepted {
  std::vector<Input> inputs{};  ///< for one turn
  api::Progress answer{};
  std::set<std::string> subjects{};  ///< UUIDs of VMs, and names of hosts
  Watch watch{};                     ///< empty: the command is done with its turn
};
/// Errors: refused, vanished (no such VM), busy (try again in some seconds).
using Decision = reactor::Result<Accepted>;

inline reactor::Error refusal(std::string why) {
  return {reactor::Errc::refused, std::move(why)};
}

inline std::optional<reactor::Instant> end_of(const Context& context,
                                              std::optional<Duration> time) {
  return time ? std::optional{context.now + *time} : std::nullopt;
}

/// None counts as never.
inline bool ends_later(std::optional<reactor::Instant> one, std::optional<reactor::Instant> other) {
  return one.value_or(reactor::Instant::max()) > other.value_or(reactor::Instant::max());
}

/// The refusal for the first of these hosts that the pool does not have.
std::optional<reactor::Error> unknown_host(const Pool& pool, const std::vector<HostId>& hosts);

// These are in vms.cpp. `vm` is read from the request's XML.
Decision accept(const Context& context, const api::Place& request, const ports::VmRequirements& vm,
                const Suitability& hosts = {});
Decision accept(const Context& context, const api::Create& request, const ports::VmRequirements& vm,
                const Suitability& hosts = {});
Decision accept(const Context& context, const api::Start& request);
Decision accept(const Context& context, const api::Stop& request);
Decision accept(const Context& context, const api::Migrate& request);
Decision accept(const Context& context, const api::CancelMigration& request);

// These are in recover.cpp. Controller::plan_repair() answers the question.
reactor::Result<RepairQuestion> question_of(const Pool& pool, const ports::Definitions& kept,
                                            const api::Recover& request);
Decision accept(const Context& context, const api::Repair& request);

// These are in hosts.cpp.
Decision accept(const Context& context, const api::Maintenance& request);
Decision accept(const Context& context, const api::Sleep& request);
Decision accept(const Context& context, const api::Wake& request);
Decision accept(const Context& context, const api::TestWake& request);

/// Adds what keeps the host from being empty, for people.
void add_what_is_left(const Context& context, const Host& host, std::vector<std::string>& out);

// These are in reboot.cpp.
Decision accept(const Context& context, const api::Reboot& request);
/// Errors: busy.
reactor::Result<api::RebootStatus> reboot_status(const Context& context);

// This is in inhibit.cpp.
Decision accept(const Context& context, const api::Inhibit& request);

}  // namespace actors::commands
