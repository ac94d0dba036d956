// Checks a command's output files before it starts work, and names files in the commands that it prints.
#pragma once

#include <expected>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/scenario.h"

namespace squall::tools {

struct NamedPath {
  std::string_view name;  // for messages: "--page", "the scenario"
  std::string path;       // empty: not given
};

// Fails if an output cannot be written, or would overwrite an input or another output. Changes no file.
[[nodiscard]] std::expected<void, std::string> check_output_paths(const std::vector<NamedPath>& inputs,
                                                                  std::initializer_list<NamedPath> outputs);

// `source`, and the files that the scenario has embedded.
[[nodiscard]] std::vector<NamedPath> input_paths(const NamedPath& source, const scenarios::Scenario& scenario);

// Prefixes "./" to a path, or to an id that starts with one, if it would be parsed as an option. The result is not quoted.
[[nodiscard]] std::string path_as_operand(const std::string& path);

// Returns a shell command to paste: `program subcommand path`.
[[nodiscard]] std::string pasteable_command(std::string_view program, std::string_view subcommand, const std::string& path);

}  // namespace squall::tools
