// The short form of a record batch whose values are workload payloads: about 50 bytes, and a few for each record that does not
// simply continue the one before it. Keys and headers are kept as they are. It exists only in memory.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/bytes.h"
#include "sim/model/payload.h"

namespace squall::scenarios {

// Replaces `descriptor`. `records` is the batch after its header, uncompressed.
// Returns the first payload's tag; nothing if there is none, or if a value is neither a payload nor null.
[[nodiscard]] std::optional<RecordTag> describe_batch(ByteView header, ByteView records, ByteBuffer& descriptor);

// Fills in the 61 bytes of the header, and returns the rest of the descriptor, which the functions below take.
ByteView generate_header(ByteView descriptor, MutableBytes header);
[[nodiscard]] std::uint64_t generated_records_size(ByteView rest);
// Generates the uncompressed records' bytes from position `at` on.
void generate_records(ByteView rest, MutableBytes into, std::uint64_t at, ByteBuffer& scratch);

}  // namespace squall::scenarios
