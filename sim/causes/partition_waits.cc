#include "sim/causes/partition_waits.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/protocol/internal_topics.h"
#include "raft/metadata/metadata_image.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

std::vector<NodeId> node_ids_of(const raft::NodeList& list) {
  std::vector<NodeId> ids;
  for (const std::int32_t id : list.ids()) ids.emplace_back(id);
  return ids;
}

bool has_node_id(const std::vector<NodeId>& ids, NodeId id) { return std::ranges::count(ids, id) > 0; }

}  // namespace

void PartitionWaits::sample() {
  if (auto image = cluster_.newest_image(); image != nullptr && !image->topics.empty()) image_ = std::move(image);
  controller_ = find_controller();
  if (image_ != nullptr && summary_.update(image_)) summarize_replicas();
}

void PartitionWaits::summarize_replicas() {
  followers_.clear();
  lagging_.clear();
  reassignment_targets_.clear();
  const ReplicaSummary::Counts& counts = summary_.counts();
  for (const auto& [ids, count] : counts.followers)
    followers_[obstacles_.node_of(ids.first)].insert(obstacles_.node_of(ids.second));
  for (const auto& [id, count] : counts.lagging) lagging_.insert(obstacles_.node_of(id));
  for (const auto& [id, count] : counts.adding) reassignment_targets_.insert(obstacles_.node_of(id));
}

std::optional<PartitionView> PartitionWaits::partition(std::string_view topic, std::int32_t index) const {
  if (auto view = cluster_.view().partition(topic, index)) return view;
  const auto found = image_ == nullptr ? nullptr : image_->find(topic);
  const raft::PartitionImage* const known = found == nullptr ? nullptr : found->partition(index);
  if (known == nullptr) return std::nullopt;
  return PartitionView{known->leader, node_ids_of(known->replicas), node_ids_of(known->in_sync_replicas)};
}

Wait PartitionWaits::ensemble() const {
  if (cluster_.ensemble.empty()) return {};
  const EnsembleNode* const leader = cluster_.ensemble_leader();
  Wait wait{Awaited::ensemble};
  std::size_t reachable = 0;
  for (const EnsembleNode& one : cluster_.ensemble) {
    const Obstacle obstacle = obstacles_.between(leader != nullptr ? leader->node : cluster_.ensemble.front().node, one.node);
    if (obstacle) wait.obstacle = obstacle;
    reachable += obstacle ? 0 : 1;
  }
  return leader != nullptr && 2 * reachable > cluster_.ensemble.size() ? Wait{} : wait;
}

Obstacle PartitionWaits::lack_of_majority(RecordIndex controller) const {
  const std::vector<VoterView> known = cluster_.view().voters();
  Obstacle last;
  std::size_t voters = 0;
  std::size_t reachable = 0;
  for (const ServerNode& one : cluster_.servers) {
    const bool votes = known.empty() ? one.plan->is_controller && (one.lost || !one.absent)
                                     : std::ranges::count(known, one.plan->id, &VoterView::id) > 0;
    if (!votes) continue;
    Obstacle obstacle = obstacles_.stopped(one.node);
    if (!obstacle) obstacle = obstacles_.link(controller, one.node);
    if (obstacle) last = obstacle;
    ++voters;
    reachable += obstacle ? 0 : 1;
  }
  return 2 * reachable > voters ? Obstacle{} : last;
}

Wait PartitionWaits::find_controller() {
  if (!cluster_.plan.is_cluster()) return {};
  if (const Wait wait = cluster_.znodes_decide ? ensemble() : Wait{}) return wait;
  const RecordIndex active = obstacles_.node_of(cluster_.view().active_controller());
  const RecordIndex node = active != not_recorded ? active : controller_node_;
  Obstacle obstacle = obstacles_.stopped(node);
  if (!obstacle && node != not_recorded) obstacle = cluster_.znodes_decide ? session(node) : lack_of_majority(node);
  if (!obstacle && active != not_recorded) {
    controller_node_ = active;
    return {};
  }
  // The election that follows is part of the same wait.
  return {.awaited = Awaited::controller,
          .obstacle = obstacle ? obstacle : controller_.obstacle,
          .server = controller_node_,
          .is_zookeeper_mode = cluster_.znodes_decide};
}

