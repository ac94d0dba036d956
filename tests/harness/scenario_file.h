// Loads a scenario from disk, with the properties file that it names.
#pragma once

#include <filesystem>
#include <fstream>
#include <sstream>

#include "sim/scenario/language/properties.h"

namespace squall::scenarios {

inline std::expected<Scenario, LanguageError> load_scenario_file(const std::filesystem::path& path) {
  const auto read = [&](const std::string& name) {
    std::stringstream text;
    text << std::ifstream{path.parent_path() / name}.rdbuf();
    return PropertiesFile{name, text.str()};
  };
  auto loaded = parse_with_properties(read(path.filename()).text, path, path.stem(), read);
  if (!loaded) return std::unexpected(loaded.error());
  return std::move(loaded->scenario);
}

}  // namespace squall::scenarios
