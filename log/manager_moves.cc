// Starts moves between log directories, and resolves those that a stop or a crash has interrupted (log/log_move.h).
#include <algorithm>
#include <utility>

#include "base/reached.h"
#include "log/files.h"
#include "log/log_move.h"
#include "log/log_state.h"
#include "log/manager_state.h"

namespace squall::log {
namespace {

bool has_entry(LogDir& dir, std::string_view name) {
  if (!dir.online()) return false;
  const auto entries = dir.world().list(dir.path());
  if (!entries) (void)dir.fail(entries.error(), "list");
  return entries && std::ranges::count(*entries, name, &runtime::DirectoryEntry::name) > 0;
}

bool rename_entry(LogDir& dir, const std::string& from, const std::string& to) {
  auto renamed = dir.world().rename(dir.path() + "/" + from, dir.path() + "/" + to);
  if (renamed) renamed = dir.sync_names();
  if (!renamed) (void)dir.fail(renamed.error(), "resolve move");
  return renamed.has_value();
}

// `name` is `<log>.<id>-<kind>`.
std::string with_kind(const std::string& name, std::string_view kind) {
  return name.substr(0, name.rfind('-') + 1).append(kind);
}

}  // namespace

bool is_move_marker(const runtime::DirectoryEntry& entry) {
  return !entry.is_directory && entry.name == with_kind(entry.name, move_marker_kind);
}

void remove_move_marker(LogDir& dir, const std::string& name) {
  auto removed = dir.world().remove(dir.path() + "/" + name);
  if (removed) removed = dir.sync_names();
  if (!removed) (void)dir.fail(removed.error(), "resolve move");
}

void ManagerState::resolve_switch(LogDir& dir, const std::string& marker) {
  // The last process may have died between a rename and its sync.
  for (const auto& other : dirs) {
    if (!other->online()) continue;
    if (auto synced = other->sync_names(); !synced) (void)other->fail(synced.error(), "resolve move");
  }
  const auto content = read_file(world, dir.path() + "/" + marker);
  if (!content) (void)dir.fail(content.error(), "resolve move");
  if (!dir.online() || !*content) return;
  // The marker holds the log's name, because its own name may be shortened.
  const std::string name{as_text(**content)};
  const std::string future = with_kind(marker, "future");
  bool has_copy = has_entry(dir, future);
  if (!has_copy && parse_directory_name(name) && has_entry(dir, name)) has_copy = rename_entry(dir, name, future);
  const bool has_original = std::ranges::any_of(dirs, [&](const auto& other) { return has_entry(*other, name); });
  if (!dir.online()) return;
  if (has_copy && !has_original && parse_directory_name(name)) {
    if (!std::ranges::all_of(dirs, [](const auto& other) { return other->online(); })) return;
    reached<"log: a start completes the switch of a moved log">();
    if (!rename_entry(dir, future, name)) return;
    dir.was_clean = false;  // the copy's last segment has no final indexes
  }
  remove_move_marker(dir, marker);
}

// A copy without a log is kept: it may be all that is left of the log.
void ManagerState::resolve_futures() {
  const bool all_online = std::ranges::all_of(dirs, [](const auto& dir) { return dir->online(); });
  for (const auto& [dir, future] : std::exchange(futures_, {})) {
    if (!dir->online() || options.only_topic) continue;
    const std::size_t dot = future.rfind('.');
    const auto partition = parse_directory_name(std::string_view{future}.substr(0, dot));
    const std::shared_ptr<Log> log = partition ? find(*partition) : nullptr;
    if (log == nullptr) {
      if (all_online) (void)rename_entry(*dir, future, with_kind(future, "stray"));
      continue;
    }
    if (log->is_offline()) continue;
    const bool resumes = log->state().dir != dir &&
                         std::ranges::none_of(interrupted_moves, [&](const auto& move) { return move->log() == log; });
    // The old copy may have holes and records that were truncated since, so a new one replaces it.
    const std::string deleted = with_kind(future, "delete");
    std::unique_ptr<LogMove> move = resumes ? move_log(log, dir->path()) : nullptr;
    if (move != nullptr && !move->create_copy()) move = nullptr;
    if (rename_entry(*dir, future, deleted)) dir->delete_later({dir->path() + "/" + deleted}, 0);
    if (move == nullptr) continue;
    reached<"log: a start resumes a move">();
    interrupted_moves.push_back(std::move(move));
  }
}

std::unique_ptr<LogMove> ManagerState::move_log(std::shared_ptr<Log> log, std::string_view dir) {
  const auto target = std::ranges::find(dirs, dir, [](const auto& one) { return std::string_view{one->path()}; });
  if (target == dirs.end() || *target == log->state().dir) return nullptr;
  return std::make_unique<LogMove>(std::move(log), *target, Uuid::random(ids_));
}

std::unique_ptr<LogMove> LogManager::move_log(std::shared_ptr<Log> log, std::string_view dir) {
  return state_->move_log(std::move(log), dir);
}

std::vector<std::unique_ptr<LogMove>> LogManager::take_interrupted_moves() {
  return std::exchange(state_->interrupted_moves, {});
}

}  // namespace squall::log
