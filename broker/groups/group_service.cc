#include "broker/groups/group_service.h"

#include <algorithm>

#include "broker/groups/core/coordinator_key.h"
#include "broker/partition/partition_table.h"
#include "core/base/saturated_duration.h"
#include "core/runtime/events.h"
#include "core/runtime/pacer.h"
#include "raft/shell/metadata_loader.h"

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
  const std::string migration = lower_case(config.text("group.consumer.migration.policy").value_or(""));
  groups.upgrades = migration == "bidirectional" || migration == "upgrade";
  groups.downgrades = migration == "bidirectional" || migration == "downgrade";
  groups.offset_metadata_max_bytes = static_cast<std::size_t>(config.integer("offset.metadata.max.bytes"));
  groups.offsets_retention = saturated_duration<std::chrono::minutes>(config.integer("offsets.retention.minutes"));
  groups.offsets_retention_check_interval = config.milliseconds("offsets.retention.check.interval.ms");
  groups.codec = static_cast<protocol::Codec>(config.integer("offsets.topic.compression.codec"));
  return groups;
}

protocol::CreateTopicsRequest::CreatableTopic describe_offsets_topic(const BrokerConfig& config, std::int64_t replicas) {
  protocol::CreateTopicsRequest::CreatableTopic topic;
  topic.name = offsets_topic_name;
  topic.num_partitions = static_cast<std::int32_t>(config.integer("offsets.topic.num.partitions"));
  topic.replication_factor = static_cast<std::int16_t>(replicas);
  topic.configs = {{"cleanup.policy", "compact"},
                   {"compression.type", "producer"},
                   {"segment.bytes", std::to_string(config.integer("offsets.topic.segment.bytes"))}};
  return topic;
}

// Includes topics that were re-created under the same name.
std::set<std::string> deleted_topics(const MetadataImage& before, const MetadataImage& image, const ImageChange& change) {
  std::set<std::string> deleted;
  const auto look = [&](const std::string& name) {
    const MetadataImage::Topic had = before.find(name);
    const MetadataImage::Topic has = image.find(name);
    if (had != nullptr && (has == nullptr || has->id != had->id)) deleted.insert(name);
  };
  if (change.all) {
    for (const auto& [name, topic] : before.topics) look(name);
  } else {
    for (const std::string& name : change.topics) look(name);
  }
  return deleted;
}

}  // namespace

GroupService::GroupService(runtime::World& world, const BrokerConfig& config, const NodeStatus& status,
                           const AppliedMetadata& applied, ControlPlane& control, protocol::Compressor& compressor)
    : world_{world},
      config_{config},
      control_{control},
      group_config_{group_config(config)},
      topics_{applied, control},
      random_{world.fork_random("group-members")},
      topic_{world, config, control, {offsets_topic_name, "offsets.topic.replication.factor", &describe_offsets_topic}},
      shards_{world, status, offsets_topic_name, "group-coordinator",
              [this, &compressor, turns = std::make_shared<runtime::Mutex>(world)](const PartitionRef& partition) {
                auto shard = std::make_shared<GroupShard>(world_, partition, compressor,
                                                          config_.milliseconds("offsets.commit.timeout.ms"), topics_,
                                                          group_config_, Random{random_.next()}, observer_);
                shard->set_pause_grace(config_.boolean("squall.pause.grace.enable"));
                shard->share_turns(turns);
                shard->set_extension(extension_.make);
                shard->set_slice_size(static_cast<std::size_t>(config_.integer("squall.coordinator.slice.size")));
                return shard;
              }} {}

GroupService::~GroupService() = default;

void GroupService::follow(const MetadataImage& image, const PartitionTable& partitions) {
  shards_.follow(image, partitions);
  if (observer_ != nullptr) observer_->leaderships_applied(partitions);
}

void GroupService::stop() {
  if (observer_ != nullptr) observer_->stopping();
  shards_.stop();
}

