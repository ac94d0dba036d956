// The shards of one coordinator: one for each partition of its internal topic that this broker leads.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "broker/node/metadata_image.h"
#include "broker/node/node_status.h"
#include "broker/partition/partition_table.h"
#include "core/base/assert.h"
#include "core/runtime/gate.h"

namespace squall::broker {

template <class Shard>  // derived from CoordinatorShard
class ShardSet {
 public:
  using ShardRef = std::shared_ptr<Shard>;
  using MakeShard = std::function<ShardRef(const PartitionRef&)>;

  // `topic` and `fiber_name` are literals.
  ShardSet(runtime::World& world, const NodeStatus& status, std::string_view topic, std::string_view fiber_name,
           MakeShard make_shard)
      : world_{world},
        status_{status},
        topic_{topic},
        fiber_name_{fiber_name},
        make_shard_{std::move(make_shard)},
        gate_{world} {}

  // Starts and stops shards with the leaderships. `partitions` already follows `image`. Never waits.
  void follow(const MetadataImage& image, const PartitionTable& partitions) {
    for (auto at = shards_.begin(); at != shards_.end();) {
      const PartitionRef& partition = partitions.find(topic_, at->first);
      if (partition != nullptr && at->second->is_of(partition)) {
        ++at;
      } else {
        at->second->stop();
        at = shards_.erase(at);
      }
    }
    const MetadataImage::Topic topic = image.find(topic_);
    const auto count = topic == nullptr ? 0 : static_cast<std::int32_t>(topic->partitions.size());
    for (std::int32_t index = 0; index < count && !gate_.closed(); ++index) {
      const PartitionRef& partition = partitions.find(topic_, index);
      if (partition != nullptr && partition->online() && partition->leads() && !shards_.contains(index)) start(partition);
    }
  }

  // Waits for the shards' fibers. Pending requests get NOT_COORDINATOR.
  void stop() {
    gate_.close();
    for (const auto& [index, shard] : shards_) shard->stop();
    shards_.clear();
    gate_.close_and_wait();
  }

  // Null if another broker leads the partition. Hold the result while waiting, because the shard may be removed.
  [[nodiscard]] ShardRef find(std::int32_t partition) const {
    const auto at = shards_.find(partition);
    return at == shards_.end() ? nullptr : at->second;
  }
  [[nodiscard]] const std::map<std::int32_t, ShardRef>& by_partition() const { return shards_; }

 private:
  // Held by a shard's fiber. The gate is left before the node is released.
  struct Running {
    std::shared_ptr<void> node;
    runtime::Gate::Inside inside;
    ShardRef shard;
  };

  void start(const PartitionRef& partition) {
    ShardRef shard = make_shard_(partition);
    shards_[partition->name().partition.value()] = shard;
    auto inside = gate_.enter();
    SQUALL_ASSERT(inside.has_value(), "no shard starts after the stop");
    world_.spawn(fiber_name_,
                 [running = Running{status_.keep_alive(), std::move(*inside), std::move(shard)}] { running.shard->run(); });
  }

  runtime::World& world_;
  const NodeStatus& status_;
  std::string_view topic_;
  std::string_view fiber_name_;
  MakeShard make_shard_;
  std::map<std::int32_t, ShardRef> shards_;
  runtime::Gate gate_;
};

}  // namespace squall::broker
