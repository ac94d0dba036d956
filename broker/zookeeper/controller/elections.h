// Who is to lead a partition, and who is in sync: pure functions from what stands in its `state` znode to what is to stand
// there.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/zookeeper/controller/cluster.h"

namespace squall::zookeeper {

enum class Election : std::uint8_t {
  offline,              // anybody in the ISR who is online
  unclean,              // the same, else anybody who is online: the ISR becomes it alone
  preferred,            // the first replica, if it is online and in the ISR
  controlled_shutdown,  // anybody in the ISR who stays; who is shutting down leaves the ISR
};

// Nothing if nobody may lead. The leader epoch is the next one; the rest of `now` stays.
[[nodiscard]] std::optional<LeaderAndIsr> elect(const Cluster& cluster, PartitionRef ref, const Assignment& assignment,
                                                const LeaderAndIsr& now, Election election);

// An operator's unclean election of the last ISR member, if that has resigned. It then accepts the loss of its damaged records.
[[nodiscard]] std::optional<LeaderAndIsr> elect_resigned(const Cluster& cluster, PartitionRef ref, const LeaderAndIsr& now);

// Without `broker`: not the leader, and not in the ISR unless it is all of it, because then it alone has what was committed.
// Nothing if it was not in the ISR.
[[nodiscard]] std::optional<LeaderAndIsr> shrink(const LeaderAndIsr& now, NodeId broker);

// Without `returned`, members of the ISR that have begun another life since `now` was written: they may lack what they had not
// flushed, and who led must not lead its old epoch again. If nobody else is in the ISR, the last that came back stays and
// leads. Nothing if none of them is in the ISR any more.
[[nodiscard]] std::optional<LeaderAndIsr> replace(const Cluster& cluster, PartitionRef ref, const Assignment& assignment,
                                                  const LeaderAndIsr& now, const Nodes& returned);

// Of a new partition: the first replica that is online leads, all that are make the ISR. Nothing if none is.
[[nodiscard]] std::optional<LeaderAndIsr> first_state(const Cluster& cluster, PartitionRef ref, const Assignment& assignment);

}  // namespace squall::zookeeper
