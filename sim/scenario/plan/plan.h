// A scenario with everything drawn that is drawn before the run: what the cluster is, what each workload does, which faults are
// in it. What is drawn when a fault fires stays a distribution.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/types.h"
#include "sim/scenario/language/scenario.h"
#include "sim/scenario/plan/rate_schedule.h"

namespace squall::scenarios {

inline constexpr std::string_view offsets_topic = "__consumer_offsets";

using DrawnConfig = std::vector<std::pair<std::string, std::string>>;

// The value of `broker.rack` or `client.rack`; empty for rack 0.
[[nodiscard]] std::string rack_name(std::int64_t rack);
// broker-1 may have the id 0.
[[nodiscard]] std::string broker_name(NodeId id);

// A broker, a controller, or both. Brokers have the ids 1, 2, …; controllers that are nodes of their own 101, 102, …
struct ServerPlan {
  NodeId id;
  std::string name;  // of the node, and its host
  bool is_broker = true;
  bool is_controller = true;
  std::int64_t rack = 0;  // from 1; 0: none
  bool added = false;     // an add_broker step starts it
};
inline constexpr std::int32_t first_controller_id = 101;

struct TopicPlan {
  std::string name;
  std::int32_t partitions = 1;
  std::int16_t replication = 1;
  DrawnConfig config;
  std::int64_t preload_bytes = 0;  // as in TopicSpec
  Duration preload_time{};
  Duration age_max{};  // of its records at the heal; set-up adds the age of the existing data

  [[nodiscard]] bool is_preloaded() const { return preload_bytes > 0 || preload_time > Duration{}; }
};

// How the clients of a workload are members of a group.
struct GroupPlan {
  std::string name;
  std::string protocol;  // eager, cooperative, consumer
  std::string assignor;  // empty: the protocol's default
  bool static_members = false;
  bool by_regex = false;
  bool auto_commit = true;
  Duration commit_interval{};
  Duration session_timeout{};  // of the consumer protocol this and the next are the brokers'
  Duration heartbeat_interval{};
  Duration max_poll_interval{};
  Duration metadata_max_age{};
  std::int64_t poll_records = 500;
  std::int64_t poison = 0;  // parts per million of all records
  Value work;               // drawn for each record
  Value stay;               // drawn for each time
  Value away;
  PartitionWork partition_work;
  Duration work_start{};
  Duration rewind_at{};  // 0: never
  // Misbehaviour; probabilities are in parts per million.
  std::int64_t abandon = 0;
  std::int64_t lose_response = 0;
  std::int64_t zombie_commit = 0;
  std::int64_t resubscribe = 0;
  std::int64_t stray_request = 0;
  Value assign_time;

  [[nodiscard]] const Value& work_on(PartitionIndex partition) const;
};

struct TablePlan {
  std::int64_t deletes = 0;  // parts per million, like `abort`
  Value restore_interval;
  Value transaction_size;
  std::int64_t abort = 0;
  Duration transaction_timeout{};

  [[nodiscard]] bool is_transactional() const { return transaction_size.greatest() > 0; }
};

// The settings of a `transactions` workload. Probabilities are in parts per million.
struct TransactionPlan {
  Value size;  // sampled per transaction
  Value work;
  Duration timeout{};
  bool old_protocol = false;
  std::int64_t abort = 0;
  std::int64_t abandon = 0;
  std::int64_t zombie = 0;
  std::int64_t hold = 0;
  std::int64_t readers = 0;
  std::string input;
  GroupPlan group;  // of a pipeline

