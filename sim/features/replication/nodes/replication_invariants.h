// The replication checks that several monitors evaluate (docs/internals/invariants.md).
#pragma once

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo isr_has_committed_check{"isr_has_committed", CheckKind::safety, Listed::with_inspector,
                                               "The leader and every ISR and ELR member have all committed records."};
inline const CheckInfo logs_never_diverge_check{
    "logs_never_diverge", CheckKind::safety, Listed::with_inspector,
    "A follower appends only to a prefix of its leader's log, and truncates only what diverges."};
inline const CheckInfo recovers_check{
    "recovers", CheckKind::liveness, Listed::with_inspector,
    "After the heal, every partition gets a leader and its full ISR, and every broker is unfenced."};

}  // namespace squall::scenarios
