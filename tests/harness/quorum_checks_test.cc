// The checks on metadata and on the quorum: each accepts a correct history, and reports a violation.
#include "sim/features/quorum/nodes/quorum_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "raft/metadata/image_builder.h"
#include "sim/features/quorum/history/metadata_durable.h"
#include "sim/features/quorum/history/metadata_linearizable.h"

namespace squall::scenarios::quorum_checks_test {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr Instant now{seconds{1}};

class QuorumChecksTest : public testing::Test {
 protected:
  // The names of the checks that found something.
  std::vector<std::string_view> broken() const {
    std::vector<std::string_view> names;
    for (const Finding& finding : set.findings()) names.push_back(finding.check);
    return names;
  }
  std::string what() const { return set.findings().empty() ? "" : set.findings().front().what; }

  CheckList set;
  QuorumChecks checks{set};
};

// ---- one_leader_an_epoch ----

TEST_F(QuorumChecksTest, OneLeaderOfTheQuorumAnEpochIsRight) {
  checks.one_leader.quorum_leader("a", LeaderEpoch{1}, NodeId{101});
  checks.one_leader.quorum_leader("b", LeaderEpoch{1}, NodeId{101});
  checks.one_leader.quorum_leader("b", LeaderEpoch{2}, no_node);
  checks.one_leader.quorum_leader("b", LeaderEpoch{2}, NodeId{102});
  checks.one_leader.quorum_leader("late", LeaderEpoch{1}, NodeId{101});
  EXPECT_THAT(broken(), IsEmpty());
  EXPECT_EQ(checks.one_leader.compared(), 4U);
}

TEST_F(QuorumChecksTest, TwoLeadersOfTheQuorumInOneEpochAreFound) {
  checks.one_leader.quorum_leader("a", LeaderEpoch{1}, NodeId{101});
  checks.one_leader.quorum_leader("b", LeaderEpoch{1}, NodeId{102});
  EXPECT_THAT(broken(), ElementsAre("one_leader_an_epoch"));
}

TEST_F(QuorumChecksTest, TwoControllersOfZookeeperModeInOneEpochAreFound) {
  checks.one_leader.quorum_leader("a", LeaderEpoch{1}, NodeId{101});
  checks.one_leader.znode_controller(LeaderEpoch{1}, NodeId{1});
  checks.one_leader.znode_controller(LeaderEpoch{2}, NodeId{2});
  EXPECT_THAT(broken(), IsEmpty()) << "a quorum has epochs of its own";
  checks.one_leader.znode_controller(LeaderEpoch{2}, NodeId{1});
  EXPECT_THAT(broken(), ElementsAre("one_leader_an_epoch"));
}

TEST_F(QuorumChecksTest, TwoLeadersOfAPartitionInOneEpochAreFound) {
  checks.one_leader.partition_leader("orders-0", "id", LeaderEpoch{3}, NodeId{1});
  checks.one_leader.partition_leader("orders-0", "id", LeaderEpoch{4}, NodeId{2});
  checks.one_leader.partition_leader("orders-0", "id", LeaderEpoch{3}, NodeId{1});
  checks.one_leader.partition_leader("orders-0", "made anew", LeaderEpoch{3}, NodeId{2});
  checks.one_leader.partition_leader("orders-1", "id", LeaderEpoch{3}, NodeId{2});
  EXPECT_THAT(broken(), IsEmpty());
  checks.one_leader.partition_leader("orders-0", "id", LeaderEpoch{3}, NodeId{2});
  EXPECT_THAT(broken(), ElementsAre("one_leader_an_epoch"));
}

// ---- log_matching ----

CommittedBatchSeen batch(std::int64_t base, std::int64_t end, std::int32_t epoch, std::uint32_t crc = 7) {
  return {Offset{base}, Offset{end}, LeaderEpoch{epoch}, crc};
}

TEST_F(QuorumChecksTest, NodesThatReplayTheSameBatchesMatch) {
  for (const std::string_view node : {"a", "b"}) {
    checks.log_matching.replayed(node, batch(0, 3, 1));
    checks.log_matching.replayed(node, batch(3, 4, 1));
  }
  checks.log_matching.loaded("c", Offset{4}, LeaderEpoch{1});
  checks.log_matching.loaded("ahead", Offset{9}, LeaderEpoch{2});
  checks.log_matching.replayed("in the middle", batch(1, 3, 1));
  EXPECT_THAT(broken(), IsEmpty());
  EXPECT_EQ(checks.log_matching.compared(), 4U);
}

struct OtherBatch {
  std::string_view name;
  CommittedBatchSeen seen;
};
class LogMatchingTest : public QuorumChecksTest, public testing::WithParamInterface<OtherBatch> {};

TEST_P(LogMatchingTest, AnotherBatchAtACommittedOffsetIsFound) {
  checks.log_matching.replayed("a", batch(0, 3, 1));
  checks.log_matching.replayed("a", batch(3, 6, 2));
  checks.log_matching.replayed("b", GetParam().seen);
  EXPECT_THAT(broken(), ElementsAre("log_matching")) << what();
}

INSTANTIATE_TEST_SUITE_P(Rows, LogMatchingTest,
                         testing::Values(OtherBatch{"OtherEpoch", batch(3, 6, 3)}, OtherBatch{"OtherBytes", batch(3, 6, 2, 8)},
                                         OtherBatch{"Shorter", batch(3, 5, 2)}, OtherBatch{"Longer", batch(3, 7, 2)},
                                         OtherBatch{"OverBoth", batch(2, 6, 2)},
                                         OtherBatch{"RestOfAnother", batch(4, 6, 2, 8)}),
                         [](const auto& row) { return std::string{row.param.name}; });

TEST_F(QuorumChecksTest, ASnapshotOfAnotherEpochIsFound) {
  checks.log_matching.replayed("a", batch(0, 3, 1));
  checks.log_matching.loaded("b", Offset{3}, LeaderEpoch{2});
  EXPECT_THAT(broken(), ElementsAre("log_matching"));
}

TEST_F(QuorumChecksTest, DifferentMetadataFilesAreFound) {
  const auto content = [](std::uint64_t digest) {
    return ReplicaContent{"a", Offset{0}, Offset{2}, {{Offset{0}, Offset{2}, digest}}};
  };
  checks.log_matching.files(std::vector{content(1), content(8)});
  EXPECT_THAT(broken(), ElementsAre("log_matching"));
}

TEST_F(QuorumChecksTest, NodeThatRestartsInAnotherClusterIsFound) {
  checks.identity.started("broker-1", "first");
  checks.identity.started("broker-1", "first");
  EXPECT_THAT(broken(), IsEmpty());
  checks.identity.started("broker-1", "second");
  EXPECT_THAT(broken(), ElementsAre("identity_kept"));
}

// ---- committed_never_truncated ----

TEST_F(QuorumChecksTest, LogThatRecoveredShortMayMoveForwardButNotBack) {
  checks.never_truncated.replayed("a", Offset{40});
  checks.never_truncated.recovered("a", Offset{29});
  checks.never_truncated.truncated("a", Offset{38});
  EXPECT_THAT(broken(), ElementsAre());
  checks.never_truncated.truncated("a", Offset{28});
  EXPECT_THAT(broken(), ElementsAre("committed_never_truncated"));
}

TEST_F(QuorumChecksTest, OnlyWhatWasNotReplayedMayBeCutOffAMetadataLog) {
  checks.never_truncated.replayed("a", Offset{10});
  checks.never_truncated.replayed("b", Offset{12});
  checks.never_truncated.truncated("a", Offset{10});
  checks.never_truncated.truncated("c", Offset{3});
  EXPECT_THAT(broken(), IsEmpty());
  checks.never_truncated.truncated("b", Offset{11});
  EXPECT_THAT(broken(), ElementsAre("committed_never_truncated"));
}

// ---- leader_completeness ----

struct NewLeader {
  std::string_view name;
  std::int64_t log_end;
  std::int32_t epoch_of_last;
  bool right;
};
class LeaderCompletenessTest : public QuorumChecksTest, public testing::WithParamInterface<NewLeader> {};

TEST_P(LeaderCompletenessTest, ANewLeaderHasWhatWasCommitted) {
  checks.completeness.replayed(Offset{10}, LeaderEpoch{2});
  checks.completeness.high_watermark(Offset{12});
  const auto epoch_before = [](Offset) { return LeaderEpoch{GetParam().epoch_of_last}; };
  checks.completeness.elected("a", LeaderEpoch{3}, Offset{GetParam().log_end}, epoch_before);
  EXPECT_EQ(broken().empty(), GetParam().right) << what();
}

INSTANTIATE_TEST_SUITE_P(Rows, LeaderCompletenessTest,
                         testing::Values(NewLeader{"HasAll", 12, 2, true}, NewLeader{"HasMore", 14, 2, true},
                                         NewLeader{"LacksTheLast", 11, 2, false}, NewLeader{"HasAnother", 12, 1, false}),
                         [](const auto& row) { return std::string{row.param.name}; });

TEST_F(QuorumChecksTest, StaleLeaderNeedsOnlyTheCommitsOfEarlierEpochs) {
  const auto epoch_before = [](Offset) { return LeaderEpoch{1}; };
  checks.completeness.replayed(Offset{10}, LeaderEpoch{1});
  checks.completeness.elected("a", LeaderEpoch{4}, Offset{10}, epoch_before);
  checks.completeness.replayed(Offset{12}, LeaderEpoch{4});
  checks.completeness.elected("b", LeaderEpoch{3}, Offset{10}, epoch_before);
  EXPECT_THAT(broken(), IsEmpty());
  checks.completeness.elected("c", LeaderEpoch{2}, Offset{9}, epoch_before);
  EXPECT_THAT(broken(), ElementsAre("leader_completeness"));
}

// ---- replayed_equally ----

auto shared(const raft::MetadataImage& image) { return std::make_shared<const raft::MetadataImage>(image); }

TEST_F(QuorumChecksTest, EqualImagesAtEqualOffsetsAreRight) {
  raft::MetadataImage empty;
  const std::vector<NodeImage> images{{"a", shared(empty)}, {"b", shared(empty)}};
  compare_images(set, images);
  EXPECT_THAT(broken(), IsEmpty()) << what();
  EXPECT_EQ(set.counts(*find_check("replayed_equally")).compared, 2U);
}

TEST_F(QuorumChecksTest, ImagesThatDifferAtOneOffsetAreFound) {
  raft::MetadataImage one;
  raft::MetadataImage other;
  other.next_producer_id = 1000;
  raft::MetadataImage later = other;
  later.end_offset = Offset{1};
  compare_images(set, std::vector<NodeImage>{{"a", shared(one)}, {"later", shared(later)}});
  EXPECT_THAT(broken(), IsEmpty()) << what();
  compare_images(set, std::vector<NodeImage>{{"a", shared(one)}, {"b", shared(other)}});
  EXPECT_THAT(broken(), ElementsAre("replayed_equally"));
}

TEST_F(QuorumChecksTest, InZooKeeperModeOnlyReplicasKnowOfAReassignment) {
  const auto known_to_all = [](const std::vector<std::int32_t>& adding, std::int32_t leader_epoch) {
    protocol::PartitionRecord partition;
    partition.topic_id = Uuid{1, 1};
    partition.partition_id = 0;
    partition.replicas = {1, 2};
    partition.isr = {1};
    partition.leader = 1;
    partition.leader_epoch = leader_epoch;
    partition.adding_replicas = adding;
    raft::ImageBuilder builder{raft::MetadataImage{}};
    EXPECT_TRUE(builder.replay(protocol::TopicRecord{"orders", partition.topic_id}, Offset{0}));
    EXPECT_TRUE(builder.replay(partition, Offset{1}));
    return shared_in_zookeeper_mode(*builder.finish(Offset{2}));
  };
  EXPECT_EQ(raft::difference(*known_to_all({2}, 5), *known_to_all({}, 5)), std::nullopt);
  EXPECT_EQ(raft::difference(*known_to_all({2}, 5), *known_to_all({}, 4)), "topics");
}

TEST_F(QuorumChecksTest, AnImageThatContradictsItselfIsFound) {
  auto topic = std::make_shared<raft::TopicImage>();
  raft::PartitionImage partition;
  partition.leader = NodeId{3};
  topic->partitions.push_back(partition);
  raft::MetadataImage image;
  image.topics.set("orders", topic);
  compare_images(set, std::vector<NodeImage>{{"a", shared(image)}});
  EXPECT_THAT(broken(), ElementsAre("replayed_equally"));
}

// ---- metadata_linearizable ----

TEST_F(QuorumChecksTest, TopicsThatAreCreatedAndDeletedInTurnAreRight) {
  MetadataLinearizable check{set};
  check.judge_refusals(now);
  check.done("t", TopicChange::create, now);
  check.refused("t", TopicChange::create, now, now);
  check.done("t", TopicChange::remove, now);
  check.refused("t", TopicChange::remove, now, now);
  check.done("t", TopicChange::create, now);
  EXPECT_THAT(broken(), IsEmpty());
  EXPECT_EQ(check.compared(), 4U);
}

TEST_F(QuorumChecksTest, ATopicThatIsCreatedTwiceOrDeletedTwiceIsFound) {
  MetadataLinearizable check{set};
  check.done("t", TopicChange::create, now);
  check.done("t", TopicChange::create, now);
  check.done("u", TopicChange::remove, now);
  check.done("u", TopicChange::remove, now);
  EXPECT_THAT(broken(), ElementsAre("metadata_linearizable", "metadata_linearizable"));
}

TEST(MetadataOutcome, TimeoutIsIndefiniteAndRejectionIsNot) {
  EXPECT_TRUE(is_indefinite_failure(protocol::ErrorCode::request_timed_out));
  EXPECT_FALSE(is_indefinite_failure(protocol::ErrorCode::topic_already_exists));
  EXPECT_FALSE(is_indefinite_failure(protocol::ErrorCode::invalid_replication_factor));
}

TEST_F(QuorumChecksTest, ALostAnswerExplainsWhatComesLater) {
  MetadataLinearizable check{set};
  check.unanswered("t", TopicChange::remove);
  check.done("t", TopicChange::create, now);
  check.done("t", TopicChange::create, now);
  check.unanswered("u", TopicChange::create);
  check.done("u", TopicChange::remove, now);
  check.done("u", TopicChange::remove, now);
  EXPECT_THAT(broken(), IsEmpty());
}

TEST_F(QuorumChecksTest, RefusalsAreJudgedOnceNoDeposedControllerCanGiveThem) {
  MetadataLinearizable check{set};
  check.done("t", TopicChange::remove, now);
  check.refused("t", TopicChange::create, now, now);
  check.judge_refusals(now + seconds{10});
  check.refused("t", TopicChange::create, now + seconds{9}, now + seconds{11});
  EXPECT_THAT(broken(), IsEmpty());
  check.refused("t", TopicChange::create, now + seconds{10}, now + seconds{11});
  check.done("u", TopicChange::create, now);
  check.refused("u", TopicChange::remove, now + seconds{10}, now + seconds{11});
  EXPECT_THAT(broken(), ElementsAre("metadata_linearizable", "metadata_linearizable"));
}

// ---- metadata_durable on every node ----

class FakeNode final : public MetadataDurable::NodeView {
 public:
  std::optional<std::int32_t> partitions(const std::string& topic) const override {
    const auto found = topics.find(topic);
    return found == topics.end() ? std::nullopt : std::optional{found->second};
  }
  std::optional<std::string> config(const std::string&, const std::string&) const override { return retention; }
  std::map<std::string, std::int32_t> topics;
  std::optional<std::string> retention;
};

struct NodeHas {
  std::string_view name;
  std::map<std::string, std::int32_t> topics;
  std::string retention;
  bool right;
};

TEST_F(QuorumChecksTest, ListingDuringTheRunSettlesNoUncertainChange) {
  MetadataDurable check{set};
  check.uncertain("orders");
  check.listed_during_run("orders", std::nullopt, now);
  check.listed_during_run("orders", 3, now);
  EXPECT_TRUE(broken().empty()) << what();
  check.created("orders", 3);
  check.listed_during_run("orders", std::nullopt, now);
  EXPECT_FALSE(broken().empty());
}

class DurableOnNodesTest : public QuorumChecksTest, public testing::WithParamInterface<NodeHas> {};

TEST_P(DurableOnNodesTest, AcknowledgedChangesAreOnEveryNode) {
  MetadataDurable check{set};
  check.created("kept", 3);
  check.configured("kept", "retention.ms", "77");
  check.created("gone", 1);
  check.deleted("gone");
  check.created("asked", 1);
  check.uncertain("asked");
  FakeNode node;
  node.topics = GetParam().topics;
  node.retention = GetParam().retention;
  check.replayed("a", node, now);
  EXPECT_EQ(broken().empty(), GetParam().right) << what();
  EXPECT_EQ(check.compared(), 3U);
}

INSTANTIATE_TEST_SUITE_P(Rows, DurableOnNodesTest,
                         testing::Values(NodeHas{"All", {{"kept", 3}}, "77", true},
                                         NodeHas{"WhatIsNotCertain", {{"kept", 3}, {"asked", 9}}, "77", true},
                                         NodeHas{"LacksATopic", {}, "77", false},
                                         NodeHas{"HasADeletedOne", {{"kept", 3}, {"gone", 1}}, "77", false},
                                         NodeHas{"OtherPartitions", {{"kept", 2}}, "77", false},
                                         NodeHas{"OtherConfig", {{"kept", 3}}, "76", false}),
                         [](const auto& row) { return std::string{row.param.name}; });

TEST_F(QuorumChecksTest, TopicsThatVanishReturnOrShrinkAreCaught) {
  MetadataDurable check{set};
  check.created("a", 2);
  check.listed("a", std::nullopt, now);
  check.deleted("b");
  check.listed("b", 1, now);
  check.created("c", 4);
  check.listed("c", 3, now);
  check.uncertain("d");
  check.listed("d", 3, now);
  EXPECT_THAT(broken(), ElementsAre("metadata_durable", "metadata_durable", "metadata_durable"));
}

}  // namespace
}  // namespace squall::scenarios::quorum_checks_test
