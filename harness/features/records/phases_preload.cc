// Gives topics their existing data during set-up, and verifies that data before the final read.
//
// The brokers are shut down, get the files, and load them as after any restart. They upload a tiered topic themselves.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/config/topic_config.h"
#include "client/admin.h"
#include "harness/engine/phases.h"
#include "harness/runner/active_run.h"
#include "harness/targets/disk_loader.h"
#include "harness/targets/node_inspector.h"
#include "harness/targets/tier_inspector.h"
#include "harness/verdict/impact/meter.h"
#include "log/files.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {
namespace {

template <class Visit>
void visit_replicas(const RunContext& context, const Visit& visit) {
  for (const ServerNode& server : context.servers) {
    const ServerInspector* const process = server.serving ? context.inspect(server) : nullptr;
    if (process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) visit(server, replica);
  }
}

class TopicPreloader {
 public:
  explicit TopicPreloader(ActiveRun& run) : run_{run}, context_{run.context}, loader_{*context_.target.disk_loader()} {}

  std::expected<void, LanguageError> run() {
    prepare();
    if (!await([this] { return all_replicas([](const auto&, const auto&) { return true; }); }))
      return failure("create the logs");
    if (auto installed = restart_with_files(); !installed) return installed;
    if (!await([this] { return is_loaded(); })) return failure("load the files");
    if (!await([this] { return has_preferred_leaders() && is_loaded(); })) return failure("elect the preferred leaders");
    if (!await_uploads()) return failure("move the old segments to the object store");
    record_history();
    return {};
  }

 private:
  void prepare() {
    const broker::BrokerConfig& config = *context_.servers.front().config;
    for (std::uint32_t index = 0; index < context_.plan.topics.size(); ++index) {
      TopicPlan& topic = context_.plan.topics[index];
      if (!topic.is_preloaded()) continue;
      const log::LogConfig settings = broker::resolve_topic_config({topic.config.begin(), topic.config.end()}, config).log;
      layouts_[topic.name] = loader_.prepare(index, settings, config.integer("replica.fetch.max.bytes"));
      topic.age_max += std::chrono::milliseconds{layouts_[topic.name].records.span_ms};
      replica_count_ += std::int64_t{topic.partitions} * topic.replication;
    }
  }

  // The conditions cost O(replicas), so they are polled.
  bool await(const std::function<bool()>& done, Duration limit = std::chrono::minutes{10}) {
    const Instant begun = context_.now();
    while (!run_.stopped() && context_.now() - begun < limit) {
      if (done()) return true;
      run_.driver.run_until("preloading", context_.now() + RunDriver::step + (context_.now() - begun) / 20, nullptr);
    }
    return false;
  }

  // A run that a violation has stopped reports that instead.
  [[nodiscard]] std::expected<void, LanguageError> failure(std::string_view step) const {
    if (run_.stopped()) return {};
    return error(fmt::format("the brokers did not {} during set-up; check their settings, or preload less", step));
  }

  [[nodiscard]] std::unexpected<LanguageError> error(std::string message) const {
    const std::vector<TopicSpec>& topics = context_.scenario.topics;
    const auto topic = std::ranges::find_if(topics, &TopicSpec::is_preloaded);
    return std::unexpected(LanguageError{context_.scenario.file, topic->preload_place,
                                         fmt::format("topic[{}].preload", topic - topics.begin() + 1), std::move(message)});
  }

  // Whether every replica of the preloaded topics is online and satisfies `holds`.
  [[nodiscard]] bool all_replicas(const std::function<bool(const ReplicaStatus&, const PreloadLayout&)>& holds) const {
    std::int64_t count = 0;
    visit_replicas(context_, [&](const ServerNode&, const ReplicaStatus& replica) {
      const auto layout = layouts_.find(replica.topic);
      if (layout != layouts_.end() && holds(replica, layout->second)) ++count;
    });
    return count == replica_count_;
  }

