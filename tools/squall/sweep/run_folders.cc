#include "tools/squall/sweep/run_folders.h"

#include <algorithm>

#include "reports/database/failure_groups.h"
#include "reports/database/reader.h"
#include "sim/serve/whole_file.h"
#include "tools/squall/host/bundle.h"

namespace squall::tools {

std::filesystem::path sweep_output_folder(const SweepArguments& arguments) {
  if (!arguments.out.empty()) return arguments.out;
  return std::filesystem::path{arguments.results}.parent_path() / "squall-bundles";
}

RunFolder::RunFolder(const SweepArguments& arguments, const reports::RunKey& run)
    : id_{run.id}, path_{(sweep_output_folder(arguments) / reports::bundle_file_name(run)).replace_extension()} {}

std::expected<void, std::string> RunFolder::write(const std::string& name, const std::string& text) const {
  std::error_code ignored;
  std::filesystem::create_directories(path_, ignored);
  if (write_whole(path_of(name), text)) return {};
  return std::unexpected(path_of(name) + " cannot be written; use --out with a writable folder");
}

std::expected<void, std::string> RunFolder::keep_if_failed(const scenarios::Scenario& scenario,
                                                           const std::string& report) const {
  const Json parsed = Json::parse(report, {.replace_invalid_utf8 = true}).value_or(Json{});
  const std::string verdict = reports::text_of(parsed, "verdict");
  const bool has_anomaly = parsed["interim_anomalies"].exists();
  if (verdict == "held" || (verdict == "did-nothing" && !has_anomaly)) {
    std::error_code ignored;
    std::filesystem::remove_all(servers(), ignored);
    std::filesystem::remove(path_, ignored);  // only if it is empty
    return {};
  }
  if (auto written = write("report.json", report); !written) return written;
  return write("bundle.json", bundle_text(scenario, id_, reports::text_of(parsed, "trace"), nullptr, parsed));
}

}  // namespace squall::tools
