// The checks of consumer groups: each is shown a violation of its property, and what looks like one and is none.
#include "sim/features/groups/history/group_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <optional>

#include "sim/features/api/history/api_waivers.h"
#include "sim/features/groups/nodes/coordinator_checks.h"

namespace squall::scenarios {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr std::string_view billing = "billing";

Instant moment(int second) { return Instant{seconds{second}}; }

class GroupChecksTest : public testing::Test {
 protected:
  GroupChecksTest() {
    first = history.partition_id("orders", 0);
    second = history.partition_id("orders", 1);
  }
  void given(std::string_view member, int generation, const std::vector<PartitionId>& partitions) {
    groups.one_owner.given(history, billing, member, generation, partitions, moment(1));
    groups.released.given(history, billing, member, generation, partitions, moment(1));
    groups.generations.given(billing, member, generation, moment(1));
  }
  void let_go(std::string_view member, const std::vector<PartitionId>& partitions) {
    groups.released.let_go(billing, member, partitions);
  }
  // Without an answer if `done` is not given.
  void commit(std::int64_t offset, int sent, std::optional<int> done, int generation = 1) {
    GroupCommit told{.group = billing, .partition = first, .generation = generation, .offset = offset, .at = moment(sent)};
    groups.commits.sent(told);
    if (!done) return;
    told.at = moment(*done);
    groups.commits.done(history, told);
  }
  void found(std::int64_t offset, int asked, int generation = 1) {
    groups.commits.found(history, {.group = billing,
                                   .partition = first,
                                   .generation = generation,
                                   .offset = offset,
                                   .asked = moment(asked),
                                   .at = moment(asked + 1),
                                   .joined = moment(asked)});
  }
  // `count` records, acknowledged from offset 0 on.
  void write(std::uint32_t count) {
    for (std::uint32_t one = 0; one < count; ++one) static_cast<void>(history.partition(first).next_sequence(0));
    history.partition(first).note(0, 0, 0, Slot::acknowledged, count);
  }
  std::vector<std::string_view> broken() const {
    std::vector<std::string_view> names;
    for (const Finding& finding : checks.findings()) names.push_back(finding.check);
    return names;
  }

