// The reference model of a partition log: a list of batches, and Kafka's rules for it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace squall::components::log_search {

inline constexpr std::int64_t never = INT64_MAX;

// The legal values, where there is more than one.
struct Range {
  std::int64_t least = 0;
  std::int64_t most = 0;
};

struct Record {
  std::int64_t offset = 0;
  std::int64_t timestamp_ms = -1;
  std::optional<std::string> key{};
  std::optional<std::string> value{};
  std::string headers{};
  bool operator==(const Record&) const = default;
};

struct Writer {
  std::int64_t producer = -1;
  std::int16_t epoch = -1;
  std::int32_t sequence = -1;
  bool is_transactional = false;
  bool is_marker = false;
  bool operator==(const Writer&) const = default;
};

struct Batch {
  std::int64_t base = 0;
  std::int64_t last = 0;
  std::int32_t leader_epoch = 0;
  Writer writer{};
  std::int32_t encoding = 0;  // the codec and the timestamp type
  std::int64_t max_timestamp_ms = -1;
  std::int64_t delete_horizon_ms = never;  // KIP-534
  std::vector<Record> records{};
  std::string bytes{};
  std::int64_t written_ms = 0;

  [[nodiscard]] bool is_abort_marker() const;
  [[nodiscard]] const Record* record_at(std::int64_t offset) const;
};

// The batch that holds `offset`, and all later ones.
[[nodiscard]] std::span<const Batch> batches_from(std::span<const Batch> batches, std::int64_t offset);

struct Transaction {
  std::int64_t producer = 0;
  std::int64_t first = 0;
  std::int64_t marker = never;
  bool is_aborted = false;
  bool was_cleanable = false;  // before the last restart or truncation
  bool is_reopened = false;    // it lost a marker that the cleaner may have read
};

using EpochOffset = std::pair<std::int32_t, std::int64_t>;

struct Retention {
  std::int64_t ms = -1;
  std::int64_t bytes = -1;
};

struct LogModel {
  void append(Batch batch, bool sets_producer_state);
  void start_epoch(std::int32_t epoch, std::int64_t offset);
  void truncate(std::int64_t offset);
  void advance_start(std::int64_t offset);
  void start_over(std::int64_t offset);
  void reload_producers();

  [[nodiscard]] std::span<const Batch> from(std::int64_t offset) const { return batches_from(batches, offset); }
  // `offset`, or the base offset of the batch that it would split.
  [[nodiscard]] std::int64_t round_down(std::int64_t offset) const;
  [[nodiscard]] const Transaction* transaction_at(std::int64_t producer, std::int64_t offset) const;
  [[nodiscard]] bool is_aborted(const Batch& batch) const;
  [[nodiscard]] Range last_stable() const;
  [[nodiscard]] std::int32_t latest_epoch() const;
  [[nodiscard]] EpochOffset end_of_epoch(std::int32_t epoch) const;
  // The first such offset in [first, bound), or `never`.
  [[nodiscard]] std::int64_t offset_for_timestamp(std::int64_t timestamp_ms, std::int64_t first, std::int64_t bound) const;
  [[nodiscard]] std::int64_t offset_of_max_timestamp(std::int64_t first) const;
  // The base offset of the first segment that retention leaves.
  [[nodiscard]] Range retained_from(std::span<const std::int64_t> segment_bases, Retention retention, Range now_ms) const;

  std::vector<Batch> batches;  // of all segments, also below the log start
  std::vector<Transaction> transactions;
  std::vector<EpochOffset> epochs;
  // By producer: the base offsets of its data batches, and of the markers that raised its epoch.
  std::map<std::int64_t, std::vector<std::int64_t>> producer_writes;
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::int64_t high_watermark = 0;
  Range stored_high_watermark;
  std::int64_t durable_end = 0;
  std::int64_t cleaned_end = 0;  // the cleaner has not looked beyond it
};

}  // namespace squall::components::log_search
