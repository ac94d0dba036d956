// The part of `squall serve` that reports findings and impact from the traffic of outside clients.
#pragma once

#include <memory>

#include "sim/serve/extension.h"

namespace squall::scenarios {

[[nodiscard]] std::unique_ptr<ServeExtension> make_application_extension();

}  // namespace squall::scenarios
