#include "broker/zk_mode/topic_writes.h"

#include <expected>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/zk_mode/metadata_updates.h"
#include "broker/zk_mode/znode_errors.h"
#include "broker/zookeeper/controller/znodes.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

using ZnodeError = zookeeper::ErrorCode;

// What the records of a decision say of each topic that is new.
struct NewTopic {
  zookeeper::TopicAssignment assignment;
  zookeeper::ConfigMap configs;
};

zookeeper::Assignment assignment_of(const protocol::PartitionRecord& record) {
  zookeeper::Assignment assignment;
  for (const std::int32_t id : record.replicas) assignment.replicas.emplace_back(id);
  return assignment;
}

std::map<std::string, NewTopic> new_topics(const raft::Records& records) {
  std::map<std::string, NewTopic> topics;
  std::map<Uuid, NewTopic*> by_id;
  for (const protocol::MetadataRecord& record : records) {
    if (const auto* const topic = std::get_if<protocol::TopicRecord>(&record)) {
      NewTopic& made = topics[topic->name];
      made.assignment.id = topic->topic_id;
      by_id[topic->topic_id] = &made;
    } else if (const auto* const config = std::get_if<protocol::ConfigRecord>(&record)) {
      topics[config->resource_name].configs[config->name] = config->value.value_or("");
    } else if (const auto* const partition = std::get_if<protocol::PartitionRecord>(&record)) {
      by_id.at(partition->topic_id)->assignment.partitions.push_back(assignment_of(*partition));
    }
  }
  return topics;
}

template <class Result>
ZnodeError code_of(const Result& result) {
  return result ? ZnodeError::ok : result.error().code;
}

// The topic and its configuration at once: what was configured for an earlier topic of that name goes with that one, or is
// replaced here. A create that is refused may have been done before its answer was lost: then our own bytes stand there, with
// an id that nobody else draws.
ErrorCode write_topic(FencedZnodes& znodes, const std::string& name, const NewTopic& topic, Instant deadline) {
  const std::string config_path = zookeeper::child_path(zookeeper::topic_configs_path, name);
  const ByteBuffer config = zookeeper::encode_config(topic.configs);
  const zookeeper::CreateRequest create{.path = zookeeper::topic_path(name), .data = zookeeper::encode_topic(topic.assignment)};
  bool configured = false;
  while (true) {
    zookeeper::MultiRequest both;
    if (configured) {
      both.operations.emplace_back(zookeeper::SetDataRequest{.path = config_path, .data = config});
    } else {
      both.operations.emplace_back(zookeeper::CreateRequest{.path = config_path, .data = config});
    }
    both.operations.emplace_back(create);
    const auto made = znodes.call(both, deadline);
    if (!made) return error_of(made.error().code);
    if (made->response.error() == ZnodeError::ok) return ErrorCode::none;
    const ZnodeError configuring = error_at(made->response, 0);
    if (configuring == (configured ? ZnodeError::no_node : ZnodeError::node_exists)) {
      configured = !configured;
      continue;
    }
    if (error_at(made->response, 1) != ZnodeError::node_exists) return error_of(made->response.error());
    const auto there = znodes.call(zookeeper::GetDataRequest{.path = create.path}, deadline);
    // If the read-back fails, the topic may be this request's own, so the outcome is unknown.
    if (!there) return ErrorCode::request_timed_out;
    return there->response.data == create.data ? ErrorCode::none : ErrorCode::topic_already_exists;
  }
}

// Only a topic that is there is marked: a mark without one would be for the next of that name.
ErrorCode mark_for_deletion(FencedZnodes& znodes, const std::string& name, Instant deadline) {
  zookeeper::MultiRequest both;
  both.operations.emplace_back(zookeeper::CheckRequest{.path = zookeeper::topic_path(name)});
  both.operations.emplace_back(
      zookeeper::CreateRequest{.path = zookeeper::child_path(zookeeper::delete_topics_path, name), .data = std::nullopt});
  const auto marked = znodes.call(both, deadline);
  if (!marked) return error_of(marked.error().code);
  if (error_at(marked->response, 0) == ZnodeError::no_node) return ErrorCode::unknown_topic_or_partition;
  const ZnodeError error = marked->response.error();
  return error == ZnodeError::node_exists ? ErrorCode::none : error_of(error);
}

