#include "sim/features/api/conformance/group_round.h"

#include "broker/config/config.h"
#include "core/protocol/messages/delete_groups.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/list_groups.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_delete.h"
#include "core/protocol/messages/offset_fetch.h"

namespace squall::scenarios::conformance {
namespace {

constexpr std::int16_t first_offsets_by_id = 10;

bool find_topic_id(GroupRound& round) {
  protocol::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace().emplace_back().name = round.topic.name;
  constexpr std::int16_t first_with_topic_ids = 10;
  const auto response = round.api.call(request, round.api.version<protocol::MetadataRequest>(first_with_topic_ids));
  const auto* const topic = response ? round.api.only(response->topics) : nullptr;
  if (topic == nullptr || !round.api.expect_code(topic->error_code, Code::none, "a declared topic")) return false;
  round.topic_id = topic->topic_id;
  return true;
}

bool connect_to_coordinator(GroupRound& round) {
  ApiClient& api = round.api;
  protocol::FindCoordinatorRequest request;
  const std::int16_t version = api.version<protocol::FindCoordinatorRequest>();
  constexpr std::int16_t first_with_keys = 4;  // KIP-699
  if (version < first_with_keys) {
    request.key = round.group;
  } else {
    request.coordinator_keys = {api.new_name(), round.group};
  }
  const auto response = api.call(request, version);
  if (!response) return false;
  const auto connect = [&](const auto& found) {
    if (!api.expect_code(found.error_code, Code::none, "a group")) return false;
    // Any other broker must return an error, in the place that the version has for it.
    if (found.node_id != api.broker().plan->id.value() && find_topic_id(round)) test_offset_fetch(round);
    return api.connect_to(NodeId{found.node_id});
  };
  if (version < first_with_keys) return connect(*response);
  return api.expect(response->coordinators.size() == 2 && response->coordinators.back().key == round.group, "left out a key") &&
         connect(response->coordinators.back());
}

std::int32_t sample_partition(GroupRound& round) { return round.api.between(0, round.topic.partitions - 1); }

// For the topics of an OffsetFetch response, in either form. `wanted` is empty if the request asked for all offsets.
template <class Topics>
void check_offsets(GroupRound& round, const Topics& topics, const std::vector<std::int32_t>& wanted, std::int16_t version) {
  ApiClient& api = round.api;
  constexpr std::int16_t first_with_epochs = 5;
  std::size_t returned = 0;
  for (const auto& topic : topics) {
    if constexpr (requires { topic.topic_id; }) {
      api.expect(version < first_offsets_by_id || topic.topic_id == round.topic_id, "returned a wrong topic id");
    }
    api.expect(version >= first_offsets_by_id || topic.name == round.topic.name, "returned the topic \"{}\"", topic.name);
    for (const auto& partition : topic.partitions) {
      if (!round.expect_code(partition.error_code, Code::none, "an offset")) return;
      ++returned;
      if (!round.is_exact()) continue;
      const auto known = round.commits.find(partition.partition_index);
      GroupRound::Commit expected = known == round.commits.end() ? GroupRound::Commit{} : known->second;
      if (version < first_with_epochs) expected.leader_epoch = -1;
      const GroupRound::Commit got{partition.committed_offset, partition.committed_leader_epoch,
                                   partition.metadata.value_or("")};
      api.expect(got == expected, "returned offset {}, epoch {} and {} bytes of metadata instead of {}, {} and {}", got.offset,
                 got.leader_epoch, got.metadata.size(), expected.offset, expected.leader_epoch, expected.metadata.size());
    }
  }
  const std::size_t count = wanted.empty() ? round.commits.size() : wanted.size();
  api.expect(returned == count || (wanted.empty() && !round.is_exact()), "returned {} offsets instead of {}", returned, count);
}

void test_unknown_topic_commit(GroupRound& round) {
  ApiClient& api = round.api;
  protocol::OffsetCommitRequest request;
  request.group_id = round.group;
  auto& topic = request.topics.emplace_back();
  topic.name = api.new_name();
  topic.topic_id = Uuid::random(api.random);
  topic.partitions.emplace_back();
  const std::int16_t version = api.version<protocol::OffsetCommitRequest>();
  const auto response = api.call(request, version);
  const auto* const results = response ? api.only(response->topics) : nullptr;
  const auto* const result = results != nullptr ? api.only(results->partitions) : nullptr;
  if (result == nullptr) return;
  api.expect_code(result->error_code,
                  version >= first_offsets_by_id ? Code::unknown_topic_id : Code::unknown_topic_or_partition,
                  "a topic that does not exist");
}

// The group has no members, as with consumers that assign partitions themselves.
void test_offsets_without_members(GroupRound& round) {
  ApiClient& api = round.api;
  test_commit(round, {}, Code::none);
  for (std::int32_t left = api.between(2, 10); left > 0 && api.is_active(); --left) {
    switch (api.random.below(8)) {
      case 0: test_unknown_topic_commit(round); break;
      case 1:
        if (!round.commits.empty()) test_offset_delete(round, Code::none);
        break;
      case 2:
        if (!round.commits.empty()) test_list_groups(round, "Empty", "classic");
        break;
      case 3:
      case 4: test_commit(round, {}, Code::none); break;
      default: test_offset_fetch(round); break;
    }
  }
}

void test_missing_group(GroupRound& round) {
  ApiClient& api = round.api;
  constexpr std::int16_t first_with_not_found = 9;
  const std::int16_t version = api.version<protocol::OffsetCommitRequest>();
  switch (api.random.below(6)) {
    case 0:
      return test_commit(round, {"nobody", api.between(0, 1)},
                         version >= first_with_not_found ? Code::group_id_not_found : Code::illegal_generation, version);
    case 1: return test_delete_group(round, Code::group_id_not_found);
    case 2: return test_offset_delete(round, Code::group_id_not_found);
    case 3: return test_invalid_join(round);
    default: return test_invalid_heartbeat(round);
  }
}

}  // namespace

bool GroupRound::expect_code(std::int16_t code, Code expected, std::string_view subject) {
  if (static_cast<Code>(code) == expected || is_exact()) return api.expect_code(code, expected, subject);
  api.end_round();
  return false;
}

void test_commit(GroupRound& round, const GroupIdentity& as, Code error, std::int16_t version) {
  ApiClient& api = round.api;
  constexpr std::int16_t first_with_epochs = 6;
  constexpr std::int16_t first_with_instances = 7;
  if (version < 0)
    version = api.version<protocol::OffsetCommitRequest>(as.instance_id ? first_with_instances : std::int16_t{0});
  GroupRound::Commit commit{api.one_of<std::int64_t>({0, 1, 1'000, INT64_MAX}), -1, api.one_of({"", "note"})};
  if (version >= first_with_epochs) commit.leader_epoch = api.between(-1, 2);
  const broker::BrokerConfig& config = *api.broker().config;
  const std::int64_t limit = config.integer("offset.metadata.max.bytes");
  const bool fits = 2 * limit <= std::min({config.integer("message.max.bytes"), config.integer("offsets.topic.segment.bytes"),
                                           std::int64_t{INT16_MAX}});
  if (error == Code::none && fits && api.random.chance(1, 6)) {
    commit.metadata.assign(static_cast<std::size_t>(limit + api.between(0, 1)), 'm');
    if (std::ssize(commit.metadata) > limit) error = Code::offset_metadata_too_large;
  }
  protocol::OffsetCommitRequest request;
  request.group_id = round.group;
  request.generation_id_or_member_epoch = as.generation;
  request.member_id = as.member_id;
  request.group_instance_id = as.instance_id;
  request.retention_time_ms = round.retention_ms;
  const std::int32_t index = sample_partition(round);
  const bool is_null = commit.metadata.empty() && api.random.chance(1, 2);
  request.topics.push_back(
      {round.topic.name,
       round.topic_id,
       {{index, commit.offset, commit.leader_epoch, is_null ? std::nullopt : std::optional{commit.metadata}}}});
  const auto response = api.call(request, version);
  const auto* const results = response ? api.only(response->topics) : nullptr;
  const auto* const result = results != nullptr ? api.only(results->partitions) : nullptr;
  if (result == nullptr) return;
  api.expect(version >= first_offsets_by_id ? results->topic_id == round.topic_id : results->name == round.topic.name,
             "returned another topic");
  const std::string subject = fmt::format("generation {} and {} bytes of metadata", as.generation, commit.metadata.size());
  if (round.expect_code(result->error_code, error, subject) && error == Code::none) round.commits[index] = commit;
}

void test_offset_fetch(GroupRound& round) {
  ApiClient& api = round.api;
  protocol::OffsetFetchRequest request;
  const std::int16_t version = api.version<protocol::OffsetFetchRequest>();
  constexpr std::int16_t first_with_all = 2;
  constexpr std::int16_t first_with_groups = 8;  // KIP-709
  std::vector<std::int32_t> wanted;
  if (version < first_with_all || api.random.chance(2, 3)) {
    for (std::int32_t index = 0; index < round.topic.partitions; ++index) wanted.push_back(index);
  }
  if (version < first_with_groups) {
    request.group_id = round.group;
    request.topics.emplace().push_back({round.topic.name, wanted});
    if (wanted.empty()) request.topics.reset();
  } else {
    auto& group = request.groups.emplace_back();
    group.group_id = round.group;
    group.topics.emplace().push_back({round.topic.name, round.topic_id, wanted});
    if (wanted.empty()) group.topics.reset();
  }
  const auto response = api.call(request, version);
  if (!response || !round.expect_code(response->error_code, Code::none, "a group")) return;
  if (version < first_with_groups) return check_offsets(round, response->topics, wanted, version);
  const auto* const group = api.only(response->groups);
  if (group == nullptr || !round.expect_code(group->error_code, Code::none, "a group")) return;
  api.expect(group->group_id == round.group, "returned the group \"{}\"", group->group_id);
  check_offsets(round, group->topics, wanted, version);
}

void test_offset_delete(GroupRound& round, Code error) {
  ApiClient& api = round.api;
  protocol::OffsetDeleteRequest request;
  request.group_id = round.group;
  const std::int32_t index = sample_partition(round);
  request.topics.push_back({round.topic.name, {{index}}});
  const auto response = api.call(request, api.version<protocol::OffsetDeleteRequest>());
  const bool is_for_group = error == Code::group_id_not_found;
  if (!response || !round.expect_code(response->error_code, is_for_group ? error : Code::none, "a group") || is_for_group)
    return;
  const auto* const results = api.only(response->topics);
  const auto* const result = results != nullptr ? api.only(results->partitions) : nullptr;
  if (result != nullptr && round.expect_code(result->error_code, error, "an offset") && error == Code::none)
    round.commits.erase(index);
}

void test_delete_group(GroupRound& round, Code error) {
  ApiClient& api = round.api;
  protocol::DeleteGroupsRequest request;
  request.groups_names = {round.group};
  const auto response = api.call(request, api.version<protocol::DeleteGroupsRequest>());
  const auto* const result = response ? api.only(response->results) : nullptr;
  if (result == nullptr || !api.expect(result->group_id == round.group, "returned another group")) return;
  if (round.expect_code(result->error_code, error, "a group") && error == Code::none) round.commits.clear();
}

// The filters ignore case (KIP-518, KIP-848).
void test_list_groups(GroupRound& round, std::string_view state, std::string_view type) {
  ApiClient& api = round.api;
  protocol::ListGroupsRequest request;
  const std::int16_t version = api.version<protocol::ListGroupsRequest>();
  constexpr std::int16_t first_with_states = 4;
  constexpr std::int16_t first_with_types = 5;
  bool matches = true;
  const auto sample_filter = [&](std::vector<std::string>& filter, std::string_view own, const char* other) {
    if (api.random.chance(1, 3)) return;
    filter = {other};
    if (api.random.chance(1, 4)) return static_cast<void>(matches = false);
    std::string& word = filter.emplace_back(own);
    for (char& letter : word) letter = static_cast<char>(api.random.chance(1, 2) ? letter ^ ('a' - 'A') : letter);
  };
  if (version >= first_with_states) sample_filter(request.states_filter, state, "Dead");
  if (version >= first_with_types) sample_filter(request.types_filter, type, "share");
  const auto response = api.call(request, version);
  if (!response || !round.expect_code(response->error_code, Code::none, "a listing") || !round.is_exact()) return;
  const auto listed = std::ranges::find(response->groups, round.group, [](const auto& one) { return one.group_id; });
  const bool is_listed = listed != response->groups.end();
  api.expect(is_listed == matches, "{} a {} group in the state {}", is_listed ? "did not filter out" : "left out", type, state);
  if (!is_listed) return;
  api.expect((version < first_with_states || listed->group_state == state) &&
                 (version < first_with_types || listed->group_type == type) &&
                 (state == "Empty" || listed->protocol_type == "consumer"),
             "returned the state \"{}\" and the type \"{}\" for a {} group in the state {}", listed->group_state,
             listed->group_type, type, state);
}

void run_group_round(ApiClient& api) {
  const auto topic = std::ranges::find(api.cluster.plan.topics, api.plan.topic, &TopicPlan::name);
  if (topic == api.cluster.plan.topics.end()) return;
  GroupRound round{api, api.new_name(), *topic};
  if (!connect_to_coordinator(round) || !find_topic_id(round)) return;
  round.retention_ms = api.one_of({-1, 3'600'000});
  round.exact_until = api.cluster.now() + std::chrono::seconds{30};  // half of the shortest offset retention
  for (std::int32_t left = api.between(0, 4); left > 0; --left) test_missing_group(round);
  switch (api.random.below(3)) {
    case 0: test_offsets_without_members(round); break;
    case 1: test_classic_member(round); break;
    default: api.cluster.plan.ensemble == 0 ? test_consumer_member(round) : test_classic_member(round); break;
  }
  // An empty group without offsets may be deleted at any time.
  if (round.commits.empty()) return;
  test_offset_fetch(round);
  test_delete_group(round, Code::none);
  test_offset_fetch(round);
  if (!api.random.chance(1, 3)) return;
  // The coordinator checks validate the expiry of this offset.
  constexpr std::int16_t last_with_retention = 4;
  round.retention_ms = api.one_of({0, 1, api.timeout_ms()});
  test_commit(round, {}, Code::none, last_with_retention);
}

}  // namespace squall::scenarios::conformance