  std::expected<void, LanguageError> restart_with_files() {
    const auto image = context_.newest_image();
    std::vector<std::pair<NodeIndex, ReplicaStatus>> replicas;
    visit_replicas(context_, [&](const ServerNode& server, const ReplicaStatus& replica) {
      if (layouts_.contains(replica.topic)) replicas.emplace_back(server.node, replica);
    });
    std::vector<NodeIndex> brokers;
    for (ServerNode& server : context_.servers) {
      if (!server.is_current_broker()) continue;
      server.wanted = false;
      context_.target.request_stop(brokers.emplace_back(server.node));
    }
    const auto runs = [this](NodeIndex node) { return context_.target.has_process(node); };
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
                               context_.node_names[node], show_quantity(excess, Unit::bytes)));
    }
    for (const NodeIndex node : brokers) start_again(context_, node);
    return {};
  }

  // The restart affects all partitions, not only the preloaded ones.
  [[nodiscard]] bool is_loaded() const {
    bool in_sync = std::ranges::all_of(context_.servers, [](const ServerNode& one) { return one.absent || one.serving; });
    visit_replicas(context_, [&](const ServerNode& server, const ReplicaStatus& replica) {
      const auto known = context_.view().partition(replica.topic, replica.partition);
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
    visit_replicas(context_, [&](const ServerNode& server, const ReplicaStatus& replica) {
      const auto known = context_.view().partition(replica.topic, replica.partition);
      if (known && known->replicas.front() == server.plan->id && known->leader != server.plan->id) {
        moved.push_back({replica.topic, PartitionIndex{replica.partition}});
      }
    });
    if (moved.empty()) return true;
    run_.driver.run_control_task("preloading", stop_limit,
                                 [&context = context_, moved](runtime::World& world, Instant deadline) {
                                   client::Admin admin{world, context.cluster_options("control", std::chrono::seconds{30})};
                                   for (const client::TopicPartition& one : moved)
                                     static_cast<void>(admin.elect_preferred_leader(one, deadline));
                                   admin.close();
                                 });
    return false;
  }

  bool await_uploads() {
    const TierInspector* const tiers = context_.inspector->tiers();
    if (tiers == nullptr) return true;
    const broker::BrokerConfig& config = *context_.servers.front().config;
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
    History& history = context_.checks.history();
    visit_replicas(context_, [&](const ServerNode& server, const ReplicaStatus& replica) {
      const auto layout = layouts_.find(replica.topic);
      if (layout == layouts_.end() || context_.plan.is_outside_topic(replica.topic)) return;
      const PreloadedRecords& records = layout->second.records;
      if (RecordLedger* const ledger = context_.impact->ledger_of(replica.topic, replica.partition)) {
        ledger->log_ends(server.plan->id, records.end(), context_.now());
        if (replica.leads) ledger->preloaded(records.end(), context_.now());
      }
      if (!replica.leads) return;
      PartitionHistory& partition = history.partition(history.partition_id(replica.topic, replica.partition));
      partition.note_preload(records, context_.now());
      partition.note_log_start(replica.log_start.value());
    });
    context_.timeline.add(context_.now(), EntryKind::phase, "the brokers have restarted with the preloaded data");
  }

  ActiveRun& run_;
  RunContext& context_;
  DiskLoader& loader_;
  std::map<std::string, PreloadLayout> layouts_;
  std::int64_t replica_count_ = 0;
};

}  // namespace

std::expected<void, LanguageError> preload_topics(ActiveRun& run) {
  if (run.stopped() || std::ranges::none_of(run.context.plan.topics, &TopicPlan::is_preloaded)) return {};
  return TopicPreloader{run}.run();
}

// The invariants of tiered storage have compared each remote copy with what was written, and guard its deletion.
void verify_preloaded_files(ActiveRun& run) {
  RunContext& context = run.context;
  if (std::ranges::none_of(context.plan.topics, &TopicPlan::is_preloaded)) return;
  History& history = context.checks.history();
  const TierInspector* const tiers = context.inspector->tiers();
  visit_replicas(context, [&](const ServerNode& server, const ReplicaStatus& replica) {
    if (!replica.leads || history.find(replica.topic, replica.partition) == nullptr) return;
    PartitionHistory& partition = history.partition(history.partition_id(replica.topic, replica.partition));
    const PreloadedRecords& records = partition.preload();
    if (replica.log_start.value() >= records.end()) return;
    const Offset local = std::max(replica.log_start, replica.local_start);
    const bool trusts_store = tiers != nullptr && tiers->is_checked() && partition.excused_from() >= local.value();
    if (local > replica.log_start && !trusts_store) return;
    const auto intact = context.target.disk_loader()->intact_ranges(records.topic, server.node, replica.path, local);
    const bool starts_intact = !intact.empty() && intact.front().from <= local.value();
    const std::int64_t end = starts_intact ? intact.front().end : std::min(local.value(), records.end());
    partition.note_verified_preload(replica.log_start.value(), end);
    RecordLedger* const ledger = context.impact->ledger_of(replica.topic, replica.partition);
    if (ledger != nullptr) ledger->verified_preload(replica.log_start.value(), end);
  });
}

}  // namespace squall::scenarios
