// The credentials that `squall doctor` takes from its environment: bearer tokens, and AWS keys from the S3 store's chain.
#pragma once

#include <expected>
#include <map>
#include <string>

#include "tools/doctor/sources/observe.h"

namespace squall::tools {

[[nodiscard]] std::map<std::string, std::string, std::less<>> doctor_environment();

// Contacts nothing.
[[nodiscard]] std::expected<void, std::string> add_environment_credentials(doctor::SourceOptions& options);

}  // namespace squall::tools
