// The optional capability of a target to put a topic's existing data on its brokers' disks. No method takes virtual time.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/log/log_config.h"
#include "sim/model/node_index.h"
#include "sim/model/preloaded_records.h"

namespace squall::scenarios {

struct PreloadLayout {
  PreloadedRecords records;
  Offset local_start{0};  // local retention deletes the segments below it once they are uploaded
};

class DiskLoader {
 public:
  virtual ~DiskLoader() = default;

  // Generates the files for the plan's topic with this index. A batch is smaller than `fetch_bytes`, or has one record.
  [[nodiscard]] virtual PreloadLayout prepare(std::uint32_t topic, const log::LogConfig& config, std::int64_t fetch_bytes) = 0;
  // Stores them durably in the empty log at `path`. The broker has shut down cleanly.
  virtual void install(std::uint32_t topic, const Uuid& topic_id, NodeIndex node, const std::string& path) = 0;
  // Call for each log directory after the last `install`. Returns the number of bytes by which its disk is too small.
  [[nodiscard]] virtual std::uint64_t finish(NodeIndex node, const std::string& directory) = 0;
  // The result of `prepare`; no batches if the topic is not preloaded.
  [[nodiscard]] virtual PreloadedRecords records_of(std::string_view topic) const = 0;
  // The unchanged preloaded batches in the log's files that end above `from`, as ascending ranges with gaps between them.
  // It reads no batch that the disk stores as a reference to the original.
  [[nodiscard]] virtual std::vector<PreloadedRange> intact_ranges(std::uint32_t topic, NodeIndex node, const std::string& path,
                                                                  Offset from) = 0;
};

}  // namespace squall::scenarios
