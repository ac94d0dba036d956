#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "core/client/admin.h"
#include "core/protocol/error_code.h"
#include "core/runtime/task.h"
#include "sim/engine/client_versions.h"
#include "sim/features/api/api_feature.h"
#include "sim/features/api/conformance/group_round.h"
#include "sim/features/api/conformance/record_round.h"
#include "sim/features/api/conformance/scratch_topic.h"
#include "sim/features/api/conformance/topic_requests.h"
#include "sim/features/api/deletion_watch.h"
#include "sim/features/api/rare_requests.h"
#include "sim/features/api/topic_audit.h"
#include "sim/features/records/history/history_checks.h"
#include "sim/features/security/access_client.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/targets/node_inspector.h"
#include "sim/verdict/impact/admin_timer.h"

namespace squall::scenarios {
namespace {

// Makes, changes and deletes topics of its own, named after its workload and node, so that it alone knows what they must be.
class AdminClient {
 public:
  AdminClient(Cluster& cluster, ClusterModel& model, const AdminChecks& checks, DeletionWatch& deletions, ImpactMeter& impact,
              ClientNode& node, runtime::World& world)
      : cluster_{cluster},
        model_{model},
        checks_{checks},
        deletions_{deletions},
        node_{node},
        world_{world},
        plan_{cluster.plan.workloads[node.workload]},
        random_{world.fork_random("workload")},
        prefix_{fmt::format("{}-{}-{}", plan_.topic, node.number + 1, node.incarnations)},
        replication_{static_cast<std::int16_t>(std::min(plan_.topic_replication, cluster.plan.broker_count()))},
        admin_{world, client_options(cluster, node)},
        timer_{cluster, impact, plan_} {
    if (plan_.tests_api()) conformance_.emplace(cluster, model, checks.list, node, world);
    if (plan_.tests_api() && cluster.plan.security)
      access_.emplace(cluster, model, checks.list, node, world, admin_, *cluster.plan.security);
  }

  void run() {
    while (cluster_.sending && cluster_.now() < cluster_.begun + plan_.start) pause(std::chrono::milliseconds{500});
    while (cluster_.sending && !(plan_.stop && cluster_.now() >= cluster_.begun + *plan_.stop)) {
      // In pieces, to notice the end.
      const Instant next = world_.now() + random_.exponential(Duration{plan_.interval_ns});
      while (cluster_.sending && world_.now() < next) {
        world_.sleep_until(std::min(next, world_.now() + std::chrono::milliseconds{500}));
      }
      if (!cluster_.sending) break;
      if (cluster_.healed && has_episodes(cluster_.plan.faults)) continue;  // the cluster must become stable after each
      model_.quiet.operation_issued(plan_.index, cluster_.now());
      do_one(plan_.operations[random_.below(plan_.operations.size())]);
      timer_.discard();
    }
    // What is still there must be what was acknowledged.
    if (audit_.may_list_stale_topics()) wait_for_the_news();
    for (int attempt = 0; attempt < 20 && !describe(Listing::at_end); ++attempt) pause(std::chrono::milliseconds{250});
    admin_.close();
  }

 private:
  // A listing that is requested during the run may be stale, however late its response arrives.
  enum class Listing : std::uint8_t { during_run, at_end };

  struct Owned {
    std::string name;
    std::int32_t partitions = 1;
    std::optional<std::string> retention;  // the last acknowledged retention.ms
  };

  [[nodiscard]] std::uint64_t unanswered_forwards() const {
    return cluster_.inspector == nullptr ? 0 : cluster_.inspector->unanswered_forwards();
  }
  // As in Kafka, a broker forwards a request again if it gets no response, and the client does not notice.
  [[nodiscard]] AdminResponse observed(const client::Outcome* outcome, Instant sent) const {
    return {.code = outcome == nullptr ? std::nullopt : std::optional{outcome->code},
            .may_be_duplicated = admin_.sendings() != 1 || unanswered_forwards() != forwards_before_,
            .nearly_timed_out = audit_.has_nearly_timed_out(plan_.request_timeout),
            .sent = sent};
  }

