// The control API of `squall serve`: injects and heals faults, and reports state and impact.
#pragma once

#include <cstdint>
#include <memory>

#include "sim/serve/extension.h"
#include "sim/serve/serve_address.h"

namespace squall::scenarios {

// The environment variable that holds the API's URL.
inline constexpr const char* control_url_variable = "SQUALL_CONTROL";

// The report of `application` becomes part of each reply to GET /impact. It must be valid after each `ImpactMeter::so_far`.
[[nodiscard]] std::unique_ptr<ServeExtension> make_control_extension(ServeExtension& application, const ServeAddress& address,
                                                                     std::uint16_t port);

}  // namespace squall::scenarios
