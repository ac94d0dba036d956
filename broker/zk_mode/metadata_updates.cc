#include "broker/zk_mode/metadata_updates.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <type_traits>
#include <utility>

#include "core/base/assert.h"
#include "raft/metadata/image_builder.h"
#include "raft/metadata/image_records.h"

namespace squall::broker {
namespace {

using protocol::PartitionRecord;
using raft::MetadataImage;

constexpr std::int32_t leader_during_delete = -2;

template <class TopicState>
bool is_told_gone(const TopicState& told) {
  return std::ranges::any_of(told.partition_states, [](const auto& one) { return one.leader == leader_during_delete; });
}

template <class PartitionState>
std::int32_t partition_epoch_of(const PartitionState& told) {
  if constexpr (requires { told.partition_epoch; }) {
    return told.partition_epoch;
  } else {
    return told.zk_version;
  }
}

template <class PartitionState>
PartitionRecord record_of(Uuid topic, const PartitionState& told) {
  PartitionRecord record;
  record.topic_id = topic;
  record.partition_id = told.partition_index;
  record.replicas = told.replicas;
  record.isr = told.isr;
  record.leader = told.leader;
  record.leader_epoch = told.leader_epoch;
  record.partition_epoch = partition_epoch_of(told);
  if constexpr (requires { told.leader_recovery_state; }) {
    record.adding_replicas = told.adding_replicas;
    record.removing_replicas = told.removing_replicas;
    record.leader_recovery_state = told.leader_recovery_state;
  }
  return record;
}

bool is_news(const raft::PartitionImage* known, const PartitionRecord& record) {
  if (known == nullptr) return true;
  const std::pair before{known->leader_epoch.value(), known->partition_epoch};
  return std::pair{record.leader_epoch, record.partition_epoch} > before;
}

// A new controller repeats the state of every partition, so this case needs no record.
template <class PartitionState>
bool repeats_known_state(const raft::PartitionImage* known, const PartitionState& told) {
  if (known == nullptr ||
      std::pair{told.leader_epoch, partition_epoch_of(told)} > std::pair{known->leader_epoch.value(), known->partition_epoch})
    return false;
  if constexpr (requires { told.leader_recovery_state; }) {
    return told.adding_replicas.empty() && told.removing_replicas.empty() && !known->is_reassigning() &&
           told.leader_recovery_state == std::to_underlying(known->recovery);
  }
  return true;
}

// Whether a LeaderAndIsr repeats the known state, and adds the fields that an UpdateMetadata lacks.
bool completes_known_state(const raft::PartitionImage* known, const PartitionRecord& record) {
  if (known == nullptr) return false;
  const PartitionRecord before = raft::partition_record(record.topic_id, record.partition_id, *known);
  const auto state = [](const PartitionRecord& one) {
    return std::tie(one.leader_epoch, one.partition_epoch, one.leader, one.isr, one.replicas);
  };
  const auto details = [](const PartitionRecord& one) {
    return std::tie(one.adding_replicas, one.removing_replicas, one.leader_recovery_state);
  };
  return state(record) == state(before) && details(record) != details(before);
}

// An UpdateMetadata does not end a reassignment: the replicas get a LeaderAndIsr for that.
void keep_reassignment(const raft::PartitionImage* known, PartitionRecord& record) {
  if (known == nullptr || (known->adding_replicas().empty() && known->removing_replicas().empty())) return;
  PartitionRecord before = raft::partition_record(record.topic_id, record.partition_id, *known);
  if (record.leader_epoch != before.leader_epoch || record.replicas != before.replicas) return;
  record.adding_replicas = std::move(before.adding_replicas);
  record.removing_replicas = std::move(before.removing_replicas);
}

// A partition that has no leader yet is told of later than those behind it: its place is kept.
PartitionRecord placeholder(Uuid topic, std::int32_t index) {
  PartitionRecord record;
  record.topic_id = topic;
  record.partition_id = index;
  return record;
}

// One topic of either request.
template <class TopicState>
void put_topic(const MetadataImage& image, const TopicState& told, raft::Records& records) {
  MetadataImage::Topic known = image.find(told.topic_name);
  const bool gone = is_told_gone(told);
  if (known != nullptr && (gone || known->id != told.topic_id)) {
    records.emplace_back(protocol::RemoveTopicRecord{known->id});
    known = nullptr;
  }
  if (gone) return;
  if (known == nullptr) records.emplace_back(protocol::TopicRecord{told.topic_name, told.topic_id});
  using PartitionState = decltype(told.partition_states)::value_type;
  std::vector<const PartitionState*> partitions;
  partitions.reserve(told.partition_states.size());
  for (const auto& partition : told.partition_states) partitions.push_back(&partition);
  const auto is_before = [](const PartitionState* left, const PartitionState* right) {
    return std::pair{left->partition_index, left} < std::pair{right->partition_index, right};
  };
  if (!std::ranges::is_sorted(partitions, is_before)) std::ranges::sort(partitions, is_before);
  auto size = known == nullptr ? 0 : static_cast<std::int32_t>(known->partitions.size());
  for (std::size_t at = 0; at < partitions.size(); ++at) {
    const std::int32_t index = partitions[at]->partition_index;
    if (at + 1 < partitions.size() && partitions[at + 1]->partition_index == index) continue;  // the last entry counts
    for (; size < index; ++size) records.emplace_back(placeholder(told.topic_id, size));
    const raft::PartitionImage* const before = known == nullptr ? nullptr : known->partition(index);
    if (repeats_known_state(before, *partitions[at])) continue;
    PartitionRecord record = record_of(told.topic_id, *partitions[at]);
    if constexpr (std::is_same_v<TopicState, decltype(protocol::LeaderAndIsrRequest::topic_states)::value_type>) {
      if (!is_news(before, record) && !completes_known_state(before, record)) continue;
    } else {
      if (!is_news(before, record)) continue;
      keep_reassignment(before, record);
    }
    records.emplace_back(std::move(record));
    size = std::max(size, index + 1);
  }
}

template <class Request>
std::set<std::string_view> names_in(const Request& request) {
  std::set<std::string_view> names;
  for (const auto& topic : request.topic_states) names.insert(topic.topic_name);
  return names;
}

// Each write of a partition's state begins a partition epoch, and each election a leader epoch with it. What comes late may say
// anything: it is not taken over.
template <class PartitionState>
bool may_follow(const raft::PartitionImage* known, const PartitionState& told) {
  const std::int32_t epoch = partition_epoch_of(told);
  if (told.leader_epoch < 0 || epoch < 0) return false;
  if (known == nullptr || told.leader_epoch < known->leader_epoch.value()) return true;
  if (told.leader_epoch > known->leader_epoch.value()) return epoch > known->partition_epoch;
  return epoch <= known->partition_epoch || told.leader == known->leader.value();
}

// How many places are to be kept for partitions of the topic that are told of later. Nothing: it cannot be meant.
template <class TopicState>
std::optional<std::int64_t> places_kept(const MetadataImage& image, const TopicState& told) {
  const MetadataImage::Topic known = image.find(told.topic_id);
  if (told.topic_id.is_zero() || (known != nullptr && known->name != told.topic_name)) return std::nullopt;
  const auto size = known == nullptr ? 0 : static_cast<std::int64_t>(known->partitions.size());
  std::int64_t end = size;
  for (const auto& partition : told.partition_states) {
    const std::int32_t index = partition.partition_index;
    if (index < 0 || !may_follow(known == nullptr ? nullptr : known->partition(index), partition)) return std::nullopt;
    end = std::max(end, std::int64_t{index} + 1);
  }
  return std::max<std::int64_t>(0, end - size - static_cast<std::int64_t>(told.partition_states.size()));
}

template <class Request>
bool names_each_once(const Request& request) {
  const std::set<std::string_view> names = names_in(request);
  const auto is_name = [](std::string_view name) { return !raft::check_topic_name(name); };
  return names.size() == request.topic_states.size() && std::ranges::all_of(names, is_name);
}

template <class Request>
bool topics_are_sound(const MetadataImage& image, const Request& request) {
  constexpr std::int64_t kept_max = 100'000;  // the znode of a topic, of 1 MiB at most, has room for fewer partitions
  if (!names_each_once(request)) return false;
  std::set<Uuid> ids;
  std::int64_t kept = 0;
  for (const auto& topic : request.topic_states) {
    if (is_told_gone(topic)) continue;
    const auto places = places_kept(image, topic);
    if (!places || !ids.insert(topic.topic_id).second) return false;
    kept += *places;
  }
  return kept <= kept_max;
}

bool is_held(const raft::TopicImage& topic, NodeId node) {
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    if (topic.partitions[i].replicas.contains(node)) return true;
  }
  return false;
}

protocol::RegisterBrokerRecord registration_of(const protocol::UpdateMetadataRequest::UpdateMetadataBroker& told) {
  protocol::RegisterBrokerRecord record;
  record.broker_id = told.id;
  record.rack = told.rack;
  record.fenced = false;
  for (const auto& endpoint : told.endpoints) {
    record.end_points.push_back(
        {endpoint.listener, endpoint.host, static_cast<std::uint16_t>(endpoint.port), endpoint.security_protocol});
  }
  return record;
}

bool says(const raft::BrokerImage* known, const protocol::RegisterBrokerRecord& record) {
  const auto same = [](const raft::BrokerEndpointImage& one, const auto& other) {
    return one.listener == other.name && one.host == other.host && one.port == other.port;
  };
  return known != nullptr && known->rack == record.rack && std::ranges::equal(known->endpoints, record.end_points, same);
}

}  // namespace

