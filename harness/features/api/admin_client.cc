#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "client/admin.h"
#include "harness/engine/client_versions.h"
#include "harness/features/api/api_feature.h"
#include "harness/features/api/conformance/group_round.h"
#include "harness/features/api/conformance/record_round.h"
#include "harness/features/api/conformance/topic_requests.h"
#include "harness/features/api/rare_requests.h"
#include "harness/features/quorum/history/metadata_durable.h"
#include "harness/features/quorum/history/metadata_linearizable.h"
#include "harness/features/records/history/history_checks.h"
#include "harness/features/security/access_client.h"
#include "harness/targets/node_inspector.h"
#include "harness/verdict/impact/admin_timer.h"
#include "protocol/error_code.h"
#include "runtime/task.h"

namespace squall::scenarios {
namespace {

// Makes, changes and deletes topics of its own, named after its workload and node, so that it alone knows what they must be.
class AdminClient {
 public:
  AdminClient(Cluster& cluster, ClusterModel& model, const AdminChecks& checks, ImpactMeter& impact, ClientNode& node,
              runtime::World& world)
      : cluster_{cluster},
        model_{model},
        checks_{checks},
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
      do_one(plan_.operations[random_.below(plan_.operations.size())]);
      timer_.discard();
    }
    // What is still there must be what was acknowledged.
    if (may_list_stale_topics()) wait_for_the_news();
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
  // Whether a second copy of the last request may exist. As in Kafka, a broker forwards a request again if it gets no response,
  // and the client does not notice.
  [[nodiscard]] bool may_be_duplicated() const { return admin_.sendings() != 1 || unanswered_forwards() != forwards_before_; }

  void do_one(AdminOperation operation) {
    forwards_before_ = unanswered_forwards();
    started_ = world_.now();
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
    const bool nearly_timed_out = world_.now() - started_ >= plan_.request_timeout * 9 / 10;  // the clocks may drift
    if (nearly_timed_out) unpublished_end_ = std::max(unpublished_end_, cluster_.metadata_written());
  }
  // A single KRaft node publishes a committed change before it responds, unless it fails or the request times out first.
  [[nodiscard]] bool may_list_stale_topics() const {
    return cluster_.plan.is_cluster() || cluster_.plan.ensemble > 0 || !cluster_.servers.front().serving ||
           (unpublished_end_ && cluster_.view().metadata_end() < *unpublished_end_);
  }
  void failed() {
    timer_.finish(false);
    ++model_.tally.client_errors;
  }

  void create() {
    if (topics_.size() >= static_cast<std::size_t>(plan_.topics)) return remove();
    make(fmt::format("{}-{}", prefix_, ++made_));
  }

  // Tells what became of a change of a topic. An answer to a request that was sent once is the answer to that one.
  void tell(const std::string& name, TopicChange change, const client::Result<std::vector<client::Outcome>>& outcomes,
            Instant begun) {
    changed_at_[name] = cluster_.now();
    MetadataLinearizable& check = checks_.linearizable;
    const auto refusal = change == TopicChange::create ? protocol::ErrorCode::topic_already_exists
                                                       : protocol::ErrorCode::unknown_topic_or_partition;
    const bool done = outcomes && outcomes->size() == 1 && outcomes->front().done();
    const bool refused = outcomes && outcomes->size() == 1 && outcomes->front().code == refusal;
    const bool indefinite = !outcomes || (outcomes->size() == 1 && is_indefinite_failure(outcomes->front().code));
    if (may_be_duplicated() || indefinite) {
      check.unanswered(name, change);
      unanswered_.emplace(name, change);
    }
    if (done) check.done(name, change, cluster_.now());
    if (refused) check.refused(name, change, begun, cluster_.now());
  }

  // Whether it was done, by this sending or by one before it. A request that was sent once and is refused was judged by a
  // controller that was deposed without knowing it: what is true the next listing says.
  [[nodiscard]] bool took_effect(const client::Result<std::vector<client::Outcome>>& outcomes,
                                 protocol::ErrorCode refusal) const {
    if (!outcomes || outcomes->size() != 1) return false;
    return outcomes->front().done() || (admin_.sendings() > 1 && outcomes->front().code == refusal);
  }

