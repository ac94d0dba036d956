// The Kafka APIs, error codes and client ids that request-level faults can name.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "core/protocol/error_code.h"

namespace squall::scenarios {

// How the checks of response times treat an API.
enum class ApiTiming : std::uint8_t {
  usual,
  after_commit,  // a coordinator responds once its writes are committed
  of_group,      // it waits for members, records or other brokers, so its feature's checks judge it instead
};

struct ClientApi {
  std::string_view name;
  protocol::ErrorCode retriable_error{};  // what `error = "retriable"` injects
  ApiTiming timing = ApiTiming::usual;
};

inline constexpr auto client_apis = [] {
  using enum protocol::ErrorCode;
  return std::to_array<ClientApi>({
      {"Produce", not_leader_or_follower},
      {"Fetch", not_leader_or_follower},
      {"ListOffsets", not_leader_or_follower},
      {"Metadata", leader_not_available},
      {"OffsetCommit", not_coordinator, ApiTiming::of_group},
      {"OffsetFetch", not_coordinator, ApiTiming::of_group},
      {"FindCoordinator", coordinator_not_available, ApiTiming::of_group},
      {"JoinGroup", not_coordinator, ApiTiming::of_group},
      {"Heartbeat", not_coordinator, ApiTiming::of_group},
      {"LeaveGroup", not_coordinator, ApiTiming::of_group},
      {"SyncGroup", not_coordinator, ApiTiming::of_group},
      {"DescribeGroups", not_coordinator, ApiTiming::of_group},
      {"ListGroups", coordinator_not_available, ApiTiming::of_group},
      {"ApiVersions", request_timed_out},
      {"CreateTopics", request_timed_out},
      {"DeleteTopics", request_timed_out},
      {"DeleteRecords", not_leader_or_follower},
      {"InitProducerId", not_coordinator},
      {"OffsetForLeaderEpoch", not_leader_or_follower},
      {"AddPartitionsToTxn", not_coordinator},
      {"AddOffsetsToTxn", not_coordinator},
      {"EndTxn", not_coordinator},
      {"TxnOffsetCommit", not_coordinator},
      {"DescribeConfigs", request_timed_out},
      {"AlterConfigs", request_timed_out},
      {"AlterReplicaLogDirs", request_timed_out},
      {"DescribeLogDirs", request_timed_out},
      {"CreatePartitions", request_timed_out},
      {"DeleteGroups", not_coordinator, ApiTiming::after_commit},
      {"ElectLeaders", request_timed_out},
      {"IncrementalAlterConfigs", request_timed_out},
      {"AlterPartitionReassignments", request_timed_out},
      {"ListPartitionReassignments", request_timed_out},
      {"OffsetDelete", not_coordinator, ApiTiming::after_commit},
      {"DescribeQuorum", request_timed_out},
      {"UpdateFeatures", request_timed_out},
      {"DescribeCluster", request_timed_out},
      {"DescribeProducers", not_leader_or_follower},
      {"UnregisterBroker", request_timed_out},
      {"DescribeTransactions", not_coordinator},
      {"ListTransactions", coordinator_not_available},
      {"ConsumerGroupHeartbeat", not_coordinator, ApiTiming::of_group},
      {"ConsumerGroupDescribe", not_coordinator, ApiTiming::after_commit},
      {"ListConfigResources", request_timed_out},
      {"DescribeTopicPartitions", leader_not_available},
      {"ShareGroupHeartbeat", not_coordinator, ApiTiming::of_group},
      {"ShareGroupDescribe", not_coordinator, ApiTiming::after_commit},
      {"ShareFetch", share_session_not_found, ApiTiming::of_group},
      {"ShareAcknowledge", share_session_not_found, ApiTiming::of_group},
      {"DescribeShareGroupOffsets", not_coordinator, ApiTiming::of_group},
  });
}();

// The values of the parameter `api`.
inline constexpr auto client_api_names = [] {
  std::array<std::string_view, client_apis.size() + 1> names{"any"};
  for (std::size_t at = 0; at < client_apis.size(); ++at) names.at(at + 1) = client_apis.at(at).name;
  return names;
}();

// For any other API, a row without a name.
[[nodiscard]] const ClientApi& client_api_of(std::int16_t api_key);

// The value of the parameter `error` that stands for the API's usual transient error.
inline constexpr std::string_view retriable_error_word = "retriable";

// Empty for "any".
[[nodiscard]] std::optional<std::int16_t> api_key_named(std::string_view name);

// The values of the parameter `error`: `retriable_error_word`, and Kafka's name of each code that does not mean success.
[[nodiscard]] std::span<const std::string_view> injectable_error_names();
// Empty for `retriable_error_word`.
[[nodiscard]] std::optional<std::int16_t> error_code_named(std::string_view name);

// Whether `text` matches `pattern`, in which `*` stands for any characters.
[[nodiscard]] bool matches_wildcards(std::string_view pattern, std::string_view text);

}  // namespace squall::scenarios
