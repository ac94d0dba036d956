// Collects the impact and failure groups of a sweep, and saves the replay bundles that its report refers to.
#pragma once

#include <filesystem>
#include <optional>
#include <span>
#include <string>

#include "reports/database/reader.h"
#include "reports/sweep/sweep_report.h"
#include "tools/squall/sweep/sweep.h"
#include "tools/squall/sweep/sweep_loop.h"
#include "tools/squall/sweep/sweep_results.h"

namespace squall::tools {

class FindingsCollector {
 public:
  FindingsCollector(SweepResults& results, const SweepSettings& settings, const SweepArguments& arguments);

  // Writes the files of a run that did not pass, unless its id alone repeats it. Returns the path of one, or nothing.
  std::string write_failure(const SweepScenario& one, const reports::RunRow& run);
  // Call it at the end, with the runs sorted by scenario. Writes all failures, and stores the bundle of each scenario's worst
  // run.
  void collect();

  [[nodiscard]] const reports::SweepFindings& findings() const { return findings_; }
  [[nodiscard]] reports::Reader& reader() { return reader_; }
  // Empty unless the database could not be read or a bundle file could not be written.
  [[nodiscard]] const std::string& error() const { return error_.empty() ? reader_.error() : error_; }

 private:
  [[nodiscard]] Json summarize(std::span<const reports::RunRow> runs);
  [[nodiscard]] std::string bundle_of(const scenarios::Scenario& scenario, const reports::RunRow& run);
  void write_bundle_file(const reports::RunRow& run, const std::string& bundle);
  void write_scenario_file(const reports::RunRow& run, const std::string& text);
  void write_generated_failure(const reports::RunRow& run);
  // Returns the file's path, or nothing after an error.
  std::optional<std::string> write_file(const std::string& name, const std::string& text);

  SweepResults& results_;
  const SweepSettings& settings_;
  const SweepArguments& arguments_;
  reports::Reader reader_;
  std::filesystem::path bundle_folder_;
  reports::SweepFindings findings_;
  std::string error_;
};

}  // namespace squall::tools
