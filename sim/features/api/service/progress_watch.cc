#include "sim/features/api/service/progress_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/config/config.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/allowances.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {
namespace {

// A decision needs a request and a commit, and the new image may wait for a long poll of the metadata log.
Duration decision_allowance(const QuietPeriods& quiet) {
  return 2 * quiet.allowances().response + std::chrono::milliseconds{500};
}

}  // namespace

void ProgressWatch::event(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  if (event.name == controller_elected || event.name == zab_role_changed) control_changed_ = event.at;
}

void ProgressWatch::sample(bool is_operating, std::span<const DiskBacklog> disks) {
  // A migration has two kinds of controller, and only the first cluster sees the faults fire.
  if (!cluster_.plan.is_cluster() || cluster_.plan.migration || !cluster_.plan.is_first_cluster() || cluster_.faults_ended)
    return;
  const Instant now = cluster_.now();
  const Allowances& allowances = quiet_.allowances();
  for (const ServerNode& server : cluster_.servers)
    faults_.sample(server.node, server.serving && disks[server.node].since(now) <= allowances.response);
  for (const EnsembleNode& server : cluster_.ensemble) faults_.sample(server.node, cluster_.status_of(server).serves);
  if (is_operating || !allowances.has_room) suspended_until_ = now + allowances.settle;
  if (now < suspended_until_ || now > quiet_.disturbed_until()) {
    controller_seen_ = now;
    return followers_.clear();
  }
  const ServerNode* const controller = server_with_id(cluster_.view().active_controller());
  judge_controller(controller);
  const Instant commits_since = controller == nullptr ? end_of_time : can_commit_since(*controller);
  if (controller == nullptr || commits_since > now) return;
  if (const auto image = cluster_.inspect(*controller)->image()) {
    judge_leaders(*controller, *image, commits_since);
    judge_isrs(*controller, *image, commits_since);
  }
}

// ---- what a recovery needs ----

const ServerNode* ProgressWatch::server_with_id(NodeId id) const {
  const auto found = std::ranges::find_if(cluster_.servers, [id](const ServerNode& one) { return one.plan->id == id; });
  return found == cluster_.servers.end() ? nullptr : &*found;
}

std::vector<const ServerNode*> ProgressWatch::candidates() const {
  std::vector<const ServerNode*> servers;
  if (!cluster_.plan.dynamic_voters || cluster_.znodes_decide) {
    for (const ServerNode& server : cluster_.servers) {
      if (cluster_.znodes_decide ? server.is_current_broker() : server.plan->is_controller) servers.push_back(&server);
    }
    return servers;
  }
  // There may be no leader to ask. The voters count as known only if the intact controllers agree on them.
  std::vector<VoterView> voters;
  for (const ServerNode& server : cluster_.servers) {
    if (!server.plan->is_controller || faults_.intact_since(server.node) > cluster_.now()) continue;
    const std::vector<VoterView> before = std::exchange(voters, cluster_.inspect(server)->voters());
    if (!before.empty() && before != voters) return {};
  }
  for (const VoterView& voter : voters) {
    const ServerNode* const server = server_with_id(voter.id);
    if (server == nullptr || (server->serving && !cluster_.is_voter(*server, voters))) return {};  // its disk was replaced
    servers.push_back(server);
  }
  return servers;
}

Instant ProgressWatch::reaches_ensemble_since(NodeIndex node) const {
  Instant since = control_changed_;
  for (const EnsembleNode& server : cluster_.ensemble) {
    since = std::max(since, faults_.intact_since(node, server.node));
    for (const EnsembleNode& peer : cluster_.ensemble) since = std::max(since, faults_.intact_since(server.node, peer.node));
  }
  return since;
}

Instant ProgressWatch::silent_to_ensemble_since(NodeIndex node) const {
  Instant since{};
  for (const EnsembleNode& server : cluster_.ensemble) since = std::max(since, faults_.silent_since(node, server.node));
  return since;
}

