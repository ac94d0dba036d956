// ACLs limit the topics that the regular expression of a KIP-848 member matches.
#include "tests/broker/groups/consumer_fixture.h"

namespace squall::broker {
namespace {

struct SwitchedFilter final : TopicFilter {
  [[nodiscard]] bool passes(std::string_view /*topic*/) const override { return allows; }
  [[nodiscard]] std::uint64_t version() const override { return changes; }
  void set(bool allowed) {
    allows = allowed;
    ++changes;
  }

  bool allows = true;
  std::uint64_t changes = 0;
};

using GroupTopicFilter = ConsumerFixture;

TEST_F(GroupTopicFilter, TargetFollowsTheAclsAlthoughAnotherMemberNamesTheTopic) {
  SwitchedFilter filter;
  at.topic_filter = &filter;
  Request by_regex = joining("a", {});
  by_regex.subscribed_topic_regex = "ord.*";
  (void)heed(by_regex);
  std::int32_t epoch = heed(joining("b", {"orders"})).member_epoch;
  const auto has_target_after = [&](bool allowed) {
    filter.set(allowed);
    epoch = heed(beat("b", epoch, PartitionSet{})).member_epoch;
    return !described_consumers().members.at(0).target_assignment.topic_partitions.empty();
  };
  EXPECT_TRUE(has_target_after(true));
  EXPECT_EQ(epoch, 2) << "an unrelated ACL starts no epoch";
  EXPECT_FALSE(has_target_after(false));
  EXPECT_TRUE(has_target_after(true));
  at.topic_filter = nullptr;
}

}  // namespace
}  // namespace squall::broker