Obstacle PartitionWaits::session(RecordIndex broker) const {
  if (const Obstacle obstacle = obstacles_.process(broker)) return obstacle;
  std::vector<RecordIndex> peers;
  if (cluster_.znodes_decide) {
    for (const EnsembleNode& one : cluster_.ensemble) peers.push_back(one.node);
  } else if (!controller_) {
    peers.push_back(controller_node_);
  } else {
    for (const ServerNode& one : cluster_.servers) {
      if (one.plan->is_controller && !one.absent && one.node != broker) peers.push_back(one.node);
    }
  }
  Obstacle cut;
  for (const RecordIndex peer : peers) {
    cut = obstacles_.link(peer, broker);
    if (!cut) break;
  }
  return cut;
}

std::int32_t PartitionWaits::min_isr_of(const PartitionRequest& request, const PartitionView& view) const {
  if (!request.needs_isr) return 1;
  constexpr std::string_view key = "min.insync.replicas";
  const protocol::InternalTopicInfo* const internal = protocol::find_internal_topic(request.topic);
  std::string value = internal != nullptr && !internal->min_isr_key.empty()
                          ? cluster_.plan.broker_value(internal->min_isr_key).value_or("2")
                          : cluster_.plan.topic_value(request.topic, key, key).value_or("1");
  // An operator may have changed it since the start.
  const auto changed = [&](raft::ConfigResource resource, std::string_view name) {
    const raft::ConfigValues& values = image_->config_of(resource, name);
    const auto found = values.find(key);
    if (found != values.end()) value = found->second;
    return found != values.end();
  };
  if (image_ != nullptr && !changed(raft::ConfigResource::topic, request.topic) &&
      request.topic != protocol::transaction_state_topic_name && request.topic != protocol::share_state_topic_name)
    changed(raft::ConfigResource::broker, "");
  return static_cast<std::int32_t>(
      std::min<std::int64_t>(parse_quantity(value, Unit::count).value_or(1), std::ssize(view.replicas)));
}

std::optional<Offset> PartitionWaits::log_end(const PartitionRequest& request, RecordIndex broker) const {
  const ServerInspector* const process = cluster_.inspector == nullptr ? nullptr : cluster_.inspector->server(broker);
  const std::optional<LogExtent> log = process == nullptr ? std::nullopt : process->log_extent(request.topic, request.index);
  return log ? std::optional{log->end} : std::nullopt;
}

Obstacle PartitionWaits::offline_replica(const PartitionRequest& request, RecordIndex broker) const {
  if (cluster_.inspector == nullptr || broker == not_recorded || log_end(request, broker)) return {};
  return {
      .kind = Obstacle::Kind::replica_offline, .node = broker, .fault = obstacles_.effective_fault(not_recorded, broker).fault};
}

Wait PartitionWaits::without_leader(const PartitionRequest& request, const PartitionView& view, Obstacle obstacle) const {
  Obstacle of_others;
  std::int32_t usable = 0;
  std::int32_t candidates = 0;
  for (const NodeId id : view.replicas) {
    if (id == view.leader) continue;
    Obstacle own = session(obstacles_.node_of(id));
    if (!own) own = offline_replica(request, obstacles_.node_of(id));
    const bool may_lead = has_node_id(view.in_sync, id) || has_node_id(view.eligible, id);
    if (own && may_lead && !obstacle) obstacle = own;
    if (own) of_others = own;
    usable += own ? 0 : 1;
    candidates += !own && may_lead ? 1 : 0;
  }
  Wait wait{.obstacle = obstacle ? obstacle : of_others, .is_zookeeper_mode = cluster_.znodes_decide};
  const auto awaits = [&wait](Awaited awaited) {
    wait.awaited = awaited;
    return wait;
  };
  if (wait.obstacle && view.replicas.size() == 1) return awaits(Awaited::only_replica);
  if (const std::int32_t min_isr = min_isr_of(request, view); min_isr > 1 && usable < min_isr) {
    wait.min_isr = min_isr;
    return awaits(Awaited::min_isr);
  }
  if (usable == 0) return awaits(Awaited::any_replica);
  constexpr std::string_view unclean = "unclean.leader.election.enable";
  if (wait.obstacle && candidates == 0 && cluster_.plan.topic_value(request.topic, unclean, unclean) != "true")
    return awaits(Awaited::in_sync_replica);
  if (controller_) return controller_;
  wait.server = obstacles_.node_of(view.leader);
  return awaits(view.leader == no_node ? Awaited::election : Awaited::leader);
}

