// The partition's side of transactions, on three brokers. Broker 0 leads the topic "t".
#include "core/protocol/messages/add_partitions_to_txn.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/messages/txn_offset_commit.h"
#include "core/protocol/messages/write_txn_markers.h"
#include "core/runtime/together.h"
#include "tests/broker/replica_fixture.h"

namespace squall::broker {
namespace {

// Sends each step of a transaction as one request.
class ManualProducer {
 public:
  // Tries transactional ids until one has its coordinator on `coordinator`.
  ManualProducer(runtime::World& world, const std::string& prefix, const std::string& coordinator)
      : world_{world}, leader_{world, "b0"}, coordinator_{world, coordinator} {
    for (int attempt = 0; find_coordinator(id_ = prefix + std::to_string(attempt), 1) != coordinator; ++attempt) {
    }
    protocol::InitProducerIdRequest request;
    request.transactional_id = id_;
    request.transaction_timeout_ms = 60'000;
    protocol::InitProducerIdResponse response;
    while ((response = call(coordinator_, request, 4)).error_code != 0) runtime::sleep_for(world_, 100ms);
    producer_ = response.producer_id;
    epoch_ = response.producer_epoch;
  }

  template <class Request>
  static typename Request::Response call(Caller& caller, const Request& request, std::int16_t version) {
    auto response = caller.ask<typename Request::Response>(request, version);
    SQUALL_ASSERT(response.has_value(), "the broker responds");
    return std::move(*response);
  }
  std::string find_coordinator(const std::string& key, std::int8_t type) {
    protocol::FindCoordinatorRequest request;
    request.key = key;
    request.key_type = type;
    protocol::FindCoordinatorResponse response;
    while ((response = call(leader_, request, 3)).error_code != 0) runtime::sleep_for(world_, 100ms);
    return response.host;
  }
  void add_partition() {
    protocol::AddPartitionsToTxnRequest request;
    request.v3_and_below_transactional_id = id_;
    request.v3_and_below_producer_id = producer_;
    request.v3_and_below_producer_epoch = epoch_;
    request.v3_and_below_topics.push_back({"t", {0}});
    EXPECT_EQ(
        call(coordinator_, request, 3).results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code, 0);
  }
  ErrorCode produce(std::int16_t version, std::int32_t sequence, std::size_t records = 1) {
    const ByteBuffer batch = batch_of(records, {.transactional = true,
                                                .producer_id = ProducerId{producer_},
                                                .producer_epoch = ProducerEpoch{epoch_},
                                                .base_sequence = sequence});
    protocol::ProduceRequest request = produce_of("t", batch, -1);
    request.transactional_id = id_;
    return protocol::error_from_wire(call(leader_, request, version).responses.at(0).partition_responses.at(0).error_code);
  }
  // Sends `count` requests of one record each in one write, from sequence 0 on. Returns their base offsets.
  std::vector<std::int64_t> produce_pipelined(std::int16_t version, std::int32_t count) {
    ByteBuffer frames;
    for (std::int32_t sequence = 0; sequence < count; ++sequence) {
      const ByteBuffer batch = batch_of(1, {.transactional = true,
                                            .producer_id = ProducerId{producer_},
                                            .producer_epoch = ProducerEpoch{epoch_},
                                            .base_sequence = sequence});
      protocol::ProduceRequest request = produce_of("t", batch, -1);
      request.transactional_id = id_;
      const ByteBuffer frame = leader_.frame(request, version);
      frames.insert(frames.end(), frame.begin(), frame.end());
    }
    leader_.send(frames);
    std::vector<std::int64_t> offsets;
    for (ByteBuffer bytes; std::cmp_less(offsets.size(), count) && tests::read_frame(leader_.connection(), bytes);) {
      protocol::Reader reader{ByteView{bytes}.subspan(5)};
      protocol::ProduceResponse response;
      EXPECT_TRUE(decode(reader, version, response));
      offsets.push_back(response.responses.at(0).partition_responses.at(0).base_offset);
    }
    return offsets;
  }
  ErrorCode commit_offset(Caller& group_coordinator, std::int16_t version, std::int64_t offset) {
    protocol::TxnOffsetCommitRequest request;
    request.transactional_id = id_;
    request.group_id = "g";
    request.producer_id = producer_;
    request.producer_epoch = epoch_;
    request.topics.push_back({"t", {}, {{0, offset, -1, ""}}});
    return protocol::error_from_wire(call(group_coordinator, request, version).topics.at(0).partitions.at(0).error_code);
  }
  void end(bool commit, std::int16_t version) {
    const protocol::EndTxnRequest request{
        .transactional_id = id_, .producer_id = producer_, .producer_epoch = epoch_, .committed = commit};
    const auto response = call(coordinator_, request, version);
    EXPECT_EQ(response.error_code, 0);
    if (version >= 5) epoch_ = response.producer_epoch;
  }
  // As `kafka-transactions abort` does.
  ErrorCode write_abort_marker(Caller& leader, const std::string& topic, std::int32_t coordinator_epoch,
                               std::int8_t transaction_version) const {
    protocol::WriteTxnMarkersRequest request;
    request.markers.push_back({producer_, epoch_, false, {{topic, {0}}}, coordinator_epoch, transaction_version});
    return protocol::error_from_wire(call(leader, request, 2).markers.at(0).topics.at(0).partitions.at(0).error_code);
  }
  protocol::FetchResponse::PartitionData fetch_committed(std::int64_t offset, std::int32_t max_bytes = 1 << 20) {
    protocol::FetchRequest request = consumer_fetch("t", offset);
    request.isolation_level = 1;
    request.min_bytes = 1;
    request.max_wait_ms = 1000;
    request.topics.at(0).partitions.at(0).partition_max_bytes = max_bytes;
    return call(leader_, request, 12).responses.at(0).partitions.at(0);
  }
  [[nodiscard]] Caller& leader() { return leader_; }

