// Kafka's reads, for a broker that repairs nothing.
#pragma once

#include "core/log/damage/transaction_check.h"
#include "core/log/partition/log_state.h"

namespace squall::log {

// Fetches get the batches of earlier runs unchecked, like those that this process has written.
inline void skip_read_checks(Log& log) {
  if (log.idle() != nullptr) return;
  for (const auto& segment : log.state().segments) {
    if (segment->integrity.trust != SegmentTrust::unverified) continue;
    segment->integrity.checked = {.from = {0, segment->base_offset()},
                                  .to = {segment->size(), end_of_segment(log.state(), *segment)}};
  }
}

}  // namespace squall::log
