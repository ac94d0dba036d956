#include "harness/features/zookeeper/history/session_order_kept.h"

#include <algorithm>

namespace squall::scenarios {

void SessionOrderKept::answered(zookeeper::SessionId session, zookeeper::Zxid zxid, bool wrote, Instant at) {
  if (destroyed()) return;
  count();
  Last& last = sessions_[session];
  if (zxid < last.shown) {
    violated(at, fmt::format("{} saw {} after {}", show(session), show(zxid), show(last.shown)));
  } else if (wrote && zxid <= last.written) {
    violated(at, fmt::format("{} got zxid {} for a write sent after its write at {}", show(session), show(zxid),
                             show(last.written)));
  }
  last.shown = std::max(last.shown, zxid);
  if (wrote) last.written = std::max(last.written, zxid);
}

}  // namespace squall::scenarios
