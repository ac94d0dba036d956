// Requests that create, change, describe and delete topics, and those that describe the cluster.
//
// A controller or broker with stale metadata may not know a recent change, and a broker may forward a request twice. Outcomes
// that depend on either are exact only in a quiet period. All others are exact under any fault.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/uuid.h"
#include "sim/features/api/conformance/api_client.h"

namespace squall::scenarios::conformance {

// Topics of this client that may exist and are no longer needed.
using UnusedTopics = std::vector<std::string>;
[[nodiscard]] bool has_room_for_topic(const ApiClient& api, const UnusedTopics& unused);
[[nodiscard]] bool may_delete_topics(const ApiClient& api);
void delete_unused_topics(ApiClient& api, UnusedTopics& unused);

// A topic without records, as the acknowledged requests of one round have made it.
struct AdminTopic {
  std::string name;
  Uuid id{};  // zero until a response names it
  std::size_t replication = 1;
  std::vector<std::vector<std::int32_t>> replicas{};  // by partition; empty if the controller chose them
  std::map<std::string, std::string> configs{};

  [[nodiscard]] std::int32_t partitions() const { return static_cast<std::int32_t>(replicas.size()); }
};

inline constexpr std::int32_t unknown_broker_id = 9'999;
[[nodiscard]] std::string sample_invalid_topic_name(ApiClient& api);

// topic_requests.cc
void run_topic_round(ApiClient& api, UnusedTopics& unused);
// Changes nothing: each request is invalid or only validates.
void test_topic_validation(ApiClient& api);

// config_requests.cc
struct ConfigSample {
  std::string key;
  std::string value;
  bool is_valid = true;
};
[[nodiscard]] ConfigSample sample_topic_config(ApiClient& api);
void test_alter_configs(ApiClient& api, AdminTopic& topic);
void test_describe_configs(ApiClient& api, const AdminTopic& topic);
void test_broker_configs(ApiClient& api);

// describe_requests.cc
// Sets `topic.id` if the response has it.
void test_topic_metadata(ApiClient& api, AdminTopic& topic);
void test_topic_pages(ApiClient& api, const AdminTopic& topic);
void test_missing_topic(ApiClient& api, const std::string& name, bool has_existed);
void run_cluster_round(ApiClient& api, UnusedTopics& unused);

}  // namespace squall::scenarios::conformance
