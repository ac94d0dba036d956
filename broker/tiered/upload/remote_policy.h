// When a segment is uploaded, and when a remote one expires. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/tiered/metadata/remote_partition.h"

namespace squall::broker {

// remote.copy.lag.ms and remote.copy.lag.bytes, for a closed segment of that age with that many bytes after it.
[[nodiscard]] bool is_upload_due(const log::LogConfig& config, std::int64_t age_ms, std::uint64_t bytes_after);

// The epochs that have a record in [from, to). The first begins at `from` or later.
[[nodiscard]] std::vector<log::EpochStart> epochs_between(const std::vector<log::EpochStart>& epochs, Offset from, Offset to);

// The size of a span. That of a part of a segment is estimated from its share of the offsets.
[[nodiscard]] std::uint64_t span_bytes(const RemoteSpan& span);

// The log start offset that retention.ms and retention.bytes demand, if they delete anything. `spans` begin at the log start,
// and `later_bytes` are in local segments after them.
[[nodiscard]] std::optional<Offset> retained_start(const std::vector<RemoteSpan>& spans, std::uint64_t later_bytes,
                                                   const log::LogConfig& config, std::int64_t now_ms);

struct OffsetGap {
  Offset from{0};
  Offset to{0};
  bool operator==(const OffsetGap&) const = default;
};
// The first offsets of [from, to) that `spans` do not cover.
[[nodiscard]] std::optional<OffsetGap> first_gap(const std::vector<RemoteSpan>& spans, Offset from, Offset to);

// Whether a leader may delete a finished copy. A segment that has diverged stays until the log start passes it or retention.ms
// does, because it may be the only copy of its records: an empty replica that is elected diverges from all of them.
[[nodiscard]] bool is_obsolete(const RemoteSegment& segment, Offset log_start, const Lineage& lineage,
                               const log::LogConfig& config, std::int64_t now_ms);

// Whether a complete copy without a record must stay. Its record was lost, so a replica may still rely on it. It stays until
// its retained offsets have other copies that were recorded before `settled_ms`: a newer one may have been adopted with its
// deletion in flight.
[[nodiscard]] bool is_unrecorded_copy_needed(const RemoteSegment& copy, const RemotePartition& remote, Offset log_start,
                                             const Lineage& lineage, std::int64_t settled_ms);

}  // namespace squall::broker
