#include "sim/features/replication/cluster_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "broker/config/config.h"
#include "core/base/assert.h"
#include "core/log/topic_partition.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"
#include "raft/metadata/metadata_topic.h"
#include "sim/engine/allowances.h"
#include "sim/engine/run_driver.h"
#include "sim/features/compaction/nodes/cleaner_observer.h"
#include "sim/features/compaction/nodes/compaction_rules.h"
#include "sim/model/invariant_scope.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

using runtime::EventName;
using Image = std::shared_ptr<const raft::MetadataImage>;

std::int64_t number(const runtime::ProductEvent& event, std::string_view key) { return event.number(key).value_or(-1); }
Offset offset(const runtime::ProductEvent& event, std::string_view key) { return Offset{number(event, key)}; }
LeaderEpoch epoch(const runtime::ProductEvent& event) { return LeaderEpoch{static_cast<std::int32_t>(number(event, "epoch"))}; }

void note_leader(History& history, HighWatermarkMonotonic& high_watermarks, const runtime::ProductEvent& event) {
  const auto name = log::parse_directory_name(event.text("partition").value_or(""));
  if (!name || history.find(name->topic, name->partition.value()) == nullptr) return;
  PartitionHistory& partition = history.partition(history.partition_id(name->topic, name->partition.value()));
  if (partition.superseded_at(epoch(event).value()) != end_of_time) {
    high_watermarks.stale_leader_started(event.text("partition").value_or(""));
  }
  if (epoch(event) != LeaderEpoch{0}) partition.note_leader(event.at, epoch(event).value());
}

// The old leader may still commit what the new one had fetched and then lost.
bool is_unclean_beside_old_leader(const Cluster& cluster, const runtime::ProductEvent& event) {
  if (number(event, "unclean") != 1) return false;
  const auto name = log::parse_directory_name(event.text("partition").value_or(""));
  if (!name) return false;
  return std::ranges::any_of(cluster.servers, [&](const ServerNode& server) {
    if (server.node == event.node || !cluster.target.has_process(server.node)) return false;
    const ServerInspector* const process = cluster.inspect(server);
    return process != nullptr && process->log_extent(name->topic, name->partition.value()).value_or(LogExtent{}).leads;
  });
}

}  // namespace

ClusterWatch::ClusterWatch(Cluster& cluster, ClusterModel& model, CheckList& checks)
    : cluster_{cluster},
      model_{model},
      history_{model.history},
      atlas_{model.atlas},
      high_watermarks_{checks},
      recovers_{checks},
      equal_{checks} {
  history_.on_loss([this](PartitionId id, const WaiverRecord& loss) {
    if (loss.scope.offsets.to == INT64_MAX)
      high_watermarks_.loss_changed(loss, history_.partition(id).excused_until() != end_of_time);
  });
}

void ClusterWatch::event(const runtime::ProductEvent& event) {
  if (cluster_.server_at(event.node) == nullptr) return;
  switch (event.name) {
    case EventName::segment_swap: cleaned_.emplace(event.text("partition").value_or("")); return;
    case EventName::high_watermark_moved: return high_watermark_moved(event);
    case EventName::log_removed: return high_watermarks(event).removed(event.node, event.text("partition").value_or(""));
    case EventName::log_repaired:
      if (const std::string name{event.text("partition").value_or("")};
          event.number("end") && atlas_.was_damaged_anywhere(name))
        high_watermarks(event).repaired(event.node, name, offset(event, "end"));
      return;
    case EventName::log_truncated: return log_truncated(event);
    case EventName::local_log_start_moved:
    case EventName::replica_restored:
      local_starts_[{event.node, std::string{event.text("partition").value_or("")}}] = offset(event, "offset");
      return;
    case EventName::leader_elected:
      note_leader(history_, high_watermarks_, event);
      high_watermarks_.leader_started(event.text("partition").value_or(""), epoch(event), offset(event, "log_end"));
      if (is_unclean_beside_old_leader(cluster_, event)) {
        high_watermarks_.stale_leader_started(event.text("partition").value_or(""));
      }
      return;
    default: return;
  }
}

HighWatermarkMonotonic& ClusterWatch::high_watermarks(const runtime::ProductEvent& event) {
  if (event.node >= incarnations_.size()) incarnations_.resize(event.node + 1);
  const std::uint32_t incarnation = cluster_.target.incarnation(event.node);
  if (std::exchange(incarnations_[event.node], incarnation) != incarnation) high_watermarks_.started(event.node);
  return high_watermarks_;
}