// Adds a record for each partition that `known` lacks, or has only as a placeholder.
void add_unannounced_partitions(const raft::TopicImage& known, const zookeeper::TopicAssignment& stored,
                                raft::Records& records) {
  for (std::size_t i = 0; i < stored.partitions.size(); ++i) {
    if (i < known.partitions.size() && !known.partitions[i].replicas.empty()) continue;
    protocol::PartitionRecord record;
    record.topic_id = known.id;
    record.partition_id = static_cast<std::int32_t>(i);
    for (const NodeId id : stored.partitions[i].replicas) record.replicas.push_back(id.value());
    for (const NodeId id : stored.partitions[i].removing) record.removing_replicas.push_back(id.value());
    records.emplace_back(std::move(record));
  }
}

// The records that bring the requested topics in `image` up to date with ZooKeeper. A broker's image may lag, and the
// controller announces a new partition only once it has a live replica.
std::expected<raft::Records, ErrorCode> read_missing_partitions(FencedZnodes& znodes, const raft::MetadataImage& image,
                                                                const protocol::CreatePartitionsRequest& request,
                                                                Instant deadline) {
  // This session's server may lag the one that stored the topic.
  const auto synced = znodes.call(zookeeper::SyncRequest{.path = std::string{zookeeper::topics_path}}, deadline);
  if (!synced) return std::unexpected(error_of(synced.error().code));
  raft::Records records;
  std::set<Uuid> seen;
  for (const auto& wanted : request.topics) {
    const auto known = image.find(wanted.name);
    if (known == nullptr || !seen.insert(known->id).second) continue;
    const auto znode = znodes.call(zookeeper::GetDataRequest{.path = zookeeper::topic_path(wanted.name)}, deadline);
    if (!znode && znode.error().code != ZnodeError::no_node) return std::unexpected(error_of(znode.error().code));
    const auto stored = znode ? zookeeper::decode_topic(znode->response.data.value_or(ByteBuffer{})) : std::nullopt;
    if (stored && stored->id == known->id) {
      add_unannounced_partitions(*known, *stored, records);
    } else {
      records.emplace_back(protocol::RemoveTopicRecord{known->id});
    }
  }
  return records;
}

// Reads what stands there and adds to it, again if somebody else has written in between. A write that is refused may have been
// done before its answer was lost: then our own bytes stand there.
ErrorCode grow_topic(FencedZnodes& znodes, const raft::TopicImage& known, const std::vector<zookeeper::Assignment>& added,
                     Instant deadline) {
  const std::string path = zookeeper::topic_path(known.name);
  ByteBuffer written;
  while (true) {
    const auto there = znodes.call(zookeeper::GetDataRequest{.path = path}, deadline);
    if (code_of(there) == ZnodeError::no_node) return ErrorCode::unknown_topic_or_partition;
    if (!there) return error_of(there.error().code);
    if (!written.empty() && there->response.data == written) return ErrorCode::none;
    auto topic = zookeeper::decode_topic(there->response.data.value_or(ByteBuffer{}));
    if (!topic) return ErrorCode::unknown_server_error;
    if (topic->id != known.id) return ErrorCode::unknown_topic_or_partition;
    if (topic->partitions.size() != known.partitions.size()) return ErrorCode::invalid_partitions;
    topic->partitions.insert(topic->partitions.end(), added.begin(), added.end());
    written = zookeeper::encode_topic(*topic);
    const ZnodeError set = code_of(znodes.call(
        zookeeper::SetDataRequest{.path = path, .data = written, .version = there->response.stat.version}, deadline));
    if (set != ZnodeError::bad_version && set != ZnodeError::no_node) return error_of(set);
  }
}

