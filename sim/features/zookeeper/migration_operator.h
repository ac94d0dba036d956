// Moves the cluster from ZooKeeper mode to its controllers, as an operator does by docs/reference/migration.md: one step after
// the other, each when the last has come about, whatever faults do meanwhile. Or he turns back, from wherever he has come to.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "sim/engine/cluster.h"
#include "sim/features/zookeeper/znode_clients.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

class MigrationOperator {
 public:
  // The cluster has a migration.
  explicit MigrationOperator(const ZnodeClients& clients) : clients_{clients}, plan_{*clients.cluster.plan.migration} {}

  // The workloads begin.
  void start();
  // Takes note of who decides.
  void event(const runtime::ProductEvent& event);
  [[nodiscard]] bool ended() const { return ended_; }
  [[nodiscard]] bool in_progress() const { return !ended_ && cluster_.now() >= cluster_.begun + plan_.at; }
  // What he does, or waits for.
  [[nodiscard]] const std::string& step() const { return step_; }

 private:
  // Both run in a fiber of the run's own client.
  [[nodiscard]] bool move();  // false: he turns back
  void go_back();

  void begin(std::string step, EntryCode code = EntryCode::other);
  // May wait. False: it is time to turn back.
  [[nodiscard]] bool wait_until(const std::function<bool()>& holds);
  // Until it serves, and is in sync wherever it is a replica.
  [[nodiscard]] bool restart_in(ServerNode& server, MetadataMode mode);
  [[nodiscard]] bool restart_all_in(MetadataMode mode, bool controllers);
  [[nodiscard]] bool is_in_sync(const ServerNode& server) const;
  void stop_controllers();
  void resume_mirroring();
  [[nodiscard]] bool has_programs() const { return cluster_.target.server_programs() != nullptr; }
  void set_zookeeper_decides(bool decides);
  // These may wait.
  [[nodiscard]] std::optional<std::string> missing_change();
  [[nodiscard]] bool has_cluster_id();
  void watch_znodes();
  void await_zookeeper_controller();

  const ZnodeClients& clients_;
  Cluster& cluster_ = clients_.cluster;
  MigrationPlan plan_;
  std::string step_ = "not started";
  bool has_elected_ = false;               // the quorum has had an active controller
  bool mirrored_ = false;                  // the quorum has taken over, and the znodes say what its log says
  const ServerNode* undrained_ = nullptr;  // the last active controller, until it reports that ZooKeeper has all its changes
  bool turned_back_ = false;
  bool ended_ = false;
};

}  // namespace squall::scenarios