Instant ProgressWatch::can_commit_since(const ServerNode& controller) const {
  if (cluster_.znodes_decide) return std::max(suspended_until_, reaches_ensemble_since(controller.node));
  const ServerInspector* const process = cluster_.inspect(controller);
  if (process == nullptr || !process->written_end()) return end_of_time;
  std::vector<Instant> links;
  for (const ServerNode* voter : candidates()) links.push_back(faults_.intact_since(controller.node, voter->node));
  if (links.empty()) return end_of_time;
  std::ranges::sort(links);
  return std::max({suspended_until_, control_changed_, links[links.size() / 2]});
}

Duration ProgressWatch::session_limit() const {
  if (!cluster_.znodes_decide)
    return (longest_setting(cluster_, "broker.session.timeout.ms") * 9 / 8) + decision_allowance(quiet_);
  const EnsembleTimers ensemble = ensemble_timers(cluster_);
  return ensemble.session_longest + (2 * ensemble.tick) + decision_allowance(quiet_);
}

Duration ProgressWatch::election_limit() const {
  if (cluster_.znodes_decide) return session_limit() + decision_allowance(quiet_);
  constexpr std::int64_t rounds = 4;  // votes can split
  const auto setting = [this](std::string_view key) { return longest_setting(cluster_, key); };
  const Duration round = (2 * setting("controller.quorum.election.timeout.ms")) +
                         setting("controller.quorum.election.backoff.max.ms") + setting("controller.quorum.retry.backoff.ms") +
                         quiet_.allowances().response;
  return (2 * setting("controller.quorum.fetch.timeout.ms")) + setting("controller.quorum.request.timeout.ms") +
         (rounds * round);
}

// ---- the bounds ----

// Every candidate must be either intact or silent, because any other one may keep or disrupt the leadership.
void ProgressWatch::judge_controller(const ServerNode* controller) {
  const Instant now = cluster_.now();
  const std::vector<const ServerNode*> all = candidates();
  std::vector<const ServerNode*> intact;
  for (const ServerNode* one : all) {
    const auto peers =
        std::ranges::count_if(all, [&](const ServerNode* peer) { return faults_.intact_since(one->node, peer->node) <= now; });
    if (cluster_.znodes_decide ? reaches_ensemble_since(one->node) <= now : 2 * peers > std::ssize(all)) intact.push_back(one);
  }
  const auto is_intact = [&](const ServerNode* one) { return std::ranges::count(intact, one) > 0; };
  if (intact.empty() || is_intact(controller)) {
    controller_seen_ = now;
    return;
  }
  Instant since = controller_seen_;
  for (const ServerNode* one : all) {
    if (cluster_.znodes_decide) {
      since = std::max(since, is_intact(one) ? reaches_ensemble_since(one->node) : silent_to_ensemble_since(one->node));
      continue;
    }
    for (const ServerNode* peer : intact)
      since = std::max(
          since, is_intact(one) ? faults_.intact_since(one->node, peer->node) : faults_.silent_since(one->node, peer->node));
  }
  if (since > now) return;
  const Duration limit = election_limit();
  Check{checks_, recovers_during_fault_check}.expect(now - since <= limit, "controller_not_replaced", {}, [&] {
    return fmt::format(
        "{} of {} possible controllers have been intact for {}, but none of them is elected; the timeouts explain at most {}",
        intact.size(), all.size(), show_rounded(now - since), show_rounded(limit));
  });
}

void ProgressWatch::judge_leaders(const ServerNode& controller, const raft::MetadataImage& image, Instant commits_since) {
  const Instant now = cluster_.now();
  for (const ServerNode& server : cluster_.servers) {
    if (!server.is_current_broker()) continue;
    const Instant since = std::max(commits_since, cluster_.znodes_decide ? silent_to_ensemble_since(server.node)
                                                                         : faults_.silent_since(server.node, controller.node));
    if (since > now || now - since <= session_limit()) continue;
    const Check check{checks_, recovers_during_fault_check};
    for (const TopicPlan& declared : cluster_.plan.topics) {
      const auto topic = image.find(declared.name);
      for (std::size_t index = 0; topic != nullptr && index < topic->partitions.size(); ++index) {
        const raft::PartitionImage& state = topic->partitions[index];
        if (!state.replicas.contains(server.plan->id)) continue;
        const Subject subject{.topic = declared.name, .partition = static_cast<std::int32_t>(index), .server = server.plan->id};
        check.expect(state.leader != server.plan->id, "leader_not_replaced", subject, [&] {
          return fmt::format("{} has been silent for {}, but still leads {}/{}; its session timeout explains at most {}",
                             server.name, show_rounded(now - since), declared.name, index, show_rounded(session_limit()));
        });
      }
    }
  }
}