  void do_one(AdminOperation operation) {
    forwards_before_ = unanswered_forwards();
    audit_.request_begins();
    timer_.start(operation);
    switch (operation) {
      case AdminOperation::create_topic: return create();
      case AdminOperation::delete_topic: return remove();
      case AdminOperation::add_partitions: return grow();
      case AdminOperation::delete_records: return delete_records();
      case AdminOperation::alter_config: return alter();
      case AdminOperation::describe: static_cast<void>(describe(Listing::during_run)); return;
      case AdminOperation::list_offsets: return list_offsets();
      case AdminOperation::reassign: return reassign();
      case AdminOperation::elect_leader: return elect_leader();
      case AdminOperation::recreate_topic: return recreate();
      case AdminOperation::widen_topic: return widen();
      case AdminOperation::test_records:
      case AdminOperation::test_topics:
      case AdminOperation::test_cluster:
      case AdminOperation::test_pipelining:
      case AdminOperation::test_lifecycle:
      case AdminOperation::test_transactions:
      case AdminOperation::test_admin:
      case AdminOperation::test_groups: return test_api(*conformance_, operation);
      case AdminOperation::test_access: return access_->run_round();
      case AdminOperation::replace_topic: return replace();
      case AdminOperation::repeat_fetch: return send_rare(&RareRequests::fetch_out_of_order);
      case AdminOperation::wrong_epoch: return send_rare(&RareRequests::send_wrong_epoch);
      case AdminOperation::move_replica: return move_replica();
      case AdminOperation::large_assignment: return rare_.sync_large_assignment(prefix_) ? succeeded() : failed();
    }
  }

  // One round of requests with boundary or invalid arguments (docs/internals/conformance.md).
  void test_api(conformance::ApiClient& api, AdminOperation operation) {
    api.set_uses_groups(operation == AdminOperation::test_groups);
    if (api.connect_to_any()) {
      if (operation == AdminOperation::test_records) run_record_round(api, record_topic_, unused_);
      if (operation == AdminOperation::test_topics) run_topic_round(api, unused_);
      if (operation == AdminOperation::test_cluster) run_cluster_round(api, unused_);
      if (operation == AdminOperation::test_groups) run_group_round(api);
      if (operation == AdminOperation::test_pipelining) run_pipelining_round(api, record_topic_, unused_);
      if (operation == AdminOperation::test_lifecycle) run_lifecycle_round(api, unused_);
      if (operation == AdminOperation::test_transactions) run_transaction_round(api, unused_);
      if (operation == AdminOperation::test_admin) run_admin_round(api);
    }
    ++(api.is_active() ? model_.tally.operations : model_.tally.client_errors);
    api.resume_round();
    delete_unused_topics(api, unused_);
    api.disconnect();
  }

  [[nodiscard]] Instant deadline() const { return world_.now() + plan_.request_timeout; }
  void pause(Duration duration) { world_.sleep_until(world_.now() + duration); }
  void succeeded() {
    timer_.finish(true);
    ++model_.tally.operations;
  }
  void failed() {
    timer_.finish(false);
    ++model_.tally.client_errors;
  }

  void create() {
    if (topics_.size() >= static_cast<std::size_t>(plan_.topics)) return remove();
    make(fmt::format("{}-{}", prefix_, ++made_));
  }

  // A retry after a lost response is rejected because the first attempt has taken effect.
  [[nodiscard]] bool took_effect(const AdminResponse& response, protocol::ErrorCode rejection) const {
    return response.is_done() || (admin_.sendings() > 1 && response.code == rejection);
  }

  [[nodiscard]] AdminResponse send_creation(const std::string& name, std::int32_t partitions, DrawnConfig config) {
    const std::array topics{client::NewTopic{
        .name = name, .partitions = partitions, .replication_factor = replication_, .configs = std::move(config)}};
    const Instant sent = cluster_.now();
    const auto outcomes = admin_.create_topics(topics, deadline());
    const AdminResponse response = observed(outcomes && outcomes->size() == 1 ? &outcomes->front() : nullptr, sent);
    audit_.created(name, partitions, response);
    return response;
  }

  // With a [store], each record soon moves there, so that the deletion of a topic has objects to remove.
  [[nodiscard]] DrawnConfig new_topic_config() const {
    if (!cluster_.plan.store) return {};
    return {{"remote.storage.enable", "true"}, {"local.retention.ms", "1"}};
  }

  void make(const std::string& name) {
    const auto partitions = static_cast<std::int32_t>(1 + random_.below(4));
    checks_.durable.uncertain(name);
    if (!took_effect(send_creation(name, partitions, new_topic_config()), protocol::ErrorCode::topic_already_exists)) {
      unknown_.push_back(name);
      return failed();
    }
    topics_.push_back({.name = name, .partitions = partitions, .retention = std::nullopt});
    succeeded();
  }

