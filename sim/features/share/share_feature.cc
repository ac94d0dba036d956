// Share groups (KIP-932) in a run: their set-up, their members, their waivers, the final comparison and the report.
#include <algorithm>
#include <list>

#include "broker/config/config.h"
#include "broker/groups/core/coordinator_key.h"
#include "core/protocol/internal_topics.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/records/read_pace.h"
#include "sim/features/share/generator/share_generator.h"
#include "sim/features/share/keys/share_keys.h"
#include "sim/features/share/share_admin.h"
#include "sim/features/share/share_member.h"
#include "sim/features/share/share_waivers.h"
#include "sim/verdict/impact/meter.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {
namespace share {
namespace {

class ShareFeature {
 public:
  explicit ShareFeature(const FeatureSetup& setup) : setup_{setup} {
    for (const WorkloadPlan& workload : cluster_.plan.workloads) {
      if (workload.other_group && find(workload) == nullptr)
        groups_.emplace_back(cluster_, model_, run_.checks, setup.impact, workload);
    }
    if (groups_.empty()) return;
    Hooks& hooks = run_.hooks;
    hooks.add_workload([](const WorkloadPlan& one) { return one.other_group.has_value(); },
                       [this](ClientNode& node, runtime::World& world) {
                         run_share_member(setup_, *find(cluster_.plan.workloads[node.workload]), node, world);
                       });
    hooks.on(RunStage::track, [this] { track(); });
    hooks.on(RunStage::launch, [this] { configure(); });
    hooks.on(RunStage::started, [this] { explain_waits(); });
    hooks.on(RunStage::drain, [this] { drain(); });
    hooks.on_rare_event([this](const runtime::ProductEvent& event) { note_election(event); });
    hooks.on_sample([this] { sample(); });
    cluster_.added_partitions.observe([this](const TopicPlan& topic, std::int32_t index) { add_partition(topic, index); });
    model_.history.on_loss(
        [this](PartitionId id, const WaiverRecord& loss) { waive(share_log_lost_waiver, id, loss.cause, loss.scope.offsets); });
    setup.impact.on_finish([this](Impact& impact) { report(impact); });
  }

 private:
  using Logs = std::map<client::TopicPartition, ReadLog>;

  [[nodiscard]] ShareGroup* find(const WorkloadPlan& workload) {
    const auto found = std::ranges::find(groups_, workload.other_group.value_or(GroupPlan{}).name, &ShareGroup::name);
    return found == groups_.end() ? nullptr : &*found;
  }

  [[nodiscard]] std::int32_t state_partitions() const {
    return static_cast<std::int32_t>(cluster_.servers.front().config->integer("share.coordinator.state.topic.num.partitions"));
  }

  void add_partition(const TopicPlan& topic, std::int32_t index) {
    for (ShareGroup& group : groups_) {
      if (group.uses(topic.name)) (void)group.history({topic.name, PartitionIndex{index}});
    }
  }

  // Faults affect the internal partitions like any other.
  void track() {
    for (const TopicPlan& topic : cluster_.plan.topics) {
      for (std::int32_t index = 0; index < topic.partitions; ++index) add_partition(topic, index);
    }
    for (std::int32_t index = 0; index < state_partitions(); ++index) model_.track(protocol::share_state_topic_name, index);
    for (const ShareGroup& group : groups_) {
      model_.track(offsets_topic, cluster_.plan.offsets_partition_of(group.name()));
      if (!group.dead_letter_topic().empty()) model_.track(group.dead_letter_topic(), 0);
    }
  }

  void with_admin(ShareGroup& group, std::string_view phase, Duration limit,
                  const std::function<void(ShareAdmin&, Instant)>& task) {
    // The task may outlive this call if the run is stopped.
    run_.driver.run_control_task(phase, limit, [this, &group, task](runtime::World& world, Instant deadline) {
      ShareAdmin admin{cluster_, group, world, cluster_.cluster_options("control", final_read_timeout(cluster_))};
      task(admin, deadline);
    });
  }

  void configure() {
    for (ShareGroup& group : groups_) {
      for (auto& [name, history] : group.histories()) history.start_at(group.first_offset(name));
      const auto outcome = std::make_shared<ShareAdmin::Outcome>(std::unexpected("no response"));
      with_admin(group, set_up_phase, stop_limit, [outcome](ShareAdmin& admin, Instant deadline) {
        auto configured = admin.configure(deadline);
        *outcome = configured ? admin.skip_existing_data(deadline) : std::move(configured);
      });
      if (*outcome || run_.stopped()) continue;
      const WorkloadSpec& spec = cluster_.scenario.workloads.at(group.workload().index);
      return run_.hooks.reject({cluster_.scenario.file, spec.group_place, fmt::format("workload \"{}\"", spec.name),
                                fmt::format("cannot set up the share group \"{}\": {}", group.name(), outcome->error())});
    }
  }