// It comes with most requests: its two fields are not looked for by name.
void ClusterWatch::high_watermark_moved(const runtime::ProductEvent& event) {
  const auto* partition = std::get_if<std::string_view>(&event.fields[0].value);
  const auto* to = std::get_if<std::int64_t>(&event.fields[1].value);
  SQUALL_ASSERT(partition != nullptr && to != nullptr, "it tells the partition, then the offset");
  high_watermarks(event).moved(event.node, event.node_name, *partition, Offset{*to});
}

void ClusterWatch::log_truncated(const runtime::ProductEvent& event) {
  const std::string_view name = event.text("partition").value_or("");
  Truncation cut{.end = offset(event, "offset"),
                 .high_watermark = offset(event, "high_watermark"),
                 .log_start = offset(event, "log_start"),
                 .gap_end = Offset{event.number("gap_end").value_or(-1)},
                 .server = cluster_.server_at(event.node)->plan->id};
  // A truncation below the local start empties the log. The records in the store are not lost by that.
  if (const auto local = local_starts_.find({event.node, std::string{name}});
      local != local_starts_.end() && cut.end < local->second) {
    cut.log_start = std::max(cut.log_start, local->second);
    local_starts_.erase(local);
  }
  // The fault atlas follows only the elections of tracked partitions. On the admin clients' own topics, isr_has_committed
  // decides.
  const Subject log = log_subject(name);
  cut.is_checked = name == raft::metadata_log_name
                       ? !atlas_.metadata_destroyed()
                       : model_.tracked.get(std::string{log.topic}, PartitionIndex{log.partition}).has_value();
  cut.is_compacted = cleaned_.contains(name);
  high_watermarks(event).truncated(event.node, event.node_name, name, cut);
}

void ClusterWatch::sample() {
  if (atlas_.metadata_destroyed() || recovers_.is_waived("", {})) return;
  if (!healed_) return;
  const Image newest = cluster_.newest_image([this](const ServerNode& one) { return cluster_.target.has_process(one.node); });
  const bool before = recovers_.recovered();
  // Until a broker that has started again is admitted, the metadata speaks of its former life: unfenced, and in every ISR.
  const auto starting =
      std::ranges::find_if(cluster_.servers, [](const ServerNode& one) { return one.is_current_broker() && !one.serving; });
  if (starting == cluster_.servers.end()) recovers_.look(newest, cluster_.now());
  recovers_.skip_waived();
  if (!before && recovers_.recovered() && atlas_.lost_servers().empty()) {
    cluster_.timeline.add(cluster_.now(), EntryKind::phase, "every partition has had its full ISR since the heal");
  }
  if (cluster_.now() < recover_by_ || recovers_.recovered() || std::exchange(told_, true)) return;
  const bool all_serve = starting == cluster_.servers.end();
  Extension extension = all_serve && on_deadline_ ? on_deadline_() : Extension{};
  if (extension.time == Duration{} && !recovers_.recovered()) {
    if (cluster_.scenario.expect.full_isr_after_heal || !cluster_.extend_for_overload()) {
      return all_serve ? recovers_.out_of_time(cluster_.now(), extension.remark)
                       : recovers_.does_not_serve(starting->plan->id, cluster_.now());
    }
    extension.time = settle_limit;
  }
  recover_by_ = cluster_.now() + extension.time;
  told_ = false;
}

void ClusterWatch::healed() {
  std::vector<NodeId> brokers;
  for (const ServerNode& server : cluster_.servers) {
    if (server.is_current_broker()) brokers.push_back(server.plan->id);
  }
  recovers_.healed(std::move(brokers), cluster_.now(), cluster_.departed_brokers());
  healed_ = true;
  Duration lag{};
  Duration session{};
  Duration grace{};
  for (const ServerNode& server : cluster_.servers) {
    const broker::BrokerConfig& config = *server.config;
    lag = std::max(lag, config.milliseconds("replica.lag.time.max.ms"));
    session = std::max(
        session, config.milliseconds(cluster_.znodes_decide ? "zookeeper.session.timeout.ms" : "broker.session.timeout.ms"));
    grace = std::max(grace, config.milliseconds("squall.shutdown.grace.ms"));
  }
  if (cluster_.znodes_decide) session += ensemble_timers(cluster_).tick;  // ZooKeeper rounds an expiry up to its next tick
  const auto& bound = cluster_.scenario.expect.full_isr_after_heal;
  recover_by_ = cluster_.now() + (bound ? Duration{bound->least()} : lag + session);
  // Who is stopped now because of a failed directory may be the active controller: the next one gives all brokers a session
  // anew.
  const bool stops_one = std::ranges::any_of(cluster_.servers, [](const ServerNode& server) { return server.dir_failed; });
  if (stops_one) recover_by_ += grace + session;
}