  // Makes a topic that was deleted once more, or tries to make one that is there.
  void recreate() {
    if (!gone_.empty() && (topics_.empty() || random_.below(2) == 0)) {
      const auto chosen = gone_.begin() + static_cast<std::ptrdiff_t>(random_.below(gone_.size()));
      const std::string name = *chosen;
      gone_.erase(chosen);
      return make(name);
    }
    if (topics_.empty()) return;
    Owned& topic = topics_[random_.below(topics_.size())];
    const AdminResponse response = send_creation(topic.name, topic.partitions, {});
    // A deletion whose response was lost may have taken effect.
    if (!response.code || response.is_done() || is_indefinite_failure(*response.code)) {
      topic.retention.reset();
      checks_.durable.config_uncertain(topic.name, "retention.ms");
    }
    response.code ? succeeded() : failed();
  }

  // Deletes a topic that has records and a consumer, and creates it again at once.
  void replace() {
    if (topics_.empty()) return create();
    const std::size_t at = random_.below(topics_.size());
    const std::string name = topics_[at].name;
    TopicUser user{world_, admin_.cluster().options(), name, plan_.request_timeout};
    use_until_stop(user);
    if (!cluster_.sending) return;
    remove(at);
    if (gone_.empty() || gone_.back() != name) return;
    gone_.pop_back();
    make(name);
    use_until_stop(user);
  }

  // The write and the poll wait for their whole timeouts if a late request has deleted the topic, which can take minutes.
  void use_until_stop(TopicUser& user) {
    runtime::Task<void> use = runtime::start_task(world_, "topic user", [&user] { user.write_and_read(); });
    while (!use.wait_until(world_.now() + std::chrono::milliseconds{500})) {
      if (!cluster_.sending) use.cancel();
    }
  }

  void send_rare(bool (RareRequests::*send)(const client::TopicPartition&)) {
    if (const auto chosen = declared_partition()) (rare_.*send)(named(*chosen)) ? succeeded() : failed();
  }

  // It needs no history of the partition, so it also works on the topic of a table workload.
  void move_replica() {
    const auto topic = std::ranges::find(cluster_.plan.topics, plan_.topic, &TopicPlan::name);
    if (topic == cluster_.plan.topics.end()) return;
    const auto index = static_cast<std::int32_t>(random_.below(static_cast<std::uint64_t>(topic->partitions)));
    rare_.move_replica({plan_.topic, PartitionIndex{index}}) ? succeeded() : failed();
  }

  void remove() {
    if (!topics_.empty()) remove(random_.below(topics_.size()));
  }

  void remove(std::size_t at) {
    const std::string name = topics_[at].name;
    topics_.erase(topics_.begin() + static_cast<std::ptrdiff_t>(at));
    checks_.durable.uncertain(name);
    checks_.durable.config_uncertain(name, "retention.ms");
    const std::array names{name};
    const Instant begun = cluster_.now();
    const auto outcomes = admin_.delete_topics(names, deadline());
    const AdminResponse response = observed(outcomes && outcomes->size() == 1 ? &outcomes->front() : nullptr, begun);
    audit_.deleted(name, response);
    const bool is_gone = took_effect(response, protocol::ErrorCode::unknown_topic_or_partition);
    (is_gone ? gone_ : unknown_).push_back(name);
    is_gone ? succeeded() : failed();
  }

  void grow() {
    if (topics_.empty()) return;
    Owned& topic = topics_[random_.below(topics_.size())];
    const std::int32_t total = topic.partitions + 1;
    checks_.durable.uncertain(topic.name);
    const auto outcome = admin_.create_partitions(topic.name, total, deadline());
    audit_.grown(topic.name, total, observed(outcome ? &*outcome : nullptr, {}));
    if (!outcome || !outcome->done()) return failed();  // the next listing says how many there are
    topic.partitions = total;
    succeeded();
  }

  // One partition more for the declared topic that the prefix names: nothing is written to it, but groups share it out.
  void widen() {
    if (width_ == 0) {
      const auto declared = std::ranges::find(cluster_.plan.topics, plan_.topic, &TopicPlan::name);
      if (declared == cluster_.plan.topics.end()) return;
      width_ = declared->partitions;
    }
    checks_.durable.widening(plan_.topic, width_ + 1);
    const auto outcome = admin_.create_partitions(plan_.topic, width_ + 1, deadline());
    // Refused: an earlier request without an answer had done it.
    if (outcome && (outcome->done() || outcome->code == protocol::ErrorCode::invalid_partitions)) ++width_;
    if (!outcome || !outcome->done()) return failed();
    checks_.durable.widened(plan_.topic, width_);
    succeeded();
  }

