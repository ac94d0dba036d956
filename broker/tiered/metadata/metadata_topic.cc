// The writing side of RemoteMetadataTopic, and its queries. metadata_consumer.cc has the reading side.
#include "broker/tiered/metadata/metadata_topic.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/config/tiered_settings.h"
#include "core/base/reached.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/record_batch_builder.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace {

constexpr Duration remote_metadata_timeout = std::chrono::seconds{10};
constexpr std::size_t remote_metadata_writers = 4;  // connections to each broker

protocol::CreateTopicsRequest::CreatableTopic describe_remote_metadata_topic(const BrokerConfig& config,
                                                                             std::int64_t replicas) {
  const std::string prefix = "rlmm.config.remote.log.metadata.topic.";
  const std::int64_t wanted = config.integer(prefix + "min.isr");
  const std::int64_t min_isr = config.given().contains(prefix + "min.isr") ? wanted : std::min(wanted, replicas);
  protocol::CreateTopicsRequest::CreatableTopic topic;
  topic.name = remote_metadata_topic;
  topic.num_partitions = static_cast<std::int32_t>(config.integer(prefix + "num.partitions"));
  topic.replication_factor = static_cast<std::int16_t>(replicas);
  topic.configs = {{"cleanup.policy", "delete"},
                   {"flush.messages", "1"},
                   {"message.timestamp.type", "LogAppendTime"},  // a writer's clock must not get its records rejected
                   {"min.insync.replicas", std::to_string(min_isr)},
                   {"retention.bytes", "-1"},
                   {"retention.ms", std::to_string(config.integer(prefix + "retention.ms"))},
                   {"unclean.leader.election.enable", "false"}};
  return topic;
}

}  // namespace

RemoteMetadataTopic::RemoteMetadataTopic(runtime::World& world, const BrokerConfig& config, ControlPlane& control,
                                         RemoteFailureLog& failures, std::function<void(const RemotePartitionId&)> on_change)
    : world_{world},
      config_{config},
      control_{control},
      failures_{failures},
      on_change_{std::move(on_change)},
      topic_{world,
             config,
             control,
             {.name = remote_metadata_topic,
              .replication_key = "rlmm.config.remote.log.metadata.topic.replication.factor",
              .describe = describe_remote_metadata_topic}},
      fetch_channel_{world, config, control, "remote-metadata-consumer", 1},
      write_channel_{world, config, control, "remote-metadata-producer", remote_metadata_writers},
      changes_{world},
      progress_{world} {}

void RemoteMetadataTopic::stop() {
  stopped_ = true;
  fetch_channel_.stop();
  write_channel_.stop();
  changes_.tell();
  progress_.tell();
}

const RemoteMetadataTopic::Shard* RemoteMetadataTopic::shard_of(const RemotePartitionId& id) const {
  if (shards_.empty()) return nullptr;
  return &shards_[static_cast<std::size_t>(metadata_partition_of(id, static_cast<std::int32_t>(shards_.size())))];
}

NodeId RemoteMetadataTopic::leader_of(std::int32_t shard) const {
  const MetadataImage::Topic topic = control_.image()->find(topic_id_);
  const auto* const partition = topic == nullptr ? nullptr : topic->partition(shard);
  return partition == nullptr ? no_node : partition->leader;
}

const RemotePartition* RemoteMetadataTopic::find(const RemotePartitionId& id) const {
  static const RemotePartition without_segments;
  const Shard* const shard = shard_of(id);
  if (shard == nullptr || !shard->is_loaded) return nullptr;
  const auto at = shard->partitions.find(id);
  return at == shard->partitions.end() ? &without_segments : &at->second;
}

const RemotePartition* RemoteMetadataTopic::wait_until_loaded(const RemotePartitionId& id, Instant deadline) {
  (void)progress_.wait_until(deadline, [&] { return stopped_ || find(id) != nullptr; });
  return find(id);
}

bool RemoteMetadataTopic::has_records_of(const RemotePartitionId& id) const {
  const Shard* const shard = shard_of(id);
  return shard != nullptr && shard->is_loaded && shard->partitions.contains(id);
}

bool RemoteMetadataTopic::leads_records_of(const RemotePartitionId& id) const {
  return !shards_.empty() && leader_of(metadata_partition_of(id, static_cast<std::int32_t>(shards_.size()))) == config_.node_id;
}

void RemoteMetadataTopic::for_each(
    const std::function<void(const RemotePartitionId&, const RemotePartition&, bool)>& visit) const {
  for (std::size_t index = 0; index < shards_.size(); ++index) {
    if (!shards_[index].is_loaded) continue;
    const bool is_led_here = leader_of(static_cast<std::int32_t>(index)) == config_.node_id;
    for (const auto& [id, partition] : shards_[index].partitions) visit(id, partition, is_led_here);
  }
}

