// Entropy. Source: [20] Hermenier, Lorca, Menaud, Muller, Lawall, VEE 2009.
//
// A solver finds an assignment without overload on the fewest hosts. Among those, it takes the one
// whose moves copy the least memory. The moves run in an order in which each has room.
//
// Our guesses: The paper solves two constraint problems, each with a time limit. We solve one
// integer program, in which all moves together cost less than one host, with a limit on its nodes.
// A VM needs its measured CPU, not a whole core or none. The cost leaves out the time that a move
// waits for others. A plan cannot move a VM twice, so no cycle of moves goes through a third host.
#include <fmt/format.h>

#include "tools/sim/planners/cbc.h"
#include "tools/sim/planners/repacker.h"

namespace planners {

namespace {

// The variables: xI_B, item I is in bin B. onB, bin B is on. overB_K, its excess of resource K.
std::string in_bin(std::size_t item, std::size_t bin) {
  return fmt::format("x{}_{}", item, bin);
}

// The sum of the variables xI_B that exist, each with the factor `factor(I, B)`.
std::string weighted_sum(const Problem& problem, const auto& factor) {
  std::string out;
  for (std::size_t i = 0; i < problem.items.size(); ++i)
    for (std::size_t b = 0; b < problem.bins.size(); ++b)
      if (const double value = problem.items[i].size[b] ? factor(i, b) : 0; value != 0)
        out += fmt::format(" {:+.9f} {}\n", value, in_bin(i, b));
  return out;
}

std::string objective(const Problem& problem) {
  std::int64_t memory = 0;
  for (const Item& item : problem.items)
    memory += item.vm->memory.count;
  std::string out = weighted_sum(problem, [&](std::size_t i, std::size_t b) {
    const Item& item = problem.items[i];
    return b == item.home ? 0 : ratio(item.vm->memory.count, 2 * memory);
  });
  for (std::size_t b = 0; b < problem.bins.size(); ++b)
    out += fmt::format(" + on{0} + {1} over{0}_0 + {1} over{0}_1\n", b, Problem::kExcessCost);
  return out;
}

std::string limits_of_bin(const Problem& problem, std::size_t bin) {
  const Bin& it = problem.bins[bin];
  std::string out = it.stays_on ? fmt::format(" on{} = 1\n", bin) : "";
  for (std::size_t kind = 0; kind < 2; ++kind) {
    out += weighted_sum(problem, [&](std::size_t i, std::size_t b) {
      return b == bin ? (*problem.items[i].size[b])[kind] : 0;
    });
    out += fmt::format(" {0:+.9f} on{1} - over{1}_{2} <= 0\n over{1}_{2} {3:+.9f} on{1} <= 0\n",
                       -it.room[kind], bin, kind, -it.excess[kind]);
  }
  return out;
}

std::string program_of(const Problem& problem) {
  std::string constraints, binaries;
  for (std::size_t item = 0; item < problem.items.size(); ++item)
    constraints +=
        weighted_sum(problem, [&](std::size_t i, std::size_t) { return i == item ? 1.0 : 0; }) +
        " = 1\n";
  for (std::size_t b = 0; b < problem.bins.size(); ++b) {
    constraints += limits_of_bin(problem, b);
    binaries += fmt::format(" on{}\n", b);
    for (std::size_t i = 0; i < problem.items.size(); ++i)
      if (problem.items[i].size[b]) binaries += " " + in_bin(i, b) + "\n";
  }
  return fmt::format("Minimize\n{}Subject To\n{}Binaries\n{}End\n", objective(problem), constraints,
                     binaries);
}

class Entropy final : public Repacker {
 public:
  explicit Entropy(Setup setup) : setup_(std::move(setup)) {}

 private:
  static constexpr int kNodes = 50;

  Assignment solve(const Problem& problem) override {
    Assignment out = problem.present();
    const auto chosen = solve_with_cbc(program_of(problem), kNodes);
    if (!chosen.ok()) return setup_.failed("entropy: " + chosen.error().detail), out;
    for (std::size_t i = 0; i < out.size(); ++i)
      for (std::size_t b = 0; b < problem.bins.size(); ++b)
        if (chosen.value().contains(in_bin(i, b))) out[i] = b;
    return out;
  }

  Setup setup_;
};

}  // namespace

std::unique_ptr<Planner> make_entropy(const Setup& setup) {
  return std::make_unique<Entropy>(setup);
}

}  // namespace planners
