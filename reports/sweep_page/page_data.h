// The impact, failures, bundles and shards that the HTML report shows.
#pragma once

#include <expected>
#include <string>

#include "reports/database/reader.h"

namespace squall::reports {

// Returns an object with `total`, `impact`, `groups`, `runs` and `sweeps`. The number of runs and the size of their bundles are
// limited, so that a browser can open the page.
[[nodiscard]] std::expected<Json, std::string> page_data(Database& results);

// The text that `squall report` prints after it has written `data` to `page_file`.
[[nodiscard]] std::string page_summary(JsonView data, const std::string& page_file);

}  // namespace squall::reports
