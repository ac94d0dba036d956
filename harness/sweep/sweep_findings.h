// The impact, failure groups and replay commands of a finished sweep, shared by its text, JSON and JUnit output.
#pragma once

#include <filesystem>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "harness/sweep/sweep.h"
#include "harness/sweep/sweep_jobs.h"
#include "harness/sweep/sweep_results.h"
#include "reports/database/failure_groups.h"
#include "reports/database/reader.h"

namespace squall::tools {

class SweepFindings {
 public:
  // The runs of `results` must be sorted by scenario. Stores the bundle of each scenario's worst run, and writes a bundle file
  // for each run of a variant that did not pass.
  SweepFindings(SweepResults& results, const std::vector<SweepScenario>& scenarios, const SweepArguments& arguments);

  [[nodiscard]] const reports::Json& total() const { return total_; }
  [[nodiscard]] const reports::Json& by_scenario() const { return by_scenario_; }
  [[nodiscard]] const std::vector<reports::FailureGroup>& groups() const { return groups_; }
  [[nodiscard]] reports::Reader& reader() { return reader_; }
  // The values of --vary as an object; null if the run is not of a variant.
  [[nodiscard]] reports::Json variant_of(const reports::RunRow& run) const;
  // The shell line for `replay` or `shrink`.
  [[nodiscard]] std::string command(std::string_view subcommand, const reports::RunRow& run) const;
  // Empty unless the database could not be read or a bundle file could not be written.
  [[nodiscard]] const std::string& error() const { return error_.empty() ? reader_.error() : error_; }

 private:
  [[nodiscard]] reports::Json summarize(std::span<const reports::RunRow> runs);
  [[nodiscard]] std::string bundle_of(const scenarios::Scenario& scenario, const reports::RunRow& run);
  void write_bundle_file(const scenarios::Scenario& scenario, const reports::RunRow& run);

  reports::Reader reader_;
  std::string program_;
  std::filesystem::path bundle_folder_;
  std::map<std::string, std::string> bundle_files_;  // by run id
  reports::Json total_;
  reports::Json by_scenario_ = reports::Json::array();
  std::vector<reports::FailureGroup> groups_;
  std::string error_;
};

}  // namespace squall::tools
