#include "harness/features/replication/cluster_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/assert.h"
#include "broker/config/config.h"
#include "harness/runner/node_checks.h"
#include "harness/targets/node_inspector.h"
#include "harness/targets/sim/observers/invariant_scope.h"
#include "log/topic_partition.h"
#include "raft/metadata/metadata_image.h"
#include "raft/metadata/metadata_topic.h"
#include "runtime/events.h"

namespace squall::scenarios {
namespace {

using runtime::EventName;
using Image = std::shared_ptr<const raft::MetadataImage>;

std::int64_t number(const runtime::ProductEvent& event, std::string_view key) { return event.number(key).value_or(-1); }
Offset offset(const runtime::ProductEvent& event, std::string_view key) { return Offset{number(event, key)}; }
LeaderEpoch epoch(const runtime::ProductEvent& event) { return LeaderEpoch{static_cast<std::int32_t>(number(event, "epoch"))}; }
NodeId leader(const runtime::ProductEvent& event) { return NodeId{static_cast<std::int32_t>(number(event, "leader"))}; }

Image image_of(const RunContext& run, const ServerNode& server) {
  const ServerInspector* process = run.inspect(server);
  return process != nullptr && run.target.has_process(server.node) ? process->image() : nullptr;
}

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
bool is_unclean_beside_old_leader(const RunContext& run, const runtime::ProductEvent& event) {
  if (number(event, "unclean") != 1) return false;
  const auto leads = [&](const ReplicaStatus& replica) {
    return replica.leads && fmt::format("{}-{}", replica.topic, replica.partition) == event.text("partition");
  };
  return std::ranges::any_of(run.servers, [&](const ServerNode& server) {
    if (server.node == event.node || !run.target.has_process(server.node)) return false;
    const ServerInspector* const process = run.inspect(server);
    return process != nullptr && std::ranges::any_of(process->replicas(), leads);
  });
}

class ImageView final : public MetadataDurable::NodeView {
 public:
  explicit ImageView(const raft::MetadataImage& image) : image_{image} {}
  [[nodiscard]] std::optional<std::int32_t> partitions(const std::string& topic) const override {
    const auto found = image_.find(topic);
    return found == nullptr ? std::nullopt : std::optional{static_cast<std::int32_t>(found->partitions.size())};
  }
  [[nodiscard]] std::optional<std::string> config(const std::string& topic, const std::string& key) const override {
    const raft::ConfigValues& values = image_.config_of(raft::ConfigResource::topic, topic);
    const auto found = values.find(key);
    return found == values.end() ? std::nullopt : std::optional{found->second};
  }

