// Opening log directories: whose they are, and the logs in them.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/for_each_log.h"
#include "core/log/directory/online_dirs.h"
#include "core/log/files.h"
#include "core/log/manager/load_manifests.h"
#include "core/log/manager/manager_state.h"
#include "core/log/manager/replaced_logs.h"
#include "core/log/manager/stored_log.h"
#include "core/log/manifest/stored_manifests.h"
#include "core/log/partition/log_state.h"
#include "core/log/recovery/recovery.h"
#include "core/runtime/events.h"
#include "core/runtime/semaphore.h"
#include "core/runtime/together.h"

namespace squall::log {

using runtime::EventName;
using runtime::IoError;

namespace {

constexpr std::string_view delete_kind = "-delete";

OpenError wrong(const LogDir& dir, std::string reason) { return {dir.path(), std::move(reason)}; }
OpenError wrong_identity(const LogDir& dir, std::string reason) { return {dir.path(), std::move(reason), true}; }

// A checkpoint that is missing is empty; one that makes no sense is ignored.
std::expected<OffsetCheckpoint, LogError> read_checkpoint(LogDir& dir, std::string_view name) {
  const auto bytes = read_file(dir.world(), dir.path() + "/" + std::string{name});
  if (!bytes) return std::unexpected(dir.fail(bytes.error(), name));
  if (!*bytes) return OffsetCheckpoint{};
  if ((*bytes)->empty() && name == cleaner_checkpoint_name) return OffsetCheckpoint{};  // Kafka creates it empty
  if (auto offsets = parse_offset_checkpoint(as_text(**bytes))) return std::move(*offsets);
  dir.world().emit(EventName::checkpoint_ignored, {{"dir", dir.path()}, {"file", name}});
  return OffsetCheckpoint{};
}

std::expected<Checkpoints, LogError> read_checkpoints(LogDir& dir) {
  auto recovery_points = read_checkpoint(dir, recovery_point_checkpoint_name);
  if (!recovery_points) return std::unexpected(recovery_points.error());
  auto log_starts = read_checkpoint(dir, log_start_checkpoint_name);
  if (!log_starts) return std::unexpected(log_starts.error());
  auto high_watermarks = read_checkpoint(dir, high_watermark_checkpoint_name);
  if (!high_watermarks) return std::unexpected(high_watermarks.error());
  return Checkpoints{std::move(*recovery_points), std::move(*log_starts), std::move(*high_watermarks)};
}

// Also hands the offsets to `dir`.
std::expected<OffsetCheckpoint, LogError> read_cleaner_checkpoint(LogDir& dir,
                                                                  std::span<const runtime::DirectoryEntry> entries) {
  if (std::ranges::count(entries, cleaner_checkpoint_name, &runtime::DirectoryEntry::name) == 0) return OffsetCheckpoint{};
  auto offsets = read_checkpoint(dir, cleaner_checkpoint_name);
  if (offsets) dir.set_cleaned_ends(*offsets);
  return offsets;
}

// The logs that should be in the directory, and what each has flushed.
OffsetCheckpoint listed_logs(const Checkpoints& checkpoints, const StoredManifests& manifests) {
  OffsetCheckpoint listed = checkpoints.recovery_points;
  if (!manifests.directory) return listed;
  for (const auto& [partition, entry] : manifests.directory->logs) listed[partition] = entry.flushed;
  return listed;
}

void note_departed_logs(LogDir& dir, const OffsetCheckpoint& checkpoint, const std::set<TopicPartition>& present) {
  for (const auto& [partition, offset] : checkpoint) {
    if (!present.contains(partition)) dir.departed(partition);
  }
}

// The last process may not have synced a new log's name, or the checkpoints that no longer list a removed log.
bool sync_after_crash(LogDir& dir) {
  const auto synced = dir.world().sync_dir(dir.path());
  if (!synced) (void)dir.fail(synced.error(), "recover");
  return synced.has_value();
}

// Either the recovery point has rotted or the log was rolled back. The start then counts as unclean, so that the replicas
// decide.
bool overrules_recovery_point(LogDir& dir, const Log* log, const Checkpoints& checkpoints, const StoredManifests& manifests) {
  if (log == nullptr || log->is_offline() || !dir.was_clean) return false;
  const TopicPartition& partition = log->state().partition;
  if (!is_partition_log(partition) || manifests.entry_of(partition) != nullptr || dir.damage_of(partition)) return false;
  if (entry_of(checkpoints.recovery_points, partition) <= log->log_end_offset()) return false;
  dir.world().emit(EventName::checkpoint_ignored, {{"dir", dir.path()}, {"file", recovery_point_checkpoint_name}});
  return true;
}

// Logs that Squall has closed need only small reads, so more of them load at once than there are recovery threads.
std::size_t loading_fibers(const LogDir& dir, const StoredManifests& manifests, std::size_t threads) {
  const std::size_t logs = manifests.logs.size();
  return std::min(logs, std::max(threads, reading_fibers(dir.was_clean && manifests.directory ? logs : 0)));
}

// It is written before the first log is made, so a directory with logs had one.
bool holds_logs(const LogDir& dir) {
  const auto entries = dir.world().list(dir.path());
  if (!entries) return false;  // reading the directory again, to load it, will tell
  return std::ranges::any_of(*entries,
                             [](const auto& entry) { return entry.is_directory && parse_directory_name(entry.name); });
}

}  // namespace

// Locks the directory and reads its meta.properties; writes nothing. An I/O error takes the directory offline and is no
// OpenError.
std::expected<std::optional<MetaProperties>, OpenError> ManagerState::claim_dir(LogDir& dir) {
  auto made = world.create_dir(dir.path());
  if (made) made = world.sync_dir(parent_of(dir.path()));
  if (!made && made.error() != IoError::already_exists) {
    (void)dir.fail(made.error(), "create directory");
    return std::nullopt;
  }
  auto lock = world.lock(dir.path() + "/" + std::string{lock_name});
  if (!lock && lock.error() == IoError::locked) {
    return std::unexpected(
        wrong(dir, "another process is using this log directory; stop it, or choose another directory in log.dirs"));
  }
  if (!lock) {
    (void)dir.fail(lock.error(), "lock");
    return std::nullopt;
  }
  dir.lock = std::move(*lock);
  if (std::ranges::count(options.unreadable_dirs, dir.path()) > 0) {
    (void)dir.fail(IoError::io_failure, "list");
    return std::nullopt;
  }
  const auto bytes = read_file(world, dir.path() + "/" + std::string{meta_properties_name});
  if (!bytes) {
    (void)dir.fail(bytes.error(), meta_properties_name);
    return std::nullopt;
  }
  if (*bytes) {
    auto theirs = parse_meta_properties(as_text(**bytes));
    if (!theirs)
      return std::unexpected(wrong_identity(dir, "meta.properties: " + theirs.error() + "; restore it from a backup"));
    return *std::move(theirs);
  }
  if (holds_logs(dir)) {
    return std::unexpected(wrong_identity(dir, std::string{lost_meta_properties_text}));
  }
  // Invariant: meta.properties is written only into a directory that a power cut cannot remove.
  if (const auto unsynced = options.unsynced_dirs.find(dir.path()); unsynced != options.unsynced_dirs.end()) {
    (void)dir.fail(unsynced->second, "create directory");
  }
  return std::nullopt;
}

std::expected<void, OpenError> ManagerState::check_owner(const LogDir& dir, const MetaProperties& theirs) const {
  if (theirs.cluster_id != cluster_id) {
    return std::unexpected(
        wrong_identity(dir, fmt::format("meta.properties: belongs to cluster {}, but this node's other directories "
                                        "belong to {}; list only one cluster's directories in log.dirs",
                                        theirs.cluster_id, cluster_id)));
  }
  if (theirs.node_id != options.node_id) {
    return std::unexpected(
        wrong_identity(dir, fmt::format("meta.properties: belongs to node {}, not {}; correct node.id, or list this "
                                        "node's own directory in log.dirs (disks may be swapped)",
                                        theirs.node_id, options.node_id)));
  }
  return {};
}

// Completes meta.properties, or writes it to a directory that is new.
void ManagerState::identify(LogDir& dir, const std::optional<MetaProperties>& theirs) {
  MetaProperties ours{.version = std::max(options.meta_properties_version, theirs ? theirs->version : 0),
                      .cluster_id = cluster_id,
                      .node_id = options.node_id,
                      .directory_id = {}};
  if (theirs) ours.directory_id = theirs->directory_id;
  const bool complete = theirs && theirs->version == ours.version && !theirs->directory_id.is_zero();
  if (ours.directory_id.is_zero()) ours.directory_id = Uuid::random(ids_);
  dir.directory_id = ours.directory_id;
  if (complete) return;
  const std::string path = dir.path() + "/" + std::string{meta_properties_name};
  if (auto written = write_file_atomically(world, path, as_bytes(to_text(ours))); !written) {
    (void)dir.fail(written.error(), meta_properties_name);
  }
}

// All directories are looked at before anything is written to one: a start that is refused leaves them as they were. One that
// is empty joins the cluster of the others.
std::expected<void, OpenError> ManagerState::claim_dirs() {
  std::vector<std::optional<MetaProperties>> found;
  for (const auto& dir : dirs) {
    auto claimed = claim_dir(*dir);
    if (!claimed) return std::unexpected(claimed.error());
    if (*claimed && cluster_id.empty()) cluster_id = (*claimed)->cluster_id;
    found.push_back(*std::move(claimed));
  }
  std::set<Uuid> ids;
  for (std::size_t i = 0; i < dirs.size(); ++i) {
    if (!found[i]) continue;
    if (auto ours = check_owner(*dirs[i], *found[i]); !ours) return ours;
    if (found[i]->directory_id.is_zero() || ids.insert(found[i]->directory_id).second) continue;
    return std::unexpected(
        wrong_identity(*dirs[i],
                       "meta.properties: another log directory has the same directory.id, so one is a copy; list "
                       "only one of them in log.dirs"));
  }
  for (std::size_t i = 0; i < dirs.size(); ++i) {
    if (!dirs[i]->online()) continue;
    if (cluster_id.empty()) cluster_id = Uuid::random(ids_).to_string();
    identify(*dirs[i], found[i]);
  }
  return {};
}

// The mark goes before anything is loaded: a crash from here on is an unclean one (KAFKA-10471).
std::expected<void, OpenError> ManagerState::take_clean_mark(LogDir& dir) {
  const std::string path = dir.path() + "/" + std::string{clean_shutdown_name};
  const auto bytes = read_file(world, path);
  if (!bytes) {
    (void)dir.fail(bytes.error(), clean_shutdown_name);
    return {};
  }
  if (!*bytes) return {};
  dir.was_clean = true;
  dir.shutdown_marker = as_text(**bytes);
  dir.previous_broker_epoch = parse_clean_shutdown(as_text(**bytes)).value_or(-1);
  auto removed = world.remove(path);
  if (removed) removed = world.sync_dir(dir.path());
  if (!removed) (void)dir.fail(removed.error(), clean_shutdown_name);
  return {};
}

// A directory that failed while a log was made in it keeps an empty one; its partition may have been made in another directory
// since. It may also keep a log that was removed and created again (core/log/manager/replaced_logs.h).
void ManagerState::resolve_duplicates(bool are_switches_resolved) {
  std::map<std::string, std::vector<LogDir*>> places;
  std::vector<std::pair<LogDir*, std::string>> markers;
  std::set<std::string> new_logs;
  std::vector<std::pair<LogDir*, std::string>> switches;
  for (const auto& dir : dirs) {
    if (dirs.size() == 1 || !dir->online()) continue;
    const auto entries = world.list(dir->path());
    if (!entries) {
      (void)dir->fail(entries.error(), "list");
      continue;
    }
    for (const auto& entry : *entries) {
      if (entry.is_directory && parse_directory_name(entry.name)) places[entry.name].push_back(dir.get());
      if (entry.name.ends_with(new_log_suffix)) new_logs.insert(entry.name);
      if (entry.name.ends_with(new_log_suffix) || entry.name == online_dirs_name) {
        markers.emplace_back(dir.get(), dir->path() + "/" + entry.name);
      }
      if (is_move_marker(entry) && !are_switches_resolved) switches.emplace_back(dir.get(), entry.name);
    }
  }
  for (const auto& [dir, marker] : switches) resolve_switch(*dir, marker);
  if (!switches.empty()) return resolve_duplicates(true);
  const auto is_empty = [&](const std::string& path) {
    const auto files = world.list(path);
    return files && std::ranges::none_of(*files, [](const auto& file) { return file.name.ends_with(log_suffix); });
  };
  bool are_resolved = true;
  for (const auto& [name, places_of_one] : places) {
    std::vector<LogDir*> left = places_of_one;
    for (LogDir* dir : places_of_one) {
      const std::string path = dir->path() + "/" + name;
      if (left.size() == 1 || !is_empty(path)) continue;
      std::erase(left, dir);
      if (auto removed = remove_directory(world, path); !removed) (void)dir->fail(removed.error(), "remove half-made log");
    }
    if (left.size() > 1 && !set_replaced_logs_aside(world, left, *parse_directory_name(name), new_logs, ids_)) {
      are_resolved = false;
      const TopicPartition partition = *parse_directory_name(name);
      if (are_of_different_topics(world, left, partition, new_logs)) other_topic_logs_.try_emplace(partition);
    }
  }
  // The last process may have died between setting a copy aside and the sync. That copy must not outlast the markers.
  for (const auto& dir : dirs) {
    if (markers.empty() || !dir->online()) continue;
    if (auto synced = dir->sync_names(); !synced) (void)dir->fail(synced.error(), "set log aside");
  }
  if (!are_resolved || !std::ranges::all_of(dirs, [](const auto& dir) { return dir->online(); })) return;
  for (const auto& [dir, path] : markers) {
    auto removed = world.remove(path);
    if (removed) removed = world.sync_dir(dir->path());
    if (!removed) (void)dir->fail(removed.error(), "remove new-log marker");
  }
}

std::expected<void, OpenError> ManagerState::load_dir(const std::shared_ptr<LogDir>& dir) {
  const auto checkpoints = read_checkpoints(*dir);
  if (!checkpoints) return {};
  const auto entries = world.list(dir->path());
  if (!entries) {
    (void)dir->fail(entries.error(), "list");
    return {};
  }
  // With several directories, `resolve_duplicates` has done this.
  if (const auto marker = std::ranges::find_if(*entries, is_move_marker); dirs.size() == 1 && marker != entries->end()) {
    resolve_switch(*dir, marker->name);
    return dir->online() ? load_dir(dir) : std::expected<void, OpenError>{};
  }
  std::vector<TopicPartition> found;
  std::set<TopicPartition> here;
  for (const auto& entry : *entries) {
    if (entry.name == disk_reserve_name && options.reserve_bytes == 0) release_reserve(*dir);
    if (!entry.is_directory) continue;
    if (entry.name.ends_with("-future")) futures_.emplace_back(dir, entry.name);
    if (entry.name.ends_with(delete_kind)) dir->delete_later({dir->path() + "/" + entry.name}, 0);
    const auto partition = parse_directory_name(entry.name);
    if (!partition) continue;
    const bool has_copy = find(*partition) != nullptr || skipped.contains(*partition) || unopened_in(*partition) != nullptr;
    if ((has_copy && !other_topic_logs_.contains(*partition)) || !here.insert(*partition).second) {
      return std::unexpected(
          wrong(*dir, fmt::format("{} also exists in another log directory; move one of the copies away", entry.name)));
    }
    if (options.only_topic && partition->topic != *options.only_topic) {
      skipped.insert(*partition);
    } else {
      found.push_back(*partition);
    }
  }
  const auto cleaned_ends = read_cleaner_checkpoint(*dir, *entries);
  if (!cleaned_ends) return {};
  auto stored = load_directory_manifest(*dir);
  if (!stored) return {};
  defer_logs(*dir, *stored, *checkpoints, found);
  auto manifests = load_manifests(*dir, *std::move(stored), found, ids_);
  if (!manifests) return {};
  std::erase_if(found, [&](const TopicPartition& name) { return manifests->misplaced.contains(name) && here.erase(name) > 0; });
  const OffsetCheckpoint listed = listed_logs(*checkpoints, *manifests);
  for (const OffsetCheckpoint* told : {&listed, &checkpoints->log_starts, &checkpoints->high_watermarks, &*cleaned_ends})
    note_departed_logs(*dir, *told, here);
  const RetiredLogs retired{*entries};
  for (const auto& [partition, offset] : listed) {
    if (here.contains(partition) || (offset == Offset{0} && !is_partition_log(partition))) continue;
    dir->note_stale_recovery_point();
    absent_logs_.push_back(
        {.dir = dir.get(),
         .partition = partition,
         .damage = damage_of_absent_log(*dir, partition, offset, *checkpoints, manifests->entry_of(partition)),
         .flushed = offset,
         .is_retired = retired.contains(partition) && !manifests->misplaced.contains(partition)});
  }
  if (!dir->load_damage(manifests->directory,
                        std::ranges::count(*entries, damage_list_name, &runtime::DirectoryEntry::name) > 0)) {
    was_clean = false;  // the list had entries, whatever they were
    previous_broker_epoch = -1;
  }
  if (!dir->was_clean && (!found.empty() || manifests->directory) && !sync_after_crash(*dir)) return {};
  std::size_t next = 0;
  std::map<std::string, LogConfigRef> configs;  // by topic: to work one out costs more than to load an empty log
  const auto config_of = [&](const std::string& topic) {
    const auto [known, fresh] = configs.try_emplace(topic);
    if (fresh) known->second = std::make_shared<const LogConfig>(options.config_of(topic));
    return known->second;
  };
  runtime::Semaphore cores{world, static_cast<std::uint64_t>(options.recovery_fibers_per_dir)};
  const auto work = [&] {
    while (next < found.size() && dir->online()) {
      const TopicPartition& partition = found[next++];
      charge_opening(world, cores);
      auto state = std::make_unique<LogState>(world, dir, partition, dir->path() + "/" + directory_name(partition),
                                              config_of(partition.topic));
      dir->add(*state);
      load_stored_log(*state, *checkpoints, *manifests);
      auto log = std::make_shared<Log>(std::move(state));
      if (find(partition) == nullptr) {
        logs.set(partition.topic, partition.partition, std::move(log));
      } else {
        other_topic_logs_.at(partition).push_back(std::move(log));
      }
    }
  };
  runtime::together(world, "log-recovery", loading_fibers(*dir, *manifests, cores.available()), work);
  // Not earlier: a checkpoint during recovery would drop the logs that are not loaded yet.
  for (const TopicPartition& partition : found) {
    if (!checkpoints->recovery_points.contains(partition) || manifests->entry_of(partition) == nullptr)
      dir->note_unlisted(partition);
    if (!overrules_recovery_point(*dir, find(partition).get(), *checkpoints, *manifests)) continue;
    was_clean = false;
    previous_broker_epoch = -1;
  }
  return {};
}

OpenError ManagerState::none_usable() const {
  std::string why;
  for (const auto& dir : dirs) why += fmt::format("{}{}: {}", why.empty() ? "" : "; ", dir->path(), dir->failure());
  const auto full = std::ranges::find_if(dirs, &LogDir::failed_full);
  const std::string remedy =
      full != dirs.end() ? fmt::format("the disk is full: {}", full_disk_remedy((*full)->inode_reserve.are_inodes_scarce()))
                         : "check the disk and the permissions, or choose another directory in log.dirs";
  return {dirs.empty() ? "" : dirs.front()->path(), fmt::format("no log directory is usable ({}); {}", why, remedy)};
}

std::expected<void, OpenError> ManagerState::open() {
  const auto online = [&] { return std::ranges::any_of(dirs, [](const auto& dir) { return dir->online(); }); };
  if (auto claimed = claim_dirs(); !claimed) return claimed;
  release_reserves();
  for (const auto& dir : dirs) {
    if (!dir->online()) continue;
    if (auto taken = take_clean_mark(*dir); !taken) return taken;
  }
  was_clean = std::ranges::all_of(dirs, [](const auto& dir) { return dir->online() && dir->was_clean; });
  if (was_clean) previous_broker_epoch = dirs.front()->previous_broker_epoch;
  for (const auto& dir : dirs) {
    if (dir->online() && dir->previous_broker_epoch != previous_broker_epoch) previous_broker_epoch = -1;
  }
  resolve_duplicates();
  for (const auto& dir : dirs) {
    if (!dir->online()) continue;
    if (auto loaded = load_dir(dir); !loaded) return loaded;
  }
  if (needs_all_logs()) load_unopened(unopened_logs(), LoadTime::during_open);
  settle_damage();
  resolve_futures();
  for (const auto& dir : dirs) commit_recovered_logs(*dir);
  if (!online()) return std::unexpected(none_usable());
  online_dirs_.prepare(dirs);
  return {};
}

}  // namespace squall::log
