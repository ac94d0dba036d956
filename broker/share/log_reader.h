// Reads a leader's log for a share group, in the same way as a Fetch: as file ranges, or from the cache of remote storage.
#pragma once

#include <expected>
#include <functional>
#include <vector>

#include "broker/fetch/fetch_reader.h"
#include "broker/share/core/share_partition.h"

namespace squall::broker::share {

struct ReadOptions {
  std::int64_t from = 0;
  std::int64_t bytes_max = 0;  // the first batch is returned whatever its size
  bool reads_committed = false;
  bool is_verified = false;  // the CRCs are checked first, which starts the repair of a corrupt log
};

// Whole batches. It is empty at the end of the log, and while a download is in progress.
struct ScannedRange {
  log::FileRange range{};
  std::vector<LogBatch> batches{};
  std::vector<std::uint64_t> ends{};  // of each batch, in bytes from the start of `range`

  // The part that has the offsets from `first` to `last`. Nothing is copied.
  [[nodiscard]] log::FileRange slice(std::int64_t first, std::int64_t last) const;
};

// May wait. What counts towards a fetch's `min_bytes`. It is `bytes_max` if the fetch should not wait for more.
[[nodiscard]] std::int64_t readable_bytes(FetchService& fetch, const Partition& partition, const ReadOptions& options);

// May wait. Reads the headers of batches until `is_enough` accepts one. No CRC covers an offset, and the group would never
// return to a record that it has skipped, so a range with gaps or aborted batches is verified.
[[nodiscard]] std::expected<ScannedRange, protocol::ErrorCode> scan_log(FetchService& fetch, Partition& partition,
                                                                        ReadOptions options,
                                                                        const std::function<bool(const LogBatch&)>& is_enough);

// May wait. The offset at which a new group starts. `strategy` is a valid share.auto.offset.reset.
[[nodiscard]] std::expected<std::int64_t, protocol::ErrorCode> first_offset_for(FetchService& fetch,
                                                                                const PartitionRef& partition,
                                                                                const std::string& strategy);

}  // namespace squall::broker::share
