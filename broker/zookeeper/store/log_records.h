// The records of a transaction log, as bytes (docs/reference/formats/ensemble.md).
//
// A log ends where its last whole record does: what a power cut has left of the rest is worth nothing. But a record tells, too,
// how far the log was durable when it was written. So where bytes are broken before that point, they were not torn by a power
// cut: the disk has lost something that others were told is safe, and the server must not go on as if it had never been there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "broker/zookeeper/ensemble/zab/history.h"
#include "core/base/bytes.h"

namespace squall::zookeeper {

// A log begins with a head, durable before the first record is written. Its salt goes into every checksum: so bytes that a
// client has stored are never taken for a record.
inline constexpr std::size_t log_head_bytes = 16;
void append_log_head(ByteBuffer& out, std::uint32_t salt);

// `durable`: the file is, up to this byte.
void append_log_record(ByteBuffer& out, const Entry& entry, std::uint32_t salt, std::uint64_t durable);

struct LogRecord {
  Entry entry;
  std::uint64_t end = 0;  // the byte behind it
};
struct LogScan {
  std::uint32_t salt = 0;
  std::vector<LogRecord> records;  // whole ones, with rising zxids
  std::uint64_t end = 0;           // of the last of them; what lies behind is torn. 0: not even the head is there
  std::uint64_t durable = 0;       // up to this byte, at most `end`, a record vouches for the disk
};
// Or what is broken that should not be.
[[nodiscard]] std::expected<LogScan, std::string> scan_log(ByteView bytes);

}  // namespace squall::zookeeper
