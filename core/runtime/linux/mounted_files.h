// `RemoteFiles` on Linux. Every system call, also `fstat` and `close`, runs on an `sq-store` thread with its own copy of the
// data. The files bypass the descriptor cache, in which a hung call would hold a slot that a log needs.
#pragma once

#include <memory>

#include "core/runtime/linux/core.h"
#include "core/runtime/remote_files.h"

namespace squall::runtime {

[[nodiscard]] std::unique_ptr<RemoteFiles> create_mounted_files(Core& core, Duration timeout);

}  // namespace squall::runtime
