#include "sim/features/quorum/nodes/controller_monitor.h"

#include <algorithm>
#include <map>

#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "raft/metadata/image_builder.h"

namespace squall::scenarios {
namespace {

std::int64_t registered_epoch(const raft::MetadataImage& image, std::int32_t broker) {
  const raft::BrokerImage* found = image.brokers.get(NodeId{broker});
  return found == nullptr ? -1 : found->epoch;
}

}  // namespace

void ControllerMonitor::decided(const raft::MetadataImage& image, const protocol::AlterPartitionRequest& request,
                                const raft::Records& records) {
  if (records.empty()) return;
  const std::int64_t epoch = registered_epoch(image, request.broker_id);
  check_.expect(request.broker_epoch == epoch, "alter_partition_epoch", {.server = controller_},
                "controller {} accepted AlterPartition from broker {} with broker epoch {}, but that broker has epoch {}",
                controller_, request.broker_id, request.broker_epoch, epoch);
  for (const protocol::MetadataRecord& record : records) {
    if (const auto* change = std::get_if<protocol::PartitionChangeRecord>(&record)) {
      check_isr_change(image, request, {change->topic_id, change->partition_id});
    }
  }
}

void ControllerMonitor::check_response(const raft::MetadataImage& image, const protocol::AlterPartitionResponse& response,
                                       const raft::Records& records) {
  std::map<raft::PartitionKey, const protocol::PartitionChangeRecord*> changes;
  for (const protocol::MetadataRecord& record : records) {
    if (const auto* change = std::get_if<protocol::PartitionChangeRecord>(&record)) {
      changes[{change->topic_id, change->partition_id}] = change;
    }
  }
  for (const auto& topic : response.topics) {
    for (const auto& result : topic.partitions) {
      const raft::PartitionKey key{topic.topic_id, result.partition_index};
      const raft::PartitionImage* before = image.find(key);
      if (result.error_code != 0 || before == nullptr) continue;
      const auto change = changes.find(key);
      const raft::PartitionImage after = change == changes.end() ? *before : raft::changed_by(*before, *change->second);
      check_.expect(LeaderEpoch{result.leader_epoch} == after.leader_epoch && result.partition_epoch == after.partition_epoch,
                    "response_epochs",
                    {.topic = image.find(key.topic)->name, .partition = key.partition, .server = controller_},
                    "controller {} responds with leader epoch {} and partition epoch {} for {}-{}, which has {} and {}",
                    controller_, result.leader_epoch, result.partition_epoch, image.find(key.topic)->name, key.partition,
                    after.leader_epoch, after.partition_epoch);
    }
  }
}

void ControllerMonitor::check_isr_change(const raft::MetadataImage& image, const protocol::AlterPartitionRequest& request,
                                         raft::PartitionKey key) {
  using Request = protocol::AlterPartitionRequest;
  const raft::PartitionImage* partition = image.find(key);
  for (const auto& topic : request.topics) {
    if (topic.topic_id != key.topic || partition == nullptr) continue;
    const auto wanted = std::ranges::find(topic.partitions, key.partition, &Request::PartitionData::partition_index);
    if (wanted == topic.partitions.end()) continue;
    const std::string& name = image.find(key.topic)->name;
    check_.expect(NodeId{request.broker_id} == partition->leader &&
                      LeaderEpoch{wanted->leader_epoch} == partition->leader_epoch &&
                      wanted->partition_epoch == partition->partition_epoch,
                  "stale_isr_change", {.topic = name, .partition = key.partition, .server = controller_},
                  "controller {} let broker {} change the ISR of {}-{} with leader epoch {} and partition epoch {}, but broker "
                  "{} leads it with {} and {}",
                  controller_, request.broker_id, name, key.partition, wanted->leader_epoch, wanted->partition_epoch,
                  partition->leader, partition->leader_epoch, partition->partition_epoch);
    for (const Request::BrokerState& member : wanted->new_isr_with_epochs) {
      if (partition->in_sync_replicas.contains(NodeId{member.broker_id})) continue;
      const std::int64_t epoch = registered_epoch(image, member.broker_id);
      check_.expect(member.broker_epoch == -1 || member.broker_epoch == epoch, "isr_member_epoch",
                    {.topic = name, .partition = key.partition, .server = controller_},
                    "controller {} added broker {} to the ISR of {}-{} with broker epoch {}, but that broker has epoch {}",
                    controller_, member.broker_id, name, key.partition, member.broker_epoch, epoch);
    }
    return;
  }
}

void ControllerMonitor::decided(const raft::MetadataImage& image, const protocol::BrokerHeartbeatRequest& request,
                                const protocol::BrokerHeartbeatResponse& response, Instant now) {
  if (response.error_code != 0) return;
  const NodeId id{request.broker_id};
  const std::int64_t epoch = registered_epoch(image, request.broker_id);
  if (!check_.expect(epoch >= 0 && request.broker_epoch == epoch, "heartbeat_epoch", {.server = controller_},
                     "controller {} accepted a heartbeat from broker {} with broker epoch {}, but that broker has epoch {}",
                     controller_, id, request.broker_epoch, epoch)) {
    return;
  }
  contacted_by(id, now);
  const bool unfences = image.brokers.get(id)->fenced && !response.is_fenced;
  check_.expect(!unfences || (request.current_metadata_offset >= epoch && !request.want_fence && !request.want_shut_down),
                "unfenced_early", {.server = controller_},
                "controller {} unfenced broker {}, which is not ready: it has metadata up to {} and registered at {}",
                controller_, id, request.current_metadata_offset, epoch);
  check_.expect(!response.should_shut_down || !image.index.any(raft::PartitionRole::leads, id), "shutdown_early",
                {.server = controller_}, "controller {} let broker {} shut down before its leaderships had moved", controller_,
                id);
}

void ControllerMonitor::check_offline_directories(const raft::MetadataImage& image,
                                                  const protocol::BrokerHeartbeatRequest& request,
                                                  const protocol::BrokerHeartbeatResponse& response,
                                                  const raft::Records& records) {
  const raft::BrokerImage* broker = image.brokers.get(NodeId{request.broker_id});
  if (response.error_code != 0 || response.is_fenced || request.want_shut_down || broker == nullptr || !broker->is_active())
    return;
  std::vector<Uuid> expected = broker->log_dirs;
  for (const Uuid& directory : request.offline_log_dirs) std::erase(expected, directory);
  if (expected.empty()) return;  // a broker without any directory exits
  const std::vector<Uuid>* online = &broker->log_dirs;
  for (const protocol::MetadataRecord& record : records) {
    const auto* change = std::get_if<protocol::BrokerRegistrationChangeRecord>(&record);
    if (change != nullptr && !change->log_dirs.empty()) online = &change->log_dirs;
  }
  check_.expect(*online == expected, "online_directories", {.server = controller_},
                "controller {} keeps {} log directories of broker {} online, but {} are", controller_, online->size(),
                broker->id, expected.size());
}

void ControllerMonitor::accepted(const raft::MetadataImage& image, NodeId broker, std::int64_t broker_epoch) {
  const std::int64_t epoch = registered_epoch(image, broker.value());
  check_.expect(broker_epoch == epoch, "request_epoch", {.server = controller_},
                "controller {} accepted a request from broker {} with broker epoch {}, but that broker has epoch {}",
                controller_, broker, broker_epoch, epoch);
}

void ControllerMonitor::contacted_by(NodeId broker, Instant now) { sessions_[broker] = {now, std::nullopt}; }

void ControllerMonitor::ran_periodic_task(const raft::MetadataImage& image, const raft::Records& records, Instant now) {
  bool fences = false;
  for (const protocol::MetadataRecord& record : records) {
    const auto* change = std::get_if<protocol::BrokerRegistrationChangeRecord>(&record);
    if (change == nullptr || change->fenced != 1) continue;
    fences = true;
    const NodeId id{change->broker_id};
    const std::optional<Instant> contact = sessions_[id].last_contact;
    // A controller knows that an earlier incarnation of its own node is gone.
    if (id == controller_ && !contact) continue;
    const Duration silence = now - contact.value_or(activated_);
    check_.expect(silence >= session_timeout_, "fenced_early", {.server = controller_},
                  "controller {} fenced broker {} after {} ms of a session of {} ms", controller_, id, to_ms(silence),
                  to_ms(session_timeout_));
  }
  if (fences) return;
  // The controller looks for expired sessions eight times per session, and before any other task that is due.
  for (const auto& [id, broker] : image.brokers) {
    Session& session = sessions_[id];
    const Duration silence = now - session.last_contact.value_or(activated_);
    if (broker.fenced || silence < session_timeout_) continue;
    if (!session.expired_since) session.expired_since = now;
    check_.expect(now - *session.expired_since <= session_timeout_ / 4, "fenced_late", {.server = controller_},
                  "controller {} has not fenced broker {} after {} ms without a heartbeat, with a session of {} ms",
                  controller_, id, to_ms(silence), to_ms(session_timeout_));
  }
}

}  // namespace squall::scenarios
