// Moves a log's start offset for a reason that can lapse, such as a topic setting or a leadership.
#pragma once

#include <expected>
#include <functional>

#include "core/log/log.h"

namespace squall::log {

// Like `Log::advance_log_start`, but stops without an error once `is_due` returns false. The move waits for other writers and
// for the disk, so it calls `is_due` again before each step that drops records. `is_due` must not wait.
std::expected<void, LogError> advance_log_start_if(Log& self, Offset offset, const std::function<bool()>& is_due);

// Moves the log start to the log end, and durably forgets the open transactions, which have no record left. The producers keep
// their epochs and sequences. Nobody else may append. May wait.
std::expected<void, LogError> forget_deleted_transactions(Log& self);

}  // namespace squall::log
