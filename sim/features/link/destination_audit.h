// The harness's own requests to the destination of a link, and the checks on their responses. All functions may wait.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/client/producer.h"
#include "sim/features/link/cutover_rules.h"
#include "sim/features/link/link_state.h"

namespace squall::scenarios {

// The commits of the scenario's groups on the mirrored topics, in one of the clusters. Nothing if a request fails.
[[nodiscard]] std::optional<OffsetsByGroup> fetch_group_offsets(const LinkRunState& link, client::Cluster& cluster,
                                                                bool require_stable = false);
// Judges the destination's offsets, before any client commits there.
void judge_mirrored_offsets(LinkRunState& link, const OffsetsByGroup& mirrored);
// Whether the mirror is active or promoted. Only then must it have all records and group offsets of its source.
[[nodiscard]] bool is_complete_mirror(const LinkRunState& link, const std::string& topic);
[[nodiscard]] std::string unmirrored_offset_text(const OffsetsByGroup::key_type& key, Offset committed, Offset mirrored);

// Its key is unique, so that compaction keeps it.
[[nodiscard]] client::Result<Offset> write_probe_record(client::Producer& producer, const client::TopicPartition& partition,
                                                        const RecordTag& tag);
// Until the cutover or the end of the workloads: tries to write to the mirrors, and reads their group offsets.
void probe_mirrors(LinkRunState& link, runtime::World& world);
// Reads every mirrored partition with read_committed, when no client writes any more. `limit` is for each partition.
void read_destination(LinkRunState& link, runtime::World& world, Duration limit);

// May wait. Describes and alters the link, and deletes it if all its mirrors are writable.
void audit_link_administration(LinkRunState& link, runtime::World& world, Instant deadline);

}  // namespace squall::scenarios
