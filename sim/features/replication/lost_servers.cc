#include "sim/features/replication/lost_servers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "broker/config/config.h"
#include "core/base/config_text.h"
#include "core/base/sort.h"
#include "core/protocol/internal_topics.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/replication/nodes/replication_waivers.h"
#include "sim/targets/node_inspector.h"
#include "sim/targets/tier_inspector.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {

class LostServers::Watch {
 public:
  Watch(ClusterRun& run, ImpactMeter& impact) : run_{run}, impact_{impact} {}

  void sample() {
    // A pending removal of a voter can still cost the quorum.
    if ((!is_final_ || cluster_.voter_changes > 0) && run_.is_set_up) follow_cluster();
    if (loss_.servers.empty()) return;
    // The cluster looks healthy until the session of a lost broker expires.
    const auto is_unnoticed = [this](NodeId id) { return image_ != nullptr && image_->is_active(id); };
    if (is_cluster_stuck() || std::ranges::any_of(atlas_.lost_servers(), is_unnoticed) ||
        std::ranges::any_of(loss_.partitions, blocks_writes))
      run_.model.quiet.disturb(cluster_.now(), true);
  }

  void follow_cluster() {
    // A server may be down when it is lost, and have been the only one to know the last decisions.
    auto& known = cluster_.image_at_loss;
    if (auto newest = cluster_.newest_image();
        newest != nullptr && !cluster_.znodes_decide && (known == nullptr || newest->end_offset > known->end_offset))
      known = std::move(newest);
    if (cluster_.plan.dynamic_voters) {
      if (auto voters = cluster_.view().voters(); !voters.empty()) voters_ = std::move(voters);
    }
    if (atlas_.lost_servers().empty() && loss_.servers.empty()) return;
    auto image = cluster_.newest_image();
    if (image == nullptr) image = image_ != nullptr ? image_ : cluster_.image_at_loss;
    std::vector<std::string> names;
    for (const ServerNode& server : cluster_.servers) {
      if (server.lost) names.push_back(server.name);
    }
    const bool no_quorum = !names.empty() && has_lost_quorum();
    if (image != image_ || names != loss_.servers || no_quorum != loss_.has_lost_quorum) {
      image_ = std::move(image);
      loss_ = {.servers = std::move(names), .has_lost_quorum = no_quorum, .partitions = {}};
      review();
    }
  }

  // No step can replace a server from now on, so the waivers start.
  void steps_ended() {
    sample();
    if (loss_.servers.empty()) return;
    is_lasting_ = true;
    review();
    OperatorSteps& steps = run_.faults.steps();
    for (const auto& [name, awaited] : steps.blocked()) {
      const std::string step = fmt::format("step \"{}\"", name);
      run_.checks.waivers().open(step_needs_lost_broker_waiver, {.item = step}, cause());
      impact_.add_note(fmt::format("{} never finished: it waits for {}", step, awaited));
    }
    if (is_cluster_stuck() || !steps.blocked().empty()) static_cast<void>(steps.suspend());
  }

  void conclude() {
    is_final_ = true;
    if (loss_.servers.empty()) return;
    review();
    TierInspector* const tiers = cluster_.inspector == nullptr ? nullptr : cluster_.inspector->tiers();
    for (const UnrecoveredPartition& one : loss_.partitions) {
      if (!blocks_writes(one)) continue;
      if (tiers != nullptr) tiers->may_be_offline(fmt::format("{}-{}", one.topic, one.index));
      if (one.state == LastingState::offline) count_lost_records(one);
      check_outage_bounds(one);
    }
  }

  void add_impact(Impact& impact) const {
    impact.server_loss = loss_;
    if (!is_lasting_)
      impact.server_loss = {.servers = loss_.servers, .partitions = {}};  // a step might still have repaired them
    if (std::ranges::any_of(impact.server_loss.partitions, blocks_writes))
      impact.notes.emplace_back(
          "outages, lag and failed sends of partitions that never recovered end only because the run does");
  }