  // With a [store], each record soon moves there, so that the deletion of a topic has objects to remove.
  [[nodiscard]] DrawnConfig new_topic_config() const {
    if (!cluster_.plan.store) return {};
    return {{"remote.storage.enable", "true"}, {"local.retention.ms", "1"}};
  }

  void make(const std::string& name) {
    const auto partitions = static_cast<std::int32_t>(1 + random_.below(4));
    checks_.durable.uncertain(name);
    const std::array topics{client::NewTopic{
        .name = name, .partitions = partitions, .replication_factor = replication_, .configs = new_topic_config()}};
    const Instant begun = cluster_.now();
    const auto outcomes = admin_.create_topics(topics, deadline());
    tell(name, TopicChange::create, outcomes, begun);
    // ZooKeeper mode lists a new partition only once it has a leader, so a listing may precede the rest of this creation.
    if (cluster_.plan.ensemble > 0 && may_come_late(name, TopicChange::create)) checks_.durable.widening(name, partitions);
    // A retry after a lost answer finds the topic that the first try made: it is ours either way.
    if (!took_effect(outcomes, protocol::ErrorCode::topic_already_exists)) {
      unknown_.push_back(name);
      return failed();
    }
    // A rejection may come from stale metadata, so only a success is an acknowledgement.
    if (outcomes->front().done() && !may_come_late(name, TopicChange::remove)) checks_.durable.created(name, partitions);
    topics_.push_back({.name = name, .partitions = partitions, .retention = std::nullopt});
    succeeded();
  }

  // A sending that got no answer may wait somewhere, in the buffers of a dead process or of a broker that forwards it, and be
  // carried out after a change that was acknowledged since.
  [[nodiscard]] bool may_come_late(const std::string& name, TopicChange change) const {
    return unanswered_.contains({name, change});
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
    const std::array again{client::NewTopic{
        .name = topic.name, .partitions = topic.partitions, .replication_factor = replication_, .configs = {}}};
    const Instant begun = cluster_.now();
    const auto outcomes = admin_.create_topics(again, deadline());
    tell(topic.name, TopicChange::create, outcomes, begun);
    // A deletion whose response was lost may have taken effect.
    if (!outcomes || outcomes->front().done() || is_indefinite_failure(outcomes->front().code)) {
      topic.retention.reset();
      checks_.durable.config_uncertain(topic.name, "retention.ms");
    }
    outcomes ? succeeded() : failed();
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
    tell(name, TopicChange::remove, outcomes, begun);
    // In ZooKeeper mode, the topic may be stored but not yet announced. A listing without it then proves no deletion.
    const bool is_deleted = outcomes && outcomes->size() == 1 && outcomes->front().done();
    if (cluster_.plan.ensemble > 0 && !is_deleted) may_grow_late_.insert(name);
    if (!took_effect(outcomes, protocol::ErrorCode::unknown_topic_or_partition)) {
      unknown_.push_back(name);
      return failed();
    }
    if (may_come_late(name, TopicChange::create)) {
      unknown_.push_back(name);
    } else {
      if (outcomes->front().done()) checks_.durable.deleted(name);
      gone_.push_back(name);
    }
    succeeded();
  }

