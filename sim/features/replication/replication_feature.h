// The replicas of all partitions: their checks, their gauges, and their recovery after the heal.
#pragma once

#include <memory>

namespace squall::scenarios {

struct Cluster;
class ClusterRun;
class ClusterWatch;
class Gauges;
class GroupWatch;
class HistoryChecks;
class ImpactMeter;

class ReplicationFeature {
 public:
  ReplicationFeature(ClusterRun& run, ImpactMeter& impact, HistoryChecks& records, GroupWatch& groups);
  ~ReplicationFeature();

  // Null until the workloads start.
  [[nodiscard]] Gauges* gauges() const { return gauges_.get(); }

 private:
  void recover_core();
  void decide_time_bounds();

  // ---- rebuild_waits.cc ----
  // Reports the rebuilds that the heal speeds up by lifting a limit, and the bounds that it leaves undecided.
  void note_rebuilds_behind_faults();
  // Suspends the operator steps that are out of time, if they wait for rebuilds that will end.
  void suspend_steps_behind_rebuilds();
  // Waits while such rebuilds keep partitions below their minimum ISR, because the later phases write to every partition.
  void await_min_isr();
  // Makes the check `recovers` accept a rebuild at its limit, unless the scenario has a deadline of its own.
  void set_rebuild_policy();

  ClusterRun& run_;
  Cluster& cluster_;
  ImpactMeter& impact_;
  HistoryChecks& records_;
  GroupWatch& groups_;
  std::unique_ptr<ClusterWatch> watch_;  // null without brokers or without an inspector
  std::unique_ptr<Gauges> gauges_;
};

}  // namespace squall::scenarios
