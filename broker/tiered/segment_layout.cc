#include "broker/tiered/segment_layout.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/crc32c.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/protocol/reader.h"
#include "core/protocol/writer.h"

namespace squall::broker {
namespace {

constexpr std::array<std::string_view, 4> segment_object_suffixes{".log", ".index", ".state", ".end"};
constexpr std::uint32_t index_object_magic = 0x53'51'49'58;  // "SQIX"
constexpr std::uint32_t state_object_magic = 0x53'51'53'54;  // "SQST"
constexpr std::uint32_t end_object_magic = 0x53'51'45'4E;    // "SQEN"
constexpr std::int16_t small_object_version = 1;
constexpr std::size_t small_object_crc_bytes = 4;

// A cluster id may be any text.
std::string key_component(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    const bool is_plain = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '-';
    escaped += is_plain ? std::string(1, c) : fmt::format("={:02x}", static_cast<unsigned char>(c));
  }
  return escaped;
}

template <class Body>
ByteBuffer encode_small_object(std::uint32_t magic, Uuid segment, Body body) {
  ByteBuffer bytes;
  {
    protocol::Writer writer{bytes};
    writer.integer(magic);
    writer.integer(small_object_version);
    writer.integer(segment.most_significant);
    writer.integer(segment.least_significant);
    body(writer);
  }
  const std::uint32_t crc = crc32c(bytes);
  bytes.resize(bytes.size() + small_object_crc_bytes);
  store_be(bytes.data() + bytes.size() - small_object_crc_bytes, crc);
  return bytes;
}

std::expected<ByteView, std::string_view> small_object_body(ByteView bytes, std::uint32_t magic, Uuid segment) {
  if (bytes.size() < small_object_crc_bytes) return std::unexpected("it is too short");
  const ByteView covered = bytes.first(bytes.size() - small_object_crc_bytes);
  if (crc32c(covered) != load_be<std::uint32_t>(bytes.data() + covered.size())) return std::unexpected("its checksum is wrong");
  protocol::Reader reader{covered};
  if (reader.integer<std::uint32_t>() != magic) return std::unexpected("it is another kind of object");
  if (reader.integer<std::int16_t>() != small_object_version) return std::unexpected("a later release has written it");
  Uuid id;
  reader.value(id);
  if (reader.failed() || id != segment) return std::unexpected("it belongs to another segment");
  return reader.rest();
}

// Fails the reader unless that many rows follow.
std::size_t read_row_count(protocol::Reader& reader, std::size_t row_bytes) {
  const std::size_t count = reader.integer<std::uint32_t>();
  if (count <= reader.remaining() / row_bytes) return count;
  reader.fail("too many rows");
  return 0;
}

Offset read_layout_offset(protocol::Reader& reader) { return Offset{reader.integer<std::int64_t>()}; }

bool blocks_cover_segment(const std::vector<SegmentBlock>& blocks, const RemoteSegment& segment) {
  std::uint64_t position = 0;
  Offset lowest = segment.start_offset;
  for (const SegmentBlock& block : blocks) {
    if (block.position != position || block.bytes == 0) return false;
    if (block.base_offset < lowest || block.base_offset >= segment.end_offset) return false;
    position += block.bytes;
    lowest = block.base_offset + 1;
  }
  return !blocks.empty() && position == segment.size_bytes;
}

}  // namespace

std::string topic_prefix(std::string_view cluster_id, std::string_view topic) {
  return fmt::format("{}/topic={}/", key_component(cluster_id), topic);
}

std::string partition_prefix(std::string_view cluster_id, const RemotePartitionId& partition) {
  return fmt::format("{}{}-{}/", topic_prefix(cluster_id, partition.topic), partition.topic_id.to_string(),
                     partition.partition);
}

std::string object_key(std::string_view cluster_id, const RemotePartitionId& partition, const RemoteSegment& segment,
                       SegmentObject object) {
  return fmt::format("{}{:020}-{}-{}{}", partition_prefix(cluster_id, partition), segment.start_offset.value(),
                     segment.leader_epoch.value(), segment.id.to_string(),
                     segment_object_suffixes.at(static_cast<std::size_t>(object)));
}

std::optional<ObjectName> parse_object_name(std::string_view name) {
  constexpr std::size_t offset_digits = 20;
  const std::size_t epoch_end = name.find('-', offset_digits + 1);
  const std::size_t dot = name.rfind('.');
  if (name.find('-') != offset_digits || dot == std::string_view::npos || epoch_end >= dot) return std::nullopt;
  if (std::ranges::find(segment_object_suffixes, name.substr(dot)) == segment_object_suffixes.end()) return std::nullopt;
  const auto start = log::parse_number<std::int64_t>(name.substr(0, offset_digits));
  const auto epoch = log::parse_number<std::int32_t>(name.substr(offset_digits + 1, epoch_end - offset_digits - 1));
  const auto id = Uuid::parse(name.substr(epoch_end + 1, dot - epoch_end - 1));
  if (!start || !epoch || !id) return std::nullopt;
  return ObjectName{.start_offset = Offset{*start}, .leader_epoch = LeaderEpoch{*epoch}, .segment = *id};
}

