// Finds the saved image of a compose service among the files of an import.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/features/applications/images/saved_image.h"
#include "tools/squall/import/imported.h"

namespace squall::imports {

struct ServiceImage {
  images::SavedImage saved;
  std::string selector;  // "#NAME" if its file has several images
};

class SavedImages {
 public:
  // Throws InputError.
  void add_file(const std::string& path);
  // `names` are those that the service's image may have, the best first. Throws InputError if the choice is not clear.
  [[nodiscard]] std::optional<ServiceImage> take(const std::vector<std::string>& names, const Yaml& service);
  void note_unused(const Yaml& document, Imported& result) const;

 private:
  std::vector<images::SavedImage> images_;
  std::set<std::string> used_names_;
};

}  // namespace squall::imports
