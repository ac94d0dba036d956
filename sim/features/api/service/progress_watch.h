// Bounds recovery by the configured timeouts while a fault lasts (recovers_during_fault).
// A bound runs only while no fault affects the servers and links that the recovery needs. See docs/reference/check-limits.md.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <tuple>
#include <vector>

#include "sim/features/api/service/disk_backlog.h"
#include "sim/features/api/service/fault_map.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

class ProgressWatch {
 public:
  // The servers are configured. Needs an inspector.
  ProgressWatch(Cluster& cluster, const QuietPeriods& quiet, CheckList& checks)
      : cluster_{cluster}, quiet_{quiet}, checks_{checks} {}

  void fired(const Firing& firing) { faults_.fired(cluster_.plan.faults.at(firing.fault), firing); }
  void event(const runtime::ProductEvent& event);
  // Call about every 100 ms. `is_operating`: an operator step, a change of voters or a repair is in progress.
  void sample(bool is_operating, std::span<const DiskBacklog> disks);

 private:
  // An in-sync follower in one partition epoch, and in one of its own incarnations.
  struct Follower {
    Offset leader_end = no_offset;  // at the last look
    Offset lacked_end = no_offset;  // the leader's log end at `behind_since`, which the follower has not reached
    Instant behind_since{};
    bool has_log = false;  // its process has the log open
  };
  // The topic id, the partition, its epoch, the follower and its incarnation.
  using Followers = std::map<std::tuple<Uuid, std::int32_t, std::int32_t, NodeIndex, std::uint32_t>, Follower>;

  [[nodiscard]] const ServerNode* server_with_id(NodeId id) const;
  // The voters of the metadata quorum, or the brokers in ZooKeeper mode.
  [[nodiscard]] std::vector<const ServerNode*> candidates() const;
  // Each of these times is later than now if its condition does not hold.
  [[nodiscard]] Instant reaches_ensemble_since(NodeIndex node) const;
  [[nodiscard]] Instant silent_to_ensemble_since(NodeIndex node) const;
  [[nodiscard]] Instant can_commit_since(const ServerNode& controller) const;
  [[nodiscard]] Duration session_limit() const;
  [[nodiscard]] Duration election_limit() const;

  void judge_controller(const ServerNode* controller);
  void judge_leaders(const ServerNode& controller, const raft::MetadataImage& image, Instant commits_since);
  void judge_isrs(const ServerNode& controller, const raft::MetadataImage& image, Instant commits_since);
  // `able_since`: from then on, the leader could have had an ISR change committed.
  void judge_follower(const Subject& partition, const ServerNode& leader, const ServerNode& server, Instant able_since,
                      Follower& follower);

  Cluster& cluster_;
  const QuietPeriods& quiet_;
  CheckList& checks_;
  FaultMap faults_{cluster_, quiet_};
  Instant suspended_until_{};
  Instant control_changed_{};  // a new controller or ZooKeeper leader starts all sessions again
  Instant controller_seen_{};  // when an intact candidate was last the controller
  Instant next_isr_look_{};
  Followers followers_;
};

}  // namespace squall::scenarios