  // ---- waivers ----

  // For the share partitions that depend on the partition `id`.
  void waive(const WaiverRule& rule, PartitionId id, const WaiverCause& cause, SubjectRange offsets = {}) {
    for (ShareGroup& group : groups_) {
      for (const auto& [name, history] : group.histories()) {
        // A group starts on a topic only when all its partitions have their states.
        const bool is_initialised = &rule != &share_log_unavailable_waiver || history.start() >= 0;
        const ShareLogs logs{history.subject(), cluster_.plan.offsets_partition_of(group.name()),
                             is_initialised ? state_partition_of(group, name) : std::nullopt, group.dead_letter_topic()};
        waive_share_partition(run_.checks.waivers(), rule, logs, model_.history.partition(id).subject(offsets), cause);
      }
    }
  }

  [[nodiscard]] std::optional<std::int32_t> state_partition_of(const ShareGroup& group,
                                                               const client::TopicPartition& name) const {
    const auto image = cluster_.newest_image();
    const auto topic = image == nullptr ? nullptr : image->find(name.topic);
    if (topic == nullptr || topic->id.is_zero()) return std::nullopt;
    return broker::coordinator_partition(fmt::format("{}:{}:{}", group.name(), topic->id.to_string(), name.partition),
                                         state_partitions());
  }

  void waive_all(const WaiverRule& rule, std::string cause) {
    run_.checks.waivers().open(rule, whole_cluster, {cluster_.now(), std::move(cause)});
  }

  void note_election(const runtime::ProductEvent& event) {
    const ServerNode* const server =
        event.name == runtime::EventName::leader_elected ? cluster_.server_at(event.node) : nullptr;
    if (server == nullptr) return;
    const Subject log = log_subject(event.text("partition").value_or(""));
    for (ShareGroup& group : groups_) {
      if (!group.uses(log.topic)) continue;
      group.history({std::string{log.topic}, PartitionIndex{log.partition}})
          .elected(server->plan->id, static_cast<std::int32_t>(event.number("epoch").value_or(0)));
    }
  }

  void poll_elections(ShareGroup& group) {
    constexpr Duration view_delay = std::chrono::seconds{5};
    for (auto& [name, history] : group.histories()) {
      const auto view = cluster_.view().partition(name.topic, name.partition.value());
      if (view && std::exchange(polled_epochs_[&history], view->leader_epoch.value() + 1) != view->leader_epoch.value() + 1)
        history.elected(view->leader, view->leader_epoch.value(), view_delay);
    }
  }

  void sample() {
    if (!run_.is_set_up) return;
    if ((model_.atlas.metadata_destroyed() || model_.atlas.may_lose_metadata()) && !std::exchange(has_lost_metadata_, true)) {
      for (const WaiverRule* rule : {&share_log_lost_waiver, &share_log_unavailable_waiver})
        waive_all(*rule, "a fault may have cost metadata");
    }
    for (const ServerNode& server : cluster_.servers) {
      if (!model_.quiet.had_fault(FaultKind::clock_drift, server.node)) continue;
      if (model_.quiet.covers(cluster_.now() - server.config->milliseconds("group.share.record.lock.duration.ms")))
        run_.checks.waivers().close(share_clock_drift_waiver, {.server = server.plan->id}, cluster_.now());
      else
        waive_drifting_locks(run_.checks.waivers(), server.plan->id, cluster_.now());
    }
    for (ShareGroup& group : groups_) {
      if (cluster_.inspector == nullptr) poll_elections(group);
      for (auto& [name, history] : group.histories()) history.judge_suspects();
    }
  }

  // ---- the end of the run ----

  [[nodiscard]] bool has_member(const ShareGroup& group, std::string_view topic) {
    return std::ranges::any_of(cluster_.clients, [&](const auto& client) {
      const WorkloadPlan& workload = cluster_.plan.workloads[client->workload];
      return workload.other_group && find(workload) == &group && workload.uses(topic) && !workload.stop && !client->keep_down;
    });
  }

  [[nodiscard]] bool is_available(const ShareHistory& history) const {
    return !Check{run_.checks, *find_check("share_records_finished")}.is_waived("unfinished", history.subject());
  }

