// Dynamic broker and group settings, on a whole broker in the simulator.
#include <gmock/gmock.h>

#include <algorithm>
#include <vector>

#include "broker/config/cleaner_settings.h"
#include "broker/config/config_schema.h"
#include "broker/config/stored_settings.h"
#include "broker/config/topic_config.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/produce.h"
#include "tests/broker/fixture.h"

namespace squall::broker {
namespace {

using protocol::ErrorCode;
using raft::ConfigResource;

class DynamicSettings : public BrokerTest {
 protected:
  static void pause(Caller& caller, Duration time) { caller.world().sleep_until(caller.world().now() + time); }

  // An empty value deletes the setting.
  static ErrorCode alter(Caller& caller, ConfigResource type, const std::string& name, const std::string& key,
                         const std::optional<std::string>& value) {
    protocol::IncrementalAlterConfigsRequest request;
    request.resources.push_back(
        {static_cast<std::int8_t>(type), name, {{key, static_cast<std::int8_t>(value ? 0 : 1), value}}});
    const auto response = caller.ask<protocol::IncrementalAlterConfigsResponse>(request, 1);
    return response ? static_cast<ErrorCode>(response->responses.at(0).error_code) : ErrorCode::network_exception;
  }
  static void set_on_broker(Caller& caller, const std::string& name, const std::string& key,
                            const std::optional<std::string>& value) {
    EXPECT_EQ(alter(caller, ConfigResource::broker, name, key, value), ErrorCode::none) << key;
  }

  // "value/source" of the setting, and then of each synonym.
  static std::string described(Caller& caller, ConfigResource type, const std::string& name, const std::string& key) {
    protocol::DescribeConfigsRequest request;
    request.include_synonyms = true;
    request.resources.push_back({static_cast<std::int8_t>(type), name, std::vector{key}});
    const auto response = caller.ask<protocol::DescribeConfigsResponse>(request, 4);
    if (!response) return "no response";
    const auto& entry = response->results.at(0).configs.at(0);
    std::string text = entry.value.value_or("null") + "/" + std::to_string(entry.config_source);
    for (const auto& one : entry.synonyms) text += " " + one.value.value_or("null") + "/" + std::to_string(one.source);
    return text;
  }

  static protocol::CreateTopicsResponse::CreatableTopicResult create_topic(Caller& caller, const ConfigValues& configs = {}) {
    protocol::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    for (const auto& [key, value] : configs) topic.configs.push_back({key, value});
    return caller.ask<protocol::CreateTopicsResponse>(request, 7).value_or(protocol::CreateTopicsResponse{}).topics.at(0);
  }

  static ErrorCode produce_records(Caller& caller, std::size_t count) {
    const ByteBuffer batch = batch_of(count);
    protocol::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = 1000;
    auto& data = request.topic_data.emplace_back();
    data.name = "t";
    data.partition_data.push_back({0, protocol::Records::of(batch)});
    const auto response = caller.ask<protocol::ProduceResponse>(request, 9);
    return response ? static_cast<ErrorCode>(response->responses.at(0).partition_responses.at(0).error_code)
                    : ErrorCode::network_exception;
  }

  static std::int64_t log_start(Caller& caller) {
    protocol::ListOffsetsRequest request;
    request.replica_id = -1;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.emplace_back().timestamp = -2;
    const auto response = caller.ask<protocol::ListOffsetsResponse>(request, 6);
    return response ? response->topics.at(0).partitions.at(0).offset : -1;
  }