 private:
  const raft::MetadataImage& image_;
};

}  // namespace

const ServerNode* ClusterWatch::server(const runtime::ProductEvent& event) const {
  // Servers are the first nodes.
  return event.node < run_.servers.size() ? &run_.servers[event.node] : nullptr;
}

void ClusterWatch::event(const runtime::ProductEvent& event) {
  const ServerNode* from = server(event);
  if (from == nullptr) return;
  switch (event.name) {
    case EventName::segment_swap: cleaned_.emplace(event.text("partition").value_or("")); return;
    case EventName::high_watermark_moved: return high_watermark_moved(event);
    case EventName::log_removed: return high_watermarks(event).removed(event.node, event.text("partition").value_or(""));
    case EventName::log_truncated: return log_truncated(event);
    case EventName::local_log_start_moved:
    case EventName::replica_restored:
      local_starts_[{event.node, std::string{event.text("partition").value_or("")}}] = offset(event, "offset");
      return;
    case EventName::log_recovered:
      if (event.text("partition") != raft::metadata_log_name) return;
      return checks_.never_truncated->recovered(event.node_name, offset(event, "end"));
    case EventName::leader_elected:
      note_leader(run_.checks.history(), *checks_.high_watermarks, event);
      checks_.high_watermarks->leader_started(event.text("partition").value_or(""), epoch(event), offset(event, "log_end"));
      if (is_unclean_beside_old_leader(run_, event)) {
        checks_.high_watermarks->stale_leader_started(event.text("partition").value_or(""));
      }
      if (metadata_destroyed()) return;
      return checks_.one_leader->partition_leader(event.text("partition").value_or(""), event.text("topic_id").value_or(""),
                                                  epoch(event), leader(event), event.at);
    case EventName::quorum_role_changed: return role_changed(event);
    case EventName::controller_elected:
      if (from->plan->is_controller) return;  // it is the leader of the quorum
      return checks_.one_leader->znode_controller(epoch(event), from->plan->id, event.at);
    case EventName::metadata_replayed: return metadata_replayed(event);
    case EventName::metadata_loaded:
      if (metadata_destroyed()) return;
      checks_.never_truncated->replayed(event.node_name, offset(event, "offset"));
      return checks_.log_matching->loaded(event.node_name, offset(event, "offset"), epoch(event), event.at);
    default: return;
  }
}

HighWatermarkMonotonic& ClusterWatch::high_watermarks(const runtime::ProductEvent& event) {
  if (incarnations_.size() < run_.servers.size()) incarnations_.resize(run_.servers.size());
  const std::uint32_t incarnation = run_.target.incarnation(event.node);
  if (std::exchange(incarnations_[event.node], incarnation) != incarnation) checks_.high_watermarks->started(event.node);
  return *checks_.high_watermarks;
}

// It comes with most requests: its two fields are not looked for by name.
void ClusterWatch::high_watermark_moved(const runtime::ProductEvent& event) {
  const auto* partition = std::get_if<std::string_view>(&event.fields[0].value);
  const auto* to = std::get_if<std::int64_t>(&event.fields[1].value);
  SQUALL_ASSERT(partition != nullptr && to != nullptr, "it tells the partition, then the offset");
  high_watermarks(event).moved(event.node, event.node_name, *partition, Offset{*to}, event.at);
}

void ClusterWatch::role_changed(const runtime::ProductEvent& event) {
  if (metadata_destroyed()) return;
  checks_.one_leader->quorum_leader(event.node_name, epoch(event), leader(event), event.at);
  const ServerInspector* broker = run_.inspect(*server(event));
  if (event.text("role") != "leader" || broker == nullptr) return;
  const auto standing = broker->quorum();
  if (!standing) return;
  note_high_watermarks();
  checks_.completeness->elected(
      event.node_name, epoch(event), standing->log_end,
      [broker](Offset before) { return broker->metadata_epoch_before(before); }, event.at);
}

void ClusterWatch::metadata_replayed(const runtime::ProductEvent& event) {
  if (metadata_destroyed()) return;
  const CommittedBatchSeen batch{.base = offset(event, "base"),
                                 .end = offset(event, "end"),
                                 .epoch = epoch(event),
                                 .crc = static_cast<std::uint32_t>(number(event, "crc"))};
  checks_.log_matching->replayed(event.node_name, batch, event.at);
  checks_.never_truncated->replayed(event.node_name, batch.end);
  checks_.completeness->replayed(batch.end, batch.epoch);
}

void ClusterWatch::log_truncated(const runtime::ProductEvent& event) {
  const std::string_view name = event.text("partition").value_or("");
  Truncation cut{.end = offset(event, "offset"),
                 .high_watermark = offset(event, "high_watermark"),
                 .log_start = offset(event, "log_start"),
                 .gap_end = Offset{event.number("gap_end").value_or(-1)}};
  // A truncation below the local start empties the log. The records in the store are not lost by that.
  if (const auto local = local_starts_.find({event.node, std::string{name}});
      local != local_starts_.end() && cut.end < local->second) {
    cut.log_start = std::max(cut.log_start, local->second);
    local_starts_.erase(local);
  }
  if (name == raft::metadata_log_name) {
    if (metadata_destroyed()) return;
    checks_.never_truncated->truncated(event.node_name, cut.end, event.at);
  } else if (const auto partition = log::parse_directory_name(name)) {
    const PartitionHistory* history = run_.checks.history().find(partition->topic, partition->partition.value());
    // The fault atlas knows only partitions with a history. On the admin clients' own topics, isr_has_committed decides.
    cut.excused_from = 0;
    if (history != nullptr && !run_.atlas.was_damaged(server(event)->plan->id, name)) {
      cut.excused_from = history->excused_from();
      cut.excused_until = history->excused_until();
      // A log never ends in a gap, so the truncation of lost records also covers what compaction removed before them.
      if (cleaned_.contains(std::string{name}) && cut.excused_from < cut.high_watermark.value()) {
        cut.excused_from = std::min(cut.excused_from, cut.end.value());
      }
    }
  }
  high_watermarks(event).truncated(event.node, event.node_name, name, cut, event.at);
}

void ClusterWatch::note_high_watermarks() {
  for (const ServerNode& server : run_.servers) {
    const ServerInspector* process = run_.inspect(server);
    if (process == nullptr || !run_.target.has_process(server.node)) continue;
    if (const auto standing = process->quorum()) checks_.completeness->high_watermark(standing->high_watermark);
  }
}

void ClusterWatch::sample() {
  if (metadata_destroyed()) return;
  note_high_watermarks();
  if (!healed_) return;
  const Image newest = run_.newest_image([this](const ServerNode& one) { return run_.target.has_process(one.node); });
  const bool before = checks_.recovers->recovered();
  // Until a broker that has started again is admitted, the metadata speaks of its former life: unfenced, and in every ISR.
  const auto starting =
      std::ranges::find_if(run_.servers, [](const ServerNode& one) { return one.is_current_broker() && !one.serving; });
  if (starting == run_.servers.end()) checks_.recovers->look(newest, run_.now());
  checks_.recovers->exempt(run_.atlas.beyond_repair());
  if (!before && checks_.recovers->recovered()) {
    run_.timeline.add(run_.now(), EntryKind::phase, "every partition has had its full ISR since the heal");
  }
  if (run_.now() < recover_by_ || checks_.recovers->recovered() || std::exchange(told_, true)) return;
  if (starting != run_.servers.end()) return checks_.recovers->does_not_serve(starting->plan->id, run_.now());
  const Extension extension = on_deadline_ ? on_deadline_() : Extension{};
  if (extension.time == Duration{}) return checks_.recovers->out_of_time(run_.now(), extension.remark);
  recover_by_ = run_.now() + extension.time;
  told_ = false;
}

void ClusterWatch::healed() {
  std::vector<NodeId> brokers;
  for (const ServerNode& server : run_.servers) {
    if (server.is_current_broker()) brokers.push_back(server.plan->id);
  }
  const std::set<NodeId>& damaged = run_.atlas.unlocated_damage();
  // In ZooKeeper mode a new partition is invisible until it has a leader, so a broker's removal can miss its replica.
  std::set<NodeId> removed;
  for (const ServerNode& server : run_.servers) {
    if (run_.znodes_decide && server.absent && server.leaving) removed.insert(server.plan->id);
  }
  checks_.recovers->healed(std::move(brokers), {damaged.begin(), damaged.end()}, run_.now(), std::move(removed));
  healed_ = true;
  Duration lag{};
  Duration session{};
  Duration grace{};
  for (const ServerNode& server : run_.servers) {
    const broker::BrokerConfig& config = *server.config;
    lag = std::max(lag, config.milliseconds("replica.lag.time.max.ms"));
    session = std::max(session,
                       config.milliseconds(run_.znodes_decide ? "zookeeper.session.timeout.ms" : "broker.session.timeout.ms"));
    grace = std::max(grace, config.milliseconds("squall.shutdown.grace.ms"));
    const Duration retry =
        config.milliseconds("controller.quorum.request.timeout.ms") + config.milliseconds("controller.quorum.retry.backoff.ms");
    quorum_retries_by_ = std::max(quorum_retries_by_, run_.now() + retry);
  }
  const auto& bound = run_.scenario.expect.full_isr_after_heal;
  recover_by_ = run_.now() + (bound ? Duration{bound->least()} : lag + session);
  // Who is stopped now because of a failed directory may be the active controller: the next one gives all brokers a session
  // anew.
  const bool stops_one = std::ranges::any_of(run_.servers, [](const ServerNode& server) { return server.dir_failed; });
  if (stops_one) recover_by_ += grace + session;
}

bool ClusterWatch::recovered() const { return metadata_destroyed() || checks_.recovers->recovered(); }

bool ClusterWatch::settled() const {
  if (metadata_destroyed()) return true;
  if (run_.znodes_decide) return run_.brokers_told_alike();
  Offset end = no_offset;
  for (const ServerNode& server : run_.servers) {
    if (server.absent) continue;
    const Image image = image_of(run_, server);
    if (image == nullptr || (end != no_offset && image->end_offset != end)) return false;
    end = image->end_offset;
  }
  return true;
}

Offset ClusterWatch::newest_offset() const {
  Offset newest = no_offset;
  for (const ServerNode& server : run_.servers) {
    if (const Image image = image_of(run_, server)) newest = std::max(newest, image->end_offset);
  }
  return newest;
}

void ClusterWatch::compare(Offset required) {
  const auto is_there = [this](const ServerNode& server) { return server.absent || image_of(run_, server) != nullptr; };
  const bool all_there = std::ranges::all_of(run_.servers, is_there);
  if (!settled() && !(run_.znodes_decide && all_there)) {
    // Frequent no-op records can keep a healthy follower behind at every moment.
    bool lags = false;
    for (const ServerNode& server : run_.servers) {
      const Image image = image_of(run_, server);
      const Offset end = image == nullptr ? no_offset : image->end_offset;
      if (end >= required || server.absent) continue;
      checks_.recovers->lags(server.name, end, newest_offset(), run_.now());
      lags = true;
    }
    if (lags || !all_there) return;
  }
  if (!metadata_destroyed()) compare_metadata();
  compare_replicas();
}

void ClusterWatch::compare_metadata() {
  std::vector<NodeImage> images;
  std::vector<ReplicaContent> logs;
  for (const ServerNode& server : run_.servers) {
    if (server.absent) continue;
    const Image image = image_of(run_, server);
    images.push_back({server.name, run_.znodes_decide ? shared_in_zookeeper_mode(*image) : image});
    run_.checks.metadata().replayed(server.name, ImageView{*images.back().image}, run_.now());
    if (run_.znodes_decide) continue;
    const auto standing = run_.inspect(server)->quorum();
    if (!standing || run_.atlas.has_damage(raft::metadata_log_name, server.plan->id)) continue;
    logs.push_back({.node = server.name,
                    .log_start = standing->log_start,
                    .high_watermark = standing->committed,
                    .batches = run_.inspector->stored_batches(server.node, run_.inspect(server)->metadata_log_path())});
  }
  checks_.replayed_equally->compare(images, run_.now());
  checks_.log_matching->files(logs, run_.now());
}

struct ClusterWatch::Found {
  const ServerNode* server;
  ReplicaStatus standing;
};

void ClusterWatch::compare_files(const std::string& partition, const std::vector<Found>& replicas) {
  const ReplicaStatus& first = replicas.front().standing;
  if (const std::string name = fmt::format("{}-{}", first.topic, first.partition); cleaned_.contains(name)) {
    const PartitionHistory* const history = run_.checks.history().find(first.topic, first.partition);
    // For a partition without a history, such as an internal one, isr_has_committed decides whether a loss was permitted.
    const bool follows_loss =
        history != nullptr ? history->excused_until() != Instant{} : checks_.high_watermarks->has_lost_commits(name);
    std::vector<CompactedReplica> contents;
    for (const Found& one : replicas) {
      contents.push_back(
          {.node = one.server->name,
           .log_start = one.standing.log_start,
           .high_watermark = one.standing.high_watermark,
           .batches = run_.inspector->logged_batches(one.server->node, one.standing.path, PreloadDetail::summary),
           .follows_loss = follows_loss});
    }
    // A clock may be ahead by hours.
    const auto times = compaction_times(run_.plan, first.topic);
    const bool horizon_may_have_passed = !times || times->delete_retention_ms < to_ms(Duration{std::chrono::days{1}});
    return checks_.replicas_equal->compare(partition, contents, horizon_may_have_passed, run_.now());
  }
  std::vector<ReplicaContent> contents;
  for (const Found& one : replicas) {
    contents.push_back({.node = one.server->name,
                        .log_start = std::max(one.standing.log_start, one.standing.local_start),
                        .high_watermark = one.standing.high_watermark,
                        .batches = run_.inspector->stored_batches(one.server->node, one.standing.path)});
  }
  // The local logs of a tiered partition differ in length, so the longer ones are also compared without the shorter ones.
  if (run_.plan.store)
    std::ranges::sort(contents, {}, [](const ReplicaContent& one) { return std::tie(one.log_start, one.node); });
  for (std::size_t count = 2; run_.plan.store && count < contents.size(); ++count) {
    checks_.replicas_equal->compare(partition, std::span<const ReplicaContent>{contents}.first(count), run_.now());
  }
  checks_.replicas_equal->compare(partition, contents, run_.now());
}

void ClusterWatch::compare_replicas() {
  std::map<std::pair<std::string, std::int32_t>, std::vector<Found>> partitions;
  for (const ServerNode& server : run_.servers) {
    if (run_.inspect(server) == nullptr) continue;
    for (auto& replica : run_.inspect(server)->replicas()) {
      if (run_.atlas.has_damage(fmt::format("{}-{}", replica.topic, replica.partition), server.plan->id)) continue;
      const std::pair name{replica.topic, replica.partition};
      partitions[name].push_back({&server, std::move(replica)});
    }
  }
  for (const auto& [name, replicas] : partitions) {
    if (replicas.size() < 2) continue;
    const std::string shown = fmt::format("{}/{}", name.first, name.second);
    compare_files(shown, replicas);
    const auto partition = run_.view().partition(name.first, name.second);
    const auto leads = std::ranges::find_if(replicas, [](const Found& one) { return one.standing.leads; });
    if (!partition || leads == replicas.end() || leads->server->plan->id != partition->leader) continue;
    for (const Found& one : replicas) {
      if (std::ranges::find(partition->in_sync, one.server->plan->id) == partition->in_sync.end()) continue;
      checks_.replicas_equal->in_sync(shown, one.server->name, one.standing.log_end, leads->standing.high_watermark,
                                      run_.now());
    }
  }
}

}  // namespace squall::scenarios
