// The checks on a cluster link.
#pragma once

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo mirror_is_prefix_check{
    "mirror_is_prefix", CheckKind::safety, Listed::if_used,
    "Every replica of a mirror holds a prefix of one committed history of its source, byte "
    "for byte unless the topic is compacted."};
inline const CheckInfo mirror_read_only_check{"mirror_read_only", CheckKind::safety, Listed::if_used,
                                              "A mirror accepts no write before it is promoted or failed over."};
inline const CheckInfo mirror_catches_up_check{
    "mirror_catches_up", CheckKind::liveness, Listed::if_used,
    "After the heal, a mirror gets its source's records, partitions, settings and group "
    "offsets. It stops if, and only if, the source lost records or was re-created."};
inline const CheckInfo promotion_loses_nothing_check{
    "promotion_loses_nothing", CheckKind::safety, Listed::if_used,
    "A promoted mirror has every record and group offset that its source had committed."};
inline const CheckInfo mirrored_offsets_valid_check{
    "mirrored_offsets_valid", CheckKind::safety, Listed::if_used,
    "A mirrored group offset exceeds neither the mirror nor the commits at the source."};
inline const CheckInfo failover_ends_transactions_check{
    "failover_ends_transactions", CheckKind::safety, Listed::if_used,
    "A failover aborts every open transaction, and read_committed consumers of the "
    "destination get exactly the committed records."};
inline const CheckInfo destination_writes_survive_check{
    "destination_writes_survive", CheckKind::liveness, Listed::if_used,
    "Clients that move to the destination work again. The destination's own record checks cover their writes."};

struct LinkChecks {
  CheckList& list;
  Check prefix{list, mirror_is_prefix_check};
  Check read_only{list, mirror_read_only_check};
  Check catches_up{list, mirror_catches_up_check};
  Check promotion{list, promotion_loses_nothing_check};
  Check offsets{list, mirrored_offsets_valid_check};
  Check transactions{list, failover_ends_transactions_check};
  Check writes{list, destination_writes_survive_check};
};

}  // namespace squall::scenarios
