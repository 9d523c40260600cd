// Reads watts from the lines that a command prints. If the command ends, it is run again.
#include <utility>

#include "actors/base/text.h"
#include "drivers/os/child.h"
#include "drivers/power/meter_source.h"

namespace drivers::power {

namespace {

class ExecSource final : public MeterSource {
 public:
  ExecSource(reactor::Loop& loop, std::vector<MeterSettings> meters, reactor::Duration limit,
             Tell tell)
      : meters_(std::move(meters)), limit_(limit), tell_(std::move(tell)), children_(loop) {}

  void ask() override {
    if (children_.running() > 0) return;
    children_.run({.argv = meters_[0].command,
                   .limit = limit_,
                   .on_lines = [this](std::string_view lines) { take(lines); }},
                  [this](const os::ChildResult& result) { ended(result); });
  }

 private:
  void take(std::string_view lines) {
    for (std::size_t place = 0; place < meters_.size(); ++place)
      if (const auto reading = reading_in(lines, meters_[place])) tell_(place, *reading);
  }

  void ended(const os::ChildResult& result) {
    if (result.good()) return take(result.out);
    const reactor::Error error{reactor::Errc::unreachable,
                               actors::in_quotes(describe(meters_[0].command, result))};
    for (std::size_t place = 0; place < meters_.size(); ++place)
      tell_(place, error);
  }

  const std::vector<MeterSettings> meters_;
  const reactor::Duration limit_;
  const Tell tell_;
  os::Children children_;
};

}  // namespace

std::unique_ptr<MeterSource> exec_source(reactor::Loop& loop, std::vector<MeterSettings> meters,
                                         reactor::Duration limit, MeterSource::Tell tell) {
  return std::make_unique<ExecSource>(loop, std::move(meters), limit, std::move(tell));
}

}  // namespace drivers::power
