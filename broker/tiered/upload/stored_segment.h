// Rebuilds the metadata of a remote segment from its objects, after __remote_log_metadata has lost its records.
#pragma once

#include <string_view>

#include "broker/tiered/segment_layout.h"
#include "broker/tiered/store/object_store.h"

namespace squall::broker {

// May wait. `data` is the listing of the segment's data object, and `name` its parsed name. Reads the index, the end state
// and the last block. Returns `not_found` for an incomplete copy, and `corrupt` if the objects do not agree.
// The result has no `broker`, `created_ms` or `metadata_offset`.
[[nodiscard]] StoreResult<RemoteSegment> read_stored_segment(ObjectStore& store, std::string_view cluster_id,
                                                             const RemotePartitionId& partition, const ObjectName& name,
                                                             const ObjectInfo& data);

// May wait. The same, but it lists the data object first.
[[nodiscard]] StoreResult<RemoteSegment> find_stored_segment(ObjectStore& store, std::string_view cluster_id,
                                                             const RemotePartitionId& partition, const ObjectName& name);

}  // namespace squall::broker
