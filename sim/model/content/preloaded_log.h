// The files of a partition with existing data, as a broker would have left them at a controlled shutdown.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "core/log/log_config.h"
#include "sim/model/content/preloaded_batches.h"
#include "sim/scenario/plan/plan.h"
#include "sim/world/extents.h"

namespace squall::scenarios {

struct PreloadedLog {
  struct File {
    std::string name;
    sim::Extents bytes;
    std::int64_t modified_ms = 0;
    bool is_remote = false;  // local retention deletes it after its upload
  };

  std::shared_ptr<const PreloadedBatches> batches;
  std::vector<File> files;
  Offset local_start{0};  // the first segment that is not `is_remote`
  Offset cleaned_end{0};  // the active segment, if the topic starts compacted
};

// The records have the mean size and the compression of the topic's producers, and the last has the timestamp `now_ms`.
[[nodiscard]] PreloadedLog make_preloaded_log(const Plan& plan, std::uint32_t topic, const log::LogConfig& config,
                                              std::int64_t fetch_bytes, std::int64_t now_ms);

}  // namespace squall::scenarios
