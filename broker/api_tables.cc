// Which APIs each listener serves, and which subsystems each handler gets.
#include "broker/broker_node.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/broker_loggers.h"
#include "broker/handlers/controller/mutation_quota.h"
#include "broker/handlers/forwarding.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/reassignment_check.h"
#include "broker/handlers/tls_updates.h"
#include "broker/zk_mode/control_handlers.h"

namespace squall::broker {

void BrokerNode::add_broker_apis() {
  ApiTable& table = broker_apis_;
  coordinator_kinds_ = {group_coordinator_kind(coordinators_.groups), transaction_coordinator_kind(coordinators_.transactions)};
  table.add(produce_handler(lookup_, status_, *control_, coordinators_.verifier));
  table.add(fetch_handler(fetch_, status_, *control_));
  table.add(list_offsets_handler(fetch_));
  table.add(metadata_handler(config_, identity_, storage_, partitions_, *control_, coordinator_kinds_));
  table.add(offset_commit_handler(coordinators_.groups));
  table.add(offset_fetch_handler(coordinators_.groups));
  table.add(find_coordinator_handler(coordinator_kinds_, *control_));
  table.add(join_group_handler(coordinators_.groups));
  table.add(heartbeat_handler(coordinators_.groups));
  table.add(leave_group_handler(coordinators_.groups));
  table.add(sync_group_handler(coordinators_.groups));
  table.add(describe_groups_handler(coordinators_.groups));
  table.add(list_groups_handler(coordinators_.groups));
  table.add(delete_records_handler(lookup_, status_));
  table.add(init_producer_id_handler(coordinators_.producer_ids, coordinators_.transactions));
  table.add(add_partitions_to_txn_handler(coordinators_.transactions));
  table.add(add_offsets_to_txn_handler(coordinators_.transactions, coordinators_.groups));
  table.add(end_txn_handler(coordinators_.transactions));
  table.add(describe_transactions_handler(coordinators_.transactions));
  table.add(list_transactions_handler(coordinators_.transactions));
  table.add(offset_for_leader_epoch_handler(lookup_));
  table.add(write_txn_markers_handler(coordinators_.markers));
  table.add(txn_offset_commit_handler(lookup_, coordinators_.groups, coordinators_.verifier));
  table.add(describe_log_dirs_handler(storage_, replication_.mover()));
  table.add(alter_replica_log_dirs_handler(lookup_, storage_, replication_.mover()));
  table.add(describe_producers_handler(lookup_));
  table.add(list_config_resources_handler(*control_));
  table.add(delete_groups_handler(coordinators_.groups));
  table.add(offset_delete_handler(coordinators_.groups));
  table.add(consumer_group_heartbeat_handler(coordinators_.groups));
  table.add(consumer_group_describe_handler(coordinators_.groups));
  table.add(describe_topic_partitions_handler(config_, *control_));
  if (zookeeper_ == nullptr) table.add(describe_client_quotas_handler(*control_));
  if (zookeeper_ == nullptr) shares_.add_apis(table, coordinator_kinds_);
}

void BrokerNode::enforce_quotas() {
  if (zookeeper_ != nullptr) return;
  broker_apis_.intercept([this](RequestContext& context, const ApiHandler& handler) {
    return quotas_.serve_client(*control_->image(), context, handler);
  });
  for (ApiTable* table : {&controller_apis_, &forwardable_apis_}) {
    table->intercept([this](RequestContext& context, const ApiHandler& handler) {
      if (!mutates_partitions(handler.key) || !control_->is_active_controller()) return handler.handle(context);
      return quotas_.serve_admin(*control_->decision_image(), context, handler);
    });
  }
}

void BrokerNode::build_api_tables() {
  auto* const provider = dynamic_cast<runtime::LoggersProvider*>(&world_);
  runtime::Loggers& loggers = provider != nullptr ? provider->loggers() : simulated_loggers_;
  const auto with_local_settings = [&](ApiHandler handler) {
    return with_logger_updates(with_tls_update_check(std::move(handler), config_, *control_, tls_), config_.node_id, loggers);
  };
  add_broker_apis();

  add_raft_apis(controller_apis_, config_, identity_, member_);
  add_node_decisions(controller_apis_, config_, *control_);
  controller_apis_.add(envelope_handler(forwarded_));

  for (ApiTable* table : {&broker_apis_, &controller_apis_}) {
    table->add(api_versions_handler(config_, identity_, *control_));
    add_security_apis(*table);
    table->add(describe_acls_handler(*control_));
    table->add(describe_configs_handler(config_, *control_, links_, loggers));
    if (zookeeper_ == nullptr) table->add(describe_user_scram_credentials_handler(*control_));
    table->add(describe_cluster_handler(config_, identity_, *control_, member_));
  }

  // Clients send these to any broker, which forwards them to the controller.
  add_client_decisions(forwardable_apis_, config_, *control_);
  add_voter_changes(forwardable_apis_, config_, identity_, member_);
  forwardable_apis_.add(describe_quorum_handler(member_));
  for (const ApiHandler& handler : forwardable_apis_.handlers()) {
    controller_apis_.add(with_local_settings(handler));
    const bool changes_acls =
        handler.key == protocol::CreateAclsRequest::api_key || handler.key == protocol::DeleteAclsRequest::api_key;
    if (changes_acls && authorizer_ == nullptr) {
      broker_apis_.add(handler);  // responds with SECURITY_DISABLED
      continue;
    }
    if (zookeeper_ != nullptr && !is_decided_in_zookeeper_mode(handler.key)) continue;
    ApiHandler forwarder = handler;
    forwarder.access = Access::forwarded();
    // A copy of `handler`, because `enforce_access` rebuilds its table.
    forwarder.handle = [this, handler](RequestContext& context) {
      return forward_to_controller(context, config_, *control_, handler);
    };
    broker_apis_.add(with_local_settings(with_reassignment_check(std::move(forwarder), config_, *control_)));
  }
  // Kafka's brokers forward these, but Squall's need not.
  for (ApiTable* table : {&broker_apis_, &controller_apis_, &forwardable_apis_}) add_delegation_token_apis(*table);

  for (const ApiTable* table : {&broker_apis_, &controller_apis_}) {
    for (const ApiHandler& handler : table->handlers()) metrics_.add_api(world_.metrics(), handler.key);
  }
  // Added last: the requests of a ZooKeeper-mode controller are counted as api="other".
  if (zookeeper_ != nullptr) add_control_apis(broker_apis_, *zookeeper_);
  if (authorizer_ != nullptr) {
    for (ApiTable* table : {&broker_apis_, &controller_apis_, &forwardable_apis_}) enforce_access(*table, *authorizer_);
  }
  enforce_quotas();
}

}  // namespace squall::broker
