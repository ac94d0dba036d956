// No node cuts off its metadata log what it has replayed as committed, not even across a crash; nor does a controller across a
// power cut, for it flushes before it acknowledges.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/types.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

class CommittedNeverTruncated final : public Check {
 public:
  CommittedNeverTruncated()
      : Check("committed_never_truncated", "No node truncates committed records from its metadata log.") {}

  void replayed(std::string_view node, Offset end);
  // The log of `node` now ends at `end`.
  void truncated(std::string_view node, Offset end, Instant at);
  // A start has recovered the log up to `end`. A leader may have replayed records that only its followers had flushed.
  void recovered(std::string_view node, Offset end);
  // What the node had stored was destroyed by a fault.
  void forget(std::string_view node);
  void forget_all() { committed_.clear(); }

 private:
  std::map<std::string, Offset, std::less<>> committed_;  // by node
};

}  // namespace squall::scenarios
