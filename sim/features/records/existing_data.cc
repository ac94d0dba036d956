#include "sim/features/records/existing_data.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/config/topic_config.h"
#include "core/client/admin.h"
#include "core/log/files.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster_run.h"
#include "sim/engine/supervisor.h"
#include "sim/targets/disk_loader.h"
#include "sim/targets/node_inspector.h"
#include "sim/targets/tier_inspector.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

template <class Visit>
void visit_replicas(const Cluster& cluster, const Visit& visit) {
  for (const ServerNode& server : cluster.servers) {
    const ServerInspector* const process = server.serving ? cluster.inspect(server) : nullptr;
    if (process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) visit(server, replica);
  }
}

class TopicPreloader {
 public:
  TopicPreloader(ClusterRun& run, ImpactMeter& impact)
      : run_{run}, cluster_{run.cluster}, impact_{impact}, loader_{*cluster_.target.disk_loader()} {}

  std::expected<void, LanguageError> run() {
    prepare();
    if (!await([this] { return all_replicas([](const auto&, const auto&) { return true; }); }))
      return failure("create the logs");
    if (auto installed = restart_with_files(); !installed) return installed;
    if (!await([this] { return is_loaded(); })) return failure("load the files");
    if (!await([this] { return has_preferred_leaders() && is_loaded(); })) return failure("elect the preferred leaders");
    // A follower that has asked the wrong leader waits before its next fetch.
    const Duration backoff = cluster_.servers.front().config->milliseconds("replica.fetch.backoff.ms");
    run_.driver.run_until("preloading", cluster_.now() + std::min<Duration>(backoff, std::chrono::minutes{1}) + RunDriver::step,
                          nullptr);
    if (!await_uploads()) return failure("move the old segments to the object store");
    record_history();
    return {};
  }

 private:
  void prepare() {
    const broker::BrokerConfig& config = *cluster_.servers.front().config;
    for (std::uint32_t index = 0; index < cluster_.plan.topics.size(); ++index) {
      TopicPlan& topic = cluster_.plan.topics[index];
      if (!topic.is_preloaded()) continue;
      const log::LogConfig settings = broker::resolve_topic_config({topic.config.begin(), topic.config.end()}, config).log;
      layouts_[topic.name] = loader_.prepare(index, settings, config.integer("replica.fetch.max.bytes"));
      topic.age_max += std::chrono::milliseconds{layouts_[topic.name].records.span_ms};
      replica_count_ += std::int64_t{topic.partitions} * topic.replication;
    }
  }

  // The conditions cost O(replicas), so they are polled.
  bool await(const std::function<bool()>& done, Duration limit = std::chrono::minutes{10}) {
    const Instant begun = cluster_.now();
    while (!run_.stopped() && cluster_.now() - begun < limit) {
      if (done()) return true;
      run_.driver.run_until("preloading", cluster_.now() + RunDriver::step + (cluster_.now() - begun) / 20, nullptr);
    }
    return false;
  }

  // A run that a violation has stopped reports that instead.
  [[nodiscard]] std::expected<void, LanguageError> failure(std::string_view step) const {
    if (run_.stopped()) return {};
    return error(fmt::format("the brokers did not {} during set-up; check their settings, or preload less", step));
  }

  [[nodiscard]] std::unexpected<LanguageError> error(std::string message) const {
    const std::vector<TopicSpec>& topics = cluster_.scenario.topics;
    const auto topic = std::ranges::find_if(topics, &TopicSpec::is_preloaded);
    return std::unexpected(LanguageError{cluster_.scenario.file, topic->preload_place,
                                         fmt::format("topic[{}].preload", topic - topics.begin() + 1), std::move(message)});
  }

  // Whether every replica of the preloaded topics is online and satisfies `holds`.
  [[nodiscard]] bool all_replicas(const std::function<bool(const ReplicaStatus&, const PreloadLayout&)>& holds) const {
    std::int64_t count = 0;
    visit_replicas(cluster_, [&](const ServerNode&, const ReplicaStatus& replica) {
      const auto layout = layouts_.find(replica.topic);
      if (layout != layouts_.end() && holds(replica, layout->second)) ++count;
    });
    return count == replica_count_;
  }

