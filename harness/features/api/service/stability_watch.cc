#include "harness/features/api/service/stability_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/config.h"
#include "harness/engine/allowances.h"
#include "harness/targets/node_inspector.h"
#include "harness/verdict/impact/impact.h"
#include "log/topic_partition.h"
#include "raft/metadata/metadata_image.h"
#include "raft/metadata/metadata_topic.h"
#include "runtime/events.h"

namespace squall::scenarios {

StabilityWatch::StabilityWatch(RunContext& run) : run_{run}, checks_{run.checks.service()} { follow_workloads(); }

void StabilityWatch::forbid_when_quiet(const runtime::ProductEvent& event) {
  const std::optional<Instant> since = run_.quiet.since();
  checks_.stable->expect(!since, event.at, [&] {
    return fmt::format("{} reported \"{}\", but no fault has been active since {}", event.node_name, runtime::to_string(event),
                       show_time(*since));
  });
}

void StabilityWatch::forbid_without_disk_fault(const runtime::ProductEvent& event) {
  const bool explained = run_.quiet.had_disk_errors(event.node) || run_.quiet.had_data_destroyed();
  checks_.responses->expect(explained, event.at, [&] {
    return fmt::format("{} reported \"{}\", but no fault has made its disks fail", event.node_name, runtime::to_string(event));
  });
}

// That needs no fault: the partition is new, or its leadership is being rebalanced.
bool StabilityWatch::elected_preferred_replica(const runtime::ProductEvent& event) const {
  const auto name = log::parse_directory_name(event.text("partition").value_or(""));
  const auto partition = name ? run_.view().partition(name->topic, name->partition.value()) : std::nullopt;
  return event.number("epoch") == 0 || !partition || partition->replicas.front().value() == event.number("leader");
}

// A broker closes the connection if a Produce with acks=0 fails. Each client needs a few of those to find a new leader.
bool StabilityWatch::may_be_stale_produce(const runtime::ProductEvent& event) {
  constexpr std::int64_t per_client = 20;
  const auto is_one_way = [](const WorkloadPlan& workload) { return workload.acks == "0"; };
  if (event.number("api") != 0 || std::ranges::none_of(run_.plan.workloads, is_one_way)) return false;
  const bool settled = run_.quiet.since() && event.at > leader_changed_ + run_.quiet.allowances().settle;
  return !settled || ++stale_produces_ <= per_client * std::ssize(run_.clients);
}

void StabilityWatch::event(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  const bool may_move = event.at <= moves_until_;
  switch (event.name) {
    case quorum_role_changed:
    case controller_elected:
    case controller_missing:
    case registration_refused: return forbid_when_quiet(event);
    case zab_role_changed:
      if (event.text("role") != "leading") {
        leading_since_.erase(event.node);
      } else {
        leading_since_.try_emplace(event.node, event.at);
      }
      return forbid_when_quiet(event);
    case session_expired: {
      const auto leader = leading_since_.find(event.node);
      run_.session_expiries[event.number("session").value_or(0)] = {
          event.at, leader == leading_since_.end() ? Instant{} : leader->second};
      return;
    }
    case request_rejected:
      if (event.text("reason") != "too-many-connections" && !may_be_stale_produce(event)) forbid_when_quiet(event);
      return;
    case isr_shrunk:
      if (!may_move && shortest_setting(run_, "replica.lag.time.max.ms") > run_.quiet.allowances().replication)
        forbid_when_quiet(event);
      return;
    case leader_elected:
      leader_changed_ = event.at;
      stale_produces_ = 0;
      if (!may_move && run_.quiet.since() && !elected_preferred_replica(event)) forbid_when_quiet(event);
      return;
    case log_truncated:
      // A node that lags behind the metadata log's start replaces its log by a snapshot. Any other truncation of that log
      // follows an election, which is reported itself.
      if (event.text("partition") == raft::metadata_log_name) return;
      if (!may_move && event.at > leader_changed_ + run_.quiet.allowances().replication) forbid_when_quiet(event);
      return;
    case log_dir_failed:
    case log_quarantined: return forbid_without_disk_fault(event);
    default: return;
  }
}

void StabilityWatch::follow_workloads() {
  const auto moves = [](AdminOperation one) { return one == AdminOperation::reassign || one == AdminOperation::elect_leader; };
  const Instant until = run_.now() + run_.quiet.allowances().aftermath_max + std::chrono::seconds{1};
  for (const auto& client : run_.clients) {
    const WorkloadPlan& workload = run_.plan.workloads[client->workload];
    if (client->finished || (workload.kind != WorkloadKind::admin && workload.kind != WorkloadKind::znodes)) continue;
    writes_until_ = run_.now() + run_.quiet.allowances().settle;
    if (std::ranges::any_of(workload.operations, moves)) moves_until_ = until;
  }
}

void StabilityWatch::judge_servers() {
  const auto image = run_.newest_image();
  const auto expect = [&](bool holds, const std::string& name, std::string_view problem) {
    checks_.stable->expect(holds, run_.now(), [&] {
      return fmt::format("{} {}, but no fault has been active since {}", name, problem, show_time(*run_.quiet.since()));
    });
  };
  for (const ServerNode& server : run_.servers) {
    if (server.absent) continue;
    expect(server.serving, server.name, "is not serving");
    if (server.serving && server.plan->is_broker && image != nullptr) {
      expect(image->is_active(server.plan->id), server.name, "is fenced or not registered");
    }
  }
  for (const EnsembleNode& server : run_.ensemble) expect(run_.is_up(server), server.name, "is not running");
}

void StabilityWatch::judge_idle_writes() {
  const Instant now = run_.now();
  const EnsembleNode* const leader = run_.ensemble_leader();
  if (run_.plan.migration || (run_.plan.ensemble > 0 && leader == nullptr)) return;
  const std::int64_t position =
      leader != nullptr ? run_.inspect(*leader)->status().applied.value() : run_.view().metadata_end().value();
  // New partitions, such as those of the offsets topic, and a leader rebalance need no admin client.
  const Instant busy_until = std::max(writes_until_, leader_changed_ + run_.quiet.allowances().replication);
  // The upper half of a zxid is the epoch, which changes only with the first write after an election.
  const bool new_epoch =
      idle_ && leader != nullptr &&
      zookeeper::epoch_of(zookeeper::Zxid{position}) != zookeeper::epoch_of(zookeeper::Zxid{idle_->position});
  if (!idle_ || new_epoch || idle_->at <= busy_until || !run_.quiet.covers(idle_->at))
    idle_ = {.at = now, .position = position};
  const Duration no_op_period = leader != nullptr ? Duration{} : shortest_setting(run_, "metadata.max.idle.interval.ms");
  const std::int64_t no_ops = no_op_period > Duration{} ? (now - idle_->at) / no_op_period : 0;
  // Many new partitions are written before the first of them has a leader.
  const std::int64_t offsets_partitions =
      run_.servers.empty() ? 0 : run_.servers.front().config->integer("offsets.topic.num.partitions");
  const std::int64_t state_partitions = run_.plan.uses_transaction_coordinator() ? run_.plan.transaction_state_partitions() : 0;
  const std::int64_t allowed = idle_writes_max + no_ops + 2 * (offsets_partitions + state_partitions);
  checks_.bounded->expect(position - idle_->position <= allowed, now, [&] {
    return fmt::format("the cluster wrote {} {} in {}, with no fault and no admin request", position - idle_->position,
                       leader != nullptr ? "ZooKeeper transactions" : "metadata records", show_rounded(now - idle_->at));
  });
}

void StabilityWatch::sample() {
  follow_workloads();
  if (!run_.quiet.since()) return;
  judge_servers();
  judge_idle_writes();
}

}  // namespace squall::scenarios