std::expected<void, std::string> RemoteMetadataTopic::prepare(const RemotePartitionId& id) {
  if (const auto created = topic_.partitions(); !created) {
    return std::unexpected(fmt::format("cannot create {}: {}", remote_metadata_topic, created.error()));
  }
  // A client or Apache Kafka may have created the topic, with the default retention and without syncs.
  if (auto unsafe = unsafe_metadata_topic(control_.image()->config_of(ConfigResource::topic, remote_metadata_topic), config_)) {
    return std::unexpected(*std::move(unsafe));
  }
  if (find(id) != nullptr) return {};
  image_changed();
  if (wait_until_loaded(id, runtime::deadline_in(world_, remote_metadata_timeout)) != nullptr) return {};
  return std::unexpected(fmt::format(
      "cannot read {}; check that its partitions have leaders, and that ACLs let brokers read it", remote_metadata_topic));
}

// Never sends the batch twice: a second start record could follow the deletion of its segment.
std::expected<Offset, std::string> RemoteMetadataTopic::produce(std::int32_t shard, ByteView batch) {
  protocol::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = static_cast<std::int32_t>(to_ms(remote_metadata_timeout));
  auto& topic = request.topic_data.emplace_back();
  topic.name = remote_metadata_topic;
  topic.topic_id = topic_id_;
  topic.partition_data.push_back({.index = shard, .records = protocol::Records::of(batch)});
  const NodeId leader = leader_of(shard);
  if (leader == no_node) return std::unexpected("it has no leader");
  const auto response = write_channel_.call(leader, request, runtime::deadline_in(world_, remote_metadata_timeout * 6 / 5));
  if (!response) return std::unexpected(fmt::format("broker {}: {}", leader, response.error().to_string()));
  if (response->responses.size() != 1 || response->responses[0].partition_responses.size() != 1) {
    return std::unexpected(fmt::format("broker {} sent a malformed response", leader));
  }
  const auto& result = response->responses[0].partition_responses[0];
  const protocol::ErrorCode error = protocol::error_from_wire(result.error_code);
  if (error == protocol::ErrorCode::topic_authorization_failed) {
    return std::unexpected(
        fmt::format("the inter-broker principal is not authorized; grant it Write on {}", remote_metadata_topic));
  }
  if (error != protocol::ErrorCode::none)
    return std::unexpected(fmt::format("broker {} returned {}", leader, to_string(error)));
  return Offset{result.base_offset};
}

std::expected<void, std::string> RemoteMetadataTopic::publish(const RemotePartitionId& id,
                                                              std::span<const RemoteChange> changes) {
  if (changes.empty()) return {};
  if (find(id) == nullptr) return std::unexpected(fmt::format("{} is not loaded", remote_metadata_topic));
  const std::int32_t shard = metadata_partition_of(id, static_cast<std::int32_t>(shards_.size()));
  const Uuid topic_id = topic_id_;
  const std::int64_t now_ms = to_ms(world_.wall_now());
  protocol::RecordBatchBuilder builder;
  builder.start({});
  for (const RemoteChange& change : changes) {
    const ByteBuffer value =
        encode_remote_record({.partition = id, .broker = config_.node_id, .time_ms = now_ms, .change = change});
    builder.append(now_ms, std::nullopt, ByteView{value});
  }
  const Offset replayed = shard_of(id)->position;
  const auto offset = produce(shard, builder.finish());
  if (!offset) {
    reached<"tiered: a metadata record has an unknown outcome">();
    return std::unexpected(fmt::format("cannot write to {}-{}: {}", remote_metadata_topic, shard, offset.error()));
  }
  // The leader has reused a replayed offset, and the consumer has not noticed yet.
  if (*offset < replayed && topic_id_ == topic_id && shard_of(id)->position >= replayed) reload(shard);
  const auto is_replayed = [&] { return topic_id_ == topic_id && find(id) != nullptr && shard_of(id)->position > *offset; };
  (void)progress_.wait_until(runtime::deadline_in(world_, remote_metadata_timeout), [&] { return stopped_ || is_replayed(); });
  if (is_replayed()) return {};
  return std::unexpected(fmt::format("cannot read {}-{} up to offset {}", remote_metadata_topic, shard, *offset));
}

std::expected<void, std::string> RemoteMetadataTopic::catch_up(const RemotePartitionId& id, Offset fence) {
  // No segment has the zero id.
  const std::array<RemoteChange, 1> barrier{RemoteSegmentUpdate{
      .segment = {}, .state = RemoteSegmentState::delete_started, .is_abort = true, .metadata_offset = fence}};
  return publish(id, barrier);
}

}  // namespace squall::broker
