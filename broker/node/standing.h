// A node's view of the controller election and the metadata log.
#pragma once

#include "core/base/types.h"

namespace squall::broker {

// In ZooKeeper mode only `epoch` and `is_active_controller` are set.
struct ControlPlaneStanding {
  LeaderEpoch epoch = no_epoch;
  NodeId leader = no_node;
  bool is_active_controller = false;
  Offset high_watermark = no_offset;
  Offset log_end = no_offset;
  Offset committed = no_offset;  // everything below is committed, and can be read from its log
  Offset log_start = no_offset;
};

}  // namespace squall::broker
