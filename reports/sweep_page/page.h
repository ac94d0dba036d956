// The results as one HTML page that needs nothing else: verdicts, what is covered, and the timeline of each run that did not
// hold.
#pragma once

#include <expected>
#include <string>

#include "reports/database/reader.h"

namespace squall::reports {

// `data` comes from page_data(). The error is of what is stored.
[[nodiscard]] std::expected<std::string, std::string> html_page(Database& results, Json data);

}  // namespace squall::reports
