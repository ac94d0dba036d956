#include "tools/squall/host/output_paths.h"

#include <fmt/format.h>

#include "core/base/text.h"
#include "sim/serve/whole_file.h"

namespace squall::tools {

std::expected<void, std::string> check_output_paths(const std::vector<NamedPath>& inputs,
                                                    std::initializer_list<NamedPath> outputs) {
  for (const NamedPath& output : outputs) {
    for (const NamedPath& input : inputs) {
      if (!would_overwrite(output.path, input.path)) continue;
      return std::unexpected(fmt::format("{} names {} itself; name another file", output.name, input.name));
    }
    for (const NamedPath& other : outputs) {
      if (&other != &output && would_overwrite(output.path, other.path)) {
        return std::unexpected(fmt::format("{} and {} name the same file", output.name, other.name));
      }
    }
  }
  for (const NamedPath& output : outputs) {
    if (!output.path.empty() && !can_be_written(output.path)) {
      return std::unexpected(
          fmt::format("{} cannot be written; give {} a file in an existing, writable directory", output.path, output.name));
    }
  }
  return {};
}

std::vector<NamedPath> input_paths(const NamedPath& source, const scenarios::Scenario& scenario) {
  std::vector<NamedPath> inputs{
      source, {"the properties file", scenario.properties_file}, {"the profile", scenario.profile_file}};
  for (const std::string& file : scenario.client_files) inputs.push_back({"a client's properties file", file});
  return inputs;
}

std::string path_as_operand(const std::string& path) { return path.starts_with('-') ? "./" + path : path; }

std::string pasteable_command(std::string_view program, std::string_view subcommand, const std::string& path) {
  return fmt::format("{} {} {}", shell_quoted(program), subcommand, shell_quoted(path_as_operand(path)));
}

}  // namespace squall::tools
