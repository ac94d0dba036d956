// Where scenario files are: a path, or the name of a shipped one (`broker/gc_pause`), which is looked for in the `scenarios`
// folders beside the working directory and above this program.
#pragma once

#include <expected>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/scenario.h"

namespace squall::tools {

struct FoundScenario {
  std::filesystem::path path;
  std::string name;  // what ids call it: below `scenarios` the path from there without its suffix, else the path as given
};

[[nodiscard]] std::expected<FoundScenario, std::string> find_scenario(const std::string& asked);
// Reads and parses it. The error is one line.
[[nodiscard]] std::expected<scenarios::Scenario, std::string> load_scenario(
    const std::string& asked, scenarios::Clients clients = scenarios::Clients::simulated);
// Likewise, with `appended` after its text. `target`, a value of --target, selects the settings of its properties file.
[[nodiscard]] std::expected<scenarios::Scenario, std::string> load_scenario_for(std::string_view target,
                                                                                const std::string& asked,
                                                                                std::string_view appended = {});
// The one that the id of a run names, such as broker/gc_pause@17#1a2b3c4d; an error also if it has changed since.
[[nodiscard]] std::expected<scenarios::Scenario, std::string> load_replayed(const std::string& id);
// The shipped ones, by name.
[[nodiscard]] std::vector<FoundScenario> shipped_scenarios();

// Reads a regular file, and stops soon after `limit` bytes. The error is the reason alone.
[[nodiscard]] std::expected<std::string, std::string> read_input_file(const std::string& path, std::size_t limit);

}  // namespace squall::tools
