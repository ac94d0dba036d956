// Roles come and go: who is fetched from, and by which fiber.
#include "broker/replication/replica_manager.h"

#include <algorithm>
#include <utility>

#include "broker/replication/compaction_poller.h"
#include "broker/replication/replica_fetcher.h"
#include "core/base/assert.h"

namespace squall::broker {

namespace {

// What the next fetch says of the partition; nothing if it is not fetched now.
std::optional<FetchWish> wish_of(runtime::World& world, const Partition& partition) {
  const auto position = partition.position();
  if (!position) return std::nullopt;
  return FetchWish{.position = *position,
                   .throttleable = partition.throttled_as_follower() && partition.core().may_throttle_fetches(world.now())};
}

}  // namespace

ReplicaManager::ReplicaManager(runtime::World& world, ReplicaManagerOptions options)
    : world_{world},
      options_{std::move(options)},
      planner_{options_.fetchers, options_.limits.state_high_watermark ? HighWatermarks::stated : HighWatermarks::unstated},
      compaction_{std::make_unique<CompactionPoller>(*this)},
      asked_{world},
      checks_{world},
      gate_{world} {}

ReplicaManager::~ReplicaManager() = default;

runtime::FiberId ReplicaManager::spawn(std::string_view name, std::function<void()> work) {
  auto inside = gate_.enter();
  SQUALL_ASSERT(inside.has_value(), "nothing is started after the stop");
  // Left before the manager goes.
  struct Life {
    std::shared_ptr<ReplicaManager> self;
    runtime::Gate::Inside inside;
  };
  return world_.spawn(name, [life = Life{shared_from_this(), std::move(*inside)}, work = std::move(work)] { work(); });
}

void ReplicaManager::start() {
  started_ = true;
  for (const SourceId& source : planner_.sources()) run_fetcher(source);
  if (!led_.empty() || !asks_.empty()) watch_isrs();
}

void ReplicaManager::stop() {
  stopping_ = true;
  for (const auto& [id, fetcher] : fetchers_) fetcher->stop();
  restorer_.stop();
  compaction_->stop();
  if (asker_) world_.cancel(*asker_);
  checks_.wake_all();
  gate_.close_and_wait();
}

void ReplicaManager::role_ends(const Partition& partition) {
  const ReplicaKey key = partition.key();
  unfollow(key);
  followed_.erase(key.topic_id, key.partition);
  directory_numbers_.erase(key.topic_id, key.partition);
  led_.erase(key.topic_id, key.partition);
  asks_.erase(key);
  retries_.erase(key);
  if (partition.removed()) hang_up_unused();
}

void ReplicaManager::role_begun(const PartitionRef& partition) {
  const ReplicaKey key = partition->key();
  const PartitionCore& core = partition->core();
  compaction_->track(partition);
  if (core.follower() != nullptr) {
    if (!followed_.contains(key.topic_id, key.partition))
      directory_numbers_.set(key.topic_id, key.partition, number_of(partition->directory()));
    followed_.set(key.topic_id, key.partition, partition);
    refresh(partition);
  } else if (core.leader() != nullptr && core.registration().replicas.size() > 1) {
    led_.set(key.topic_id, key.partition, partition);
    if (started_) watch_isrs();
  } else {
    led_.erase(key.topic_id, key.partition);
  }
  hang_up_unused();
}

void ReplicaManager::refresh(const PartitionRef& partition) {
  const ReplicaKey key = partition->key();
  if (followed_.get(key.topic_id, key.partition) != partition) return;
  const auto wish = wish_of(world_, *partition);
  const NodeId leader = partition->fetches_from();
  if (!wish || leader == no_node || leader == options_.self) return unfollow(key);
  follow(key, leader, *wish);
}

// It is fetched from where it was, as a rule; and the fetcher, which calls this, looks for itself what it asks for next. But
// while a slow disk took the records the partition may have had news, and been fetched from nowhere.
void ReplicaManager::answered(const PartitionRef& partition, const SourceId& from, FetchSource& source) {
  const auto wish = wish_of(world_, *partition);
  const bool as_before = wish && partition->fetches_from() == from.broker && source.renew(partition->key(), *wish);
  if (!as_before) refresh(partition);
}

void ReplicaManager::follow(const ReplicaKey& key, NodeId leader, const FetchWish& wish) {
  const auto before = planner_.source_of(key);
  const SourceId source = planner_.follow(key, leader, wish, directory_numbers_.get(key.topic_id, key.partition));
  if (before != source) {
    if (before) --used_[*before];
    ++used_[source];
  }
  run_fetcher(source);
}

std::int32_t ReplicaManager::number_of(Uuid directory) {
  auto found = std::ranges::find(directories_, directory);
  if (found == directories_.end()) found = directories_.insert(found, directory);
  return static_cast<std::int32_t>(found - directories_.begin());
}

void ReplicaManager::unfollow(const ReplicaKey& key) {
  const auto source = planner_.source_of(key);
  if (!source) return;
  planner_.stop(key);
  --used_[*source];
}

void ReplicaManager::run_fetcher(const SourceId& source) {
  if (!started_ || stopping_) return;
  auto& fetcher = fetchers_[source];
  if (fetcher != nullptr) return fetcher->wake();
  fetcher = std::make_shared<ReplicaFetcher>(*this, source);
  fetcher->set_fiber(spawn("replica-fetcher", [held = fetcher] { held->run(); }));
}

// A request to a broker that is of no use any more, and may be dead, is not waited for: the broker may come back.
void ReplicaManager::hang_up_unused() {
  for (auto at = used_.begin(); at != used_.end();) {
    if (at->second > 0) {
      ++at;
      continue;
    }
    if (const auto fetcher = fetchers_.find(at->first); fetcher != fetchers_.end()) fetcher->second->hang_up();
    at = used_.erase(at);
  }
}

}  // namespace squall::broker
