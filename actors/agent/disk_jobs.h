// The orders that a host's copiers work on. Pure. Source: design.md §18.
//
// The controller repeats an order until it has the result, and so does the next controller. A
// repeated order must not start a second copier while the first one works.
#pragma once

#include <map>

#include "actors/ports/disks.h"

namespace actors::agent {

class DiskJobs {
 public:
  struct Key {
    VmId vm;
    ports::DiskMove move = 0;
    ports::DiskStep step{};
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Decision {
    ports::DiskReport so_far{};     ///< the answer to the order
    bool starts = false;            ///< a copier must begin with it
    std::vector<Key> called_off{};  ///< these copiers must end first; they report nothing more
  };

  static Key key_of(const ports::DiskOrder& order) { return {order.vm, order.move, order.step}; }

  Decision take(const ports::DiskOrder& order);
  /// Returns true if the controller waits for this report, so that it must be told at once.
  bool take(const Key& job, const ports::DiskReport& report);
  bool is_busy() const;

 private:
  /// The last report of each job. Some stay after their end, until their move is settled.
  std::map<Key, ports::DiskReport> jobs_;
};

}  // namespace actors::agent
