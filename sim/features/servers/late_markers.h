// Finds the delayed markers, EndTxn and TxnOffsetCommit requests that act on a later transaction in server programs.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "core/base/time.h"
#include "sim/engine/cluster.h"
#include "sim/features/servers/segment_appends.h"

namespace squall::scenarios {

class TransactionChecks;

class LateMarkers {
 public:
  LateMarkers(const Cluster& cluster, TransactionChecks& checks);

  void appended(const SegmentAppend& append);

 private:
  using Producer = std::pair<std::int64_t, std::int16_t>;  // id and epoch

  void note_decision(NodeIndex server, const protocol::RecordView& record);

  const Cluster& cluster_;
  TransactionChecks& checks_;
  std::map<std::pair<Producer, std::string>, Instant> opened_;  // the first batch after the last marker, by log
  std::map<std::pair<Producer, bool>, Instant> decided_;        // the latest decision to commit, and to abort
};

}  // namespace squall::scenarios
