#include "sim/features/api/conformance/topic_requests.h"

#include "broker/config/config.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/elect_leaders.h"

namespace squall::scenarios::conformance {
namespace {

using NewTopic = protocol::CreateTopicsRequest::CreatableTopic;
using BrokerIds = std::vector<std::int32_t>;

constexpr std::size_t topic_name_bytes_max = 249;
constexpr std::int16_t first_deletion_by_id = 6;

BrokerIds sample_replicas(ApiClient& api, std::size_t count) {
  BrokerIds ids = api.broker_ids();
  ids.resize(count, unknown_broker_id);
  return ids;
}

BrokerIds sample_invalid_replicas(ApiClient& api, std::size_t count) {
  BrokerIds ids = sample_replicas(api, count);
  if (api.random.chance(1, 4)) return {};
  ids.back() = count > 1 && api.random.chance(1, 2) ? ids.front() : api.one_of({-1, unknown_broker_id});
  return ids;
}

// The characters are the ends of the legal ranges.
std::string sample_valid_topic_name(ApiClient& api) {
  std::string name = api.new_name() + "-";
  for (std::int32_t left = api.between(0, 6); left > 0; --left)
    name += api.one_of({'a', 'z', 'A', 'Z', '0', '9', '.', '_', '-'});
  if (api.random.chance(1, 8)) name.resize(topic_name_bytes_max, 'x');
  return name;
}

NewTopic sample_new_topic(ApiClient& api, std::size_t replication_max) {
  NewTopic topic;
  topic.name = sample_valid_topic_name(api);
  const std::int32_t partitions = api.between(1, 3);
  const std::size_t most = std::max<std::size_t>(1, std::min(replication_max, api.broker_ids().size()));
  const std::size_t replication = api.one_of<std::size_t>({most, 1 + api.random.below(most)});
  const bool is_manual = api.random.chance(1, 3);
  topic.num_partitions = is_manual ? -1 : partitions;
  topic.replication_factor = is_manual ? std::int16_t{-1} : static_cast<std::int16_t>(replication);
  for (std::int32_t index = partitions - 1; is_manual && index >= 0; --index) {
    topic.assignments.push_back({index, sample_replicas(api, replication)});
  }
  if (api.random.chance(1, 2)) topic.configs.push_back({"retention.ms", "7200000"});
  return topic;
}

struct Outcome {
  std::string subject;
  Code error = Code::none;
  bool needs_fresh_metadata = false;  // a node that does not know an existing topic accepts the request
};

Outcome spoil_assignments(ApiClient& api, NewTopic& topic) {
  auto& assignment = api.one_of(topic.assignments);
  const auto count = static_cast<std::int32_t>(topic.assignments.size());
  switch (api.random.below(4)) {
    case 0:
      topic.num_partitions = api.one_of({-1, count});
      if (topic.num_partitions == -1) topic.replication_factor = 1;
      return {"both an assignment and a count", Code::invalid_request};
    case 1:
      assignment.partition_index = api.one_of({-1, count, count > 1 ? (assignment.partition_index + 1) % count : count});
      return {"partition indexes that are not consecutive", Code::invalid_replica_assignment};
    case 2:
      if (count > 1) {
        assignment.broker_ids.pop_back();
        return {"partitions with different numbers of replicas", Code::invalid_replica_assignment};
      }
      [[fallthrough]];
    default:
      assignment.broker_ids = sample_invalid_replicas(api, assignment.broker_ids.size());
      return {"an invalid replica list", Code::invalid_replica_assignment};
  }
}

// Changes one argument. The result may still be valid.
Outcome spoil(ApiClient& api, NewTopic& topic) {
  const std::uint64_t choice = api.random.below(8);
  if (choice < 2) {
    topic.name = sample_invalid_topic_name(api);
    return {fmt::format("the name \"{}\"", topic.name), Code::invalid_topic_exception};
  }
  if (choice < 4) {
    const ConfigSample config = sample_topic_config(api);
    topic.configs = {{config.key, config.value}};
    if (api.random.chance(1, 10)) topic.configs.front().value.reset();
    const bool is_valid = config.is_valid && topic.configs.front().value;
    return {fmt::format("{}={}", config.key, topic.configs.front().value.value_or("null")),
            is_valid ? Code::none : Code::invalid_config};
  }
  if (choice == 4) return {fmt::format("the name \"{}\"", topic.name), Code::none};
  if (!topic.assignments.empty()) return spoil_assignments(api, topic);
  if (api.random.chance(1, 2)) {
    topic.num_partitions = api.one_of({0, -2});
    return {fmt::format("{} partitions", topic.num_partitions), Code::invalid_partitions};
  }
  const auto brokers = std::ranges::count_if(api.cluster.servers, [](const ServerNode& one) { return one.plan->is_broker; });
  topic.replication_factor = api.one_of<std::int16_t>({0, -2, static_cast<std::int16_t>(brokers + 1)});
  return {fmt::format("replication factor {}", topic.replication_factor), Code::invalid_replication_factor};
}

// Whether the outcome was the expected one. Brokers may be missing or fenced while a fault is active.
bool send_creation(ApiClient& api, const std::vector<NewTopic>& topics, bool validate_only, const Outcome& expected) {
  protocol::CreateTopicsRequest request;
  request.timeout_ms = api.timeout_ms();
  request.validate_only = validate_only;
  request.topics = topics;
  const std::int16_t version = api.version<protocol::CreateTopicsRequest>();
  const auto response = api.call(request, version);
  // As in Kafka, an error of the whole request, such as a timeout, has one result per entry even if a name is repeated.
  if (response && topics.size() > 1 && response->topics.size() == topics.size() &&
      !api.expect_code(response->topics.front().error_code, expected.error, expected.subject)) {
    return false;
  }
  const auto* const result = response ? api.only(response->topics) : nullptr;
  if (result == nullptr || !api.expect_code(result->error_code, expected.error, expected.subject,
                                            {Code::invalid_replication_factor, Code::invalid_replica_assignment,
                                             expected.needs_fresh_metadata ? Code::none : expected.error,
                                             validate_only ? expected.error : Code::topic_already_exists})) {
    return false;
  }
  const NewTopic& topic = topics.front();
  api.expect(result->name == topic.name, "returned the name \"{}\" for \"{}\"", result->name, topic.name);
  constexpr std::int16_t first_with_details = 5;  // KIP-525
  if (expected.error != Code::none || version < first_with_details) return true;
  const bool is_manual = !topic.assignments.empty();
  api.expect(result->num_partitions == (is_manual ? std::ssize(topic.assignments) : topic.num_partitions) &&
                 result->replication_factor ==
                     (is_manual ? std::ssize(topic.assignments.front().broker_ids) : topic.replication_factor),
             "returned {} partitions with {} replicas", result->num_partitions, result->replication_factor);
  for (const auto& config : topic.configs) {
    const auto is_same = [&](const auto& one) { return one.name == config.name && one.value == config.value; };
    api.expect(result->configs && std::ranges::any_of(*result->configs, is_same), "did not return the setting {}", config.name);
  }
  constexpr std::int16_t first_with_id = 7;
  api.expect(version < first_with_id || validate_only || !result->topic_id.is_zero(), "returned no topic id");
  return true;
}

void test_second_creation(ApiClient& api, const AdminTopic& topic) {
  NewTopic again = sample_new_topic(api, 1);
  again.name = topic.name;
  const std::size_t at = again.name.find_first_of("._");
  if (at == std::string::npos || api.random.chance(1, 3)) {
    send_creation(api, {again}, true, {"a topic that exists", Code::topic_already_exists, true});
  } else {
    again.name[at] = again.name[at] == '.' ? '_' : '.';
    send_creation(api, {again}, true, {"a collision of '.' and '_'", Code::invalid_topic_exception, true});
  }
}

void test_create_partitions(ApiClient& api, AdminTopic& topic, bool validate_only) {
  protocol::CreatePartitionsRequest request;
  request.timeout_ms = api.timeout_ms();
  request.validate_only = validate_only;
  auto& wanted = request.topics.emplace_back();
  wanted.name = topic.name;
  std::vector<BrokerIds> added(1 + api.random.below(2));
  wanted.count = topic.partitions() + static_cast<std::int32_t>(added.size());
  wanted.assignments.reset();
  if (api.random.chance(1, 2)) {
    wanted.assignments.emplace();
    for (BrokerIds& ids : added) wanted.assignments->push_back({ids = sample_replicas(api, topic.replication)});
  }
  Outcome expected{"more partitions"};
  const std::uint64_t choice = validate_only ? api.random.below(6) : 5;
  if (choice == 0) {
    wanted.count = topic.partitions() - api.between(0, 1);
    wanted.assignments.reset();
    expected = {"no more partitions than the topic has", Code::invalid_partitions};
  } else if (choice == 1) {
    wanted.name = api.new_name();
    expected = {"a topic that does not exist", Code::unknown_topic_or_partition};
  } else if (choice <= 4 && wanted.assignments) {
    BrokerIds& last = wanted.assignments->back().broker_ids;
    if (choice == 2) last = sample_invalid_replicas(api, topic.replication);
    if (choice == 3) last = sample_replicas(api, topic.replication - 1);
    if (choice == 4) ++wanted.count;
    expected = {"an invalid assignment", Code::invalid_replica_assignment};
  }
  const auto response = api.call(request, api.version<protocol::CreatePartitionsRequest>());
  const auto* const result = response ? api.only(response->results) : nullptr;
  // An operator may be reassigning the topic, which changes its number of replicas.
  const bool is_done =
      result != nullptr &&
      api.expect_code(result->error_code, expected.error, expected.subject,
                      {Code::invalid_replication_factor, Code::invalid_replica_assignment, Code::reassignment_in_progress,
                       validate_only ? expected.error : Code::invalid_partitions, choice == 3 ? Code::none : expected.error});
  if (is_done && !validate_only) topic.replicas.insert(topic.replicas.end(), added.begin(), added.end());
}

// Valid reassignments belong to the operation `reassign`.
void test_rejected_reassignment(ApiClient& api, const AdminTopic& topic) {
  protocol::AlterPartitionReassignmentsRequest request;
  request.timeout_ms = api.timeout_ms();
  auto& wanted = request.topics.emplace_back();
  wanted.name = topic.name;
  auto& partition = wanted.partitions.emplace_back();
  partition.partition_index = api.between(0, topic.partitions() - 1);
  partition.replicas = sample_invalid_replicas(api, topic.replication);
  Outcome expected{"an invalid replica list", Code::invalid_replica_assignment};
  const std::uint64_t choice = api.random.below(api.is_quiet() ? 5 : 3);
  if (choice == 0) {
    partition.partition_index = api.one_of({-1, topic.partitions()});
    partition.replicas = sample_replicas(api, 1);
    expected = {"a partition that does not exist", Code::unknown_topic_or_partition};
  } else if (choice == 3) {
    partition.replicas.reset();
    expected = {"a cancellation", Code::no_reassignment_in_progress};
  } else if (choice == 4 && topic.replication > 1) {
    partition.replicas = sample_replicas(api, topic.replication - 1);
    request.allow_replication_factor_change = false;
    expected = {"a forbidden change of the replication factor", Code::invalid_replication_factor};
  }
  const std::int16_t lowest = request.allow_replication_factor_change ? 0 : 1;
  const auto response = api.call(request, api.version<protocol::AlterPartitionReassignmentsRequest>(lowest));
  if (!response || !api.expect_code(response->error_code, Code::none, "a reassignment")) return;
  const auto* const results = api.only(response->responses);
  const auto* const result = results != nullptr ? api.only(results->partitions) : nullptr;
  if (result == nullptr) return;
  api.expect_code(result->error_code, expected.error, expected.subject,
                  {choice >= 3 ? Code::none : expected.error, Code::invalid_replica_assignment});
}

// A topic that was created in a quiet period has its preferred leaders.
void test_needless_election(ApiClient& api, const AdminTopic& topic) {
  const bool exists = api.is_quiet() && api.random.chance(2, 3);
  protocol::ElectLeadersRequest request;
  request.timeout_ms = api.timeout_ms();
  const std::int32_t index = exists ? api.between(0, topic.partitions() - 1) : api.one_of({-1, topic.partitions()});
  request.topic_partitions.emplace().push_back({topic.name, {index}});
  const auto response = api.call(request, api.version<protocol::ElectLeadersRequest>());
  // Version 0 has no error code for the whole request.
  if (!response || !api.expect_code(response->error_code, Code::none, "an election") ||
      response->replica_election_results.empty()) {
    return;
  }
  const auto* const result = api.only(response->replica_election_results.front().partition_result);
  if (result == nullptr) return;
  if (!exists) return static_cast<void>(api.expect_code(result->error_code, Code::unknown_topic_or_partition, "no partition"));
  api.expect_code(result->error_code, Code::election_not_needed, "a partition with its preferred leader",
                  {Code::none, Code::preferred_leader_not_available});
}

// Returns the topic's error code, if there was a response. A zero `id` selects the topic by name.
std::optional<std::int16_t> send_deletion(ApiClient& api, const std::string& name, Uuid id) {
  protocol::DeleteTopicsRequest request;
  request.timeout_ms = api.timeout_ms();
  const std::int16_t version = api.version<protocol::DeleteTopicsRequest>(id.is_zero() ? 0 : first_deletion_by_id);
  if (version < first_deletion_by_id) {
    request.topic_names = {name};
  } else {
    request.topics.push_back({id.is_zero() ? std::optional{name} : std::nullopt, id});
  }
  const auto response = api.call(request, version);
  const auto* const result = response ? api.only(response->responses) : nullptr;
  if (result == nullptr) return std::nullopt;
  api.expect(result->error_code != 0 || result->name == name, "did not return the name of the deleted topic");
  return result->error_code;
}

void test_deletion(ApiClient& api, const AdminTopic& topic, UnusedTopics& unused) {
  if (!may_delete_topics(api)) return;
  const Uuid id = api.random.chance(1, 2) ? topic.id : Uuid{};
  const auto deleted = send_deletion(api, topic.name, id);
  if (!deleted || !api.expect_code(*deleted, Code::none, "a topic that exists")) return;
  std::erase(unused, topic.name);
  if (!api.is_quiet()) return;
  api.await_metadata();
  test_missing_topic(api, topic.name, true);
  const Code unknown = id.is_zero() ? Code::unknown_topic_or_partition : Code::unknown_topic_id;
  if (const auto again = send_deletion(api, topic.name, id)) api.expect_code(*again, unknown, "a deleted topic", {Code::none});
}

std::optional<AdminTopic> create_admin_topic(ApiClient& api, UnusedTopics& unused) {
  const NewTopic wanted = sample_new_topic(api, 3);
  unused.push_back(wanted.name);
  if (!send_creation(api, {wanted}, false, {"a new topic"})) return std::nullopt;
  AdminTopic topic{.name = wanted.name};
  const bool is_manual = !wanted.assignments.empty();
  topic.replication =
      is_manual ? wanted.assignments.front().broker_ids.size() : static_cast<std::size_t>(wanted.replication_factor);
  topic.replicas.resize(is_manual ? wanted.assignments.size() : static_cast<std::size_t>(wanted.num_partitions));
  for (const auto& one : wanted.assignments) topic.replicas[static_cast<std::size_t>(one.partition_index)] = one.broker_ids;
  for (const auto& config : wanted.configs) topic.configs[config.name] = *config.value;
  return topic;
}

}  // namespace

std::string sample_invalid_topic_name(ApiClient& api) {
  if (api.random.chance(1, 3)) return api.one_of<std::string>({"", ".", "..", std::string(topic_name_bytes_max + 1, 'x')});
  // These are next to the legal ranges.
  const char illegal = api.one_of({'@', '[', '`', '{', '/', ':', ',', '^', ' '});
  return api.new_name() + illegal;
}

bool may_delete_topics(const ApiClient& api) {
  return std::ranges::all_of(api.cluster.servers,
                             [](const ServerNode& one) { return one.config->boolean("delete.topic.enable"); });
}

bool has_room_for_topic(const ApiClient& api, const UnusedTopics& unused) { return std::ssize(unused) < api.plan.topics; }

void delete_unused_topics(ApiClient& api, UnusedTopics& unused) {
  while (!unused.empty() && may_delete_topics(api)) {
    const auto code = send_deletion(api, unused.back(), {});
    if (code != 0 && code != protocol::to_wire(Code::unknown_topic_or_partition)) return;
    unused.pop_back();
  }
}

void test_topic_validation(ApiClient& api) {
  NewTopic topic = sample_new_topic(api, SIZE_MAX);
  if (api.random.chance(1, 16)) {
    send_creation(api, {topic, topic}, false, {"a name that appears twice", Code::invalid_request});
    return;
  }
  const Outcome expected = spoil(api, topic);
  const bool validate_only = expected.error == Code::none || api.random.chance(1, 2);
  if (!send_creation(api, {topic}, validate_only, expected) || expected.error == Code::invalid_topic_exception) return;
  if (api.random.chance(1, 3)) test_missing_topic(api, topic.name, false);
}

void run_topic_round(ApiClient& api, UnusedTopics& unused) {
  std::optional<AdminTopic> topic = has_room_for_topic(api, unused) ? create_admin_topic(api, unused) : std::nullopt;
  if (!topic) return;
  api.await_metadata();
  for (std::int32_t left = api.between(4, 14); left > 0 && api.is_active(); --left) {
    switch (api.random.below(9)) {
      case 0: test_second_creation(api, *topic); break;
      case 1:
      case 2: test_create_partitions(api, *topic, true); break;
      case 3: test_rejected_reassignment(api, *topic); break;
      case 4: test_needless_election(api, *topic); break;
      case 5: test_topic_pages(api, *topic); break;
      default: test_alter_configs(api, *topic); break;
    }
  }
  // Last, because a stale partition count would change the outcomes above.
  if (api.random.chance(1, 2)) test_create_partitions(api, *topic, false);
  api.await_metadata();
  test_topic_metadata(api, *topic);
  test_describe_configs(api, *topic);
  test_deletion(api, *topic, unused);
}

}  // namespace squall::scenarios::conformance
