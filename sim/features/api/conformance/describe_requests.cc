// Metadata, DescribeTopicPartitions, DescribeCluster and the other requests that only read the cluster's state.
#include <set>

#include "broker/config/config.h"
#include "core/protocol/internal_topics.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/describe_cluster.h"
#include "core/protocol/messages/describe_quorum.h"
#include "core/protocol/messages/describe_topic_partitions.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/list_partition_reassignments.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/update_features.h"
#include "sim/features/api/conformance/topic_requests.h"

namespace squall::scenarios::conformance {
namespace {

using protocol::MetadataRequest;
using TopicMetadata = protocol::MetadataResponse::MetadataResponseTopic;
using IdSet = std::set<std::int32_t>;

constexpr std::int16_t first_with_creation_flag = 4;
constexpr std::int16_t first_metadata_by_id = 12;

IdSet as_set(const std::vector<std::int32_t>& ids) { return {ids.begin(), ids.end()}; }

// For a partition in a response of Metadata or DescribeTopicPartitions.
template <class Partition>
void check_partition_state(ApiClient& api, const Partition& partition, bool has_epoch) {
  const IdSet replicas = as_set(partition.replica_nodes);
  const IdSet in_sync = as_set(partition.isr_nodes);
  api.expect(
      replicas.size() == partition.replica_nodes.size() && std::ranges::includes(replicas, in_sync) &&
          std::ranges::includes(replicas, as_set(partition.offline_replicas)) &&
          (partition.leader_id < 0 || (in_sync.contains(partition.leader_id) && (!has_epoch || partition.leader_epoch >= 0))),
      "returned an inconsistent leader, ISR or replica list for partition {}", partition.partition_index);
}

// For a partition of a topic that was created in this round. In a quiet period it is as the controller created it.
template <class Partition>
void check_new_partition(ApiClient& api, const AdminTopic& topic, const Partition& partition) {
  const std::int32_t index = partition.partition_index;
  if (!api.expect(index >= 0 && index < topic.partitions(), "returned partition {} of {}", index, topic.partitions())) return;
  if (!api.is_quiet() || api.model.quiet.had_disk_errors()) return;
  const std::vector<std::int32_t>& wanted = topic.replicas[static_cast<std::size_t>(index)];
  const std::vector<std::int32_t>& replicas = partition.replica_nodes;
  api.expect(replicas.size() == topic.replication && (wanted.empty() || replicas == wanted) &&
                 partition.leader_id == replicas.front() && partition.isr_nodes.size() == replicas.size() &&
                 partition.offline_replicas.empty(),
             "returned other replicas, another leader or another ISR than partition {} was created with", index);
}

// KIP-36: the controller spreads the replicas of a partition over as many racks as it can.
void check_rack_spread(ApiClient& api, const std::vector<std::int32_t>& replicas) {
  std::set<std::int64_t> all;
  std::set<std::int64_t> used;
  for (const ServerNode& server : api.cluster.servers) {
    if (server.is_current_broker()) all.insert(server.plan->rack);
    if (std::ranges::count(replicas, server.plan->id.value()) > 0) used.insert(server.plan->rack);
  }
  api.expect(used.size() >= std::min(all.size(), replicas.size()), "returned {} replicas in only {} of {} racks",
             replicas.size(), used.size(), all.size());
}

// For the broker list of Metadata or DescribeCluster.
template <class Broker>
void check_broker_list(ApiClient& api, const std::vector<Broker>& brokers, std::int32_t Broker::* id, bool has_racks) {
  IdSet listed;
  for (const Broker& broker : brokers) {
    const auto server =
        std::ranges::find(api.cluster.servers, NodeId{broker.*id}, [](const ServerNode& one) { return one.plan->id; });
    if (!api.expect(server != api.cluster.servers.end() && listed.insert(broker.*id).second, "listed broker {}", broker.*id))
      return;
    const runtime::Endpoint endpoint = api.cluster.target.endpoint(server->node, ListenerKind::client);
    api.expect(broker.host == endpoint.host && broker.port == endpoint.port &&
                   (!has_racks || broker.rack.has_value() == (server->plan->rack > 0)),
               "returned a wrong address or rack for broker {}", broker.*id);
  }
  api.expect(!api.is_quiet() || std::ranges::includes(listed, as_set(api.broker_ids())), "left out a live broker");
}

std::optional<protocol::MetadataResponse> send_metadata(ApiClient& api, const MetadataRequest& request, std::int16_t version) {
  auto response = api.call(request, version);
  if (!response) return response;
  check_broker_list(api, response->brokers, &protocol::MetadataResponse::MetadataResponseBroker::node_id, version >= 1);
  constexpr std::int16_t first_with_epochs = 7;
  for (const TopicMetadata& topic : response->topics) {
    api.expect(
        version < 1 || topic.is_internal == (topic.error_code == 0 && protocol::is_internal_topic(topic.name.value_or(""))),
        "returned a wrong is_internal for {}", topic.name.value_or(""));
    for (const auto& partition : topic.partitions) {
      check_partition_state(api, partition, version >= first_with_epochs);
      api.expect((partition.leader_id < 0) == (partition.error_code != 0), "returned leader {} with error code {}",
                 partition.leader_id, partition.error_code);
    }
  }
  return response;
}

// A zero `id` selects the topic by name.
std::optional<TopicMetadata> find_metadata(ApiClient& api, const std::string& name, Uuid id, bool may_create) {
  MetadataRequest request;
  request.allow_auto_topic_creation = may_create;
  request.topics.emplace().push_back({id, id.is_zero() ? std::optional{name} : std::nullopt});
  const std::int16_t lowest = !id.is_zero() ? first_metadata_by_id : may_create ? std::int16_t{0} : first_with_creation_flag;
  const auto response = send_metadata(api, request, api.version<MetadataRequest>(lowest));
  const TopicMetadata* const topic = response ? api.only(response->topics) : nullptr;
  return topic != nullptr ? std::optional{*topic} : std::nullopt;
}

// An empty list selects all topics in version 0 and none after it.
void test_all_metadata(ApiClient& api) {
  const std::int16_t version = api.random.chance(1, 2) ? api.one_of<std::int16_t>({0, 1}) : api.version<MetadataRequest>();
  MetadataRequest request;
  request.topics.emplace();
  if (version > 0 && api.random.chance(1, 2)) request.topics.reset();
  const auto response = send_metadata(api, request, version);
  if (!response) return;
  if (version > 0 && request.topics) return static_cast<void>(api.expect(response->topics.empty(), "returned unwanted topics"));
  for (const TopicPlan& declared : api.cluster.plan.topics) {
    const auto copies = std::ranges::count(response->topics, declared.name, &TopicMetadata::name);
    api.expect(copies == 1 || !api.is_quiet(), "returned {} {} times", declared.name, copies);
  }
}

void test_unknown_metadata(ApiClient& api) {
  const bool by_id = api.random.chance(1, 2);
  const std::string name = sample_invalid_topic_name(api);
  const Uuid id = by_id ? Uuid::random(api.random) : Uuid{};
  const auto topic = find_metadata(api, name, id, api.random.chance(1, 2));
  if (!topic) return;
  api.expect_code(topic->error_code, by_id ? Code::unknown_topic_id : Code::invalid_topic_exception,
                  by_id ? "an unknown topic id" : "an invalid name");
}

void test_automatic_creation(ApiClient& api, UnusedTopics& unused) {
  if (!api.is_quiet() || !has_room_for_topic(api, unused)) return;
  const std::string name = unused.emplace_back(api.new_name());
  const broker::BrokerConfig& config = *api.broker().config;
  const bool creates = config.boolean("auto.create.topics.enable");
  const std::int64_t replication = config.integer("default.replication.factor");
  if (!find_metadata(api, name, {}, true) || replication > std::ssize(api.broker_ids())) return;
  api.await_metadata();
  const auto topic = find_metadata(api, name, {}, false);
  if (topic) api.expect_code(topic->error_code, creates ? Code::none : Code::unknown_topic_or_partition, "automatic creation");
}

void test_describe_cluster(ApiClient& api) {
  protocol::DescribeClusterRequest request;
  const std::int16_t version = api.version<protocol::DescribeClusterRequest>();
  if (version >= 1) request.endpoint_type = api.one_of<std::int8_t>({1, 1, 1, 1, 2, 3});  // KIP-919
  request.include_fenced_brokers = version >= 2 && api.random.chance(1, 2);               // KIP-1073
  const auto response = api.call(request, version);
  const Code error = request.endpoint_type == 1   ? Code::none
                     : request.endpoint_type == 2 ? Code::mismatched_endpoint_type
                                                  : Code::unsupported_endpoint_type;
  if (!response || !api.expect_code(response->error_code, error, "an endpoint type") || error != Code::none) return;
  api.expect(!response->cluster_id.empty(), "returned no cluster id");
  check_broker_list(api, response->brokers, &protocol::DescribeClusterResponse::DescribeClusterBroker::broker_id, true);
  for (const auto& broker : response->brokers) {
    api.expect(!broker.is_fenced || request.include_fenced_brokers, "returned the fenced broker {}", broker.broker_id);
  }
}

// The update repeats a finalized level or is invalid, and is only validated.
void test_update_features(ApiClient& api, const protocol::ApiVersionsResponse& versions) {
  const auto finalized =
      std::ranges::find(versions.finalized_features, "metadata.version", [](const auto& one) { return one.name; });
  if (api.cluster.plan.ensemble > 0 || finalized == versions.finalized_features.end()) return;
  constexpr std::int8_t upgrade = 1;
  constexpr std::int8_t safe_downgrade = 2;
  protocol::UpdateFeaturesRequest request;
  request.timeout_ms = api.timeout_ms();
  request.validate_only = true;
  auto& update = request.feature_updates.emplace_back();
  const std::int32_t change = api.one_of({0, 0, -1, 1, 1'000});
  update.feature = api.random.chance(1, 6) ? "no.such.feature" : finalized->name;
  update.max_version_level = static_cast<std::int16_t>(finalized->max_version_level + change);
  update.upgrade_type = change == 1 || (change == 0 && api.random.chance(1, 2)) ? safe_downgrade : upgrade;
  const auto response = api.call(request, api.version<protocol::UpdateFeaturesRequest>(1));
  if (!response) return;
  const bool is_valid = change == 0 && update.feature == finalized->name;
  api.expect_code(
      response->error_code, is_valid ? Code::none : Code::invalid_update_version,
      fmt::format("level {} of {} with upgrade type {}", update.max_version_level, update.feature, update.upgrade_type));
}

// Any optional feature can be turned off, also during a migration. The request is only validated.
void test_disable_features(ApiClient& api) {
  if (api.broker().runs_in != MetadataMode::quorum) return;
  protocol::UpdateFeaturesRequest request;
  request.timeout_ms = api.timeout_ms();
  request.validate_only = true;
  const auto add = [&](const char* feature, std::int16_t level) {
    auto& update = request.feature_updates.emplace_back();
    update.feature = feature;
    update.max_version_level = level;
    update.upgrade_type = api.one_of<std::int8_t>({2, 3});  // a safe or an unsafe downgrade
  };
  const bool is_valid = api.random.chance(2, 3);
  add("eligible.leader.replicas.version", 0);
  add("group.version", is_valid ? std::int16_t{0} : api.one_of<std::int16_t>({-1, 1'000}));
  const auto response = api.call(request, api.version<protocol::UpdateFeaturesRequest>(1));
  if (!response) return;
  api.expect_code(response->error_code, is_valid ? Code::none : Code::invalid_update_version,
                  fmt::format("a downgrade of group.version to {}", request.feature_updates.back().max_version_level));
}

// KIP-511
void test_api_versions(ApiClient& api) {
  protocol::ApiVersionsRequest request{
      .client_software_name = "a.z-A", .client_software_version = "0.Z9", .cluster_id = std::nullopt};
  const bool is_valid = api.random.chance(2, 3);
  if (!is_valid) {
    std::string& text = api.random.chance(1, 2) ? request.client_software_name : request.client_software_version;
    text = api.one_of({"", "-a", "a.", "a b", "a@a", "a[a", "a`a", "a{a", "a/a", "a:a"});
  }
  constexpr std::int16_t first_with_software = 3;
  const std::int16_t version = api.version<protocol::ApiVersionsRequest>();
  const Code error = is_valid || version < first_with_software ? Code::none : Code::invalid_request;
  const auto response = api.call(request, version);
  const std::string subject = fmt::format("\"{}\" \"{}\"", request.client_software_name, request.client_software_version);
  if (!response || !api.expect_code(response->error_code, error, subject) || error != Code::none) return;
  api.expect(!response->api_keys.empty(), "returned no API");
  api.expect(response->finalized_features.empty() || response->finalized_features_epoch >= 0 || api.cluster.plan.ensemble > 0,
             "returned finalized features without an epoch");
  constexpr std::int16_t first_with_level_0 = 4;  // KAFKA-17011
  for (const auto& feature : response->supported_features) {
    api.expect(feature.min_version > 0 || version >= first_with_level_0, "returned level 0 of {}", feature.name);
  }
  test_update_features(api, *response);
}

void test_describe_quorum(ApiClient& api) {
  if (api.cluster.plan.ensemble > 0) return;
  protocol::DescribeQuorumRequest request;
  request.topics.push_back({"__cluster_metadata", {{0}}});
  const std::int16_t version = api.version<protocol::DescribeQuorumRequest>();
  const auto response = api.call(request, version);
  if (!response || !api.expect_code(response->error_code, Code::none, "the metadata log")) return;
  const auto* const topic = api.only(response->topics);
  const auto* const quorum = topic != nullptr ? api.only(topic->partitions) : nullptr;
  if (quorum == nullptr || !api.expect_code(quorum->error_code, Code::none, "the metadata log")) return;
  api.expect(quorum->leader_id >= 0 && quorum->leader_epoch > 0 && !quorum->current_voters.empty(),
             "returned leader {} in epoch {} with {} voters", quorum->leader_id, quorum->leader_epoch,
             quorum->current_voters.size());
  api.expect(version < 2 || !response->nodes.empty(), "returned no voter's address");
  if (!api.is_quiet()) return;
  const auto has_committed = [&](const auto& voter) { return voter.log_end_offset >= quorum->high_watermark; };
  api.expect(quorum->high_watermark > 0 &&
                 2 * std::ranges::count_if(quorum->current_voters, has_committed) > std::ssize(quorum->current_voters),
             "returned the high watermark {}, which no majority of its voters has reached", quorum->high_watermark);
}

void test_list_reassignments(ApiClient& api) {
  protocol::ListPartitionReassignmentsRequest request;
  request.timeout_ms = api.timeout_ms();
  if (api.random.chance(2, 3)) request.topics.emplace().push_back({api.plan.topic, {api.between(0, 2)}});
  const auto response = api.call(request, api.version<protocol::ListPartitionReassignmentsRequest>());
  if (!response || !api.expect_code(response->error_code, Code::none, "a listing")) return;
  for (const auto& topic : response->topics) {
    for (const auto& partition : topic.partitions) {
      const bool is_wanted =
          !request.topics ||
          (topic.name == api.plan.topic && partition.partition_index == request.topics->front().partition_indexes.front());
      const IdSet replicas = as_set(partition.replicas);
      api.expect(is_wanted && std::ranges::includes(replicas, as_set(partition.adding_replicas)) &&
                     std::ranges::includes(replicas, as_set(partition.removing_replicas)),
                 "returned an unwanted or inconsistent reassignment of {}/{}", topic.name, partition.partition_index);
    }
  }
}

void test_invalid_cursor(ApiClient& api, const AdminTopic& topic) {
  protocol::DescribeTopicPartitionsRequest request;
  request.topics.push_back({topic.name});
  const bool is_negative = api.random.chance(1, 2);
  request.cursor = {is_negative ? topic.name : api.new_name(), is_negative ? -1 : 0};
  const auto response = api.call(request, api.version<protocol::DescribeTopicPartitionsRequest>());
  const auto* const described = response ? api.only(response->topics) : nullptr;
  if (described != nullptr) api.expect_code(described->error_code, Code::invalid_request, "an invalid cursor");
}

void test_init_producer_id(ApiClient& api) {
  protocol::InitProducerIdRequest request;
  request.transactional_id = api.random.chance(1, 4) ? std::optional<std::string>{""} : std::nullopt;
  const auto response = api.call(request, api.version<protocol::InitProducerIdRequest>());
  const Code error = request.transactional_id ? Code::invalid_request : Code::none;
  if (!response || !api.expect_code(response->error_code, error, "a producer without transactions")) return;
  api.expect(error != Code::none || (response->producer_id >= 0 && response->producer_epoch == 0),
             "returned id {} and epoch {}", response->producer_id, response->producer_epoch);
}

}  // namespace

void test_topic_metadata(ApiClient& api, AdminTopic& topic) {
  for (const bool by_id : {false, true}) {
    if (by_id && topic.id.is_zero()) return;
    const auto described = find_metadata(api, topic.name, topic.id, false);
    if (!described || !api.expect_code(described->error_code, Code::none, "a topic that exists")) return;
    api.expect(described->name == topic.name && (!by_id || described->topic_id == topic.id), "returned another topic");
    api.expect(std::ssize(described->partitions) == topic.partitions() || !api.is_quiet(), "returned {} partitions of {}",
               described->partitions.size(), topic.partitions());
    topic.id = described->topic_id;
    for (const auto& partition : described->partitions) {
      check_new_partition(api, topic, partition);
      if (!api.is_active() || !api.is_quiet()) continue;
      if (topic.replicas[static_cast<std::size_t>(partition.partition_index)].empty())
        check_rack_spread(api, partition.replica_nodes);
    }
  }
}

// KIP-966: the pages have each partition once, in order. An invalid name sorts after the topic's.
void test_topic_pages(ApiClient& api, const AdminTopic& topic) {
  if (api.random.chance(1, 8)) return test_invalid_cursor(api, topic);
  protocol::DescribeTopicPartitionsRequest request;
  const std::string later = "~" + api.new_name();
  request.topics = {{later}, {topic.name}};
  request.response_partition_limit = api.between(1, 4);
  std::int32_t next = api.between(0, topic.partitions() - 1);
  if (next > 0) request.cursor = {topic.name, next};
  bool has_later = false;
  for (std::int32_t pages = 0; api.expect(pages <= topic.partitions() + 1, "returned too many pages"); ++pages) {
    const auto response = api.call(request, api.version<protocol::DescribeTopicPartitionsRequest>());
    if (!response) return;
    for (const auto& described : response->topics) {
      has_later = described.name == later;
      if (!api.expect_code(described.error_code, has_later ? Code::invalid_topic_exception : Code::none, "a page")) return;
      api.expect(std::ssize(described.partitions) <= request.response_partition_limit, "exceeded the partition limit");
      for (const auto& partition : described.partitions) {
        api.expect(partition.partition_index == next, "returned partition {} instead of {}", partition.partition_index, next);
        ++next;
        check_partition_state(api, partition, true);
        check_new_partition(api, topic, partition);
      }
    }
    if (!response->next_cursor) break;
    request.cursor = {response->next_cursor->topic_name, response->next_cursor->partition_index};
  }
  // A ZooKeeper-mode broker may learn the partitions of a new topic one by one.
  api.expect(has_later && (next == topic.partitions() || !api.is_quiet()), "ended after {} of {} partitions", next,
             topic.partitions());
}

void test_missing_topic(ApiClient& api, const std::string& name, bool has_existed) {
  const auto topic = find_metadata(api, name, {}, false);
  if (!topic || (has_existed && !api.is_quiet())) return;
  api.expect_code(topic->error_code, Code::unknown_topic_or_partition, "a topic that must not exist");
}

void run_cluster_round(ApiClient& api, UnusedTopics& unused) {
  for (std::int32_t left = api.between(6, 20); left > 0 && api.is_active(); --left) {
    switch (api.random.below(22)) {
      case 0: test_all_metadata(api); break;
      case 1: test_unknown_metadata(api); break;
      case 2: test_automatic_creation(api, unused); break;
      case 3: test_describe_cluster(api); break;
      case 4:
      case 5: test_api_versions(api); break;
      case 6: test_describe_quorum(api); break;
      case 7: test_list_reassignments(api); break;
      case 8: test_init_producer_id(api); break;
      case 9:
      case 10:
      case 11:
      case 12: test_broker_configs(api); break;
      case 13: test_disable_features(api); break;
      default: test_topic_validation(api); break;
    }
  }
}

}  // namespace squall::scenarios::conformance
