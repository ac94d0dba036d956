#include "broker/groups/core/assignors.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/base/random.h"

namespace squall::broker {
namespace {

constexpr Uuid a{1, 1};
constexpr Uuid b{1, 2};

PartitionSet range(Uuid topic, std::int32_t from, std::int32_t to) {
  PartitionSet set;
  for (std::int32_t index = from; index < to; ++index) set.push_back({topic, index});
  return set;
}

AssignedMember member(const std::string& id, std::vector<Uuid> topics, PartitionSet has = {}) {
  return {.id = id, .instance_id = std::nullopt, .topics = std::move(topics), .has = std::move(has)};
}

TEST(RangeAssignor, GivesNeighboursOfEachTopicInTheOrderOfNames) {
  const auto given = assign("range", {member("y", {a, b}), member("x", {a, b}), member("z", {b})}, {{a, 5}, {b, 3}});
  EXPECT_EQ(given.at("x"), together(range(a, 0, 3), range(b, 0, 1)));
  EXPECT_EQ(given.at("y"), together(range(a, 3, 5), range(b, 1, 2)));
  EXPECT_EQ(given.at("z"), range(b, 2, 3));
}

TEST(RangeAssignor, GoesByInstancesFirstSoThatTheyKeepWhatTheyHad) {
  AssignedMember back = member("zz-new-id", {a});
  back.instance_id = "one";
  const auto given = assign("range", {member("x", {a}), back}, {{a, 4}});
  EXPECT_EQ(given.at("zz-new-id"), range(a, 0, 2));
}

TEST(UniformAssignor, MembersKeepWhatTheyHaveAsFarAsAllHaveAsMany) {
  const auto given =
      assign("uniform", {member("x", {a}, range(a, 0, 6)), member("y", {a}, range(a, 6, 12)), member("z", {a})}, {{a, 12}});
  for (const auto& [id, partitions] : given) EXPECT_EQ(partitions.size(), 4U) << id;
  EXPECT_EQ(common(given.at("x"), range(a, 0, 6)).size(), 4U);
  EXPECT_EQ(common(given.at("y"), range(a, 6, 12)).size(), 4U);
}

TEST(UniformAssignor, ATopicThatIsGoneOrNotSubscribedToIsGivenUp) {
  const auto given = assign("uniform", {member("x", {a}, together(range(a, 0, 9), range(b, 0, 2)))}, {{a, 3}});
  EXPECT_EQ(given.at("x"), range(a, 0, 3));
}

TEST(Assignors, EveryPartitionHasOneOwnerWhoSubscribesToIt) {
  Random random{1};
  for (int run = 0; run < 300; ++run) {
    TopicSizes sizes;
    for (std::uint64_t i = 0; i < 1 + random.below(6); ++i) sizes[{1, i}] = static_cast<std::int32_t>(random.below(20));
    std::vector<AssignedMember> members;
    Assignments before;
    for (int round = 0; round < 3; ++round) {
      const std::uint64_t count = 1 + random.below(8);
      members.clear();
      for (std::uint64_t i = 0; i < count; ++i) {
        AssignedMember one = member("m" + std::to_string(i), {}, before["m" + std::to_string(i)]);
        for (const auto& [topic, size] : sizes) {
          if (random.chance(2, 3)) one.topics.push_back(topic);
        }
        members.push_back(std::move(one));
      }
      const std::string_view assignor = random.chance(1, 2) ? "uniform" : "range";
      const Assignments given = assign(assignor, members, sizes);
      PartitionSet owned;
      std::size_t wanted = 0;
      for (const AssignedMember& one : members) {
        for (const GroupPartition& partition : given.at(one.id)) {
          EXPECT_TRUE(std::ranges::binary_search(one.topics, partition.topic));
          owned.push_back(partition);
        }
      }
      for (const auto& [topic, size] : sizes) {
        const bool anybody =
            std::ranges::any_of(members, [&](const auto& one) { return std::ranges::binary_search(one.topics, topic); });
        if (anybody) wanted += static_cast<std::size_t>(size);
      }
      std::ranges::sort(owned);
      EXPECT_EQ(std::ranges::adjacent_find(owned), owned.end());
      EXPECT_EQ(owned.size(), wanted);
      before = given;
    }
  }
}

TEST(UniformAssignor, DropsANegativeIndexFromAClassicLeader) {
  EXPECT_EQ(assign("uniform", {member("x", {a}, range(a, -1, 2))}, {{a, 3}}).at("x"), range(a, 0, 3));
}

}  // namespace
}  // namespace squall::broker
