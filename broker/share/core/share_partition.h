// The delivery state of one share partition on its leader: which records are available, locked by a member, or finished.
// It is pure. docs/internals/share-groups.md explains the rules.
//
// Every change that must survive the leader raises `version`. The shell stores `unstored`, and then calls `stored`. A change
// is never taken back: a failed write is repeated.
//
// Invariant: `ranges_` cover [start_, end_) without a hole, and the first of them is not finished.
// Invariant: a record is acquired only if its last change is stored, so its delivery count cannot restart after a release.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/share/core/share_types.h"
#include "core/protocol/error_code.h"

namespace squall::broker::share {

// A member id, padded with zeros.
struct MemberId {
  static constexpr std::size_t size_max = 36;

  MemberId() = default;
  explicit MemberId(std::string_view id) { id.copy(bytes.data(), size_max); }
  bool operator==(const MemberId&) const = default;

  std::array<char, size_max> bytes{};
};

// A batch of the log.
struct LogBatch {
  std::int64_t first = 0;
  std::int64_t last = 0;
  bool is_deliverable = true;  // false if it is empty, or aborted and the group reads only committed records
};

struct AcquireRequest {
  MemberId member;
  std::int64_t records_max = 0;
  std::int64_t batch_size = INT32_MAX;
  bool is_exact = false;  // otherwise a batch of the log is acquired whole, even beyond `records_max`
};

// A run of offsets with the same acknowledgement.
struct Acknowledgement {
  std::int64_t first = 0;
  std::int64_t last = 0;
  AcknowledgeType type = AcknowledgeType::accept;
};

// Records that wait for the dead-letter topic.
struct DeadLetters {
  StateBatch batch;
  bool is_rejected = false;  // otherwise they have reached the delivery limit
};

// What has happened since the last `take_activity`, in records.
struct Activity {
  std::int64_t delivered = 0;
  std::int64_t redelivered = 0;
  std::int64_t accepted = 0;
  std::int64_t released = 0;
  std::int64_t rejected = 0;
  std::int64_t expired = 0;
  std::vector<StateBatch> dropped{};  // at the delivery limit, without a dead-letter topic
};

class SharePartition {
 public:
  // `first_offset` applies if `stored` has no start.
  SharePartition(const Progress& stored, std::int64_t first_offset, std::int64_t delivery_limit);

  // ---- delivery ----
  // The offset from which a fetch should read. Empty while the window is full.
  [[nodiscard]] std::optional<std::int64_t> next_offset(const GroupSettings& settings) const;
  // How many records of the batch a fetch could acquire now, were the window unlimited.
  [[nodiscard]] std::int64_t count_available(const LogBatch& batch) const;
  // `batches` are what the log has from the offset `from` on. Offsets between them have no record, and are archived.
  [[nodiscard]] std::vector<StateBatch> acquire(const AcquireRequest& request, std::int64_t from,
                                                std::span<const LogBatch> batches, const GroupSettings& settings, Instant now);
  // Archives the available records in [first, last], because the log does not have them.
  void skip(std::int64_t first, std::int64_t last);

  // ---- the end of a delivery ----
  // Applies all acknowledgements or none. They are sorted and disjoint. Offsets below the start are ignored.
  [[nodiscard]] protocol::ErrorCode acknowledge(const MemberId& member, std::span<const Acknowledgement> acknowledgements,
                                                const GroupSettings& settings, Instant now);
  void release_all(const MemberId& member, const GroupSettings& settings);
  void expire_locks(const GroupSettings& settings, Instant now);
  // No lock expires before it. `end_of_time` if there is none.
  [[nodiscard]] Instant next_expiry() const { return next_expiry_; }

  // ---- dead letters ----
  [[nodiscard]] std::optional<DeadLetters> next_dead_letters() const;
  void finish_dead_letters(std::int64_t first, std::int64_t last);

  // ---- storage ----
  [[nodiscard]] std::uint64_t version() const { return version_; }
  [[nodiscard]] std::uint64_t stored_version() const { return stored_version_; }
  [[nodiscard]] Progress unstored() const;
  // `start` is that of the `unstored` at this version.
  void stored(std::uint64_t version, std::int64_t start);

  [[nodiscard]] std::int64_t start() const { return start_; }
  [[nodiscard]] std::int64_t stored_start() const { return stored_start_; }
  [[nodiscard]] bool has_stored_start() const { return has_stored_start_; }
  [[nodiscard]] std::int64_t end() const { return end_; }  // no later record was ever acquired
  [[nodiscard]] std::int64_t count_if(bool (*test)(RecordState)) const;
  [[nodiscard]] Activity take_activity() { return std::exchange(activity_, {}); }

 private:
  struct Range {
    std::int64_t last = 0;
    RecordState state = RecordState::available;
    std::int16_t deliveries = 0;
    bool is_rejected = false;
    MemberId member{};
    Instant lock_end{};
    std::uint64_t version = 0;       // of its last change
    std::int64_t delivery_size = 1;  // the records with which it was first delivered
  };
  using Ranges = std::map<std::int64_t, Range>;  // by first offset
  struct Acquisition;

  [[nodiscard]] bool is_acquirable(const Range& range) const {
    return range.state == RecordState::available && range.version <= stored_version_;
  }
  [[nodiscard]] std::int64_t room(const GroupSettings& settings) const { return settings.locks_max - (end_ - stored_start_); }
  [[nodiscard]] Ranges::const_iterator range_at(std::int64_t offset) const;
  // Returns the range that starts at `offset`, or the end.
  Ranges::iterator split(std::int64_t offset);
  void extend(std::int64_t last, RecordState state);
  // These return false if the fetch must end here.
  [[nodiscard]] bool acquire_again(Acquisition& fetch, std::int64_t first, std::int64_t last);
  [[nodiscard]] bool acquire_new(Acquisition& fetch, std::int64_t last);
  void lock(Acquisition& fetch, Ranges::iterator range);
  [[nodiscard]] protocol::ErrorCode check(const MemberId& member, const Acknowledgement& one,
                                          const GroupSettings& settings) const;
  void change(Range& range, RecordState state);
  void release(Ranges::value_type& range, const GroupSettings& settings);
  void archive_available(std::int64_t first, std::int64_t last);
  // Moves the start, joins equal neighbours, and finds the next expiry.
  void tidy();

  Ranges ranges_;
  std::int64_t start_;
  std::int64_t end_ = start_;
  std::int64_t stored_start_ = start_;
  std::uint64_t version_ = 0;
  std::uint64_t stored_version_ = 0;
  bool has_stored_start_ = true;
  Instant next_expiry_ = end_of_time;
  Activity activity_;
};

}  // namespace squall::broker::share
