#include "raft/shell/flushed_offset.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/crc32c.h"
#include "core/log/files.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_topic.h"

namespace squall::raft {
namespace {

// A slot holds a CRC of the rest, a sequence number, the offset and the epoch. Each slot has its own disk block.
constexpr std::size_t slot_sequence_at = 4;
constexpr std::size_t slot_offset_at = 12;
constexpr std::size_t slot_epoch_at = 20;
constexpr std::size_t slot_bytes = 24;
constexpr std::size_t slot_distance = 4096;

std::array<std::uint8_t, slot_bytes> encode_slot(std::uint64_t sequence, OffsetAndEpoch end) {
  std::array<std::uint8_t, slot_bytes> slot{};
  store_be(&slot[slot_sequence_at], sequence);
  store_be(&slot[slot_offset_at], end.offset.value());
  store_be(&slot[slot_epoch_at], end.epoch.value());
  store_be(slot.data(), crc32c(ByteView{slot}.subspan(slot_sequence_at)));
  return slot;
}

}  // namespace

std::optional<OffsetAndEpoch> parse_flushed_offset(ByteView bytes) {
  std::optional<OffsetAndEpoch> newest;
  std::uint64_t newest_sequence = 0;
  for (const std::size_t position : {std::size_t{0}, slot_distance}) {
    if (bytes.size() < position + slot_bytes) continue;
    const ByteView slot = bytes.subspan(position, slot_bytes);
    const auto sequence = load_be<std::uint64_t>(&slot[slot_sequence_at]);
    if (load_be<std::uint32_t>(slot.data()) != crc32c(slot.subspan(slot_sequence_at)) || sequence < newest_sequence) continue;
    newest_sequence = sequence;
    newest = OffsetAndEpoch{.epoch = LeaderEpoch{load_be<std::int32_t>(&slot[slot_epoch_at])},
                            .offset = Offset{load_be<std::int64_t>(&slot[slot_offset_at])}};
  }
  return newest;
}

MetadataLogResult<FlushedOffset> FlushedOffset::read(runtime::World& world, const std::string& dir, std::string_view name) {
  FlushedOffset flushed{world, dir + "/" + std::string{name}};
  const auto bytes = log::read_file(world, flushed.path_);
  if (!bytes) return std::unexpected(disk_failure(flushed.path_, "read", bytes.error()));
  const std::optional<ByteBuffer>& content = *bytes;
  if (!content) return flushed;
  flushed.value_ = parse_flushed_offset(*content);
  if (!flushed.value_) {
    world.emit(runtime::EventName::checkpoint_ignored, {{"partition", metadata_log_name}, {"file", name}});
  }
  return flushed;
}

runtime::Result<void> FlushedOffset::write(OffsetAndEpoch end) {
  value_ = end;
  const auto slot = encode_slot(++sequence_, end);
  // After a failure, the next write replaces the whole file.
  std::shared_ptr<runtime::File> file = std::exchange(file_, nullptr);
  if (file == nullptr) {
    ByteBuffer bytes(slot_distance + slot_bytes);
    std::ranges::copy(slot, bytes.data());
    std::ranges::copy(slot, &bytes[slot_distance]);
    if (auto written = log::write_file_atomically(*world_, path_, bytes); !written) return written;
    auto opened = world_->open(path_, runtime::OpenMode::create);
    if (!opened) return std::unexpected(opened.error());
    file = std::move(*opened);
  } else {
    if (auto written = runtime::pwrite_all(*file, slot, (sequence_ % 2) * slot_distance); !written) return written;
    if (auto synced = file->sync(); !synced) return synced;
  }
  file_ = std::move(file);
  return {};
}

MetadataLogResult<void> FlushedOffset::raise_to(OffsetAndEpoch end) {
  if (file_ != nullptr && end <= value_) return {};
  const auto written = write(std::max(end, value_.value_or(end)));
  if (written || written.error() == runtime::IoError::no_space) return {};
  return std::unexpected(disk_failure(path_, "write", written.error()));
}

MetadataLogResult<void> FlushedOffset::lower_to(OffsetAndEpoch end) {
  if (!value_ || (file_ != nullptr && *value_ <= end)) return {};
  const auto written = write(std::min(end, *value_));
  if (!written && written.error() == runtime::IoError::no_space) return discard();
  if (!written) return std::unexpected(disk_failure(path_, "write", written.error()));
  return {};
}

MetadataLogResult<void> FlushedOffset::discard() {
  value_.reset();
  file_ = nullptr;
  auto removed = log::remove_if_exists(*world_, path_);
  if (removed) removed = world_->sync_dir(log::parent_of(path_));
  if (!removed) return std::unexpected(disk_failure(path_, "remove", removed.error()));
  return {};
}

}  // namespace squall::raft
