// Writes take effect one after the other, each between its request and its answer. Zxids are that order: a write that was sent
// after another was answered has the greater one, whoever sent them; and who has synced sees all that was answered before.
#pragma once

#include <set>

#include "harness/features/zookeeper/history/znode_check.h"

namespace squall::scenarios {

class ZxidsInOrder final : public ZnodeCheck {
 public:
  ZxidsInOrder()
      : ZnodeCheck("zxids_in_order",
                   "A write sent after another was acknowledged has a greater zxid, and a read after a sync sees it.") {}

  // The greatest zxid of any write that has been answered: to be kept by who sends a write or a sync.
  [[nodiscard]] zookeeper::Zxid answered() const { return written_.empty() ? zookeeper::Zxid{} : *written_.rbegin(); }
  // A write was answered. `before` is what `answered` said when it was sent.
  void wrote(zookeeper::Zxid zxid, zookeeper::Zxid before, Instant at);
  // A read behind a sync was answered by a server that had applied `shown`.
  void synced(zookeeper::Zxid shown, zookeeper::Zxid before, Instant at);

 private:
  std::set<zookeeper::Zxid> written_;
};

}  // namespace squall::scenarios
