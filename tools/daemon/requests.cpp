#include "tools/daemon/requests.h"

#include "actors/views/explanation.h"
#include "drivers/xml/domain_xml.h"

namespace tools::daemon {

using actors::commands::refusal;
using reactor::Result;

template <class Command>
actors::commands::Decision Requests::decide(const Command& request) {
  return actors::commands::accept(context(), request);
}

// Keeps the last plans, until their clients have asked for the progress.
actors::commands::Decision Requests::decide(const api::Recover& request) {
  constexpr std::size_t kMaxPlans = 16;
  const auto question =
      actors::commands::question_of(context().pool, controller_.definitions(), request);
  if (!question.ok()) return question.error();
  if (plans_.size() == kMaxPlans && !plans_.begin()->second)
    return reactor::Error{reactor::Errc::busy, "too many of these commands are running"};
  if (plans_.size() == kMaxPlans) plans_.erase(plans_.begin());
  const std::int64_t id = plans_.empty() ? 0 : plans_.rbegin()->first + 1;
  controller_.plan_repair(question.value(),
                          [&out = plans_[id]](const auto& plan, const auto&) { out = plan; });
  return actors::commands::Accepted{
      .watch = [this, id](const auto&, api::Progress& out) -> Result<bool> {
        if (!plans_.contains(id)) return refusal("this plan is too old; try again");
        return (out.plan = plans_.at(id)).has_value();
      }};
}

template <class Command>
Result<api::Progress> Requests::carry_out(const Command& request, const auto& decide) {
  if (const auto& why = controller_.reconciler().why_not_leading(); why && Command::kIfNotLeading)
    return reactor::Error{*Command::kIfNotLeading, "nemuri cannot act now: " + *why};
  auto decision = decide();
  if (!decision.ok()) return decision.error();
  // A repeated command may have no input, although Redis has not confirmed the first one.
  // The leadership may end in the command's own turn, so it is looked at before that turn. A
  // controller that does not lead has refused every command that it would have to save.
  constexpr bool kIsSaved =
      !std::same_as<Command, api::Place> && !std::same_as<Command, api::Recover>;
  changed_ = kIsSaved && controller_.reconciler().leads();
  return begin(std::move(decision).value(), request.wait);
}

template <std::derived_from<api::Command> Command>
Result<api::Progress> Requests::serve(const Command& request) {
  if constexpr (std::derived_from<Command, api::Place>)
    return place_later(request);
  else
    return carry_out(request, [&] { return decide(request); });
}

// The answer names a host, so the agents must first say which hosts have what the VM needs.
template <class Command>
Result<api::Progress> Requests::place_later(const Command& request) {
  const auto vm = drivers::xml::summary_of(request.xml);
  if (!vm || vm->needs.vm == actors::VmId{})
    return refusal("xml must be the definition of a VM, with a name and a UUID");
  later_ = [this, request, vm = *vm](const Send& send) {
    controller_.check_hosts(vm, [=, this](const actors::Suitability& hosts) {
      send(api::answer_line(carry_out(request, [&] {
        auto decision = actors::commands::accept(context(), request, vm.needs, hosts);
        if (decision.ok()) controller_.keep_definition(vm, request.xml);
        return decision;
      })));
    });
  };
  return api::Progress{};
}

template <class... Known>
std::optional<std::string> Requests::dispatch(const std::tuple<Known...>& /*known*/,
                                              const std::string& op,
                                              const actors::JsonValue& json) {
  std::optional<std::string> out;
  const auto answer_to = [&](const auto& request) {
    out = request.ok() ? api::answer_line(this->serve(request.value()))
                       : api::answer_line(request.error());
  };
  ((op == Known::kKind ? answer_to(api::read_request<Known>(json)) : void()), ...);
  return out;
}

// Ends the turn first, because pending events of libvirt may change the answer to a command.
std::string Requests::answer(const std::string& text, bool may_act) {
  const actors::ParsedJson json{text};
  const auto op = api::op_of(json.tree());
  if (!op.ok()) return api::answer_line(op.error());
  if (may_act) controller_.end_turn();
  if (auto line = dispatch(api::Queries{}, op.value(), json.tree())) return *std::move(line);
  if (!may_act)
    return api::answer_line(refusal("this socket only reads; commands have a socket of their own"));
  if (auto line = dispatch(api::Commands{}, op.value(), json.tree())) return *std::move(line);
  return api::answer_line(refusal("there is no op " + actors::in_quotes(op.value())));
}

api::Progress Requests::begin(actors::commands::Accepted command, bool wait) {
  if (wait && command.watch) command.answer.operation = operations_.add(context(), command);
  controller_.commands(std::move(command.inputs));
  return std::move(command.answer);
}

api::Status Requests::serve(const api::GetStatus& /*request*/) const {
  api::Status out =
      actors::status_of(loop_.now(), controller_.reconciler(), controller_.definitions());
  static_cast<api::ControlPlane&>(out) = control_plane_();
  return out;
}

api::Controllers Requests::serve(const api::GetControllers& /*request*/) const {
  return {control_plane_(), context().pool.settings.pool, api::ControllerRole::leader};
}

api::Meters Requests::serve(const api::GetMeters& /*request*/) const {
  return actors::meters_of(loop_.now(), accounts_);
}

Result<api::Explanation> Requests::serve(const api::Explain& request) const {
  return actors::explanation_of(loop_.now(), controller_.reconciler(), request.name, request.since);
}

Result<api::RebootStatus> Requests::serve(const api::GetReboot& /*request*/) const {
  return actors::commands::reboot_status(context());
}

Result<api::PoolSnapshot> Requests::serve(const api::GetState& /*request*/) const {
  const actors::Reconciler& reconciler = controller_.reconciler();
  if (!reconciler.synced())
    return reactor::Error{reactor::Errc::busy, "the controller still looks for the hosts"};
  return api::PoolSnapshot{loop_.now(), reconciler.snapshot()};
}

Result<api::Progress> Requests::serve(const api::GetProgress& request) {
  return operations_.progress(context(), request.operation);
}

}  // namespace tools::daemon
