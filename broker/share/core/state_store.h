// The state machine of a share coordinator: the stored progress of the share partitions in one partition of
// `__share_group_state`. It is pure. Each change yields records, and takes effect by their replay.
//
// Invariant: a state's batches are sorted, disjoint, and not below its start offset.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "broker/coordinator/record.h"
#include "broker/share/core/share_types.h"
#include "core/protocol/error_code.h"

namespace squall::broker::share {

struct StoredState {
  std::int32_t snapshot_epoch = 0;
  std::int32_t state_epoch = 0;   // rises when the group resets the partition
  std::int32_t leader_epoch = 0;  // of the partition's leader
  Progress progress{};
  std::int64_t created_ms = 0;
  std::int64_t updates = 0;  // since the last snapshot
};

// Where two batches overlap, the one with more deliveries wins, and then the later state. So the order of writes does not
// matter, and a write may be repeated.
[[nodiscard]] std::vector<StateBatch> merge_batches(std::vector<StateBatch> known, const std::vector<StateBatch>& added,
                                                    std::int64_t start);

class StateStore {
 public:
  struct Limits {
    std::int64_t updates_per_snapshot = 500;
    std::size_t record_bytes_max = std::size_t{1} << 20;
  };

  explicit StateStore(Limits limits) : limits_{limits} {}

  // Skips records of unknown types.
  void replay(ByteView key, std::optional<ByteView> value);

  // An epoch of -1 is not checked. INVALID_REQUEST means that the partition was never initialised.
  [[nodiscard]] protocol::ErrorCode initialize(const ShareKey& key, std::int32_t state_epoch, std::int64_t start,
                                               std::int64_t now_ms);
  // A leader is about to read the state, which fences all earlier leaders.
  [[nodiscard]] protocol::ErrorCode claim(const ShareKey& key, std::int32_t leader_epoch, std::int64_t now_ms);
  [[nodiscard]] protocol::ErrorCode write(const ShareKey& key, std::int32_t state_epoch, std::int32_t leader_epoch,
                                          const Progress& change, std::int64_t now_ms);
  void remove(const ShareKey& key);
  void remove_if(const std::function<bool(const ShareKey&)>& is_obsolete);
  // Afterwards no earlier record is needed. False if a snapshot is too large for the log.
  [[nodiscard]] bool snapshot_all(std::int64_t now_ms);

  // Null if there is none. Valid until the next change.
  [[nodiscard]] const StoredState* find(const ShareKey& key) const;
  [[nodiscard]] std::size_t size() const { return states_.size(); }
  [[nodiscard]] std::vector<CoordinatorRecord> take_records() { return std::exchange(records_, {}); }

 private:
  [[nodiscard]] std::size_t batches_per_record(const ShareKey& key) const;
  [[nodiscard]] bool snapshot(const ShareKey& key, StoredState state, std::int64_t now_ms);
  void append(ByteBuffer key, std::optional<ByteBuffer> value);

  Limits limits_;
  std::map<ShareKey, StoredState> states_;
  std::vector<CoordinatorRecord> records_;
};

}  // namespace squall::broker::share
