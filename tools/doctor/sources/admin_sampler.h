// Samples a cluster through the admin API, and turns the samples into series under Squall's metric names.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/doctor/sources/admin_snapshot.h"
#include "tools/doctor/sources/observe.h"

namespace squall::runtime {
class LinuxWorld;
}

namespace squall::doctor {

// The series of consecutive snapshots. Their `instance` label is the node id. A counter counts the changes between snapshots,
// so it misses those that are undone in between.
class AdminHistory {
 public:
  void add(AdminSnapshot snapshot);
  void drop_before(TimeMs time_ms) { series_.drop_before(time_ms); }

  [[nodiscard]] const SeriesSet& series() const { return series_; }
  [[nodiscard]] const std::optional<AdminSnapshot>& latest() const { return latest_; }
  // As of the latest snapshot, with the latest settings that were read.
  [[nodiscard]] const ClusterInfo& cluster() const { return cluster_; }

 private:
  void record(std::string_view name, NodeId node, std::vector<Label> labels, TimeMs time_ms, double value);
  void count(std::string_view name, NodeId node, std::vector<Label> labels, TimeMs time_ms, double growth);
  void update_cluster(const AdminSnapshot& snapshot);
  void record_nodes(const AdminSnapshot& snapshot);
  void record_controller(const AdminSnapshot& snapshot);
  void record_topics(const AdminSnapshot& snapshot);
  void record_partition(const AdminSnapshot& snapshot, const TopicAndIndex& key, const PartitionSnapshot& partition);
  void record_replication(const AdminSnapshot& snapshot);
  void record_group(const std::string& name, const GroupSnapshot& group);

  SeriesSet series_;
  std::optional<AdminSnapshot> latest_;
  ClusterInfo cluster_;
};

class AdminSampler {
 public:
  // Uses `bootstrap_servers`, `timeout` and the client properties of the options. Contacts nothing.
  [[nodiscard]] static std::expected<AdminSampler, std::string> create(const SourceOptions& options);

  // Blocks the thread.
  [[nodiscard]] std::vector<SampleFailure> sample();
  void drop_before(TimeMs time_ms) { history_.drop_before(time_ms); }
  [[nodiscard]] const AdminHistory& history() const { return history_; }

 private:
  std::vector<runtime::Endpoint> bootstrap_;
  std::vector<runtime::Endpoint> seeds_;  // the bootstrap servers and the live brokers, the most promising first
  Duration timeout_{};
  // Both are null without client properties. TLS credentials belong to the world that loaded them.
  std::shared_ptr<runtime::LinuxWorld> secured_world_;
  std::shared_ptr<client::Security> security_;
  TimeMs settings_read_ms_ = 0;
  AdminHistory history_;
};

}  // namespace squall::doctor
