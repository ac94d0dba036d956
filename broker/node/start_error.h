// Why a node could not start, or cannot continue.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "core/base/assert.h"

namespace squall::broker {

struct StartError {
  ExitCode code = ExitCode::internal_error;
  std::string message;                   // names the file, what is wrong with it, and what to do
  bool is_corrupt_metadata_log = false;  // or snapshot; a copy from the quorum would let the node start
};

[[nodiscard]] inline std::unexpected<StartError> cannot_start(ExitCode code, std::string message) {
  return std::unexpected(StartError{code, std::move(message)});
}

}  // namespace squall::broker
