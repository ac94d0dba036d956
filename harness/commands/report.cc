#include <fmt/format.h>

#include <fstream>

#include "base/text.h"
#include "harness/commands/commands.h"
#include "harness/host/whole_file.h"
#include "reports/database/database.h"
#include "reports/sweep/impact_text.h"
#include "reports/sweep/shards.h"
#include "reports/sweep_page/page.h"
#include "reports/sweep_page/page_data.h"

namespace squall::tools {

int report_command(const std::vector<std::string>& databases, const std::string& page) {
  const auto reject = [](const std::string& why) { return complain(printable(why), false, exit_usage); };
  auto results = reports::Database::open({}, {});
  if (!results) return reject(results.error());
  for (const std::string& path : databases) {
    if (!std::ifstream{path}) return reject(path + ": there is no such database");
    if (would_overwrite(page, path) || is_same_file(path + "-wal", page)) {
      return reject(page + " is a database that the page is made of; name another file with --out");
    }
    if (auto merged = results->merge(path); !merged) return reject(merged.error());
  }
  const auto data = reports::page_data(*results);
  if (!data) return reject(data.error());
  const auto text = reports::html_page(*results, *data);
  if (!text) return reject(text.error());
  if (!write_whole(page, *text)) return reject(page + " cannot be written");
  const reports::Json& total = data->at("total");
  fmt::print("{}{}", reports::impact_lines(total), reports::impact_table(data->at("impact")));
  bool incomplete = false;
  for (const reports::SweepStatus& sweep : reports::sweep_statuses(results->shards())) {
    fmt::print("sweep of {}\n", sweep.summary);
    for (const std::string& problem : sweep.problems) fmt::print("  {}\n", problem);
    incomplete = incomplete || !sweep.problems.empty();
  }
  fmt::print("wrote {}: {}, {} failed, {} inconclusive{}{}\n", printable(page),
             reports::counted(reports::integer_of(total, "runs"), "run"), reports::integer_of(total, "runs_failed"),
             reports::integer_of(total, "runs_inconclusive"), reports::loss_clause(total),
             incomplete ? "; results are incomplete" : "");
  return exit_held;
}

}  // namespace squall::tools
