#include "broker/groups/group_service.h"

#include <mutex>

#include "base/assert.h"
#include "broker/broker_state.h"
#include "broker/groups/core/coordinator_key.h"
#include "broker/groups/offsets_topic.h"
#include "broker/partition/partition_table.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

GroupConfig group_config(const BrokerConfig& config) {
  GroupConfig groups;
  groups.initial_rebalance_delay = config.milliseconds("group.initial.rebalance.delay.ms");
  groups.min_session_timeout = config.milliseconds("group.min.session.timeout.ms");
  groups.max_session_timeout = config.milliseconds("group.max.session.timeout.ms");
  groups.max_size = static_cast<std::size_t>(config.integer("group.max.size"));
  groups.consumer_session_timeout = config.milliseconds("group.consumer.session.timeout.ms");
  groups.consumer_heartbeat_interval = config.milliseconds("group.consumer.heartbeat.interval.ms");
  groups.consumer_max_size = static_cast<std::size_t>(config.integer("group.consumer.max.size"));
  const std::string migration = config.text("group.consumer.migration.policy").value_or("");
  groups.upgrades = migration == "bidirectional" || migration == "upgrade";
  groups.downgrades = migration == "bidirectional" || migration == "downgrade";
  groups.offset_metadata_max_bytes = static_cast<std::size_t>(config.integer("offset.metadata.max.bytes"));
  groups.offsets_retention = std::chrono::minutes{config.integer("offsets.retention.minutes")};
  groups.offsets_retention_check_interval = config.milliseconds("offsets.retention.check.interval.ms");
  return groups;
}

}  // namespace

GroupService::GroupService(BrokerState& broker)
    : broker_{broker},
      config_{group_config(broker.config)},
      random_{broker.world.fork_random("group-members")},
      topic_turn_{broker.world},
      gate_{broker.world} {}

GroupService::~GroupService() = default;

void GroupService::follow(const MetadataImage& image) {
  const MetadataImage::Topic topic = image.find(offsets_topic_name);
  const std::size_t partitions = topic == nullptr ? 0 : topic->partitions.size();
  for (auto at = shards_.begin(); at != shards_.end();) {
    const PartitionRef& partition = broker_.partitions->find(offsets_topic_name, at->first);
    if (partition != nullptr && at->second->is_of(partition)) {
      ++at;
    } else {
      at->second->stop();
      at = shards_.erase(at);
    }
  }
  for (std::size_t i = 0; i < partitions && !stopping_; ++i) {
    const PartitionRef& partition = broker_.partitions->find(offsets_topic_name, static_cast<std::int32_t>(i));
    const bool ours = partition != nullptr && partition->online() && partition->leads();
    if (ours && !shards_.contains(static_cast<std::int32_t>(i))) begin(partition);
  }
}

void GroupService::begin(const PartitionRef& partition) {
  GroupConfig config = config_;
  config.record_bytes_max = static_cast<std::size_t>(partition->log().config().max_message_bytes);
  auto shard = std::make_shared<GroupShard>(broker_, partition, config, Random{random_.next()});
  shards_[partition->name().partition.value()] = shard;
  auto inside = gate_.enter();
  SQUALL_ASSERT(inside.has_value(), "no shard begins after the stop");
  // Left before the broker goes.
  struct Life {
    std::shared_ptr<BrokerState> broker;
    runtime::Gate::Inside inside;
    std::shared_ptr<GroupShard> shard;
  };
  broker_.world.spawn("group-coordinator",
                      [life = Life{broker_.shared_from_this(), std::move(*inside), std::move(shard)}] { life.shard->run(); });
}

void GroupService::topics_deleted(const std::set<std::string>& topics) {
  for (const auto& [index, shard] : shards_) shard->topics_deleted(topics);
}

void GroupService::topics_changed() {
  for (const auto& [index, shard] : shards_) shard->topics_changed();
}

void GroupService::stop() {
  stopping_ = true;
  for (const auto& [index, shard] : shards_) shard->stop();
  shards_.clear();
  gate_.close_and_wait();
}

GroupOutcome GroupService::ask_shard(const GroupAsker& asker, std::string_view group, const GroupRequest& request) {
  const MetadataImage::Topic topic = broker_.image()->find(offsets_topic_name);
  if (topic == nullptr) return std::unexpected(ErrorCode::not_coordinator);
  const auto at = shards_.find(coordinator_partition(group, static_cast<std::int32_t>(topic->partitions.size())));
  if (at == shards_.end()) return std::unexpected(ErrorCode::not_coordinator);
  const std::shared_ptr<GroupShard> shard = at->second;  // it may go while this waits
  return shard->ask(asker, request);
}

std::expected<std::vector<ListedGroup>, ErrorCode> GroupService::list() const {
  std::vector<ListedGroup> all;
  for (const auto& [index, shard] : shards_) {
    if (!shard->is_loaded()) return std::unexpected(ErrorCode::coordinator_load_in_progress);
    for (ListedGroup& group : shard->list()) all.push_back(std::move(group));
  }
  return all;
}

std::expected<std::int32_t, ErrorCode> GroupService::offsets_partitions() {
  const auto known = [&] { return broker_.image()->find(offsets_topic_name); };
  if (known() == nullptr) {
    const std::lock_guard turn{topic_turn_};
    if (known() == nullptr && !create_offsets_topic(broker_)) return std::unexpected(ErrorCode::coordinator_not_available);
  }
  const MetadataImage::Topic topic = known();
  if (topic == nullptr) return std::unexpected(ErrorCode::coordinator_not_available);
  return static_cast<std::int32_t>(topic->partitions.size());
}

}  // namespace squall::broker