  CheckList checks;
  History history;
  GroupChecks groups{checks, history};
  PartitionId first = 0;
  PartitionId second = 0;
};

TEST_F(GroupChecksTest, APartitionMayHaveAnotherOwnerInTheNextGeneration) {
  given("a", 1, {first, second});
  let_go("a", {first, second});
  given("b", 2, {first});
  given("a", 2, {second});
  EXPECT_THAT(broken(), IsEmpty());
}

TEST_F(GroupChecksTest, TwoOwnersInOneGenerationAreNoticed) {
  given("a", 1, {first});
  let_go("a", {first});
  given("b", 1, {first});
  EXPECT_THAT(broken(), ElementsAre("one_owner_a_generation"));
  EXPECT_THAT(checks.findings()[0].what, HasSubstr("orders/0, which a owns"));
}

TEST_F(GroupChecksTest, APartitionThatAMemberStillHoldsMustNotBeGivenAway) {
  given("a", 1, {first});
  given("b", 2, {first});  // a may be no member any more
  EXPECT_THAT(broken(), IsEmpty());
  given("a", 2, {});  // but it is
  EXPECT_THAT(broken(), ElementsAre("released_before_given"));
}

TEST_F(GroupChecksTest, WhoWasThrownOutMayHoldOnForAWhile) {
  given("a", 1, {first});
  given("b", 2, {first});
  let_go("a", {first});
  groups.released.joined_anew(billing, "a");
  given("a", 3, {second});
  EXPECT_THAT(broken(), IsEmpty());
}

// A member was paused when its answer came, and was thrown out meanwhile (cooperative_under_faults, seed 34).
TEST_F(GroupChecksTest, AnAssignmentThatIsReadLateTakesNothingFromAnybody) {
  given("a", 2, {first});
  given("b", 1, {first});
  given("a", 3, {first});
  EXPECT_THAT(broken(), IsEmpty());
}

// Of the consumer protocol: a member goes from epoch to epoch at its own pace, and leaves some out.
TEST_F(GroupChecksTest, WhoIsStillAMemberInALaterEpochHadNotBeenThrownOut) {
  given("a", 1, {first});
  given("b", 2, {first});
  let_go("a", {first});
  given("a", 3, {second});
  EXPECT_THAT(broken(), ElementsAre("released_before_given"));
}

TEST_F(GroupChecksTest, UpgradeExemptsOnlyOwnersFromEarlierGenerations) {
  given("a", 1, {first});
  given("b", 2, {second});
  EXPECT_THAT(groups.released.upgraded(billing, 2), ElementsAre("a"));
  given("c", 3, {first, second});
  given("a", 3, {});
  EXPECT_THAT(broken(), IsEmpty());
  given("b", 3, {});
  EXPECT_THAT(broken(), ElementsAre("released_before_given"));
}

TEST_F(GroupChecksTest, OnlyAnEvictedOwnerNeedNotRevoke) {
  given("a#1.1", 1, {first});
  given("b#1.1", 1, {second});
  groups.released.evicted(billing, "a");
  given("c#1.1", 2, {first, second});
  given("a#1.1", 2, {});
  EXPECT_THAT(broken(), IsEmpty());
  given("b#1.1", 2, {});
  EXPECT_THAT(broken(), ElementsAre("released_before_given"));
}

TEST_F(GroupChecksTest, OnlyAnOwnerThatWasAdmittedAgainHadLeftTheGroup) {
  given("a#1.1", 1, {first});
  given("b#1.1", 1, {second});
  given("c#1.1", 2, {first, second});
  groups.released.upgraded(billing, 2);
  groups.released.admitted(billing, "a");
  given("a#1.1", 3, {});
  EXPECT_THAT(broken(), IsEmpty());
  given("b#1.1", 3, {});
  EXPECT_THAT(broken(), ElementsAre("released_before_given"));
}

TEST_F(GroupChecksTest, AGenerationThatFallsIsNoticed) {
  given("a", 7, {});
  groups.generations.asks(billing, "b");
  given("b", 6, {});
  EXPECT_THAT(broken(), ElementsAre("generations_grow"));
  EXPECT_EQ(groups.generations.generations(billing), 1U);
}

TEST_F(GroupChecksTest, ACommitThatWentBackIsNoticed) {
  write(30);
  commit(10, 1, 2);
  commit(20, 3, 4);
  found(20, 5);
  EXPECT_THAT(broken(), IsEmpty());
  found(10, 6);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, WhoIsOfAnOlderGenerationNeedNotFindWhatCameLater) {
  write(30);
  commit(10, 1, 2);
  found(-1, 5, 0);
  EXPECT_THAT(broken(), IsEmpty());
  found(-1, 5, 1);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, ACommitThatIsGoneIsNoticed) {
  write(30);
  found(-1, 0);
  commit(10, 1, 2);
  EXPECT_THAT(broken(), IsEmpty());
  found(-1, 3);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, ACommitWithoutAnAnswerMayBeDoneLater) {
  write(30);
  commit(10, 1, std::nullopt);
  commit(20, 3, 4);
  found(20, 5);
  found(10, 6);
  EXPECT_THAT(broken(), IsEmpty());
}

TEST_F(GroupChecksTest, ACommitWithoutAnAnswerIsNotDoneOnceALaterGenerationHasCommitted) {
  write(30);
  commit(10, 1, std::nullopt, 1);
  commit(20, 3, 4, 2);
  found(10, 5, 1);  // it may ask a coordinator that does not know of the second one
  found(20, 5, 2);
  EXPECT_THAT(broken(), IsEmpty());
  found(10, 6, 2);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, ACommitBeyondTheLogIsNoticed) {
  write(5);
  commit(6, 1, 2);
  found(6, 3);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, ACommitBeyondWhatWasProcessedIsNoticed) {
  write(10);
  DeliveredAtLeastOnce& delivered = groups.delivered;
  delivered.begins(billing, first, 0);
  delivered.processed(billing, first, 0, 4);
  delivered.processed(billing, first, 3, 6);
  EXPECT_EQ(delivered.repeated(billing), 1U);
  EXPECT_EQ(delivered.frontier(billing, first), 6);
  delivered.committed(history, billing, first, 6, moment(2));
  EXPECT_THAT(broken(), IsEmpty());
  delivered.committed(history, billing, first, 8, moment(3));
  EXPECT_THAT(broken(), ElementsAre("delivered_at_least_once"));
}

TEST_F(GroupChecksTest, DeliveryCheckHandlesOffsetsFromACorruptBatch) {
  constexpr std::int64_t corrupt = std::int64_t{1} << 60;
  write(3);
  DeliveredAtLeastOnce& delivered = groups.delivered;
  delivered.processed(billing, first, 0, 1);
  delivered.processed(billing, first, corrupt, corrupt + 2);
  delivered.processed(billing, first, 2, corrupt + 1);
  EXPECT_EQ(delivered.repeated(billing), 1U);
  EXPECT_EQ(delivered.frontier(billing, first), 1);
  delivered.committed(history, billing, first, corrupt, moment(2));
  EXPECT_THAT(broken(), ElementsAre("delivered_at_least_once"));
  delivered.processed(billing, first, 1, 2);
  EXPECT_EQ(delivered.frontier(billing, first), corrupt + 2);
}

TEST_F(GroupChecksTest, ARecordThatNobodyProcessedIsNoticedAtTheEnd) {
  write(3);
  DeliveredAtLeastOnce& delivered = groups.delivered;
  delivered.begins(billing, first, 0);
  delivered.processed(billing, first, 0, 1);
  delivered.processed(billing, first, 2, 3);
  delivered.ended(history, billing, first, moment(9));
  EXPECT_THAT(broken(), ElementsAre("delivered_at_least_once"));
  EXPECT_THAT(checks.findings()[0].what, HasSubstr("offset 1 of orders/0"));
}

TEST_F(GroupChecksTest, AGroupThatResumesAtAMirroredCommitMustProcessEverythingFromThere) {
  write(8);
  DeliveredAtLeastOnce& delivered = groups.delivered;
  delivered.begins(billing, first, 5);
  delivered.processed(billing, first, 6, 8);
  delivered.ended(history, billing, first, moment(9));
  EXPECT_THAT(broken(), ElementsAre("delivered_at_least_once"));
  EXPECT_THAT(checks.findings()[0].what, HasSubstr("offset 5 of orders/0"));
}

struct GroupInsideWaiver : GroupChecksTest {
  GroupInsideWaiver() {
    groups.place("billing", stored);
    write(10);
  }
  // Any rule that waives no group check can stand for the loss.
  void lose(PartitionId partition, std::int64_t from) {
    history.permit_loss(checks.waivers(), deletion_not_awaited_waiver, partition, {from}, {moment(3), "a loss"}, end_of_time);
  }

