#include "sim/features/api/service/response_reader.h"

#include <algorithm>

#include "core/protocol/api.h"
#include "core/protocol/messages/add_offsets_to_txn.h"
#include "core/protocol/messages/add_partitions_to_txn.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/assign_replicas_to_dirs.h"
#include "core/protocol/messages/begin_quorum_epoch.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/controlled_shutdown.h"
#include "core/protocol/messages/controller_registration.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_records.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/elect_leaders.h"
#include "core/protocol/messages/end_quorum_epoch.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/fetch_snapshot.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leader_and_isr.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/list_partition_reassignments.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/messages/stop_replica.h"
#include "core/protocol/messages/sync_group.h"
#include "core/protocol/messages/txn_offset_commit.h"
#include "core/protocol/messages/unregister_broker.h"
#include "core/protocol/messages/update_metadata.h"
#include "core/protocol/messages/vote.h"
#include "core/protocol/messages/write_txn_markers.h"
#include "core/protocol/reader.h"
#include "core/protocol/record_batch.h"

namespace squall::scenarios {
namespace {

// Empty for a part that is well formed.
template <class Part>
std::string_view defect_of(const Part& part, [[maybe_unused]] std::int16_t version) {
  // KIP-951: a client takes the hint only if its epoch is newer than the one that it knows.
  if constexpr (requires { part.base_offset; } || requires { part.diverging_epoch; }) {
    if (part.current_leader.leader_id >= 0 && part.current_leader.leader_epoch < 0) return "a leader hint that has no epoch";
  }
  if constexpr (requires { part.base_offset; }) {  // Produce
    if (part.error_code == 0 && part.base_offset < 0) return "neither an error nor an offset";
  } else if constexpr (requires { part.diverging_epoch; }) {  // Fetch
    // Only a follower that has skipped records is sent back without an epoch, to the log start.
    if (part.diverging_epoch.end_offset >= 0 && part.diverging_epoch.epoch < 0 &&
        part.diverging_epoch.end_offset != part.log_start_offset)
      return "a diverging offset that has no epoch";
    if (part.last_stable_offset > part.high_watermark) return "a last stable offset above the high watermark";
  } else if constexpr (requires { part.isr_nodes; }) {  // Metadata
    constexpr std::int16_t first_with_epochs = 7;
    if (part.leader_id >= 0 && part.leader_epoch < 0 && version >= first_with_epochs) return "a leader that has no epoch";
    if (part.leader_id >= 0 && std::ranges::count(part.isr_nodes, part.leader_id) != 1)
      return "a leader that is not in its ISR";
  } else if constexpr (requires { part.end_offset; }) {  // OffsetForLeaderEpoch
    if (part.end_offset >= 0 && part.leader_epoch < 0) return "an end offset that has no epoch";
  }
  return {};
}

// Kafka's schemas use only a few names for topics, partitions and the lists that hold error codes.
template <class Part>
void collect_errors(const Part& part, ResponseSummary& summary, std::string_view topic = {}, Uuid topic_id = {}) {
  std::int32_t index = -1;
  if constexpr (requires { topic = part.name; }) topic = part.name;
  if constexpr (requires { part.name.has_value(); }) topic = part.name ? std::string_view{*part.name} : topic;
  if constexpr (requires { part.topic; }) topic = part.topic;
  if constexpr (requires { part.topic_name; }) topic = part.topic_name;
  if constexpr (requires { part.topic_id; }) topic_id = part.topic_id;
  if constexpr (requires { part.index; }) index = part.index;
  if constexpr (requires { part.partition; }) index = part.partition;
  if constexpr (requires { part.partition_index; }) index = part.partition_index;
  if constexpr (requires { part.error_code; }) {
    if (part.error_code != 0)
      summary.errors.push_back({static_cast<protocol::ErrorCode>(part.error_code), std::string{topic}, topic_id, index});
  }
  if (const std::string_view defect = defect_of(part, summary.version); !defect.empty()) {
    summary.defect = defect;
    summary.defective = {{}, std::string{topic}, topic_id, index};
  }
  [[maybe_unused]] const auto visit = [&](const auto& list) {
    for (const auto& item : list) collect_errors(item, summary, topic, topic_id);
  };
  if constexpr (requires { part.topics; }) visit(part.topics);
  if constexpr (requires { part.responses; }) visit(part.responses);
  if constexpr (requires { part.results; }) visit(part.results);
  if constexpr (requires { part.directories; }) visit(part.directories);
  if constexpr (requires { part.partitions; }) visit(part.partitions);
  if constexpr (requires { part.partition_responses; }) visit(part.partition_responses);
  if constexpr (requires { part.partition_errors; }) visit(part.partition_errors);
  if constexpr (requires { part.replica_election_results; }) visit(part.replica_election_results);
  if constexpr (requires { part.partition_result; }) visit(part.partition_result);
  if constexpr (requires { part.coordinators; }) visit(part.coordinators);
  if constexpr (requires { part.groups; }) visit(part.groups);
  if constexpr (requires { part.members; }) visit(part.members);
  if constexpr (requires { part.markers; }) visit(part.markers);
  if constexpr (requires { part.results_by_transaction; }) visit(part.results_by_transaction);
  if constexpr (requires { part.results_by_topic_v3_and_below; }) visit(part.results_by_topic_v3_and_below);
  if constexpr (requires { part.topic_results; }) visit(part.topic_results);
  if constexpr (requires { part.results_by_partition; }) visit(part.results_by_partition);
  if constexpr (requires { part.partition_error_code; }) {
    if (part.partition_error_code != 0)
      summary.errors.push_back(
          {static_cast<protocol::ErrorCode>(part.partition_error_code), std::string{topic}, topic_id, index});
  }
}

template <class Response>
void collect_details(const Response&, ResponseSummary&) {}

void collect_details(const protocol::FetchResponse& response, ResponseSummary& summary) {
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) {
      protocol::BatchCursor cursor{partition.records.bytes};
      if (protocol::RecordBatchView batch; cursor.next(batch)) {
        summary.records.push_back({topic.topic_id, partition.partition_index, batch.next_offset().value() - 1});
      }
    }
  }
}