 private:
  static bool blocks_writes(const UnrecoveredPartition& one) { return one.state != LastingState::under_replicated; }
  [[nodiscard]] bool is_lost(NodeId id) const { return atlas_.lost_servers().contains(id); }
  [[nodiscard]] std::int64_t brokers_left() const {
    return std::ranges::count_if(cluster_.servers, &ServerNode::is_current_broker);
  }
  [[nodiscard]] bool is_cluster_stuck() const { return loss_.has_lost_quorum || brokers_left() == 0; }
  [[nodiscard]] WaiverCause cause() const {
    return {cluster_.now(),
            fmt::format("{} {} lost for good", fmt::join(loss_.servers, ", "), loss_.servers.size() == 1 ? "is" : "are")};
  }

  // It grants no vote until it has fetched from a leader.
  [[nodiscard]] bool is_blank_static_voter(const ServerNode& server) const {
    const ServerInspector* const process =
        voters_.empty() && atlas_.wipes(server.plan->id) > 0 ? cluster_.inspect(server) : nullptr;
    const auto quorum = process == nullptr ? std::nullopt : process->quorum();
    return quorum && quorum->log_end == Offset{0};
  }

  [[nodiscard]] bool has_lost_quorum() const {
    if (cluster_.znodes_decide) return false;
    std::int64_t surplus = 0;
    for (const ServerNode& server : cluster_.servers) {
      const bool votes =
          voters_.empty() ? server.plan->is_controller : std::ranges::count(voters_, server.plan->id, &VoterView::id) > 0;
      const bool has_new_disk = !voters_.empty() && atlas_.wipes(server.plan->id) > 0 && !cluster_.is_voter(server, voters_);
      if (votes)
        surplus +=
            server.lost || has_new_disk || is_blank_static_voter(server) || atlas_.awaits_metadata_repair(server.plan->id) ? -1
                                                                                                                           : 1;
    }
    return surplus <= 0;
  }

  // A polled image has no settings.
  [[nodiscard]] std::string setting_of(const std::string& topic, const std::string& key) const {
    for (const raft::ConfigValues* values :
         {&image_->config_of(raft::ConfigResource::topic, topic), &image_->config_of(raft::ConfigResource::broker, "")}) {
      if (const auto found = values->find(key); found != values->end()) return found->second;
    }
    const protocol::InternalTopicInfo* const internal = protocol::find_internal_topic(topic);
    if (internal != nullptr && !internal->min_isr_key.empty() && key == "min.insync.replicas")
      return fmt::to_string(cluster_.servers.front().config->integer(internal->min_isr_key));
    return cluster_.plan.topic_value(topic, key, key).value_or("");
  }

  // The quorum may have elected a broker that was lost before any survivor learned of it. The survivors then still follow the
  // deposed leader, which lacks the records of the last one.
  [[nodiscard]] const raft::PartitionImage& last_decided(const std::string& topic, std::int32_t index) const {
    const auto known = image_->find(topic);
    const raft::PartitionImage& seen = *known->partition(index);
    if (!loss_.has_lost_quorum || cluster_.image_at_loss == nullptr) return seen;
    const auto at_loss = cluster_.image_at_loss->find(topic);
    const raft::PartitionImage* const decided = at_loss && at_loss->id == known->id ? at_loss->partition(index) : nullptr;
    return decided != nullptr && decided->leader_epoch > seen.leader_epoch && is_lost(decided->leader) ? *decided : seen;
  }

