// The producer state of a log equals a replay of its batches (KIP-98). Otherwise the next leader accepts duplicates, or rejects
// correct sequence numbers.
#pragma once

#include <functional>
#include <string_view>

#include "core/log/producers/producer_state.h"
#include "sim/features/storage/nodes/storage_invariants.h"
#include "sim/model/logs/stored_log.h"

namespace squall::scenarios {

struct StoredProducers {
  std::string_view node;
  std::string_view path;
  Offset start;  // of the log; producers whose last batch is below it may be unknown
  LastBatches last_batches;
  bool may_have_expired = false;
  // Whether compaction has removed the batch at this offset.
  std::function<bool(Offset)> is_compacted_away = [](Offset) { return false; };
  NodeId server = no_node;
};

void check_producer_state(const Check& check, const StoredProducers& stored, const log::ProducerStateManager& state);

}  // namespace squall::scenarios
