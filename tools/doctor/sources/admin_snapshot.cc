#include "tools/doctor/sources/admin_snapshot.h"

#include <fmt/format.h>

#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/describe_log_dirs.h"
#include "core/protocol/messages/describe_producers.h"
#include "core/protocol/messages/describe_quorum.h"
#include "core/protocol/messages/describe_transactions.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/list_partition_reassignments.h"
#include "core/protocol/messages/list_transactions.h"
#include "core/protocol/messages/metadata.h"
#include "core/runtime/condition.h"
#include "core/runtime/task.h"
#include "tools/doctor/sources/admin_session.h"

namespace squall::doctor {
namespace {

constexpr std::int8_t topic_config_resource = 2;
constexpr std::int8_t broker_config_resource = 4;

std::vector<NodeId> as_node_ids(const std::vector<std::int32_t>& ids) { return {ids.begin(), ids.end()}; }

PartitionSnapshot* find_partition_snapshot(AdminSnapshot& snapshot, const std::string& topic, std::int32_t index) {
  const auto found = snapshot.partitions.find({topic, index});
  return found == snapshot.partitions.end() ? nullptr : &found->second;
}

// Returns the request's entry for a topic. Partitions must be added in the order of their topics.
template <class Topic>
Topic& request_topic(std::vector<Topic>& topics, const std::string& name) {
  if (topics.empty() || topics.back().name != name) topics.emplace_back().name = name;
  return topics.back();
}

std::optional<AdminSnapshot> read_cluster_metadata(AdminSession& session) {
  protocol::MetadataRequest request;
  request.topics.reset();  // all topics
  // Versions before 4 cannot carry the flag.
  request.allow_auto_topic_creation = session.version<protocol::MetadataRequest>() < 4;
  const auto response = session.call(request, "metadata");
  if (!response || !session.succeeded(response->error_code, "metadata")) return std::nullopt;
  AdminSnapshot snapshot;
  snapshot.cluster_id = response->cluster_id.value_or("");
  // In KRaft mode, Metadata names a random broker as the controller.
  if (session.version<protocol::DescribeQuorumRequest>() < 0 && response->controller_id >= 0) {
    snapshot.active_controller = NodeId{response->controller_id};
  }
  for (const auto& broker : response->brokers) {
    BrokerSnapshot& added = snapshot.brokers[NodeId{broker.node_id}];
    added.endpoint = {.host = broker.host, .port = static_cast<std::uint16_t>(broker.port)};
    added.rack = broker.rack.value_or("");
  }
  for (const auto& topic : response->topics) {
    if (!topic.name || !session.succeeded(topic.error_code, "some topics")) continue;
    for (const auto& partition : topic.partitions) {
      PartitionInfo& info = snapshot.partitions[{*topic.name, partition.partition_index}].info;
      if (partition.leader_id >= 0) info.leader = NodeId{partition.leader_id};
      info.replicas = as_node_ids(partition.replica_nodes);
      info.isr = as_node_ids(partition.isr_nodes);
    }
  }
  return snapshot;
}

void read_quorum_state(AdminSession& session, AdminSnapshot& snapshot) {
  if (session.version<protocol::DescribeQuorumRequest>() < 0) return;  // ZooKeeper mode
  protocol::DescribeQuorumRequest request;
  request.topics.push_back({.topic_name = "__cluster_metadata", .partitions = {{.partition_index = 0}}});
  const auto response = session.call(request, "the quorum");
  if (!response || !session.succeeded(response->error_code, "the quorum")) return;
  if (response->topics.empty() || response->topics.front().partitions.empty()) return;
  const auto& state = response->topics.front().partitions.front();
  if (!session.succeeded(state.error_code, "the quorum")) return;
  snapshot.active_controller = NodeId{state.leader_id};
  QuorumSnapshot quorum{.epoch = state.leader_epoch, .high_watermark = state.high_watermark, .replicas = {}};
  // The leader reports its current time as its own last fetch, so ages do not depend on the doctor's clock.
  const auto leader =
      std::ranges::find(state.current_voters, state.leader_id, [](const auto& voter) { return voter.replica_id; });
  if (leader == state.current_voters.end()) return;
  for (const auto* replicas : {&state.observers, &state.current_voters}) {
    for (const auto& replica : *replicas) {
      QuorumSnapshot::Replica& added = quorum.replicas[NodeId{replica.replica_id}];
      added.is_voter = replicas == &state.current_voters;
      if (leader->log_end_offset >= 0 && leader->log_end_offset > replica.log_end_offset) {
        added.lag_records = leader->log_end_offset - std::max<std::int64_t>(replica.log_end_offset, 0);
      }
      if (replica.last_fetch_timestamp >= 0 && leader->last_fetch_timestamp >= replica.last_fetch_timestamp) {
        added.last_fetch_age_seconds = Window{replica.last_fetch_timestamp, leader->last_fetch_timestamp}.seconds();
      }
    }
  }
  snapshot.quorum = std::move(quorum);
}

void read_ongoing_reassignments(AdminSession& session, Duration timeout, AdminSnapshot& snapshot) {
  protocol::ListPartitionReassignmentsRequest request;
  request.timeout_ms = static_cast<std::int32_t>(to_ms(timeout));
  const auto response = session.call(request, "reassignments");
  if (!response || !session.succeeded(response->error_code, "reassignments")) return;
  for (const auto& topic : response->topics) {
    for (const auto& moving : topic.partitions) {
      PartitionSnapshot* partition = find_partition_snapshot(snapshot, topic.name, moving.partition_index);
      if (partition != nullptr) partition->info.adding = as_node_ids(moving.adding_replicas);
    }
  }
}

// Reads the broker's own settings, and those of the topics that are assigned to it in `topics`.
void read_described_settings(AdminSession& session, NodeId broker, const std::map<std::string, NodeId>& topics,
                             AdminSnapshot& snapshot) {
  protocol::DescribeConfigsRequest request;
  const auto add = [&request](std::int8_t type, const std::string& name) {
    request.resources.push_back({.resource_type = type, .resource_name = name, .configuration_keys = std::nullopt});
  };
  add(broker_config_resource, std::to_string(broker.value()));
  for (const auto& [topic, reader] : topics) {
    if (reader == broker) add(topic_config_resource, topic);
  }
  const auto response = session.call(request, "settings");
  if (!response) return;
  for (const auto& result : response->results) {
    if (!session.succeeded(result.error_code, "settings")) continue;
    Settings& settings = result.resource_type == broker_config_resource ? snapshot.brokers.at(broker).settings
                                                                        : snapshot.topic_settings[result.resource_name];
    for (const auto& config : result.configs) {
      if (config.value && !config.is_sensitive) settings[config.name] = *config.value;
    }
  }
}

void read_log_directories(AdminSession& session, NodeId broker, AdminSnapshot& snapshot) {
  const auto response = session.call(protocol::DescribeLogDirsRequest{.topics = std::nullopt}, "log directories");
  if (!response || !session.succeeded(response->error_code, "log directories")) return;
  for (const auto& directory : response->results) {
    const bool is_offline = directory.error_code == protocol::to_wire(protocol::ErrorCode::kafka_storage_error);
    if (!is_offline && !session.succeeded(directory.error_code, "log directories")) continue;
    snapshot.brokers.at(broker).disks[directory.log_dir] = {is_offline, directory.total_bytes, directory.usable_bytes};
    for (const auto& topic : directory.topics) {
      for (const auto& replica : topic.partitions) {
        PartitionSnapshot* partition = find_partition_snapshot(snapshot, topic.name, replica.partition_index);
        if (partition != nullptr && !replica.is_future_key) partition->replica_bytes[broker] = replica.partition_size;
      }
    }
  }
}

void read_partition_offsets(AdminSession& session, NodeId broker, std::optional<std::int64_t> PartitionSnapshot::* offset,
                            AdminSnapshot& snapshot) {
  constexpr std::int64_t latest = -1;
  constexpr std::int64_t earliest = -2;
  protocol::ListOffsetsRequest request;
  request.replica_id = -1;
  request.isolation_level = offset == &PartitionSnapshot::last_stable_offset ? 1 : 0;
  const std::int64_t timestamp = offset == &PartitionSnapshot::log_start_offset ? earliest : latest;
  for (const auto& [key, partition] : snapshot.partitions) {
    if (partition.info.leader != broker) continue;
    request_topic(request.topics, key.first)
        .partitions.push_back({.partition_index = key.second, .current_leader_epoch = -1, .timestamp = timestamp});
  }
  if (request.topics.empty()) return;
  const auto response = session.call(request, "partition offsets");
  if (!response) return;
  for (const auto& topic : response->topics) {
    for (const auto& result : topic.partitions) {
      PartitionSnapshot* partition = find_partition_snapshot(snapshot, topic.name, result.partition_index);
      if (partition == nullptr || !session.succeeded(result.error_code, "partition offsets")) continue;
      if (result.offset >= 0) partition->*offset = result.offset;
    }
  }
}

// Only a partition whose last stable offset trails its high watermark can have an open transaction.
void read_transactional_producers(AdminSession& session, NodeId broker, AdminSnapshot& snapshot) {
  protocol::DescribeProducersRequest request;
  for (const auto& [key, partition] : snapshot.partitions) {
    if (partition.info.leader == broker && partition.last_stable_offset &&
        partition.last_stable_offset < partition.high_watermark) {
      request_topic(request.topics, key.first).partition_indexes.push_back(key.second);
    }
  }
  if (request.topics.empty()) return;
  const auto response = session.call(request, "producers");
  if (!response) return;
  for (const auto& topic : response->topics) {
    for (const auto& result : topic.partitions) {
      PartitionSnapshot* partition = find_partition_snapshot(snapshot, topic.name, result.partition_index);
      if (partition == nullptr || !session.succeeded(result.error_code, "producers")) continue;
      for (const auto& producer : result.active_producers) {
        if (producer.current_txn_start_offset >= 0)
          partition->open_transactions[producer.producer_id] = producer.last_timestamp;
      }
    }
  }
}

void read_coordinated_transactions(AdminSession& session, NodeId broker, AdminSnapshot& snapshot) {
  protocol::ListTransactionsRequest list;
  list.state_filters = {"Ongoing", "PrepareCommit", "PrepareAbort"};
  const auto listed = session.call(list, "transactions");
  if (!listed || !session.succeeded(listed->error_code, "transactions") || listed->transaction_states.empty()) return;
  protocol::DescribeTransactionsRequest describe;
  for (const auto& one : listed->transaction_states) describe.transactional_ids.push_back(one.transactional_id);
  const auto response = session.call(describe, "transactions");
  if (!response) return;
  for (const auto& one : response->transaction_states) {
    const bool is_open = std::ranges::find(list.state_filters, one.transaction_state) != list.state_filters.end();
    if (session.succeeded(one.error_code, "transactions") && is_open && one.transaction_start_time_ms >= 0) {
      snapshot.transactions[one.producer_id] = {one.transactional_id, broker, one.transaction_start_time_ms};
    }
  }
}

void read_all_brokers(runtime::World& world, const SnapshotOptions& options, AdminSnapshot& snapshot,
                      std::vector<SampleFailure>& failures) {
  if (snapshot.brokers.empty()) return;
  std::map<std::string, NodeId> settings_readers;  // a leader of the topic, or else any broker
  for (const auto& [key, partition] : snapshot.partitions) {
    const NodeId leader = partition.info.leader.value_or(no_node);
    settings_readers.emplace(key.first, snapshot.brokers.contains(leader) ? leader : snapshot.brokers.begin()->first);
  }
  // High watermarks are read after all committed offsets, so that no lag is negative. A hung broker delays that only briefly.
  std::size_t reading_groups = snapshot.brokers.size();
  runtime::Condition groups_read{world};
  const Instant groups_deadline = world.now() + std::chrono::milliseconds{250};
  const auto read_broker = [&](NodeId id, BrokerSnapshot& broker) {
    AdminSession session{world,           broker.endpoint, fmt::format("broker {}", id.value()),
                         options.timeout, failures,        options.security};
    read_coordinated_groups(world, session, id, snapshot);
    --reading_groups;
    groups_read.notify_all();
    (void)groups_read.wait_until(groups_deadline, [&reading_groups] { return reading_groups == 0; });
    read_partition_offsets(session, id, &PartitionSnapshot::last_stable_offset, snapshot);
    read_partition_offsets(session, id, &PartitionSnapshot::high_watermark, snapshot);
    broker.time_ms = session.connect() ? to_ms(world.wall_now()) : snapshot.time_ms;
    read_partition_offsets(session, id, &PartitionSnapshot::log_start_offset, snapshot);
    read_transactional_producers(session, id, snapshot);
    read_coordinated_transactions(session, id, snapshot);
    read_log_directories(session, id, snapshot);
    if (options.with_settings) read_described_settings(session, id, settings_readers, snapshot);
    broker.responded = session.connect();
  };
  std::vector<runtime::Task<void>> tasks;
  for (auto& entry : snapshot.brokers) {
    tasks.push_back(
        runtime::start_task(world, "doctor-broker", [&read_broker, &entry] { read_broker(entry.first, entry.second); }));
  }
  for (runtime::Task<void>& task : tasks) (void)task.join();
}

}  // namespace

std::optional<AdminSnapshot> take_admin_snapshot(runtime::World& world, std::vector<runtime::Endpoint>& seeds,
                                                 const SnapshotOptions& options, std::vector<SampleFailure>& failures) {
  std::vector<SampleFailure> seed_failures;
  for (auto seed = seeds.begin(); seed != seeds.end(); ++seed) {
    std::vector<SampleFailure> own_failures;
    AdminSession session{world, *seed, "the cluster", options.timeout, own_failures, options.security};
    std::optional<AdminSnapshot> snapshot = read_cluster_metadata(session);
    if (!snapshot) {
      seed_failures.insert(seed_failures.end(), own_failures.begin(), own_failures.end());
      continue;
    }
    snapshot->time_ms = to_ms(world.wall_now());
    // The broker forwards these to the controller. They time out while there is none, which must not delay the rest.
    runtime::Task<void> controller = runtime::start_task(world, "doctor-controller", [&] {
      read_quorum_state(session, *snapshot);
      read_ongoing_reassignments(session, options.timeout, *snapshot);
    });
    read_all_brokers(world, options, *snapshot, failures);
    (void)controller.join();
    failures.insert(failures.end(), own_failures.begin(), own_failures.end());
    // A broker that cannot reach the controller may have stale metadata, so the next sample tries the others first.
    if (session.connect()) {
      std::rotate(seeds.begin(), seed, seed + 1);
    } else {
      std::rotate(seeds.begin(), seed + 1, seeds.end());
    }
    return snapshot;
  }
  std::string why;
  for (const SampleFailure& failure : seed_failures) why += (why.empty() ? "" : "; ") + failure.spot.why;
  failures.push_back({.spot = {"the admin API of the cluster", why}});
  return std::nullopt;
}

}  // namespace squall::doctor
