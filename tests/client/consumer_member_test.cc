#include "core/client/consumer_member.h"

#include <gtest/gtest.h>

namespace squall::client {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;
using Kind = GroupRequest::Kind;
using Change = PartitionChange::Kind;

std::vector<TopicPartition> bills(std::initializer_list<int> indexes) {
  std::vector<TopicPartition> list;
  for (const int index : indexes) list.push_back({"bills", PartitionIndex{index}});
  return list;
}

// One member, and a coordinator that says what the test tells it to.
class ConsumerMemberTest : public testing::Test {
 protected:
  void begin(std::optional<std::string> instance = {}) {
    member.emplace(GroupMemberOptions{.instance_id = std::move(instance), .max_poll_interval = 10s}, Random{1});
    member->subscribe(now);
  }
  std::optional<GroupRequest> next() {
    auto request = member->next_request(now);
    if (!request) {
      EXPECT_GT(member->next_deadline(), now) << "it would spin";
    }
    return request;
  }
  // The next request must be a heartbeat; it is answered with this epoch.
  GroupRequest beat(int epoch, std::optional<std::vector<TopicPartition>> partitions = {}) {
    const auto request = next();
    EXPECT_TRUE(request && request->kind == Kind::consumer_heartbeat) << "no heartbeat";
    if (!request) return {};
    member->answered(now, {.tag = request->tag,
                           .as = {.generation = epoch, .member_id = request->as.member_id},
                           .partitions = std::move(partitions),
                           .heartbeat_interval = 5s});
    return *request;
  }
  GroupRequest refuse(ErrorCode error) {
    const auto request = next();
    EXPECT_TRUE(request.has_value()) << "nothing is asked";
    if (!request) return {};
    member->answered(now, {.tag = request->tag, .error = error});
    return *request;
  }
  std::optional<PartitionChange> poll() {
    auto change = member->polled(now);
    if (change) member->change_done();
    return change;
  }
  void find_coordinator() {
    const auto request = next();
    ASSERT_TRUE(request && request->kind == Kind::find_coordinator);
    member->answered(now, {.tag = request->tag});
  }
  // From the first poll until it has its partitions.
  void settle(std::vector<TopicPartition> partitions, int epoch = 1) {
    EXPECT_FALSE(poll());
    find_coordinator();
    beat(epoch, std::move(partitions));
    ASSERT_TRUE(poll());
    ASSERT_TRUE(member->is_settled());
  }

