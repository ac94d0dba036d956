// Which partitions a broker leads, is in sync with, or may lead: what a failing broker's partitions are found by. And which are
// led by another than the first of their replicas.
//
// One bit a partition, in words of 64 that are keyed by (role, broker, topic, word): a broker's partitions are walked in the
// order of topic ids and partition numbers, without looking at anybody else's. Versions share what they have in common.
//
// Invariant: a word that is stored is not zero.
#pragma once

#include <bit>
#include <compare>
#include <cstdint>
#include <limits>
#include <map>
#include <utility>

#include "core/base/types.h"
#include "core/base/uuid.h"
#include "raft/metadata/persistent_map.h"

namespace squall::raft {

struct PartitionKey {
  Uuid topic;
  std::int32_t partition = 0;

  constexpr auto operator<=>(const PartitionKey&) const = default;
};

enum class PartitionRole : std::uint8_t {
  leads = 0,       // of broker `no_node`: the partitions that nobody leads
  in_sync = 1,     // member of the ISR
  eligible = 2,    // eligible leader replica (KIP-966)
  unbalanced = 3,  // of broker `no_node`: led by another than the first replica, or by nobody
};

class PartitionIndex {
 public:
  void add(PartitionRole role, NodeId broker, PartitionKey key) {
    write(word_of(role, broker, key), {.added = bit_of(key.partition)});
  }
  void remove(PartitionRole role, NodeId broker, PartitionKey key) {
    write(word_of(role, broker, key), {.removed = bit_of(key.partition)});
  }

  [[nodiscard]] bool any(PartitionRole role, NodeId broker) const {
    const auto at = words_.lower_bound(first_of(role, broker));
    return at != words_.end() && at->first.role == role && at->first.broker == broker;
  }
  [[nodiscard]] bool contains(PartitionRole role, NodeId broker, PartitionKey key) const {
    const std::uint64_t* held = words_.get(word_of(role, broker, key));
    return held != nullptr && (*held & bit_of(key.partition)) != 0;
  }
  [[nodiscard]] std::size_t count(PartitionRole role, NodeId broker) const {
    std::size_t total = 0;
    walk(role, broker, [&](const Word&, std::uint64_t bits) { total += static_cast<std::size_t>(std::popcount(bits)); });
    return total;
  }
  // Calls `visit(PartitionKey)` in order. The index is not to be changed meanwhile; a copy of it may be walked instead.
  template <class Visit>
  void for_each(PartitionRole role, NodeId broker, Visit visit) const {
    walk(role, broker, [&](const Word& word, std::uint64_t bits) {
      for (; bits != 0; bits &= bits - 1) {
        visit(PartitionKey{word.topic, word.number * 64 + static_cast<std::int32_t>(std::countr_zero(bits))});
      }
    });
  }

  [[nodiscard]] bool operator==(const PartitionIndex&) const = default;

 private:
  friend class PartitionIndexChanges;
  struct Word {
    PartitionRole role{};
    NodeId broker;
    Uuid topic;
    std::int32_t number = 0;

    constexpr auto operator<=>(const Word&) const = default;
  };

  // No bit is in both.
  struct Change {
    std::uint64_t added = 0;
    std::uint64_t removed = 0;
  };
  void write(const Word& word, const Change& change) {
    const std::uint64_t* held = words_.get(word);
    const std::uint64_t before = held == nullptr ? 0 : *held;
    const std::uint64_t after = (before | change.added) & ~change.removed;
    if (after == before) return;
    if (after == 0) {
      words_.erase(word);
    } else {
      words_.change(word) = after;
    }
  }

  static Word first_of(PartitionRole role, NodeId broker) { return {role, broker, Uuid{}, 0}; }
  static Word word_of(PartitionRole role, NodeId broker, PartitionKey key) {
    return {role, broker, key.topic, key.partition / 64};
  }
  static std::uint64_t bit_of(std::int32_t partition) { return std::uint64_t{1} << (partition % 64); }

  template <class Visit>
  void walk(PartitionRole role, NodeId broker, Visit visit) const {
    for (auto at = words_.lower_bound(first_of(role, broker)); at != words_.end(); ++at) {
      if (at->first.role != role || at->first.broker != broker) return;
      visit(at->first, at->second);
    }
  }

  PersistentMap<Word, std::uint64_t> words_;
};

// Changes of partitions that come in their order: neighbours share a word, which is written once for all of them. The index
// lacks some until `finish`.
class PartitionIndexChanges {
 public:
  void add(PartitionIndex& index, PartitionRole role, NodeId broker, PartitionKey key) {
    const std::uint64_t bit = PartitionIndex::bit_of(key.partition);
    PartitionIndex::Change& change = change_of(index, role, broker, key);
    change.added |= bit;
    change.removed &= ~bit;
  }
  void remove(PartitionIndex& index, PartitionRole role, NodeId broker, PartitionKey key) {
    const std::uint64_t bit = PartitionIndex::bit_of(key.partition);
    PartitionIndex::Change& change = change_of(index, role, broker, key);
    change.removed |= bit;
    change.added &= ~bit;
  }
  void finish(PartitionIndex& index) {
    for (const auto& [place, open] : open_) index.write(open.word, open.change);
    open_.clear();
  }
  void forget() { open_.clear(); }

 private:
  struct Open {
    PartitionIndex::Word word;
    PartitionIndex::Change change;
  };

  PartitionIndex::Change& change_of(PartitionIndex& index, PartitionRole role, NodeId broker, PartitionKey key) {
    const PartitionIndex::Word word = PartitionIndex::word_of(role, broker, key);
    const auto [at, fresh] = open_.try_emplace({role, broker}, Open{word, {}});
    Open& open = at->second;
    if (open.word != word) {
      index.write(open.word, open.change);
      open = {word, {}};
    }
    return open.change;
  }

  std::map<std::pair<PartitionRole, NodeId>, Open> open_;
};

}  // namespace squall::raft
