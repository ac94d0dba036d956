// The mirror partitions that this broker leads: it starts and stops their fetching as the metadata says, and sends their
// reports to the controller (docs/internals/mirroring.md). Without such a partition it has no fiber.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "broker/partition/partition_table.h"
#include "core/runtime/metrics.h"
#include "core/runtime/task.h"

namespace squall::broker {

struct MirrorContext;
struct MirrorReplica;
class QuorumMember;
class SourceLink;

class MirrorService {
 public:
  MirrorService(runtime::World& world, QuorumMember& member);
  ~MirrorService();
  MirrorService(const MirrorService&) = delete;
  MirrorService& operator=(const MirrorService&) = delete;

  // Call it after `table` has applied `image`. Never waits.
  void follow(const raft::MetadataImage& image, const ImageChange& change, const PartitionTable& table);
  // Looks at all topics.
  void follow(const raft::MetadataImage& image, const PartitionTable& table);
  // Waits for the writes in progress.
  void stop();

 private:
  using Replicas = std::map<std::int32_t, std::shared_ptr<MirrorReplica>>;  // by partition

  bool follow_topic(const raft::MetadataImage& image, const std::string& name, const PartitionTable& table);
  [[nodiscard]] bool has_changed_link(const raft::MetadataImage& image) const;
  void follow_links(const raft::MetadataImage& image);
  [[nodiscard]] bool has_report() const;
  void send_reports();
  void collect(runtime::MetricPage& page) const;

  runtime::World& world_;
  QuorumMember& member_;
  std::shared_ptr<MirrorContext> context_;
  std::map<std::string, Replicas> topics_;
  std::map<std::string, std::shared_ptr<SourceLink>> links_;  // those with a partition to fetch
  bool is_stopped_ = false;
  std::shared_ptr<const runtime::Metrics::Collector> collector_;
  runtime::Task<void> reporter_;
};

}  // namespace squall::broker
