// The checks of tiered storage.
#pragma once

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo tiered_copies_identical_check{
    "tiered_copies_identical", CheckKind::safety, Listed::if_used,
    "A recorded copy is complete in the store, and has exactly the committed batches."};
inline const CheckInfo tiered_deletes_safe_check{
    "tiered_deletes_safe", CheckKind::safety, Listed::if_used,
    "A retained record leaves one tier only while the other has it, and only by its retention."};
inline const CheckInfo tiered_uploads_progress_check{
    "tiered_uploads_progress", CheckKind::liveness, Listed::if_used,
    "After the heal, every closed segment below the last stable offset is uploaded."};
inline const CheckInfo tiered_no_leaks_check{"tiered_no_leaks", CheckKind::liveness, Listed::if_used,
                                             "After the heal, the store ends up with only the objects of retained segments."};

}  // namespace squall::scenarios
