// Requests on a consumer group that exists for one round. It commits offsets of the workload's topic, but reads no records.
//
// The coordinator checks validate each decision under any fault. This round adds what lies around them: argument validation,
// the forms of older versions, and listings. A failover or a timeout changes the group, so a response that depends on the
// group's state is exact only in a quiet period.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/uuid.h"
#include "sim/features/api/conformance/api_client.h"

namespace squall::scenarios::conformance {

// The identity that a request states. The default is that of an administrator.
struct GroupIdentity {
  std::string member_id{};
  std::int32_t generation = -1;
  std::optional<std::string> instance_id{};
};

struct GroupRound {
  struct Commit {
    std::int64_t offset = -1;
    std::int32_t leader_epoch = -1;
    std::string metadata{};
    bool operator==(const Commit&) const = default;
  };

  ApiClient& api;
  std::string group;
  const TopicPlan& topic;
  Uuid topic_id{};
  Instant exact_until{};                     // a session or an offset may expire after this
  std::int64_t retention_ms = -1;            // for OffsetCommit up to version 4
  std::map<std::int32_t, Commit> commits{};  // acknowledged, by partition

  [[nodiscard]] bool is_exact() const { return api.is_quiet() && api.cluster.now() < exact_until; }
  // Like ApiClient::expect_code, for a code that depends on the group's state.
  bool expect_code(std::int16_t code, Code expected, std::string_view subject);
};

void run_group_round(ApiClient& api);

// group_round.cc
// `version` is negative for any that can carry the identity.
void test_commit(GroupRound& round, const GroupIdentity& as, Code error, std::int16_t version = -1);
void test_offset_fetch(GroupRound& round);
void test_offset_delete(GroupRound& round, Code error);
void test_delete_group(GroupRound& round, Code error);
void test_list_groups(GroupRound& round, std::string_view state, std::string_view type);

// group_members.cc
void test_invalid_join(GroupRound& round);
void test_invalid_heartbeat(GroupRound& round);
// Each joins the group, sends requests as its only member, and leaves.
void test_classic_member(GroupRound& round);
void test_consumer_member(GroupRound& round);

}  // namespace squall::scenarios::conformance
