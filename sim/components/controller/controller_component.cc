#include "sim/components/controller/controller_component.h"

#include "sim/components/controller/controller_driver.h"

namespace squall::components {
namespace controller_search {
namespace {

Parameter epoch_parameter(std::string_view name) { return word(name, {"current", "stale", "future"}, 5); }

std::vector<OperationKind> operation_table() {
  const Parameter broker = number("broker", 0, 11);
  const Parameter broker_epoch = epoch_parameter("broker_epoch");
  const Parameter partition = number("partition", 0, 119);
  const Parameter topic = number("topic", 0, 11);
  const Parameter replicas = number("replicas", 1, 4);
  const Parameter order = number("broker_order", 0, 23);
  const Parameter invalid = word("invalid", {"no", "empty", "duplicate", "unknown_broker"}, 5);
  const Parameter automatic = flag("automatic_placement", 25);
  const Parameter validate = flag("validate_only", 5);
  const Parameter bad_edit = word("invalid_edit", {"no", "after", "before"}, 10);
  const Parameter shutdown = word("previous_shutdown", {"clean", "unclean", "older_epoch"}, 45);
  const Parameter disks = word("directories", {"repaired", "unchanged", "one_replaced"}, 20);
  const Parameter outdated = flag("outdated", 8);
  return {
      {"register",
       4,
       "Register a broker",
       {broker, shutdown, disks, flag("same_incarnation", 35), flag("wrong_cluster", 3), outdated}},
      {"restart_broker",
       8,
       "Stop a broker, register it again and unfence it",
       {broker, shutdown, disks, flag("stay_fenced", 25), outdated}},
      {"heartbeat",
       14,
       "Send a broker's heartbeat",
       {broker, broker_epoch, word("want", {"run", "fence", "shutdown", "both"}, 40), number("metadata_lag", 0, 4, 30)}},
      {"fence", 6, "Fence a partition's leader at its request", {partition}},
      {"controlled_shutdown",
       4,
       "Request a shutdown, let the other brokers send heartbeats, and request it again",
       {broker, number("metadata_lag", 0, 3, 50)}},
      {"unregister", 1, "Unregister a broker", {broker}},
      {"start_brokers", 4, "Register and unfence every broker that is not active", {}},
      {"wait",
       5,
       "Advance the clock, send heartbeats and run the periodic tasks",
       {word("time", {"heartbeat_interval", "almost_session", "session", "election_interval"}),
        number("silent_brokers", 0, 3, 50), order}},
      {"alter_partition",
       14,
       "Propose an ISR change",
       {partition, word("isr", {"add", "remove", "only_leader", "swap", "all"}), number("replica", 0, 5), broker_epoch,
        epoch_parameter("leader_epoch"), epoch_parameter("partition_epoch"), epoch_parameter("replica_epoch"),
        word("invalid", {"no", "empty", "duplicate", "not_replica", "without_leader", "sender", "topic", "partition"}, 8),
        flag("recovering", 8), flag("version_2", 15)}},
      {"catch_up", 5, "Let every leader add its active replicas to the ISR", {}},
      {"elect", 5, "Request a leader election", {partition, word("type", {"preferred", "unclean"}), flag("all", 20)}},
      {"reassign", 8, "Set the target replicas", {partition, replicas, order, invalid, flag("keep_replication_factor", 10)}},
      {"cancel_reassignment", 4, "Cancel a reassignment, one in progress if there is any", {partition}},
      {"set_min_isr",
       3,
       "Set min.insync.replicas; 0 deletes it",
       {word("scope", {"topic", "cluster", "broker"}, 40), topic, number("value", 0, 4), validate, bad_edit}},
      {"set_unclean_election",
       2,
       "Set unclean.leader.election.enable",
       {word("scope", {"topic", "cluster"}, 30), topic, word("value", {"true", "false", "delete"}), validate, bad_edit}},
      {"update_feature",
       1,
       "Change a feature level",
       {word("change", {"enable_elr", "disable_elr", "upgrade_metadata"}, 50), validate}},
      {"change_levels",
       2,
       "Set transaction.version to `level`, or move metadata.version by `level` - 1",
       {word("features", {"transaction", "metadata", "both"}), number("level", 0, 3),
        word("type", {"upgrade", "downgrade", "unsafe_downgrade"}, 35), validate}},
      {"register_controller",
       1,
       "Register or unregister a standby controller",
       {number("controller", 1, 2), flag("outdated", 30), flag("unregister", 25)}},
      {"edit_configs",
       3,
       "Edit consecutive keys of consecutive resources; `action` applies to the first key",
       {word("resource", {"t0", "cluster", "broker", "t1"}), number("resources", 1, 3, 30),
        word("key", {"cleanup_policy", "min_lag", "max_lag"}, 40), number("keys", 1, 3, 30),
        word("action", {"set", "delete", "append", "subtract"}), number("value", 0, 2), validate}},
      {"assign_directory",
       4,
       "Report the log directory of a replica",
       {partition, broker, broker_epoch, number("directory", 1, 2), flag("lost", 15)}},
      {"fail_directory", 2, "Report a failed log directory", {broker, number("directory", 1, 2)}},
      {"create_topic",
       2,
       "Create a topic",
       {topic, number("partitions", 1, 70, 10), replicas, order, automatic, invalid, number("min_isr", 0, 3, 40), validate}},
      {"add_partitions", 1, "Add partitions to a topic", {topic, number("count", 0, 2), order, automatic, invalid, validate}},
      {"delete_topic", 2, "Delete a topic", {topic, flag("by_id", 40), flag("existing", 40)}},
      {"allocate_producer_ids", 1, "Request a block of producer ids", {broker, broker_epoch}},
      {"delay_commits", 3, "Leave the newest decisions uncommitted from now on", {number("decisions", 0, 4)}},
      {"snapshot", 2, "Write and load a snapshot of the committed metadata", {}},
      {"failover",
       4,
       "Elect a controller, which may lack uncommitted records",
       {word("to", {"standby", "same", "restarted", "new_snapshot"}), number("lost_decisions", 0, 4, 50),
        number("lost_records", 0, 4, 50)}},
  };
}

}  // namespace
}  // namespace controller_search

const Component& controller_component() {
  static const Component component{
      "controller",
      "The KRaft controller: broker lifecycle, ISR and ELR changes, elections, reassignments and failover",
      {"settings",
       1,
       "The cluster starts with active brokers and one topic",
       {number("brokers", 3, 5, 60), number("partitions", 1, 3), number("min_isr", 1, 3), number("directories", 1, 2),
        word("metadata_version", {"29", "11", "12", "16", "17", "23", "33"}, 30), flag("without_elr", 20),
        flag("unclean_election", 10), flag("without_leader_rebalance", 25), number("elections_per_pass", 1, 4)}},
      controller_search::operation_table(),
      controller_search::run_operations};
  return component;
}

}  // namespace squall::components
