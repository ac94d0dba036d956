// `squall doctor --command-config`.
#pragma once

#include <expected>
#include <string>

#include "doctor/sources/observe.h"

namespace squall::tools {

// Returns `options` with the client properties of the file at `path`.
[[nodiscard]] std::expected<doctor::SourceOptions, std::string> with_command_config(doctor::SourceOptions options,
                                                                                    const std::string& path);

}  // namespace squall::tools