  [[nodiscard]] std::optional<LastingState> state_of(const std::string& topic, const raft::PartitionImage& partition) const {
    const auto survives = [this](NodeId id) { return !is_lost(id); };
    if (loss_.has_lost_quorum) {  // no leader or ISR changes, and a broker that restarts cannot register
      const auto serves = [this](NodeId id) {
        return std::ranges::any_of(cluster_.servers, [id](const ServerNode& one) { return one.plan->id == id && one.serving; });
      };
      if (!serves(partition.leader)) return LastingState::offline;
      if (!std::ranges::all_of(partition.in_sync_replicas, serves)) return LastingState::stalled;
    }
    // ZooKeeper mode does not announce the replicas of a new partition until one of them is alive.
    if (partition.replicas.empty()) return LastingState::offline;
    const std::int64_t all = std::ssize(partition.replicas);
    const std::int64_t left =
        std::ranges::count_if(loss_.has_lost_quorum ? partition.in_sync_replicas : partition.replicas, survives);
    if (left == all) return std::nullopt;
    const bool has_candidate =
        std::ranges::any_of(partition.in_sync_replicas, survives) ||
        std::ranges::any_of(partition.eligible_leader_replicas(), survives) ||
        (left > 0 && config_text::parse_boolean(setting_of(topic, "unclean.leader.election.enable")).value_or(false));
    if (!has_candidate) return LastingState::offline;
    const std::int64_t min_isr = parse_quantity(setting_of(topic, "min.insync.replicas"), Unit::count).value_or(1);
    return left < std::min(min_isr, all) ? LastingState::below_min_isr : LastingState::under_replicated;
  }

  // A broker creates an internal topic at its first use, and needs a live broker for each replica. ZooKeeper mode announces a
  // new partition only once one of its replicas is alive.
  [[nodiscard]] bool cannot_be_created(const std::string& topic, std::int32_t index) const {
    if (const auto known = image_->find(topic)) {
      const bool may_have_no_survivor = known->partitions[0].replicas.size() <= loss_.servers.size();
      return known->partition(index) == nullptr && cluster_.znodes_decide && may_have_no_survivor;
    }
    if (!protocol::is_internal_topic(topic)) return false;
    const std::string_view key = protocol::find_internal_topic(topic)->replication_key;
    return is_cluster_stuck() || brokers_left() < cluster_.servers.front().config->integer(key);
  }

