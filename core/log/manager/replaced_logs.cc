#include "core/log/manager/replaced_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/lost_dirs.h"
#include "core/log/directory/online_dirs.h"
#include "core/log/files.h"
#include "core/log/move/copy_comparison.h"
#include "core/log/move/diverged_copies.h"

namespace squall::log {
namespace {

struct DuplicateLog {
  LogDir* dir = nullptr;
  Uuid topic_id;
  bool is_marked = false;
};

std::string new_log_marker_name(const TopicPartition& partition, Uuid topic_id) {
  return fmt::format("{}-{}{}", topic_id.to_string(), partition.partition, new_log_suffix);
}

std::string new_log_marker_path(const LogDir& dir, const TopicPartition& partition, Uuid topic_id) {
  return fmt::format("{}/{}", dir.path(), new_log_marker_name(partition, topic_id));
}

// Nothing if the log has no readable topic id.
std::optional<DuplicateLog> inspect_copy(runtime::World& world, LogDir& dir, const TopicPartition& partition) {
  const auto read = [&](const std::string& path) -> std::optional<ByteBuffer> {
    auto bytes = read_file(world, path);
    if (bytes) return std::move(*bytes);
    (void)dir.fail(bytes.error(), "compare logs");
    return std::nullopt;
  };
  const auto metadata = read(fmt::format("{}/{}/{}", dir.path(), directory_name(partition), partition_metadata_name));
  const auto text = metadata ? parse_partition_metadata(as_text(*metadata)) : std::nullopt;
  const auto id = text ? Uuid::parse(*text) : std::nullopt;
  if (!id) return std::nullopt;
  return DuplicateLog{.dir = &dir, .topic_id = *id, .is_marked = read(new_log_marker_path(dir, partition, *id)).has_value()};
}

// Whether the only segment is the first one, and empty. False if that cannot be read.
bool never_had_records(runtime::World& world, const LogDir& dir, const TopicPartition& partition) {
  const std::string path = fmt::format("{}/{}", dir.path(), directory_name(partition));
  const auto entries = world.list(path);
  const auto is_segment = [](const runtime::DirectoryEntry& entry) { return entry.name.ends_with(log_suffix); };
  if (!entries || std::ranges::count_if(*entries, is_segment) != 1) return false;
  const auto file = world.open(path + "/" + segment_file_name(Offset{0}, log_suffix), runtime::OpenMode::read);
  if (!file) return false;
  const auto size = (*file)->size();
  return size && *size == 0;
}

void rename_copy_to_stray(runtime::World& world, LogDir& dir, const TopicPartition& partition, Random& ids) {
  const bool is_empty_placeholder = is_placeholder_copy(dir, partition) && never_had_records(world, dir, partition);
  const std::string& parent = dir.path();
  const std::string stray = retired_directory_name(partition, Uuid::random(ids), is_empty_placeholder ? "delete" : "stray");
  auto renamed = world.rename(fmt::format("{}/{}", parent, directory_name(partition)), fmt::format("{}/{}", parent, stray));
  if (renamed) renamed = world.sync_dir(parent);
  if (!renamed) (void)dir.fail(renamed.error(), "set log aside");
}

// A run of Kafka leaves no record of its directories, so the batches must not contradict the records that exist.
bool ends_in_later_epoch(LogDir& dir, LogDir& other, const TopicPartition& partition) {
  const LeaderEpoch other_epoch = read_copy_end(other, partition).epoch;
  return other_epoch != no_epoch && read_copy_end(dir, partition).epoch > other_epoch;
}

}  // namespace

std::expected<void, LogError> mark_new_log(runtime::World& world, LogDir& dir, const TopicPartition& partition, Uuid topic_id) {
  const auto written = write_file_atomically(world, new_log_marker_path(dir, partition, topic_id), {});
  if (!written) return std::unexpected(dir.fail(written.error(), "mark new log"));
  return {};
}

bool set_replaced_logs_aside(runtime::World& world, std::span<LogDir* const> copies, const TopicPartition& partition,
                             const std::set<std::string>& markers, Random& ids) {
  std::vector<DuplicateLog> found;
  for (LogDir* const dir : copies) {
    if (const auto copy = inspect_copy(world, *dir, partition)) found.push_back(*copy);
  }
  bool has_returned_directory = false;
  for (DuplicateLog& copy : found) {
    if (std::ranges::none_of(copies,
                             [&](const LogDir* other) { return other != copy.dir && has_lost_marker(*copy.dir, *other); }))
      continue;
    copy.is_marked = has_returned_directory = true;
  }
  const auto is_explained = [&](Uuid topic_id) {
    return has_returned_directory || markers.contains(new_log_marker_name(partition, topic_id));
  };
  std::vector<LogDir*> kept{copies.begin(), copies.end()};
  const auto set_aside_if = [&](const auto& is_replaced) {
    for (LogDir* const dir : copies) {
      if (std::ranges::find(kept, dir) == kept.end()) continue;
      // A read error leaves the comparison incomplete.
      if (!is_replaced(*dir) || !std::ranges::all_of(kept, &LogDir::online)) continue;
      rename_copy_to_stray(world, *dir, partition, ids);
      std::erase(kept, dir);
      std::erase_if(found, [&](const DuplicateLog& copy) { return copy.dir == dir; });
    }
  };
  set_aside_if([&](LogDir& dir) {
    const auto own = std::ranges::find(found, &dir, &DuplicateLog::dir);
    if (own == found.end() || !is_explained(own->topic_id) || !is_placeholder_copy(dir, partition)) return false;
    return std::ranges::any_of(found, [&](const DuplicateLog& other) {
      return other.dir != &dir && other.topic_id == own->topic_id && !is_placeholder_copy(*other.dir, partition) &&
             (has_lost_marker(dir, *other.dir) ||
              (may_have_run_without(dir, *other.dir) && (other.is_marked || !own->is_marked)));
    });
  });
  for (LogDir* const dir : copies) {
    if (dir->online() && std::ranges::count(kept, dir) == 0) unlist_copy(*dir, partition);
  }
  // A directory that failed while it created the log keeps an empty copy, possibly without a topic id.
  set_aside_if([&](LogDir& dir) {
    const auto own = std::ranges::find(found, &dir, &DuplicateLog::dir);
    const auto replaces_it = [&](const DuplicateLog& other) {
      return other.dir != &dir && other.is_marked && (own == found.end() || own->topic_id == other.topic_id);
    };
    return std::ranges::any_of(found, replaces_it) && never_had_records(world, dir, partition);
  });
  // A marker alone does not prove that its log is the current one: a later start without its directory uses the old copy.
  set_aside_if([&](LogDir& dir) {
    const auto own = std::ranges::find(found, &dir, &DuplicateLog::dir);
    return std::ranges::any_of(found, [&](const DuplicateLog& other) {
      return other.dir != &dir && markers.contains(new_log_marker_name(partition, other.topic_id)) &&
             may_have_run_without(*other.dir, dir) && !may_have_run_without(dir, *other.dir) &&
             !has_lost_marker(dir, *other.dir) &&
             (own == found.end() || own->topic_id != other.topic_id || !ends_in_later_epoch(dir, *other.dir, partition));
    });
  });
  if (std::ranges::count(found, true, &DuplicateLog::is_marked) == 1) {
    const Uuid current = std::ranges::find(found, true, &DuplicateLog::is_marked)->topic_id;
    set_aside_if([&](LogDir& dir) {
      return std::ranges::any_of(found, [&](const DuplicateLog& copy) { return copy.dir == &dir && copy.topic_id != current; });
    });
  }
  // The order of the starts is unknown, so a copy is set aside only if another contains it. The copy that starts earlier wins.
  for (const EarlierBatches earlier : {EarlierBatches::required, EarlierBatches::may_be_deleted}) {
    set_aside_if([&](LogDir& dir) {
      const auto own = std::ranges::find(found, &dir, &DuplicateLog::dir);
      if (own == found.end() || !is_explained(own->topic_id)) return false;
      return std::ranges::any_of(found, [&](const DuplicateLog& other) {
        return other.dir != &dir && other.topic_id == own->topic_id && copy_contains(*other.dir, dir, partition, earlier);
      });
    });
  }
  const auto is_of_marked_log = [&](const DuplicateLog& copy) {
    return copy.topic_id == found.front().topic_id && is_explained(copy.topic_id);
  };
  if (kept.size() > 1 && found.size() == kept.size() && std::ranges::all_of(found, is_of_marked_log)) {
    if (const LogDir* const chosen = choose_diverged_copy(kept, partition)) {
      set_aside_if([&](const LogDir& dir) { return &dir != chosen; });
    }
  }
  return kept.size() == 1;
}

bool are_of_different_topics(runtime::World& world, std::span<LogDir* const> copies, const TopicPartition& partition,
                             const std::set<std::string>& markers) {
  std::set<Uuid> topics;
  bool is_explained = false;
  for (LogDir* const dir : copies) {
    if (!dir->online() || !world.list(fmt::format("{}/{}", dir->path(), directory_name(partition)))) continue;
    const auto copy = inspect_copy(world, *dir, partition);
    if (!copy || !topics.insert(copy->topic_id).second) return false;
    is_explained =
        is_explained || markers.contains(new_log_marker_name(partition, copy->topic_id)) ||
        std::ranges::any_of(copies, [&](const LogDir* other) { return other != dir && has_lost_marker(*dir, *other); });
  }
  return is_explained && topics.size() > 1;
}

std::string retired_directory_name(const TopicPartition& partition, Uuid id, std::string_view kind) {
  constexpr std::size_t name_bytes_max = 255;
  const std::string ending =
      fmt::format("-{}.{:016x}{:016x}-{}", partition.partition, id.most_significant, id.least_significant, kind);
  return partition.topic.substr(0, name_bytes_max - ending.size()) + ending;
}

}  // namespace squall::log
