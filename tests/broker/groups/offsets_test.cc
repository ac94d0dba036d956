#include "broker/groups/core/coordinator_key.h"
#include "tests/broker/groups/fixture.h"

namespace squall::broker {
namespace {

using GroupOffsetsTest = GroupFixture;

TEST(CoordinatorKey, IsTheHashOfAJavaString) {
  EXPECT_EQ(coordinator_partition("", 50), 0);
  EXPECT_EQ(coordinator_partition("a", 50), 97 % 50);
  EXPECT_EQ(coordinator_partition("hello", 50), 99'162'322 % 50);
  EXPECT_EQ(coordinator_partition("polygenelubricants", 50), 0) << "its hash has no positive counterpart";
  EXPECT_EQ(coordinator_partition("\xC3\xA9", 1000), 0xE9);
  EXPECT_EQ(coordinator_partition("\xF0\x9F\x98\x80", 1'000'000'000), 0xD83D * 31 + 0xDE00) << "two units of UTF-16";
  EXPECT_EQ(coordinator_partition("\xFF", 100'000), 0xFFFD);
}

TEST_F(GroupOffsetsTest, WhatIsCommittedIsThereForSuccessors) {
  const auto members = stable(1);
  EXPECT_EQ(committed(), -1);
  EXPECT_EQ(commit(members[0], generation, 42, "so far"), ErrorCode::none);
  EXPECT_EQ(after[last], core->position());
  restart();
  EXPECT_EQ(committed(), 42);
  FetchGroupOffsets all;
  all.group_id = "billing";
  all.topics = std::nullopt;
  const auto* response = answer<protocol::OffsetFetchResponse::OffsetFetchResponseGroup>(ask(all));
  ASSERT_TRUE(response != nullptr && response->topics.size() == 1);
  const auto& partition = response->topics[0].partitions.at(0);
  EXPECT_EQ(partition.committed_leader_epoch, 3);
  EXPECT_EQ(partition.metadata, "so far");
}

// The next coordinator does not know of it, and would begin anew with its number.
TEST_F(GroupOffsetsTest, AGenerationInWhichNobodyWasGivenAShareCommitsNothing) {
  const auto members = stable(1);
  (void)join({.version = 3});
  const auto* again = joined(join({.member = members[0]}));
  ASSERT_TRUE(again != nullptr && again->generation_id == generation + 1);
  (void)join({.version = 3});
  EXPECT_EQ(state(), "PreparingRebalance");
  EXPECT_EQ(commit(members[0], generation + 1, 42), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(committed(), -1);
}

TEST_F(GroupOffsetsTest, OnlyMembersCommitForAGroupThatHasAny) {
  EXPECT_EQ(commit("", -1, 1), ErrorCode::none) << "a client that manages its partitions by itself";
  EXPECT_EQ(commit("somebody", 5, 1), ErrorCode::unknown_member_id);
  const auto members = stable(1);
  const std::size_t records = log.size();
  EXPECT_EQ(commit("", -1, 9), ErrorCode::unknown_member_id);
  EXPECT_EQ(commit("somebody", generation, 9), ErrorCode::unknown_member_id);
  EXPECT_EQ(commit(members[0], generation - 1, 9), ErrorCode::illegal_generation);
  EXPECT_EQ(log.size(), records);
  EXPECT_EQ(committed(), 1);
}

TEST_F(GroupOffsetsTest, AGroupThatIsNotThereIsNamedToThoseWhoKnowTheError) {
  EXPECT_EQ(commit("m", 3, 1, "", "orders", 8), ErrorCode::illegal_generation);
  EXPECT_EQ(commit("m", 3, 1, "", "orders", 9), ErrorCode::group_id_not_found);
}

TEST_F(GroupOffsetsTest, MetadataHasItsLimit) {
  EXPECT_EQ(commit("", -1, 1, std::string(4096, 'm')), ErrorCode::none);
  EXPECT_EQ(commit("", -1, 2, std::string(4097, 'm')), ErrorCode::offset_metadata_too_large);
  EXPECT_EQ(committed(), 1);
}

TEST_F(GroupOffsetsTest, ACommitIsASignOfLife) {
  const auto members = stable(1);
  for (int i = 0; i < 5; ++i) {
    pass(9s);
    EXPECT_EQ(commit(members[0], generation, i), ErrorCode::none);
  }
}

TEST_F(GroupOffsetsTest, OffsetsExpireAWeekAfterTheGroupIsEmpty) {
  const auto members = stable(1);
  ASSERT_EQ(commit(members[0], generation, 42), ErrorCode::none);
  for (int day = 0; day < 9; ++day) {
    for (int i = 0; i < 24 * 360; i += 6) {
      pass(1min - 51s);
      (void)heartbeat(members[0], generation);
    }
  }
  leave(members[0]);
  pass(24h * 7 - 11min);
  EXPECT_EQ(committed(), 42) << "as long as it was empty, not as long ago as it committed";
  pass(22min);
  EXPECT_EQ(committed(), -1);
  EXPECT_EQ(core->size(), 0U) << "and the group goes with them";
  restart();
  EXPECT_EQ(core->size(), 0U);
}

TEST_F(GroupOffsetsTest, Kafka13636NothingExpiresWhileAGroupRebalances) {
  ASSERT_EQ(commit("", -1, 42), ErrorCode::none);
  pass(24h * 7 - 1min);
  (void)join({.session_ms = 1'800'000, .rebalance_ms = 1'800'000, .version = 3});
  pass(3s);
  ASSERT_EQ(state(), "CompletingRebalance");
  pass(20min);
  EXPECT_EQ(committed(), 42);
}

TEST_F(GroupOffsetsTest, WhatAGroupSubscribesToCannotBeDeleted) {
  const auto members = stable(1);
  ASSERT_EQ(commit(members[0], generation, 42), ErrorCode::none);
  ASSERT_EQ(commit(members[0], generation, 43, "", "old"), ErrorCode::none);
  protocol::OffsetDeleteRequest request;
  request.group_id = "billing";
  request.topics = {{"orders", {{0}}}, {"old", {{0}}}};
  const auto* response = answer<protocol::OffsetDeleteResponse>(ask(request, 0));
  ASSERT_TRUE(response != nullptr && response->topics.size() == 2);
  EXPECT_EQ(response->topics[0].partitions[0].error_code, to_wire(ErrorCode::group_subscribed_to_topic));
  EXPECT_EQ(response->topics[1].partitions[0].error_code, 0);
  EXPECT_EQ(committed("orders"), 42);
  EXPECT_EQ(committed("old"), -1);
  restart();
  EXPECT_EQ(committed("old"), -1);
}

TEST_F(GroupOffsetsTest, ATopicThatIsDeletedTakesItsOffsetsAlong) {
  ASSERT_EQ(commit("", -1, 42), ErrorCode::none);
  ASSERT_EQ(commit("", -1, 43, "", "old"), ErrorCode::none);
  EXPECT_EQ(core->committed_topics(), (std::set<std::string>{"old", "orders"}));
  take(core->topics_deleted({"old"}, topics));
  EXPECT_EQ(committed("old"), -1);
  EXPECT_EQ(committed("orders"), 42);
  take(core->topics_deleted({"orders"}, topics));
  EXPECT_EQ(core->size(), 0U);
}

TEST_F(GroupOffsetsTest, OnlyAGroupWithoutMembersIsDeleted) {
  using Result = protocol::DeleteGroupsResponse::DeletableGroupResult;
  const auto remove = [&] { return answer<Result>(ask(DeleteGroup{"billing"}))->error_code; };
  EXPECT_EQ(remove(), to_wire(ErrorCode::group_id_not_found));
  const auto members = stable(1);
  ASSERT_EQ(commit(members[0], generation, 42), ErrorCode::none);
  EXPECT_EQ(remove(), to_wire(ErrorCode::non_empty_group));
  leave(members[0]);
  EXPECT_EQ(remove(), 0);
  EXPECT_EQ(after[last], core->position());
  EXPECT_EQ(described().error_code, to_wire(ErrorCode::group_id_not_found));
  EXPECT_EQ(described(5).error_code, 0) << "older clients know no such error";
  EXPECT_EQ(committed(), -1);
  restart();
  EXPECT_EQ(core->size(), 0U);
}

TEST_F(GroupOffsetsTest, GroupsAreListedWithTheirStates) {
  ASSERT_EQ(commit("", -1, 42), ErrorCode::none);
  auto listed = core->list();
  ASSERT_EQ(listed.size(), 1U);
  EXPECT_EQ(listed[0].protocol_type, "");
  EXPECT_EQ(listed[0].state, "Empty");
  (void)stable(2);
  listed = core->list();
  EXPECT_EQ(listed[0].protocol_type, "consumer");
  EXPECT_EQ(listed[0].state, "Stable");
  EXPECT_EQ(described().members.size(), 2U);
}

}  // namespace
}  // namespace squall::broker
