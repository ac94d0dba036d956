// The objects of a remote segment, format version 1 (docs/reference/formats/remote-segment.md). Pure.
//
//   CLUSTER/topic=NAME/TOPIC_ID-PARTITION/START-EPOCH-SEGMENT_ID.log     the segment file, byte for byte
//                                                               .index   SegmentIndex
//                                                               .state   SegmentEndState
//                                                               .end     the end offset, if the others do not give it
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tiered/metadata/remote_segment.h"
#include "core/base/bytes.h"
#include "core/log/segment/indexes.h"

namespace squall::broker {

enum class SegmentObject : std::uint8_t { data, index, state, end };
// Every complete segment has these.
inline constexpr std::array segment_objects{SegmentObject::data, SegmentObject::index, SegmentObject::state};

// The prefix of all topics that have had this name. Ends with a slash.
[[nodiscard]] std::string topic_prefix(std::string_view cluster_id, std::string_view topic);
// Ends with a slash.
[[nodiscard]] std::string partition_prefix(std::string_view cluster_id, const RemotePartitionId& partition);
[[nodiscard]] std::string object_key(std::string_view cluster_id, const RemotePartitionId& partition,
                                     const RemoteSegment& segment, SegmentObject object);

struct ObjectName {
  Offset start_offset{0};
  LeaderEpoch leader_epoch = no_epoch;
  Uuid segment;
};
// `name` is a key without its partition's prefix. Empty if `object_key` does not produce such a name.
[[nodiscard]] std::optional<ObjectName> parse_object_name(std::string_view name);

// A block ends with the first batch that makes it squall.remote.block.bytes long, or longer if there would be more blocks.
inline constexpr std::uint64_t segment_blocks_max = 16'384;
// A reader need not accept a larger .index or .state object, and none is written.
inline constexpr std::uint64_t small_object_bytes_max = std::uint64_t{256} << 20U;

// Whole batches of the data object. The table of blocks is the offset index, the time index and the list of checksums.
struct SegmentBlock {
  Offset base_offset{0};               // of its first batch
  std::int64_t max_timestamp_ms = -1;  // of this block alone
  std::uint32_t position = 0;
  std::uint32_t bytes = 0;
  std::uint32_t crc = 0;  // CRC32C of all its bytes
  bool operator==(const SegmentBlock&) const = default;
};

struct SegmentIndex {
  std::vector<SegmentBlock> blocks;  // not empty; they cover the data object without gaps
  // The transactions whose abort marker is in this segment, by marker offset.
  std::vector<log::TransactionIndex::Entry> aborted;
  // The first offset of the oldest transaction that is open at the segment's end; the end offset if none is. No later
  // segment aborts a record below it.
  Offset first_open_offset{0};

  // The block that holds `offset`; the first or last one if the offset is outside the segment.
  [[nodiscard]] std::size_t block_of(Offset offset) const;
  bool operator==(const SegmentIndex&) const = default;
};

// The state of the log at the segment's end offset, from which a new replica starts.
struct SegmentEndState {
  std::vector<log::EpochStart> epochs;  // from the uploader's log start offset on
  ByteBuffer producer_snapshot;         // core/log/producers/producer_snapshot.h
  bool operator==(const SegmentEndState&) const = default;
};

// Each object has the segment's id and a checksum. The decoders return what is wrong, also for another segment's object.
[[nodiscard]] ByteBuffer encode_segment_index(Uuid segment, const SegmentIndex& index);
[[nodiscard]] std::expected<SegmentIndex, std::string_view> decode_segment_index(ByteView bytes, const RemoteSegment& segment);
[[nodiscard]] ByteBuffer encode_segment_end_state(Uuid segment, const SegmentEndState& state);
[[nodiscard]] std::expected<SegmentEndState, std::string_view> decode_segment_end_state(ByteView bytes,
                                                                                        const RemoteSegment& segment);
[[nodiscard]] ByteBuffer encode_segment_end(const RemoteSegment& segment);
[[nodiscard]] std::expected<Offset, std::string_view> decode_segment_end(ByteView bytes, const RemoteSegment& segment);

}  // namespace squall::broker
