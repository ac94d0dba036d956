// The requests and error states of the transactional producer, against a scripted coordinator.
#include "core/client/transactional_producer.h"

#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <string>
#include <vector>

#include "core/protocol/record_batch.h"
#include "tests/client/fixture.h"

namespace squall::client {
namespace {

using TransactionRequests = std::vector<std::string>;
using TransactionState = TransactionalProducer::State;

class TransactionalProducerTest : public ClientTest {
 protected:
  // Calls `body` with an open transaction that has one acknowledged record.
  void with_transaction(std::int16_t version, const std::function<void(TransactionalProducer&, Instant)>& body) {
    cluster.group.coordinator = cluster.nodes.back();
    cluster.transaction_version = version;
    run([&](runtime::World& world) {
      TransactionalProducer producer{world, options(), {}, {.transactional_id = "t"}};
      const Instant deadline = world.now() + 5s;
      ASSERT_TRUE(producer.init(deadline) && producer.begin() && producer.send(to("orders", 0, "a")) &&
                  producer.flush(deadline));
      body(producer, deadline);
    });
  }
  static Result<void> send_offset(TransactionalProducer& producer, Instant deadline) {
    const std::array offsets{
        GroupOffset{.partition = {.topic = "orders", .partition = PartitionIndex{1}}, .offset = Offset{3}}};
    return producer.send_offsets({.group = "g"}, offsets, deadline);
  }
  void reject_next(protocol::ErrorCode code) { cluster.transaction_script.push_back({.kind = Step::refuse, .code = code}); }
  void expect_last_batch(std::int16_t epoch, std::int32_t sequence) {
    const protocol::RecordBatchView batch{cluster.partition("orders", 0).batches.back()};
    EXPECT_TRUE(batch.is_transactional());
    EXPECT_EQ(batch.producer_epoch(), ProducerEpoch{epoch});
    EXPECT_EQ(batch.base_sequence(), sequence);
  }
};

TEST_F(TransactionalProducerTest, TheOldProtocolAddsPartitionsAndKeepsItsEpoch) {
  with_transaction(1, [&](TransactionalProducer& producer, Instant deadline) {
    ASSERT_TRUE(send_offset(producer, deadline) && producer.commit(deadline));
    EXPECT_EQ(cluster.transaction_requests, (TransactionRequests{"InitProducerId v5", "AddPartitionsToTxn v3", "Produce v11",
                                                                 "AddOffsetsToTxn v4", "TxnOffsetCommit v4", "EndTxn v4"}));
    ASSERT_TRUE(producer.begin() && producer.send(to("orders", 0, "b")) && producer.commit(deadline));
    expect_last_batch(0, 1);
  });
}

TEST_F(TransactionalProducerTest, Version2AddsNothingAndRestartsSequencesInEachEpoch) {
  with_transaction(2, [&](TransactionalProducer& producer, Instant deadline) {
    ASSERT_TRUE(send_offset(producer, deadline) && producer.commit(deadline));
    EXPECT_EQ(cluster.transaction_requests,
              (TransactionRequests{"InitProducerId v5", "Produce v13", "TxnOffsetCommit v5", "EndTxn v5"}));
    ASSERT_TRUE(producer.begin() && producer.send(to("orders", 0, "b")) && producer.commit(deadline));
    expect_last_batch(1, 0);
  });
}

TEST_F(TransactionalProducerTest, AFailedBatchNeedsAnAbortAndAnEpochBump) {
  with_transaction(1, [&](TransactionalProducer& producer, Instant deadline) {
    cluster.produce_script.push_back({.kind = Step::refuse, .code = protocol::ErrorCode::out_of_order_sequence_number});
    cluster.transaction_requests.clear();
    ASSERT_TRUE(producer.send(to("orders", 0, "b")));
    EXPECT_EQ(producer.commit(deadline).error().code, protocol::ErrorCode::out_of_order_sequence_number);
    EXPECT_EQ(producer.state(), TransactionState::abortable);
    ASSERT_TRUE(producer.abort(deadline));
    EXPECT_EQ(cluster.transaction_requests, (TransactionRequests{"Produce v11", "EndTxn v4", "InitProducerId v5"}));
    ASSERT_TRUE(producer.begin() && producer.send(to("orders", 0, "c")) && producer.commit(deadline));
    expect_last_batch(1, 0);
  });
}

TEST_F(TransactionalProducerTest, AnAbortDropsUnsentRecords) {
  with_transaction(2, [&](TransactionalProducer& producer, Instant deadline) {
    Heard heard;
    ASSERT_TRUE(producer.send(to("orders", 0, "b"), &heard, 1) && producer.abort(deadline));
    EXPECT_TRUE(heard.fates.at(1).at(0).certainly_not_appended);
    EXPECT_EQ(cluster.partition("orders", 0).values(), std::vector<std::string>{"a"});
  });
}

TEST_F(TransactionalProducerTest, AStaleGenerationIsAbortableAndFencingIsFatal) {
  with_transaction(2, [&](TransactionalProducer& producer, Instant deadline) {
    reject_next(protocol::ErrorCode::illegal_generation);
    EXPECT_FALSE(send_offset(producer, deadline));
    EXPECT_EQ(producer.state(), TransactionState::abortable);
    reject_next(protocol::ErrorCode::producer_fenced);
    EXPECT_FALSE(producer.abort(deadline));
    EXPECT_EQ(producer.state(), TransactionState::fatal);
    EXPECT_EQ(producer.begin().error().code, protocol::ErrorCode::producer_fenced);
  });
}

TEST_F(TransactionalProducerTest, ACommitThatTimedOutCanBeRepeatedButNotAborted) {
  with_transaction(2, [&](TransactionalProducer& producer, Instant deadline) {
    cluster.transaction_script.assign(100, {.kind = Step::drop_before});
    EXPECT_EQ(producer.commit(deadline).error().failure, Failure::timed_out);
    EXPECT_EQ(producer.abort(deadline + 5s).error().failure, Failure::invalid);
    cluster.transaction_script.clear();
    reject_next(protocol::ErrorCode::concurrent_transactions);
    reject_next(protocol::ErrorCode::not_coordinator);
    EXPECT_TRUE(producer.commit(deadline + 5s));
    EXPECT_EQ(producer.state(), TransactionState::ready);
  });
}

TEST_F(TransactionalProducerTest, AnUpgradeToVersion2BumpsTheEpochBetweenTransactions) {
  with_transaction(1, [&](TransactionalProducer& producer, Instant deadline) {
    cluster.transaction_version = 2;
    reject_next(protocol::ErrorCode::not_coordinator);
    cluster.transaction_requests.clear();
    ASSERT_TRUE(producer.commit(deadline));
    EXPECT_EQ(cluster.transaction_requests, (TransactionRequests{"EndTxn v4", "EndTxn v4", "InitProducerId v5"}));
    EXPECT_TRUE(producer.uses_version_2());
  });
}

}  // namespace
}  // namespace squall::client
