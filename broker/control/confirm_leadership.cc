#include "broker/control/confirm_leadership.h"

#include "broker/broker_state.h"
#include "broker/control/control_plane.h"
#include "broker/zk_mode/znode_plane.h"
#include "raft/metadata/metadata_image.h"
#include "raft/shell/metadata_loader.h"

namespace squall::broker {

bool confirms_leadership(BrokerState& broker, const Partition& partition, LeaderEpoch epoch) {
  const auto leads = [&] { return partition.leads() && partition.leader_epoch() == epoch; };
  if (!leads()) return false;
  const Duration patience = broker.config.milliseconds("controller.quorum.request.timeout.ms");
  const Instant deadline = broker.world.now() + patience;
  ControlPlane& plane = *broker.control_plane;
  if (plane.znodes && !plane.znodes->is_led_by_quorum())
    return plane.znodes->still_leads(partition, epoch, deadline) && leads();
  if (!plane.loader->wait_until_current(deadline) || !leads()) return false;
  if (!plane.znodes) return true;
  // The quorum tells a broker in ZooKeeper mode of another leader later than its log does.
  const auto* const now = plane.loader->image()->find({partition.topic_id(), partition.name().partition.value()});
  return now != nullptr && now->leader == broker.config.node_id && now->leader_epoch == epoch;
}

}  // namespace squall::broker
