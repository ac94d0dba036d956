// The transaction coordinator in a cluster: markers reach every partition through failovers and topic deletion.
#include "core/protocol/messages/add_partitions_to_txn.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/describe_transactions.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/list_transactions.h"
#include "core/runtime/events.h"
#include "tests/broker/replica_fixture.h"

namespace squall::broker {
namespace {

struct TransactionMarkerDelivery : testing::Test {
  TransactionMarkerDelivery() {
    cluster.talk([&](runtime::World& world) {
      protocol::FindCoordinatorRequest request;
      request.key = "payments";
      request.key_type = 1;
      const auto found = Caller{world, "b0"}.ask<protocol::FindCoordinatorResponse>(request, 3);
      EXPECT_TRUE(found && found->error_code == 0);
    });
    cluster.run_for(1s);
    protocol::InitProducerIdRequest request;
    request.transactional_id = "payments";
    request.transaction_timeout_ms = 600'000;
    producer = ask(request, 5);
  }

  std::int32_t coordinator() { return cluster.partition("__transaction_state").leader.value(); }
  template <class Request>
  typename Request::Response ask(const Request& request, std::int16_t version) {
    typename Request::Response response;
    cluster.talk([&](runtime::World& world) {
      Caller caller{world, ReplicaCluster::host(coordinator())};
      const auto received = caller.ask<typename Request::Response>(request, version);
      EXPECT_TRUE(received.has_value());
      if (received) response = *received;
    });
    return response;
  }
  std::vector<ErrorCode> add(const std::vector<std::string>& topics, std::int16_t version = 3) {
    protocol::AddPartitionsToTxnRequest request;
    request.v3_and_below_transactional_id = "payments";
    request.v3_and_below_producer_id = producer.producer_id;
    request.v3_and_below_producer_epoch = producer.producer_epoch;
    for (const std::string& topic : topics) request.v3_and_below_topics.push_back({topic, {0}});
    std::vector<ErrorCode> errors;
    const auto response = ask(request, version);
    errors.reserve(topics.size());
    for (const auto& topic : response.results_by_topic_v3_and_below) {
      errors.push_back(protocol::error_from_wire(topic.results_by_partition.at(0).partition_error_code));
    }
    return errors;
  }
  void commit() {
    const protocol::EndTxnRequest request{"payments", producer.producer_id, producer.producer_epoch, true};
    EXPECT_EQ(ask(request, 4).error_code, 0);
  }
  std::string state() {
    return ask(protocol::DescribeTransactionsRequest{{"payments"}}, 0).transaction_states.at(0).transaction_state;
  }
  // The topics hold nothing else.
  std::size_t marker_count(const std::string& topic) {
    std::vector<std::string> values;
    const std::string leader = ReplicaCluster::host(cluster.partition(topic).leader.value());
    cluster.talk([&](runtime::World& world) { values = values_at(world, leader, topic); });
    for (const std::string& value : values) EXPECT_EQ(value.size(), 6U) << value;
    return values.size();
  }
  // Prepares a commit on "orders", whose only replica is isolated.
  void commit_while_partition_is_offline() {
    const std::int32_t other = (coordinator() + 1) % broker_count;
    cluster.create("orders", {}, {other});
    EXPECT_THAT(add({"orders"}), testing::ElementsAre(ErrorCode::none));
    cluster.cut_off(other);
    cluster.run_for(6s);
    commit();
    EXPECT_EQ(state(), "PrepareCommit");
    EXPECT_THAT(add({"orders"}), testing::ElementsAre(ErrorCode::concurrent_transactions));
  }

