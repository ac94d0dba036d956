#include "core/client/assignor.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/base/random.h"
#include "core/client/consumer_protocol.h"

namespace squall::client {
namespace {

TopicPartition at(std::string topic, int partition) { return {std::move(topic), PartitionIndex{partition}}; }

std::vector<TopicPartition> run_of(const std::string& topic, int from, int to) {
  std::vector<TopicPartition> list;
  for (int index = from; index < to; ++index) list.push_back(at(topic, index));
  return list;
}

MemberSubscription member(std::string id, std::vector<std::string> topics, std::vector<TopicPartition> owned = {},
                          int generation = -1) {
  return {.member_id = std::move(id),
          .instance_id = std::nullopt,
          .topics = std::move(topics),
          .owned = std::move(owned),
          .generation = generation};
}

std::size_t moves(const Assignments& before, const Assignments& after) {
  std::size_t count = 0;
  for (const auto& [id, partitions] : after) {
    const auto had = before.find(id);
    for (const TopicPartition& one : partitions) {
      count += had == before.end() || std::ranges::find(had->second, one) == had->second.end() ? 1U : 0U;
    }
  }
  return count;
}

TEST(AssignorTest, RangeGivesNeighboursAndTheFirstMembersOneMore) {
  const std::vector members{member("b", {"orders"}), member("a", {"orders", "bills"}), member("c", {"orders"})};
  const auto given = assign_partitions(Assignor::range, members, {{"orders", 7}, {"bills", 2}});
  auto first = run_of("bills", 0, 2);
  for (const TopicPartition& one : run_of("orders", 0, 3)) first.push_back(one);
  EXPECT_EQ(given.at("a"), first);
  EXPECT_EQ(given.at("b"), run_of("orders", 3, 5));
  EXPECT_EQ(given.at("c"), run_of("orders", 5, 7));
}

TEST(AssignorTest, RangeTakesStaticMembersFirstByTheirInstanceIds) {
  std::vector members{member("a", {"orders"}), member("z", {"orders"}), member("y", {"orders"})};
  members[1].instance_id = "1";
  members[2].instance_id = "2";
  const auto given = assign_partitions(Assignor::range, members, {{"orders", 3}});
  EXPECT_EQ(given.at("z"), run_of("orders", 0, 1));
  EXPECT_EQ(given.at("y"), run_of("orders", 1, 2));
  EXPECT_EQ(given.at("a"), run_of("orders", 2, 3));
}

TEST(AssignorTest, RoundRobinGoesOnAcrossTopicsAndPassesOverWhoDoesNotSubscribe) {
  const std::vector members{member("a", {"one"}), member("b", {"one", "two"}), member("c", {"one", "two", "three"})};
  const auto given = assign_partitions(Assignor::round_robin, members, {{"one", 1}, {"two", 2}, {"three", 3}});
  EXPECT_EQ(given.at("a"), run_of("one", 0, 1));
  // By name: one, three, two. As in Java: a takes one-0, c all of three, b and c share two.
  EXPECT_EQ(given.at("b"), run_of("two", 0, 1));
  auto last = run_of("three", 0, 3);
  last.push_back(at("two", 1));
  EXPECT_EQ(given.at("c"), last);
}

TEST(AssignorTest, StickyMovesNoMoreThanANewcomerNeeds) {
  std::vector members{member("a", {"orders"}, run_of("orders", 0, 5), 3), member("b", {"orders"}, run_of("orders", 5, 10), 3)};
  members.push_back(member("c", {"orders"}));
  const auto given = assign_partitions(Assignor::sticky, members, {{"orders", 10}});
  EXPECT_EQ(given.at("c").size(), 3U);
  EXPECT_EQ(moves({{"a", members[0].owned}, {"b", members[1].owned}}, given), 3U);
}

TEST(AssignorTest, CooperativeStickyGivesNothingThatAnotherStillHas) {
  const std::vector members{member("a", {"orders"}, run_of("orders", 0, 4), 3), member("b", {"orders"})};
  const auto first = assign_partitions(Assignor::cooperative_sticky, members, {{"orders", 4}});
  EXPECT_EQ(first.at("a").size(), 2U);
  EXPECT_TRUE(first.at("b").empty()) << "a has to let them go first";
  const std::vector again{member("a", {"orders"}, first.at("a"), 4), member("b", {"orders"}, {}, 4)};
  const auto second = assign_partitions(Assignor::cooperative_sticky, again, {{"orders", 4}});
  EXPECT_EQ(second.at("a"), first.at("a"));
  EXPECT_EQ(second.at("b").size(), 2U);
}

TEST(AssignorTest, OfTwoThatClaimAPartitionTheLaterGenerationHasIt) {
  const std::vector members{member("old", {"orders"}, run_of("orders", 0, 2), 3),
                            member("new", {"orders"}, run_of("orders", 0, 2), 5)};
  const auto given = assign_partitions(Assignor::cooperative_sticky, members, {{"orders", 2}});
  EXPECT_EQ(given.at("new").size(), 1U);
  EXPECT_TRUE(given.at("old").empty());
}

TEST(AssignorTest, EveryAssignorGivesEachPartitionOnceAndStickyOnesEvenly) {
  Random random{7};
  for (int round = 0; round < 200; ++round) {
    const auto count = static_cast<std::size_t>(random.between(1, 12));
    const auto partitions = static_cast<std::int32_t>(random.between(1, 60));
    std::vector<MemberSubscription> members;
    for (std::size_t index = 0; index < count; ++index) members.push_back(member(std::to_string(index), {"orders"}));
    for (std::int32_t index = 0; index < partitions; ++index) {
      const auto owner = static_cast<std::size_t>(random.below(count + 1));
      if (owner < count) members[owner].owned.push_back(at("orders", index));
    }
    for (const auto assignor : {Assignor::range, Assignor::round_robin, Assignor::sticky}) {
      std::vector<TopicPartition> all;
      std::size_t least = SIZE_MAX;
      std::size_t most = 0;
      for (const auto& [id, given] : assign_partitions(assignor, members, {{"orders", partitions}})) {
        all.insert(all.end(), given.begin(), given.end());
        least = std::min(least, given.size());
        most = std::max(most, given.size());
      }
      std::ranges::sort(all);
      ASSERT_EQ(all, run_of("orders", 0, partitions)) << to_string(assignor) << " in round " << round;
      ASSERT_LE(most - least, 1U) << to_string(assignor) << " in round " << round;
    }
  }
}

TEST(ConsumerProtocolTest, TellsTheLeaderWhatAMemberHas) {
  const MemberSubscription told = member("", {"bills", "orders"}, run_of("orders", 1, 4), 9);
  for (const auto assignor : {Assignor::sticky, Assignor::cooperative_sticky}) {
    MemberSubscription heard;
    ASSERT_TRUE(read_subscription(assignor, write_subscription(assignor, told), heard));
    EXPECT_EQ(heard.topics, told.topics);
    EXPECT_EQ(heard.owned, told.owned) << to_string(assignor);
    EXPECT_EQ(heard.generation, 9);
  }
  MemberSubscription heard;
  ASSERT_TRUE(read_subscription(Assignor::range, write_subscription(Assignor::range, told), heard));
  EXPECT_TRUE(heard.owned.empty()) << "an eager member has let everything go";
}

TEST(ConsumerProtocolTest, ReadsWhatOlderAndNewerMembersWrite) {
  // Version 0, as librdkafka of 2016: one topic, no user data.
  const ByteBuffer old{0, 0, 0, 0, 0, 1, 0, 1, 'a', 0xFF, 0xFF, 0xFF, 0xFF};
  MemberSubscription heard;
  ASSERT_TRUE(read_subscription(Assignor::range, old, heard));
  EXPECT_EQ(heard.topics, std::vector<std::string>{"a"});
  ByteBuffer future = write_subscription(Assignor::range, member("", {"a"}));
  future[1] = 9;
  future.push_back(42);
  ASSERT_TRUE(read_subscription(Assignor::range, future, heard));
  EXPECT_EQ(heard.topics, std::vector<std::string>{"a"});
  EXPECT_FALSE(read_subscription(Assignor::range, ByteBuffer{0, 1, 0}, heard));
  EXPECT_FALSE(read_assignment(ByteBuffer{0}));
  EXPECT_EQ(read_assignment({}), std::vector<TopicPartition>{});
  EXPECT_EQ(read_assignment(write_assignment(run_of("a", 0, 3))), run_of("a", 0, 3));
}

}  // namespace
}  // namespace squall::client
