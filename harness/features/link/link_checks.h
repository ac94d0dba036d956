// The checks on a cluster link. harness/link/ evaluates them.
#pragma once

#include <array>
#include <functional>

#include "harness/targets/sim/observers/invariant_checks.h"

namespace squall::scenarios {

struct LinkChecks {
  explicit LinkChecks(CheckList& list)
      : prefix{list.add<Invariant>("mirror_is_prefix",
                                   "Every replica of a mirror holds a prefix of one committed history of its source, byte "
                                   "for byte unless the topic is compacted.")},
        read_only{list.add<Invariant>("mirror_read_only", "A mirror accepts no write before it is promoted or failed over.")},
        catches_up{list.add<Invariant>("mirror_catches_up",
                                       "After the heal, a mirror gets its source's records, partitions, settings and group "
                                       "offsets. It stops if, and only if, the source lost records or was re-created.")},
        promotion{list.add<Invariant>("promotion_loses_nothing",
                                      "A promoted mirror has every record and group offset that its source had committed.")},
        offsets{list.add<Invariant>("mirrored_offsets_valid",
                                    "A mirrored group offset exceeds neither the mirror nor the commits at the source.")},
        transactions{list.add<Invariant>("failover_ends_transactions",
                                         "A failover aborts every open transaction, and read_committed consumers of the "
                                         "destination get exactly the committed records.")},
        writes{list.add<Invariant>("destination_writes_survive",
                                   "Clients that move to the destination work again, and it keeps each record that it "
                                   "acknowledged, once.")} {}

  [[nodiscard]] std::array<Invariant*, 7> all() const {
    return {prefix, read_only, catches_up, promotion, offsets, transactions, writes};
  }
  void set_clock(const std::function<Instant()>& clock) const {
    for (Invariant* check : all()) check->set_clock(clock);
  }

  Invariant* prefix;
  Invariant* read_only;
  Invariant* catches_up;
  Invariant* promotion;
  Invariant* offsets;
  Invariant* transactions;
  Invariant* writes;
};

}  // namespace squall::scenarios