  ReplicaCluster cluster{1, {{"transaction.state.log.num.partitions", "1"}, {"transaction.state.log.segment.bytes", "4096"}}};
  protocol::InitProducerIdResponse producer;
};

TEST_F(TransactionMarkerDelivery, LocalAndRemoteLeadersGetOneMarkerPerTransaction) {
  cluster.create("local", {}, {coordinator(), (coordinator() + 1) % broker_count});
  cluster.create("remote", {}, {(coordinator() + 1) % broker_count, coordinator()});
  for (std::size_t count = 1; count <= 3; ++count) {
    EXPECT_THAT(add({"local", "remote"}), testing::ElementsAre(ErrorCode::none, ErrorCode::none));
    commit();
    EXPECT_EQ(state(), "CompleteCommit");
    EXPECT_EQ(marker_count("local"), count);
    EXPECT_EQ(marker_count("remote"), count);
  }
}

TEST_F(TransactionMarkerDelivery, AMarkerMayExceedTheTopicsBatchLimit) {
  cluster.create("orders", {{"max.message.bytes", "70"}});
  EXPECT_THAT(add({"orders"}), testing::ElementsAre(ErrorCode::none));
  commit();
  EXPECT_EQ(state(), "CompleteCommit");
  EXPECT_EQ(marker_count("orders"), 1U);
}

TEST_F(TransactionMarkerDelivery, ARepeatedIdIsDescribedOnce) {
  cluster.create("orders");
  EXPECT_THAT(add({"orders"}), testing::ElementsAre(ErrorCode::none));
  const auto response = ask(protocol::DescribeTransactionsRequest{{"payments", "other", "payments", "other"}}, 0);
  ASSERT_EQ(response.transaction_states.size(), 2U);
  EXPECT_EQ(response.transaction_states[0].topics.size(), 1U);
  EXPECT_EQ(response.transaction_states[1].transactional_id, "other");
}

TEST_F(TransactionMarkerDelivery, InvalidAdditionsChangeNothing) {
  cluster.create("orders");
  EXPECT_THAT(add({"orders", "missing", "__transaction_state"}),
              testing::ElementsAre(ErrorCode::operation_not_attempted, ErrorCode::unknown_topic_or_partition,
                                   ErrorCode::topic_authorization_failed));
  ++producer.producer_epoch;
  EXPECT_THAT(add({"orders"}, 1), testing::ElementsAre(ErrorCode::invalid_producer_epoch));
  EXPECT_THAT(add({"orders"}, 2), testing::ElementsAre(ErrorCode::producer_fenced));
  EXPECT_EQ(state(), "Empty");
}

TEST_F(TransactionMarkerDelivery, ARecordLargerThanASegmentIsRejectedWithoutAReload) {
  const std::size_t loads = cluster.count(runtime::EventName::coordinator_loaded);
  ASSERT_GT(loads, 0U);
  protocol::InitProducerIdRequest request;
  request.transactional_id = std::string(5000, 'x');
  request.transaction_timeout_ms = 60'000;
  EXPECT_EQ(ask(request, 5).error_code, to_wire(ErrorCode::unknown_server_error));
  EXPECT_EQ(state(), "Empty");
  EXPECT_EQ(cluster.count(runtime::EventName::coordinator_loaded), loads);
}

TEST_F(TransactionMarkerDelivery, ListingFiltersMayBeInAnyOrder) {
  protocol::ListTransactionsRequest request;
  request.state_filters = {"Ongoing", "PrepareAbort", "Empty"};
  request.producer_id_filters = {producer.producer_id + 2, producer.producer_id + 1, producer.producer_id};
  EXPECT_EQ(ask(request, 2).transaction_states.size(), 1U);
  request.producer_id_filters.pop_back();
  EXPECT_EQ(ask(request, 2).transaction_states.size(), 0U);
}

TEST_F(TransactionMarkerDelivery, EachBatchOfAProduceGetsTheVerificationOfItsOwnPartition) {
  const std::int32_t leader = (coordinator() + 1) % broker_count;
  for (const char* topic : {"added", "other"}) cluster.create(topic, {}, {leader, coordinator()});
  add({"added"});
  const ByteBuffer batch = batch_of(1, {.transactional = true,
                                        .producer_id = ProducerId{producer.producer_id},
                                        .producer_epoch = ProducerEpoch{producer.producer_epoch},
                                        .base_sequence = 0});
  protocol::ProduceRequest request = produce_of("other", batch, -1);
  request.transactional_id = "payments";
  for (const char* topic : {"added", "other"}) request.topic_data.push_back(produce_of(topic, batch, -1).topic_data.front());
  std::vector<ErrorCode> errors;
  cluster.talk([&](runtime::World& world) {
    const auto response = Caller{world, ReplicaCluster::host(leader)}.ask<protocol::ProduceResponse>(request, 11);
    ASSERT_TRUE(response.has_value());
    for (const auto& topic : response->responses) {
      errors.push_back(protocol::error_from_wire(topic.partition_responses.at(0).error_code));
    }
  });
  EXPECT_THAT(errors,
              testing::ElementsAre(ErrorCode::transaction_abortable, ErrorCode::none, ErrorCode::transaction_abortable));
}

TEST_F(TransactionMarkerDelivery, AMarkerFollowsANewLeaderWithoutWaitingForTheOld) {
  const std::int32_t isolated = (coordinator() + 1) % broker_count;
  cluster.create("orders", {}, {isolated, (coordinator() + 2) % broker_count});
  add({"orders"});
  commit();  // opens the connection that the partition will block
  add({"orders"});
  cluster.cut_off(isolated);
  commit();
  cluster.run_for(5s);
  EXPECT_EQ(state(), "CompleteCommit");
  EXPECT_EQ(marker_count("orders"), 2U);
}

TEST_F(TransactionMarkerDelivery, ANewCoordinatorCompletesAPreparedCommit) {
  commit_while_partition_is_offline();
  const std::int32_t first = coordinator();
  cluster.node(first).crash();
  cluster.heal_network();
  cluster.run_for(15s);
  ASSERT_NE(coordinator(), first);
  EXPECT_EQ(state(), "CompleteCommit");
  EXPECT_EQ(marker_count("orders"), 1U);
}

TEST_F(TransactionMarkerDelivery, DeletingATopicCompletesItsTransactions) {
  commit_while_partition_is_offline();
  protocol::DeleteTopicsRequest request;
  request.topic_names = {"orders"};
  request.timeout_ms = 5000;
  EXPECT_EQ(ask(request, 5).responses.at(0).error_code, 0);
  cluster.run_for(1s);
  EXPECT_EQ(state(), "CompleteCommit");
}

}  // namespace
}  // namespace squall::broker
