#include "drivers/sim/sim_agents.h"

#include <utility>

namespace drivers::sim {

using actors::CommandId;
using actors::ports::AgentCommand;
using actors::ports::DomainEvent;
using actors::ports::Done;
using reactor::Errc;
using reactor::Error;

namespace {

constexpr Duration kReachesAgent{3};
constexpr Duration kAnswers{2};
constexpr Duration kInventoryWritten{20};

// True if a domain appears or disappears. All other events only change the state of a domain.
bool changes_inventory(DomainEvent domain_event) {
  return domain_event == DomainEvent::started || domain_event == DomainEvent::arriving ||
         domain_event == DomainEvent::stopped_migrated ||
         domain_event == DomainEvent::stopped_failed || domain_event == DomainEvent::stopped;
}

}  // namespace

SimAgents::SimAgents(AgentWorld shared, SimStore& stream) : shared_(shared), stream_(stream) {
  for (std::size_t host = 0; host < shared.world.hosts().size(); ++host)
    agents_.push_back(std::make_unique<SimAgent>(shared, copiers_, host));
  shared.world.add(*this);
}

void SimAgents::start() {
  for (const auto& agent : agents_)
    agent->start();
}

void SimAgents::check() {
  for (const auto& agent : agents_)
    agent->check();
  copiers_.check();
}

void SimAgents::reconnected() {
  for (const auto& agent : agents_)
    agent->reconnected();
}

void SimAgents::give(const HostId& host, const AgentCommand& command, Done<CommandId> done) {
  const bool written = stream_.leads();
  const CommandId id{stream_.next_id().text};
  if (written) shared_.loop.after(kReachesAgent, [=, this] { deliver(host, id, command); });
  shared_.loop.after(kAnswers, [written, id, host, done = std::move(done)] {
    if (written) return done(id);
    done(Error{Errc::unreachable, "XADD commands:" + host.text + ": Redis does not answer"});
  });
}

// The agent before the host's own one may have taken its name: see SimAgent::name().
void SimAgents::deliver(const HostId& host, const CommandId& id, const AgentCommand& command) {
  const auto own = shared_.world.find(host);
  if (!own) return;
  for (const std::size_t place : std::set{*own, (*own + agents_.size() - 1) % agents_.size()})
    if (agents_[place]->name() == host) agents_[place]->hear(id, command);
}

void SimAgents::power_changed(std::size_t host) {
  agents_[host]->power_changed();
  agents_[host]->check();
  copiers_.check();
}

void SimAgents::happened(std::size_t host, std::size_t vm, DomainEvent domain_event) {
  if (shared_.world.domain(host, vm)) agents_[host]->started(vm);
  if (!changes_inventory(domain_event)) return;
  shared_.loop.after(kInventoryWritten, [this, host] { agents_[host]->domains_changed(); });
}

}  // namespace drivers::sim
