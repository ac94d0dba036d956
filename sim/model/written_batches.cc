#include "sim/model/written_batches.h"

#include <algorithm>

#include "core/log/files.h"
#include "core/protocol/record_batch.h"

namespace squall::scenarios {

void WrittenBatches::add(std::string_view path, ByteView bytes) {
  const std::string_view directory = path.substr(0, path.rfind('/'));
  const std::string_view name = directory.substr(directory.rfind('/') + 1);
  // A cleaner's output has a second suffix. Its batches may have other sizes and earlier timestamps.
  if (!path.substr(directory.size()).contains(log::log_suffix)) return;
  Log& written = logs_[std::string{name}];
  written.bytes += std::ssize(bytes);
  protocol::BatchCursor cursor{bytes};
  for (protocol::RecordBatchView batch; cursor.next(batch) && batch.validate();) {
    Batch& known = written.batches[{batch.base_offset().value(), batch.partition_leader_epoch().value()}];
    const std::int64_t size = std::ssize(batch.bytes());
    written.bytes -= std::min(known.bytes, size);  // copies count once
    known = {std::max(known.end, batch.next_offset().value()), std::max(known.bytes, size),
             std::min(known.max_timestamp_ms, batch.max_timestamp_ms())};
  }
}

std::int64_t WrittenBatches::highest_start(const std::string& name, std::int64_t from, const Retention& retention) const {
  const auto written = logs_.find(name);
  if (written == logs_.end()) return from;
  std::int64_t remaining = written->second.bytes;
  std::int64_t start = from;
  std::optional<std::int64_t> retained;  // the first batch at or after `start` that must stay
  for (const auto& [key, batch] : written->second.batches) {
    const std::int64_t base = key.first;
    // Deletion stops at a retained batch, unless a replica has another one at its offset, or a cleaner has removed it.
    if (retained && base > *retained && !retention.is_compacted) break;
    remaining -= batch.bytes;
    if ((retention.bytes && remaining >= *retention.bytes) ||
        (retention.expired_until_ms && batch.max_timestamp_ms <= *retention.expired_until_ms)) {
      start = std::max(start, batch.end);
      retained.reset();
    } else if (!retained && base >= start) {
      retained = base;
    }
  }
  return retained.value_or(start);
}

}  // namespace squall::scenarios