  std::expected<void, LanguageError> restart_with_files() {
    // In ZooKeeper mode, a broker may have its replicas before the newest image lists their topic.
    const auto is_listed = [this](const auto& layout) { return cluster_.newest_image()->find(layout.first) != nullptr; };
    if (!await([&] { return std::ranges::all_of(layouts_, is_listed); })) return failure("list the topics");
    const auto image = cluster_.newest_image();
    std::vector<std::pair<NodeIndex, ReplicaStatus>> replicas;
    visit_replicas(cluster_, [&](const ServerNode& server, const ReplicaStatus& replica) {
      if (layouts_.contains(replica.topic)) replicas.emplace_back(server.node, replica);
    });
    std::vector<NodeIndex> brokers;
    for (ServerNode& server : cluster_.servers) {
      if (!server.is_current_broker()) continue;
      server.wanted = false;
      cluster_.target.request_stop(brokers.emplace_back(server.node));
    }
    const auto runs = [this](NodeIndex node) { return cluster_.target.has_process(node); };
    if (!await([&] { return std::ranges::none_of(brokers, runs); })) return failure("shut down");
    std::set<std::pair<NodeIndex, std::string>> directories;
    for (const auto& [node, replica] : replicas) {
      loader_.install(layouts_.at(replica.topic).records.topic, image->find(replica.topic)->id, node, replica.path);
      directories.emplace(node, log::parent_of(replica.path));
    }
    for (const auto& [node, directory] : directories) {
      const auto excess = static_cast<std::int64_t>(loader_.finish(node, directory));
      if (excess == 0) continue;
      return error(fmt::format("exceeds a disk of {} by {}; raise cluster.disk_size, or preload less",
                               cluster_.node_names[node], show_quantity(excess, Unit::bytes)));
    }
    for (const NodeIndex node : brokers) start_again(cluster_, node);
    return {};
  }

  // The restart affects all partitions, not only the preloaded ones.
  [[nodiscard]] bool is_loaded() const {
    bool in_sync = std::ranges::all_of(cluster_.servers, [](const ServerNode& one) { return one.absent || one.serving; });
    visit_replicas(cluster_, [&](const ServerNode& server, const ReplicaStatus& replica) {
      const auto known = cluster_.view().partition(replica.topic, replica.partition);
      in_sync = in_sync && known && known->in_sync.size() == known->replicas.size() && known->leader != no_node &&
                replica.leads == (known->leader == server.plan->id);
    });
    return in_sync && all_replicas([](const ReplicaStatus& replica, const PreloadLayout& layout) {
             return replica.high_watermark.value() >= layout.records.end();
           });
  }

  // Requests the missing elections.
  bool has_preferred_leaders() {
    std::vector<client::TopicPartition> moved;
    visit_replicas(cluster_, [&](const ServerNode& server, const ReplicaStatus& replica) {
      const auto known = cluster_.view().partition(replica.topic, replica.partition);
      if (known && known->replicas.front() == server.plan->id && known->leader != server.plan->id) {
        moved.push_back({replica.topic, PartitionIndex{replica.partition}});
      }
    });
    if (moved.empty()) return true;
    run_.driver.run_control_task("preloading", stop_limit,
                                 [&cluster = cluster_, moved](runtime::World& world, Instant deadline) {
                                   client::Admin admin{world, cluster.cluster_options("control", std::chrono::seconds{30})};
                                   for (const client::TopicPartition& one : moved)
                                     static_cast<void>(admin.elect_preferred_leader(one, deadline));
                                   admin.close();
                                 });
    return false;
  }

  bool await_uploads() {
    const TierInspector* const tiers = cluster_.inspector->tiers();
    if (tiers == nullptr) return true;
    const broker::BrokerConfig& config = *cluster_.servers.front().config;
    const Duration patience =
        std::chrono::hours{1} +
        2 * std::min<Duration>(config.milliseconds("log.retention.check.interval.ms"), std::chrono::days{1});
    const auto is_done = [&] {
      return !tiers->pending_upload() && all_replicas([](const ReplicaStatus& replica, const PreloadLayout& layout) {
        return replica.local_start >= layout.local_start;
      });
    };
    for (std::uint64_t uploaded = 0; !await(is_done, patience); uploaded = tiers->measures().segments_uploaded) {
      if (run_.stopped() || tiers->measures().segments_uploaded == uploaded) return false;
    }
    return true;
  }