  PartitionId stored = history.partition_id("__consumer_offsets", 7);
};
using GroupOutsideWaiver = GroupInsideWaiver;

TEST_F(GroupInsideWaiver, group_state_lost) {
  commit(3, 1, 2);
  lose(stored, 0);
  history.end_loss(stored, moment(4));
  found(-1, 7);
  EXPECT_THAT(broken(), IsEmpty());
  EXPECT_EQ(checks.counts(commits_kept_check).anomalies, 1U);
}

TEST_F(GroupOutsideWaiver, group_state_lost) {
  commit(3, 1, 2);
  lose(stored, 0);
  history.end_loss(stored, moment(4));
  commit(4, 5, 6);
  found(3, 7);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupInsideWaiver, coordinator_paused) {
  groups.coordinator_paused(NodeId{1}, moment(3));
  const Check membership{checks, group_membership_valid_check};
  membership.at(moment(3) + GroupChecks::pause_margin).fail("evicted_after_pause", {.server = NodeId{1}, .group = billing}, "");
  EXPECT_THAT(broken(), IsEmpty());
  EXPECT_EQ(checks.counts(group_membership_valid_check).anomalies, 1U);
}

TEST_F(GroupOutsideWaiver, coordinator_paused) {
  groups.coordinator_paused(NodeId{1}, moment(3));
  const Check membership{checks, group_membership_valid_check};
  EXPECT_FALSE(membership.at(moment(3)).is_waived("evicted_after_pause", {.server = NodeId{2}}));
  EXPECT_FALSE(membership.at(moment(3)).is_waived("another_code", {.server = NodeId{1}}));
  membership.at(moment(3) + GroupChecks::pause_margin + Duration{2}).fail("evicted_after_pause", {.server = NodeId{1}}, "");
  EXPECT_THAT(broken(), ElementsAre("group_membership_valid"));
}

TEST_F(GroupInsideWaiver, group_deleted) {
  commit(3, 1, 2);
  groups.deleted("billing", moment(3));
  found(-1, 7);
  EXPECT_THAT(broken(), IsEmpty());
  EXPECT_EQ(checks.counts(commits_kept_check).anomalies, 1U);
}

TEST_F(GroupOutsideWaiver, group_deleted) {
  commit(3, 1, 2);
  groups.deleted("billing", moment(3));
  commit(4, 5, 6);
  found(3, 7);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupInsideWaiver, group_records_lost) {
  lose(first, 5);
  groups.delivered.processed(billing, first, 0, 5);
  groups.delivered.committed(history, billing, first, 8, moment(5));
  EXPECT_THAT(broken(), IsEmpty());
  EXPECT_TRUE(groups.delivered.at(moment(5)).is_waived("not_processed", {"orders", 0, {5, 6}}));
}

TEST_F(GroupOutsideWaiver, group_records_lost) {
  lose(first, 5);
  groups.delivered.processed(billing, first, 0, 4);
  groups.delivered.committed(history, billing, first, 8, moment(5));
  EXPECT_THAT(broken(), ElementsAre("delivered_at_least_once"));
}

TEST_F(GroupInsideWaiver, latest_offset_reset) {
  groups.delivered.reset_to_latest(history, billing, first, 5);
  groups.delivered.committed(history, billing, first, 5, moment(5));
  EXPECT_THAT(broken(), IsEmpty());
}

TEST_F(GroupOutsideWaiver, latest_offset_reset) {
  groups.delivered.reset_to_latest(history, billing, first, 5);
  groups.delivered.committed(history, billing, first, 6, moment(5));
  EXPECT_THAT(broken(), ElementsAre("delivered_at_least_once"));
}

TEST_F(GroupChecksTest, CommitMayReachAResetPositionButNotExceedIt) {
  groups.commits.position_reached(first, 10);
  commit(10, 1, 2);
  found(10, 3);
  EXPECT_THAT(broken(), IsEmpty());
  commit(11, 5, 6);
  found(11, 7);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, OnlyTheCommitOfAnEvictedFormerOwnerIsExemptFromTheOrderOfGenerations) {
  write(30);
  CommitsKept& commits = groups.commits;
  const GroupCommit zombie{.group = billing, .partition = first, .generation = 3, .offset = 10};
  commits.sent(zombie);
  commits.accepted_from_former_owner(zombie);
  commits.done(history, zombie);
  commit(20, 5, 6, 2);
  found(20, 7, 4);
  EXPECT_THAT(broken(), IsEmpty());
  commit(25, 8, 9, 3);
  commit(20, 10, 11, 2);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, OnKafkaOnlyTheSameMemberMayCommitInAnEarlierEpoch) {
  write(30);
  Instant now{};
  const auto commit_as = [&](std::string_view member, std::int32_t epoch, std::int64_t offset) {
    GroupCommit one{billing, first, epoch, offset, now += std::chrono::seconds{1}, member};
    groups.commits.sent(one);
    one.at = now += std::chrono::seconds{1};
    groups.commits.done(history, one);
  };
  commit_as("a", 20, 25);
  commit_as("a", 18, 23);
  EXPECT_THAT(broken(), IsEmpty());
  commit_as("b", 21, 27);
  commit_as("a", 20, 25);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, OnKafkaADelayedCommitMayStandUntilAnotherMemberCommits) {
  write(30);
  Instant now{};
  const auto next = [&] { return now += std::chrono::seconds{1}; };
  const auto commit_as = [&](std::string_view member, std::int32_t epoch, std::int64_t offset) {
    GroupCommit one{billing, first, epoch, offset, next(), member};
    groups.commits.sent(one);
    one.at = next();
    groups.commits.done(history, one);
  };
  const auto find_delayed = [&] { groups.commits.found(history, {billing, first, 22, 23, next(), next(), now}); };
  groups.commits.sent({billing, first, 18, 23, next(), "a"});
  commit_as("a", 20, 25);
  find_delayed();
  EXPECT_THAT(broken(), IsEmpty());
  commit_as("b", 21, 27);
  find_delayed();
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

TEST_F(GroupChecksTest, ACommitOfAGenerationThatIsOverIsNoticed) {
  write(30);
  commit(10, 1, 2, 3);
  commit(20, 1, 4, 2);  // it left before the third one had committed
  EXPECT_THAT(broken(), IsEmpty());
  commit(20, 5, 6, 2);
  EXPECT_THAT(broken(), ElementsAre("commits_kept"));
}

}  // namespace
}  // namespace squall::scenarios
