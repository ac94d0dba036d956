// For OffsetCommit and OffsetDelete: the handler rejects partitions that do not exist, and the coordinator gets the others.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/handlers/authorization.h"
#include "broker/node/metadata_image.h"
#include "core/protocol/error_code.h"

namespace squall::broker {

// Moves the topics that the client may not read from `request` to `response`. Call it before anything that would disclose
// whether a name exists.
template <class Request, class Response>
void reject_unreadable_topics(const RequestContext& context, Request& request, Response& response) {
  if (!has_authorizer(context)) return;
  decltype(request.topics) readable;
  for (auto& topic : request.topics) {
    if (may(context, AclOperation::read, AclResource::topic, topic.name)) {
      readable.push_back(std::move(topic));
      continue;
    }
    auto& rejected = response.topics.emplace_back();
    rejected.name = topic.name;
    if constexpr (requires { topic.topic_id; }) rejected.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      rejected.partitions.push_back({partition.partition_index, wire(protocol::ErrorCode::topic_authorization_failed)});
    }
  }
  request.topics = std::move(readable);
}

// Moves the unknown partitions from `request` to `response`, with their error. Topics are looked up by name.
// A commit gets the id of the topic that it was validated against, which may be deleted before the coordinator stores it.
template <class Request, class Response>
void reject_unknown_partitions(const MetadataImage& image, Request& request, Response& response) {
  for (auto& topic : request.topics) {
    const MetadataImage::Topic known = image.find(topic.name);
    if constexpr (requires { topic.topic_id; }) {
      if (known != nullptr) topic.topic_id = known->id;
    }
    typename decltype(response.topics)::value_type rejected;
    std::erase_if(topic.partitions, [&](const auto& partition) {
      if (known != nullptr && known->partition(partition.partition_index) != nullptr) return false;
      rejected.partitions.push_back({partition.partition_index, to_wire(protocol::ErrorCode::unknown_topic_or_partition)});
      return true;
    });
    if (rejected.partitions.empty()) continue;
    rejected.name = topic.name;
    if constexpr (requires { topic.topic_id; }) rejected.topic_id = topic.topic_id;
    response.topics.push_back(std::move(rejected));
  }
  std::erase_if(request.topics, [](const auto& topic) { return topic.partitions.empty(); });
}

// Adds the coordinator's results. A topic that also has rejected partitions keeps a single entry.
template <class Topic, class Response>
void merge_topic_results(std::vector<Topic> results, Response& response) {
  std::map<std::string, std::size_t> rejected;
  for (std::size_t i = 0; i < response.topics.size(); ++i) rejected.emplace(response.topics[i].name, i);
  for (Topic& topic : results) {
    if (const auto found = rejected.find(topic.name); found != rejected.end()) {
      auto& partitions = response.topics[found->second].partitions;
      partitions.insert(partitions.end(), topic.partitions.begin(), topic.partitions.end());
    } else {
      response.topics.push_back(std::move(topic));
    }
  }
}

}  // namespace squall::broker
