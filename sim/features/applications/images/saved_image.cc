#include "sim/features/applications/images/saved_image.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <utility>

#include "sim/features/applications/images/image_members.h"

namespace squall::images {
namespace {

constexpr std::size_t image_layers_max = 256;
constexpr std::size_t image_manifests_max = 1'000;
constexpr int image_index_depth_max = 4;

std::string text_in(JsonView value) { return std::string{value.string().value_or("")}; }

std::vector<std::string> texts_in(JsonView list) {
  std::vector<std::string> texts;
  for (const JsonView one : list.elements()) texts.push_back(text_in(one));
  return texts;
}

std::string digits_of_digest(const std::string& digest) {
  constexpr std::string_view prefix = "sha256:";
  constexpr std::size_t digits = 64;
  if (!digest.starts_with(prefix) || digest.size() != prefix.size() + digits ||
      digest.find_first_not_of("0123456789abcdef", prefix.size()) != std::string::npos)
    throw ImageError{"it has a digest that is not a SHA-256; save the image again"};
  return digest.substr(prefix.size());
}

std::string blob_of(JsonView descriptor) { return "blobs/sha256/" + digits_of_digest(text_in(descriptor["digest"])); }

std::string platform_in(JsonView object) { return text_in(object["os"]) + '/' + text_in(object["architecture"]); }

class ManifestReader {
 public:
  explicit ManifestReader(const std::string& path) : path_{path}, members_{path} {}

  std::vector<SavedImage> read() {
    // Docker 25 and later write both files.
    if (members_.has("index.json")) read_index(members_.json("index.json"), {}, 0);
    if (images_.empty() && members_.has("manifest.json")) {
      const Json manifest = members_.json("manifest.json");
      for (const JsonView one : manifest.elements())
        read_image(text_in(one["Config"]), texts_in(one["Layers"]), texts_in(one["RepoTags"]));
    }
    if (images_.empty())
      throw ImageError{"it has no image in a manifest.json or an index.json; use `docker save`, and not `docker export`"};
    return std::move(images_);
  }

 private:
  // "api" for "images/api.tar.gz".
  [[nodiscard]] std::string file_stem() const {
    std::error_code ignored;
    std::string name = (std::filesystem::absolute(path_, ignored) / ".").lexically_normal().parent_path().filename();
    for (const std::string_view ending : {".gz", ".zst", ".tgz", ".tar", ".oci"}) {
      if (name.ends_with(ending)) name.resize(name.size() - ending.size());
    }
    return name;
  }

  [[nodiscard]] std::vector<std::string> names_in(JsonView annotations) const {
    if (const std::string full = text_in(annotations["io.containerd.image.name"]); !full.empty()) return {full};
    const std::string name = text_in(annotations["org.opencontainers.image.ref.name"]);
    if (name.empty()) return {};
    if (name.find_first_of(":/") != std::string::npos) return {name};
    // A single word may be a tag or a repository.
    if (name == "latest") return {file_stem()};
    return {file_stem() + ':' + name, name};
  }

  // NOLINTNEXTLINE(misc-no-recursion): the depth is limited
  void read_index(JsonView index, const std::vector<std::string>& outer_names, int depth) {
    for (const JsonView entry : index["manifests"].elements()) {
      if (++manifests_ > image_manifests_max || depth > image_index_depth_max)
        throw ImageError{"it has more than 1,000 manifests, or nests them too deeply; save fewer images in one file"};
      const std::vector<std::string> names = outer_names.empty() ? names_in(entry["annotations"]) : outer_names;
      const std::string platform = entry["platform"].exists() ? platform_in(entry["platform"]) : "";
      if (platform == "unknown/unknown") continue;  // an attestation
      if (!platform.empty() && platform != image_platform) {
        add({.file = path_, .platform = platform}, names);
        continue;
      }
      // An index lists all platforms, also if only one was saved.
      if (depth > 0 && !members_.has(blob_of(entry))) continue;
      const Json manifest = members_.json(blob_of(entry));
      if (manifest["manifests"].exists()) {
        read_index(manifest, names, depth + 1);
        continue;
      }
      std::vector<std::string> layers;
      for (const JsonView layer : manifest["layers"].elements()) layers.push_back(blob_of(layer));
      read_image(blob_of(manifest["config"]), layers, names);
      if (depth > 0 && !platform.empty()) return;  // the later variants need newer processors
    }
  }

