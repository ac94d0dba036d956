// Why a node could not start, or cannot continue.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "base/assert.h"

namespace squall::broker {

struct StartError {
  ExitCode code = ExitCode::internal_error;
  std::string message;  // names the file, what is wrong with it, and what to do
};

[[nodiscard]] inline std::unexpected<StartError> cannot_start(ExitCode code, std::string message) {
  return std::unexpected(StartError{code, std::move(message)});
}

}  // namespace squall::broker
