// The broker's `log.cleaner.*` settings, with Kafka's defaults. The settings of each topic are in LogConfig.
#pragma once

#include <cstdint>

#include "core/log/log_config.h"

namespace squall::log {

struct CleanerSettings {
  std::int64_t workers = 1;                          // log.cleaner.threads; 0 disables the cleaner
  std::int64_t backoff_ms = 15'000;                  // log.cleaner.backoff.ms
  std::int64_t dedupe_buffer_bytes = 128 << 20;      // log.cleaner.dedupe.buffer.size, shared by the workers
  std::int64_t load_factor_ppm = 900'000;            // log.cleaner.io.buffer.load.factor
  std::int64_t io_buffer_bytes = 512 << 10;          // log.cleaner.io.buffer.size, shared by the workers
  std::int64_t io_bytes_per_second_max = unlimited;  // log.cleaner.io.max.bytes.per.second: reads plus writes
};

}  // namespace squall::log
