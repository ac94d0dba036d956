#include "tools/squall/import/compose_images.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::imports {

void SavedImages::add_file(const std::string& path) {
  const auto found = images::read_saved_images(path);
  if (!found) throw InputError{found.error()};
  images_.insert(images_.end(), found->begin(), found->end());
}

std::optional<ServiceImage> SavedImages::take(const std::vector<std::string>& names, const Yaml& service) {
  for (const std::string& written : names) {
    const std::string name = images::normal_image_name(written);
    const images::SavedImage* found = nullptr;
    const images::SavedImage* foreign = nullptr;
    for (const images::SavedImage& one : images_) {
      if (std::ranges::count(one.names, name) == 0) continue;
      if (one.platform != images::image_platform) {
        foreign = &one;
      } else if (found == nullptr) {
        found = &one;
      } else if (found->file != one.file && found->id != one.id) {
        service.fail(fmt::format("{} and {} have different images named {}; import only one", found->file, one.file, name));
      }
    }
    if (found == nullptr && foreign != nullptr)
      service.fail(fmt::format("its image in {} is for {}; build or pull it with --platform {}, and save it again",
                               foreign->file, foreign->platform, images::image_platform));
    if (found == nullptr) continue;
    used_names_.insert(found->names.begin(), found->names.end());
    const bool has_others = std::ranges::any_of(images_, [found](const images::SavedImage& one) {
      return one.file == found->file && one.platform == found->platform && one.names != found->names;
    });
    return ServiceImage{*found, has_others ? '#' + name : ""};
  }
  return std::nullopt;
}

void SavedImages::note_unused(const Yaml& document, Imported& result) const {
  for (const images::SavedImage& one : images_) {
    if (std::ranges::none_of(one.names, [this](const std::string& name) { return used_names_.contains(name); }))
      result.note(NoteKind::ignored, document,
                  fmt::format("the image {} in {}, which no application has as its `image`", one.names.front(), one.file));
  }
}

}  // namespace squall::imports
