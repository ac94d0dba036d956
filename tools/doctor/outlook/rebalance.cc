#include "tools/doctor/outlook/rebalance.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <set>

#include "core/base/assert.h"
#include "core/base/json.h"
#include "core/base/sort.h"

namespace squall::doctor {
namespace {

// The permitted distance from the mean load. Copying data costs more, so it needs a larger imbalance.
constexpr double leader_tolerance = 0.1;
constexpr double replica_tolerance = 0.15;
constexpr int balancing_passes_max = 20;

// The sum of partition weights on each broker.
class BrokerLoads {
 public:
  BrokerLoads(std::vector<double> loads, double tolerance)
      : loads_{std::move(loads)},
        mean_{std::accumulate(loads_.begin(), loads_.end(), 0.0) / static_cast<double>(loads_.size())},
        low_{mean_ * (1 - tolerance)},
        high_{mean_ * (1 + tolerance)} {}

  [[nodiscard]] double of(std::size_t broker) const { return loads_[broker]; }
  [[nodiscard]] double skew() const { return mean_ > 0 ? std::ranges::max(loads_) / mean_ : 1; }

  // A move must narrow the gap by more than noise in the weights would. Without `may_overshoot`, it must not take either
  // broker out of tolerance, which would need a second move.
  [[nodiscard]] bool helps(std::size_t from, std::size_t to, double weight, bool may_overshoot) const {
    if (loads_[from] <= high_ && loads_[to] >= low_) return false;
    if (loads_[from] - loads_[to] - weight <= std::max(0.05 * mean_, 0.25 * weight)) return false;
    return may_overshoot || (loads_[from] - weight >= low_ && loads_[to] + weight <= high_);
  }

  void shift(std::size_t from, std::size_t to, double weight) {
    loads_[from] -= weight;
    loads_[to] += weight;
  }

 private:
  std::vector<double> loads_;
  double mean_;
  double low_;
  double high_;
};

struct WeightedPartition {
  const Placement* placement = nullptr;
  std::vector<std::size_t> replicas;  // indexes of brokers
  double leader_weight = 0;
  double replica_weight = 0;
};

class RebalancePlanner {
 public:
  RebalancePlanner(const std::map<std::int32_t, std::string>& racks, std::span<const Placement> placements) {
    const bool has_racks = std::ranges::none_of(racks, [](const auto& broker) { return broker.second.empty(); });
    std::map<std::string_view, std::size_t> rack_indexes;
    for (const auto& [id, rack] : racks) {
      ids_.push_back(id);
      racks_.push_back(has_racks ? rack_indexes.try_emplace(rack, rack_indexes.size()).first->second : 0);
    }
    double written = 0;
    double bytes = 0;
    for (const Placement& placement : placements) {
      written += placement.written_per_second;
      bytes += placement.bytes;
    }
    const auto count = static_cast<double>(placements.size());
    for (const Placement& placement : placements) {
      // Relative to the mean partition. An idle and empty partition still counts for a fifth of it.
      const double traffic = written > 0 ? placement.written_per_second * count / written : 1;
      const double size = bytes > 0 ? placement.bytes * count / bytes : 1;
      partitions_.push_back({&placement, indexes_of(placement.replicas), 0.2 + 0.8 * traffic, 0.2 + 0.4 * (traffic + size)});
    }
  }

  [[nodiscard]] RebalancePlan plan() {
    RebalancePlan plan;
    plan.leader_skew_before = leader_loads().skew();
    BrokerLoads replicas = replica_loads();
    plan.replica_skew_before = replicas.skew();
    stable_sort_by(partitions_, &WeightedPartition::replica_weight, std::greater{});
    for (WeightedPartition& partition : partitions_) spread_over_racks(partition, replicas);
    balance(replicas, &RebalancePlanner::move_replica);
    BrokerLoads leaders = leader_loads();
    stable_sort_by(partitions_, &WeightedPartition::leader_weight, std::greater{});
    balance(leaders, &RebalancePlanner::move_leader);
    plan.leader_skew_after = leaders.skew();
    plan.replica_skew_after = replicas.skew();

    std::ranges::sort(partitions_, {}, &WeightedPartition::placement);
    for (const WeightedPartition& partition : partitions_) add_move(partition, plan);
    stable_sort_by(plan.moves, &PlannedMove::leader_only, std::greater{});
    return plan;
  }

 private:
  using Mover = bool (RebalancePlanner::*)(WeightedPartition&, BrokerLoads&, bool) const;

  [[nodiscard]] std::vector<std::size_t> indexes_of(const std::vector<std::int32_t>& replicas) const {
    SQUALL_ASSERT(!replicas.empty(), "a partition has a replica");
    std::vector<std::size_t> indexes;
    for (const std::int32_t id : replicas) {
      indexes.push_back(static_cast<std::size_t>(std::ranges::find(ids_, id) - ids_.begin()));
      SQUALL_ASSERT(indexes.back() < ids_.size(), "a replica is on a known broker");
    }
    return indexes;
  }

