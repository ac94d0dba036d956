// The options of `squall import`.
#pragma once

#include <CLI/CLI.hpp>

#include "tools/squall/import/import.h"

namespace squall::tools {

inline const CLI::App* add_import_command(CLI::App& app, ImportArguments& arguments, const CLI::Validator& output_path) {
  CLI::App* command = app.add_subcommand("import", "write scenarios from Strimzi manifests or from a compose file");
  command->add_option("file", arguments.files, "YAML files or directories of them, and the saved images of a compose file")
      ->required();
  command->add_option("-o,--out", arguments.out, "the directory for the scenarios")
      ->check(output_path.description("DIRECTORY"))
      ->capture_default_str();
  command->add_flag("--json", arguments.json, "print JSON on standard output");
  command->footer("Exit codes: 0 the scenarios can run; 1 they are written, but need an edit first; 2 bad usage or input.");
  return command;
}

}  // namespace squall::tools
