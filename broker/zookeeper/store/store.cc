#include "broker/zookeeper/store/store.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "broker/zookeeper/store/log_records.h"
#include "core/base/assert.h"
#include "core/log/files.h"
#include "core/runtime/cost.h"

namespace squall::zookeeper {

Store::Store(runtime::World& world, std::string directory, std::unique_ptr<runtime::FileLock> lock)
    : world_{world}, directory_{std::move(directory)}, lock_{std::move(lock)}, random_{world.fork_random("ensemble store")} {}

std::string Store::path_of(std::string_view kind, Zxid zxid) const {
  return fmt::format("{}/{}.{:016x}", directory_, kind, zxid.value());
}

NodeResult<void> Store::sync_directory() {
  if (const auto synced = world_.sync_dir(directory_); !synced) return disk_error(directory_, "sync", synced.error());
  return {};
}

// ---- epochs ----

NodeResult<void> Store::store(Epochs epochs) {
  const std::string path = directory_ + "/epochs";
  const std::string text = fmt::format("accepted={}\ncurrent={}\n", epochs.accepted, epochs.current);
  if (const auto written = log::write_file_atomically(world_, path, as_bytes(text)); !written) {
    return disk_error(path, "write", written.error());
  }
  return {};
}

// ---- the log ----

NodeResult<void> Store::begin_log(Zxid after) {
  const std::string path = path_of("log", after);
  auto file = world_.open(path, runtime::OpenMode::create);
  if (!file) return disk_error(path, "create", file.error());
  const auto salt = static_cast<std::uint32_t>(random_.next());
  ByteBuffer head;
  append_log_head(head, salt);
  if (const auto emptied = (*file)->truncate(0); !emptied) return disk_error(path, "write", emptied.error());
  if (const auto written = runtime::pwrite_all(**file, head, 0); !written) return disk_error(path, "write", written.error());
  if (const auto synced = (*file)->sync(); !synced) return disk_error(path, "sync", synced.error());
  if (auto synced = sync_directory(); !synced) return synced;
  if (logs_.empty() || logs_.back() != after) logs_.push_back(after);
  log_ = {.file = std::move(*file), .salt = salt, .size = head.size(), .durable = head.size()};
  begins_log_ = false;
  return {};
}

NodeResult<void> Store::append(std::span<const Entry> entries) {
  if (entries.empty()) return {};
  if (begins_log_) {
    // What is behind a log may count on it.
    if (auto flushed = flush(); !flushed) return flushed;
    if (auto begun = begin_log(last_); !begun) return begun;
  }
  ByteBuffer bytes;
  for (const Entry& entry : entries) append_log_record(bytes, entry, log_.salt, log_.durable);
  world_.charge(runtime::Cost::checksummed_byte, bytes.size());
  const std::string path = path_of("log", logs_.back());
  if (const auto written = runtime::pwrite_all(*log_.file, bytes, log_.size); !written) {
    return disk_error(path, "write", written.error());
  }
  log_.size += bytes.size();
  last_ = entries.back().zxid;
  return {};
}

// A disk error is reported to only one sync, and the others then succeed without the lost data (fsyncgate). So syncs of the log
// take turns, and all fail after the first failure.
runtime::Result<void> Store::sync_log(runtime::File& file) {
  const std::lock_guard turn{sync_turn_};
  if (last_sync_) last_sync_ = file.sync();
  return last_sync_;
}

NodeResult<void> Store::flush() {
  const std::shared_ptr<runtime::File> file = log_.file;
  const std::uint64_t size = log_.size;
  if (const auto synced = sync_log(*file); !synced) {
    // Installing a snapshot may have removed every log meanwhile.
    return disk_error(logs_.empty() ? directory_ : path_of("log", logs_.back()), "sync", synced.error());
  }
  if (log_.file == file) log_.durable = std::max(log_.durable, std::min(size, log_.size));
  return {};
}

// By name, not by place: old ones may be removed meanwhile.
NodeResult<void> Store::remove_logs_behind(Zxid last) {
  while (!logs_.empty() && logs_.back() > last) {
    const std::string path = path_of("log", logs_.back());
    if (const auto removed = log::remove_if_exists(world_, path); !removed) return disk_error(path, "remove", removed.error());
    // One after the other: a log never outlives the one before it.
    if (auto synced = sync_directory(); !synced) return synced;
    logs_.pop_back();
  }
  return {};
}

NodeResult<void> Store::open_log(Zxid after, std::uint32_t salt, std::uint64_t end) {
  const std::string path = path_of("log", after);
  auto file = world_.open(path, runtime::OpenMode::read_write);
  if (!file) return disk_error(path, "open", file.error());
  if (const auto cut = (*file)->truncate(end); !cut) return disk_error(path, "truncate", cut.error());
  if (const auto synced = sync_log(**file); !synced) return disk_error(path, "sync", synced.error());
  log_ = {.file = std::move(*file), .salt = salt, .size = end, .durable = end};
  return {};
}

NodeResult<void> Store::truncate(Zxid last) {
  if (auto removed = remove_logs_behind(last); !removed) return removed;
  SQUALL_ASSERT(!logs_.empty(), "a log is cut where it is");
  const std::string path = path_of("log", logs_.back());
  const auto bytes = log::read_file(world_, path);
  if (!bytes || !*bytes) return disk_error(path, "read", bytes ? runtime::IoError::not_found : bytes.error());
  const auto scan = scan_log(**bytes);
  if (!scan) return broken_file(path, scan.error());
  std::uint64_t end = log_head_bytes;
  for (const LogRecord& record : scan->records) {
    if (record.entry.zxid <= last) end = record.end;
  }
  last_ = last;
  begins_log_ = false;
  return open_log(logs_.back(), scan->salt, end);
}

// ---- snapshots ----

void Store::add_snapshot(Zxid zxid) {
  const auto at = std::ranges::lower_bound(snapshots_, zxid);
  if (at == snapshots_.end() || *at != zxid) snapshots_.insert(at, zxid);
}

NodeResult<SnapshotFile> Store::receive_snapshot(std::uint64_t link) {
  // What is left of one that broke off, or that nobody wanted.
  if (!received_.empty()) {
    const auto removed = log::remove_if_exists(world_, received_);
    if (!removed) return disk_error(received_, "remove", removed.error());
  }
  received_ = fmt::format("{}/received.{}.part", directory_, link);
  return SnapshotFile::create(world_, received_);
}

NodeResult<void> Store::install(const SnapshotFile& received, Zxid zxid) {
  const std::string path = path_of("snapshot", zxid);
  if (const auto renamed = world_.rename(received.path(), path); !renamed)
    return disk_error(received.path(), "rename", renamed.error());
  if (auto synced = sync_directory(); !synced) return synced;
  // All that the logs hold is older, or was never committed.
  if (auto removed = remove_logs_behind(Zxid{-1}); !removed) return removed;
  add_snapshot(zxid);
  last_ = zxid;
  return begin_log(zxid);
}

NodeResult<void> Store::take_snapshot(std::shared_ptr<const TreeImage> image, std::int32_t retain) {
  const Zxid zxid = image->zxid;
  const std::string path = path_of("snapshot", zxid);
  auto file = SnapshotFile::create(world_, path + ".part");
  if (!file) return std::unexpected(std::move(file.error()));
  ImageWriter writer{std::move(image)};
  for (ByteBuffer piece; writer.next(piece); piece.clear()) {
    if (auto added = file->add(piece); !added) return added;
  }
  if (auto finished = file->finish(); !finished) return finished;
  if (!snapshots_.empty() && snapshots_.back() >= zxid) {  // a leader has sent a newer one meanwhile
    const auto removed = log::remove_if_exists(world_, file->path());
    if (!removed) return disk_error(file->path(), "remove", removed.error());
    return {};
  }
  // A majority may have what this disk has not: then the log would have a hole before the snapshot.
  if (auto flushed = flush(); !flushed) return flushed;
  if (const auto renamed = world_.rename(file->path(), path); !renamed)
    return disk_error(file->path(), "rename", renamed.error());
  if (auto synced = sync_directory(); !synced) return synced;
  const bool is_newest = snapshots_.empty() || snapshots_.back() < zxid;  // a leader's may have come in between
  add_snapshot(zxid);
  begins_log_ = begins_log_ || is_newest;
  return remove_old(retain);
}

NodeResult<void> Store::remove_old(std::int32_t retain) {
  while (snapshots_.size() > static_cast<std::size_t>(std::max(retain, 1))) {
    const std::string path = path_of("snapshot", snapshots_.front());
    snapshots_.erase(snapshots_.begin());
    if (const auto removed = log::remove_if_exists(world_, path); !removed) return disk_error(path, "remove", removed.error());
  }
  // The log in which the oldest snapshot lies, and those behind it, are needed.
  while (logs_.size() > 1 && logs_[1] <= snapshots_.front()) {
    const std::string path = path_of("log", logs_.front());
    logs_.erase(logs_.begin());
    if (const auto removed = log::remove_if_exists(world_, path); !removed) return disk_error(path, "remove", removed.error());
  }
  return sync_directory();
}

}  // namespace squall::zookeeper