  void review() {
    loss_.partitions.clear();
    if (image_ != nullptr && !loss_.servers.empty()) {
      for (const auto& [name, topic] : image_->topics) {
        for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
          if (const auto state = state_of(topic->name, last_decided(topic->name, static_cast<std::int32_t>(index))))
            loss_.partitions.push_back({topic->name, static_cast<std::int32_t>(index), *state});
        }
      }
      for (PartitionId id = 0; id < history_.size(); ++id) {
        const PartitionHistory& one = history_.partition(id);
        if (cannot_be_created(one.topic(), one.partition()))
          loss_.partitions.push_back({one.topic(), one.partition(), LastingState::offline});
      }
      stable_sort_by(loss_.partitions, [](const UnrecoveredPartition& one) { return one.topic.starts_with("__"); });
    }
    if (is_lasting_) renew_waivers();
  }

  void waive(const WaiverRule& rule, const Subject& scope) {
    waivers_.push_back(&run_.checks.waivers().open(rule, scope, cause()));
  }

  // A partition can still gain a leader, such as its last one. Its waivers end then.
  void renew_waivers() {
    const std::vector<WaiverRecord*> before = std::exchange(waivers_, {});
    std::map<PartitionId, Stranding> stranded;
    if (is_cluster_stuck()) {
      waive(quorum_lost_waiver, {});
      for (PartitionId id = 0; id < history_.size(); ++id) stranded[id] = {Service::full, cause().event};
    }
    for (const UnrecoveredPartition& one : loss_.partitions) {
      const bool is_offline = one.state == LastingState::offline;
      if (is_offline) waive(no_leader_left_waiver, {.topic = one.topic, .partition = one.index});
      if (blocks_writes(one) && history_.find(one.topic, one.index) != nullptr)
        stranded[history_.partition_id(one.topic, one.index)] = {is_offline ? Service::none : Service::reads, cause().event};
    }
    for (const WorkloadPlan& workload : cluster_.plan.workloads) {
      const auto is_needed = [&](const auto& one) { return needs(workload, history_.partition(one.first)); };
      if ((!workload.is_transactional() && !workload.table) || std::ranges::none_of(stranded, is_needed)) continue;
      waive(writes_blocked_waiver, {.topic = workload.topic});
      if (!workload.transactions.is_pipeline()) continue;
      waive(writes_blocked_waiver, {.topic = workload.transactions.input});
      waive(writes_blocked_waiver, {.group = workload.transactions.group.name});
    }
    for (WaiverRecord* const waiver : before) {
      if (std::ranges::count(waivers_, waiver) == 0) waiver->until = cluster_.now();
    }
    atlas_.set_stranded(std::move(stranded));
  }

  [[nodiscard]] bool needs(const WorkloadPlan& workload, const PartitionHistory& partition) const {
    const TransactionPlan& own = workload.transactions;
    if (partition.topic() == protocol::transaction_state_topic_name) return workload.is_transactional();
    if (partition.topic() == offsets_topic)
      return own.is_pipeline() && partition.partition() == cluster_.plan.offsets_partition_of(own.group.name);
    return workload.uses(partition.topic()) || partition.topic() == own.input;
  }

  void count_lost_records(const UnrecoveredPartition& one) {
    if (protocol::is_internal_topic(one.topic) || history_.find(one.topic, one.index) == nullptr) return;
    if (cannot_be_created(one.topic, one.index)) return;
    const raft::PartitionImage& partition = last_decided(one.topic, one.index);
    const auto survives = [this](NodeId id) { return !is_lost(id); };
    if (std::ranges::all_of(partition.replicas, survives) || std::ranges::any_of(partition.in_sync_replicas, survives)) return;
    std::vector<NodeId> survivors;
    std::ranges::copy_if(partition.replicas, std::back_inserter(survivors), survives);
    const PartitionId id = history_.partition_id(one.topic, one.index);
    if (const auto from = impact_.lose_only_copies(id, survivors))
      history_.permit_loss(run_.checks.waivers(), only_copies_lost_waiver, id, {*from}, cause());
  }

  // An outage without an end exceeds every bound.
  void check_outage_bounds(const UnrecoveredPartition& one) {
    const ImpactBounds& bounds = cluster_.scenario.expect.impact;
    const auto exceed = [&](std::string_view key, const auto& bound) {
      if (!bound) return;
      impact_.breach(key,
                     fmt::format("{}/{} never recovers because {}, but {} is {}", one.topic, one.index, cause().event, key,
                                 bound->to_string()),
                     {.topic = one.topic, .partition = one.index});
    };
    for (const WorkloadPlan& workload : cluster_.plan.workloads) {
      if (workload.stop || workload.kind == WorkloadKind::admin) continue;
      const std::string& group = workload.group ? workload.group->name : workload.transactions.group.name;
      const bool commits = workload.group || workload.transactions.is_pipeline();
      if (commits && one.topic == offsets_topic && one.index == cluster_.plan.offsets_partition_of(group))
        exceed("commit_gap_max", bounds.commit_gap_max);
      const bool reads = workload.kind == WorkloadKind::consume;
      if (!workload.uses(one.topic) || (one.state != LastingState::offline && (reads || workload.acks != "all"))) continue;
      reads ? exceed("read_outage_max", bounds.read_outage_max) : exceed("outage_max", bounds.outage_max);
    }
  }

  ClusterRun& run_;
  ImpactMeter& impact_;
  Cluster& cluster_ = run_.cluster;
  Atlas& atlas_ = run_.model.atlas;
  History& history_ = run_.model.history;
  std::shared_ptr<const raft::MetadataImage> image_;
  std::vector<VoterView> voters_;  // of a dynamic quorum, when it last had a leader
  ServerLoss loss_;
  std::vector<WaiverRecord*> waivers_;
  bool is_lasting_ = false;
  bool is_final_ = false;
};

LostServers::LostServers(ClusterRun& run, ImpactMeter& impact) {
  const bool accepts_faults = run.cluster.scenario.clients == Clients::outside;
  if (!accepts_faults && std::ranges::count(run.cluster.plan.faults, FaultKind::lose_broker, &FaultSpec::kind) == 0) return;
  watch_ = std::make_shared<Watch>(run, impact);
  run.hooks.on_sample([this] { watch_->sample(); }, Turn::early);
  run.hooks.on(RunStage::steps_ended, [this] { watch_->steps_ended(); });
  run.hooks.on(RunStage::settle, [this] { watch_->conclude(); }, Turn::early);
  impact.on_finish([this](Impact& total) { watch_->add_impact(total); });
}

}  // namespace squall::scenarios
