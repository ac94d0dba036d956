// The checks that look into every node: each is shown what is right, and a violation made for it, which it must report.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "sim/features/replication/cluster_watch.h"
#include "sim/model/atlas_waivers.h"

namespace squall::scenarios {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr Instant now{seconds{1}};

class ClusterChecksTest : public testing::Test {
 protected:
  // The names of the checks that found something.
  std::vector<std::string_view> broken() const {
    std::vector<std::string_view> names;
    for (const Finding& finding : set.findings()) names.push_back(finding.check);
    return names;
  }
  std::string what() const { return set.findings().empty() ? "" : set.findings().front().what; }

  CheckList set;
  HighWatermarkMonotonic high_watermarks{set};
  ReplicasEqual replicas_equal{set};
  Recovers recovery{set};
};

// ---- files of logs ----

ReplicaContent content(std::string node, std::int64_t start, std::int64_t high_watermark, std::vector<StoredBatch> batches) {
  return {std::move(node), Offset{start}, Offset{high_watermark}, std::move(batches)};
}
StoredBatch stored(std::int64_t base, std::int64_t end, std::uint64_t digest) { return {Offset{base}, Offset{end}, digest}; }

TEST(ReplicaContents, AreComparedFromTheLargestStartToTheSmallestHighWatermark) {
  const std::vector<ReplicaContent> same{
      content("a", 0, 9, {stored(0, 2, 1), stored(2, 5, 2), stored(5, 9, 3)}),
      content("b", 3, 5, {stored(2, 5, 2), stored(5, 7, 99)}),
      content("c", 0, 6, {stored(0, 2, 77), stored(2, 5, 2)}),
  };
  const ContentComparison found = compare_contents(same);
  EXPECT_FALSE(found.difference.has_value()) << *found.difference;
  EXPECT_EQ(found.batches, 2U) << "one batch with each of the others";
}

struct OtherContent {
  std::string_view name;
  std::vector<StoredBatch> batches;
};
class ReplicaContentsTest : public testing::TestWithParam<OtherContent> {};

TEST_P(ReplicaContentsTest, ADifferenceBelowTheHighWatermarksIsFound) {
  const std::vector<ReplicaContent> replicas{content("a", 0, 9, {stored(0, 2, 1), stored(2, 5, 2), stored(5, 9, 3)}),
                                             content("b", 0, 9, GetParam().batches)};
  EXPECT_TRUE(compare_contents(replicas).difference.has_value());
}

INSTANTIATE_TEST_SUITE_P(Rows, ReplicaContentsTest,
                         testing::Values(OtherContent{"OtherBytes", {stored(0, 2, 1), stored(2, 5, 9), stored(5, 9, 3)}},
                                         OtherContent{"TooShort", {stored(0, 2, 1), stored(2, 5, 2)}},
                                         OtherContent{"AHole", {stored(0, 2, 1), stored(5, 9, 3)}},
                                         OtherContent{"LacksTheFirst", {stored(2, 5, 2), stored(5, 9, 3)}},
                                         OtherContent{"AnOffsetTwice",
                                                      {stored(0, 2, 1), stored(2, 5, 2), stored(2, 5, 2), stored(5, 9, 3)}},
                                         OtherContent{"Nothing", {}}),
                         [](const auto& row) { return std::string{row.param.name}; });

TEST_F(ClusterChecksTest, DifferentFilesAreFound) {
  const std::vector<ReplicaContent> differ{content("a", 0, 2, {stored(0, 2, 1)}), content("b", 0, 2, {stored(0, 2, 8)})};
  replicas_equal.report(log_subject("orders-0"), compare_contents(differ));
  EXPECT_THAT(broken(), ElementsAre("replicas_equal"));
}

TEST_F(ClusterChecksTest, WhoIsInSyncHasEverythingBelowTheHighWatermark) {
  replicas_equal.in_sync(log_subject("orders-0"), "a", Offset{7}, Offset{7});
  EXPECT_THAT(broken(), IsEmpty());
  replicas_equal.in_sync(log_subject("orders-0"), "b", Offset{6}, Offset{7});
  EXPECT_THAT(broken(), ElementsAre("replicas_equal"));
}

// ---- high_watermark_monotonic ----

TEST_F(ClusterChecksTest, TheHighWatermarkOfAReplicaOnlyRises) {
  HighWatermarkMonotonic& check = high_watermarks;
  check.moved(0, "a", "orders-0", Offset{5});
  check.moved(1, "b", "orders-0", Offset{3});
  check.moved(0, "a", "orders-0", Offset{6});
  check.removed(0, "orders-0");
  check.moved(0, "a", "orders-0", Offset{1});
  check.started(1);
  check.moved(1, "b", "orders-0", Offset{2});
  EXPECT_THAT(broken(), IsEmpty());
  check.moved(0, "a", "orders-0", Offset{0});
  EXPECT_THAT(broken(), ElementsAre("high_watermark_monotonic"));
}

struct Cut {
  std::string_view name;
  std::int64_t end;
  std::int64_t high_watermark;
  std::int64_t log_start;
  bool right;
};
class TruncationTest : public ClusterChecksTest, public testing::WithParamInterface<Cut> {};

TEST_P(TruncationTest, NothingBelowTheHighWatermarkIsCutOff) {
  const Cut& row = GetParam();
  high_watermarks.truncated(
      0, "a", "orders-0",
      {.end = Offset{row.end}, .high_watermark = Offset{row.high_watermark}, .log_start = Offset{row.log_start}});
  EXPECT_EQ(broken().empty(), row.right) << what();
}

INSTANTIATE_TEST_SUITE_P(Rows, TruncationTest,
                         testing::Values(Cut{"AtTheHighWatermark", 5, 5, 0, true}, Cut{"Above", 7, 5, 0, true},
                                         Cut{"Below", 4, 5, 0, false}, Cut{"AnEmptyLogBeginsEarlier", 3, 5, 5, true}),
                         [](const auto& row) { return std::string{row.param.name}; });

// Offsets from 4 on may be lost. The high watermark was 10 when the waiver ended, and has reached 20 since.
class EndedWaiverTest : public ClusterChecksTest {
 protected:
  void truncate_to(std::int64_t end) {
    const WaiverRecord loss{.scope = {.topic = "orders", .partition = 0, .offsets = {4}}, .cause = {.event = "an election"}};
    high_watermarks.loss_changed(loss, false);
    high_watermarks.moved(0, "a", "orders-0", Offset{10});
    high_watermarks.loss_changed(loss, true);
    high_watermarks.moved(1, "b", "orders-0", Offset{20});
    high_watermarks.truncated(1, "b", "orders-0", {.end = Offset{end}, .high_watermark = Offset{20}, .log_start = Offset{0}});
  }
};
using TruncationInsideWaiver = EndedWaiverTest;
using TruncationOutsideWaiver = EndedWaiverTest;

TEST_F(TruncationOutsideWaiver, lost_records_truncated) {
  truncate_to(3);
  EXPECT_THAT(broken(), ElementsAre("high_watermark_monotonic"));
}

TEST_F(TruncationInsideWaiver, lost_records_truncated) {
  truncate_to(9);
  EXPECT_THAT(broken(), IsEmpty());
}

TEST_F(EndedWaiverTest, OffsetsCommittedAfterItsEndAreGuaranteed) {
  truncate_to(10);
  EXPECT_THAT(broken(), ElementsAre("high_watermark_monotonic"));
}

TEST_F(EndedWaiverTest, StaleLeaderMayLoseWhatItCommitsLater) {
  high_watermarks.stale_leader_started("orders-0");
  truncate_to(10);
  EXPECT_THAT(broken(), IsEmpty());
}

TEST_F(ClusterChecksTest, CommitsAreLostOnlyIfALaterLeaderLacksThem) {
  high_watermarks.moved(0, "a", "users-0", Offset{9});
  high_watermarks.leader_started("users-0", LeaderEpoch{1}, Offset{9});
  high_watermarks.leader_started("users-0", LeaderEpoch{0}, Offset{0});
  EXPECT_FALSE(high_watermarks.has_lost_commits("users-0"));
  high_watermarks.leader_started("users-0", LeaderEpoch{2}, Offset{8});
  EXPECT_TRUE(high_watermarks.has_lost_commits("users-0"));
  EXPECT_FALSE(high_watermarks.has_lost_commits("users-1"));
}

TEST_F(ClusterChecksTest, TruncationBelowTheHighWatermarkMayCoverOnlyAGap) {
  Truncation cut{.end = Offset{1}, .high_watermark = Offset{5}, .log_start = Offset{0}, .gap_end = Offset{5}};
  high_watermarks.truncated(0, "a", "users-0", cut);
  EXPECT_THAT(broken(), IsEmpty());
  cut.gap_end = Offset{4};
  high_watermarks.truncated(1, "b", "users-0", cut);
  EXPECT_THAT(broken(), ElementsAre("high_watermark_monotonic"));
}

TEST_F(ClusterChecksTest, AHighWatermarkGoesOnFromWhereATruncationLeftIt) {
  HighWatermarkMonotonic& check = high_watermarks;
  check.moved(0, "a", "orders-0", Offset{5});
  check.truncated(0, "a", "orders-0", {.end = Offset{8}, .high_watermark = Offset{5}, .log_start = Offset{0}});
  check.moved(0, "a", "orders-0", Offset{6});
  EXPECT_THAT(broken(), IsEmpty());
}

// ---- recovers ----

// One topic, "orders", with one partition on the brokers 1 and 2.
raft::MetadataImage image(NodeId leader, std::vector<NodeId> in_sync, bool fenced = false, std::int64_t end = 10) {
  raft::PartitionImage partition;
  partition.replicas = {NodeId{1}, NodeId{2}};
  partition.in_sync_replicas = raft::NodeList{std::span<const NodeId>{in_sync}};
  partition.leader = leader;
  auto topic = std::make_shared<raft::TopicImage>();
  topic->name = "orders";
  topic->id = Uuid{1, 1};
  topic->partitions.push_back(partition);
  raft::MetadataImage made;
  made.topics.set("orders", topic);
  for (const std::int32_t id : {1, 2}) {
    raft::BrokerImage broker;
    broker.id = NodeId{id};
    broker.fenced = fenced && id == 2;
    made.brokers.set(NodeId{id}, broker);
  }
  made.end_offset = Offset{end};
  return made;
}
Recovers::Image shared(raft::MetadataImage made) { return std::make_shared<const raft::MetadataImage>(std::move(made)); }

const std::vector<NodeId> both{NodeId{1}, NodeId{2}};

TEST_F(ClusterChecksTest, AClusterRecoversWhenEveryPartitionHasHadItsFullIsr) {
  Recovers& check = recovery;
  check.healed(both, now);
  check.look(shared(image(NodeId{1}, {NodeId{1}})), now + seconds{1});
  EXPECT_FALSE(check.recovered());
  check.look(shared(image(NodeId{1}, both)), now + seconds{3});
  EXPECT_TRUE(check.recovered());
  EXPECT_EQ(check.took(), seconds{3});
  check.look(shared(image(no_node, {NodeId{1}})), now + seconds{4});
  check.out_of_time(now + seconds{5});
  EXPECT_THAT(broken(), IsEmpty()) << what();
  EXPECT_EQ(check.compared(), 3U) << "a partition and two brokers";
}

struct Stuck {
  std::string_view name;
  NodeId leader;
  std::vector<NodeId> in_sync;
  bool fenced;
  std::string_view says;
};
class StuckTest : public ClusterChecksTest, public testing::WithParamInterface<Stuck> {};

TEST_P(StuckTest, ARunThatIsStuckSaysWhich) {
  Recovers& check = recovery;
  check.healed(both, now);
  check.look(shared(image(GetParam().leader, GetParam().in_sync, GetParam().fenced)), now);
  check.out_of_time(now + seconds{40});
  EXPECT_THAT(broken(), ElementsAre("recovers"));
  EXPECT_THAT(what(), HasSubstr(GetParam().says));
}

INSTANTIATE_TEST_SUITE_P(
    Rows, StuckTest,
    testing::Values(Stuck{"NoLeader", no_node, both, false, "orders/0 has leader -1"},
                    Stuck{"SmallIsr", NodeId{1}, {NodeId{1}}, false, "orders/0 has leader 1 and ISR [1] of replicas [1, 2]"},
                    Stuck{"FencedBroker", NodeId{1}, both, true, "broker 2 is still fenced"}),
    [](const auto& row) { return std::string{row.param.name}; });

TEST_F(ClusterChecksTest, PartitionsOfDamagedServersAreNotWaitedFor) {
  Recovers& check = recovery;
  set.waivers().open(repair_not_guaranteed_waiver, {.server = NodeId{2}}, {.event = "bit rot"});
  check.healed(both, now);
  check.look(shared(image(NodeId{1}, {NodeId{1}})), now);
  check.skip_waived();
  EXPECT_TRUE(check.recovered());
}

TEST_F(ClusterChecksTest, RecoveryExemptsOnlyTheReplicaOfARemovedBroker) {
  const NodeId kept{1};
  const NodeId removed{2};
  const auto recovers = [&](NodeId leader, const std::vector<NodeId>& in_sync) {
    Recovers check{set};
    check.healed({kept}, now, {removed});
    check.look(shared(image(leader, in_sync)), now);
    return check.recovered();
  };
  EXPECT_TRUE(recovers(kept, {kept}));
  EXPECT_TRUE(recovers(no_node, {removed})) << "no clean election is possible";
  EXPECT_FALSE(recovers(no_node, {kept}));
  EXPECT_FALSE(recovers(removed, both));
}

TEST_F(ClusterChecksTest, AClusterWithoutAnyMetadataHasNotRecovered) {
  recovery.healed(both, now);
  recovery.look(nullptr, now);
  recovery.out_of_time(now + seconds{40});
  EXPECT_THAT(broken(), ElementsAre("recovers"));
}

}  // namespace
}  // namespace squall::scenarios
