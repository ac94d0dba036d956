// Reads one replica's segment files from outside its server. They are valid until the run advances.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <string>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/targets/logged_batch.h"
#include "sim/targets/replica_content.h"

namespace squall::scenarios {

class SegmentFiles {
 public:
  // `name` is a directory name such as "orders-0", so stray, future and deleted copies are ignored. A replica without a
  // directory is empty. The error is a clause that says why the replica cannot be read.
  [[nodiscard]] static std::expected<SegmentFiles, std::string> read(const Cluster& cluster, const ServerNode& server,
                                                                     const std::string& name);

  [[nodiscard]] Offset start() const { return paths_.empty() ? Offset{0} : paths_.begin()->first; }
  [[nodiscard]] Offset end() const;
  [[nodiscard]] const std::vector<StoredBatch>& batches() const { return batches_; }
  // Reads the files again.
  [[nodiscard]] std::vector<LoggedBatch> batches_with_records() const;

 private:
  [[nodiscard]] std::expected<void, std::string> read_batches();

  const ServerPrograms* programs_ = nullptr;
  NodeIndex server_ = 0;
  std::map<Offset, std::string> paths_;  // by base offset
  std::vector<StoredBatch> batches_;
};

// The end of the last gap in the batches that ends at or below `limit`, or `start` if there is none.
[[nodiscard]] Offset start_after_gaps(const std::vector<StoredBatch>& batches, Offset start, Offset limit);

// Null if the cluster has no such server.
[[nodiscard]] const ServerNode* find_server_node(const Cluster& cluster, NodeId id);

}  // namespace squall::scenarios
