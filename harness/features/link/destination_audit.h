// The harness's own requests to the destination of a link, and the checks on their responses. All functions may wait.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "harness/features/link/cutover_rules.h"
#include "harness/features/link/link_state.h"

namespace squall::scenarios {

// The commits of the scenario's groups on the mirrored topics, in one of the clusters. Nothing if a request fails.
[[nodiscard]] std::optional<OffsetsByGroup> fetch_group_offsets(const LinkRunState& link, client::Cluster& cluster,
                                                                bool require_stable = false);
// Judges the destination's offsets, before any client commits there.
void judge_mirrored_offsets(LinkRunState& link, const OffsetsByGroup& mirrored);
// Describes an offset of `source` that the destination lacks. Only mirrors that have all their source's records count.
[[nodiscard]] std::optional<std::string> find_unmirrored_offset(const LinkRunState& link, const OffsetsByGroup& source,
                                                                const OffsetsByGroup& mirrored);

// Until the cutover or the end of the workloads: tries to write to the mirrors, and reads their group offsets.
void probe_mirrors(LinkRunState& link, runtime::World& world);
// Reads every mirrored partition with read_committed, when no client writes any more.
void read_destination(LinkRunState& link, runtime::World& world, Instant deadline);

}  // namespace squall::scenarios
