// Three partitions on three brokers, and their model. After each change, every follower must reach its leader's log, unless it
// is stalled. So the model knows the records of all replicas.
#pragma once

#include "sim/components/tier/tier_checker.h"

namespace squall::components::replicas_search {

using namespace std::chrono_literals;
using namespace tier_search;

inline constexpr std::array<std::int32_t, 3> all_ids{0, 1, 2};  // of brokers, and of partitions
inline constexpr Duration promptly = 200ms;                     // well below a follower's long poll

class ReplicaSet {
 public:
  ReplicaSet(ComponentRun& run, sim::Simulation& simulation, Brokers& brokers);

  // Starts a change of partition `index`, or of the broker that `step` selects relative to its leader.
  void change(std::string_view kind, std::int32_t index, std::int32_t step);
  // Waits for the followers and checks them. Leaders can change an ISR only during this call.
  void settle();
  void check_truncation(const Machine& one);
  // Adds a batch of a new producer to the model, or the marker of `producer`.
  ByteBuffer add_batch(std::int32_t index, Kind kind, std::int64_t records, std::int64_t producer = -1);
  // Includes everything that a response may depend on.
  std::vector<std::int64_t> snapshot();

  Machine& machine(std::int32_t id) { return brokers_.machines[static_cast<std::size_t>(id % 3)]; }
  raft::PartitionImage& state(std::int32_t index) { return brokers_.states[static_cast<std::size_t>(index)]; }
  Machine& leader(std::int32_t index) { return machine(state(index).leader.value()); }
  History& history(std::int32_t index, Machine& of) { return model(index, is_stalled(of) ? of : leader(index)).history; }
  const broker::ReplicaProgress* progress(std::int32_t index, NodeId id) {
    return leader(index).partition(index).core().leader()->follower(id);
  }
  bool has_min_isr(std::int32_t index) {
    return state(index).in_sync_replicas.size() >= std::min(min_isr_, state(index).replicas.size());
  }

 private:
  struct Replica {
    History history{};
    std::int64_t shared_end = 0;  // with the leader at its election
    std::int64_t high_watermark_max = 0;
    Instant behind_since = end_of_time;
    bool is_in_isr = false;
  };

  static bool is_stalled(Machine& one) { return one.is_stalled(Traffic::replication); }
  Replica& model(std::int32_t index, const Machine& of) { return replicas_[{index, of.id}]; }
  void publish();
  void configure();
  void append(std::int32_t index, std::string_view kind, std::int32_t step);
  void elect(std::int32_t index, Machine& next);
  void reassign(std::int32_t index, Machine& one);
  void restart(Machine& one, bool is_clean);
  void leave_isr(std::int32_t index, const Machine& one);
  // Returns a follower's first difference from its leader, or nothing.
  std::string_view difference(bool only_urgent);
  void check_replica(std::int32_t index, Machine& one);

  ComponentRun& run_;
  sim::Simulation& simulation_;
  Brokers& brokers_;
  const Duration lag_max_ = run_.settings().number("lag_seconds") * 1s;
  const bool has_racks_ = run_.settings().flag("racks");
  std::map<std::pair<std::int32_t, NodeId>, Replica> replicas_;
  std::map<NodeId, Instant> stalled_at_;
  Instant disturbed_at_{};
  bool is_disturbed_ = false;
  bool is_changing_ = false;
  std::size_t min_isr_ = 1;
  std::string throttled_side_;
  std::int64_t batches_ = 0;
};

}  // namespace squall::components::replicas_search