void collect_details(const protocol::InitProducerIdResponse& response, ResponseSummary& summary) {
  summary.first_producer_id = response.producer_id;
  summary.producer_ids = response.error_code == 0 ? 1 : 0;
}

void collect_details(const protocol::AllocateProducerIdsResponse& response, ResponseSummary& summary) {
  summary.first_producer_id = response.producer_id_start;
  summary.producer_ids = response.error_code == 0 ? response.producer_id_len : 0;
}

template <class Response>
const ResponseSummary* summarise(const Exchange& exchange, Response& response, ResponseSummary& summary) {
  summary.version = exchange.version;
  summary.errors.clear();
  summary.records.clear();
  if (!summary.defect.empty()) summary.defective = {};
  summary.producer_ids = 0;
  protocol::Reader reader{exchange.response};
  if (protocol::response_header_version(exchange.api, exchange.version) > 0) reader.skip_tagged_fields();
  summary.defect = decode(reader, exchange.version, response).has_value() ? "" : "bytes that cannot be decoded";
  if (!summary.defect.empty()) return &summary;
  collect_errors(response, summary);
  collect_details(response, summary);
  return &summary;
}

template <class Response>
const ResponseSummary* summarise_as(const Exchange& exchange, ResponseSummary& summary) {
  Response response;
  return summarise(exchange, response, summary);
}

}  // namespace

struct ResponseReader::Reused {
  protocol::ProduceResponse produce;
  protocol::FetchResponse fetch;
};

ResponseReader::ResponseReader() : reused_{std::make_unique<Reused>()} {}
ResponseReader::~ResponseReader() = default;

