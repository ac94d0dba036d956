#include "sim/features/applications/programs/application_images.h"

#include <fmt/format.h>

#include <filesystem>

#include "core/base/assert.h"
#include "sim/features/applications/images/image_cache.h"
#include "sim/features/applications/keys/image_mounts.h"
#include "sim/features/applications/programs/time_choice.h"

namespace squall::scenarios {
namespace {

// Docker's default.
constexpr std::string_view image_search_path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

const images::UnpackedImage& prepared_image(const Scenario& scenario, const ApplicationSpec& spec) {
  const auto image = images::unpack_image(path_in_scenario(scenario, spec.image));
  SQUALL_ASSERT(image.has_value(), "the images are prepared before a program starts");
  return **image;
}

std::expected<std::string, std::string> mount_source(const Scenario& scenario, const supervisor::Host& host,
                                                     const std::string& written) {
  if (written == mount_of_image) return "";
  std::string path = path_in_scenario(scenario, written);
  std::error_code error;
  if (path.starts_with(host.run_directory() + '/')) {
    std::filesystem::create_directories(host.outer_path(path), error);  // a file may be there
    return path;
  }
  std::string real = std::filesystem::canonical(path, error);
  if (!error) return real;
  return std::unexpected(fmt::format("cannot mount {}: {}; the path is relative to the scenario file", path, error.message()));
}

}  // namespace

std::optional<LanguageError> prepare_images(const Scenario& scenario, bool is_virtual_time) {
  for (const ApplicationSpec& spec : scenario.applications) {
    if (spec.image.empty()) continue;
    const auto fail = [&](std::string message) {
      return LanguageError{scenario.file, find_place(spec.places, "image", spec.place),
                           fmt::format("application \"{}\".image", spec.name), std::move(message)};
    };
    if (!is_virtual_time)
      return fail("an image runs only in virtual time; use --time virtual, or replace `image` by a local `command`");
    const auto unpacked = images::unpack_image(path_in_scenario(scenario, spec.image));
    if (!unpacked) return fail(unpacked.error());
    const images::SavedImage& image = (*unpacked)->image;
    if (spec.command.empty() && image.entrypoint.empty() && image.command.empty())
      return fail("the image has no Entrypoint and no Cmd; add a `command`");
  }
  return std::nullopt;
}

Variables image_variables(const Scenario& scenario, const ApplicationSpec& spec) {
  if (spec.image.empty()) return {};
  Variables variables = prepared_image(scenario, spec).image.env;
  variables.emplace("PATH", image_search_path);
  return variables;
}

std::expected<void, std::string> launch_in_image(const Scenario& scenario, const ApplicationSpec& spec,
                                                 const supervisor::Host& host,
                                                 const std::function<std::string(const std::string&)>& expand,
                                                 supervisor::Launch& launch) {
  const auto& [image, root] = prepared_image(scenario, spec);
  launch.root = root;
  if (launch.command.empty()) {
    launch.command = image.entrypoint;
    launch.command.insert(launch.command.end(), image.command.begin(), image.command.end());
  }
  if (launch.user.empty()) launch.user = image.user;
  const auto inside = [](const std::filesystem::path& path) { return ("/" / path / ".").lexically_normal().parent_path(); };
  launch.directory = inside(std::filesystem::path{image.working_directory} / expand(spec.directory));
  for (const auto& [target, source] : spec.mounts) {
    const auto real = mount_source(scenario, host, expand(source));
    if (!real) return std::unexpected(real.error());
    launch.mounts[inside(target)] = *real;
  }
  return {};
}

std::map<std::string, std::string> image_inputs(const Scenario& scenario) {
  std::map<std::string, std::string> ids;
  for (const ApplicationSpec& spec : scenario.applications) {
    if (!spec.image.empty()) ids[path_in_scenario(scenario, spec.image)] = prepared_image(scenario, spec).image.id;
  }
  return ids;
}

}  // namespace squall::scenarios