  void alter() {
    if (topics_.empty()) return;
    Owned& topic = topics_[random_.below(topics_.size())];
    const std::string value = fmt::format("{}", 3'600'000 + random_.below(1'000'000));
    topic.retention.reset();
    checks_.durable.config_uncertain(topic.name, "retention.ms");
    const std::array changes{client::ConfigChange{"retention.ms", client::AlterOperation::set, value}};
    const auto outcome = admin_.alter_configs(client::ConfigResource::topic, topic.name, changes, deadline());
    audit_.configured(topic.name, "retention.ms", value, observed(outcome ? &*outcome : nullptr, {}));
    if (!outcome || !outcome->done()) return failed();
    topic.retention = value;
    succeeded();
  }

  // A partition of the declared topic that the prefix names.
  [[nodiscard]] std::optional<PartitionId> declared_partition() {
    std::vector<PartitionId> candidates;
    for (const PartitionId id : model_.partitions) {
      if (model_.history.partition(id).topic() == plan_.topic) candidates.push_back(id);
    }
    if (candidates.empty()) return std::nullopt;
    return candidates[random_.below(candidates.size())];
  }

  void delete_records() {
    const auto chosen = declared_partition();
    if (!chosen) return;
    PartitionHistory& history = model_.history.partition(*chosen);
    const std::int64_t low = history.deletable_below();
    if (history.end() <= low) return;
    const std::int64_t before =
        low + 1 + static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(history.end() - low)));
    history.allow_deletion_below(before);
    deletions_.sent(node_.node, *chosen);
    const auto start = admin_.delete_records(named(*chosen), Offset{before}, deadline());
    // A higher low watermark comes from another deletion, which may not be durable yet.
    start ? deletions_.acknowledged(node_.node, std::min(start->value(), before)) : deletions_.failed(node_.node);
    start ? succeeded() : failed();
  }

  [[nodiscard]] client::TopicPartition named(PartitionId id) const {
    const PartitionHistory& history = model_.history.partition(id);
    return {history.topic(), PartitionIndex{history.partition()}};
  }

  // Moves a partition of the declared topic to drawn brokers, as many as it has replicas; now and then calls a move off.
  void reassign() {
    const auto chosen = declared_partition();
    if (!chosen) return;
    std::vector<NodeId> brokers;
    for (const ServerNode& server : cluster_.servers) {
      if (server.is_current_broker() && !server.leaving) brokers.push_back(server.plan->id);
    }
    const auto topic = std::ranges::find(cluster_.plan.topics, plan_.topic, &TopicPlan::name);
    const auto wanted = std::min(static_cast<std::size_t>(topic->replication), brokers.size());
    for (std::size_t at = 0; at < wanted; ++at) std::swap(brokers[at], brokers[at + random_.below(brokers.size() - at)]);
    brokers.resize(wanted);
    const bool call_off = random_.below(8) == 0;
    const auto outcome = admin_.reassign(named(*chosen), call_off ? std::nullopt : std::optional{brokers}, deadline());
    const bool done = outcome && (outcome->done() || outcome->code == protocol::ErrorCode::no_reassignment_in_progress);
    done ? succeeded() : failed();
  }

  void elect_leader() {
    const auto chosen = declared_partition();
    if (!chosen) return;
    const auto outcome = admin_.elect_preferred_leader(named(*chosen), deadline());
    const bool done = outcome && (outcome->done() || outcome->code == protocol::ErrorCode::election_not_needed);
    done ? succeeded() : failed();
  }

