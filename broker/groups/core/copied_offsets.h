// Group offsets that a cluster link has copied from its source. The mirror may lose records after the copy, and other records
// get their offsets once it is writable. OffsetFetch therefore limits a copied offset to the end of the mirrored records.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/bytes.h"

namespace squall::broker {

// Adds the empty tagged field 0x5351, which Kafka skips. `value` is an encoded OffsetCommitValue with a topic id.
void mark_copied_offset(ByteBuffer& value);
// `value` is a valid, encoded OffsetCommitValue. Earlier builds marked a copy by version 2, which has no topic id.
[[nodiscard]] bool is_copied_offset(ByteView value);

// The leader epoch of a copy inside the broker. Neither the log nor a client gets it.
inline constexpr std::int32_t copied_offset_epoch = INT32_MIN + 1;

[[nodiscard]] constexpr std::int32_t visible_leader_epoch(std::int32_t epoch) {
  return epoch == copied_offset_epoch ? -1 : epoch;
}

[[nodiscard]] constexpr bool is_link_coordinator(std::string_view client_id) {
  return client_id.starts_with("squall-link-") && client_id.ends_with("-coordinator");
}

}  // namespace squall::broker
