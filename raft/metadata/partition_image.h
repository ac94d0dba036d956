// A partition in the metadata, and the list of a topic's partitions.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

#include "core/base/rare.h"
#include "core/base/types.h"
#include "core/base/uuid.h"
#include "raft/metadata/directory_list.h"
#include "raft/metadata/node_list.h"
#include "raft/metadata/persistent_vector.h"

namespace squall::raft {

// What a partition's leader still has to do after an unclean election; values are those of the records.
enum class LeaderRecovery : std::int8_t { recovered = 0, recovering = 1 };

struct PartitionImage {
  // What is empty for nearly all partitions.
  struct Seldom {
    NodeList removing_replicas;
    NodeList adding_replicas;
    NodeList eligible_leader_replicas;  // KIP-966
    NodeList last_known_leaders;        // the last leader of a partition without one (the field is named last_known_elr)
    bool operator==(const Seldom&) const = default;
  };

  NodeList replicas;
  NodeList in_sync_replicas;
  Rare<Seldom> seldom;
  DirectoryList directories;  // beside `replicas`, or empty
  NodeId leader = no_node;
  LeaderEpoch leader_epoch{0};
  std::int32_t partition_epoch = 0;
  LeaderRecovery recovery = LeaderRecovery::recovered;

  [[nodiscard]] const NodeList& removing_replicas() const { return seldom->removing_replicas; }
  [[nodiscard]] const NodeList& adding_replicas() const { return seldom->adding_replicas; }
  [[nodiscard]] const NodeList& eligible_leader_replicas() const { return seldom->eligible_leader_replicas; }
  [[nodiscard]] const NodeList& last_known_leaders() const { return seldom->last_known_leaders; }
  void set(NodeList Seldom::* list, NodeList nodes) {
    if (seldom.operator->()->*list != nodes) seldom.change().*list = std::move(nodes);
  }
  [[nodiscard]] bool is_reassigning() const { return !removing_replicas().empty() || !adding_replicas().empty(); }
  [[nodiscard]] bool has_preferred_leader() const { return !replicas.empty() && leader == replicas.front(); }
  // In which of its directories `broker` has its replica: zero if that is not known; nothing if it has none.
  [[nodiscard]] std::optional<Uuid> directory_of(NodeId broker) const;
  bool operator==(const PartitionImage&) const = default;
};

// A persistent vector of immutable partitions. Equal ones usually share their memory, also across topics and images, because a
// cluster has many partitions and few combinations of replicas. Their addresses therefore mean nothing.
class PartitionList {
 public:
  class const_iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = PartitionImage;
    using difference_type = std::ptrdiff_t;

    const_iterator() = default;
    const_iterator(const PartitionList& list, std::size_t index) : list_{&list}, index_{index} {}
    const PartitionImage& operator*() const { return (*list_)[index_]; }
    const PartitionImage* operator->() const { return &**this; }
    const_iterator& operator++() {
      ++index_;
      return *this;
    }
    const_iterator operator++(int) { return {*list_, index_++}; }
    bool operator==(const const_iterator& other) const { return index_ == other.index_; }

   private:
    const PartitionList* list_ = nullptr;
    std::size_t index_ = 0;
  };

  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] const_iterator begin() const { return {*this, 0}; }
  [[nodiscard]] const_iterator end() const { return {*this, size()}; }
  [[nodiscard]] const PartitionImage& front() const { return (*this)[0]; }
  [[nodiscard]] const PartitionImage& operator[](std::size_t index) const { return entries_[index].held->partition; }

  void push_back(PartitionImage partition) { entries_.push_back(share(std::move(partition))); }
  void set(std::size_t index, PartitionImage partition) { entries_.change(index) = share(std::move(partition)); }

  // See PersistentVector.
  [[nodiscard]] bool is_same_version(const PartitionList& other) const { return entries_.is_same_version(other.entries_); }
  template <class Visit>
  void visit_unshared(const PartitionList& other, Visit visit) const {
    entries_.visit_unshared(other.entries_, visit);
  }
  bool operator==(const PartitionList&) const = default;

 private:
  struct Held {
    explicit Held(PartitionImage its_partition) : partition{std::move(its_partition)} {}
    std::atomic<std::uint32_t> references{1};
    const PartitionImage partition;
  };
  struct Entry {
    SharedNode<Held> held;
    bool operator==(const Entry& other) const {
      return held.get() == other.held.get() || held->partition == other.held->partition;
    }
  };

  [[nodiscard]] static Entry share(PartitionImage partition);

  PersistentVector<Entry> entries_;
};

}  // namespace squall::raft
