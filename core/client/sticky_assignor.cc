#include "core/client/sticky_assignor.h"

#include <algorithm>
#include <set>
#include <utility>

namespace squall::client {
namespace {

constexpr std::size_t nobody = SIZE_MAX;

// One partition, and what members say of it.
struct Place {
  std::size_t topic = 0;
  std::int32_t index = 0;
  std::size_t owner = nobody;  // who gets it
  // Who has it: of those that say so, the one that names the latest generation; nobody if two do.
  std::size_t holder = nobody;
  std::int32_t held_in = INT32_MIN;
  bool claimed = false;  // somebody says that it has it

  void claim(std::size_t member, std::int32_t generation) {
    claimed = true;
    if (generation > held_in) {
      holder = member;
      held_in = generation;
    } else if (generation == held_in && holder != member) {
      holder = nobody;
    }
  }
  // A member that is not to get it must let it go first.
  [[nodiscard]] bool is_held_back() const { return claimed && holder != owner; }
};

class Balancer {
 public:
  Balancer(std::span<const MemberSubscription> members, const PartitionCounts& partitions)
      : members_{members}, loads_(members.size()) {
    for (const auto& [topic, count] : partitions) {
      std::vector<bool>& subscribed = subscribed_.emplace_back(members.size());
      for (std::size_t member = 0; member < members.size(); ++member) {
        subscribed[member] = std::ranges::find(members[member].topics, topic) != members[member].topics.end();
      }
      first_.emplace(topic, std::pair{places_.size(), count});
      topics_.push_back(&topic);
      for (std::int32_t index = 0; index < count; ++index) places_.push_back({.topic = topics_.size() - 1, .index = index});
    }
    for (std::size_t member = 0; member < members.size(); ++member) by_load_.emplace(0, member);
  }

  void run() {
    for (std::size_t member = 0; member < members_.size(); ++member) note_claims(member);
    for (Place& place : places_) {
      if (place.holder != nobody && subscribed_[place.topic][place.holder]) give(place, place.holder);
    }
    for (Place& place : places_) {
      if (place.owner != nobody) continue;
      if (const std::size_t member = least_loaded(place); member != nobody) give(place, member);
    }
    while (level()) {
    }
  }

  void write(bool cooperative, Assignments& into) const {
    for (const Place& place : places_) {
      if (place.owner == nobody) continue;
      if (cooperative && place.is_held_back()) continue;
      into[members_[place.owner].member_id].push_back({*topics_[place.topic], PartitionIndex{place.index}});
    }
  }

 private:
  void note_claims(std::size_t member) {
    for (const TopicPartition& owned : members_[member].owned) {
      const auto topic = first_.find(owned.topic);
      if (topic == first_.end() || owned.partition.value() < 0 || owned.partition.value() >= topic->second.second) continue;
      places_[topic->second.first + static_cast<std::size_t>(owned.partition.value())].claim(member,
                                                                                             members_[member].generation);
    }
  }

  void give(Place& place, std::size_t member) {
    if (place.owner != nobody) change_load(place.owner, -1);
    place.owner = member;
    change_load(member, 1);
  }

  void change_load(std::size_t member, int by) {
    by_load_.erase({loads_[member], member});
    loads_[member] = by > 0 ? loads_[member] + 1 : loads_[member] - 1;
    by_load_.emplace(loads_[member], member);
  }

  [[nodiscard]] std::size_t least_loaded(const Place& place) const {
    const auto found = std::ranges::find_if(by_load_, [&](const auto& one) { return subscribed_[place.topic][one.second]; });
    return found == by_load_.end() ? nobody : found->second;
  }

  // Moves each partition whose owner has two more than another member that could have it. False if there is none: the sum of
  // the squares of the loads falls with each move, so that comes.
  bool level() {
    bool moved = false;
    for (Place& place : places_) {
      if (place.owner == nobody || loads_[place.owner] < by_load_.begin()->first + 2) continue;
      const std::size_t member = least_loaded(place);
      if (loads_[place.owner] < loads_[member] + 2) continue;
      give(place, member);
      moved = true;
    }
    return moved;
  }

  std::span<const MemberSubscription> members_;
  std::vector<const std::string*> topics_;
  std::vector<std::vector<bool>> subscribed_;                               // by topic, by member
  std::map<std::string_view, std::pair<std::size_t, std::int32_t>> first_;  // of a topic: its first place, its partitions
  std::vector<Place> places_;
  std::vector<std::size_t> loads_;
  std::set<std::pair<std::size_t, std::size_t>> by_load_;  // load, member
};

}  // namespace

void assign_sticky(std::span<const MemberSubscription> members, const PartitionCounts& partitions, bool cooperative,
                   Assignments& into) {
  Balancer balancer{members, partitions};
  balancer.run();
  balancer.write(cooperative, into);
}

}  // namespace squall::client