template <class Result>
void note_error(Result& result, ErrorCode error) {
  if (error != ErrorCode::none) result.error_code = protocol::to_wire(error);
}

}  // namespace

protocol::CreateTopicsResponse create_topics(FencedZnodes& znodes, const raft::DecisionContext& context,
                                             const protocol::CreateTopicsRequest& request, Instant deadline) {
  auto decision = raft::decide_create_topics(context, request);
  const std::map<std::string, NewTopic> topics = new_topics(decision.records);
  for (auto& result : decision.response.topics) {
    const auto topic = topics.find(result.name);
    if (topic != topics.end()) note_error(result, write_topic(znodes, result.name, topic->second, deadline));
  }
  return std::move(decision.response);
}

protocol::DeleteTopicsResponse delete_topics(FencedZnodes& znodes, const raft::DecisionContext& context,
                                             const protocol::DeleteTopicsRequest& request, Instant deadline) {
  auto decision = raft::decide_delete_topics(context, request);
  for (auto& result : decision.response.responses) {
    if (result.error_code != 0) continue;
    note_error(result, mark_for_deletion(znodes, *result.name, deadline));
  }
  return std::move(decision.response);
}

protocol::CreatePartitionsResponse create_partitions(FencedZnodes& znodes, const raft::DecisionContext& context,
                                                     const protocol::CreatePartitionsRequest& request, Instant deadline) {
  const auto missing = read_missing_partitions(znodes, context.image, request, deadline);
  if (!missing) {
    protocol::CreatePartitionsResponse response;
    for (const auto& wanted : request.topics) {
      auto& result = response.results.emplace_back();
      result.name = wanted.name;
      note_error(result, missing.error());
    }
    return response;
  }
  const ImageUpdate current = updated(context.image, *missing);
  auto decision = raft::decide_create_partitions({*current.image, context.settings, context.schema, context.random}, request);
  std::map<Uuid, std::vector<zookeeper::Assignment>> added;
  for (const protocol::MetadataRecord& record : decision.records) {
    const auto& partition = std::get<protocol::PartitionRecord>(record);
    added[partition.topic_id].push_back(assignment_of(partition));
  }
  for (auto& result : decision.response.results) {
    const auto topic = current.image->find(result.name);
    const auto more = topic == nullptr ? added.end() : added.find(topic->id);
    if (more == added.end()) continue;
    note_error(result, grow_topic(znodes, *topic, more->second, deadline));
  }
  return std::move(decision.response);
}

protocol::AllocateProducerIdsResponse allocate_producer_ids(FencedZnodes& znodes,
                                                            const protocol::AllocateProducerIdsRequest& request,
                                                            Instant deadline) {
  const std::string path{zookeeper::producer_ids_path};
  protocol::AllocateProducerIdsResponse response;
  while (true) {
    const auto there = znodes.call(zookeeper::GetDataRequest{.path = path}, deadline);
    if (!there) break;
    const zookeeper::Data& bytes = there->response.data;
    const auto last = bytes && !bytes->empty() ? zookeeper::decode_producer_ids(*bytes) : zookeeper::ProducerIdBlock{};
    if (!last) break;
    const zookeeper::ProducerIdBlock next{
        .broker = NodeId{request.broker_id}, .first = last->last + 1, .last = last->last + raft::producer_id_block};
    const ZnodeError set = code_of(znodes.call(
        zookeeper::SetDataRequest{
            .path = path, .data = zookeeper::encode_producer_ids(next), .version = there->response.stat.version},
        deadline));
    // Refused, it may have been done all the same: then these ids are nobody's.
    if (set == ZnodeError::bad_version) continue;
    if (set != ZnodeError::ok) break;
    response.producer_id_start = next.first;
    response.producer_id_len = static_cast<std::int32_t>(raft::producer_id_block);
    return response;
  }
  response.error_code = protocol::to_wire(ErrorCode::coordinator_load_in_progress);
  return response;
}

}  // namespace squall::broker
