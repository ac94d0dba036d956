// Carries out the steps that the repair states of this broker's damaged replicas decide (partition/core/repair_state.h).
#pragma once

#include <functional>
#include <set>
#include <string>

#include "broker/config/config.h"
#include "broker/node/metadata_source.h"
#include "broker/partition/partition_table.h"
#include "core/log/damage/repair_plan.h"
#include "core/runtime/condition.h"
#include "core/runtime/task.h"

namespace squall::broker {

class PeerConnections;
class RemoteTier;

class Repairer {
 public:
  // Runs the function while no metadata is applied. It returns whether a replica went offline or was opened again. May wait.
  using WithTable = std::function<void(const std::function<bool()>&)>;
  Repairer(runtime::World& world, const BrokerConfig& config, const AppliedMetadata& metadata, PartitionTable& table,
           RemoteTier* remote, WithTable with_table);

  // Damage may have been listed, or a decision may have changed. Does not wait.
  void wake();
  // May wait.
  void stop();

 private:
  using Repair = PartitionTable::Repair;

  void run();
  // Returns when the next round is due.
  Instant run_round();
  void attempt(const log::TopicPartition& name, Repair& repair, PeerConnections& peers);
  [[nodiscard]] log::RepairResult carry_out(Repair& repair, const PartitionRef& partition, PeerConnections& peers);
  // Nothing if `carry_out` continues the attempt.
  [[nodiscard]] std::optional<log::RepairResult> settle_start(Repair& repair, Partition& partition, PeerConnections& peers);
  void report_failure(Repair& repair, const log::Log& log);
  [[nodiscard]] log::RepairResult copy(Repair& repair, log::Log& log, log::RepairPlan plan);

  runtime::World& world_;
  const BrokerConfig& config_;
  const AppliedMetadata& metadata_;
  PartitionTable& table_;
  RemoteTier* remote_;  // null without tiered storage
  WithTable with_table_;
  runtime::Gauge& damaged_;
  runtime::Gauge& offline_;
  runtime::Gauge& unrepaired_;
  runtime::Counter& repairs_;
  runtime::Condition woken_;
  bool is_woken_ = false;
  bool is_stopped_ = false;
  runtime::Task<void> task_;
};

}  // namespace squall::broker
