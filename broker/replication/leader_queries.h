// A follower's questions to its leader about one partition. Each call may wait, and fails if the leader has another epoch.
#pragma once

#include <cstdint>

#include "broker/partition/core/types.h"
#include "core/base/time.h"
#include "core/client/connection.h"
#include "core/log/topic_partition.h"

namespace squall::broker {

// The special timestamps of ListOffsets.
enum class LeaderOffset : std::int8_t { latest = -1, earliest = -2, earliest_local = -4, earliest_pending_upload = -6 };

struct LeaderQuery {
  NodeId self = no_node;
  log::TopicPartition partition;
  LeaderEpoch leader_epoch = no_epoch;
  Duration timeout{};
};

[[nodiscard]] client::Result<Offset> query_offset(runtime::World& world, client::Connection& leader, const LeaderQuery& query,
                                                  LeaderOffset wanted);
// `no_offset` if all records are older.
[[nodiscard]] client::Result<Offset> query_timestamp(runtime::World& world, client::Connection& leader,
                                                     const LeaderQuery& query, std::int64_t timestamp_ms);
[[nodiscard]] client::Result<EpochEndOffset> query_epoch_end(runtime::World& world, client::Connection& leader,
                                                             const LeaderQuery& query, LeaderEpoch epoch);
// The leader's error code, or REQUEST_TIMED_OUT if there was no usable response.
[[nodiscard]] protocol::ErrorCode query_error(const client::Error& error);

}  // namespace squall::broker
