#include "sim/features/storage/nodes/retention_rules.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "core/log/files.h"
#include "core/protocol/record_batch.h"
#include "sim/features/storage/nodes/storage_waivers.h"

namespace squall::scenarios {
namespace {

std::int64_t segment_bytes_from(const StoredLog& files, Offset start) {
  std::uint64_t bytes = 0;
  for (const std::string& entry : entries_of(files.disk(), files.path())) {
    const auto name = log::parse_segment_file_name(entry);
    if (!name || name->suffix != ".log" || name->base < start) continue;
    bytes += files.disk().names().find(fmt::format("{}/{}", files.path(), entry))->image.size();
  }
  return static_cast<std::int64_t>(bytes);
}

// Local retention goes by the time of the last write while a segment has a timestamp in the future.
bool are_segments_expired(const StoredLog& files, const LogStartMove& expiry, const log::LogConfig& config) {
  std::map<Offset, std::int64_t> newest_ms{{expiry.from, -1}};  // by segment
  std::map<Offset, std::int64_t> written_ms;
  for (const std::string& entry : entries_of(files.disk(), files.path())) {
    const auto name = log::parse_segment_file_name(entry);
    if (!config.remote_storage || !name || name->suffix != ".log") continue;
    const Offset base = std::max(name->base, expiry.from);
    newest_ms[base] = -1;
    written_ms[base] = to_ms(files.disk().names().find(fmt::format("{}/{}", files.path(), entry))->modified_at);
  }
  for (Offset offset = expiry.from; offset < expiry.to;) {
    const sim::Extents stored = files.extents_at(offset);
    if (stored.empty()) break;
    const ByteBuffer bytes = stored.copy(0, protocol::batch_header_bytes);
    const protocol::RecordBatchView batch{bytes};
    if (batch.base_offset() >= expiry.to) break;
    std::int64_t& newest = std::prev(newest_ms.upper_bound(offset))->second;
    newest = std::max(newest, batch.max_timestamp_ms());
    offset = batch.next_offset();
  }
  return std::ranges::all_of(newest_ms, [&](const auto& segment) {
    const auto [base, newest] = segment;
    return newest < 0 || expiry.now_ms - newest > config.retention_ms ||
           (written_ms.contains(base) && std::min(newest, expiry.now_ms) - written_ms[base] > config.retention_ms);
  });
}

// Local retention, like Kafka, deletes by size and then by age in one pass. Timestamps need not rise with the offsets, so the
// segments that it deletes by size may be younger than the rest. Returns the part of `expiry` that the size does not explain.
LogStartMove without_excess_segments(const StoredLog& files, const log::LogConfig& config, LogStartMove expiry) {
  if (!config.remote_storage || config.remote_copy_disabled || config.retention_bytes < 0) return expiry;
  for (const std::string& entry : entries_of(files.disk(), files.path())) {
    const auto name = log::parse_segment_file_name(entry);
    if (!name || name->suffix != ".log" || name->base <= expiry.from || name->base >= expiry.to) continue;
    if (segment_bytes_from(files, name->base) >= config.retention_bytes) expiry.from = name->base;
  }
  return expiry;
}

}  // namespace

void RetentionWatch::update(CheckList& checks, const Subject& replica, const log::LogConfig& config, Offset log_end) {
  const auto limit = [](std::int64_t value) { return static_cast<std::uint64_t>(value); };  // -1 is the highest
  const std::array limits{limit(config.retention_ms), limit(config.retention_bytes), limit(config.local_retention_ms),
                          limit(config.local_retention_bytes), limit(config.cleanup_delete ? 0 : -1)};
  if (std::ranges::equal(limits, std::exchange(limits_, limits).value_or(limits), std::less_equal{})) return;
  Subject records = replica;
  records.offsets.to = log_end.value();
  WaiverRecord& waiver =
      checks.waivers().open(retention_raised_waiver, records, {checks.now(), "the replica applied a longer retention"});
  waiver.until = checks.now() + std::chrono::minutes{1};  // a pass over remote segments may delete several
}

void check_expiry(const Check& check, const StoredLog& files, const log::LogConfig& config, const LogStartMove& expiry) {
  Subject replica = replica_at(files.path(), expiry.server);
  replica.offsets = {expiry.from.value(), expiry.to.value()};
  check.expect(expiry.to <= expiry.high_watermark, "uncommitted_deleted", replica,
               "{} deletes the records of {} below {}, but its high watermark is {}", expiry.node, files.path(), expiry.to,
               expiry.high_watermark);
  const bool is_large = config.retention_bytes >= 0 && segment_bytes_from(files, expiry.to) >= config.retention_bytes;
  const bool is_old = !is_large && config.retention_ms >= 0 &&
                      are_segments_expired(files, without_excess_segments(files, config, expiry), config);
  check.expect(config.cleanup_delete && (is_large || is_old), "retained_deleted", replica,
               "{} deletes the records of {} from {} to {}, which retention.ms={} and retention.bytes={} keep", expiry.node,
               files.path(), expiry.from, expiry.to - 1, config.retention_ms, config.retention_bytes);
  // Only one deletion of local segments can have been in flight.
  const Instant now = check.list().now();
  WaiverRecord* const used = check.list().waivers().covering(check.info(), "retained_deleted", replica, now, now);
  if (used != nullptr && used->rule == &retention_raised_waiver && !config.remote_storage) used->until = now;
}

}  // namespace squall::scenarios