bool is_sound(const MetadataImage& image, const protocol::UpdateMetadataRequest& request) {
  return topics_are_sound(image, request);
}
bool is_sound(const MetadataImage& image, const protocol::LeaderAndIsrRequest& request) {
  return topics_are_sound(image, request);
}
bool is_sound(const MetadataImage&, const protocol::StopReplicaRequest& request) { return names_each_once(request); }

raft::Records records_of(const MetadataImage& image, const protocol::UpdateMetadataRequest& request, NodeId self) {
  raft::Records records;
  std::set<NodeId> live;
  for (const auto& broker : request.live_brokers) {
    live.emplace(broker.id);
    auto record = registration_of(broker);
    if (!says(image.brokers.get(NodeId{broker.id}), record)) records.emplace_back(std::move(record));
  }
  for (const auto& [id, broker] : image.brokers) {
    if (!live.contains(id)) records.emplace_back(protocol::UnregisterBrokerRecord{id.value(), broker.epoch});
  }
  if (request.type == full_update) {
    const std::set<std::string_view> named = names_in(request);
    for (const auto& [name, topic] : image.topics) {
      if (!named.contains(name) && !is_held(*topic, self)) records.emplace_back(protocol::RemoveTopicRecord{topic->id});
    }
  }
  for (const auto& topic : request.topic_states) put_topic(image, topic, records);
  return records;
}