const ResponseSummary* ResponseReader::read(const Exchange& exchange) {
  using namespace protocol;
  if (exchange.response.empty()) return nullptr;
  switch (exchange.api) {
    case ApiKey::produce: return summarise(exchange, reused_->produce, summary_);
    case ApiKey::fetch: return summarise(exchange, reused_->fetch, summary_);
    case ApiKey::list_offsets: return summarise_as<ListOffsetsResponse>(exchange, summary_);
    case ApiKey::metadata: return summarise_as<MetadataResponse>(exchange, summary_);
    case ApiKey::leader_and_isr: return summarise_as<LeaderAndIsrResponse>(exchange, summary_);
    case ApiKey::stop_replica: return summarise_as<StopReplicaResponse>(exchange, summary_);
    case ApiKey::update_metadata: return summarise_as<UpdateMetadataResponse>(exchange, summary_);
    case ApiKey::controlled_shutdown: return summarise_as<ControlledShutdownResponse>(exchange, summary_);
    case ApiKey::create_topics: return summarise_as<CreateTopicsResponse>(exchange, summary_);
    case ApiKey::delete_topics: return summarise_as<DeleteTopicsResponse>(exchange, summary_);
    case ApiKey::delete_records: return summarise_as<DeleteRecordsResponse>(exchange, summary_);
    case ApiKey::init_producer_id: return summarise_as<InitProducerIdResponse>(exchange, summary_);
    case ApiKey::offset_for_leader_epoch: return summarise_as<OffsetForLeaderEpochResponse>(exchange, summary_);
    case ApiKey::describe_configs: return summarise_as<DescribeConfigsResponse>(exchange, summary_);
    case ApiKey::create_partitions: return summarise_as<CreatePartitionsResponse>(exchange, summary_);
    case ApiKey::elect_leaders: return summarise_as<ElectLeadersResponse>(exchange, summary_);
    case ApiKey::incremental_alter_configs: return summarise_as<IncrementalAlterConfigsResponse>(exchange, summary_);
    case ApiKey::alter_partition_reassignments: return summarise_as<AlterPartitionReassignmentsResponse>(exchange, summary_);
    case ApiKey::list_partition_reassignments: return summarise_as<ListPartitionReassignmentsResponse>(exchange, summary_);
    case ApiKey::vote: return summarise_as<VoteResponse>(exchange, summary_);
    case ApiKey::begin_quorum_epoch: return summarise_as<BeginQuorumEpochResponse>(exchange, summary_);
    case ApiKey::end_quorum_epoch: return summarise_as<EndQuorumEpochResponse>(exchange, summary_);
    case ApiKey::alter_partition: return summarise_as<AlterPartitionResponse>(exchange, summary_);
    case ApiKey::fetch_snapshot: return summarise_as<FetchSnapshotResponse>(exchange, summary_);
    case ApiKey::broker_registration: return summarise_as<BrokerRegistrationResponse>(exchange, summary_);
    case ApiKey::broker_heartbeat: return summarise_as<BrokerHeartbeatResponse>(exchange, summary_);
    case ApiKey::unregister_broker: return summarise_as<UnregisterBrokerResponse>(exchange, summary_);
    case ApiKey::allocate_producer_ids: return summarise_as<AllocateProducerIdsResponse>(exchange, summary_);
    case ApiKey::controller_registration: return summarise_as<ControllerRegistrationResponse>(exchange, summary_);
    case ApiKey::assign_replicas_to_dirs: return summarise_as<AssignReplicasToDirsResponse>(exchange, summary_);
    default: return nullptr;
  }
}

const ResponseSummary* ResponseReader::read_of_coordinator(const Exchange& exchange) {
  using namespace protocol;
  if (exchange.response.empty()) return nullptr;
  switch (exchange.api) {
    case ApiKey::find_coordinator: return summarise_as<FindCoordinatorResponse>(exchange, summary_);
    case ApiKey::join_group: return summarise_as<JoinGroupResponse>(exchange, summary_);
    case ApiKey::sync_group: return summarise_as<SyncGroupResponse>(exchange, summary_);
    case ApiKey::heartbeat: return summarise_as<HeartbeatResponse>(exchange, summary_);
    case ApiKey::leave_group: return summarise_as<LeaveGroupResponse>(exchange, summary_);
    case ApiKey::consumer_group_heartbeat: return summarise_as<ConsumerGroupHeartbeatResponse>(exchange, summary_);
    case ApiKey::offset_commit: return summarise_as<OffsetCommitResponse>(exchange, summary_);
    case ApiKey::offset_fetch: return summarise_as<OffsetFetchResponse>(exchange, summary_);
    case ApiKey::add_partitions_to_txn: return summarise_as<AddPartitionsToTxnResponse>(exchange, summary_);
    case ApiKey::add_offsets_to_txn: return summarise_as<AddOffsetsToTxnResponse>(exchange, summary_);
    case ApiKey::end_txn: return summarise_as<EndTxnResponse>(exchange, summary_);
    case ApiKey::txn_offset_commit: return summarise_as<TxnOffsetCommitResponse>(exchange, summary_);
    case ApiKey::write_txn_markers: return summarise_as<WriteTxnMarkersResponse>(exchange, summary_);
    default: return nullptr;
  }
}

}  // namespace squall::scenarios
