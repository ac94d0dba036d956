#include "harness/sweep/sweep_findings.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <utility>

#include "harness/host/bundle.h"
#include "harness/host/whole_file.h"
#include "reports/sweep/impact_summary.h"

namespace squall::tools {

FindingsCollector::FindingsCollector(SweepResults& results, const std::vector<SweepScenario>& scenarios,
                                     const SweepArguments& arguments)
    : reader_{results.database()},
      bundle_folder_{std::filesystem::path{arguments.results}.parent_path() / "squall-bundles"},
      findings_{summarize(results.runs()), Json::array(), reports::group_failures(results.runs()), arguments.command, {}} {
  std::map<std::int64_t, std::string> worst_bundles;
  for (const SweepScenario& one : scenarios) {
    const auto own = std::ranges::equal_range(results.runs(), one.scenario.name, {},
                                              [](const reports::RunRow& run) { return run.key.scenario; });
    Json summary = Json::object({{"scenario", one.scenario.name}});
    if (one.variant) summary.add({{"base", one.variant->base}, {"variant", Json::parse(one.variant->settings).value()}});
    const Json impact = summarize({own.begin(), own.end()});
    for (const auto& [key, value] : impact.members()) summary.add(key, value);
    const std::int64_t worst = reports::integer_of(summary["worst_run"], "run");
    for (const reports::RunRow& run : own) {
      if (worst != 0 && run.number == worst) worst_bundles[worst] = bundle_of(one.scenario, run);
      if (one.variant && !run.held()) write_bundle_file(one.scenario, run);
    }
    findings_.by_scenario.push_back(std::move(summary));
  }
  // Stored last, so that other sweeps do not wait for the write lock during the queries above.
  for (const auto& [run, bundle] : worst_bundles) results.add_bundle(run, bundle);
  results.commit();
}

Json FindingsCollector::summarize(std::span<const reports::RunRow> runs) {
  std::vector<std::int64_t> numbers;
  for (const reports::RunRow& run : runs) numbers.push_back(run.number);
  return reports::impact_summary(reader_, numbers);
}

std::string FindingsCollector::bundle_of(const scenarios::Scenario& scenario, const reports::RunRow& run) {
  const Json row = reader_.row("SELECT trace FROM run WHERE run = ?1", std::to_string(run.number));
  return bundle_text(scenario, run.key.id, reports::text_of(row, "trace"));
}

void FindingsCollector::write_bundle_file(const scenarios::Scenario& scenario, const reports::RunRow& run) {
  if (!error_.empty()) return;
  const std::string name = reports::bundle_file_name(run.key);
  const std::string text = bundle_of(scenario, run);
  std::error_code ignored;
  std::filesystem::create_directory(bundle_folder_, ignored);
  if (!write_whole(bundle_folder_ / name, text)) {
    // A sweep may run in a read-only directory.
    std::string temporary = std::filesystem::temp_directory_path(ignored) / "squall-bundles-XXXXXX";
    if (::mkdtemp(temporary.data()) == nullptr || !write_whole(temporary + "/" + name, text)) {
      error_ = bundle_folder_.string() + ": replay bundles cannot be written; use --results with a writable folder";
      return;
    }
    bundle_folder_ = temporary;
  }
  findings_.bundle_files[run.key.id] = bundle_folder_ / name;
}

}  // namespace squall::tools
