// `[cluster] properties`: broker settings from the user's server.properties.
//
// Loading replaces the file name by an inline table of the settings, on the same line. The scenario's text is then
// self-contained, and its line numbers are unchanged.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

class Section;

struct PropertiesFile {
  std::string path;  // for messages
  std::string text;
};
// Reads the file that a scenario names.
using PropertiesReader = std::function<std::expected<PropertiesFile, std::string>(const std::string& name)>;

// The imported settings are part of the scenario's digest. A scenario that names Kafka as a program always imports `for_kafka`.
enum class ImportedSettings : std::uint8_t { modelled, for_kafka };

struct LoadedScenario {
  Scenario scenario;
  std::string note;  // one line per file that names the settings left out; empty if there are none
};

// Like `parse_scenario`, but first embeds the properties files of the cluster and the workloads.
[[nodiscard]] std::expected<LoadedScenario, LanguageError> parse_with_properties(
    std::string_view text, const std::string& file, const std::string& name, const PropertiesReader& read,
    Clients clients = Clients::simulated, ImportedSettings imported = ImportedSettings::modelled);

// Adds the embedded settings of `[cluster]` to `into.config`, except those that the scenario sets itself.
void merge_properties(Section& cluster, ClusterSpec& into);

}  // namespace squall::scenarios
