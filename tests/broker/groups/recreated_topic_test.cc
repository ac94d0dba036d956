// Offsets of a topic that is deleted and created again.
#include "broker/groups/core/copied_offsets.h"
#include "tests/broker/groups/fixture.h"

namespace squall::broker {
namespace {

struct RecreatedTopic : GroupFixture {
  using Fetched = protocol::OffsetFetchResponse::OffsetFetchResponseGroup;

  [[nodiscard]] protocol::OffsetCommitRequest commit_of(std::int32_t partition, std::int64_t offset) const {
    protocol::OffsetCommitRequest request;
    request.group_id = "billing";
    request.topics.push_back({"orders", topics.topics.at("orders").id, {{partition, offset, -1, ""}}});
    return request;
  }
  void commit_pending(std::int32_t partition, std::int64_t offset) {
    ask(TransactionalCommit{commit_of(partition, offset), ProducerId{1}, ProducerEpoch{0}});
  }
  void commit_transaction() {
    take(core->end_transaction(++last, {.producer_id = ProducerId{1}, .producer_epoch = ProducerEpoch{0}, .commit = true}));
  }
  void recreate() { topics.add("orders", 12); }
  Fetched fetch_all() {
    FetchGroupOffsets request;
    request.group_id = "billing";
    request.topics.reset();
    return std::get<Fetched>(answers.at(ask(request)));
  }
};

TEST_F(RecreatedTopic, InheritsNoOffsetAfterAFailover) {
  ask(commit_of(0, 10));
  commit_pending(1, 11);
  commit_transaction();
  commit_pending(2, 12);
  recreate();
  restart();
  commit_transaction();
  for (const std::int32_t partition : {0, 1, 2}) EXPECT_EQ(committed("orders", partition), -1) << partition;
  EXPECT_TRUE(fetch_all().topics.empty());
  ask(commit_of(0, 3));
  EXPECT_EQ(committed(), 3);
  EXPECT_EQ(fetch_all().topics.at(0).partitions.size(), 1U);
  EXPECT_EQ(core->groups().at("billing").activity.rewinds, 0U);
}

TEST_F(RecreatedTopic, InheritsNoCommitThatWasValidatedBeforeTheDeletion) {
  const protocol::OffsetCommitRequest late = commit_of(0, 10);
  recreate();
  take(core->topics_deleted({"orders"}, topics));
  ask(late);
  EXPECT_EQ(committed(), -1);
}

TEST_F(RecreatedTopic, KeepsItsOwnOffsetsIfTheCoordinatorLearnsOfTheDeletionLate) {
  for (const std::int32_t partition : {0, 1, 2}) ask(commit_of(partition, 10));
  recreate();
  ask(commit_of(0, 3));
  commit_pending(1, 4);
  restart();
  take(core->topics_deleted({"orders"}, topics));
  EXPECT_EQ(committed("orders", 1), -1);
  commit_transaction();
  EXPECT_EQ(committed("orders", 0), 3);
  EXPECT_EQ(committed("orders", 1), 4);
  EXPECT_FALSE(core->has_offset_of_deleted_topic("billing", topics));
}

TEST_F(RecreatedTopic, OffsetsWithoutAnIdAreServedAndDeletedByName) {
  ASSERT_EQ(commit("", -1, 10), ErrorCode::none);
  protocol::OffsetCommitRequest expiring = commit_of(1, 11);
  expiring.retention_time_ms = 60'000;
  ask(expiring, 4);
  restart();
  EXPECT_EQ(committed("orders", 0), 10);
  EXPECT_EQ(committed("orders", 1), 11);
  recreate();
  take(core->topics_deleted({"orders"}, topics));
  EXPECT_TRUE(fetch_all().topics.empty());
}

TEST_F(RecreatedTopic, ALinksCopyHasBothItsMarkAndTheTopicId) {
  ask(commit_of(1, 10));
  EXPECT_FALSE(is_copied_offset(log.back().value.value_or(ByteBuffer{})));
  const GroupCall link{.at = at, .request = ++last, .version = 8, .client_id = "squall-link-a-coordinator", .client_host = ""};
  take(core->step(link, commit_of(0, 10)));
  EXPECT_TRUE(is_copied_offset(log.back().value.value_or(ByteBuffer{})));
  EXPECT_EQ(fetch_all().topics.at(0).partitions.at(0).committed_leader_epoch, copied_offset_epoch);
  restart();  // ignores the mark, as Kafka does
  EXPECT_EQ(committed(), 10);
  EXPECT_EQ(fetch_all().topics.at(0).partitions.at(0).committed_leader_epoch, -1);
  recreate();
  EXPECT_EQ(committed(), -1);
}

}  // namespace
}  // namespace squall::broker
