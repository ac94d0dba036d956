// The server programs that a scenario names, and their launchers.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "sim/targets/launch/launcher.h"

namespace squall::scenarios {

// A program of the scenario with its variables expanded and its path absolute.
[[nodiscard]] std::expected<std::string, std::string> resolve_program(const Scenario& scenario, const std::string& program);

class ProgramSet {
 public:
  struct Entry {
    std::string program;  // as in `ProgramChoice`
    std::shared_ptr<const Launcher> launcher;
  };

  // Checks each installation, including those of steps, the releases, and that each server has a program.
  [[nodiscard]] static std::expected<ProgramSet, LanguageError> find(const Scenario& scenario);

  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  [[nodiscard]] const Launcher& launcher_of(const std::string& program) const;
  // The launcher of a server's first start.
  [[nodiscard]] const Launcher& first_launcher_of(const NodeLayout& node) const;
  [[nodiscard]] bool has_apache_kafka() const;
  // The release that the cluster is formatted with; empty if each program's default will do.
  [[nodiscard]] const std::string& release_version() const { return release_version_; }

 private:
  [[nodiscard]] std::optional<LanguageError> add(const Scenario& scenario, const std::string& program, Place place,
                                                 std::string key);
  [[nodiscard]] const ProgramChoice* find_choice(std::string_view name, std::string_view role) const;
  [[nodiscard]] std::optional<LanguageError> find_server_without_program(const Scenario& scenario) const;
  [[nodiscard]] std::optional<LanguageError> choose_release(const Scenario& scenario);

  std::string release_version_;
  std::vector<ProgramChoice> choices_;
  std::vector<Entry> entries_;  // Invariant: their programs differ.
};

}  // namespace squall::scenarios