  void read_image(const std::string& configuration, const std::vector<std::string>& layers,
                  const std::vector<std::string>& names) {
    const Json all = members_.json(configuration);
    if (!all["rootfs"].exists()) return;  // a signature or another artifact
    const JsonView config = all["config"];
    StreamDigest id;
    id.add(all.dump());
    SavedImage image{.file = path_,
                     .platform = platform_in(all),
                     .id = id.finish(),
                     .entrypoint = texts_in(config["Entrypoint"]),
                     .command = texts_in(config["Cmd"]),
                     .working_directory = text_in(config["WorkingDir"]),
                     .user = text_in(config["User"]),
                     .stop_signal = text_in(config["StopSignal"]),
                     .health_test = texts_in(config["Healthcheck"]["Test"])};
    for (const std::string& assignment : texts_in(config["Env"])) {
      if (const std::size_t equals = assignment.find('='); equals != std::string::npos)
        image.env[assignment.substr(0, equals)] = assignment.substr(equals + 1);
    }
    const std::vector<std::string> digests = texts_in(all["rootfs"]["diff_ids"]);
    if (digests.size() != layers.size())
      throw ImageError{"its manifest and its configuration have different layers; save the image again"};
    if (layers.size() > image_layers_max) throw ImageError{"it has more than 256 layers; build the image with fewer"};
    for (std::size_t at = 0; at < layers.size(); ++at) image.layers.push_back({layers[at], digits_of_digest(digests[at])});
    add(std::move(image), names);
  }

  void add(SavedImage image, const std::vector<std::string>& names) {
    auto known = image.id.empty() ? images_.end() : std::ranges::find(images_, image.id, &SavedImage::id);
    if (known == images_.end()) known = images_.insert(known, std::move(image));
    for (const std::string& name : names.empty() ? std::vector{file_stem()} : names)
      known->names.push_back(normal_image_name(name));
  }

  std::string path_;
  ImageMembers members_;
  std::vector<SavedImage> images_;
  std::size_t manifests_ = 0;
};

// A path may have a # of its own.
std::pair<std::string, std::string> path_and_image_name(const std::string& reference) {
  const std::size_t mark = reference.rfind('#');
  if (std::error_code ignored; mark == std::string::npos || std::filesystem::exists(reference, ignored)) return {reference, ""};
  return {reference.substr(0, mark), normal_image_name(reference.substr(mark + 1))};
}

}  // namespace

std::string normal_image_name(std::string_view name) {
  name = name.substr(0, name.find('@'));
  for (const std::string_view prefix : {"docker.io/", "index.docker.io/", "localhost/", "library/"}) {
    if (name.starts_with(prefix)) name.remove_prefix(prefix.size());
  }
  return std::string{name} + (name.substr(name.rfind('/') + 1).contains(':') ? "" : ":latest");
}

bool looks_like_saved_image(const std::string& path) {
  constexpr std::size_t tar_magic_at = 257;
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored))
    return std::filesystem::exists(path + "/oci-layout", ignored) ||
           (std::filesystem::exists(path + "/manifest.json", ignored) &&
            std::filesystem::exists(path + "/repositories", ignored));
  std::string head(2 * tar_magic_at, '\n');
  std::ifstream{path, std::ios::binary}.read(head.data(), std::ssize(head));
  return head.starts_with("\x1F\x8B") || head.starts_with("\x28\xB5\x2F\xFD") ||
         (head.substr(tar_magic_at).starts_with("ustar") && head.contains('\0'));
}

std::expected<std::vector<SavedImage>, std::string> read_saved_images(const std::string& path) {
  try {
    return ManifestReader{path}.read();
  } catch (const ImageError& error) {
    return std::unexpected(fmt::format("{}: {}", path, error.what()));
  }
}

std::expected<SavedImage, std::string> find_saved_image(const std::string& reference) {
  const auto [path, name] = path_and_image_name(reference);
  auto all = read_saved_images(path);
  if (!all) return std::unexpected(std::move(all.error()));
  std::set<std::string> names;
  std::set<std::string> other_platforms;
  std::vector<SavedImage> found;
  for (SavedImage& image : *all) {
    names.insert(image.names.begin(), image.names.end());
    if (!name.empty() && std::ranges::count(image.names, name) == 0) continue;
    if (image.platform != image_platform) {
      other_platforms.insert(image.platform);
    } else if (found.empty() || found.front().names != image.names) {
      found.push_back(std::move(image));
    }
  }
  if (found.size() == 1 || (!found.empty() && !name.empty())) return std::move(found.front());
  if (found.empty() && !other_platforms.empty()) {
    return std::unexpected(fmt::format("{0}: the image is for {1}; build or pull it with --platform {2}, and save it again",
                                       path, fmt::join(other_platforms, ", "), image_platform));
  }
  return std::unexpected(fmt::format("{}: it has {}; write FILE#NAME with one of: {}", path,
                                     name.empty() ? "several images" : "no image " + name, fmt::join(names, ", ")));
}

}  // namespace squall::images