  [[nodiscard]] bool is_pipeline() const { return !input.empty(); }
};

// The client settings of `WorkloadSpec` that have the same names.
struct ClientPlan {
  ClientProfile profile = ClientProfile::squall;
  Duration retry_backoff{};
  Duration reconnect_backoff{};
  Duration reconnect_backoff_max{};
  Duration connect_timeout{};
  Duration connect_timeout_max{};
  Duration max_idle{};
  bool rebootstraps = true;
  Duration rebootstrap_after{};
  bool reads_committed = false;
  std::int64_t rack = 0;  // sent as client.rack; 0: none
  Duration poll_timeout{};
  Duration metadata_max_age{};
  std::int64_t buffer_size = 0;
  std::int64_t buffer_records = 0;
  std::int64_t send_buffer = 0;
  std::int64_t receive_buffer = 0;
  std::int64_t request_size = 0;
  Duration max_block{};
  std::int64_t retries = 0;
  Duration ack_timeout{};
  Duration sticky_linger{};
  std::int64_t fetch_size = 0;
  Duration fetch_backoff{};
};

struct ProducePlan {
  std::string acks;
  bool idempotence = false;
  std::string compression;
  std::int64_t record_size_max = 0;
  Value record_size;  // drawn for each record
  Value keys;         // likewise
  std::string partition;
  std::int64_t batch_size = 0;
  Duration linger{};
  std::int64_t in_flight = 5;
  std::int64_t first_sequence = 0;
  std::int64_t headers = 0;
  Duration delivery_timeout{};
  Duration retry_backoff_max = std::chrono::seconds{1};
  std::int64_t records = 0;
  std::int64_t fleet = 0;     // the most short-lived clients of each machine at a time; 0: none
  Duration churn_interval{};  // between two new producer ids of one client; 0: none
};

struct ConsumePlan {
  bool from_earliest = true;
  bool reads_preload = false;  // otherwise it has read a topic's existing data before the run
  Duration max_wait{};
  std::int64_t min_bytes = 1;
  std::int64_t max_bytes = 0;
  Value think;
  Value rewind;
};

struct AdminPlan {
  std::vector<AdminOperation> operations;
  std::int64_t topics = 4;
  std::int64_t topic_replication = 3;
};

struct ZnodesPlan {
  std::vector<ZnodeOperation> znode_operations;
  std::int64_t znodes = 8;
  Value data_size;  // drawn for each write
  Duration session_timeout{};
};

// A workload with its settings drawn. Settings of the other kinds keep their defaults.
struct WorkloadPlan : ProducePlan, ConsumePlan, AdminPlan, ZnodesPlan {
  std::size_t index = 0;
  WorkloadKind kind{};
  std::string name;
  std::string topic;
  std::vector<std::string> more_topics;  // of a consumer
  ClientPlan client;
  std::string user;  // empty: the super user
  ConfigEntries quota;
  std::size_t clients = 1;
  std::size_t first_client = 1;  // the number in the name of its first client
  Duration start{};
  std::optional<Duration> stop;
  std::int64_t interval_ns = 0;  // of one client, between two records or operations; 0: as fast as it goes
  Duration request_timeout{};
  bool random_versions = false;
  std::int64_t rack = 0;                 // from 1; 0: none
  std::optional<RateSchedule> schedule;  // if the rate varies; `interval_ns` is then the final interval

  std::optional<GroupPlan> group;
  std::optional<GroupPlan> other_group;  // instead of `group`, with a protocol that a feature adds
  FeatureParts parts;
  std::optional<TablePlan> table;
  TransactionPlan transactions;

  [[nodiscard]] bool uses(std::string_view name_of_topic) const;
  [[nodiscard]] const std::optional<GroupPlan>& any_group() const { return group ? group : other_group; }
  [[nodiscard]] std::vector<std::string> all_topics() const;
  [[nodiscard]] bool is_transactional() const {
    return kind == WorkloadKind::transactions || (table && table->is_transactional());
  }
  // Whether its clients send invalid requests on purpose, and validate the responses themselves.
  [[nodiscard]] bool tests_api() const;
  // The time to a client's next record, after one that was due `elapsed` after the workload's start.
  [[nodiscard]] Duration interval_after(Duration elapsed) const {
    return schedule ? schedule->interval_at(start + elapsed) : Duration{interval_ns};
  }
};

// Counted from the beginning of the workloads.
struct MigrationPlan {
  Duration at{};
  std::optional<Duration> back_at;
};

struct Plan {
  Plan();
  Plan(const Plan&);
  Plan(Plan&&) noexcept;
  Plan& operator=(const Plan&);
  Plan& operator=(Plan&&) noexcept;
  ~Plan();

