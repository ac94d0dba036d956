// Batches from several Produce requests that go to one log together, so that they share a write and a sync.
#pragma once

#include <cstddef>
#include <expected>
#include <vector>

#include "core/base/bytes.h"
#include "core/log/log.h"
#include "core/log/segment/batch_info.h"

namespace squall::log {

// One fiber uses it at a time. It can be reused for any log, which saves allocations.
struct AppendGroup {
  struct Item {
    MutableBytes bytes;  // one batch of a client
    TransactionRules rules{};
    std::expected<AppendInfo, AppendError> result{};
    BatchInfo batch{};  // set by validation
  };
  std::vector<Item> items;

  // Working memory.
  std::vector<BatchInfo> validated;
  ByteBuffer joined;
};

// May wait. Each item gets the result that `Log::append` would give it if the items were appended one by one, in order. The
// exception is a failed write or sync, which fails all items that it covers.
void append_group(Log& self, AppendGroup& group, LeaderEpoch epoch);

}  // namespace squall::log
