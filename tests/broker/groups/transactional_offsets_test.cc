#include "tests/broker/groups/consumer_fixture.h"

namespace squall::broker {
namespace {

class TransactionalOffsets : public ConsumerFixture {
 protected:
  static constexpr std::int64_t unstable = -88;

  struct Committer {
    std::string member{};
    std::int32_t generation = -1;
    std::int16_t version = 5;
  };

  ErrorCode commit_as(const Committer& committer, std::int64_t producer, std::int64_t offset) {
    TransactionalCommit request;
    request.group_id = "billing";
    request.member_id = committer.member;
    request.generation_id_or_member_epoch = committer.generation;
    request.producer_id = ProducerId{producer};
    request.producer_epoch = ProducerEpoch{0};
    request.topics.push_back({"orders", {}, {{0, offset, 3, ""}}});
    const auto* response = answer<protocol::OffsetCommitResponse>(ask(request, committer.version));
    return protocol::error_from_wire(response->topics.at(0).partitions.at(0).error_code);
  }
  void commit_pending(std::int64_t producer, std::int64_t offset) {
    EXPECT_EQ(commit_as({}, producer, offset), ErrorCode::none);
  }
  void end(std::int64_t producer, bool commits) {
    take(core->end_transaction(++last,
                               {.producer_id = ProducerId{producer}, .producer_epoch = ProducerEpoch{0}, .commit = commits}));
  }
  std::int64_t stable_offset() {
    FetchGroupOffsets request;
    request.group_id = "billing";
    request.require_stable = true;
    request.topics.emplace().push_back({"orders", {}, {0}});
    const auto* response = answer<protocol::OffsetFetchResponse::OffsetFetchResponseGroup>(ask(request));
    const auto& partition = response->topics.at(0).partitions.at(0);
    return partition.error_code == to_wire(ErrorCode::unstable_offset_commit) ? unstable : partition.committed_offset;
  }
};

TEST_F(TransactionalOffsets, ArePendingUntilTheirMarkerAlsoAfterAReload) {
  ASSERT_EQ(commit("", -1, 10), ErrorCode::none);
  commit_pending(1, 20);
  restart();
  EXPECT_EQ(committed(), 10);
  EXPECT_EQ(stable_offset(), unstable);
  end(2, true);
  EXPECT_EQ(stable_offset(), unstable) << "another producer's marker";
  end(1, true);
  EXPECT_EQ(stable_offset(), 20);
  EXPECT_EQ(after.at(last), core->position()) << "the response waits for the marker's replication";
  commit_pending(1, 30);
  end(1, false);
  end(1, true);
  EXPECT_EQ(stable_offset(), 20);
  restart();
  EXPECT_EQ(stable_offset(), 20);
}

TEST_F(TransactionalOffsets, TheLastCommitInTheLogWins) {
  commit_pending(1, 10);
  ASSERT_EQ(commit("", -1, 20), ErrorCode::none);
  end(1, true);
  EXPECT_EQ(stable_offset(), 20);
  commit_pending(1, 30);
  commit_pending(2, 40);
  commit_pending(3, 50);
  end(3, false);
  end(2, true);
  end(1, true);
  EXPECT_EQ(stable_offset(), 40);
  restart();
  EXPECT_EQ(stable_offset(), 40);
}

TEST_F(TransactionalOffsets, ADeletedPendingOffsetDoesNotReturnWithItsMarker) {
  protocol::OffsetDeleteRequest deletion;
  deletion.group_id = "billing";
  deletion.topics.push_back({"orders", {{0}}});
  const auto expect_gone = [&] {
    EXPECT_EQ(stable_offset(), -1);
    end(1, true);
    EXPECT_EQ(stable_offset(), -1);
    restart();
    EXPECT_EQ(core->size(), 0U);
  };
  commit_pending(1, 10);
  (void)ask(deletion);
  expect_gone();
  commit_pending(1, 10);
  (void)ask(DeleteGroup{"billing"});
  expect_gone();
  commit_pending(1, 10);
  EXPECT_TRUE(core->committed_topics().contains("orders"));
  take(core->topics_deleted({"orders"}, topics));
  expect_gone();
}

TEST_F(TransactionalOffsets, NothingExpiresDuringATransaction) {
  ASSERT_EQ(commit("", -1, 10), ErrorCode::none);
  commit_pending(1, 20);
  pass(config.offsets_retention * 2);
  EXPECT_EQ(committed(), 10);
  end(1, true);
  EXPECT_EQ(committed(), 20);
  pass(config.offsets_retention_check_interval);
  EXPECT_EQ(core->size(), 0U);
}

TEST_F(TransactionalOffsets, AClassicGroupFencesAZombieMember) {
  EXPECT_EQ(commit_as({.member = "a", .generation = 1}, 1, 10), ErrorCode::illegal_generation);
  EXPECT_EQ(commit_as({.member = "a", .generation = 1, .version = 6}, 1, 10), ErrorCode::group_id_not_found);
  const std::string member = stable(1).front();
  EXPECT_EQ(commit_as({.member = "stranger", .generation = generation}, 1, 10), ErrorCode::unknown_member_id);
  EXPECT_EQ(commit_as({.member = member, .generation = generation - 1}, 1, 10), ErrorCode::illegal_generation);
  EXPECT_EQ(stable_offset(), -1);
  EXPECT_EQ(commit_as({.member = member, .generation = generation}, 1, 10), ErrorCode::none);
  EXPECT_EQ(commit_as({}, 1, 10), ErrorCode::none) << "a producer from before KIP-447 names no member";
}

TEST_F(TransactionalOffsets, AConsumerGroupFencesAZombieMember) {
  ASSERT_EQ(heed(joining("a")).member_epoch, 1);
  EXPECT_EQ(commit_as({.member = "b", .generation = 1}, 1, 10), ErrorCode::unknown_member_id);
  EXPECT_EQ(commit_as({.member = "a", .generation = 2}, 1, 10), ErrorCode::illegal_generation);
  EXPECT_EQ(commit_as({.member = "a", .generation = 2, .version = 6}, 1, 10), ErrorCode::stale_member_epoch);
  EXPECT_EQ(stable_offset(), -1);
  EXPECT_EQ(commit_as({.member = "a", .generation = 1, .version = 3}, 1, 10), ErrorCode::none);
}

}  // namespace
}  // namespace squall::broker
