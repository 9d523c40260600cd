// An ordered map that remembers where it has found its keys. In a large tree, a search misses the
// CPU's cache many times. Here, most searches read one entry. Unlike in a hash table, the order is
// that of the keys, and keys with equal hashes cost no more than a search of the tree.
//
// Even the const methods change the cache, so only one thread may use the map.
#pragma once

#include <bit>
#include <cstdint>
#include <map>
#include <vector>

#include "reactor/invariant.h"

namespace reactor {

/// Needs a function `std::uint64_t hash_of(const Key&)`.
template <class Key, class T>
class CachedMap {
 public:
  using Tree = std::map<Key, T>;
  using iterator = typename Tree::iterator;
  using const_iterator = typename Tree::const_iterator;

  CachedMap() = default;
  CachedMap(CachedMap&& other) noexcept : tree_(std::move(other.tree())) {}
  CachedMap& operator=(CachedMap&& other) noexcept {
    tree() = std::move(other.tree());
    return *this;
  }

  const Tree& tree() const { return tree_; }
  /// The caller may change the tree until the next search.
  Tree& tree() {
    cache_.clear();
    return tree_;
  }

  iterator begin() { return tree_.begin(); }
  iterator end() { return tree_.end(); }
  const_iterator begin() const { return tree_.begin(); }
  const_iterator end() const { return tree_.end(); }
  std::size_t size() const { return tree_.size(); }
  bool empty() const { return tree_.empty(); }

  iterator find(const Key& key) { return search(key); }
  const_iterator find(const Key& key) const { return search(key); }
  bool contains(const Key& key) const { return search(key) != tree_.end(); }
  T& at(const Key& key) { return value_of(key); }
  const T& at(const Key& key) const { return value_of(key); }

  T& operator[](const Key& key) { return tree_[key]; }
  auto try_emplace(const Key& key) { return tree_.try_emplace(key); }
  void erase(const Key& key) {
    slot_of(key) = tree_.end();
    tree_.erase(key);
  }

 private:
  iterator& slot_of(const Key& key) const {
    constexpr std::size_t kSlotsEach = 4;
    constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15U;  // Fibonacci hashing
    const std::size_t wanted = kSlotsEach * (size() + 1);
    if (cache_.size() < wanted) cache_.assign(std::bit_ceil(wanted), tree_.end());
    return cache_[hash_of(key) * kGoldenRatio >> (64 - std::countr_zero(cache_.size()))];
  }
  iterator search(const Key& key) const {
    iterator& slot = slot_of(key);
    if (slot == tree_.end() || slot->first != key) slot = tree_.find(key);
    return slot;
  }
  T& value_of(const Key& key) const {
    const auto found = search(key);
    INVARIANT(found != tree_.end());
    return found->second;
  }

  mutable Tree tree_;
  mutable std::vector<iterator> cache_;
};

}  // namespace reactor
