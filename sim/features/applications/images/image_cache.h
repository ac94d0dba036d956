// Unpacks each saved image once, into a cache that all runs of the user share.
//
// An image's files are in $XDG_CACHE_HOME/squall/images/v1-DIGEST, where DIGEST is the SHA-256 of the digests of its layers.
// Invariant: a directory with such a name is complete, its layers matched their digests, and it never changes.
#pragma once

#include <expected>
#include <string>

#include "sim/features/applications/images/saved_image.h"

namespace squall::images {

struct UnpackedImage {
  SavedImage image;
  std::string root;  // canonical
};

// `reference` is as for `find_saved_image`. It waits if another process is unpacking the same image.
// A process reads each reference once, and the result lives as long as the process. It is not for several threads.
[[nodiscard]] std::expected<const UnpackedImage*, std::string> unpack_image(const std::string& reference);

}  // namespace squall::images
