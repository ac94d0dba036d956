// The files that make up a saved image: the members of a tar archive, or the files of a directory.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "core/base/json.h"
#include "sim/features/applications/images/archive_stream.h"

namespace squall::images {

// All methods throw ImageError.
class ImageMembers {
 public:
  explicit ImageMembers(std::string path);

  [[nodiscard]] bool has(const std::string& name) const;
  [[nodiscard]] Json json(const std::string& name) const;
  // Calls `use` with the member's decompressed content.
  void decompress(const std::string& name, const std::function<void(const ByteSource&)>& use) const;

 private:
  struct Member {
    std::string link{};
    std::string text{};  // only if it may be JSON
  };

  void list_archive();
  // The older format of `docker save` has a link for a layer that occurs twice.
  [[nodiscard]] std::string target_of(const std::string& name) const;

  std::string path_;
  bool is_directory_ = false;
  std::map<std::string, Member> members_;
};

}  // namespace squall::images
