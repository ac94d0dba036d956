// The Kafka APIs, error codes and client ids that request-level faults can name.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace squall::scenarios {

// The values of the parameter `api`.
inline constexpr auto client_api_names = std::to_array<std::string_view>({"any",
                                                                          "Produce",
                                                                          "Fetch",
                                                                          "ListOffsets",
                                                                          "Metadata",
                                                                          "OffsetCommit",
                                                                          "OffsetFetch",
                                                                          "FindCoordinator",
                                                                          "JoinGroup",
                                                                          "Heartbeat",
                                                                          "LeaveGroup",
                                                                          "SyncGroup",
                                                                          "DescribeGroups",
                                                                          "ListGroups",
                                                                          "ApiVersions",
                                                                          "CreateTopics",
                                                                          "DeleteTopics",
                                                                          "DeleteRecords",
                                                                          "InitProducerId",
                                                                          "OffsetForLeaderEpoch",
                                                                          "AddPartitionsToTxn",
                                                                          "AddOffsetsToTxn",
                                                                          "EndTxn",
                                                                          "TxnOffsetCommit",
                                                                          "DescribeConfigs",
                                                                          "AlterConfigs",
                                                                          "AlterReplicaLogDirs",
                                                                          "DescribeLogDirs",
                                                                          "CreatePartitions",
                                                                          "DeleteGroups",
                                                                          "ElectLeaders",
                                                                          "IncrementalAlterConfigs",
                                                                          "AlterPartitionReassignments",
                                                                          "ListPartitionReassignments",
                                                                          "OffsetDelete",
                                                                          "DescribeQuorum",
                                                                          "UpdateFeatures",
                                                                          "DescribeCluster",
                                                                          "DescribeProducers",
                                                                          "UnregisterBroker",
                                                                          "DescribeTransactions",
                                                                          "ListTransactions",
                                                                          "ConsumerGroupHeartbeat",
                                                                          "ConsumerGroupDescribe",
                                                                          "ListConfigResources",
                                                                          "DescribeTopicPartitions"});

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
