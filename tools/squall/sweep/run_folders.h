// The files that a search on server programs writes for each run, as soon as the run has ended.
#pragma once

#include <expected>
#include <filesystem>
#include <string>

#include "reports/database/database.h"
#include "sim/scenario/language/scenario.h"
#include "tools/squall/sweep/sweep.h"

namespace squall::tools {

// From `--out`, or next to `--results`.
[[nodiscard]] std::filesystem::path sweep_output_folder(const SweepArguments& arguments);

class RunFolder {
 public:
  RunFolder(const SweepArguments& arguments, const reports::RunKey& run);

  [[nodiscard]] std::string path_of(const std::string& name) const { return path_ / name; }
  // For `--keep`.
  [[nodiscard]] std::string servers() const { return path_of("servers"); }
  [[nodiscard]] std::expected<void, std::string> write(const std::string& name, const std::string& text) const;
  // Writes the report and the bundle of a run that has failed, and otherwise removes the servers' files.
  [[nodiscard]] std::expected<void, std::string> keep_if_failed(const scenarios::Scenario& scenario,
                                                                const std::string& report) const;

 private:
  std::string id_;
  std::filesystem::path path_;
};

}  // namespace squall::tools
