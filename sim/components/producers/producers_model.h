// Kafka's rules for the producer state of one partition (KIP-98, KIP-360, KIP-890, KIP-1228). "Squall:" marks a deliberate
// difference.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/protocol/error_code.h"

namespace squall::components::producers_search {

inline constexpr std::int32_t marker_only_epoch = 32767;

// Modulo 2^31.
[[nodiscard]] std::int32_t sequence_plus(std::int64_t sequence, std::int64_t count);

enum class BatchKind : std::uint8_t { idempotent, transactional, commit, abort, producer_reset };

struct Batch {
  BatchKind kind = BatchKind::idempotent;
  std::int64_t producer = -1;
  std::int32_t epoch = 0;
  std::int32_t sequence = -1;
  std::int32_t records = 1;
  std::int32_t coordinator_epoch = -1;
  std::int64_t timestamp_ms = -1;
  std::int64_t offset = -1;

  [[nodiscard]] bool is_marker() const { return kind == BatchKind::commit || kind == BatchKind::abort; }
};

struct CachedBatch {
  std::int32_t sequence = -1;
  std::int32_t records = 0;
  std::int64_t offset = -1;
  std::int64_t timestamp_ms = -1;
  bool operator==(const CachedBatch&) const = default;
};

struct Producer {
  std::int32_t epoch = -1;
  std::int32_t coordinator_epoch = -1;
  std::int64_t timestamp_ms = -1;
  std::int64_t transaction_start = -1;
  std::vector<CachedBatch> window{};  // oldest first

  [[nodiscard]] std::int32_t next_sequence() const;
  bool operator==(const Producer&) const = default;
};
using Producers = std::map<std::int64_t, Producer>;

struct EndedTransaction {
  std::int64_t producer = -1;
  std::int64_t start = -1;
  std::int64_t marker = -1;
  bool aborted = false;
};

enum class Expiry : std::uint8_t { forbidden, allowed, required };

class Model {
 public:
  Model(bool verifies, bool new_protocol) : verifies_{verifies}, new_protocol_{new_protocol} { start_empty_at(0); }

  [[nodiscard]] const Producers& producers() const { return producers_; }
  [[nodiscard]] const Producer* find(std::int64_t producer) const;
  [[nodiscard]] const std::vector<EndedTransaction>& ended() const { return ended_; }
  [[nodiscard]] std::int64_t end() const { return end_; }
  // The last batch boundary at or below `offset`.
  [[nodiscard]] std::int64_t boundary(std::int64_t offset) const;
  [[nodiscard]] std::int64_t stable_offset(std::int64_t log_start, std::int64_t high_watermark) const;

  // ---- appending ----
  [[nodiscard]] bool is_fenced(const Batch& batch) const;
  // Returns a guard, or 0 if the transaction is already open.
  std::int64_t begin_verification(const Batch& batch, std::int64_t now_ms);
  [[nodiscard]] const CachedBatch* duplicate_of(const Batch& batch) const;
  [[nodiscard]] protocol::ErrorCode check_data(const Batch& batch, std::int64_t guard, bool from_client) const;
  [[nodiscard]] protocol::ErrorCode check_marker(const Batch& marker) const;
  void append(Batch batch, std::int64_t now_ms);

  // ---- expiry ----
  [[nodiscard]] Expiry expiry(std::int64_t producer, std::int64_t now_ms, std::int64_t expiration_ms) const;
  void expire(const std::vector<std::int64_t>& producers, std::int64_t now_ms);

  // ---- recovery and truncation ----
  void allow_snapshot_at(std::int64_t offset) { snapshot_offsets_.insert(offset); }
  void start_empty_at(std::int64_t offset);
  // Any snapshot and a replay of the later batches is legal. Takes the result that equals `observed`, or else the newest one.
  void reload(std::int64_t end, const Producers& observed, std::int64_t now_ms);

 private:
  struct Verification {
    std::int64_t guard = 0;
    std::int32_t epoch = -1;
    std::int32_t lowest_sequence = -1;
    std::int64_t attempted_ms = 0;
  };
  struct PastState {
    std::int64_t offset = 0;
    Producers producers;
  };

  [[nodiscard]] bool is_open(const Batch& batch) const;
  [[nodiscard]] bool is_in_sequence(const Batch& batch) const;
  [[nodiscard]] Producers replayed_from(const PastState& snapshot) const;
  [[nodiscard]] bool follows_from_several_replays(const Producers& observed) const;

  bool verifies_;
  bool new_protocol_;
  Producers producers_;
  std::map<std::int64_t, std::int64_t> seen_ms_;
  std::map<std::int64_t, Verification> verifications_;
  std::int64_t last_guard_ = 0;
  std::vector<Batch> batches_;  // deleted ones too: producer state outlives its records (KIP-360)
  std::vector<EndedTransaction> ended_;
  std::vector<PastState> past_;
  std::set<std::int64_t> snapshot_offsets_;
  std::int64_t end_ = 0;
  std::int64_t loaded_ms_ = 0;
};

[[nodiscard]] std::string text(const Batch& batch);
[[nodiscard]] std::string text(const Producers& producers);

}  // namespace squall::components::producers_search