  void record_history() {
    History& history = run_.model.history;
    visit_replicas(cluster_, [&](const ServerNode& server, const ReplicaStatus& replica) {
      const auto layout = layouts_.find(replica.topic);
      if (layout == layouts_.end() || cluster_.plan.is_outside_topic(replica.topic)) return;
      const PreloadedRecords& records = layout->second.records;
      if (RecordLedger* const ledger = impact_.ledger_of(replica.topic, replica.partition)) {
        ledger->log_ends(server.plan->id, records.end(), cluster_.now());
        if (replica.leads) ledger->preloaded(records.end(), cluster_.now());
      }
      if (!replica.leads) return;
      PartitionHistory& partition = history.partition(history.partition_id(replica.topic, replica.partition));
      partition.note_preload(records, cluster_.now());
      partition.note_log_start(replica.log_start.value());
    });
    cluster_.timeline.add(cluster_.now(), EntryKind::phase, "the brokers have restarted with the preloaded data");
  }

  ClusterRun& run_;
  Cluster& cluster_;
  ImpactMeter& impact_;
  DiskLoader& loader_;
  std::map<std::string, PreloadLayout> layouts_;
  std::int64_t replica_count_ = 0;
};

}  // namespace

std::expected<void, LanguageError> preload_topics(ClusterRun& run, ImpactMeter& impact) {
  if (run.stopped() || std::ranges::none_of(run.cluster.plan.topics, &TopicPlan::is_preloaded)) return {};
  return TopicPreloader{run, impact}.run();
}

// The invariants of tiered storage have compared each remote copy with what was written, and guard its deletion.
void verify_preloaded_files(const Cluster& cluster, History& history) {
  if (std::ranges::none_of(cluster.plan.topics, &TopicPlan::is_preloaded)) return;
  const TierInspector* const tiers = cluster.inspector->tiers();
  visit_replicas(cluster, [&](const ServerNode& server, const ReplicaStatus& replica) {
    if (!replica.leads || history.find(replica.topic, replica.partition) == nullptr) return;
    PartitionHistory& partition = history.partition(history.partition_id(replica.topic, replica.partition));
    const PreloadedRecords& records = partition.preload();
    if (replica.log_start.value() >= records.end()) return;
    const Offset local = std::max(replica.log_start, replica.local_start);
    const bool trusts_store = tiers != nullptr && tiers->is_checked() && partition.excused_from() >= local.value();
    if (local > replica.log_start && !trusts_store) return;
    const auto intact = cluster.target.disk_loader()->intact_ranges(records.topic, server.node, replica.path, local);
    const bool starts_intact = !intact.empty() && intact.front().from <= local.value();
    const std::int64_t end = starts_intact ? intact.front().end : std::min(local.value(), records.end());
    partition.note_verified_preload(replica.log_start.value(), end);
    for (const PreloadedRange& range : intact) {
      if (range.from > end) partition.note_verified_preload(range.from, range.end);
    }
  });
}

Offset existing_data_end(const Cluster& cluster, const PartitionHistory& history) {
  if (history.inherited_end() > 0) return Offset{history.inherited_preload_end()};
  const PreloadedRecords& preload = history.preload();
  const Offset guaranteed{std::clamp<std::int64_t>(history.excused_from(), 0, preload.end())};
  if (guaranteed.value() == preload.end()) return guaranteed;
  // After a permitted loss, only the leader's files show which offsets have been used again.
  const NodeId leader = cluster.view().partition(history.topic(), history.partition()).value_or(PartitionView{}).leader;
  for (const ServerNode& server : cluster.servers) {
    const ServerInspector* const process = server.serving && server.plan->id == leader ? cluster.inspect(server) : nullptr;
    if (process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (replica.topic != history.topic() || replica.partition != history.partition()) continue;
      const auto intact = cluster.target.disk_loader()->intact_ranges(preload.topic, server.node, replica.path, guaranteed);
      if (!intact.empty()) return Offset{intact.back().end};
    }
  }
  return guaranteed;
}

}  // namespace squall::scenarios
