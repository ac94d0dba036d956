// Applications that run from a saved image.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "sim/programs/host.h"
#include "sim/scenario/language/error.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// Unpacks the images that are not in the cache yet, and checks the keys that depend on them. Call it before the others.
[[nodiscard]] std::optional<LanguageError> prepare_images(const Scenario& scenario, bool is_virtual_time);
// Empty without an image.
[[nodiscard]] Variables image_variables(const Scenario& scenario, const ApplicationSpec& spec);
// Completes a launch that has its variables and its own command, if any. `expand` replaces the variables in a path.
[[nodiscard]] std::expected<void, std::string> launch_in_image(const Scenario& scenario, const ApplicationSpec& spec,
                                                               const supervisor::Host& host,
                                                               const std::function<std::string(const std::string&)>& expand,
                                                               supervisor::Launch& launch);
// For `Host::inputs`, which has no files of an image: the id of each image, by its path.
[[nodiscard]] std::map<std::string, std::string> image_inputs(const Scenario& scenario);

}  // namespace squall::scenarios
