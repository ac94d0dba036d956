// The elections of one partition as a tree: each leader's log continues the log of an earlier leader from some offset. The
// tree says whether the current leader's log has a given record, also after leaders with diverged logs took turns.
#pragma once

#include <cstdint>
#include <vector>

#include "core/base/time.h"
#include "core/base/types.h"

namespace squall::scenarios {

struct LeaderChange {
  Instant at;
  NodeId leader;
  std::int64_t epoch = 0;
  std::int64_t start = 0;        // the end of the new leader's log
  std::int64_t last_epoch = -1;  // of that log
  bool unclean = false;
};

class Lineage {
 public:
  using Index = std::int32_t;  // of an election
  static constexpr Index none = -1;

  // `is_current` is false if a lagging broker takes up an epoch that is already over.
  void add(const LeaderChange& election, bool is_current) {
    Index parent = none;
    for (Index at = size() - 1; at >= 0 && (parent == none || (*this)[parent].epoch != election.last_epoch); --at) {
      const std::int64_t epoch = (*this)[at].epoch;
      if (epoch <= election.last_epoch && (parent == none || epoch > (*this)[parent].epoch)) parent = at;
    }
    if (is_current) current_ = size();
    nodes_.push_back({election, parent});
  }

  [[nodiscard]] const LeaderChange& operator[](Index at) const { return nodes_[static_cast<std::size_t>(at)].election; }
  [[nodiscard]] Index size() const { return static_cast<Index>(nodes_.size()); }
  [[nodiscard]] Index current() const { return current_; }

  [[nodiscard]] Index latest_of(NodeId broker) const {
    Index at = size() - 1;
    while (at != none && (*this)[at].leader != broker) --at;
    return at;
  }

  // The election whose leader wrote the record that the leader of `at` has at `offset`.
  [[nodiscard]] Index writer(Index at, std::int64_t offset) const {
    while (at != none && (*this)[at].start > offset) at = nodes_[static_cast<std::size_t>(at)].parent;
    return at;
  }

 private:
  struct Node {
    LeaderChange election;
    Index parent;
  };

  std::vector<Node> nodes_;
  Index current_ = none;
};

}  // namespace squall::scenarios