void GroupService::topics_changed(const MetadataImage& before, const MetadataImage& image, const ImageChange& change) {
  if (observer_ != nullptr && (change.all || !change.topics.empty())) observer_->topics_changed();
  if (const std::set<std::string> deleted = deleted_topics(before, image, change); !deleted.empty()) {
    for (const auto& [index, shard] : shards_.by_partition()) shard->topics_deleted(deleted);
  }
  if (!change.all && change.topics.empty()) return;
  for (const auto& [index, shard] : shards_.by_partition()) shard->topics_changed();
}

std::optional<std::int32_t> GroupService::partition_of(std::string_view group) const {
  const MetadataImage::Topic topic = image()->find(offsets_topic_name);
  if (topic == nullptr) return std::nullopt;
  return coordinator_partition(group, static_cast<std::int32_t>(topic->partitions.size()));
}

GroupOutcome GroupService::ask_shard(const GroupAsker& asker, std::string_view group, const GroupRequest& request) {
  const auto partition = partition_of(group);
  const auto shard = partition ? shards_.find(*partition) : nullptr;
  if (shard == nullptr) return std::unexpected(ErrorCode::not_coordinator);
  if (std::holds_alternative<const DeleteGroup*>(request) && shard->is_loaded() &&
      shard->coordinator().belongs_to_extension(group)) {
    protocol::DeleteGroupsResponse::DeletableGroupResult result;
    result.group_id = group;
    result.error_code = to_wire(extension_.delete_group(result.group_id));
    return result;
  }
  return shard->ask(asker, request);
}

void GroupService::extend_with(Extension extension) {
  SQUALL_ASSERT(!extension_.make && shards_.by_partition().empty(), "every shard has the same extension");
  group_config_.extension_type = extension.type;
  extension_ = std::move(extension);
}

ErrorCode GroupService::extend(std::string_view group, bool writes, const GroupShard::ExtensionStep& step) {
  const auto partition = partition_of(group);
  const auto shard = partition ? shards_.find(*partition) : nullptr;
  return shard == nullptr ? ErrorCode::not_coordinator : shard->extend(writes, step);
}

std::expected<std::vector<ListedGroup>, ErrorCode> GroupService::list() const {
  const auto is_loaded = [](const auto& shard) { return shard.second->is_loaded(); };
  if (!std::ranges::all_of(shards_.by_partition(), is_loaded)) return std::unexpected(ErrorCode::coordinator_load_in_progress);
  std::vector<ListedGroup> all;
  all.reserve(size());
  if (!for_each_in_slices([&](const GroupCoordinator::Group& group) { all.push_back(group.listed()); }))
    return std::unexpected(ErrorCode::coordinator_load_in_progress);
  return all;
}

std::size_t GroupService::size() const {
  std::size_t count = 0;
  for (const auto& [index, shard] : shards_.by_partition()) count += shard->is_loaded() ? shard->coordinator().size() : 0;
  return count;
}

bool GroupService::for_each_in_slices(const std::function<void(const GroupCoordinator::Group&)>& visit) const {
  const auto shards = shards_.by_partition();  // NOLINT(performance-unnecessary-copy-initialization): it changes during a wait
  runtime::Pacer pacer{world_};
  bool is_complete = true;
  for (const auto& [index, shard] : shards) {
    const auto groups = [&one = *shard] { return one.is_loaded() ? &one.coordinator().groups() : nullptr; };
    if (!runtime::for_each_paced(pacer, groups, [&](const std::string&, const auto& group) { visit(group); }))
      is_complete = false;
  }
  return is_complete;
}

void GroupService::for_each(const std::function<void(const GroupCoordinator::Group&)>& visit, std::size_t limit) const {
  for (const auto& [index, shard] : shards_.by_partition()) {
    if (!shard->is_loaded()) continue;
    for (const auto& [id, group] : shard->coordinator().groups()) {
      if (limit-- == 0) return;
      visit(group);
    }
  }
}

}  // namespace squall::broker
