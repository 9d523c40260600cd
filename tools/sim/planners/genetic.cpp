// A genetic algorithm. Source: [22] Nakada, Hirofuchi, Ogawa, Itoh, IWANN 2009.
//
// A population of assignments evolves. The fittest has no overload, few hosts and few moves.
//
// Our guesses: all details. A chromosome names the host of each VM. A child takes the VMs of one
// host from its second parent. A mutation moves one VM, swaps two, or empties a host by First Fit.
// The best of parents and children survive. A host costs as much as 50 moves.
#include <algorithm>

#include "reactor/random.h"
#include "tools/sim/planners/repacker.h"

namespace planners {

namespace {

/// One run of the algorithm.
class Evolution {
 public:
  Evolution(const Problem& problem, reactor::Random& random) : problem_(problem), random_(random) {}

  Assignment run() {
    constexpr std::size_t kPopulation = 40, kGenerations = 60;
    population_ = {rated(problem_.present())};
    for (std::size_t generation = 0; generation < kGenerations; ++generation) {
      for (std::size_t i = 0; i < kPopulation; ++i)
        population_.push_back(rated(child()));
      std::ranges::sort(population_);
      population_.erase(std::unique(population_.begin(), population_.end()), population_.end());
      population_.resize(std::min(population_.size(), kPopulation));
    }
    return without_needless_moves(population_.front());
  }

 private:
  using Individual = std::pair<double, Assignment>;  ///< with its cost

  Individual rated(Assignment genes) const {
    constexpr double kMoveCost = 1.0 / 50;
    double cost = problem_.cost(genes);
    for (std::size_t i = 0; i < genes.size(); ++i)
      if (genes[i] != problem_.items[i].home) cost += kMoveCost;
    return {cost, std::move(genes)};
  }

  Assignment without_needless_moves(Individual best) const {
    for (std::size_t i = 0; i < problem_.items.size(); ++i) {
      Assignment genes = best.second;
      genes[i] = problem_.items[i].home;
      best = std::min(best, rated(std::move(genes)));
    }
    return best.second;
  }

  Assignment child() {
    Assignment genes = parent();
    if (random_.chance(500)) cross(genes, parent());
    do
      mutate(genes);
    while (random_.chance(400));
    return genes;
  }

  // A tournament of two.
  const Assignment& parent() {
    const Individual& first = random_.pick(population_);
    return std::min(first, random_.pick(population_)).second;
  }

  void cross(Assignment& genes, const Assignment& other) {
    const std::size_t bin = below(problem_.bins.size());
    for (std::size_t i = 0; i < genes.size(); ++i)
      if (genes[i] == bin || other[i] == bin) genes[i] = other[i];
  }

  void mutate(Assignment& genes) {
    const std::size_t item = below(genes.size()), other = below(genes.size()), bin = genes[item];
    switch (below(4)) {
      case 0: return empty(genes, bin);
      case 1: return put(genes, item, problem_.items[item].home);
      case 2: return put(genes, item, below(problem_.bins.size()));
    }
    put(genes, item, genes[other]);
    put(genes, other, bin);
  }

  void empty(Assignment& genes, std::size_t bin) {
    std::vector<Shares> used = problem_.used(genes);
    const std::size_t first = below(used.size());
    for (std::size_t i = 0; i < genes.size(); ++i)
      for (std::size_t step = 0; step < used.size() && genes[i] == bin; ++step)
        if (const std::size_t to = (first + step) % used.size(); to != bin && take(used[to], i, to))
          genes[i] = to;
  }

  // Adds the item to `used` if the bin is on and has room for it.
  bool take(Shares& used, std::size_t item, std::size_t to) const {
    const Bin& bin = problem_.bins[to];
    const auto& size = problem_.items[item].size[to];
    if (!size || (!bin.stays_on && used[0] == 0)) return false;
    const Shares sum{used[0] + (*size)[0], used[1] + (*size)[1]};
    if (sum[0] > bin.room[0] || sum[1] > bin.room[1]) return false;
    used = sum;
    return true;
  }

  void put(Assignment& genes, std::size_t item, std::size_t bin) const {
    if (problem_.items[item].size[bin]) genes[item] = bin;
  }

  std::size_t below(std::size_t count) { return random_.bits() % count; }

  const Problem& problem_;
  reactor::Random& random_;
  std::vector<Individual> population_;
};

class Genetic final : public Repacker {
 public:
  explicit Genetic(std::int64_t seed) : random_(static_cast<std::uint64_t>(seed)) {}

 private:
  Assignment solve(const Problem& problem) override { return Evolution{problem, random_}.run(); }

  reactor::Random random_;
};

}  // namespace

std::unique_ptr<Planner> make_genetic(const Setup& setup) {
  return std::make_unique<Genetic>(setup.seed);
}

}  // namespace planners