  // The records of `logs` that the start offsets have yet to pass.
  [[nodiscard]] std::int64_t unfinished(ShareGroup& group, const Logs& logs) {
    std::int64_t records = 0;
    for (const auto& [name, log] : logs) {
      const ShareHistory& history = group.history(name);
      if (has_member(group, name.topic) && is_available(history))
        records += log.records.end() - std::ranges::lower_bound(log.records, history.start(), {}, &SeenRecord::offset);
    }
    return records;
  }

  // Apache Kafka stores the start offset from before each acknowledgement, so an idle group's stays behind.
  static void infer_start_offsets(ShareGroup& group, const Logs& logs) {
    for (const auto& [name, log] : logs) {
      const ShareHistory& history = group.history(name);
      std::int64_t start = history.start();
      for (const SeenRecord& record : log.records) {
        if (record.offset < start) continue;
        if (!group.without_lag().contains(name) && !history.is_confirmed_finished(record.offset)) break;
        start = record.offset + 1;
      }
      group.saw_start(name, start);
    }
  }

  // The time limit starts again for as long as the group advances. A dead member's locks and session must end first.
  void await_progress(ShareGroup& group, const Logs& logs) {
    const broker::BrokerConfig& config = *cluster_.servers.front().config;
    const Duration limit = stop_limit + config.milliseconds("group.share.session.timeout.ms") +
                           config.milliseconds("group.share.record.lock.duration.ms") +
                           slowest_read_pace(cluster_, group.workload()).response;
    Instant advanced = cluster_.now();
    for (std::int64_t left = INT64_MAX; !run_.stopped();) {
      with_admin(group, "share groups catch up", settle_limit,
                 [](ShareAdmin& admin, Instant deadline) { (void)admin.read_start_offsets(deadline); });
      if (cluster_.inspector == nullptr) infer_start_offsets(group, logs);
      if (const std::int64_t now_left = unfinished(group, logs); now_left < std::exchange(left, now_left))
        advanced = cluster_.now();
      if (left == 0) return;
      if (cluster_.now() > advanced + limit) {
        if (!cluster_.extend_for_overload()) return;
        advanced = cluster_.now();
      }
      run_.driver.run_until("share groups catch up", cluster_.now() + std::chrono::milliseconds{500}, nullptr);
    }
  }

  void judge(ShareGroup& group) {
    const auto logs = std::make_shared<Logs>();
    with_admin(group, "share groups catch up", advancing_task_limit,
               [this, &group, logs](ShareAdmin& admin, Instant /*deadline*/) {
                 for (const auto& [name, history] : group.histories()) {
                   if (model_.atlas.lost_partitions().contains(model_.history.partition_id(name.topic, name.partition.value())))
                     continue;
                   if (auto log = admin.read_log(name)) logs->emplace(name, std::move(*log));
                 }
               });
    await_progress(group, *logs);
    if (cluster_.inspector == nullptr && !group.dead_letter_topic().empty())  // the last letters may still be on their way
      run_.driver.run_until("share groups catch up", cluster_.now() + std::chrono::seconds{5}, nullptr);
    const auto letters = std::make_shared<std::optional<std::map<client::TopicPartition, std::vector<SeenRecord>>>>();
    if (!group.dead_letter_topic().empty() && !run_.stopped())
      with_admin(group, "share groups catch up", advancing_task_limit,
                 [letters](ShareAdmin& admin, Instant) { *letters = admin.read_dead_letters(); });
    if (run_.stopped()) return;
    std::size_t judged = 0;
    if (*letters) group.totals().dead_letters = 0;
    for (auto& [name, log] : *logs) {
      const bool is_compacted = cluster_.plan.may_be_compacted(name.topic);
      if (!drop_removed_records(group, name, log, is_compacted)) continue;
      ShareHistory& history = group.history(name);
      // Kafka stores a start at the log end only with the first acknowledgement, so the group's records may be unknown.
      if (!history.has_known_start() && cluster_.has_apache_kafka) continue;
      ++judged;
      history.judge_log(log.records, log.log_start, is_compacted);
      if (has_member(group, name.topic)) history.judge_finished(log.records);
      if (!*letters) continue;
      history.judge_dead_letters(log.records, (**letters)[name]);
      group.totals().dead_letters = group.totals().dead_letters.value_or(0) + std::ssize((**letters)[name]);
    }
    if (judged < group.histories().size() || (!group.dead_letter_topic().empty() && !*letters))
      setup_.impact.add_note(
          fmt::format("share group \"{}\" is not fully checked, because a partition could not be read to its end{}",
                      group.name(), cluster_.has_apache_kafka ? ", or its start offset is not known" : ""));
  }