raft::Records records_of(const MetadataImage& image, const protocol::LeaderAndIsrRequest& request, NodeId self) {
  raft::Records records;
  if (request.is_kraft_controller && request.type == full_update) {
    const std::set<std::string_view> named = names_in(request);
    for (const auto& [name, topic] : image.topics) {
      if (!named.contains(name) && is_held(*topic, self)) records.emplace_back(protocol::RemoveTopicRecord{topic->id});
    }
  }
  for (const auto& topic : request.topic_states) put_topic(image, topic, records);
  return records;
}

raft::Records records_of(const MetadataImage& image, const std::string& resource, const zookeeper::ConfigMap& config,
                         raft::ConfigResource type) {
  raft::Records records;
  const raft::ConfigValues& known = image.config_of(type, resource);
  const auto add = [&](const std::string& name, std::optional<std::string> value) {
    protocol::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(type);
    record.resource_name = resource;
    record.name = name;
    record.value = std::move(value);
    records.emplace_back(std::move(record));
  };
  for (const auto& [name, value] : config) {
    const auto had = known.find(name);
    if (had == known.end() || had->second != value) add(name, value);
  }
  for (const auto& [name, value] : known) {
    if (!config.contains(name)) add(name, std::nullopt);
  }
  return records;
}

ImageUpdate updated(const MetadataImage& before, const raft::Records& records) {
  raft::ImageBuilder builder{before};
  ImageUpdate update;
  for (const protocol::MetadataRecord& record : records) {
    const bool fits = builder.replay(record, before.end_offset);
    SQUALL_ASSERT(fits, "an update is made from the image that it changes");
    update.change.brokers |= std::holds_alternative<protocol::RegisterBrokerRecord>(record) ||
                             std::holds_alternative<protocol::UnregisterBrokerRecord>(record);
    const auto* const setting = std::get_if<protocol::ConfigRecord>(&record);
    update.change.brokers |=
        setting != nullptr && setting->resource_type == static_cast<std::int8_t>(raft::ConfigResource::broker);
  }
  update.change.topics = builder.touched_topics();
  update.image = builder.finish(before.end_offset + 1);
  return update;
}

}  // namespace squall::broker
