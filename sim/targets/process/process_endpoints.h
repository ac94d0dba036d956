// The metrics endpoints of real servers.
#pragma once

#include <memory>

#include "sim/targets/process/process_target.h"
#include "sim/targets/scrape/scraper.h"

namespace squall::scenarios {

// Scrapes each server that has a `metrics_port` over HTTP, in fibers of `world`. All arguments must outlive the scraper.
[[nodiscard]] std::unique_ptr<Scraper> make_process_scraper(MetricsRecording& recording, runtime::World& world,
                                                            const ProcessTarget& target, const ClusterLayout& layout);

}  // namespace squall::scenarios