  static bool accepts_another_connection(Caller& caller) {
    Caller other{caller.world(), "broker"};
    return other.ask<protocol::DescribeConfigsResponse>(protocol::DescribeConfigsRequest{}, 4).has_value();
  }
};

TEST_F(DynamicSettings, StoredRetentionAppliesBeforeTheFirstCheckAfterARestart) {
  start({{"log.retention.ms", "2000"}, {"log.retention.check.interval.ms", "1"}});
  talk([](Caller& caller) {
    set_on_broker(caller, "", "log.retention.ms", "-1");
    ASSERT_EQ(create_topic(caller).error_code, 0);
    ASSERT_EQ(produce_records(caller, 5), ErrorCode::none);
    pause(caller, 3s);
  });
  broker_node->request_stop();
  simulation.run_for(6s);
  start(config);
  talk([](Caller& caller) {
    EXPECT_EQ(log_start(caller), 0);
    set_on_broker(caller, "", "log.retention.ms", std::nullopt);
    pause(caller, 1s);
    EXPECT_EQ(log_start(caller), 5);
  });
}

TEST_F(DynamicSettings, TopicWinsOverBrokerOverClusterOverFile) {
  start({{"message.max.bytes", "400"}});
  talk([](Caller& caller) {
    set_on_broker(caller, "", "message.max.bytes", "3000");
    const auto created = create_topic(caller);
    const auto is_cluster_default = [](const auto& entry) { return entry.value == "3000" && entry.config_source == 3; };
    EXPECT_TRUE(created.configs && std::ranges::count_if(*created.configs, is_cluster_default) == 1);
    EXPECT_EQ(produce_records(caller, 100), ErrorCode::none);
    set_on_broker(caller, "1", "message.max.bytes", "200");
    EXPECT_EQ(produce_records(caller, 100), ErrorCode::message_too_large);
    EXPECT_EQ(described(caller, ConfigResource::broker, "1", "message.max.bytes"), "200/2 200/2 3000/3 400/4");
    EXPECT_EQ(alter(caller, ConfigResource::topic, "t", "max.message.bytes", "5000"), ErrorCode::none);
    EXPECT_EQ(produce_records(caller, 100), ErrorCode::none);
    EXPECT_EQ(described(caller, ConfigResource::topic, "t", "max.message.bytes"), "5000/1 5000/1 200/2 3000/3 400/4");
    EXPECT_EQ(described(caller, ConfigResource::broker, "1", "log.retention.ms"), "null/5");
  });
}

TEST_F(DynamicSettings, ConnectionLimitsChangeWhileTheBrokerRuns) {
  start();
  talk([](Caller& caller) {
    set_on_broker(caller, "", "max.connections", "1");
    EXPECT_FALSE(accepts_another_connection(caller));
    set_on_broker(caller, "1", "max.connections", "10");
    EXPECT_TRUE(accepts_another_connection(caller));
    set_on_broker(caller, "", "max.connections.per.ip", "1");
    EXPECT_FALSE(accepts_another_connection(caller));
    set_on_broker(caller, "", "max.connections.per.ip.overrides", "client:5");
    EXPECT_TRUE(accepts_another_connection(caller));
  });
}

TEST_F(DynamicSettings, HarmfulValuesAreRejected) {
  start();
  talk([](Caller& caller) {
    for (const std::string key : {"log.retention.ms", "max.connections", "max.connections.per.ip", "compression.gzip.level"}) {
      EXPECT_EQ(alter(caller, ConfigResource::broker, "", key, "0"), ErrorCode::invalid_config) << key;
    }
    EXPECT_EQ(alter(caller, ConfigResource::broker, "1", "ssl.key.password", "x"), ErrorCode::invalid_request);
    const auto rejected = protocol::to_wire(ErrorCode::invalid_config);
    EXPECT_EQ(create_topic(caller, {{"remote.storage.enable", "true"}}).error_code, rejected);
    EXPECT_EQ(create_topic(caller, {{"min.compaction.lag.ms", "9"}, {"max.compaction.lag.ms", "8"}}).error_code, rejected);
    EXPECT_EQ(create_topic(caller, {{"remote.storage.enable", "false"}, {"max.compaction.lag.ms", "8"}}).error_code, 0);
    EXPECT_EQ(alter(caller, ConfigResource::topic, "t", "min.compaction.lag.ms", "9"), ErrorCode::invalid_config);
  });
}

TEST_F(DynamicSettings, GroupSettingsReplaceTheBrokerTimers) {
  start({{"group.consumer.min.session.timeout.ms", "6000"}});
  talk([](Caller& caller) {
    const auto set = [&](const char* key, const char* value) { return alter(caller, ConfigResource::group, "g", key, value); };
    EXPECT_EQ(set("consumer.session.timeout.ms", "60001"), ErrorCode::invalid_config);
    EXPECT_EQ(set("consumer.session.timeout.ms", "8000"), ErrorCode::none);
    EXPECT_EQ(set("consumer.heartbeat.interval.ms", "8000"), ErrorCode::invalid_config);
    EXPECT_EQ(set("consumer.heartbeat.interval.ms", "7000"), ErrorCode::none);
    EXPECT_EQ(described(caller, ConfigResource::group, "g", "consumer.session.timeout.ms"), "8000/8 8000/8 45000/5");

    protocol::FindCoordinatorRequest find;
    find.coordinator_keys = {"g"};
    ASSERT_TRUE(caller.ask<protocol::FindCoordinatorResponse>(find, 6));
    pause(caller, 2s);
    protocol::ConsumerGroupHeartbeatRequest request;
    request.member_id = "m";
    request.rebalance_timeout_ms = 10'000;
    request.subscribed_topic_names = {"t"};
    request.topic_partitions.emplace();
    const auto heartbeat = [&](const char* group, std::int32_t epoch) {
      request.group_id = group;
      request.member_epoch = epoch;
      const auto response = caller.ask<protocol::ConsumerGroupHeartbeatResponse>(request, 1);
      EXPECT_TRUE(response);
      return response.value_or(protocol::ConsumerGroupHeartbeatResponse{});
    };
    const auto configured = heartbeat("g", 0);
    const auto plain = heartbeat("other", 0);
    EXPECT_EQ(configured.heartbeat_interval_ms, 7000);
    EXPECT_EQ(plain.heartbeat_interval_ms, 5000);
    pause(caller, 9s);
    EXPECT_EQ(heartbeat("g", configured.member_epoch).error_code, protocol::to_wire(ErrorCode::unknown_member_id));
    EXPECT_EQ(heartbeat("other", plain.member_epoch).error_code, 0);
  });
}

raft::MetadataImage image_with_settings(ConfigResource type, const std::string& name, ConfigValues values) {
  raft::MetadataImage image;
  image.configs.set({type, name}, std::make_shared<const ConfigValues>(std::move(values)));
  return image;
}

TEST(StoredSettings, ControllerUsesItsOwnUncleanElectionSettingFirst) {
  const std::string key = "unclean.leader.election.enable";
  const BrokerConfig config = broker_config_from({})->config;
  const BrokerConfigSchema schema{config};
  raft::MetadataImage image = image_with_settings(ConfigResource::broker, "", {{key, "true"}});
  const auto forbids = std::make_shared<const ConfigValues>(ConfigValues{{key, "false"}});
  image.configs.set({ConfigResource::broker, "2"}, forbids);
  EXPECT_TRUE(raft::unclean_election_enabled(schema, image, "t"));
  image.configs.set({ConfigResource::broker, "1"}, forbids);
  EXPECT_FALSE(raft::unclean_election_enabled(schema, image, "t"));
}

TEST(StoredSettings, InvalidValuesAndStaticKeysAreSkippedWithAWarning) {
  const BrokerConfig config = broker_config_from({})->config;
  EXPECT_EQ(resolve_topic_config({}, config, {{"log.retention.ms", "7"}}, {{"log.retention.ms", "x"}}).log.retention_ms, 7);
  EXPECT_EQ(resolve_topic_config({}, config, {{"retention.ms", "7"}}).log.retention_ms, 604'800'000);
  const auto warning = [](const char* key, const char* value) {
    return stored_setting_warning(ConfigResource::broker, key, value).value_or("none");
  };
  EXPECT_EQ(warning("log.retention.ms", "-1"), "none");
  EXPECT_THAT(warning("log.retention.ms", "x"), testing::HasSubstr("whole number"));
  EXPECT_THAT(warning("num.replica.fetchers", "4"), testing::HasSubstr("server.properties"));
  EXPECT_EQ(warning("ssl.key.password", "secret"), "only the value in server.properties applies");
  EXPECT_EQ(warning("log.cleanup.policy", "compact"), "none");
  EXPECT_EQ(warning("log.cleaner.io.max.bytes.per.second", "1e6"), "none");
}

TEST(StoredSettings, CleanerSettingsAreDynamicAndAcceptJavaDecimals) {
  const BrokerConfig config = broker_config_from({{"log.cleaner.threads", "3"}, {"log.cleaner.backoff.ms", "5"}})->config;
  const log::CleanerSettings defaults = resolve_cleaner_settings(config, {}, {});
  EXPECT_EQ(defaults.workers, 3);
  EXPECT_EQ(defaults.load_factor_ppm, 900'000);
  EXPECT_EQ(defaults.io_bytes_per_second_max, log::unlimited);
  const log::CleanerSettings changed =
      resolve_cleaner_settings(config, {{"log.cleaner.io.max.bytes.per.second", "1.5e6"}}, {{"log.cleaner.backoff.ms", "7"}});
  EXPECT_EQ(changed.io_bytes_per_second_max, 1'500'000);
  EXPECT_EQ(changed.backoff_ms, 7);
  EXPECT_EQ(resolve_cleaner_settings(broker_config_from({{"log.cleaner.enable", "false"}})->config, {}, {}).workers, 0);
  EXPECT_EQ(resolve_topic_config({{"min.cleanable.dirty.ratio", "1E-2"}}, config).log.min_cleanable_dirty_ratio_ppm, 10'000);
}

TEST(StoredSettings, LostProtectionsStopTheStart) {
  const BrokerConfig config = broker_config_from({})->config;
  const auto reason = [&](ConfigResource type, const char* name, const char* key, const char* value) {
    return unsafe_stored_setting(image_with_settings(type, name, {{key, value}}), config).value_or("starts");
  };
  const char* const map = "listener.security.protocol.map";
  EXPECT_THAT(reason(ConfigResource::broker, "1", "listeners", "SSL://:9093"), testing::HasSubstr("SSL://:9093"));
  EXPECT_EQ(reason(ConfigResource::broker, "2", "listeners", "SSL://:9093"), "starts");
  EXPECT_EQ(reason(ConfigResource::broker, "1", "listeners", "plaintext://:9092"), "starts");
  EXPECT_THAT(reason(ConfigResource::broker, "1", map, "PLAINTEXT:SSL"),
              testing::HasSubstr("dynamic listeners are not supported"));
  EXPECT_EQ(reason(ConfigResource::broker, "1", map, "PLAINTEXT:PLAINTEXT,SSL:SSL"), "starts");
  EXPECT_THAT(reason(ConfigResource::topic, "t", "remote.storage.enable", "true"), testing::HasSubstr("topic 't'"));
  EXPECT_EQ(reason(ConfigResource::topic, "t", "remote.storage.enable", "false"), "starts");
}

}  // namespace
}  // namespace squall::broker