bool ClusterWatch::recovered() const {
  return atlas_.metadata_destroyed() || recovers_.is_waived("", {}) || recovers_.recovered();
}

struct ClusterWatch::Found {
  const ServerNode* server;
  ReplicaStatus standing;
};

void ClusterWatch::compare_files(const Subject& partition, const std::vector<Found>& replicas) {
  const ReplicaStatus& first = replicas.front().standing;
  if (const std::string name = fmt::format("{}-{}", first.topic, first.partition); cleaned_.contains(name)) {
    const PartitionHistory* const history = history_.find(first.topic, first.partition);
    // For a partition without a history, such as an internal one, isr_has_committed decides whether a loss was permitted.
    const bool follows_loss =
        history != nullptr ? history->excused_until() != Instant{} : high_watermarks_.has_lost_commits(name);
    std::vector<CompactedReplica> contents;
    for (const Found& one : replicas) {
      contents.push_back(
          {.node = one.server->name,
           .log_start = one.standing.log_start,
           .high_watermark = one.standing.high_watermark,
           .batches = cluster_.inspector->logged_batches(one.server->node, one.standing.path, PreloadDetail::summary),
           .follows_loss = follows_loss});
    }
    // A clock may be ahead by hours.
    const auto times = compaction_times(cluster_.plan, first.topic);
    const bool horizon_may_have_passed =
        !times || Check{equal_.list(), compaction_valid_check}.is_waived("times", {.topic = first.topic}) ||
        times->delete_retention_ms < to_ms(Duration{std::chrono::days{1}});
    return equal_.report(partition, compare_compacted(contents, horizon_may_have_passed));
  }
  std::vector<ReplicaContent> contents;
  for (const Found& one : replicas) {
    contents.push_back({.node = one.server->name,
                        .log_start = std::max(one.standing.log_start, one.standing.local_start),
                        .high_watermark = one.standing.high_watermark,
                        .batches = cluster_.inspector->stored_batches(one.server->node, one.standing.path)});
  }
  // The local logs of a tiered partition differ in length, so the longer ones are also compared without the shorter ones.
  if (cluster_.plan.store)
    std::ranges::sort(contents, {}, [](const ReplicaContent& one) { return std::tie(one.log_start, one.node); });
  for (std::size_t count = 2; cluster_.plan.store && count < contents.size(); ++count) {
    equal_.report(partition, compare_contents(std::span<const ReplicaContent>{contents}.first(count)));
  }
  equal_.report(partition, compare_contents(contents));
}

void ClusterWatch::compare_replicas() {
  std::map<std::pair<std::string, std::int32_t>, std::vector<Found>> partitions;
  for (const ServerNode& server : cluster_.servers) {
    if (cluster_.inspect(server) == nullptr) continue;
    for (auto& replica : cluster_.inspect(server)->replicas()) {
      const std::string log = fmt::format("{}-{}", replica.topic, replica.partition);
      const bool keeps_damage =
          atlas_.is_unrepaired(server.plan->id, log) && cluster_.plan.disables("squall.log.repair.enable");
      if ((keeps_damage || atlas_.has_damage(log, server.plan->id)) &&
          equal_.skips("content_differs", {.topic = replica.topic, .partition = replica.partition, .server = server.plan->id}))
        continue;
      const std::pair name{replica.topic, replica.partition};
      partitions[name].push_back({&server, std::move(replica)});
    }
  }
  for (const auto& [name, replicas] : partitions) {
    if (replicas.size() < 2) continue;
    compare_files({.topic = name.first, .partition = name.second}, replicas);
    const auto partition = cluster_.view().partition(name.first, name.second);
    const auto leads = std::ranges::find_if(replicas, [](const Found& one) { return one.standing.leads; });
    if (!partition || leads == replicas.end() || leads->server->plan->id != partition->leader) continue;
    for (const Found& one : replicas) {
      if (std::ranges::find(partition->in_sync, one.server->plan->id) == partition->in_sync.end()) continue;
      equal_.in_sync({.topic = name.first, .partition = name.second, .server = one.server->plan->id}, one.server->name,
                     one.standing.log_end, leads->standing.high_watermark);
    }
  }
}

}  // namespace squall::scenarios
