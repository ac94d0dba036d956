#include "core/log/producers/producer_snapshot.h"

#include "core/base/crc32c.h"
#include "core/log/producers/paced_producers.h"

namespace squall::log {
namespace {

constexpr std::int16_t snapshot_version = 1;
constexpr std::size_t snapshot_crc_at = 2;
constexpr std::size_t covered_from = 6;
constexpr std::size_t entries_from = 10;

template <class T>
void put(std::uint8_t*& at, T value) {
  store_be(at, value);
  at += sizeof value;
}

template <class T>
T take(const std::uint8_t*& at) {
  const T value = load_be<T>(at);
  at += sizeof value;
  return value;
}

ByteBuffer begin_snapshot(std::size_t producers) {
  ByteBuffer bytes(entries_from);
  bytes.reserve(entries_from + (producers * snapshot_entry_bytes));
  return bytes;
}

void add_to_snapshot(ByteBuffer& bytes, ProducerId id, const ProducerEntry& entry) {
  bytes.resize(bytes.size() + snapshot_entry_bytes);
  std::uint8_t* at = &bytes[bytes.size() - snapshot_entry_bytes];
  const KeptBatch last = entry.batches().empty() ? KeptBatch{} : entry.batches().back();
  put(at, id.value());
  put(at, entry.producer_epoch.value());
  put(at, last.last_sequence);
  put(at, last.last_offset.value());
  put(at, last.offset_delta);
  put(at, entry.last_timestamp_ms);
  put(at, entry.coordinator_epoch);
  put(at, entry.current_txn_first_offset.value());
}

ByteBuffer finish_snapshot(ByteBuffer bytes) {
  store_be(bytes.data() + covered_from, static_cast<std::int32_t>((bytes.size() - entries_from) / snapshot_entry_bytes));
  store_be(bytes.data(), snapshot_version);
  store_be(bytes.data() + snapshot_crc_at, crc32c(ByteView{bytes}.subspan(covered_from)));
  return bytes;
}

}  // namespace

ByteBuffer encode_producer_snapshot(const std::map<ProducerId, ProducerEntry>& producers) {
  ByteBuffer bytes = begin_snapshot(producers.size());
  for (const auto& [id, entry] : producers) add_to_snapshot(bytes, id, entry);
  return finish_snapshot(std::move(bytes));
}

ByteBuffer encode_producer_snapshot(runtime::World& world, const ProducerStateManager& producers) {
  ByteBuffer bytes = begin_snapshot(producers.producers().size());
  for_each_producer(world, producers, [&](ProducerId id, const ProducerEntry& entry) { add_to_snapshot(bytes, id, entry); });
  return runtime::compute_if_large(world, bytes.size() / snapshot_entry_bytes,
                                   [&] { return finish_snapshot(std::move(bytes)); });
}

std::expected<std::vector<ProducerEntry>, std::string_view> decode_producer_snapshot(ByteView bytes, Offset taken_at) {
  if (bytes.size() < entries_from) return std::unexpected("too short");
  if (load_be<std::int16_t>(bytes.data()) != snapshot_version) return std::unexpected("unknown version");
  if (load_be<std::uint32_t>(bytes.data() + snapshot_crc_at) != crc32c(bytes.subspan(covered_from)))
    return std::unexpected("bad CRC");
  const auto count = load_be<std::int32_t>(bytes.data() + covered_from);
  if (count < 0 || bytes.size() != entries_from + static_cast<std::size_t>(count) * snapshot_entry_bytes) {
    return std::unexpected("count and length disagree");
  }
  std::vector<ProducerEntry> entries(static_cast<std::size_t>(count));
  const std::uint8_t* at = bytes.data() + entries_from;
  for (ProducerEntry& entry : entries) {
    entry.producer_id = ProducerId{take<std::int64_t>(at)};
    entry.producer_epoch = ProducerEpoch{take<std::int16_t>(at)};
    KeptBatch last;
    last.last_sequence = take<std::int32_t>(at);
    last.last_offset = Offset{take<std::int64_t>(at)};
    last.offset_delta = take<std::int32_t>(at);
    entry.last_timestamp_ms = last.timestamp_ms = take<std::int64_t>(at);
    entry.coordinator_epoch = take<std::int32_t>(at);
    entry.current_txn_first_offset = Offset{take<std::int64_t>(at)};
    if (entry.producer_id <= no_producer || last.offset_delta < 0) return std::unexpected("an impossible entry");
    // The CRC does not cover the file name, so it also passes for the snapshot of a later offset.
    if (last.last_offset >= taken_at || entry.current_txn_first_offset >= taken_at)
      return std::unexpected("taken at a later offset");
    if (last.last_offset > no_offset) entry.keep(last);
  }
  return entries;
}

}  // namespace squall::log
