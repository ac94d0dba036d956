// The user that a program seems to be. It really is Squall's user; if that is root, it has only the capabilities for files.
#pragma once

#include <sys/types.h>

#include <expected>
#include <optional>
#include <string>

#include "sim/programs/virtual/isolation/private_files.h"

namespace squall::supervisor {

struct ShownUser {
  uid_t id = 0;
  gid_t group = 0;
  bool may_change = false;  // root in an image
};

// The files and processes of Squall's user seem to belong to `user`.
void show_owner(const std::optional<ShownUser>& user, uid_t& owner, gid_t& group);

struct ImageUser {
  ShownUser shown;
  std::string home = "/";
};

// `name` is USER or USER:GROUP, each a number or a name of the image in `layer`. An empty one is root.
[[nodiscard]] std::expected<ImageUser, std::string> find_image_user(PrivateFiles& files, std::size_t layer,
                                                                    const std::string& name);

}  // namespace squall::supervisor
