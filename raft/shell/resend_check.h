// Fetch is zero-copy, so a leader does not notice corruption in its own log. A replica rejects corrupt batches and fetches them
// again, and never catches up. The leader therefore reads what it has sent to one replica many times in a row.
#pragma once

#include <map>
#include <optional>

#include "core/base/bytes.h"
#include "raft/quorum/log_index.h"

namespace squall::raft {

class ResendCounter {
 public:
  // Records from `offset` are sent to `replica`. True if they should be checked, after `sends_max` times in a row.
  [[nodiscard]] bool is_suspect(NodeId replica, Offset offset, int sends_max);

 private:
  struct Sent {
    Offset offset = no_offset;
    int times = 0;
  };
  std::map<NodeId, Sent> sent_;
};

// The offset of the first corrupt batch in `batches`, which should continue `log` at `from`.
[[nodiscard]] std::optional<Offset> first_corrupt_offset(ByteView batches, Offset from, const LogIndex& log);

}  // namespace squall::raft