  std::string cluster_name;         // empty for the first cluster of a run
  std::vector<ServerPlan> servers;  // brokers first; none beside an ensemble alone
  std::int64_t ensemble = 0;        // servers of a ZooKeeper ensemble: `zookeeper-1`, …
  DrawnConfig ensemble_config;      // of all of them
  bool dynamic_voters = false;
  bool emulates_kafka = false;      // `config` then has the settings of broker/config/kafka_behavior.h
  std::int64_t initial_voters = 0;  // how many controllers, the first ones, vote from the beginning
  DrawnConfig config;               // of all servers
  DrawnConfig broker_config;        // of brokers; wins over `config`
  DrawnConfig controller_config;    // of controllers; likewise
  std::int64_t disks = 1;
  std::int64_t log_dir_depth = 0;
  std::optional<std::int64_t> disk_size;
  std::optional<std::int64_t> page_cache;
  std::int64_t heap = 0;                            // 0: not set
  std::optional<std::int16_t> transaction_version;  // empty: the default of `format`
  Duration clock_skew{};
  std::vector<TopicPlan> topics;
  std::vector<WorkloadPlan> workloads;
  std::vector<ApplicationSpec> applications;
  std::optional<LinkSpec> link;
  std::optional<MigrationPlan> migration;
  std::optional<SecuritySpec> security;
  std::optional<StoreSpec> store;
  std::vector<FaultSpec> faults;  // those that are in this run, the swarm's included
  std::size_t added_faults = 0;   // the last of `faults`, which a control command has added
  bool core_first = false;        // a core must work before all is healed
  bool outside_clients = false;   // `squall serve` or applications: the harness does not know all traffic
  std::int64_t scale = 1;         // run.scale

  [[nodiscard]] bool is_first_cluster() const { return cluster_name.empty(); }
  [[nodiscard]] bool is_cluster() const { return servers.size() > 1; }
  [[nodiscard]] bool has_brokers() const { return !servers.empty(); }
  // The node id of the broker that a scenario refers to by `number`.
  [[nodiscard]] NodeId broker_id(std::int32_t number) const;
  [[nodiscard]] std::int64_t broker_count() const;  // at the start
  [[nodiscard]] std::int64_t controller_count() const;
  // The controllers that vote from the beginning.
  [[nodiscard]] std::vector<const ServerPlan*> first_voters() const;
  // A controller that is no broker has one disk, whatever the brokers have.
  [[nodiscard]] std::int64_t disks_of(const ServerPlan& server) const { return server.is_broker ? disks : 1; }
  // What the scenario sets for brokers, or for this topic; nothing if it leaves the default.
  // Operator steps update the settings that checks depend on: see operator/settings_tracker.h.
  [[nodiscard]] std::optional<std::string> broker_value(std::string_view key) const;
  [[nodiscard]] std::optional<std::string> topic_value(std::string_view topic, std::string_view topic_key,
                                                       std::string_view broker_key) const;
  // Whether the scenario turns off this boolean setting of the brokers.
  [[nodiscard]] bool disables(std::string_view key) const;
  // The highest replication factor that the topic is given; at least 2 if an operator step may move it.
  [[nodiscard]] std::int16_t replication_of(std::string_view topic) const;
  // The partition of the offsets topic that has what the group is and has committed.
  [[nodiscard]] std::int32_t offsets_partition_of(std::string_view group) const;
  // Whether there is a `transactions` workload.
  [[nodiscard]] bool has_transactions() const;
  // Likewise, or a transactional table.
  [[nodiscard]] bool uses_transaction_coordinator() const;
  // Whether partition leaders verify transactional writes under the old protocol.
  [[nodiscard]] bool verifies_transactions() const;
  [[nodiscard]] std::int32_t transaction_state_partitions() const;
  [[nodiscard]] std::int32_t transaction_state_partition_of(std::string_view transactional_id) const;

  // Whether the declared topic exists only for outside clients, or for a step of a link. The history then leaves it out.
  [[nodiscard]] bool is_outside_topic(std::string_view topic) const;
  // Whether a table workload uses the topic.
  [[nodiscard]] bool is_table(std::string_view topic) const;
  // Whether the topic has the cleanup policy `compact` at any time.
  [[nodiscard]] bool may_be_compacted(std::string_view topic) const;
  // Whether `produce` workloads write the topic, all with keys, and no link or pipeline needs every record. A topic that has
  // only preloaded records counts too.
  [[nodiscard]] bool has_keyed_producers(std::string_view topic) const;
  // Whether the topic's old records are deleted by themselves, as far as the scenario says.
  [[nodiscard]] bool has_retention(std::string_view topic) const;
  // Whether a workload has a rack, so that a follower may serve it (KIP-392).
  [[nodiscard]] bool may_read_from_followers() const;
  // Whether the topic keeps the timestamps that its producers give.
  [[nodiscard]] bool keeps_create_time(std::string_view topic) const;
};

[[nodiscard]] Plan make_plan(const Scenario& written, std::uint64_t seed);

}  // namespace squall::scenarios
