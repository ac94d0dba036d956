// The checks `servers_keep_running` and `no_unexpected_exception`.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/features/servers/server_evidence.h"
#include "sim/features/zookeeper/ensemble_damage.h"
#include "sim/model/cluster_model.h"
#include "sim/targets/server_log_line.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

class ServerFailures {
 public:
  // It fills in the failures, exceptions and their observations of `evidence`.
  ServerFailures(Cluster& cluster, const ClusterModel& model, CheckList& checks, ServerEvidence& evidence);

  void sample();
  void logged(NodeIndex node, const ServerLogLine& line);
  void zookeeper_damaged(NodeIndex node, bool is_corrupt);
  void got_disk_error(NodeIndex node);
  void lost_power(NodeIndex node) { lost_power_.insert(node); }
  void log_directory_failed(NodeIndex node, const ServerLogLine& line);
  // Ends the run if the server is in a crash loop that no fault explains.
  void exited(NodeIndex node, const std::string& reason, bool was_ready);
  // Describes the first unexplained failure, or exception that is not known. Without one, the disk errors so far no longer
  // explain anything.
  [[nodiscard]] std::optional<std::string> end_episode();
  // Fails the run and returns true if a server has gone on after an unexpected exception, and the cluster has not started.
  bool check_failed_set_up();
  // Call it at the end, so that the other checks can first show what a failure does to clients. A failure that can have
  // caused their violation then becomes the first finding.
  void check();

 private:
  // The faults that had happened when a log entry began.
  struct Explanations {
    std::string_view of_any;
    std::string_view of_storage;
    std::string_view of_thread;
    bool has_disk_error_anywhere = false;
  };
  // The last log entry of a server. Its stack trace may be incomplete.
  struct Entry {
    std::string first_line;
    ServerLogLine::Level level = ServerLogLine::Level::none;
    bool is_open = false;  // it has an exception, or reports a dead thread
    bool ends_thread = false;
    Instant at{};
    FoldedLogLine text{};
    LoggedException exception{};
    Explanations explanations{};
  };
  struct Process {
    std::uint32_t incarnation = 0;
    Instant started{};
    bool follows_heal = false;
    bool has_fatal_error = false;  // its later exceptions only follow from that
    LoggedException exit_cause{};
  };

  // A process counts as started at its first line.
  Process& process_of(NodeIndex node);
  [[nodiscard]] bool is_explained_by_disk(NodeIndex node, const Process& process) const;
  [[nodiscard]] std::string_view explanation_by_damage(NodeIndex node);
  [[nodiscard]] std::string_view explanation(NodeIndex node, bool is_failed_start);
  void open_entry(NodeIndex node, Entry& entry);
  void close_entry(NodeIndex node, Entry& entry);
  void add_exception(NodeIndex node, const Entry& entry);
  [[nodiscard]] ServerFailure failure(NodeIndex node, std::string_view code, std::string what, std::string_view explained_by,
                                      LoggedException exception) const;

  Cluster& cluster_;
  const ClusterModel& model_;
  const QuietPeriods& faults_ = model_.quiet;
  ServerEvidence& evidence_;
  Check running_;
  Check exceptions_;
  bool has_checked_ = false;
  NodeId leader_before_wipe_ = no_node;
  bool had_election_after_wipe_ = false;
  Instant healed_at_ = end_of_time;
  Instant episode_ended_at_{};
  std::map<NodeIndex, Entry> entries_;
  std::map<NodeIndex, Process> processes_;
  std::map<NodeIndex, std::uint32_t> disk_errors_;  // the last incarnation that got one
  std::map<NodeIndex, int> unexplained_exits_;
  std::set<NodeIndex> lost_power_;
  EnsembleDamage ensemble_;
};

}  // namespace squall::scenarios
