// What a start makes of the files that the last run has left.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "broker/zookeeper/store/log_records.h"
#include "broker/zookeeper/store/store.h"
#include "core/base/reached.h"
#include "core/log/files.h"
#include "core/runtime/cost.h"

namespace squall::zookeeper {
namespace {

constexpr std::string_view log_prefix = "log.";
constexpr std::string_view snapshot_prefix = "snapshot.";

std::optional<Zxid> zxid_in(std::string_view name, std::string_view prefix) {
  if (!name.starts_with(prefix) || name.size() != prefix.size() + 16) return std::nullopt;
  std::int64_t zxid = 0;
  const auto [end, error] = std::from_chars(name.data() + prefix.size(), name.data() + name.size(), zxid, 16);
  if (error != std::errc{} || end != name.data() + name.size()) return std::nullopt;
  return Zxid{zxid};
}

std::optional<Epoch> epoch_in(std::string_view text, std::string_view key) {
  const std::size_t at = text.find(key);
  if (at == std::string_view::npos) return std::nullopt;
  std::int32_t epoch = 0;
  const char* const begin = text.data() + at + key.size();
  const auto [end, error] = std::from_chars(begin, text.data() + text.size(), epoch);
  if (error != std::errc{} || end == text.data() + text.size() || *end != '\n') return std::nullopt;
  return Epoch{epoch};
}

// After a failed sync the page cache shows bytes that the disk has not, and takes them for clean: no later sync saves them.
NodeResult<void> write_again(runtime::World& world, const std::string& path, ByteView bytes, const LogScan& scan) {
  const auto file = world.open(path, runtime::OpenMode::read_write);
  if (!file) return disk_error(path, "open", file.error());
  const auto written = runtime::pwrite_all(**file, bytes.subspan(scan.durable, scan.end - scan.durable), scan.durable);
  if (!written) return disk_error(path, "write", written.error());
  return {};
}

}  // namespace

NodeResult<std::unique_ptr<Store>> Store::open(runtime::World& world, std::string directory, ServerRestored& restored) {
  const auto made = world.create_dir(directory);
  if (made) {
    const std::string parent = log::parent_of(directory);
    if (const auto synced = world.sync_dir(parent); !synced) return disk_error(parent, "sync", synced.error());
  } else if (made.error() != runtime::IoError::already_exists) {
    return disk_error(directory, "create", made.error());
  }
  auto lock = world.lock(directory + "/.lock");
  if (!lock) {
    if (lock.error() != runtime::IoError::locked) return disk_error(directory, "lock", lock.error());
    return node_error(ExitCode::storage_failed,
                      fmt::format("{}: another server is using it; give each its own dataDir", directory));
  }
  std::unique_ptr<Store> store{new Store{world, std::move(directory), std::move(*lock)}};
  if (const auto recovered = store->recover(restored); !recovered) return std::unexpected(recovered.error());
  if (!made && restored.epochs == Epochs{}) {
    // An earlier start may have crashed before it synced the new directory entry. If an operator created the directory, its
    // parent may be unreadable or read-only.
    const std::string parent = log::parent_of(store->directory_);
    const auto synced = world.sync_dir(parent);
    if (!synced && synced.error() == runtime::IoError::io_failure) return disk_error(parent, "sync", synced.error());
  }
  return store;
}

NodeResult<void> Store::recover(ServerRestored& restored) {
  const auto entries = world_.list(directory_);
  if (!entries) return disk_error(directory_, "read", entries.error());
  for (const runtime::DirectoryEntry& entry : *entries) {
    if (const auto log = zxid_in(entry.name, log_prefix)) logs_.push_back(*log);
    if (const auto snapshot = zxid_in(entry.name, snapshot_prefix)) snapshots_.push_back(*snapshot);
    if (!entry.name.ends_with(".part")) continue;
    const std::string path = directory_ + "/" + entry.name;
    if (const auto removed = world_.remove(path); !removed) return disk_error(path, "remove", removed.error());
  }
  std::ranges::sort(logs_);
  std::ranges::sort(snapshots_);
  if (auto epochs = recover_epochs(restored.epochs); !epochs) return epochs;
  if (auto image = recover_image(restored); !image) return image;
  if (auto log = recover_log(restored); !log) return log;
  if (leader_epoch(last_) > restored.epochs.accepted) {
    return broken_file(directory_ + "/epochs", "the log has transactions of an epoch that this server has not accepted");
  }
  return {};
}

NodeResult<void> Store::recover_epochs(Epochs& epochs) {
  const std::string path = directory_ + "/epochs";
  const auto bytes = log::read_file(world_, path);
  if (!bytes) return disk_error(path, "read", bytes.error());
  if (!*bytes) {
    // The first file of all: where there are others, this one has been lost.
    if (logs_.empty() && snapshots_.empty()) return store(epochs);
    return broken_file(path, "it is missing, although there are logs or snapshots");
  }
  const auto accepted = epoch_in(as_text(**bytes), "accepted=");
  const auto current = epoch_in(as_text(**bytes), "current=");
  if (!accepted || !current || *current > *accepted || *current < Epoch{}) {
    return broken_file(path, "it must contain accepted=N and current=M, with M at most N");
  }
  epochs = {.accepted = *accepted, .current = *current};
  return {};
}

// The newest that can be read: the logs behind the older ones are there, too.
NodeResult<void> Store::recover_image(ServerRestored& restored) {
  while (!snapshots_.empty()) {
    const std::string path = path_of("snapshot", snapshots_.back());
    auto image = read_snapshot(world_, path);
    if (image && (*image)->zxid == snapshots_.back()) {
      restored.image = std::move(*image);
      return {};
    }
    if (image) return broken_file(path, "its zxid differs from the one in its name");
    if (snapshots_.size() == 1 || image.error().code == ExitCode::storage_failed)
      return std::unexpected(std::move(image.error()));
    reached<"ensemble store: a damaged snapshot is passed over">();
    if (const auto removed = world_.remove(path); !removed) return disk_error(path, "remove", removed.error());
    snapshots_.pop_back();
  }
  return {};
}

NodeResult<void> Store::recover_log(ServerRestored& restored) {
  const Zxid state = restored.image == nullptr ? Zxid{0} : restored.image->zxid;
  last_ = state;
  const auto behind = std::ranges::upper_bound(logs_, state);
  if (behind == logs_.begin()) {
    if (!logs_.empty()) return broken_file(path_of("log", logs_.front()), "the log before it is missing");
    return begin_log(state);
  }
  std::uint32_t salt = 0;
  std::uint64_t end = 0;
  Zxid previous = *std::prev(behind);
  for (auto log = std::prev(behind); log != logs_.end(); ++log) {
    const std::string path = path_of("log", *log);
    if (*log != previous) return broken_file(path, "the transactions before it are missing");
    const auto bytes = log::read_file(world_, path);
    if (!bytes || !*bytes) return disk_error(path, "read", bytes ? runtime::IoError::not_found : bytes.error());
    world_.charge(runtime::Cost::checksummed_byte, (*bytes)->size());
    auto scan = scan_log(**bytes);
    if (!scan) return broken_file(path, scan.error());
    if (scan->end < (*bytes)->size()) reached<"ensemble store: a torn end is cut off">();
    if (*log == logs_.back()) {  // each of the others was flushed before the next was begun
      if (auto written = write_again(world_, path, **bytes, *scan); !written) return written;
    }
    salt = scan->salt;
    end = scan->end;
    for (LogRecord& record : scan->records) {
      previous = record.entry.zxid;
      if (previous > state) restored.entries.push_back(std::move(record.entry));
    }
  }
  last_ = std::max(previous, state);
  // The last run may not have synced the directory. A new log must not outlive the snapshot that it follows.
  if (auto synced = sync_directory(); !synced) return synced;
  // A log that was being begun, or one that a leader's snapshot has overtaken.
  if (end == 0 || previous < state) return begin_log(last_);
  return open_log(logs_.back(), salt, end);
}

}  // namespace squall::zookeeper
