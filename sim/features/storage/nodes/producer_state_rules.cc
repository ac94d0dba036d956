#include "sim/features/storage/nodes/producer_state_rules.h"

namespace squall::scenarios {

void check_producer_state(const Check& check, const StoredProducers& stored, const log::ProducerStateManager& state) {
  const Subject replica = replica_at(stored.path, stored.server);
  for (const auto& [producer, batch] : stored.last_batches) {
    check.expect(state.find(producer) != nullptr || stored.may_have_expired || batch.last_offset < stored.start,
                 "state_missing", replica, "{} has a batch of producer {} at offset {} of {}, but no state for that producer",
                 stored.node, producer, batch.last_offset, stored.path);
  }
  for (const auto& [producer, entry] : state.producers()) {
    const SequencedBatch known{entry.producer_epoch, entry.last_sequence(), entry.last_offset()};
    const auto batch = stored.last_batches.find(producer);
    const bool is_stored = batch != stored.last_batches.end() && batch->second.last_offset >= stored.start;
    // The cleaner keeps only a producer's last batch, and a truncation may remove that one.
    const bool is_compacted_away =
        stored.is_compacted_away(known.last_offset) && (!is_stored || batch->second.last_offset < known.last_offset);
    check.expect(
        entry.batches().empty() || is_compacted_away || (is_stored ? known == batch->second : known.last_offset < stored.start),
        "state_differs", replica,
        "{} has epoch {} and sequence {} at offset {} as the state of producer {}, but that is not its last batch in {}",
        stored.node, known.epoch, known.last_sequence, known.last_offset, producer, stored.path);
  }
}

}  // namespace squall::scenarios
