// Reads a file of OpenMetrics or Prometheus text, plain or compressed with gzip.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "tools/doctor/sources/observe.h"
#include "tools/doctor/sources/raw_metrics.h"

namespace squall::doctor {

// Uses `metrics_file`, `end_ms` and `range` of the options.
// "-" is standard input. A malformed file is an error that names the line. A truncated file is read as far as it goes, and
// returns a blind spot. Samples without a timestamp get the file's modification time.
[[nodiscard]] std::expected<std::vector<BlindSpot>, std::string> read_metrics_file(const SourceOptions& options,
                                                                                   RawMetrics& into);

}  // namespace squall::doctor
