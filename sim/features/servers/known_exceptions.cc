#include "sim/features/servers/known_exceptions.h"

#include <algorithm>
#include <array>

namespace squall::scenarios {
namespace {

constexpr std::string_view illegal_argument = "java.lang.IllegalArgumentException";

constexpr std::string_view full_follower_index = "a full index stops a follower";

constexpr auto known_exceptions = std::to_array<KnownException>({
    {full_follower_index, illegal_argument, "Index.maybeAppend", "appendAsFollower", true},
    {full_follower_index, illegal_argument, "OffsetIndex.append", "appendAsFollower", true},
    // The failed append has left its batches in the segment.
    {full_follower_index, "org.apache.kafka.common.KafkaException", "LocalLog.roll", "appendAsFollower", true},
    {"log recovery overfills an index", illegal_argument, "Index.maybeAppend", "LogSegment.recover"},
    {"log recovery overfills an index", illegal_argument, "OffsetIndex.append", "LogSegment.recover"},
    {"the cleaner overfills an index", illegal_argument, "Index.maybeAppend", "Cleaner.cleanInto", true},
    {"the cleaner overfills an index", illegal_argument, "OffsetIndex.append", "Cleaner.cleanInto", true},
    {"a removed voter's late response kills the leader", illegal_argument, "LeaderState.ensureValidVoter",
     "KafkaRaftClient.handleBeginQuorumEpochResponse"},
    {"remote segments stay after tiered storage is disabled", "java.lang.IllegalStateException",
     "TopicBasedRemoteLogMetadataManager.ensureInitializedAndNotClosed", "RemoteLogManager.deleteRemoteLogPartition", false,
     "initialized: false close: false"},
    {"a cancelled move between disks throws", "java.lang.NullPointerException",
     "ReplicaAlterLogDirsThread.updateReassignmentState", "AssignmentsManager.handleAssignmentResponse"},
    {"a cancelled move races with its copy", "java.lang.NullPointerException", "ReplicaAlterLogDirsThread.reassignmentState",
     "ReplicaAlterLogDirsThread.maybePromoteFutureReplica"},
});

}  // namespace

std::span<const KnownException> all_known_exceptions() { return known_exceptions; }

const KnownException* find_known_exception(const LoggedException& exception) {
  constexpr std::size_t innermost_frames = 6;
  const auto* const found = std::ranges::find_if(known_exceptions, [&](const KnownException& one) {
    return exception.type == one.type && exception.passes_through(one.thrown_in, innermost_frames) &&
           exception.passes_through(one.called_by) && exception.message.contains(one.message);
  });
  return found == known_exceptions.end() ? nullptr : found;
}

}  // namespace squall::scenarios