void ProgressWatch::judge_isrs(const ServerNode& controller, const raft::MetadataImage& image, Instant commits_since) {
  const Instant now = cluster_.now();
  if (now < next_isr_look_) return;
  const Duration lag = longest_setting(cluster_, "replica.lag.time.max.ms");
  next_isr_look_ = now + lag / 8;
  // After trouble between a leader and the controller, an earlier ISR change may have to time out. An expansion with an unknown
  // outcome is then retried for the lag time.
  const Duration retries = lag + quiet_.allowances().settle +
                           std::max(longest_setting(cluster_, "request.timeout.ms"),
                                    longest_setting(cluster_, "controller.quorum.request.timeout.ms"));
  Followers before = std::exchange(followers_, {});
  for (const TopicPlan& declared : cluster_.plan.topics) {
    const auto topic = image.find(declared.name);
    for (std::size_t index = 0; topic != nullptr && index < topic->partitions.size(); ++index) {
      const raft::PartitionImage& state = topic->partitions[index];
      const ServerNode* const leader = server_with_id(state.leader);
      if (leader == nullptr) continue;
      const Instant troubled_until = std::max(commits_since, faults_.intact_since(leader->node, controller.node));
      if (troubled_until > now) continue;
      const Subject subject{.topic = declared.name, .partition = static_cast<std::int32_t>(index), .server = state.leader};
      for (const ServerNode& server : cluster_.servers) {
        if (!state.in_sync_replicas.contains(server.plan->id) || faults_.intact_since(leader->node, server.node) <= now)
          continue;
        const Followers::key_type key{topic->id, static_cast<std::int32_t>(index), state.partition_epoch, server.node,
                                      cluster_.target.incarnation(server.node)};
        Follower& follower = followers_.emplace(key, before[key]).first->second;
        judge_follower(subject, *leader, server, troubled_until == Instant{} ? troubled_until : troubled_until + retries,
                       follower);
      }
    }
  }
}

// A follower that had every record stays in the ISR until the leader appends, even if it has lost records since.
void ProgressWatch::judge_follower(const Subject& partition, const ServerNode& leader, const ServerNode& server,
                                   Instant able_since, Follower& follower) {
  const Instant now = cluster_.now();
  const auto log_end = [&](const ServerNode& replica) {
    const ServerInspector* const process = cluster_.inspect(replica);
    const auto extent = process == nullptr ? std::nullopt : process->log_extent(partition.topic, partition.partition);
    return extent ? extent->end : no_offset;
  };
  const Offset leader_end = log_end(leader);
  const Offset own_end = log_end(server);
  const Follower last = follower;
  follower.leader_end = leader_end;
  follower.has_log = own_end != no_offset;
  // A follower that has lost its log since the last look may have caught up before that.
  if (last.has_log != follower.has_log || last.leader_end == no_offset || quiet_.had_disk_errors(server.node)) {
    follower.lacked_end = no_offset;
  } else if (own_end >= follower.lacked_end) {
    follower.lacked_end = leader_end > std::max(last.leader_end, own_end) ? leader_end : no_offset;
    follower.behind_since = now;
  }
  if (follower.lacked_end == no_offset || able_since > now) return;
  // As in Kafka, a leader looks for lagging followers twice in each lag time.
  const Duration limit = (longest_setting(cluster_, "replica.lag.time.max.ms") * 3 / 2) + decision_allowance(quiet_);
  const bool is_in_time = now - std::max(follower.behind_since, able_since) <= limit;
  Check{checks_, recovers_during_fault_check}.expect(is_in_time, "isr_not_shrunk", partition, [&] {
    return fmt::format(
        "{} has lacked offset {} of {}/{} for {}, but {} keeps it in the ISR; replica.lag.time.max.ms explains at most {}",
        server.name, follower.lacked_end - 1, partition.topic, partition.partition, show_rounded(now - follower.behind_since),
        leader.name, show_rounded(limit));
  });
}

}  // namespace squall::scenarios
