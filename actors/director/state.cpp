// Writes and reads the director's state. In a file of its own, because it takes long to compile.
#include "actors/director/director.h"
#include "actors/ports/json.h"

namespace actors {

void Director::fields(auto& archive, auto& self) {
  Stage::fields(archive, self.stage_);
  Migrations::fields(archive, self.migrations_);
  PoolGuard::fields(archive, self.guard_);
  TargetChecks::fields(archive, self.checks_);
  Moves::fields(archive, self.moves_);
  Hosts::fields(archive, self.hosts_);
  Surveys::fields(archive, self.surveys_);
  Discovery::fields(archive, self.discovery_);
  archive("alerts", self.alerts_)("alert_failing", self.alert_failing_);
}

std::string Director::snapshot() const {
  std::string out;
  Writer line{out};
  fields(line, *this);
  line.end();
  return out;
}

reactor::Result<std::unique_ptr<Director>> Director::restore(std::string_view snapshot) {
  const ParsedJson parsed{snapshot};
  std::unique_ptr<Director> director{new Director};
  Reader in{parsed.tree()};
  fields(in, *director);
  Stage& stage = director->stage_;
  if (!in.complete() || !director->moves_.use_policy() || !stage.pool.consistent())
    return reactor::Error{reactor::Errc::malformed, "the snapshot does not parse"};
  stage.pool.rebuild_index();
  stage.queue.rebuild(stage.pool);
  director->hosts_.rebuild_index();
  return director;
}

}  // namespace actors
