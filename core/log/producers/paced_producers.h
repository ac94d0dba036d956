// Walks over a log's producers in slices. These functions may wait, and the caller keeps the log alive.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/log/producers/producer_state.h"
#include "core/runtime/pacer.h"

namespace squall::log {

template <class Visit>
void for_each_producer(runtime::World& world, const ProducerStateManager& producers, const Visit& visit) {
  runtime::Pacer pacer{world};
  (void)runtime::for_each_paced(pacer, [&] { return &producers.producers(); }, visit);
}

// Returns whether any producer has expired.
inline bool remove_expired_producers(runtime::Pacer& pacer, ProducerStateManager& producers, std::int64_t now_ms,
                                     std::int64_t expiration_ms) {
  bool has_removed = false;
  for (std::optional from{no_producer}; from;) {
    pacer.step(std::min(producers.producers().size(), runtime::items_per_slice));
    const std::size_t before = producers.producers().size();
    from = producers.remove_expired(now_ms, expiration_ms, *from, runtime::items_per_slice);
    has_removed = has_removed || producers.producers().size() < before;
  }
  return has_removed;
}

}  // namespace squall::log