  // A time of which the answer is worth knowing: mostly that of some record, or one beside it.
  [[nodiscard]] std::int64_t time_to_look_up(const PartitionHistory& history) {
    const std::int64_t now_ms = to_ms(world_.wall_now());
    const std::uint64_t kind = random_.below(10);
    if (kind == 0) return 0;
    if (kind == 1) return now_ms + 60'000;
    const std::int64_t low = std::min(history.deletable_below(), history.end() - 1);
    const Slot slot =
        history.slot(low + static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(history.end() - low))));
    if (!slot.known()) return now_ms;
    const std::int64_t sent_ms = history.timestamp_ms(slot.client, slot.sequence);
    return std::max<std::int64_t>(0, kind < 7 ? sent_ms : kind < 9 ? sent_ms + 1 : sent_ms - 1);
  }

  void list_offsets() {
    const auto chosen = declared_partition();
    if (!chosen) return;
    const PartitionHistory& history = model_.history.partition(*chosen);
    if (history.end() == 0) return;
    TimeLookup lookup{.partition = *chosen,
                      .wanted_ms = time_to_look_up(history),
                      .begun = cluster_.now(),
                      .create_time = cluster_.plan.keeps_create_time(plan_.topic)};
    const client::TopicPartition partition{history.topic(), PartitionIndex{history.partition()}};
    const auto before = admin_.list_offset(partition, client::OffsetSpec::earliest(), deadline());
    if (!before) return failed();
    const auto found = admin_.list_offset(partition, client::OffsetSpec::at_timestamp(lookup.wanted_ms), deadline());
    if (!found) return failed();
    const auto after = admin_.list_offset(partition, client::OffsetSpec::earliest(), deadline());
    if (!after) return failed();
    lookup.offset = found->offset.value();
    lookup.timestamp_ms = found->timestamp_ms;
    lookup.leader_epoch = found->responder_epoch.value();
    lookup.one_leader = before->responder_epoch == found->responder_epoch && after->responder_epoch == found->responder_epoch;
    lookup.start_before = before->offset.value();
    lookup.start_after = after->offset.value();
    lookup.at = cluster_.now();
    checks_.records.looked_up(lookup);
    succeeded();
  }

  // Until every broker knows what the controller had written when the last change was done: a broker that was frozen or cut
  // off until the heal answers at once, from the metadata that it had before.
  void wait_for_the_news() {
    constexpr Duration patience = std::chrono::seconds{20};
    const Instant limit = world_.now() + patience;
    std::optional<Offset> end;
    while (world_.now() < limit) {
      if (!end) end = cluster_.metadata_written();
      if (end && cluster_.brokers_have_heard(*end)) return;
      pause(std::chrono::milliseconds{50});
    }
  }

  // Returns false if a response is missing.
  [[nodiscard]] bool describe(Listing listing) {
    audit_.listing_sent();
    const auto listed = admin_.list_topics(deadline());
    listed ? succeeded() : failed();
    if (!listed) return false;
    std::map<std::string, std::int32_t> partitions;
    for (const client::TopicInfo& topic : *listed) partitions[topic.name] = static_cast<std::int32_t>(topic.partitions.size());
    if (!audit_.listed(partitions, !cluster_.sending && listing == Listing::at_end)) return true;
    for (const std::string& name : std::exchange(unknown_, {})) {
      partitions.contains(name) ? topics_.push_back({.name = name, .retention = std::nullopt}) : gone_.push_back(name);
    }
    for (Owned& topic : topics_) {
      if (partitions.contains(topic.name)) topic.partitions = partitions[topic.name];
    }
    return describe_configs();
  }

  [[nodiscard]] bool describe_configs() {
    for (const Owned& topic : topics_) {
      if (!topic.retention) continue;
      const auto entries = admin_.describe_configs(client::ConfigResource::topic, topic.name, deadline());
      if (!entries) return false;
      const auto found = std::ranges::find(*entries, "retention.ms", &client::ConfigEntry::name);
      const std::string value = found != entries->end() && found->value ? *found->value : "nothing";
      checks_.durable.config_seen(topic.name, "retention.ms", *topic.retention, value, cluster_.now());
    }
    return true;
  }

  Cluster& cluster_;
  ClusterModel& model_;
  AdminChecks checks_;
  DeletionWatch& deletions_;
  const ClientNode& node_;
  TopicAudit audit_{cluster_, model_.quiet, checks_.durable, checks_.linearizable, node_.name};
  runtime::World& world_;
  const WorkloadPlan& plan_;
  Random random_;
  std::string prefix_;
  std::int16_t replication_;  // of its own topics
  std::vector<Owned> topics_;
  std::vector<std::string> gone_;
  std::vector<std::string> unknown_;
  std::uint64_t made_ = 0;
  std::uint64_t forwards_before_ = 0;  // `unanswered_forwards` when the current operation started
  std::int32_t width_ = 0;             // partitions of the declared topic, once it was widened
  client::Admin admin_;
  std::optional<conformance::ApiClient> conformance_;
  conformance::UnusedTopics unused_;
  std::optional<conformance::RecordTopic> record_topic_;
  std::optional<conformance::AccessClient> access_;
  AdminTimer timer_;
  RareRequests rare_{cluster_, model_.quiet, checks_.list, admin_.cluster(), random_, plan_.request_timeout};
};

}  // namespace

void run_admin(Cluster& cluster, ClusterModel& model, const AdminChecks& checks, DeletionWatch& deletions, ImpactMeter& impact,
               ClientNode& node, runtime::World& world) {
  AdminClient{cluster, model, checks, deletions, impact, node, world}.run();
}

}  // namespace squall::scenarios