Wait PartitionWaits::for_followers(const PartitionRequest& request, const PartitionView& view) const {
  const RecordIndex leader = obstacles_.node_of(view.leader);
  const std::int32_t min_isr = min_isr_of(request, view);
  Wait follower{.is_zookeeper_mode = cluster_.znodes_decide};
  Obstacle absent;
  Obstacle lagging;
  std::int32_t reachable = 0;
  for (const NodeId id : view.replicas) {
    const RecordIndex node = obstacles_.node_of(id);
    Obstacle obstacle = obstacles_.between(leader, node);
    if (!obstacle) obstacle = offline_replica(request, node);
    if (obstacle) absent = obstacle;
    reachable += obstacle ? 0 : 1;
    if (!has_node_id(view.in_sync, id)) {
      if (!obstacle) lagging = {.kind = Obstacle::Kind::catching_up, .node = node};
    } else if (obstacle && !follower) {
      follower.awaited = Awaited::follower;
      follower.obstacle = obstacle;
      follower.server = node;
    }
  }
  if (!follower && std::ssize(view.in_sync) >= min_isr) return {};
  // A leader that has lost its session is replaced before it can change its ISR.
  if (const Obstacle obstacle = session(leader)) return without_leader(request, view, obstacle);
  if (reachable < min_isr) return {.awaited = Awaited::min_isr, .obstacle = absent, .min_isr = min_isr};
  if (controller_) return controller_;
  if (follower) return follower;
  const RecordIndex reason = obstacles_.cause_of_catch_up(lagging.node);
  Obstacle slow = obstacles_.machine(lagging.node);
  if (!slow) slow = obstacles_.transfer(lagging.node, leader);
  if (slow) lagging = slow;
  if (lagging.fault == not_recorded) lagging.fault = reason;
  return {.awaited = Awaited::min_isr, .obstacle = lagging, .min_isr = min_isr};
}

Wait PartitionWaits::unavailable(const PartitionRequest& request) const {
  const std::optional<PartitionView> view = partition(request.topic, request.index);
  if (!view) return {};
  const RecordIndex leader = obstacles_.node_of(view->leader);
  Obstacle obstacle = obstacles_.process(leader);
  if (!obstacle) obstacle = offline_replica(request, leader);
  if (leader == not_recorded || obstacle) return without_leader(request, *view, obstacle);
  if (const Obstacle cut = obstacles_.link(request.client, leader)) {
    if (session(leader) && view->replicas.size() > 1) return without_leader(request, *view, cut);
    return {.awaited = Awaited::link, .obstacle = cut, .server = leader};
  }
  return request.needs_isr ? for_followers(request, *view) : Wait{};
}

Wait PartitionWaits::slowness(const PartitionRequest& request, RecordIndex server) const {
  const auto at = [this](Awaited awaited, RecordIndex node, const Obstacle& obstacle) {
    return Wait{.awaited = awaited, .obstacle = obstacle, .server = node, .is_zookeeper_mode = cluster_.znodes_decide};
  };
  Obstacle obstacle = obstacles_.quota(request.client, server);
  if (!obstacle) obstacle = obstacles_.transfer(request.client, server);
  if (!obstacle) obstacle = obstacles_.machine(server);
  if (obstacle) return at(Awaited::server, server, obstacle);
  const std::optional<PartitionView> view = request.needs_isr ? partition(request.topic, request.index) : std::nullopt;
  for (const NodeId id : view ? view->in_sync : std::vector<NodeId>{}) {
    const RecordIndex node = obstacles_.node_of(id);
    if (node == server || node == not_recorded) continue;
    obstacle = obstacles_.connection(node, server);
    if (!obstacle) obstacle = obstacles_.transfer(node, server);
    if (!obstacle) obstacle = obstacles_.machine(node);
    // The machine of a follower that has all records matters only until its next fetch.
    const bool is_behind = cluster_.inspector == nullptr || log_end(request, node) < log_end(request, server);
    if (!obstacle && is_behind) obstacle = obstacles_.effective_fault(server, node);
    if (obstacle) return at(Awaited::follower, node, obstacle);
  }
  obstacle = obstacles_.effective_fault(request.client, server);
  if (!obstacle) obstacle = obstacles_.machine(request.client);
  if (obstacle) return at(Awaited::server, server, obstacle);
  // A request has the records of all the leader's partitions, and later requests queue behind it.
  for (const RecordIndex node : request.needs_isr ? followers_of(server) : std::set<RecordIndex>{}) {
    obstacle = obstacles_.transfer(node, server);
    if (!obstacle) obstacle = obstacles_.machine(node);
    if (obstacle) return at(Awaited::server, server, obstacle);
  }
  return {};
}

std::set<RecordIndex> PartitionWaits::followers_of(RecordIndex leader) const {
  const auto found = followers_.find(leader);
  return found == followers_.end() ? std::set<RecordIndex>{} : found->second;
}

}  // namespace squall::scenarios
