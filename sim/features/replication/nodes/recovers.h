// After the heal every partition has a leader and its full ISR, every broker is registered and unfenced, and every node follows
// the metadata: each of them at some time within the bound, for workloads go on and may move what they like.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/types.h"
#include "raft/metadata/metadata_image.h"
#include "sim/features/replication/nodes/replication_invariants.h"

namespace squall::scenarios {

class Recovers final : public Check {
 public:
  using Image = std::shared_ptr<const raft::MetadataImage>;

  explicit Recovers(CheckList& checks) : Check{checks, recovers_check} {}

  // Everything is healed. A partition with a replica on one of `removed` needs a leader and every other replica in the ISR,
  // unless only removed brokers were in sync.
  void healed(std::vector<NodeId> brokers, Instant at, std::set<NodeId> removed = {});
  // Stops waiting for the partitions that have a waiver.
  void skip_waived();
  // `logs` are directory names.
  [[nodiscard]] bool waits_only_for(const std::set<std::string, std::less<>>& logs) const;
  // What the newest live image says now; null: nobody has one. Costs O(partitions that are waited for) if it is news.
  void look(const Image& image, Instant at);
  // Of what was waited for, there is nothing left to wait for.
  [[nodiscard]] bool recovered() const { return began_ && brokers_.empty() && partitions_.empty(); }
  // How long after the heal that was.
  [[nodiscard]] Duration took() const { return took_; }
  // The bound has passed: what is still stuck is a finding.
  void out_of_time(Instant at, std::string_view remark = {});
  // The bound has passed, and the process of this broker has not come to serve.
  void does_not_serve(NodeId broker, Instant at);

 private:
  using PartitionName = std::pair<std::string, std::int32_t>;

  void begin(const raft::MetadataImage& image);
  [[nodiscard]] bool has_recovered(const raft::PartitionImage& partition) const;
  [[nodiscard]] std::string stuck(const PartitionName& name) const;

  std::optional<Instant> healed_at_;
  bool began_ = false;
  Image seen_;
  std::set<NodeId> brokers_;            // still to be seen unfenced
  std::set<PartitionName> partitions_;  // still to be seen whole
  std::set<NodeId> removed_;
  Duration took_{};
};

}  // namespace squall::scenarios
