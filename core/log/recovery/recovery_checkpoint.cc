#include "core/log/recovery/recovery_checkpoint.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <mutex>
#include <span>
#include <string>
#include <utility>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/reached.h"
#include "core/log/files.h"
#include "core/log/partition/log_state.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

// The file is a sequence of 64-bit numbers, followed by the five parts whose sizes they give.
struct CheckpointHead {
  enum Field : std::uint8_t { crc, version, base, end, size, hash, first_batch, last_position, last_hash, first_part };
  static constexpr std::size_t parts = 5;
  static constexpr std::size_t field_bytes = sizeof(std::uint64_t);
  static constexpr std::size_t bytes = (first_part + parts) * field_bytes;
  static constexpr std::uint64_t current_version = 1;
  static constexpr std::uint64_t unknown = UINT64_MAX;
  using Numbers = std::array<std::uint64_t, first_part + parts>;
};

struct ParsedCheckpoint {
  RecoveryCheckpoint checkpoint;
  std::uint64_t last_position = 0;
  std::uint64_t last_hash = 0;
};

std::string recovery_checkpoint_path(const LogState& log) { return log.path + "/" + std::string{recovery_checkpoint_name}; }

// A producer snapshot has only the last batch of each producer, but a producer retries up to five.
using EarlierBatch = std::array<std::int64_t, 5>;

ByteBuffer encode_earlier_batches(const ProducerStateManager& producers) {
  ByteBuffer bytes;
  for (const auto& [id, entry] : producers.producers()) {
    const std::span<const KeptBatch> kept = entry.batches();
    for (const KeptBatch& batch : kept.first(kept.empty() ? 0 : kept.size() - 1)) {
      for (const std::int64_t number :
           EarlierBatch{id.value(), batch.last_sequence, batch.last_offset.value(), batch.offset_delta, batch.timestamp_ms}) {
        bytes.resize(bytes.size() + sizeof number);
        store_be(&bytes[bytes.size() - sizeof number], number);
      }
    }
  }
  return bytes;
}

// Both lists are sorted by producer id.
bool add_earlier_batches(ByteView bytes, std::vector<ProducerEntry>& producers) {
  const auto number = [&bytes](std::size_t index) { return load_be<std::int64_t>(&bytes[index * sizeof(std::int64_t)]); };
  for (ProducerEntry& entry : producers) {
    if (entry.batches().empty()) continue;
    const KeptBatch last = entry.batches().back();
    entry.clear();
    for (; bytes.size() >= sizeof(EarlierBatch) && number(0) == entry.producer_id.value();
         bytes = bytes.subspan(sizeof(EarlierBatch))) {
      entry.keep({.last_sequence = static_cast<std::int32_t>(number(1)),
                  .last_offset = Offset{number(2)},
                  .offset_delta = static_cast<std::int32_t>(number(3)),
                  .timestamp_ms = number(4)});
    }
    entry.keep(last);
  }
  return bytes.empty();
}

// The caller holds the write lock.
std::optional<ByteBuffer> encode_recovery_checkpoint(LogState& log, Segment& segment) {
  using Head = CheckpointHead;
  const std::size_t producer_count = log.producers.producers().size();
  const ByteBuffer producers = encode_producer_snapshot(log.world, log.producers);
  const auto last = segment.find(log.log_end - 1).value_or(std::nullopt);
  const auto transactions = segment.transactions();
  if (!last || !transactions || log.producers.producers().size() != producer_count) return std::nullopt;  // some have expired
  if (bytes_without_checkpoint(log) == 0 || &log.active() != &segment) return std::nullopt;
  if (last->position + last->bytes != segment.size()) return std::nullopt;
  const SegmentChecksums& sums = segment.integrity.checksums;
  Head::Numbers numbers{0,
                        Head::current_version,
                        static_cast<std::uint64_t>(segment.base_offset().value()),
                        static_cast<std::uint64_t>(log.log_end.value()),
                        segment.size(),
                        sums.hash.value_or(Head::unknown),
                        sums.first_batch ? *sums.first_batch : Head::unknown,
                        last->position,
                        batch_hash(*last)};
  std::array<ByteBuffer, Head::parts> parts{{{}, {}, {}, producers, encode_earlier_batches(log.producers)}};
  segment.indexes()->offsets.encode(0, parts[0]);
  segment.indexes()->times.encode(0, parts[1]);
  (*transactions)->encode(0, parts[2]);
  ByteBuffer bytes(Head::bytes);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    numbers[Head::first_part + i] = parts[i].size();
    bytes.insert(bytes.end(), parts[i].begin(), parts[i].end());
  }
  for (std::size_t i = 0; i < numbers.size(); ++i) store_be(&bytes[i * Head::field_bytes], numbers[i]);
  store_be<std::uint64_t>(bytes.data(), crc32c(ByteView{bytes}.subspan(Head::field_bytes)));
  return bytes;
}

