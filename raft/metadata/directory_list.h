// The directories in which the replicas of a partition stand (KIP-858), one beside each replica, or none at all. Immutable and
// shared: a cluster has many partitions, and few combinations of directories.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/uuid.h"
#include "raft/metadata/shared_node.h"

namespace squall::raft {

class DirectoryList {
 public:
  DirectoryList() = default;
  explicit DirectoryList(std::vector<Uuid> ids) : held_{ids.empty() ? nullptr : new Held{std::move(ids)}} {}

  [[nodiscard]] const std::vector<Uuid>& ids() const {
    static const std::vector<Uuid> none;
    return held_ ? held_->ids : none;
  }
  [[nodiscard]] std::size_t size() const { return ids().size(); }
  [[nodiscard]] bool empty() const { return !held_; }
  [[nodiscard]] Uuid operator[](std::size_t index) const { return ids()[index]; }
  bool operator==(const DirectoryList& other) const { return held_.get() == other.held_.get() || ids() == other.ids(); }

 private:
  struct Held {
    explicit Held(std::vector<Uuid> its_ids) : ids{std::move(its_ids)} {}
    std::atomic<std::uint32_t> references{1};
    const std::vector<Uuid> ids;
  };

  SharedNode<Held> held_;  // null: none
};

}  // namespace squall::raft
