#include "drivers/local/exec_alert.h"

#include <utility>

#include "actors/base/text.h"

namespace drivers::local {

using actors::ports::Done;
using reactor::Errc;
using reactor::Error;
using reactor::Unit;

void ExecAlert::tell(const std::string& line, Done<Unit> done) {
  const auto& argv = settings_.argv;
  if (argv.empty()) return;
  if (waiting_.size() < kMaxAlertsWaiting) {
    waiting_.push_back({{argv, settings_.limit, line + "\n"}, std::move(done)});
    return serve();
  }
  loop_.post([done = std::move(done), command = argv.front()] {
    done(Error{Errc::unreachable, command + " was not started: " +
                                      std::to_string(kMaxAlertsWaiting) + " alerts wait already"});
  });
}

void ExecAlert::serve() {
  if (waiting_.empty() || children_.running() > 0) return;
  const Alert alert = std::move(waiting_.front());
  waiting_.pop_front();
  children_.run(alert.command, [this, alert](const os::ChildResult& result) {
    if (result.good())
      alert.done(Unit{});
    else
      alert.done(Error{result.timed_out ? Errc::outcome_unknown : Errc::refused,
                       actors::in_quotes(os::describe(alert.command.argv, result))});
    serve();
  });
}

}  // namespace drivers::local
