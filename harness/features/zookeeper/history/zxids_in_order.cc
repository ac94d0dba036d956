#include "harness/features/zookeeper/history/zxids_in_order.h"

namespace squall::scenarios {

void ZxidsInOrder::wrote(zookeeper::Zxid zxid, zookeeper::Zxid before, Instant at) {
  if (destroyed()) return;
  count();
  if (!written_.insert(zxid).second) {
    violated(at, fmt::format("two writes have the zxid {}", show(zxid)));
  } else if (zxid <= before) {
    violated(at, fmt::format("a write has the zxid {}, but one with {} was acknowledged before it was sent", show(zxid),
                             show(before)));
  }
}

void ZxidsInOrder::synced(zookeeper::Zxid shown, zookeeper::Zxid before, Instant at) {
  if (destroyed()) return;
  count();
  if (shown < before) {
    violated(at, fmt::format("a read after a sync saw {}, but {} was acknowledged before the sync was sent", show(shown),
                             show(before)));
  }
}

}  // namespace squall::scenarios
