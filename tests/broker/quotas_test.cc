// Client quotas on a whole broker in the simulator.
#include <gmock/gmock.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

#include "broker/quotas/quota_table.h"
#include "core/protocol/messages/alter_client_quotas.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/describe_client_quotas.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/metadata_records.h"
#include "tests/broker/fixture.h"

namespace squall::broker {
namespace quotas_test {
namespace {

using protocol::ErrorCode;
using Entity = std::vector<protocol::AlterClientQuotasRequest::EntityData>;
using Codes = std::vector<std::int16_t>;
constexpr std::int16_t over_quota = 89;

Entity test_client() { return {{"client-id", "test"}}; }

// No value removes the quota.
ErrorCode set_quota(Caller& caller, const Entity& entity, const std::string& key, std::optional<double> value) {
  protocol::AlterClientQuotasRequest request;
  request.entries.push_back({entity, {{key, value.value_or(0), !value}}});
  const auto response = caller.ask<protocol::AlterClientQuotasResponse>(request, 1);
  return response ? static_cast<ErrorCode>(response->entries.at(0).error_code) : ErrorCode::network_exception;
}

template <class Request>
typename Request::Response call(Caller& caller, const Request& request, std::int16_t version) {
  auto response = caller.ask<typename Request::Response>(request, version);
  EXPECT_TRUE(response.has_value()) << Request::message_name;
  return std::move(response).value_or(typename Request::Response{});
}

protocol::CreateTopicsResponse create(Caller& caller, const std::vector<std::string>& names, std::int32_t partitions,
                                      std::int16_t version = 7) {
  protocol::CreateTopicsRequest request;
  for (const std::string& name : names) {
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = partitions;
    topic.replication_factor = 1;
  }
  return call(caller, request, version);
}

template <class Results>
Codes codes(const Results& results) {
  Codes found;
  for (const auto& result : results) found.push_back(result.error_code);
  return found;
}

// Returns the throttle time.
std::int32_t produce(Caller& caller, const ByteBuffer& batch) {
  protocol::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 1000;
  auto& data = request.topic_data.emplace_back();
  data.name = "t";
  data.partition_data.push_back({0, protocol::Records::of(batch)});
  const auto response = call(caller, request, 9);
  EXPECT_EQ(response.responses.at(0).partition_responses.at(0).error_code, 0);
  return response.throttle_time_ms;
}

protocol::FetchRequest fetch_request(std::int32_t max_bytes) {
  protocol::FetchRequest request;
  request.max_bytes = max_bytes;
  request.session_epoch = 0;
  auto& topic = request.topics.emplace_back();
  topic.topic = "t";
  topic.partitions.emplace_back().partition_max_bytes = max_bytes;
  return request;
}

using Quotas = BrokerTest;

TEST_F(Quotas, AProducerIsHeldToItsByteRateAndFreedWhenTheQuotaIsRemoved) {
  start({{"quota.window.num", "3"}});
  talk([](Caller& caller) {
    create(caller, {"t"}, 1);
    ASSERT_EQ(set_quota(caller, test_client(), "producer_byte_rate", 50'000), ErrorCode::none);
    const ByteBuffer batch = batch_of(200);
    std::size_t sent = 0;
    for (const Instant end = caller.world().now() + 45s; caller.world().now() < end; sent += batch.size())
      produce(caller, batch);
    EXPECT_NEAR(static_cast<double>(sent) / 45, 50'000, 5'000);
    ASSERT_EQ(set_quota(caller, test_client(), "producer_byte_rate", std::nullopt), ErrorCode::none);
    for (int i = 0; i < 100; ++i) EXPECT_EQ(produce(caller, batch), 0);
  });
}

TEST_F(Quotas, TheResponseComesAtOnceAndTheNextRequestWaits) {
  start();
  talk([](Caller& caller) {
    create(caller, {"t"}, 1);
    const ByteBuffer batch = batch_of(2000);
    set_quota(caller, test_client(), "producer_byte_rate", std::floor(static_cast<double>(batch.size()) / 15));
    const Instant sent = caller.world().now();
    EXPECT_NEAR(produce(caller, batch), 5000, 100) << "15 s of bytes in a window of 10 s";
    EXPECT_LT(caller.world().now() - sent, 1s);
    call(caller, protocol::MetadataRequest{}, 9);
    EXPECT_GT(caller.world().now() - sent, 4900ms);
  });
}

TEST_F(Quotas, AThrottledConnectionDoesNotDelayAShutdown) {
  start();
  talk([&](Caller& caller) {
    create(caller, {"t"}, 1);
    set_quota(caller, test_client(), "producer_byte_rate", 1);
    EXPECT_GT(produce(caller, batch_of(100)), 1'000'000);
    const Instant stopped = caller.world().now();
    broker_node->request_stop();
    EXPECT_FALSE(caller.receive());
    EXPECT_LT(caller.world().now() - stopped, 5s);
  });
}

TEST_F(Quotas, TheIdleTimeoutClosesAConnectionThatIsThrottledForLonger) {
  start({{"connections.max.idle.ms", "10000"}});
  talk([](Caller& caller) {
    create(caller, {"t"}, 1);
    set_quota(caller, test_client(), "producer_byte_rate", 1);
    produce(caller, batch_of(100));
    const Instant throttled = caller.world().now();
    EXPECT_FALSE(caller.receive());
    EXPECT_EQ(std::chrono::round<std::chrono::seconds>(caller.world().now() - throttled), 10s);
  });
}

TEST_F(Quotas, AConsumerGetsEmptyResponsesOverItsRateAndMissesNothing) {
  start({{"quota.window.num", "3"}});
  talk([](Caller& caller) {
    constexpr std::int64_t batches = 300;
    create(caller, {"t"}, 1);
    const ByteBuffer batch = batch_of(100);
    const auto size = static_cast<std::int32_t>(batch.size());
    for (int i = 0; i < batches; ++i) produce(caller, batch);
    set_quota(caller, test_client(), "consumer_byte_rate", size * 10);
    protocol::FetchRequest request = fetch_request(size);
    const auto named = request.topics;
    const Instant began = caller.world().now();
    int throttled = 0;
    for (std::int64_t read = 0; read < batches;) {
      const auto response = call(caller, request, 12);
      ASSERT_EQ(response.error_code, 0);
      ASSERT_EQ(response.responses.empty(), response.throttle_time_ms > 0);
      request.session_id = response.session_id;
      ++request.session_epoch;
      request.topics.clear();  // the session must remember the partition
      if (response.responses.empty()) {
        ++throttled;
        continue;
      }
      ASSERT_EQ(load_be<std::int64_t>(response.responses.at(0).partitions.at(0).records.bytes.data()), read * 100);
      request.topics = named;
      request.topics.at(0).partitions.at(0).fetch_offset = ++read * 100;
    }
    EXPECT_GT(throttled, 10);
    EXPECT_GT(caller.world().now() - began, 27s);
    EXPECT_LT(caller.world().now() - began, 33s);
  });
}

TEST_F(Quotas, AConsumerJustOverItsBurstDoesNotRetryInATightLoop) {
  start({{"quota.window.num", "2"}});
  talk([](Caller& caller) {
    create(caller, {"t"}, 1);
    const ByteBuffer batch = batch_of(100);
    const auto size = static_cast<std::int32_t>(batch.size());
    produce(caller, batch);
    set_quota(caller, test_client(), "consumer_byte_rate", (2 * size) - 1);
    const Instant began = caller.world().now();
    EXPECT_FALSE(call(caller, fetch_request(size), 12).responses.empty());
    int withheld = 0;
    while (withheld < 100 && call(caller, fetch_request(size), 12).responses.empty()) ++withheld;
    EXPECT_NEAR(withheld, 10, 2);
    EXPECT_LT(caller.world().now() - began, 1020ms);
  });
}

TEST_F(Quotas, ABatchLargerThanTheWindowCanBeRead) {
  start();
  talk([](Caller& caller) {
    create(caller, {"t"}, 1);
    const ByteBuffer batch = batch_of(1000);
    produce(caller, batch);
    set_quota(caller, test_client(), "consumer_byte_rate", std::floor(static_cast<double>(batch.size()) / 12));
    const auto response = call(caller, fetch_request(1 << 20), 12);
    EXPECT_EQ(response.responses.at(0).partitions.at(0).records.bytes.size(), batch.size());
    EXPECT_NEAR(response.throttle_time_ms, 2000, 100);
  });
}

TEST_F(Quotas, RequestTimeIsThrottledForAtMostOneSample) {
  start();
  talk([](Caller& caller) {
    create(caller, {"t"}, 1);
    set_quota(caller, {{"user", "ANONYMOUS"}}, "request_percentage", 1e-6);
    std::int32_t longest = 0;
    for (int i = 0; i < 10; ++i) longest = std::max(longest, produce(caller, batch_of(100)));
    EXPECT_EQ(longest, 1000);
    EXPECT_EQ(call(caller, protocol::MetadataRequest{}, 9).throttle_time_ms, 1000);
  });
}

TEST_F(Quotas, MutationsAreRejectedWhileTheClientIsInDebt) {
  start({{"controller.quota.window.num", "2"}});
  talk([](Caller& caller) {
    set_quota(caller, test_client(), "controller_mutation_rate", 1);
    EXPECT_EQ(codes(create(caller, {"bad name"}, 9).topics), Codes{17}) << "is refunded";
    const auto created = create(caller, {"a", "b"}, 5);
    EXPECT_EQ(codes(created.topics), (Codes{0, over_quota}));
    EXPECT_NEAR(created.throttle_time_ms, 3000, 100);
    EXPECT_EQ(codes(create(caller, {"b"}, 5).topics), Codes{0}) << "the connection was muted until the debt was paid";

    protocol::CreatePartitionsRequest grow;
    grow.timeout_ms = 1000;
    grow.topics.push_back({"a", 6, std::nullopt});
    EXPECT_EQ(codes(call(caller, grow, 3).results), Codes{over_quota});
    protocol::DeleteTopicsRequest remove;
    remove.timeout_ms = 1000;
    remove.topic_names = {"a", "b"};
    EXPECT_EQ(codes(call(caller, remove, 5).responses), (Codes{0, over_quota}));

    const auto old = create(caller, {"c", "d"}, 5, 5);
    EXPECT_EQ(codes(old.topics), (Codes{0, 0})) << "old versions are only delayed";
    EXPECT_NEAR(old.throttle_time_ms, 10'000, 500);
  });
}

TEST_F(Quotas, AnAddressOverItsConnectionRateIsClosed) {
  start({{"quota.window.num", "3"}});
  talk([](Caller& caller) {
    set_quota(caller, {{"ip", std::nullopt}}, "connection_creation_rate", 2);
    const auto is_served = [&] {
      Caller other{caller.world(), "broker"};
      return other.ask<protocol::MetadataResponse>(protocol::MetadataRequest{}, 9).has_value();
    };
    for (int i = 0; i < 4; ++i) EXPECT_TRUE(is_served());
    EXPECT_FALSE(is_served());
    caller.world().sleep_until(caller.world().now() + 3s);
    EXPECT_TRUE(is_served());
  });
}

TEST_F(Quotas, ABrokerAcceptsNoFasterThanItsCreationRate) {
  for (const std::string prefix : {"", "listener.name.plaintext."}) {
    start({{prefix + "max.connection.creation.rate", "5"}, {"quota.window.num", "2"}});
    talk([](Caller& caller) {
      const Instant began = caller.world().now();
      for (int i = 0; i < 100; ++i) {
        Caller other{caller.world(), "broker"};
        call(other, protocol::MetadataRequest{}, 9);
      }
      EXPECT_GT(caller.world().now() - began, 18s);
      EXPECT_LT(caller.world().now() - began, 22s);
    });
    broker_node->request_stop();
    simulation.run_for(10s);
  }
}

TEST_F(Quotas, InvalidChangesAreRejectedAndValidOnesSurviveARestart) {
  start();
  talk([](Caller& caller) {
    constexpr ErrorCode invalid = ErrorCode::invalid_request;
    EXPECT_EQ(set_quota(caller, {}, "producer_byte_rate", 1), invalid);
    EXPECT_EQ(set_quota(caller, {{"group", "g"}}, "producer_byte_rate", 1), invalid);
    EXPECT_EQ(set_quota(caller, {{"ip", "10.0.0.1"}, {"user", "u"}}, "connection_creation_rate", 1), invalid);
    EXPECT_EQ(set_quota(caller, {{"ip", "a.b"}}, "connection_creation_rate", 1), invalid);
    EXPECT_EQ(set_quota(caller, test_client(), "connection_creation_rate", 1), invalid);
    for (const double value : {0.0, -1.0, 1.5, 1e19, std::numeric_limits<double>::quiet_NaN()}) {
      EXPECT_EQ(set_quota(caller, test_client(), "producer_byte_rate", value), invalid) << value;
    }
    EXPECT_EQ(set_quota(caller, {{"user", "u"}, {"client-id", std::nullopt}}, "request_percentage", 1.5), ErrorCode::none);
  });
  broker_node->request_stop();
  simulation.run_for(10s);
  start();
  talk([](Caller& caller) {
    protocol::DescribeClientQuotasRequest request;
    request.components.push_back({"user", 0, "u"});
    const auto entries = [&] {
      return call(caller, request, 1).entries.value_or(decltype(call(caller, request, 1).entries)::value_type{});
    };
    ASSERT_EQ(entries().size(), 1U);
    EXPECT_EQ(entries().at(0).values.at(0).value, 1.5);
    request.strict = true;
    EXPECT_TRUE(entries().empty());
  });
}

TEST(QuotaOrder, TheMostSpecificEntityWins) {
  using Part = protocol::ClientQuotaRecord::EntityData;
  const Part user{"user", "u"};
  const Part any_user{"user", std::nullopt};
  const Part client{"client-id", "c"};
  const Part any_client{"client-id", std::nullopt};
  const std::vector<std::pair<std::vector<Part>, std::string>> order{
      {{any_client}, "/c"},        {{client}, "/c"}, {{any_user}, "u/"},          {{any_user, any_client}, "u/c"},
      {{any_user, client}, "u/c"}, {{user}, "u/"},   {{user, any_client}, "u/c"}, {{user, client}, "u/c"}};
  raft::MetadataImage image;
  QuotaTable table;
  std::int64_t rank = 0;
  for (const auto& [entity, shared_by] : order) {
    const protocol::ClientQuotaRecord record{entity, "consumer_byte_rate", static_cast<double>(++rank), false};
    image.quotas.set({std::to_string(rank), ""}, std::make_shared<const protocol::ClientQuotaRecord>(record));
    table.follow(image);
    const AppliedQuota quota = table.find(QuotaKind::fetch, "u", "c").value_or(AppliedQuota{QuotaRate{99}, {}, {}});
    EXPECT_EQ(quota.rate.units_in(1s), rank);
    EXPECT_EQ(std::string{quota.user} + "/" + std::string{quota.client_id}, shared_by);
    EXPECT_FALSE(table.find(QuotaKind::produce, "u", "c"));
  }
}

}  // namespace
}  // namespace quotas_test
}  // namespace squall::broker
