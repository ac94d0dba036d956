// What is checked of batches before they are appended, and what is stamped into them.
#pragma once

#include <cstdint>
#include <expected>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/types.h"
#include "core/log/log_config.h"
#include "core/log/log_error.h"
#include "core/log/producers/producer_state.h"
#include "core/log/segment/batch_info.h"
#include "core/runtime/world.h"

namespace squall::log {

// The limit on a stored batch's decompressed records. It is independent of the settings, so an accepted batch stays readable
// after they change.
inline constexpr std::size_t decompressed_bytes_max = std::size_t{1} << 30U;

// The limit for a new batch: four times max.message.bytes, between 64 MiB and `decompressed_bytes_max`. It bounds the memory
// that a decompression bomb takes. Nothing waits while such a buffer is held, so each thread holds at most one.
[[nodiscard]] std::size_t decompression_limit(const LogConfig& config);

struct ValidationRequest {
  AppendOrigin origin{};
  const LogConfig* config = nullptr;
  std::int64_t now_ms = 0;
  Offset log_end;     // where the next record goes
  LeaderEpoch epoch;  // the leader's
};

// Checks every batch of `bytes` and describes it in `batches`. From a client or coordinator: length, magic, CRC, size limit,
// one batch per append (client), records well-formed, timestamps within bounds, keys where compaction needs them; the max
// timestamp is put right, or the log-append time set. From a leader: length, magic, CRC, offsets that rise from `log_end` on,
// epochs not above `epoch` (KAFKA-18723). Offsets of a client's batches are those it sent: `assign_offsets` comes after.
// May wait. It runs as a job, so no other fiber may use `bytes` or `batches`, or free `request.config`, until it returns.
std::expected<void, AppendError> validate(runtime::World& world, MutableBytes bytes, const ValidationRequest& request,
                                          std::vector<BatchInfo>& batches);

// Gives the batches the next offsets and the leader's epoch, in the bytes and in `batches`. Leaves the CRC alone: neither field
// is under it.
void assign_offsets(MutableBytes bytes, Offset first, LeaderEpoch epoch, std::vector<BatchInfo>& batches);

}  // namespace squall::log
