// Reads the logs of partition leaders: through the inspector, or on server programs from copies that it fetches.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "sim/targets/node_inspector.h"

namespace squall::scenarios {

class ClusterRun;
struct ServerNode;

class LeaderLogs {
 public:
  using Selection = std::function<bool(const std::string& topic)>;
  using Observer = std::function<void(NodeIndex leader, const ReplicaStatus&)>;

  explicit LeaderLogs(ClusterRun& run) : run_{run} {}
  ~LeaderLogs();
  LeaderLogs(const LeaderLogs&) = delete;
  LeaderLogs& operator=(const LeaderLogs&) = delete;

  // ---- these three do nothing on other targets than server programs ----
  // Starts to copy these topics. Call it once, when the cluster is up.
  void follow(Selection selects);
  // The observer is called when a copy starts or grows. It replaces the servers' events, and must not wait.
  void observe(Observer observer) { observers_.push_back(std::move(observer)); }
  // Advances the run until each copy has its leader's whole log. If one does not get there, the run is inconclusive.
  void catch_up();

  [[nodiscard]] bool is_readable() const;
  // The replicas that the server believes it leads. Costs O(replicas).
  [[nodiscard]] std::vector<ReplicaStatus> led_by(const ServerNode& server) const;
  // As `NodeInspector::read_log` and `logged_batches`.
  [[nodiscard]] ByteBuffer read(NodeIndex leader, const ReplicaStatus& replica, LogCursor& cursor, Offset until) const;
  [[nodiscard]] std::vector<LoggedBatch> batches(NodeIndex leader, const ReplicaStatus& replica) const;
  // Whether `batches` reaches the log's end. A copy has only committed records.
  [[nodiscard]] bool is_whole(const ReplicaStatus& replica) const {
    return !copies_ || replica.high_watermark >= replica.log_end;
  }

 private:
  struct Copies;

  [[nodiscard]] std::string first_unread_partition() const;

  ClusterRun& run_;
  std::vector<Observer> observers_;
  std::shared_ptr<Copies> copies_;  // the fetching fibers share it
};

}  // namespace squall::scenarios
