// TxnOffsetCommit: offsets that take effect if the producer's transaction commits.
#include <utility>

#include "broker/groups/group_service.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/unknown_partitions.h"
#include "broker/participant/transaction_verifier.h"
#include "broker/partition/topic_lookup.h"
#include "core/protocol/internal_topics.h"
#include "core/protocol/messages/txn_offset_commit.h"

namespace squall::broker {
namespace txn_offset_commit_api {
namespace {

using protocol::ErrorCode;
using protocol::OffsetCommitResponse;
using protocol::TxnOffsetCommitRequest;

constexpr std::int16_t first_with_load_in_progress = 2;
constexpr std::int16_t first_with_abortable_errors = 4;
constexpr std::int16_t first_that_adds_the_partition = 5;
constexpr std::int16_t first_with_topic_ids = 6;

struct Subsystems {
  const PartitionLookup& partitions;
  GroupService& groups;
  TransactionVerifier& verifier;
};

TransactionalCommit commit_of(TxnOffsetCommitRequest& request) {
  TransactionalCommit commit;
  commit.group_id = std::move(request.group_id);
  commit.generation_id_or_member_epoch = request.generation_id_or_member_epoch;
  commit.member_id = std::move(request.member_id);
  commit.group_instance_id = std::move(request.group_instance_id);
  commit.producer_id = ProducerId{request.producer_id};
  commit.producer_epoch = ProducerEpoch{request.producer_epoch};
  for (auto& topic : request.topics) {
    auto& offsets = commit.topics.emplace_back();
    offsets.name = std::move(topic.name);
    offsets.topic_id = topic.topic_id;
    for (auto& partition : topic.partitions) {
      offsets.partitions.push_back({.partition_index = partition.partition_index,
                                    .committed_offset = partition.committed_offset,
                                    .committed_leader_epoch = partition.committed_leader_epoch,
                                    .committed_metadata = std::move(partition.committed_metadata)});
    }
  }
  return commit;
}

void reject(const protocol::OffsetCommitRequest::OffsetCommitRequestTopic& topic, ErrorCode error,
            OffsetCommitResponse& response) {
  auto& results = response.topics.emplace_back();
  results.name = topic.name;
  results.topic_id = topic.topic_id;
  for (const auto& partition : topic.partitions) results.partitions.push_back({partition.partition_index, wire(error)});
}

void resolve_topic_ids(const MetadataImage& image, TransactionalCommit& commit, OffsetCommitResponse& response) {
  for (auto& topic : commit.topics) {
    if (const MetadataImage::Topic known = image.find(topic.topic_id)) {
      topic.name = known->name;
    } else {
      reject(topic, ErrorCode::unknown_topic_id, response);
    }
  }
  std::erase_if(commit.topics, [](const auto& topic) { return topic.name.empty(); });
}

TransactionProtocol protocol_of(std::int16_t version) {
  if (version >= first_that_adds_the_partition) return TransactionProtocol::version_2;
  return version >= first_with_abortable_errors ? TransactionProtocol::abortable : TransactionProtocol::original;
}

GroupOutcome verify_and_commit(RequestContext& context, const Subsystems& node, std::string_view transactional_id,
                               const TransactionalCommit& commit) {
  if (commit.group_id.empty()) return std::unexpected(ErrorCode::invalid_group_id);
  const auto index = node.groups.partition_of(commit.group_id);
  const auto shard = index ? node.groups.shard(*index) : nullptr;
  if (shard == nullptr) return std::unexpected(ErrorCode::not_coordinator);
  FoundPartition found = find_partition(node.partitions, TopicNaming::by_name, protocol::offsets_topic_name, {}, *index);
  if (found.error != ErrorCode::none) return std::unexpected(ErrorCode::not_coordinator);
  if (commit.producer_id <= no_producer) return std::unexpected(ErrorCode::invalid_producer_id_mapping);
  if (commit.producer_epoch <= log::no_producer_epoch) return std::unexpected(ErrorCode::invalid_producer_epoch);
  context.slot.park(context.frame.size());
  WriteToVerify write{.partition = std::move(found.partition)};
  node.verifier.verify({transactional_id, commit.producer_id, commit.producer_epoch, protocol_of(context.version)}, {&write, 1},
                       [] {});
  if (write.error != ErrorCode::none) return std::unexpected(write.error);
  const GroupAsker asker{.version = context.version,
                         .client_id = context.client_id,
                         .client_host = context.connection.peer_host,
                         .connection = context.connection.id};
  return shard->commit_in_transaction(asker, commit, write.rules.guard);
}

Disposition respond(RequestContext& context, const OffsetCommitResponse& outcome) {
  protocol::TxnOffsetCommitResponse response;
  for (const auto& topic : outcome.topics) {
    auto& results = response.topics.emplace_back();
    results.name = topic.name;
    results.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      // Clients before 2.1 treat a loading coordinator as fatal (KAFKA-7296).
      const bool is_unknown_to_client = context.version < first_with_load_in_progress &&
                                        partition.error_code == wire(ErrorCode::coordinator_load_in_progress);
      const std::int16_t error = is_unknown_to_client ? wire(ErrorCode::coordinator_not_available) : partition.error_code;
      results.partitions.push_back({.partition_index = partition.partition_index, .error_code = error});
      context.metrics.error(error);
    }
  }
  return context.answer(response);
}

Disposition handle(RequestContext& context, const PartitionLookup& partitions, GroupService& groups,
                   TransactionVerifier& verifier) {
  TxnOffsetCommitRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  TransactionalCommit commit = commit_of(request);
  OffsetCommitResponse response;
  const bool owns_id = may_access(context, request.transactional_id);
  if (!owns_id || !may(context, AclOperation::read, AclResource::group, commit.group_id)) {
    const ErrorCode error = owns_id ? ErrorCode::group_authorization_failed : ErrorCode::transactional_id_authorization_failed;
    for (const auto& topic : commit.topics) reject(topic, error, response);
    return respond(context, response);
  }
  if (context.version >= first_with_topic_ids) resolve_topic_ids(*groups.image(), commit, response);
  reject_unreadable_topics(context, commit, response);
  reject_unknown_partitions(*groups.image(), commit, response);
  if (commit.topics.empty()) return respond(context, response);
  GroupOutcome outcome = verify_and_commit(context, {partitions, groups, verifier}, request.transactional_id, commit);
  OffsetCommitResponse decided;
  if (outcome) {
    decided = std::get<OffsetCommitResponse>(std::move(*outcome));
  } else {
    for (const auto& topic : commit.topics) reject(topic, outcome.error(), decided);
  }
  merge_topic_results(std::move(decided.topics), response);
  return respond(context, response);
}

}  // namespace
}  // namespace txn_offset_commit_api

ApiHandler txn_offset_commit_handler(const PartitionLookup& partitions, GroupService& groups, TransactionVerifier& verifier) {
  return {.key = 28,
          .min = 0,
          .max = 6,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::write, AclResource::transactional_id),
          .handle = bind_handler(&txn_offset_commit_api::handle, partitions, groups, verifier)};
}

}  // namespace squall::broker
