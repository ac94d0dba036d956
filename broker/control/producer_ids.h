// Hands out producer ids from blocks that the controller gave: an id is never given twice, across restarts too.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <utility>

#include "core/base/types.h"
#include "core/protocol/error_code.h"
#include "core/runtime/mutex.h"
#include "core/runtime/world.h"

namespace squall::raft {
struct MetadataImage;
}

namespace squall::broker {

class BrokerConfig;
class ControlPlane;
class NodeObserver;

// What InitProducerId returns if the controller rejects the broker's request for a block. A rejection of the broker itself,
// such as of its stale epoch, is temporary, so the producer gets a retriable error.
[[nodiscard]] protocol::ErrorCode error_for_producer(protocol::ErrorCode rejection);

// Whether the logs of this broker can get producer ids from other brokers, or from other clusters.
[[nodiscard]] bool has_foreign_producer_ids(const raft::MetadataImage& image, const BrokerConfig& config);

class ProducerIds {
 public:
  ProducerIds(runtime::World& world, NodeId self, ControlPlane& control, NodeObserver* observer = nullptr,
              bool rejects_first = false)
      : world_{world}, self_{self}, control_{control}, observer_{observer}, turn_{world}, rejects_next_{rejects_first} {}

  // `highest_used(first, end)` returns the highest id below `end` that this broker's logs know, or any number below `first`.
  // The controller gives such ids again after its metadata was restored from a backup, and a log would take the new producer's
  // batches for duplicates. It may wait. If it returns nothing, the next request asks again for the same block.
  void skip_used_ids(std::function<std::optional<std::int64_t>(std::int64_t, std::int64_t)> highest_used) {
    highest_used_ = std::move(highest_used);
  }

  // May wait: for a new block, if this one is used up.
  [[nodiscard]] std::expected<ProducerId, protocol::ErrorCode> next();

 private:
  runtime::World& world_;
  NodeId self_;
  ControlPlane& control_;
  NodeObserver* observer_;  // may be null
  std::function<std::optional<std::int64_t>(std::int64_t, std::int64_t)> highest_used_;
  runtime::Mutex turn_;
  std::int64_t next_ = 0;
  std::int64_t left_ = 0;
  bool is_checked_ = false;  // `highest_used_` has answered for this block
  bool rejects_next_;        // Kafka has no block at first, and fetches the later ones in advance
};

}  // namespace squall::broker
