// The HTML report of one run: a single file that works offline.
#pragma once

#include <string>
#include <string_view>

namespace squall::reports {

// `run_json` is the output of `squall run --json`. `bundle` is the run's replay bundle, which the page offers for download.
[[nodiscard]] std::string run_page(std::string_view run_json, std::string_view bundle);

}  // namespace squall::reports
