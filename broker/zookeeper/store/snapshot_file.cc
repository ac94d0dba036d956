#include "broker/zookeeper/store/snapshot_file.h"

#include <fmt/format.h>

#include "core/base/crc32c.h"
#include "core/runtime/cost.h"

namespace squall::zookeeper {
namespace {

constexpr std::string_view snapshot_magic = "squallzs";
constexpr std::uint32_t snapshot_version = 1;
constexpr std::size_t snapshot_head_bytes = 16;
// Before each piece: its length and its checksum.
constexpr std::size_t piece_head_bytes = 8;

}  // namespace

NodeResult<SnapshotFile> SnapshotFile::create(runtime::World& world, std::string path) {
  auto file = world.open(path, runtime::OpenMode::create);
  if (!file) return disk_error(path, "create", file.error());
  if (const auto emptied = (*file)->truncate(0); !emptied) return disk_error(path, "write", emptied.error());
  ByteBuffer head{snapshot_magic.begin(), snapshot_magic.end()};
  head.resize(snapshot_head_bytes);
  store_be(head.data() + snapshot_magic.size(), snapshot_version);
  if (const auto written = runtime::pwrite_all(**file, head, 0); !written) return disk_error(path, "write", written.error());
  SnapshotFile snapshot{world, std::move(path), std::move(*file)};
  snapshot.size_ = head.size();
  return snapshot;
}

NodeResult<void> SnapshotFile::add(ByteView piece) {
  world_->charge(runtime::Cost::checksummed_byte, piece.size());
  frame_.resize(piece_head_bytes);
  store_be(frame_.data(), static_cast<std::uint32_t>(piece.size()));
  store_be(frame_.data() + sizeof(std::uint32_t), crc32c(piece));
  frame_.insert(frame_.end(), piece.begin(), piece.end());
  if (const auto written = runtime::pwrite_all(*file_, frame_, size_); !written) {
    return disk_error(path_, "write", written.error());
  }
  size_ += frame_.size();
  return {};
}

NodeResult<void> SnapshotFile::finish() {
  if (const auto synced = file_->sync(); !synced) return disk_error(path_, "sync", synced.error());
  return {};
}

NodeResult<std::shared_ptr<const TreeImage>> read_snapshot(runtime::World& world, const std::string& path) {
  const auto file = world.open(path, runtime::OpenMode::read);
  if (!file) return disk_error(path, "open", file.error());
  const auto size = (*file)->size();
  if (!size) return disk_error(path, "read", size.error());
  std::uint64_t at = 0;
  ByteBuffer bytes;
  const auto read = [&](std::uint64_t count) -> NodeResult<void> {
    if (count > *size - at) return broken_file(path, "it is truncated");
    bytes.resize(count);
    const auto got = runtime::pread_full(**file, bytes, at);
    if (!got) return disk_error(path, "read", got.error());
    if (*got < count) return broken_file(path, "it is truncated");
    at += count;
    return {};
  };

  if (const auto head = read(snapshot_head_bytes); !head) return std::unexpected(head.error());
  if (!as_text(bytes).starts_with(snapshot_magic) ||
      load_be<std::uint32_t>(bytes.data() + snapshot_magic.size()) != snapshot_version) {
    return broken_file(path, "it does not start with a supported snapshot header");
  }
  ImageReader reader;
  while (!reader.is_whole()) {
    const std::uint64_t begin = at;
    if (const auto head = read(piece_head_bytes); !head) return std::unexpected(head.error());
    const auto length = load_be<std::uint32_t>(bytes.data());
    const auto checksum = load_be<std::uint32_t>(bytes.data() + sizeof(std::uint32_t));
    if (const auto piece = read(length); !piece) return std::unexpected(piece.error());
    world.charge(runtime::Cost::checksummed_byte, length);
    if (crc32c(bytes) != checksum) return broken_file(path, fmt::format("the chunk at byte {} is corrupt", begin));
    if (const std::string_view wrong = reader.add(bytes); !wrong.empty()) {
      return broken_file(path, fmt::format("the chunk at byte {} cannot be read: {}", begin, wrong));
    }
  }
  return std::make_shared<const TreeImage>(reader.image());
}

}  // namespace squall::zookeeper
