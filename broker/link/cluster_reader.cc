#include "broker/link/cluster_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "broker/link/source.h"
#include "core/base/quote.h"
#include "core/protocol/acl.h"
#include "core/protocol/corrupt_batch.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/list_offsets.h"

namespace squall::broker {
namespace cluster_reader {
namespace {

using protocol::ErrorCode;

LinkedTopic topic_from(const protocol::MetadataResponse::MetadataResponseTopic& described) {
  constexpr std::int32_t not_reported = INT32_MIN;
  constexpr std::int32_t read = 1 << std::to_underlying(protocol::AclOperation::read);
  LinkedTopic topic;
  topic.error = protocol::error_from_wire(described.error_code);
  topic.id = described.topic_id;
  topic.is_internal = described.is_internal;
  const std::int32_t permitted = described.topic_authorized_operations;
  if (topic.error == ErrorCode::none && permitted != not_reported && (permitted & read) == 0) {
    topic.error = ErrorCode::topic_authorization_failed;
  }
  topic.leaders.resize(described.partitions.size());
  for (const auto& partition : described.partitions) {
    const auto index = static_cast<std::size_t>(partition.partition_index);
    if (index >= topic.leaders.size()) continue;
    topic.leaders[index] = {.id = NodeId{partition.leader_id}, .epoch = LeaderEpoch{partition.leader_epoch}};
    // A partition that is being reassigned has more replicas.
    const std::size_t replicas = partition.replica_nodes.size();
    if (topic.replication_factor == 0 || (replicas > 0 && replicas < topic.replication_factor))
      topic.replication_factor = replicas;
  }
  return topic;
}

}  // namespace
}  // namespace cluster_reader

std::vector<std::int64_t> ends_of(const LinkedOffsets& offsets, const std::string& topic) {
  std::vector<std::int64_t> ends;
  auto at = offsets.found.lower_bound({.topic = topic, .partition = PartitionIndex{0}});
  for (; at != offsets.found.end() && at->first.topic == topic; ++at) ends.push_back(at->second);
  return ends;
}

std::string ClusterReader::about(const runtime::Endpoint& endpoint, std::string_view what) const {
  return fmt::format("the {} broker at {}: {}", role_, quote(to_string(endpoint)), what);
}

std::string ClusterReader::note_failure(const runtime::Endpoint& endpoint, const client::Error& error) {
  return failures_[to_string(endpoint)] = about(endpoint, explain_source_error(options_, error));
}

LinkOutcome<std::shared_ptr<client::Connection>> ClusterReader::connect(const runtime::Endpoint& endpoint) {
  const std::string address = to_string(endpoint);
  if (const auto failed = failures_.find(address); failed != failures_.end()) return std::unexpected(failed->second);
  std::erase_if(connections_, [](const auto& entry) { return entry.second->broken(); });
  if (const auto open = connections_.find(address); open != connections_.end()) return open->second;
  auto opened = connector_.open(endpoint, options_.connection);
  if (!opened) return std::unexpected(note_failure(endpoint, opened.error()));
  return connections_[address] = *std::move(opened);
}

LinkOutcome<protocol::MetadataResponse> ClusterReader::ask_metadata(const runtime::Endpoint& endpoint,
                                                                    const std::set<std::string>* names) {
  constexpr std::int16_t first_with_authorized_operations = 8;
  const auto connection = connect(endpoint);
  if (!connection) return std::unexpected(connection.error());
  protocol::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations =
      (*connection)->versions().choose<protocol::MetadataRequest>().value_or(0) >= first_with_authorized_operations;
  if (names == nullptr) {
    request.topics.reset();
  } else {
    for (const std::string& name : *names) request.topics->emplace_back().name = name;
  }
  auto response = call(endpoint, request);
  if (response && response->brokers.empty()) return std::unexpected(about(endpoint, "it knows no active broker yet"));
  return response;
}

void ClusterReader::merge(const protocol::MetadataResponse& response) {
  for (const auto& broker : response.brokers) {
    brokers_.try_emplace(NodeId{broker.node_id},
                         runtime::Endpoint{.host = broker.host, .port = static_cast<std::uint16_t>(broker.port)});
  }
  for (const auto& described : response.topics) {
    if (!described.name) continue;
    LinkedTopic topic = cluster_reader::topic_from(described);
    const auto [at, is_new] = topics_.try_emplace(*described.name, topic);
    LinkedTopic& known = at->second;
    if (is_new || topic.error != protocol::ErrorCode::none) continue;
    if (known.error == protocol::ErrorCode::unknown_topic_or_partition) {
      known = std::move(topic);
    } else if (known.id != topic.id) {
      known.error = protocol::ErrorCode::inconsistent_topic_id;
    } else {
      known.leaders.resize(std::max(known.leaders.size(), topic.leaders.size()));
      for (std::size_t index = 0; index < topic.leaders.size(); ++index) {
        if (topic.leaders[index].epoch > known.leaders[index].epoch) known.leaders[index] = topic.leaders[index];
      }
    }
  }
}

LinkOutcome<void> ClusterReader::read_metadata(const std::set<std::string>* names) {
  failures_.clear();
  std::vector<runtime::Endpoint> candidates;
  for (const auto& [id, endpoint] : brokers_) candidates.push_back(endpoint);
  if (!candidates.empty()) {
    std::ranges::rotate(candidates, candidates.begin() + static_cast<std::ptrdiff_t>(turn_++ % candidates.size()));
  }
  candidates.insert(candidates.end(), options_.bootstrap.begin(), options_.bootstrap.end());
  std::optional<std::string> first_error;
  for (const runtime::Endpoint& endpoint : candidates) {
    const auto response = ask_metadata(endpoint, names);
    if (!response) {
      if (!first_error) first_error = response.error();
      continue;
    }
    responder_ = endpoint;
    cluster_id_ = response->cluster_id.value_or("");
    brokers_.clear();
    topics_.clear();
    merge(*response);
    return {};
  }
  return std::unexpected(first_error.value_or("bootstrap.servers is empty"));
}

void ClusterReader::confirm_metadata(const std::set<std::string>* names) {
  for (const auto& [id, endpoint] : std::map<NodeId, runtime::Endpoint>{brokers_}) {
    if (endpoint == responder_) continue;
    const auto response = ask_metadata(endpoint, names);
    if (response && response->cluster_id == cluster_id_) merge(*response);
  }
}

void ClusterReader::use_image(const raft::MetadataImage& image, std::string_view listener, const std::set<std::string>& names) {
  failures_.clear();
  brokers_.clear();
  topics_.clear();
  for (const auto& [id, broker] : image.brokers) {
    const auto endpoint = std::ranges::find(broker.endpoints, listener, &raft::BrokerEndpointImage::listener);
    if (broker.fenced || endpoint == broker.endpoints.end()) continue;
    brokers_[id] = {.host = endpoint->host, .port = endpoint->port};
  }
  for (const std::string& name : names) {
    const auto stored = image.find(name);
    if (stored == nullptr) continue;
    LinkedTopic& topic = topics_[name];
    for (std::size_t index = 0; index < stored->partitions.size(); ++index) {
      topic.leaders.push_back({.id = stored->partitions[index].leader, .epoch = stored->partitions[index].leader_epoch});
    }
  }
}

LinkOutcome<bool> ClusterReader::lists_all_groups() {
  constexpr std::int16_t last_with_cluster_operations = 10;
  constexpr std::int32_t describe = 1 << std::to_underlying(protocol::AclOperation::describe);
  protocol::MetadataRequest request;
  request.topics.emplace();
  request.include_cluster_authorized_operations = true;
  const auto response = call(responder_, request, last_with_cluster_operations);
  if (!response) return std::unexpected(response.error());
  return (response->cluster_authorized_operations & describe) != 0;
}

LinkedOffsets ClusterReader::read_offsets(const std::set<std::string>& names, client::OffsetSpec which,
                                          client::IsolationLevel isolation) {
  LinkedOffsets offsets;
  std::map<NodeId, protocol::ListOffsetsRequest> requests;
  for (const std::string& name : names) {
    const std::vector<LinkedTopic::Leader>& leaders = topics_.at(name).leaders;
    for (std::size_t index = 0; index < leaders.size(); ++index) {
      if (!brokers_.contains(leaders[index].id)) continue;
      auto& topics = requests[leaders[index].id].topics;
      if (topics.empty() || topics.back().name != name) topics.emplace_back().name = name;
      topics.back().partitions.push_back({.partition_index = static_cast<std::int32_t>(index),
                                          .current_leader_epoch = leaders[index].epoch.value(),
                                          .timestamp = which.timestamp_ms});
    }
  }
  for (auto& [leader, request] : requests) {
    request.replica_id = -1;
    request.isolation_level = std::to_underlying(isolation);
    const runtime::Endpoint& endpoint = brokers_.at(leader);
    const auto response = call(endpoint, request);
    if (!response) {
      for (const auto& topic : request.topics) offsets.errors.emplace(topic.name, response.error());
      continue;
    }
    for (const auto& topic : response->topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.error_code == 0 && partition.offset >= 0) {
          offsets.found[{.topic = topic.name, .partition = PartitionIndex{partition.partition_index}}] = partition.offset;
        } else if (names.contains(topic.name)) {
          const auto code = protocol::error_from_wire(partition.error_code);
          offsets.errors.emplace(topic.name,
                                 about(endpoint, fmt::format("partition {}: {}", partition.partition_index, to_string(code))));
        }
      }
    }
  }
  for (const std::string& name : names) {
    for (std::int32_t index = 0; std::cmp_less(index, topics_.at(name).leaders.size()); ++index) {
      if (offsets.found.contains({.topic = name, .partition = PartitionIndex{index}})) continue;
      offsets.errors.emplace(name, fmt::format("partition {} has no leader on the {}", index, role_));
    }
  }
  return offsets;
}