  // Retention and compaction have gone on since the read. False if the partition cannot be read again.
  [[nodiscard]] bool drop_removed_records(ShareGroup& group, const client::TopicPartition& name, ReadLog& log,
                                          bool is_compacted) {
    const auto again = std::make_shared<std::optional<ReadLog>>();
    // Without server events, only a read shows what retention has deleted.
    if (is_compacted || (cluster_.inspector == nullptr && cluster_.plan.has_retention(name.topic))) {
      with_admin(group, "share groups catch up", advancing_task_limit,
                 [again, name](ShareAdmin& admin, Instant) { *again = admin.read_log(name); });
      if (!*again) return false;
    }
    const PartitionId id = model_.history.partition_id(name.topic, name.partition.value());
    if (*again) setup_.impact.saw_log_start(id, (*again)->log_start);  // as far as the scenario permits
    log.drop_removed(setup_.impact.log_start(id), is_compacted ? &**again : nullptr);
    return true;
  }

  void drain() {
    for (const PartitionId id : model_.atlas.lost_partitions())
      waive(share_log_unavailable_waiver, id, {cluster_.now(), model_.atlas.why_lost(id)});
    for (ShareGroup& group : groups_) {
      judge(group);
      ConsumerMeter& meter = setup_.impact.consumer(group.workload());
      for (auto& [name, history] : group.histories()) {
        history.judge_suspects(true);
        if (!group.dead_letter_topic().empty()) continue;
        for (const auto& [offset, at] : history.given_up()) meter.gave_up(name, offset, at);
      }
      // The next sample checks `skipped_max`.
      if (meter.records_skipped() > 0)
        run_.driver.run_until("share groups catch up", cluster_.now() + std::chrono::seconds{1}, nullptr);
    }
  }

  // ---- the report ----

  void explain_waits() {
    for (ShareGroup& group : groups_) {
      setup_.impact.consumer(group.workload()).set_dependency([this, &group](const MeteredPartition& partition) {
        const client::TopicPartition name{partition.topic, PartitionIndex{partition.index}};
        ConsumerMeter::Dependency dependency{state_partition_of(group, name)};
        const SessionLife* const holder = group.history(name).oldest_holder();
        for (const auto& client : cluster_.clients) {
          const auto lock_end = group.lock_ends().find(client->name);
          if (lock_end != group.lock_ends().end() && lock_end->second < cluster_.now() &&
              cluster_.target.state(client->node) == ProcessState::running)
            dependency.has_expired_locks = true;
          if (holder != nullptr && client->name == holder->node) dependency.holder = client->node;
        }
        return dependency;
      });
    }
  }

  void report(Impact& impact) {
    for (ShareGroup& group : groups_) {
      const ShareTotals& totals = group.totals();
      std::int64_t given_up = 0;
      for (const auto& [name, history] : group.histories()) given_up += std::ssize(history.given_up());
      FeatureFigures& figures = impact.features.emplace_back("share_groups", "share group", group.name());
      figures.counts = {{"accepted", "accepted", totals.accepted},
                        {"released", "released", totals.released},
                        {"rejected", "rejected", totals.rejected},
                        {"unconfirmed", "acknowledgements not confirmed", totals.unconfirmed},
                        {"redelivered", "delivered again", totals.redelivered},
                        {"given_up", "given up at the delivery limit", given_up}};
      if (totals.dead_letters) figures.counts.push_back({"dead_letters", "dead letters", *totals.dead_letters});
    }
  }

  FeatureSetup setup_;
  ClusterRun& run_ = setup_.run;
  Cluster& cluster_ = run_.cluster;
  ClusterModel& model_ = run_.model;
  std::list<ShareGroup> groups_;
  std::map<const ShareHistory*, std::int32_t> polled_epochs_;  // one more than the last that was seen; never iterated
  bool has_lost_metadata_ = false;
};

}  // namespace
}  // namespace share

extern constinit const FeatureRow share_feature{
    .name = "share",
    .keys = &schema::share_feature_keys,
    .start = [](const FeatureSetup& setup) -> std::shared_ptr<void> { return std::make_shared<share::ShareFeature>(setup); },
    .generate = generator::add_share_groups,
    .has_kraft_coordinator = true,
};

}  // namespace squall::scenarios
