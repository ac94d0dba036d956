#include "broker/handlers/controller/mutation_quota.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/controller/decision.h"

namespace squall::broker {
namespace {

template <class Topic, class Admits>
void move_throttled(std::vector<Topic>& topics, std::vector<Topic>& throttled, Admits admits) {
  for (Topic& topic : std::exchange(topics, {})) (admits(topic) ? topics : throttled).push_back(std::move(topic));
}

std::int64_t partitions_in(const raft::MetadataImage::Topic& topic) {
  return topic == nullptr ? 0 : static_cast<std::int64_t>(topic->partitions.size());
}

}  // namespace

// A topic that changes nothing is passed on, so that the controller gives its error.
bool MutationCharges::charge(const std::string& topic, std::int64_t partitions) {
  if (partitions <= 0 || charged_.contains(topic)) return true;
  if (strict_ && context_.quotas->exceeds_mutations(context_)) return false;
  charged_[topic] = partitions;
  context_.quotas->charge_mutations(context_, partitions);
  return true;
}

void MutationCharges::refund(const std::string& topic) {
  if (auto entry = charged_.extract(topic)) context_.quotas->charge_mutations(context_, -entry.mapped());
}

void MutationCharges::finish() {
  if (!strict_) (void)context_.quotas->exceeds_mutations(context_);
}

void MutationCharges::admit(const raft::MetadataImage& image, protocol::CreateTopicsRequest& request,
                            protocol::CreateTopicsRequest& throttled) {
  constexpr std::int16_t first_strict = 6;
  strict_ = context_.version >= first_strict;
  move_throttled(request.topics, throttled.topics, [&](const auto& topic) {
    const std::int64_t wanted = topic.num_partitions == -1 ? default_partitions_ : topic.num_partitions;
    const std::int64_t count = topic.assignments.empty() ? wanted : std::ssize(topic.assignments);
    const bool fails = image.topics.contains(topic.name) || std::cmp_greater(count, raft::records_per_operation_max);
    return charge(topic.name, fails ? 0 : count);
  });
}

void MutationCharges::admit(const raft::MetadataImage& image, protocol::DeleteTopicsRequest& request,
                            protocol::DeleteTopicsRequest& throttled) {
  constexpr std::int16_t first_strict = 5;
  strict_ = context_.version >= first_strict;
  const auto admits = [&](const raft::MetadataImage::Topic& topic) {
    return topic == nullptr || charge(topic->name, partitions_in(topic));
  };
  move_throttled(request.topic_names, throttled.topic_names, [&](const std::string& name) { return admits(image.find(name)); });
  move_throttled(request.topics, throttled.topics,
                 [&](const auto& topic) { return admits(topic.name ? image.find(*topic.name) : image.find(topic.topic_id)); });
}

void MutationCharges::admit(const raft::MetadataImage& image, protocol::CreatePartitionsRequest& request,
                            protocol::CreatePartitionsRequest& throttled) {
  constexpr std::int16_t first_strict = 3;
  strict_ = context_.version >= first_strict;
  move_throttled(request.topics, throttled.topics, [&](const auto& topic) {
    const std::int64_t present = partitions_in(image.find(topic.name));
    const std::int64_t added = topic.count - present;
    return charge(topic.name, present == 0 || std::cmp_greater(added, raft::records_per_operation_max) ? 0 : added);
  });
}

void MutationCharges::settle(const protocol::CreateTopicsResponse& response) {
  for (const auto& topic : response.topics) {
    if (topic.error_code != 0) refund(topic.name);
  }
  finish();
}

void MutationCharges::settle(const protocol::DeleteTopicsResponse& response) {
  for (const auto& topic : response.responses) {
    if (topic.error_code != 0) refund(topic.name.value_or(""));
  }
  finish();
}

void MutationCharges::settle(const protocol::CreatePartitionsResponse& response) {
  for (const auto& topic : response.results) {
    if (topic.error_code != 0) refund(topic.name);
  }
  finish();
}

}  // namespace squall::broker