std::optional<ParsedCheckpoint> parse_recovery_checkpoint(ByteView bytes) {
  using Head = CheckpointHead;
  if (bytes.size() < Head::bytes) return std::nullopt;
  Head::Numbers numbers{};
  for (std::size_t i = 0; i < numbers.size(); ++i) numbers[i] = load_be<std::uint64_t>(&bytes[i * Head::field_bytes]);
  if (numbers[Head::crc] != crc32c(bytes.subspan(Head::field_bytes)) || numbers[Head::version] != Head::current_version)
    return std::nullopt;
  bytes = bytes.subspan(Head::bytes);
  std::array<ByteView, Head::parts> parts{};
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (numbers[Head::first_part + i] > bytes.size()) return std::nullopt;
    parts[i] = bytes.first(numbers[Head::first_part + i]);
    bytes = bytes.subspan(parts[i].size());
  }
  SegmentRecord segment{.base = Offset{static_cast<std::int64_t>(numbers[Head::base])},
                        .end = Offset{static_cast<std::int64_t>(numbers[Head::end])},
                        .size = numbers[Head::size]};
  if (numbers[Head::hash] != Head::unknown) segment.checksums.hash = numbers[Head::hash];
  if (numbers[Head::first_batch] != Head::unknown)
    segment.checksums.first_batch = static_cast<std::uint32_t>(numbers[Head::first_batch]);
  auto offsets = OffsetIndex::decode(parts[0], segment.size);
  auto times = TimeIndex::decode(parts[1]);
  auto transactions = TransactionIndex::decode(parts[2], segment.base);
  auto producers = decode_producer_snapshot(parts[3], segment.end);
  if (!offsets || !times || !transactions || !producers || numbers[Head::last_position] >= segment.size) return std::nullopt;
  if (!add_earlier_batches(parts[4], *producers)) return std::nullopt;
  return ParsedCheckpoint{.checkpoint = {.segment = segment,
                                         .offsets = *std::move(offsets),
                                         .times = *std::move(times),
                                         .transactions = *std::move(transactions),
                                         .producers = *std::move(producers)},
                          .last_position = numbers[Head::last_position],
                          .last_hash = numbers[Head::last_hash]};
}

}  // namespace

std::uint64_t bytes_without_checkpoint(const LogState& log) {
  if (log.lacks_files || !is_partition_log(log.partition) || !log.usable()) return 0;
  const Segment& segment = log.active();
  const bool is_settled = !log.needs_replay && !log.lacks_remote_ids && !log.truncating && log.snapshots_pending == 0 &&
                          log.moves_in_progress == 0 && !log.has_unchecked_gaps() && !log.dir->damage_of(log.partition);
  if (!is_settled || !segment.has_verified_indexes() || segment.sealed()) return 0;
  return segment.size() - std::min(segment.size(), segment.integrity.checkpointed_size);
}

bool is_checkpoint_due(const LogState& log) {
  const std::uint64_t growth = bytes_without_checkpoint(log);
  if (growth < log.dir->checkpoint_bytes_min) return false;
  // A large checkpoint must not cost more than a fraction of the bytes that it saves reading.
  constexpr std::uint64_t small_bytes = std::uint64_t{64} << 10U;
  constexpr std::uint64_t growth_per_byte = 8;
  const std::uint64_t bytes =
      (log.active().indexes()->offsets.entries().size() * (OffsetIndex::entry_bytes + TimeIndex::entry_bytes)) +
      (log.producers.producers().size() * (snapshot_entry_bytes + sizeof(EarlierBatch)));
  return bytes <= small_bytes || growth >= growth_per_byte * bytes;
}

std::uint64_t read_checkpointed_size(LogState& log) {
  using Head = CheckpointHead;
  std::array<std::uint8_t, Head::bytes> head{};
  const auto file = log.world.open(recovery_checkpoint_path(log), runtime::OpenMode::read);
  if (!file || !runtime::pread_full(**file, head, 0)) return 0;
  const auto field = [&head](Head::Field which) { return load_be<std::uint64_t>(&head[which * Head::field_bytes]); };
  const bool matches =
      std::cmp_equal(field(Head::base), log.active().base_offset().value()) && field(Head::size) <= log.active().size();
  return matches ? field(Head::size) : 0;
}

