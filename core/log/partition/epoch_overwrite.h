// Updates `leader-epoch-checkpoint` in place, which needs no new file, no rename and no directory sync.
#pragma once

#include "core/runtime/io.h"

namespace squall::log {

struct LogState;

// Writes the log's epochs over the file, and syncs it. Returns false without writing if the size or more than one byte would
// change. So a torn or short write leaves either the old text or the new one. May wait.
[[nodiscard]] runtime::Result<bool> overwrite_epochs(const LogState& log);

}  // namespace squall::log
