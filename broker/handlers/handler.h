// The handlers of the APIs that a broker serves itself, one file each. Each function binds a handler to the subsystems that it
// uses, and states its versions. broker/api_tables.cc lists them.
#pragma once

#include "broker/handlers/coordinator_kind.h"
#include "broker/network/api_table.h"
#include "core/runtime/loggers.h"

namespace squall::protocol {
class Compressor;
}  // namespace squall::protocol

namespace squall::broker {

class ControlPlane;
struct FetchService;
class GroupService;
class LinkService;
class LocalPartitions;
class MarkerWriter;
class MetadataSource;
class NodeStatus;
class NodeStorage;
class ReplicaMover;
struct PartitionLookup;
class ProducerIds;
class QuorumMember;
class TransactionService;
class TransactionVerifier;

[[nodiscard]] ApiHandler produce_handler(const PartitionLookup& partitions, NodeStatus& status, ControlPlane& control,
                                         TransactionVerifier& verifier);
[[nodiscard]] ApiHandler fetch_handler(FetchService& fetch, NodeStatus& status, ControlPlane& control);
[[nodiscard]] ApiHandler list_offsets_handler(FetchService& fetch);
[[nodiscard]] ApiHandler metadata_handler(const BrokerConfig& config, const NodeIdentity& identity, const NodeStorage& storage,
                                          const LocalPartitions& local, ControlPlane& control,
                                          const CoordinatorKinds& coordinators);
[[nodiscard]] ApiHandler offset_commit_handler(GroupService& groups);
[[nodiscard]] ApiHandler offset_fetch_handler(GroupService& groups);
[[nodiscard]] ApiHandler find_coordinator_handler(const CoordinatorKinds& kinds, const MetadataSource& metadata);
[[nodiscard]] ApiHandler join_group_handler(GroupService& groups);
[[nodiscard]] ApiHandler heartbeat_handler(GroupService& groups);
[[nodiscard]] ApiHandler leave_group_handler(GroupService& groups);
[[nodiscard]] ApiHandler sync_group_handler(GroupService& groups);
[[nodiscard]] ApiHandler describe_groups_handler(GroupService& groups);
[[nodiscard]] ApiHandler list_groups_handler(GroupService& groups);
[[nodiscard]] ApiHandler api_versions_handler(const BrokerConfig& config, const NodeIdentity& identity, ControlPlane& control);
[[nodiscard]] ApiHandler delete_records_handler(const PartitionLookup& partitions, NodeStatus& status);
[[nodiscard]] ApiHandler init_producer_id_handler(ProducerIds& producer_ids, TransactionService& transactions);
[[nodiscard]] ApiHandler add_partitions_to_txn_handler(TransactionService& transactions);
[[nodiscard]] ApiHandler add_offsets_to_txn_handler(TransactionService& transactions, GroupService& groups);
[[nodiscard]] ApiHandler end_txn_handler(TransactionService& transactions);
[[nodiscard]] ApiHandler describe_transactions_handler(TransactionService& transactions);
[[nodiscard]] ApiHandler list_transactions_handler(TransactionService& transactions);
[[nodiscard]] ApiHandler offset_for_leader_epoch_handler(const PartitionLookup& partitions);
[[nodiscard]] ApiHandler write_txn_markers_handler(MarkerWriter& markers);
[[nodiscard]] ApiHandler txn_offset_commit_handler(const PartitionLookup& partitions, GroupService& groups,
                                                   TransactionVerifier& verifier);
[[nodiscard]] ApiHandler describe_acls_handler(const MetadataSource& metadata);
[[nodiscard]] ApiHandler describe_configs_handler(const BrokerConfig& config, const MetadataSource& metadata,
                                                  const LinkService& links, const runtime::Loggers& loggers);
[[nodiscard]] ApiHandler describe_log_dirs_handler(const NodeStorage& storage, const ReplicaMover& mover);
[[nodiscard]] ApiHandler delete_groups_handler(GroupService& groups);
[[nodiscard]] ApiHandler offset_delete_handler(GroupService& groups);
[[nodiscard]] ApiHandler describe_cluster_handler(const BrokerConfig& config, const NodeIdentity& identity,
                                                  const MetadataSource& metadata, const QuorumMember& member);
[[nodiscard]] ApiHandler consumer_group_heartbeat_handler(GroupService& groups);
[[nodiscard]] ApiHandler consumer_group_describe_handler(GroupService& groups);
[[nodiscard]] ApiHandler describe_topic_partitions_handler(const BrokerConfig& config, const MetadataSource& metadata);
[[nodiscard]] ApiHandler alter_replica_log_dirs_handler(const PartitionLookup& partitions, const NodeStorage& storage,
                                                        ReplicaMover& mover);
[[nodiscard]] ApiHandler describe_client_quotas_handler(const MetadataSource& metadata);
[[nodiscard]] ApiHandler describe_producers_handler(const PartitionLookup& partitions);
[[nodiscard]] ApiHandler describe_user_scram_credentials_handler(const MetadataSource& metadata);
[[nodiscard]] ApiHandler list_config_resources_handler(const MetadataSource& metadata);
void add_security_apis(ApiTable& table);
void add_delegation_token_apis(ApiTable& table);

}  // namespace squall::broker
