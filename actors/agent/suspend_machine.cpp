#include "actors/agent/suspend_machine.h"

#include <utility>

namespace actors::agent {

namespace {

using ports::RefusalKind;
using ports::Reply;
using ports::ReplyKind;
using reactor::Instant;

Say say(const CommandId& command, ReplyKind kind) {
  return Say{Reply{{}, command, kind, {}, {}, {}}};
}

Say refuse(const CommandId& command, RefusalKind refusal, std::string detail) {
  return Say{Reply{{}, command, ReplyKind::refused, refusal, std::move(detail), {}}};
}

}  // namespace

PowerActions SuspendMachine::on(Instant now, const PowerEvent& event) {
  return std::visit([&](const auto& held) { return handle(now, held); }, event);
}

std::optional<Instant> SuspendMachine::deadline() const {
  return state_ == State::waiting_for_ack ? std::optional{until_} : std::nullopt;
}

bool SuspendMachine::reported_down() const {
  return state_ == State::waiting_for_ack || state_ == State::looking_again;
}

PowerActions SuspendMachine::handle(Instant now, const SuspendAsked& event) {
  switch (state_) {
    case State::up: return begin(event);
    case State::looking:
    case State::waiting_for_ack:
    case State::looking_again: return take_over(now, event);
    case State::asleep: break;
  }
  return {refuse(event.command, RefusalKind::unable,
                 "already going to sleep, by command " + under_way_.command.text)};
}

PowerActions SuspendMachine::begin(const SuspendAsked& event) {
  under_way_ = event;
  state_ = State::looking;
  return {look()};
}

// Replaces the current command with the new one. A controller repeats a command if it does not know
// whether the command arrived, and then expects only answers to the second command.
PowerActions SuspendMachine::take_over(Instant now, const SuspendAsked& event) {
  PowerActions actions{refuse(under_way_.command, RefusalKind::stale_command,
                              "command " + event.command.text + " took its place")};
  if (!reported_down()) {
    actions.emplace_back(begin(event).front());
    return actions;
  }
  under_way_ = event;
  for (PowerAction& action : announce(now))
    if (!std::holds_alternative<GoDown>(action)) actions.push_back(std::move(action));
  return actions;
}

PowerActions SuspendMachine::handle(Instant /*now*/, const CancelAsked& event) {
  const bool meant = !event.of || *event.of == under_way_.command;
  if (state_ == State::up || state_ == State::asleep || !meant)
    return {refuse(event.command, RefusalKind::unable, "there is no such command to cancel")};
  PowerActions actions{say(event.command, ReplyKind::accepted)};
  if (reported_down()) actions.emplace_back(ComeUp{});
  state_ = State::up;
  under_way_ = {};
  return actions;
}

PowerActions SuspendMachine::handle(Instant /*now*/, const AckHeard& event) {
  if (state_ != State::waiting_for_ack || event.of != under_way_.command) return {};
  state_ = State::looking_again;
  return {look()};
}

PowerActions SuspendMachine::handle(Instant now, const SleepChecked& event) {
  const bool asked = state_ == State::looking || state_ == State::looking_again;
  if (!asked || event.look != looks_) return {};
  switch (event.presence) {
    case Presence::in_use: return give_up(RefusalKind::in_use, event.detail);
    case Presence::unfit: return give_up(RefusalKind::unable, event.detail);
    case Presence::unknown: return give_up(RefusalKind::not_now, event.detail);
    case Presence::person: return give_up(RefusalKind::person, event.detail);
    case Presence::quiet: break;
  }
  if (state_ == State::looking) return announce(now);
  state_ = State::asleep;
  return {Sleep{under_way_.plan}};
}

PowerActions SuspendMachine::announce(Instant now) {
  state_ = State::waiting_for_ack;
  until_ = now + ack_limit_;
  return {say(under_way_.command, ReplyKind::accepted), GoDown{},
          say(under_way_.command, ReplyKind::going_down)};
}

PowerActions SuspendMachine::handle(Instant /*now*/, const CameLate& event) {
  if (state_ != State::asleep) return {};
  return {refuse(under_way_.command, RefusalKind::too_late, event.domain)};
}

PowerActions SuspendMachine::handle(Instant /*now*/, const SleepEnded& event) {
  if (state_ != State::asleep) return {};
  if (event.failure) return give_up(RefusalKind::unable, *event.failure);
  Say resumed = say(under_way_.command, ReplyKind::resumed);
  resumed.reply.slept = event.slept;
  state_ = State::up;
  under_way_ = {};
  return {ComeUp{true}, std::move(resumed)};
}

PowerActions SuspendMachine::handle(Instant now, const TimePassed& /*event*/) {
  if (state_ != State::waiting_for_ack || now < until_) return {};
  return give_up(RefusalKind::unable, "no acknowledgement of going_down within " +
                                          std::to_string(ack_limit_.count()) + " ms");
}

PowerActions SuspendMachine::handle(Instant /*now*/, const Terminating& /*event*/) {
  if (state_ == State::up || state_ == State::asleep) return {};
  return give_up(RefusalKind::unable, "the agent was told to end");
}

PowerActions SuspendMachine::give_up(RefusalKind refusal, std::string detail) {
  PowerActions actions;
  if (state_ != State::looking) actions.emplace_back(ComeUp{});
  actions.emplace_back(refuse(under_way_.command, refusal, std::move(detail)));
  state_ = State::up;
  under_way_ = {};
  return actions;
}

}  // namespace actors::agent