std::size_t SegmentIndex::block_of(Offset offset) const {
  const auto after = std::ranges::upper_bound(blocks, offset, {}, &SegmentBlock::base_offset);
  return after == blocks.begin() ? 0 : static_cast<std::size_t>(after - blocks.begin()) - 1;
}

ByteBuffer encode_segment_index(Uuid segment, const SegmentIndex& index) {
  return encode_small_object(index_object_magic, segment, [&](protocol::Writer& writer) {
    writer.integer(index.first_open_offset.value());
    writer.integer(static_cast<std::uint32_t>(index.blocks.size()));
    for (const SegmentBlock& block : index.blocks) {
      writer.integer(block.base_offset.value());
      writer.integer(block.max_timestamp_ms);
      for (const std::uint32_t number : {block.position, block.bytes, block.crc}) writer.integer(number);
    }
    writer.integer(static_cast<std::uint32_t>(index.aborted.size()));
    for (const log::TransactionIndex::Entry& entry : index.aborted) {
      writer.integer(entry.producer_id.value());
      for (const Offset offset : {entry.first_offset, entry.last_offset, entry.last_stable_offset}) {
        writer.integer(offset.value());
      }
    }
  });
}

std::expected<SegmentIndex, std::string_view> decode_segment_index(ByteView bytes, const RemoteSegment& segment) {
  constexpr std::size_t block_row_bytes = 28;
  constexpr std::size_t aborted_row_bytes = 32;
  const auto body = small_object_body(bytes, index_object_magic, segment.id);
  if (!body) return std::unexpected(body.error());
  protocol::Reader reader{*body};
  SegmentIndex index;
  index.first_open_offset = read_layout_offset(reader);
  index.blocks.resize(read_row_count(reader, block_row_bytes));
  for (SegmentBlock& block : index.blocks) {
    block.base_offset = read_layout_offset(reader);
    reader.value(block.max_timestamp_ms);
    for (std::uint32_t* number : {&block.position, &block.bytes, &block.crc}) reader.value(*number);
  }
  index.aborted.resize(read_row_count(reader, aborted_row_bytes));
  for (log::TransactionIndex::Entry& entry : index.aborted) {
    entry.producer_id = ProducerId{reader.integer<std::int64_t>()};
    for (Offset* offset : {&entry.first_offset, &entry.last_offset, &entry.last_stable_offset}) {
      *offset = read_layout_offset(reader);
    }
  }
  if (reader.failed() || reader.remaining() != 0) return std::unexpected("its length is wrong");
  if (!blocks_cover_segment(index.blocks, segment)) return std::unexpected("its blocks do not match the segment");
  if (!std::ranges::is_sorted(index.aborted, {}, &log::TransactionIndex::Entry::last_offset)) {
    return std::unexpected("its aborted transactions are out of order");
  }
  return index;
}

ByteBuffer encode_segment_end_state(Uuid segment, const SegmentEndState& state) {
  return encode_small_object(state_object_magic, segment, [&](protocol::Writer& writer) {
    writer.integer(static_cast<std::uint32_t>(state.epochs.size()));
    for (const log::EpochStart& entry : state.epochs) {
      writer.integer(entry.epoch.value());
      writer.integer(entry.start.value());
    }
    writer.raw(state.producer_snapshot);
  });
}

std::expected<SegmentEndState, std::string_view> decode_segment_end_state(ByteView bytes, const RemoteSegment& segment) {
  constexpr std::size_t epoch_row_bytes = 12;
  const auto body = small_object_body(bytes, state_object_magic, segment.id);
  if (!body) return std::unexpected(body.error());
  protocol::Reader reader{*body};
  SegmentEndState state;
  state.epochs.resize(read_row_count(reader, epoch_row_bytes));
  for (log::EpochStart& entry : state.epochs) {
    entry.epoch = LeaderEpoch{reader.integer<std::int32_t>()};
    entry.start = read_layout_offset(reader);
  }
  if (reader.failed()) return std::unexpected("its length is wrong");
  if (!are_valid_epochs(state.epochs, segment.end_offset)) return std::unexpected("its leader epochs are invalid");
  if (!log::decode_producer_snapshot(reader.rest(), segment.end_offset))
    return std::unexpected("its producer snapshot is invalid");
  state.producer_snapshot.assign(reader.rest().begin(), reader.rest().end());
  return state;
}

ByteBuffer encode_segment_end(const RemoteSegment& segment) {
  return encode_small_object(end_object_magic, segment.id,
                             [&](protocol::Writer& writer) { writer.integer(segment.end_offset.value()); });
}

std::expected<Offset, std::string_view> decode_segment_end(ByteView bytes, const RemoteSegment& segment) {
  const auto body = small_object_body(bytes, end_object_magic, segment.id);
  if (!body) return std::unexpected(body.error());
  if (body->size() != sizeof(std::int64_t)) return std::unexpected("its length is wrong");
  return Offset{load_be<std::int64_t>(body->data())};
}

}  // namespace squall::broker