  void grow() {
    if (topics_.empty()) return;
    Owned& topic = topics_[random_.below(topics_.size())];
    const std::int32_t total = topic.partitions + 1;
    checks_.durable.uncertain(topic.name);
    const auto outcome = admin_.create_partitions(topic.name, total, deadline());
    changed_at_[topic.name] = cluster_.now();
    // A late request may apply to a later topic of the same name.
    if (!outcome || is_indefinite_failure(outcome->code) || may_be_duplicated()) {
      checks_.durable.widening(topic.name, total);
    }
    if (!outcome || !outcome->done()) {
      may_grow_late_.insert(topic.name);
      return failed();  // the next listing says how many there are
    }
    topic.partitions = total;
    if (!may_come_late(topic.name, TopicChange::remove)) checks_.durable.created(topic.name, total);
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
    const bool done = outcome && outcome->done();
    if (!done || may_be_duplicated()) may_alter_late_.insert(topic.name);
    if (!done) return failed();
    if (!may_alter_late_.contains(topic.name)) {
      topic.retention = value;
      checks_.durable.configured(topic.name, "retention.ms", value);
    }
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

  [[nodiscard]] bool has_removed_replica_before(const PartitionHistory& history, std::span<const NodeId> assigned,
                                                Offset start) const {
    return std::ranges::any_of(cluster_.servers, [&](const ServerNode& server) {
      const ServerInspector* process = cluster_.inspect(server);
      if (process == nullptr || std::ranges::count(assigned, server.plan->id) > 0) return false;
      const auto known = process->partition(history.topic(), history.partition());
      if (!known || std::ranges::count(known->replicas, server.plan->id) == 0) return false;
      return std::ranges::any_of(process->replicas(), [&](const ReplicaStatus& replica) {
        return replica.topic == history.topic() && replica.partition == history.partition() && replica.log_start < start;
      });
    });
  }

  // As in Kafka, DeleteRecords does not wait for a fenced replica, which may later serve the deleted records.
  // Nor does it wait for a broker that has not yet learned that its replica was reassigned.
  [[nodiscard]] bool has_replica_before(const PartitionHistory& history, Offset start) const {
    const auto partition = cluster_.view().partition(history.topic(), history.partition());
    if (partition && has_removed_replica_before(history, partition->replicas, start)) return true;
    if (partition && partition->replicas.size() == 1) return false;
    if (cluster_.inspector == nullptr) {
      return !partition || partition->in_sync.size() < partition->replicas.size() ||
             std::ranges::any_of(
                 cluster_.servers, [](const ServerNode& one) { return one.is_current_broker() && !one.serving; });
    }
    return !partition || std::ranges::any_of(cluster_.servers, [&](const ServerNode& server) {
      if (std::ranges::count(partition->replicas, server.plan->id) == 0) return false;
      const ServerInspector* process = cluster_.inspect(server);
      return process == nullptr || std::ranges::none_of(process->replicas(), [&](const ReplicaStatus& replica) {
               return replica.topic == history.topic() && replica.partition == history.partition() &&
                      replica.log_start >= start;
             });
    });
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
    const client::TopicPartition partition{history.topic(), PartitionIndex{history.partition()}};
    const Instant sent = cluster_.now();
    const auto led = cluster_.view().partition(history.topic(), history.partition());
    // Whether only the leader of this epoch serves clients. A broker that is two epochs behind may yet lead the one between.
    const bool has_one_source =
        led && led->leader != no_node && !cluster_.plan.may_read_from_followers() &&
        !cluster_.view().has_deposed_leader(history.topic(), history.partition()) &&
        !cluster_.view().has_replica_before(history.topic(), history.partition(), led->leader_epoch - 1);
    const auto start = admin_.delete_records(partition, Offset{before}, deadline());
    if (start) {
      // A higher low watermark comes from another deletion, which may not be durable yet.
      const std::int64_t below = std::min(start->value(), before);
      if (model_.quiet.covers(sent) || !has_replica_before(history, *start)) {
        history.note_deletion({below, sent, cluster_.now()});
      } else if (has_one_source && cluster_.inspector != nullptr) {
        history.note_deletion_by_leader({below, sent, cluster_.now()}, led->leader_epoch.value());
      }
      succeeded();
    } else {
      failed();
    }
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

  // Whether every broker has replayed all the metadata that the active controller has written.
  [[nodiscard]] bool are_brokers_current() const {
    if (!cluster_.plan.is_cluster() || cluster_.znodes_decide || !model_.quiet.since()) return false;
    const std::optional<Offset> end = cluster_.metadata_written();
    return end && cluster_.brokers_have_heard(*end);
  }

  // Brokers serve metadata from their own images. So during the run, a listing must show a change only if no fault is active,
  // and if the brokers were current at `sent` or the change has had time to reach them.
  void compare_propagated(const std::vector<client::TopicInfo>& listed, Instant sent, bool were_current) {
    const Instant changed_by = were_current ? sent : sent - model_.quiet.allowances().settle;
    if (cluster_.plan.migration || !model_.quiet.covers(changed_by)) return;
    for (const auto& [name, at] : changed_at_) {
      const bool may_change =
          may_come_late(name, TopicChange::create) || may_come_late(name, TopicChange::remove) || may_grow_late_.contains(name);
      if (at > changed_by || may_change) continue;
      const auto found = std::ranges::find(listed, name, &client::TopicInfo::name);
      std::optional<std::int32_t> partitions;
      if (found != listed.end()) partitions = static_cast<std::int32_t>(found->partitions.size());
      checks_.durable.listed_during_run(name, partitions, cluster_.now());
    }
  }

  // Compares what the cluster lists with what was acknowledged. False if it did not answer.
  [[nodiscard]] bool describe(Listing listing) {
    const Instant sent = cluster_.now();
    const bool may_be_stale = may_list_stale_topics();
    const bool were_current = are_brokers_current();
    const auto listed = admin_.list_topics(deadline());
    if (!listed) {
      failed();
      return false;
    }
    if ((may_be_stale || may_list_stale_topics()) && (cluster_.sending || listing == Listing::during_run)) {
      compare_propagated(*listed, sent, were_current);
      succeeded();
      return true;
    }
    const auto compare = [&](const std::string& name) -> std::optional<std::int32_t> {
      const auto found = std::ranges::find(*listed, name, &client::TopicInfo::name);
      std::optional<std::int32_t> partitions;
      if (found != listed->end()) partitions = static_cast<std::int32_t>(found->partitions.size());
      checks_.durable.listed(name, partitions, cluster_.now());
      // What got no answer may come after this listing, too: a link that was cut for long sends again seconds after the heal.
      if (may_come_late(name, partitions ? TopicChange::remove : TopicChange::create) || may_grow_late_.contains(name)) {
        checks_.durable.uncertain(name);
      }
      return partitions;
    };
    for (Owned& topic : topics_) topic.partitions = compare(topic.name).value_or(topic.partitions);
    for (const std::string& name : gone_) static_cast<void>(compare(name));
    for (const std::string& name : std::exchange(unknown_, {})) {
      if (const auto partitions = compare(name)) {
        topics_.push_back({.name = name, .partitions = *partitions, .retention = std::nullopt});
      } else {
        gone_.push_back(name);
      }
    }
    succeeded();
    return compare_configs();
  }

  [[nodiscard]] bool compare_configs() {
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
  runtime::World& world_;
  const WorkloadPlan& plan_;
  Random random_;
  std::string prefix_;
  std::int16_t replication_;  // of its own topics
  std::vector<Owned> topics_;
  std::set<std::string> may_grow_late_;
  std::set<std::string> may_alter_late_;       // by name, because a request may outlive its topic
  std::map<std::string, Instant> changed_at_;  // when the last request to create, delete or grow a topic ended
  std::vector<std::string> gone_;
  std::vector<std::string> unknown_;
  std::set<std::pair<std::string, TopicChange>> unanswered_;
  std::uint64_t made_ = 0;
  std::uint64_t forwards_before_ = 0;      // `unanswered_forwards` when the current operation started
  std::int32_t width_ = 0;                 // partitions of the declared topic, once it was widened
  Instant started_{};                      // of the current operation
  std::optional<Offset> unpublished_end_;  // the metadata log's end after the last success that nearly timed out
  client::Admin admin_;
  std::optional<conformance::ApiClient> conformance_;
  conformance::UnusedTopics unused_;
  std::optional<conformance::RecordTopic> record_topic_;
  std::optional<conformance::AccessClient> access_;
  AdminTimer timer_;
  RareRequests rare_{cluster_, model_.quiet, checks_.list, admin_.cluster(), random_, plan_.request_timeout};
};

}  // namespace

void run_admin(Cluster& cluster, ClusterModel& model, const AdminChecks& checks, ImpactMeter& impact, ClientNode& node,
               runtime::World& world) {
  AdminClient{cluster, model, checks, impact, node, world}.run();
}

}  // namespace squall::scenarios