// The request has one partition, because only the first partition of a response gets a batch regardless of the size limits.
bool ClusterReader::has_no_batches(const client::TopicPartition& name, std::int64_t from, std::int64_t end) {
  const auto found = probe(name, from);
  return found && found->problem.empty() && found->high_watermark == end && !found->has_batch;
}

bool ClusterReader::can_read(const std::string& topic) {
  const LinkedOffsets starts = read_start_offsets({topic});
  return starts.errors.empty() && !starts.found.empty() && std::ranges::all_of(starts.found, [&](const auto& start) {
           const auto found = probe(start.first, start.second);
           return found && found->problem.empty();
         });
}

std::string ClusterReader::read_problem(const client::TopicPartition& name, std::int64_t offset) {
  return probe(name, offset).value_or(Probe{}).problem;
}

std::optional<ClusterReader::Probe> ClusterReader::probe(const client::TopicPartition& name, std::int64_t from) {
  constexpr std::int16_t last_without_read_replicas = 10;
  const LinkedTopic::Leader& leader = topics_.at(name.topic).leaders.at(static_cast<std::size_t>(name.partition.value()));
  protocol::FetchRequest request;
  request.max_wait_ms = 0;
  request.max_bytes = 1;
  auto& topic = request.topics.emplace_back();
  topic.topic = name.topic;
  auto& wanted = topic.partitions.emplace_back();
  wanted.partition = name.partition.value();
  wanted.current_leader_epoch = leader.epoch.value();
  wanted.fetch_offset = from;
  wanted.partition_max_bytes = 1;
  const auto connection = connect(brokers_.at(leader.id));
  if (!connection) return std::nullopt;
  client::ResponseBody body;
  const auto response = (*connection)->call(request, body, end_of_time, last_without_read_replicas);
  if (!response || response->error_code != 0 || response->throttle_time_ms > 0) return std::nullopt;
  if (response->responses.size() != 1 || response->responses.front().partitions.size() != 1) return std::nullopt;
  const auto& found = response->responses.front().partitions.front();
  std::string problem;
  if (found.error_code != 0) {
    problem = about(brokers_.at(leader.id), to_string(protocol::error_from_wire(found.error_code)));
  } else if (const auto corrupt = protocol::find_corrupt_batch(found.records.bytes, Offset{from})) {
    problem = about(brokers_.at(leader.id), fmt::format("the batch is corrupt: {}", corrupt->reason));
  }
  return Probe{
      .high_watermark = found.high_watermark, .has_batch = !found.records.bytes.empty(), .problem = std::move(problem)};
}

}  // namespace squall::broker
