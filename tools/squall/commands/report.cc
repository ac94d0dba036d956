#include <fmt/format.h>

#include <fstream>

#include "core/base/text.h"
#include "reports/database/database.h"
#include "reports/sweep_page/page.h"
#include "reports/sweep_page/page_data.h"
#include "sim/serve/whole_file.h"
#include "tools/squall/commands/commands.h"

namespace squall::tools {

int report_command(const std::vector<std::string>& databases, const std::string& page) {
  const auto reject = [](const std::string& why) { return complain(printable(why), false, exit_usage); };
  auto results = reports::Database::open({}, {});
  if (!results) return reject(results.error());
  for (const std::string& path : databases) {
    if (!std::ifstream{path}) return reject(path + ": no such database");
    if (would_overwrite(page, path) || is_same_file(path + "-wal", page)) {
      return reject(page + " is one of the input databases; name another file with --out");
    }
    if (auto merged = results->merge(path); !merged) return reject(merged.error());
  }
  const auto data = reports::page_data(*results);
  if (!data) return reject(data.error());
  const auto text = reports::html_page(*results, *data);
  if (!text) return reject(text.error());
  if (!write_whole(page, *text)) return reject(page + " cannot be written");
  fmt::print("{}", reports::page_summary(*data, page));
  return exit_held;
}

}  // namespace squall::tools
