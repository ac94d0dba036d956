// Passes the servers' events and their live metadata to the quorum's checks.
#pragma once

#include <memory>

#include "sim/engine/run_driver.h"
#include "sim/features/quorum/history/metadata_durable.h"
#include "sim/features/quorum/nodes/quorum_checks.h"
#include "sim/model/atlas.h"

namespace squall::scenarios {

class QuorumWatch {
 public:
  QuorumWatch(Cluster& cluster, Atlas& atlas, MetadataDurable& durable);

  void event(const runtime::ProductEvent& event);
  // The others need an inspector.
  void note_high_watermarks();
  void healed();
  // Waits until all servers have the same metadata, then compares their images, their files and the acknowledged changes.
  void compare(RunDriver& driver);

 private:
  [[nodiscard]] const ServerInspector* process_of(const ServerNode& server) const;
  [[nodiscard]] std::shared_ptr<const raft::MetadataImage> image_of(const ServerNode& server) const;
  [[nodiscard]] Offset replayed_by(const ServerNode& server) const;
  [[nodiscard]] Offset newest_offset() const;
  [[nodiscard]] bool all_have_images() const;
  [[nodiscard]] bool settled() const;
  void elected(const ServerNode& server, LeaderEpoch epoch);
  void compare_copies();

  Cluster& cluster_;
  Atlas& atlas_;
  MetadataDurable& durable_;
  QuorumChecks checks_{durable_.list()};
  Instant retries_by_{};  // a quorum request that was in flight at the heal has a response by then, or was sent again
};

}  // namespace squall::scenarios
