// What the members of a classic group tell each other, as Java's consumers write it: each its subscription in JoinGroup, the
// leader the assignments in SyncGroup. Members of other clients can join the same group and lead it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/client/assignor.h"

namespace squall::client {

// The metadata of one of the member's protocols. What `owned` means to the assignor decides where it goes: sticky members have
// let everything go by then, and tell in the user data what they had.
[[nodiscard]] ByteBuffer write_subscription(Assignor assignor, const MemberSubscription& subscription);
// Fills `into`, but its ids. False if the bytes are no subscription. A version from the future is read as the newest known:
// fields are only ever appended.
[[nodiscard]] bool read_subscription(Assignor assignor, ByteView bytes, MemberSubscription& into);

[[nodiscard]] ByteBuffer write_assignment(const std::vector<TopicPartition>& partitions);
// Sorted; nothing if the bytes are no assignment. No bytes at all are an empty one.
[[nodiscard]] std::optional<std::vector<TopicPartition>> read_assignment(ByteView bytes);

}  // namespace squall::client
