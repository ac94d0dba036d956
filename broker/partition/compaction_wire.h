// The messages in which replicas exchange their compaction status (docs/internals/compaction.md).
//
// Each is an OffsetForLeaderEpoch message without topics, with one tagged field. Kafka and older releases skip an unknown tag
// (KIP-482), so their response lacks the field.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/partition/core/types.h"
#include "core/log/cleaner/coordination.h"
#include "core/protocol/writer.h"

namespace squall::broker {

inline constexpr std::int16_t compaction_query_version = 4;

struct CompactionQuery {
  ReplicaKey key;
  Offset requested_end{0};  // see log::report_compaction
};

// One for each query; empty if the broker has no such replica online.
using CompactionReports = std::vector<std::optional<log::CompactionStatus>>;

void write_compaction_queries(protocol::Writer& writer, NodeId self, std::span<const CompactionQuery> queries);
void write_compaction_reports(protocol::Writer& writer, const CompactionReports& reports);
// Both return nothing unless the message body has a valid field.
[[nodiscard]] std::optional<std::vector<CompactionQuery>> read_compaction_queries(ByteView body);
[[nodiscard]] std::optional<CompactionReports> read_compaction_reports(ByteView body);

}  // namespace squall::broker
