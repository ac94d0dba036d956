// The check `servers_keep_running`.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/features/servers/server_evidence.h"
#include "sim/features/zookeeper/ensemble_damage.h"
#include "sim/model/metadata_atlas.h"
#include "sim/model/quiet_periods.h"
#include "sim/targets/server_log_line.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

class ServerFailures {
 public:
  ServerFailures(const Cluster& cluster, const QuietPeriods& faults, const MetadataAtlas& atlas, CheckList& checks);

  void sample();
  void logged(NodeIndex node, const ServerLogLine& line);
  void zookeeper_damaged(NodeIndex node, bool is_corrupt);
  void got_disk_error(NodeIndex node);
  void forget_disk_errors() { disk_errors_.clear(); }
  void log_directory_failed(NodeIndex node, const ServerLogLine& line);
  void exited(NodeIndex node, const std::string& reason, bool was_ready);
  // Call it at the end, so that the other checks can first show what a failure does to clients.
  void check() const;
  [[nodiscard]] const std::vector<ServerFailure>& all() const { return failures_; }

 private:
  struct StackTrace {
    std::size_t failure = 0;
    FoldedLogLine line;
  };

  struct Process {
    std::uint32_t incarnation = 0;
    Instant started{};
    bool follows_heal = false;
  };

  // A process counts as started at its first line.
  const Process& process_of(NodeIndex node);
  [[nodiscard]] bool is_explained_by_disk(NodeIndex node, const Process& process) const;
  [[nodiscard]] std::string_view explanation(NodeIndex node, bool is_failed_start);
  void add(NodeIndex node, std::string_view code, std::string what, std::string_view explained_by);

  const Cluster& cluster_;
  const QuietPeriods& faults_;
  const MetadataAtlas& atlas_;
  Check check_;
  NodeId leader_before_wipe_ = no_node;
  bool had_election_after_wipe_ = false;
  Instant healed_at_ = end_of_time;
  std::vector<ServerFailure> failures_;
  std::vector<std::string_view> codes_;  // of `failures_`
  std::map<NodeIndex, StackTrace> open_traces_;
  std::map<NodeIndex, Process> processes_;
  std::map<NodeIndex, std::uint32_t> disk_errors_;  // the last incarnation that got one
  EnsembleDamage ensemble_;
};

}  // namespace squall::scenarios