  Instant now{1h};
  std::optional<ConsumerMember> member;
};

TEST_F(ConsumerMemberTest, JoinsWhenItIsPolledUnderANameOfItsOwn) {
  begin();
  find_coordinator();
  EXPECT_FALSE(next());
  EXPECT_TRUE(member->wants_poll());
  EXPECT_FALSE(poll());
  const GroupRequest join = beat(3, bills({0, 1}));
  EXPECT_EQ(join.as.generation, 0);
  EXPECT_FALSE(join.as.member_id.empty());
  EXPECT_TRUE(join.states_all);
  EXPECT_FALSE(member->is_settled()) << "the application has not heard of it";
  const auto change = poll();
  ASSERT_TRUE(change);
  EXPECT_EQ(change->partitions, bills({0, 1}));
  EXPECT_EQ(change->generation, 3);
  EXPECT_TRUE(member->is_settled());
}

TEST_F(ConsumerMemberTest, SendsHeartbeatsAsOftenAsTheCoordinatorWants) {
  begin();
  settle(bills({1}));
  now += 4s;
  EXPECT_FALSE(next());
  now += 1s;
  EXPECT_FALSE(beat(1).states_all);
  EXPECT_FALSE(poll()) << "nothing is new";
}

TEST_F(ConsumerMemberTest, DoesNotTakeAPartitionThatItHasReportedAsNotOwned) {
  begin();
  settle(bills({2}));
  now += 5s;
  beat(2, bills({0, 1, 2}));
  member->commit_answered(now, member->membership(), ErrorCode::stale_member_epoch);
  const auto report = next();
  ASSERT_TRUE(report && report->states_all);
  EXPECT_EQ(report->owned, bills({2}));
  EXPECT_FALSE(poll());
  EXPECT_FALSE(member->is_settled());
  member->answered(now, {.tag = report->tag, .as = report->as, .partitions = bills({1, 2}), .heartbeat_interval = 5s});
  const auto change = poll();
  ASSERT_TRUE(change);
  EXPECT_EQ(change->partitions, bills({1}));
}

TEST_F(ConsumerMemberTest, SaysAtOnceThatItHasLetGoAndGoesOnWithTheRest) {
  begin();
  settle(bills({0, 1, 2}));
  now += 5s;
  beat(1, bills({0, 1}));
  const auto taken = member->polled(now);
  ASSERT_TRUE(taken);
  EXPECT_EQ(taken->kind, Change::revoked);
  EXPECT_EQ(taken->partitions, bills({2}));
  EXPECT_FALSE(next()) << "its offsets are being committed";
  member->change_done();
  const GroupRequest acknowledged = beat(2, bills({0, 1}));
  EXPECT_TRUE(acknowledged.states_all);
  EXPECT_EQ(acknowledged.owned, bills({0, 1}));
  const auto told = poll();
  ASSERT_TRUE(told) << "of the new epoch";
  EXPECT_EQ(told->generation, 2);
  EXPECT_TRUE(told->partitions.empty());
}

TEST_F(ConsumerMemberTest, ReportsItsPartitionsIfOneIsRevokedBeforeTheApplicationTookIt) {
  begin();
  settle(bills({0}));
  now += 5s;
  EXPECT_FALSE(poll());
  beat(2, bills({0, 3}));
  now += 5s;
  beat(2, bills({0}));
  const GroupRequest report = beat(3, bills({0}));
  EXPECT_TRUE(report.states_all);
  EXPECT_EQ(report.owned, bills({0}));
  EXPECT_FALSE(next());
}

TEST_F(ConsumerMemberTest, AcknowledgesAnAssignmentOnceTheApplicationHasIt) {
  begin();
  settle(bills({0}));
  now += 5s;
  EXPECT_FALSE(poll());
  beat(1, bills({0, 4}));
  now += 5s;
  EXPECT_FALSE(beat(1).states_all);
  ASSERT_TRUE(poll());
  now += 5s;
  EXPECT_EQ(beat(1, bills({0, 4})).owned, bills({0, 4}));
  EXPECT_FALSE(poll());
  now += 5s;
  EXPECT_FALSE(beat(1).states_all);
}

TEST_F(ConsumerMemberTest, ReportsItsPartitionsIfOneIsRevokedThatItNeverReceived) {
  begin();
  settle(bills({0}));
  now += 5s;
  EXPECT_FALSE(poll());
  beat(1, bills({0}));
  now += 5s;
  EXPECT_EQ(beat(2, bills({0})).owned, bills({0}));
}

// The coordinator speaks of what the member had when it asked.
TEST_F(ConsumerMemberTest, AnAnswerThatWasOnItsWayWhilePartitionsWereLetGoIsNotTaken) {
  begin();
  settle(bills({0, 1}));
  now += 5s;
  beat(1, bills({0}));
  ASSERT_TRUE(member->polled(now));
  now += 5s;
  const auto meanwhile = next();
  ASSERT_TRUE(meanwhile);
  member->change_done();
  member->answered(now, {.tag = meanwhile->tag,
                         .as = {.generation = 1, .member_id = meanwhile->as.member_id},
                         .partitions = bills({0, 1}),
                         .heartbeat_interval = 5s});
  EXPECT_FALSE(poll());
  EXPECT_EQ(beat(2, bills({0})).owned, bills({0}));
}

TEST_F(ConsumerMemberTest, AnAnswerThatIsLostIsAskedForAgain) {
  begin();
  settle(bills({0}));
  now += 5s;
  const auto lost = next();
  ASSERT_TRUE(lost);
  member->unanswered(now, lost->tag);
  now += 1s;
  find_coordinator();
  const GroupRequest again = beat(2, bills({0, 1}));
  EXPECT_EQ(again.as.generation, 1);
  EXPECT_TRUE(again.states_all);
  EXPECT_EQ(poll()->partitions, bills({1}));
}

TEST_F(ConsumerMemberTest, WhoIsFencedLosesEverythingAndJoinsUnderAnotherName) {
  begin();
  settle(bills({0}));
  now += 5s;
  const GroupRequest fenced = refuse(ErrorCode::fenced_member_epoch);
  const auto leave = next();
  ASSERT_TRUE(leave) << "or its partitions would wait for the end of its session";
  EXPECT_EQ(leave->as, (Membership{.generation = -1, .member_id = fenced.as.member_id}));
  member->answered(now, {.tag = leave->tag});
  EXPECT_FALSE(next()) << "not before the application has let go";
  EXPECT_EQ(poll()->kind, Change::lost);
  EXPECT_FALSE(poll());
  const GroupRequest join = beat(9, bills({1}));
  EXPECT_EQ(join.as.generation, 0);
  EXPECT_NE(join.as.member_id, fenced.as.member_id);
  EXPECT_TRUE(join.owned.empty());
}

TEST_F(ConsumerMemberTest, WhoIsUnknownJoinsAnewWithoutLeaving) {
  begin();
  settle(bills({0}));
  now += 5s;
  refuse(ErrorCode::unknown_member_id);
  EXPECT_FALSE(next());
  EXPECT_EQ(poll()->kind, Change::lost);
  EXPECT_FALSE(poll());
  EXPECT_EQ(beat(9, bills({1})).as.generation, 0);
}

TEST_F(ConsumerMemberTest, WhoeverIsNotPolledLeaves) {
  begin();
  settle(bills({0}));
  now += 10s;
  const auto leave = next();
  ASSERT_TRUE(leave);
  EXPECT_EQ(leave->as.generation, -1);
  EXPECT_EQ(poll()->kind, Change::lost);
}

TEST_F(ConsumerMemberTest, AStaticMemberThatClosesWillBeBack) {
  begin("1");
  settle(bills({0}));
  member->close(now);
  const auto leave = next();
  ASSERT_TRUE(leave);
  EXPECT_EQ(leave->as.generation, -2);
  member->unanswered(now, leave->tag);
  EXPECT_EQ(member->next_deadline(), end_of_time);
}

TEST_F(ConsumerMemberTest, WaitsUntilItsInstanceIsReleased) {
  begin("1");
  EXPECT_FALSE(poll());
  find_coordinator();
  const GroupRequest first = refuse(ErrorCode::unreleased_instance_id);
  EXPECT_FALSE(next()) << "it backs off first";
  now += 2s;
  EXPECT_EQ(beat(4, bills({0})).as, first.as);
  EXPECT_EQ(member->failure(), std::nullopt);
}

TEST_F(ConsumerMemberTest, AFencedInstanceIsNoMemberAnyMore) {
  begin("1");
  settle(bills({0}));
  now += 5s;
  refuse(ErrorCode::fenced_instance_id);
  EXPECT_EQ(member->failure(), ErrorCode::fenced_instance_id);
  EXPECT_EQ(poll()->kind, Change::lost);
  now += 1min;
  EXPECT_FALSE(next());
}

TEST_F(ConsumerMemberTest, ACommitOfAStaleEpochMakesItAskForTheNewOne) {
  begin();
  settle(bills({0}));
  EXPECT_FALSE(next());
  member->commit_answered(now, member->membership(), ErrorCode::stale_member_epoch);
  beat(2, bills({0}));
  EXPECT_EQ(member->membership().generation, 2);
}

}  // namespace
}  // namespace squall::client
