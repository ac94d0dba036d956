// Which partitions a broker leads, is in sync with, or may lead: what a failing broker's partitions are found by. And which are
// led by another than the first of their replicas.
//
// One bit a partition, in words of 512 that are keyed by (role, broker, topic, word): a broker's partitions are walked in the
// order of topic ids and partition numbers, without looking at anybody else's. Versions share what they have in common.
//
// Invariant: a word that is stored is not zero.
#pragma once

#include <array>
#include <bit>
#include <compare>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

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
    Change change;
    change.add(key.partition);
    write(word_of(role, broker, key), change);
  }
  void remove(PartitionRole role, NodeId broker, PartitionKey key) {
    Change change;
    change.remove(key.partition);
    write(word_of(role, broker, key), change);
  }

  [[nodiscard]] bool any(PartitionRole role, NodeId broker) const {
    const auto at = words_.lower_bound(first_of(role, broker));
    return at != words_.end() && at->first.role == role && at->first.broker == broker;
  }
  [[nodiscard]] bool contains(PartitionRole role, NodeId broker, PartitionKey key) const {
    const Bits* held = words_.get(word_of(role, broker, key));
    return held != nullptr && ((*held)[lane_of(key.partition)] & bit_of(key.partition)) != 0;
  }
  [[nodiscard]] std::size_t count(PartitionRole role, NodeId broker) const {
    std::size_t total = 0;
    walk(role, broker, [&](PartitionKey, std::uint64_t bits) { total += static_cast<std::size_t>(std::popcount(bits)); });
    return total;
  }
  // Calls `visit(PartitionKey)` in order. The index is not to be changed meanwhile; a copy of it may be walked instead.
  template <class Visit>
  void for_each(PartitionRole role, NodeId broker, Visit visit) const {
    walk(role, broker, [&](PartitionKey first, std::uint64_t bits) {
      for (; bits != 0; bits &= bits - 1) {
        visit(PartitionKey{first.topic, first.partition + static_cast<std::int32_t>(std::countr_zero(bits))});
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

  static constexpr std::int32_t word_bits = 512;
  using Bits = std::array<std::uint64_t, word_bits / 64>;

  // No bit is in both.
  struct Change {
    Bits added{};
    Bits removed{};

    void add(std::int32_t partition) {
      added[lane_of(partition)] |= bit_of(partition);
      removed[lane_of(partition)] &= ~bit_of(partition);
    }
    void remove(std::int32_t partition) {
      removed[lane_of(partition)] |= bit_of(partition);
      added[lane_of(partition)] &= ~bit_of(partition);
    }
  };
  void write(const Word& word, const Change& change) {
    const Bits* held = words_.get(word);
    const Bits before = held == nullptr ? Bits{} : *held;
    Bits after{};
    for (std::size_t lane = 0; lane < after.size(); ++lane)
      after[lane] = (before[lane] | change.added[lane]) & ~change.removed[lane];
    if (after == before) return;
    if (after == Bits{}) {
      words_.erase(word);
    } else {
      words_.change(word) = after;
    }
  }

  static Word first_of(PartitionRole role, NodeId broker) { return {role, broker, Uuid{}, 0}; }
  static Word word_of(PartitionRole role, NodeId broker, PartitionKey key) {
    return {role, broker, key.topic, key.partition / word_bits};
  }
  static std::size_t lane_of(std::int32_t partition) { return static_cast<std::size_t>(partition % word_bits) / 64; }
  static std::uint64_t bit_of(std::int32_t partition) { return std::uint64_t{1} << (partition % 64); }

  template <class Visit>
  void walk(PartitionRole role, NodeId broker, Visit visit) const {
    for (auto at = words_.lower_bound(first_of(role, broker)); at != words_.end(); ++at) {
      if (at->first.role != role || at->first.broker != broker) return;
      PartitionKey first{at->first.topic, at->first.number * word_bits};
      for (const std::uint64_t lane : at->second) {
        visit(first, lane);
        first.partition += 64;
      }
    }
  }

  PersistentMap<Word, Bits> words_;
};

// Changes of partitions that come in their order: neighbours share a word, which is written once for all of them. The index
// lacks some until `finish`.
class PartitionIndexChanges {
 public:
  void add(PartitionIndex& index, PartitionRole role, NodeId broker, PartitionKey key) {
    change_of(index, role, broker, key).add(key.partition);
  }
  void remove(PartitionIndex& index, PartitionRole role, NodeId broker, PartitionKey key) {
    change_of(index, role, broker, key).remove(key.partition);
  }
  void finish(PartitionIndex& index) {
    for (const Open& open : open_) index.write(open.word, open.change);
    forget();
  }
  void forget() {
    open_.clear();
    places_ = {};
  }

 private:
  struct Open {
    PartitionIndex::Word word;
    PartitionIndex::Change change;
  };

  PartitionIndex::Change& change_of(PartitionIndex& index, PartitionRole role, NodeId broker, PartitionKey key) {
    const PartitionIndex::Word word = PartitionIndex::word_of(role, broker, key);
    std::uint8_t& place = places_[((static_cast<std::size_t>(broker.value()) * 4) + std::to_underlying(role)) % places_.size()];
    if (place == 0) {
      open_.push_back({word, {}});
      place = static_cast<std::uint8_t>(open_.size());
    }
    Open& open = open_[place - 1U];
    if (open.word != word) {
      index.write(open.word, open.change);
      open = {word, {}};
    }
    return open.change;
  }

  std::vector<Open> open_;
  std::array<std::uint8_t, 251> places_{};  // by a hash of role and broker: the position in `open_`, counted from 1
};

}  // namespace squall::raft
