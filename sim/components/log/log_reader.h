// Reads the log as followers and consumers do, and compares the responses with the model.
#pragma once

#include <functional>
#include <set>

#include "core/log/log.h"
#include "core/protocol/record_batch.h"
#include "sim/components/framework/component.h"
#include "sim/components/log/log_model.h"

namespace squall::components::log_search {

// The order is that of the parameter `below`.
enum class Isolation : std::uint8_t { log_end, high_watermark, last_stable };

// The observations of a consumer that ran during another operation.
struct ConcurrentReads {
  struct Fetch {
    Range covered;  // without `most`
    std::set<std::int64_t> offsets{};
  };
  struct Lookup {
    std::int64_t timestamp_ms;
    std::int64_t bound;
    std::int64_t found;
  };
  std::vector<Fetch> fetches;
  std::vector<Lookup> lookups;
};

struct LogReader {
  // Ignores an incomplete batch at the end.
  [[nodiscard]] std::vector<Batch> decode(ByteView bytes);

  // Returns the number of batches, or nothing for an error.
  std::optional<std::size_t> fetch(std::int64_t from, Isolation isolation, std::int64_t max_bytes, bool min_one_batch);
  void find_timestamp(std::int64_t timestamp_ms, Isolation isolation);
  void find_max_timestamp();
  void compare_epochs();
  void read_all(std::int64_t max_bytes);

  // The model must still have all that the other operation removes. Returns the next offset to read.
  std::int64_t read_concurrently(std::int64_t from, ConcurrentReads& reads);
  // Call it once the model has caught up: the consumer must have seen every record that remains.
  void check_complete(const ConcurrentReads& reads);

  ComponentRun& run;
  const LogModel& model;
  log::Log& server;
  protocol::Compressor& compressor;
  std::function<void(log::LogError)> on_error;
  Offset own_start{0};  // see log::read_for_consumer

 private:
  template <class Value>
  bool succeeded(const std::expected<Value, log::LogError>& result) {
    if (!result) on_error(result.error());
    return result.has_value();
  }
  [[nodiscard]] Offset bound_of(Isolation isolation) const;
  [[nodiscard]] std::vector<Batch> receive(const log::FileRange& range);
  void check_aborted(std::span<const Batch> batches, std::vector<log::AbortedTransaction> aborted);
  std::int64_t checked_offset(const std::optional<log::TimestampOffset>& found);
};

}  // namespace squall::components::log_search
