#include "broker/groups/core/assignors.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/assert.h"

namespace squall::broker {
namespace {

struct Place {
  const AssignedMember* member = nullptr;
  PartitionSet partitions;
};
using Subscribers = std::map<Uuid, std::vector<Place*>>;

// The least loaded of those who subscribe to the topic.
Place& least_loaded(const std::vector<Place*>& places) {
  return **std::ranges::min_element(places, {}, [](const Place* one) { return one->partitions.size(); });
}

// Moves one partition from who has most to who has least of those who could have it; false if none of the latter has at least
// two less.
bool move_one(const std::vector<Place*>& by_load, const Subscribers& subscribers) {
  for (Place* const place : by_load) {
    Uuid seen;  // partitions of one topic have the same choice
    for (std::size_t i = place->partitions.size(); i-- > 0;) {
      const GroupPartition partition = place->partitions[i];
      if (partition.topic == std::exchange(seen, partition.topic)) continue;
      Place& other = least_loaded(subscribers.at(partition.topic));
      if (other.partitions.size() + 1 >= place->partitions.size()) continue;
      place->partitions.erase(place->partitions.begin() + static_cast<std::ptrdiff_t>(i));
      other.partitions.push_back(partition);
      return true;
    }
  }
  return false;
}

// The most loaded give first, so that nobody gives away what it has to be given back for.
void balance(std::vector<Place>& places, const Subscribers& subscribers) {
  std::vector<Place*> by_load;
  for (Place& place : places) by_load.push_back(&place);
  do {
    std::ranges::sort(by_load, [](const Place* left, const Place* right) {
      const std::size_t more = left->partitions.size();
      const std::size_t less = right->partitions.size();
      return more != less ? more > less : left->member->id < right->member->id;
    });
  } while (move_one(by_load, subscribers));
}

// Members keep what they have, and the rest goes to whoever has least; then what is uneven is balanced.
void assign_uniformly(std::vector<Place>& places, const Subscribers& subscribers, const TopicSizes& topics) {
  std::map<GroupPartition, bool> taken;
  for (Place& place : places) {
    for (const GroupPartition& partition : place.member->has) {
      const auto size = topics.find(partition.topic);
      const bool exists = size != topics.end() && partition.index >= 0 && partition.index < size->second;
      if (!exists || !std::ranges::binary_search(place.member->topics, partition.topic)) continue;
      if (taken.emplace(partition, true).second) place.partitions.push_back(partition);
    }
  }
  // Topics with few subscribers first: their partitions have the least choice.
  std::vector<std::pair<std::size_t, Uuid>> order;
  for (const auto& [topic, who] : subscribers) order.emplace_back(who.size(), topic);
  std::ranges::sort(order);
  for (const auto& [count, topic] : order) {
    for (std::int32_t index = 0; index < topics.at(topic); ++index) {
      if (!taken.contains({topic, index})) least_loaded(subscribers.at(topic)).partitions.push_back({topic, index});
    }
  }
  balance(places, subscribers);
}

void assign_ranges(const Subscribers& subscribers, const TopicSizes& topics) {
  for (const auto& [topic, who] : subscribers) {
    const auto members = static_cast<std::int32_t>(who.size());
    const std::int32_t each = topics.at(topic) / members;
    std::int32_t one_more = topics.at(topic) % members;
    std::int32_t next = 0;
    for (Place* const place : who) {
      const std::int32_t end = next + each + (one_more-- > 0 ? 1 : 0);
      for (; next < end; ++next) place->partitions.push_back({topic, next});
    }
  }
}

// Static members first, by the names that they keep: so a member that is back has the ranges that it had.
bool comes_before(const Place& left, const Place& right) {
  const auto key = [](const Place& place) {
    const AssignedMember& member = *place.member;
    return std::tuple{!member.instance_id.has_value(), member.instance_id.value_or(""), std::string_view{member.id}};
  };
  return key(left) < key(right);
}

}  // namespace

bool is_assignor(std::string_view name) { return name == uniform_assignor || name == range_assignor; }

Assignments assign(std::string_view assignor, const std::vector<AssignedMember>& members, const TopicSizes& topics) {
  SQUALL_ASSERT(is_assignor(assignor), "assignors that are not known have been refused");
  std::vector<Place> places;
  for (const AssignedMember& member : members) places.push_back({&member, {}});
  std::ranges::sort(places, comes_before);
  Subscribers subscribers;
  for (Place& place : places) {
    for (const Uuid topic : place.member->topics) {
      if (topics.contains(topic)) subscribers[topic].push_back(&place);
    }
  }
  if (assignor == range_assignor) {
    assign_ranges(subscribers, topics);
  } else {
    assign_uniformly(places, subscribers, topics);
  }
  std::int64_t unassigned = 0;
  for (const auto& [topic, who] : subscribers) unassigned += topics.at(topic);
  for (const Place& place : places) {
    for (const GroupPartition& partition : place.partitions) {
      SQUALL_ASSERT(partition.index >= 0 && partition.index < topics.at(partition.topic),
                    "only existing partitions are assigned");
      --unassigned;
    }
  }
  SQUALL_ASSERT(unassigned == 0, "the targets have as many partitions as the subscribed topics");
  Assignments assignments;
  for (Place& place : places) {
    std::ranges::sort(place.partitions);
    assignments[place.member->id] = std::move(place.partitions);
  }
  return assignments;
}

}  // namespace squall::broker
