// Follows the committed records of one partition of an internal topic on its leaders' disks.
#pragma once

#include <functional>

#include "core/protocol/record.h"
#include "sim/model/logs/stored_log.h"

namespace squall::scenarios {

struct LeaderLog {
  std::int32_t partition = 0;
  LeaderEpoch epoch;
  Offset high_watermark;
  const LogShape& log;
  const StoredLog& files;
};

class CommittedRecords {
 public:
  using Visitor = std::function<void(const protocol::RecordView&)>;

  // Visits the newly committed records. If the leader lacks earlier ones, or a batch cannot be read, it calls `on_loss`
  // instead, and visits the leader's whole log while `is_lost`.
  void follow(const LeaderLog& leader, const Visitor& visit, const std::function<void()>& on_loss);
  // The next leader with `epoch` or a later one is read from its start.
  void lose_track(LeaderEpoch epoch) {
    is_lost_ = true;
    epoch_ = epoch;
    replayed_end_ = no_offset;
  }
  [[nodiscard]] Offset end() const { return known_.end; }
  [[nodiscard]] bool is_lost() const { return is_lost_; }

 private:
  [[nodiscard]] bool read(const StoredLog& files, Offset end, const Visitor& visit);

  LogShape known_;
  LeaderEpoch epoch_ = no_epoch;  // of the newest leader that was read
  Offset replayed_end_ = no_offset;
  bool is_lost_ = false;
};

}  // namespace squall::scenarios