  [[nodiscard]] BrokerLoads leader_loads() const {
    std::vector<double> loads(ids_.size());
    for (const WeightedPartition& partition : partitions_) loads[partition.replicas.front()] += partition.leader_weight;
    return {std::move(loads), leader_tolerance};
  }

  [[nodiscard]] BrokerLoads replica_loads() const {
    std::vector<double> loads(ids_.size());
    for (const WeightedPartition& partition : partitions_) {
      for (const std::size_t broker : partition.replicas) loads[broker] += partition.replica_weight;
    }
    return {std::move(loads), replica_tolerance};
  }

  [[nodiscard]] std::ptrdiff_t replicas_in_rack_of(const WeightedPartition& partition, std::size_t broker) const {
    return std::ranges::count_if(partition.replicas, [&](std::size_t replica) { return racks_[replica] == racks_[broker]; });
  }

  void spread_over_racks(WeightedPartition& partition, BrokerLoads& loads) const {
    for (std::size_t slot = partition.replicas.size() - 1; slot > 0; --slot) {
      std::size_t& replica = partition.replicas[slot];
      if (replicas_in_rack_of(partition, replica) == 1) continue;
      std::optional<std::size_t> best;
      for (std::size_t to = 0; to < ids_.size(); ++to) {
        if (replicas_in_rack_of(partition, to) == 0 && (!best || loads.of(to) < loads.of(*best))) best = to;
      }
      if (!best) return;
      loads.shift(replica, *best, partition.replica_weight);
      replica = *best;
    }
  }

  // Heavy partitions come first, so that few moves suffice.
  void balance(BrokerLoads& loads, Mover move) {
    for (const bool may_overshoot : {false, true}) {
      bool moved = true;
      for (int pass = 0; moved && pass < balancing_passes_max; ++pass) {
        moved = false;
        for (WeightedPartition& partition : partitions_) moved = (this->*move)(partition, loads, may_overshoot) || moved;
      }
    }
  }

  bool move_replica(WeightedPartition& partition, BrokerLoads& loads, bool may_overshoot) const {
    std::size_t* best_replica = nullptr;
    std::size_t best_to = 0;
    double best_gap = 0;
    for (std::size_t& from : partition.replicas) {
      for (std::size_t to = 0; to < ids_.size(); ++to) {
        const double gap = loads.of(from) - loads.of(to);
        if (gap <= best_gap || !loads.helps(from, to, partition.replica_weight, may_overshoot)) continue;
        if (std::ranges::count(partition.replicas, to) > 0) continue;
        if (racks_[from] != racks_[to] && replicas_in_rack_of(partition, to) >= replicas_in_rack_of(partition, from)) continue;
        best_replica = &from;
        best_to = to;
        best_gap = gap;
      }
    }
    if (best_replica == nullptr) return false;
    loads.shift(*best_replica, best_to, partition.replica_weight);
    *best_replica = best_to;
    return true;
  }

  bool move_leader(WeightedPartition& partition, BrokerLoads& loads, bool may_overshoot) const {
    std::vector<std::size_t>& replicas = partition.replicas;
    const auto best = std::ranges::min_element(replicas, {}, [&](std::size_t broker) { return loads.of(broker); });
    if (!loads.helps(replicas.front(), *best, partition.leader_weight, may_overshoot)) return false;
    loads.shift(replicas.front(), *best, partition.leader_weight);
    std::rotate(replicas.begin(), best, best + 1);
    return true;
  }

  void add_move(const WeightedPartition& partition, RebalancePlan& plan) const {
    const Placement& placement = *partition.placement;
    std::vector<std::int32_t> target;
    for (const std::size_t broker : partition.replicas) target.push_back(ids_[broker]);
    const std::set<std::int32_t> distinct{target.begin(), target.end()};
    SQUALL_ASSERT(distinct.size() == placement.replicas.size(), "a plan keeps the replication factor");
    if (target.front() != placement.leader) ++plan.elections;
    const auto copies =
        std::ranges::count_if(target, [&](std::int32_t id) { return std::ranges::count(placement.replicas, id) == 0; });
    if (copies == 0 && target.front() == placement.replicas.front()) return;
    plan.moves.push_back({placement.topic, placement.partition, placement.replicas, std::move(target), copies == 0,
                          static_cast<double>(copies) * placement.bytes});
  }

  std::vector<std::int32_t> ids_;
  std::vector<std::size_t> racks_;  // by broker index
  std::vector<WeightedPartition> partitions_;
};

}  // namespace

RebalancePlan plan_rebalance(const std::map<std::int32_t, std::string>& racks, std::span<const Placement> partitions) {
  return partitions.empty() ? RebalancePlan{} : RebalancePlanner{racks, partitions}.plan();
}

std::string reassignment_json(const RebalancePlan& plan) {
  std::string text = R"({"version":1,"partitions":[)";
  for (const PlannedMove& move : plan.moves) {
    text += &move == plan.moves.data() ? "\n" : ",\n";
    text += Json::object({{"topic", move.topic}, {"partition", move.partition}, {"replicas", Json::array(move.to)}}).dump();
  }
  return text + "\n]}\n";
}

}  // namespace squall::doctor