 private:
  runtime::World& world_;
  Caller leader_;
  Caller coordinator_;
  std::string id_;
  std::int64_t producer_ = -1;
  std::int16_t epoch_ = -1;
};

std::size_t aborted_count(const protocol::FetchResponse::PartitionData& data) {
  return data.aborted_transactions ? data.aborted_transactions->size() : 0;
}

class TransactionalWrites : public testing::Test {
 protected:
  TransactionalWrites() { cluster_.create("t"); }
  ReplicaCluster cluster_{1, {{"transaction.state.log.num.partitions", "3"}, {"offsets.topic.num.partitions", "1"}}};
};

TEST_F(TransactionalWrites, AWriteOutsideItsTransactionIsRejected) {
  cluster_.talk([&](runtime::World& world) {
    for (const char* coordinator : {"b0", "b1"}) {
      ManualProducer producer{world, "old", coordinator};
      EXPECT_EQ(producer.produce(10, 0), ErrorCode::invalid_txn_state);
      EXPECT_EQ(producer.produce(11, 0), ErrorCode::transaction_abortable);
      producer.add_partition();
      EXPECT_EQ(producer.produce(11, 0), ErrorCode::none);
      producer.end(true, 4);
      runtime::sleep_for(world, 100ms);
      EXPECT_EQ(producer.produce(10, 1), ErrorCode::invalid_txn_state);
      const auto fetched = producer.fetch_committed(0);
      EXPECT_EQ(fetched.last_stable_offset, fetched.high_watermark);
    }
  });
}

TEST_F(TransactionalWrites, PipelinedWritesAreVerifiedAndKeepTheirOrder) {
  cluster_.talk([&](runtime::World& world) {
    ManualProducer producer{world, "pipelined", "b1"};
    EXPECT_THAT(producer.produce_pipelined(11, 3), testing::ElementsAre(-1, -1, -1)) << "the partition was not added";
    EXPECT_THAT(producer.produce_pipelined(12, 4), testing::ElementsAre(0, 1, 2, 3));
    producer.end(true, 5);
    runtime::sleep_for(world, 100ms);
    EXPECT_EQ(producer.fetch_committed(0).last_stable_offset, 5);
  });
}

TEST(UnverifiedWrites, OnlyVersion2StillAsksTheCoordinator) {
  ReplicaCluster cluster{
      1, {{"transaction.state.log.num.partitions", "3"}, {"transaction.partition.verification.enable", "false"}}};
  cluster.create("t");
  cluster.talk([&](runtime::World& world) {
    ManualProducer added{world, "new", "b1"};
    EXPECT_EQ(added.produce(12, 0), ErrorCode::none);
    added.end(true, 5);
    ManualProducer unverified{world, "old", "b1"};
    EXPECT_EQ(unverified.produce(11, 0), ErrorCode::none);
    EXPECT_GE(added.fetch_committed(0).last_stable_offset, 1);
  });
}

TEST_F(TransactionalWrites, AMarkerDuringTheVerificationRejectsTheWrite) {
  cluster_.talk([&](runtime::World& world) {
    ManualProducer producer{world, "old", "b1"};
    producer.add_partition();
    Caller operator_connection{world, "b0"};
    cluster_.node(1).pause();
    auto write = runtime::start_task(world, "write", [&] { return producer.produce(10, 0); });
    runtime::sleep_for(world, 100ms);
    auto marker =
        runtime::start_task(world, "marker", [&] { return producer.write_abort_marker(operator_connection, "t", 0, 0); });
    runtime::sleep_for(world, 100ms);
    cluster_.node(1).resume();
    EXPECT_EQ(marker.join(), ErrorCode::none);
    EXPECT_EQ(write.join(), ErrorCode::invalid_txn_state);
  });
}

TEST_F(TransactionalWrites, AnUnreachableCoordinatorGivesARetriableErrorAndKeepsTheOrder) {
  cluster_.talk([&](runtime::World& world) {
    ManualProducer producer{world, "old", "b1"};
    producer.add_partition();
    cluster_.cut_off(1);
    const Instant began = world.now();
    EXPECT_EQ(producer.produce(10, 0), ErrorCode::not_enough_replicas);
    EXPECT_LT(world.now() - began, 5s);
    runtime::sleep_for(world, 5s);
    EXPECT_EQ(producer.produce(10, 1), ErrorCode::out_of_order_sequence_number);
    EXPECT_EQ(producer.produce(10, 0), ErrorCode::none);
  });
}

TEST_F(TransactionalWrites, ManyProducersShareTheConnectionsToACoordinator) {
  constexpr int producers = 40;
  cluster_.talk([&](runtime::World& world) {
    std::vector<std::unique_ptr<ManualProducer>> all;
    all.reserve(producers);
    for (int i = 0; i < producers; ++i) all.push_back(std::make_unique<ManualProducer>(world, std::to_string(i) + "-", "b1"));
    std::size_t next = 0;
    runtime::together(world, "producer", all.size(), [&] {
      ManualProducer& producer = *all[next++];
      for (const bool commit : {true, false}) {
        EXPECT_EQ(producer.produce(12, 0), ErrorCode::none);
        producer.end(commit, 5);
      }
    });
    runtime::sleep_for(world, 100ms);
    const auto fetched = all.front()->fetch_committed(0);
    EXPECT_EQ(fetched.last_stable_offset, 4 * producers);
    EXPECT_EQ(aborted_count(fetched), std::size_t{producers});
  });
}

TEST_F(TransactionalWrites, AnOperatorAbortsATransactionUnlessTheMarkerIsFenced) {
  cluster_.talk([&](runtime::World& world) {
    ManualProducer producer{world, "new", "b1"};
    Caller follower{world, "b2"};
    ASSERT_EQ(producer.produce(12, 0), ErrorCode::none);
    EXPECT_EQ(producer.write_abort_marker(follower, "t", 5, 0), ErrorCode::not_leader_or_follower);
    EXPECT_EQ(producer.write_abort_marker(producer.leader(), "missing", 5, 0), ErrorCode::unknown_topic_or_partition);
    EXPECT_EQ(producer.write_abort_marker(producer.leader(), "t", 5, 2), ErrorCode::invalid_producer_epoch);
    EXPECT_EQ(producer.fetch_committed(0).last_stable_offset, 0);
    EXPECT_EQ(producer.write_abort_marker(producer.leader(), "t", 5, 0), ErrorCode::none);
    EXPECT_EQ(producer.fetch_committed(0).last_stable_offset, 2);
    EXPECT_EQ(producer.write_abort_marker(producer.leader(), "t", 4, 0), ErrorCode::transaction_coordinator_fenced);
  });
}

// Each append to this topic waits for a sync, which only concurrent appends can share.
TEST_F(TransactionalWrites, TheMarkersOfALargeRequestAreAppendedConcurrently) {
  constexpr std::int64_t many = 256;
  cluster_.create("synced", {{"flush.messages", "1"}}, {0});
  (void)cluster_.node(0).disk().slow(1000);
  cluster_.talk([&](runtime::World& world) {
    Caller leader{world, "b0"};
    const auto time_to_write = [&](std::int64_t count) {
      protocol::WriteTxnMarkersRequest request;
      for (std::int64_t id = 0; id < count; ++id) request.markers.push_back({id, 0, true, {{"synced", {0}}}, 0, 0});
      const Instant began = world.now();
      const auto response = ManualProducer::call(leader, request, 2);
      EXPECT_EQ(std::ssize(response.markers), count);
      for (const auto& marker : response.markers) EXPECT_EQ(marker.topics.at(0).partitions.at(0).error_code, 0);
      return world.now() - began;
    };
    time_to_write(1);  // creates the segment
    constexpr std::int64_t sequential = 32;
    Duration one_by_one{};
    for (std::int64_t i = 0; i < sequential; ++i) one_by_one += time_to_write(1) - time_to_write(0);
    EXPECT_LT(time_to_write(many), one_by_one);
    EXPECT_EQ(std::ssize(values_at(world, "b0", "synced")), 1 + sequential + many);
  });
}

TEST_F(TransactionalWrites, AFetchWakesAtTheMarkerAndListsOnlyNearbyAbortedTransactions) {
  cluster_.talk([&](runtime::World& world) {
    ManualProducer producer{world, "new", "b0"};
    constexpr std::int64_t records = 400;  // more than one index interval
    for (std::int64_t i = 0; i < 10; ++i) {
      ASSERT_EQ(producer.produce(12, 0, records), ErrorCode::none);
      producer.end(false, 5);
      const Instant began = world.now();
      EXPECT_EQ(aborted_count(producer.fetch_committed(i * (records + 1))), 1U);
      EXPECT_LT(world.now() - began, 100ms);
    }
    EXPECT_EQ(aborted_count(producer.fetch_committed(0)), 10U);
    EXPECT_THAT(aborted_count(producer.fetch_committed(3 * (records + 1), 1)), testing::AnyOf(1U, 2U, 3U));
  });
}

TEST_F(TransactionalWrites, PendingOffsetsSurviveAFailoverOfTheGroupCoordinator) {
  cluster_.talk([&](runtime::World& world) {
    const std::string first = ManualProducer{world, "lookup", "b0"}.find_coordinator("g", 0);
    ManualProducer producer{world, "new", first == "b1" ? "b2" : "b1"};
    const auto fetch_stable = [](Caller& coordinator) {
      protocol::OffsetFetchRequest request;
      request.group_id = "g";
      request.require_stable = true;
      request.topics.emplace().push_back({.name = "t", .partition_indexes = {0}});
      return ManualProducer::call(coordinator, request, 7).topics.at(0).partitions.at(0);
    };
    Caller before{world, first};
    EXPECT_EQ(producer.commit_offset(before, 3, 5), ErrorCode::invalid_txn_state);
    EXPECT_EQ(producer.commit_offset(before, 5, 7), ErrorCode::none);
    EXPECT_EQ(producer.write_abort_marker(before, "__consumer_offsets", 0, 2), ErrorCode::invalid_producer_epoch);
    cluster_.cut_off(first.back() - '0');
    runtime::sleep_for(world, 8s);
    Caller after{world, ReplicaCluster::host(cluster_.partition("__consumer_offsets").leader.value())};
    EXPECT_EQ(fetch_stable(after).error_code, to_wire(ErrorCode::unstable_offset_commit));
    producer.end(true, 5);
    runtime::sleep_for(world, 100ms);
    EXPECT_EQ(fetch_stable(after).committed_offset, 7);
  });
}

}  // namespace
}  // namespace squall::broker
