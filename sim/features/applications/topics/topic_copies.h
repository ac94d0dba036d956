// Copies the committed records of some topics from their leaders' logs. It only observes, and takes no virtual time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/uuid.h"
#include "core/protocol/compression.h"
#include "core/runtime/product_event.h"
#include "sim/features/applications/topics/leader_logs.h"
#include "sim/features/applications/topics/partition_copy.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {

struct Cluster;

class TopicCopies {
 public:
  using Selection = LeaderLogs::Selection;
  static constexpr std::size_t bytes_max = std::size_t{1} << 30;

  struct Partition {
    PartitionCopy copy;
    bool is_current = false;  // at the last `poll` it had a leader, which had committed its whole log
    bool was_added = false;   // after the topic's creation
    std::tuple<NodeIndex, std::uint32_t, LeaderEpoch> leader{0, 0, no_epoch};  // with its incarnation
    ReplicaStatus status;
    LogCursor cursor;
  };

  TopicCopies(Cluster& cluster, const LeaderLogs& logs, Selection selects)
      : cluster_{cluster}, logs_{logs}, selects_{std::move(selects)} {}

  // Finds new partitions and leaders, and reads up to their high watermarks. Costs O(replicas).
  void poll();
  // Optional: reads each record at the moment of its commit.
  void event(const runtime::ProductEvent& event);
  void committed(NodeIndex leader, std::string_view topic, std::int32_t index, Offset end);

  [[nodiscard]] const std::map<std::string, std::vector<Partition>, std::less<>>& topics() const { return topics_; }
  // Without the records of `bad_input`, for which no result is expected.
  [[nodiscard]] RecordStreams streams(const Selection& selects) const;
  // Why the copies may lack committed records; empty if they do not.
  [[nodiscard]] std::string gap() const;
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  [[nodiscard]] Partition* find(std::string_view topic, std::int32_t index);
  void read(Partition& partition, Offset until);

  Cluster& cluster_;
  const LeaderLogs& logs_;
  Selection selects_;
  std::map<std::string, std::vector<Partition>, std::less<>> topics_;
  std::size_t bytes_ = 0;
  std::map<std::string, Uuid> ids_;
  std::set<Uuid> deleted_ids_;
  protocol::Compressor compressor_;
  ByteBuffer scratch_;
};

}  // namespace squall::scenarios
