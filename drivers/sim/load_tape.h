// Produces the load of one VM, change by change. Each VM has its own random generator. So its load
// is the same in every run with this seed, whatever else happens, and also without a controller.
#pragma once

#include <optional>

#include "drivers/sim/scenario.h"
#include "reactor/random.h"

namespace drivers::sim {

class LoadTape {
 public:
  explicit LoadTape(reactor::Random random) : random_(random) {}

  /// The next change of the load. None: the load does not change any more. Pass the same `model` in
  /// each call.
  std::optional<LoadStep> next(const LoadModel& model);

 private:
  std::optional<LoadStep> next(const std::vector<LoadStep>& steps);
  std::optional<LoadStep> next(const LoadModes& modes);
  std::optional<LoadStep> next(const LoadTrace& trace);
  bool is_at_work(const LoadModes& modes);

  reactor::Random random_;
  std::size_t place_ = 0;  ///< index of the next entry, for a list or a trace
  Duration at_{};          ///< when the next mode begins
  std::int64_t day_ = -1;
  Duration login_{};  ///< when the work of `day_` begins
};

}  // namespace drivers::sim
