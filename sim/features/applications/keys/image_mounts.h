// The values of an application's `mounts`.
#pragma once

#include <string_view>

namespace squall::scenarios {

// In place of a local path: the image's own directory, or else an empty one, as with a new volume of Docker.
inline constexpr std::string_view mount_of_image = "image:";

}  // namespace squall::scenarios
