#include "sim/features/quorum/nodes/log_comparison_monitor.h"

#include "core/protocol/messages/broker_heartbeat.h"
#include "raft/metadata/unclean_recovery.h"
#include "sim/verdict/check_list.h"

namespace squall::scenarios {

void LogComparisonMonitor::reported(const raft::MetadataImage& image, const protocol::BrokerHeartbeatRequest& heartbeat,
                                    LeaderEpoch quorum_epoch) {
  for (const auto& log : heartbeat.replica_logs) {
    const raft::PartitionKey key{log.topic_id, log.partition_index};
    const raft::PartitionImage* const partition = image.find(key);
    const auto wait = waits_.find(key);
    if (wait == waits_.end() || partition == nullptr || partition->leader_epoch != LeaderEpoch{log.leader_epoch}) continue;
    Contact& contact = wait->second.contacts[NodeId{heartbeat.broker_id}];
    if (quorum_epoch >= contact.quorum_epoch) contact = {quorum_epoch, heartbeat.broker_epoch, log.is_damaged};
  }
}

void LogComparisonMonitor::committed(raft::PartitionKey key, const PartitionTransition& change,
                                     const raft::MetadataImage& before, const raft::MetadataImage& after,
                                     LeaderEpoch quorum_epoch, bool may_be_unclean) {
  if (change.after.leader == no_node) {
    if (change.after.leader_epoch != change.before.leader_epoch) waits_.erase(key);
    if (raft::awaits_log_comparison(after, change.after)) waits_.try_emplace(key, Wait{check_.list().now(), {}});
    return;
  }
  auto wait = waits_.extract(key);
  if (wait.empty() || !raft::awaits_log_comparison(before, change.before) || change.before.replicas != change.after.replicas)
    return;
  std::erase_if(wait.mapped().contacts, [&](const auto& one) {
    const raft::BrokerImage* const broker = after.brokers.get(one.first);
    return broker == nullptr || broker->epoch != one.second.broker_epoch || one.second.quorum_epoch != quorum_epoch;
  });
  check_election(key, change, after, wait.mapped(), may_be_unclean);
}

void LogComparisonMonitor::check_election(raft::PartitionKey key, const PartitionTransition& change,
                                          const raft::MetadataImage& image, const Wait& wait, bool may_be_unclean) const {
  const NodeId leader = change.after.leader;
  const NodeId last_leader = raft::last_leader_of(change.before);
  const auto own = wait.contacts.find(leader);
  // A damaged last leader repairs its log from its peers. An operator may elect it while it is offline.
  const bool is_damaged =
      (own != wait.contacts.end() && own->second.is_damaged) || !can_host_leader(image, change.after, leader);
  if (leader == last_leader && is_damaged) return;
  const Duration waited = check_.list().now() - wait.since;
  for (const NodeId replica : change.after.replicas) {
    const raft::BrokerImage* const broker = image.brokers.get(replica);
    const auto contact = wait.contacts.find(replica);
    if (contact == wait.contacts.end()) {
      const bool cannot_report = broker == nullptr || (broker->is_active() && !can_host_leader(image, change.after, replica));
      // The controller's clock may be fast. Only its own election ends the wait for the last leader.
      const bool is_given_up = (cannot_report || waited >= timeout * 3 / 4) && (replica != last_leader || replica == leader);
      check_.expect(may_be_unclean || is_given_up, "replica_not_awaited", change.subject(),
                    "broker {} was elected for {}-{} after {} ms, without a comparison with the log of broker {}", leader,
                    change.topic, change.index, to_ms(waited), replica);
    } else if (own != wait.contacts.end() && !contact->second.is_damaged && can_host_leader(image, change.after, replica)) {
      check_.expect(!has_lost_records || !has_lost_records(key, leader, replica), "complete_replica_ignored", change.subject(),
                    "broker {} was elected for {}-{} without some committed records, but broker {} has them all and could lead",
                    leader, change.topic, change.index, replica);
    }
  }
}

}  // namespace squall::scenarios
