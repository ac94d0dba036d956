// Who gets which partition: the assignors of Kafka's consumers, as pure functions. The leader of a classic group runs the one
// that its coordinator chose, and the others follow whatever it says.
//
// `range` and `roundrobin` give what Java's give (without racks). The sticky ones are as even as Java's where all subscribe to
// the same, and move no more partitions; where subscriptions differ, Java finds chains of moves that these do not look for.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/topic_partition.h"

namespace squall::client {

enum class Assignor : std::uint8_t {
  range,               // of each topic a run of neighbours
  round_robin,         // all partitions in turn
  sticky,              // even, and as few moves as that allows
  cooperative_sticky,  // the same; what another member still has is given only after that has let it go (KIP-429)
};

// As Kafka's consumers name it in JoinGroup: "range", "roundrobin", "sticky", "cooperative-sticky".
[[nodiscard]] std::string_view to_string(Assignor assignor);
[[nodiscard]] std::optional<Assignor> assignor_named(std::string_view name);
// Whether members keep their partitions while they join.
[[nodiscard]] constexpr bool is_cooperative(Assignor assignor) { return assignor == Assignor::cooperative_sticky; }

// What a member asks for.
struct MemberSubscription {
  std::string member_id;
  std::optional<std::string> instance_id;
  std::vector<std::string> topics;
  std::vector<TopicPartition> owned;  // what it says it has, or had until now
  std::int32_t generation = -1;       // in which it got them
};

using PartitionCounts = std::map<std::string, std::int32_t, std::less<>>;             // of the topics that are there
using Assignments = std::map<std::string, std::vector<TopicPartition>, std::less<>>;  // by member id; each member is in it

// Pure. Each partition of a topic that somebody subscribes to goes to one member that does; of a cooperative assignor, to
// nobody yet if another member must let it go first. The partitions of a member are sorted.
[[nodiscard]] Assignments assign_partitions(Assignor assignor, std::span<const MemberSubscription> members,
                                            const PartitionCounts& partitions);

}  // namespace squall::client