void write_recovery_checkpoint(LogState& log) {
  const auto inside = log.background.enter();
  // A holder of the write lock may be waiting for this gate to empty. A busy log gets its checkpoint at its next free moment.
  constexpr int attempts_max = 20;
  std::unique_lock turn{log.writing, std::defer_lock};
  for (int attempt = 0; inside && attempt < attempts_max && log.usable() && !turn.owns_lock(); ++attempt) {
    if (log.writing.lock_until(log.world.now() + std::chrono::milliseconds{50})) turn = {log.writing, std::adopt_lock};
  }
  if (!turn.owns_lock() || bytes_without_checkpoint(log) == 0) return;
  const std::shared_ptr<Segment> segment = log.segments.back();
  const SegmentPoint point{segment->size(), log.log_end};
  const auto changes = [&log] { return log.truncations + log.swaps + log.producer_rebuilds; };
  const std::uint64_t changes_before = changes();
  const std::optional<ByteBuffer> bytes = encode_recovery_checkpoint(log, *segment);
  turn.unlock();
  if (!bytes || !log.flush_until(point.offset)) return;
  if (!log.dir->stopping()) reached<"log: a log is flushed for a recovery checkpoint">();
  const std::unique_lock no_swap{log.swapping, std::try_to_lock};
  if (!no_swap || changes() != changes_before || &log.active() != segment.get() || bytes_without_checkpoint(log) == 0) return;
  SQUALL_ASSERT(point.offset <= log.recovery_point, "a recovery checkpoint covers only flushed records");
  const std::string path = recovery_checkpoint_path(log);
  log.has_recovery_checkpoint = true;
  auto done = write_file_atomically(log.world, path, *bytes);
  if (done && changes() != changes_before) {
    log.has_recovery_checkpoint = true;
    done = remove_recovery_checkpoint(log);
  } else if (done) {
    segment->integrity.checkpointed_size = point.position;
  }
  if (!done && (done.error() == runtime::IoError::no_space || done.error() == runtime::IoError::too_many_open))
    done = remove_if_exists(log.world, path + std::string{temporary_suffix});
  if (!done) (void)log.failed(done.error(), recovery_checkpoint_name);
}

std::expected<std::optional<RecoveryCheckpoint>, LogError> read_recovery_checkpoint(LogState& log, std::size_t index) {
  const auto bytes = read_file(log.world, recovery_checkpoint_path(log));
  auto parsed = parse_recovery_checkpoint(bytes.value_or(std::nullopt).value_or(ByteBuffer{}));
  if (!parsed) {
    log.world.emit(runtime::EventName::checkpoint_ignored, {{"partition", log.name()},
                                                            {"file", recovery_checkpoint_name},
                                                            {"reason", bytes ? "it is corrupt" : to_string(bytes.error())}});
    return std::nullopt;
  }
  const Segment& segment = *log.segments[index];
  const SegmentRecord& record = parsed->checkpoint.segment;
  if (record.base != segment.base_offset() || record.size > segment.size()) return std::nullopt;
  BatchScanner scanner{*segment.file(), parsed->last_position, record.size};
  BatchInfo last;
  const auto found = scanner.next(last);
  if (!found && found.error().code == LogError::storage_error) return log.failed(found.error(), "recover");
  if (!found.value_or(false) || batch_hash(last) != parsed->last_hash) {
    reached<"log: a recovery checkpoint describes other batches">();
    return std::nullopt;
  }
  // A truncation removes epochs before their batches. After a crash in between, only those batches restore them.
  if (log.epochs.at(last.last_offset) != last.leader_epoch) return std::nullopt;
  return std::move(parsed->checkpoint);
}

runtime::Result<void> remove_recovery_checkpoint(LogState& log) {
  ++log.producer_rebuilds;
  if (!log.has_recovery_checkpoint) return {};
  auto done = remove_if_exists(log.world, recovery_checkpoint_path(log));
  if (done) done = log.world.sync_dir(log.path);
  if (done) log.has_recovery_checkpoint = false;
  log.active().integrity.checkpointed_size = 0;
  return done;
}

}  // namespace squall::log
