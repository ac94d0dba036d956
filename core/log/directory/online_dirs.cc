#include "core/log/directory/online_dirs.h"

#include <algorithm>
#include <iterator>
#include <mutex>
#include <string>

#include "core/log/directory/checkpoint_text.h"
#include "core/log/files.h"

namespace squall::log {
namespace {

std::string online_dirs_path(const LogDir& dir) { return dir.path() + "/" + std::string{online_dirs_name}; }

}  // namespace

void OnlineDirsRecord::prepare(std::span<const std::shared_ptr<LogDir>> dirs) {
  if (std::ranges::all_of(dirs, &LogDir::online)) return;
  std::ranges::copy_if(dirs, std::back_inserter(unwritten_), &LogDir::online);
}

void OnlineDirsRecord::store() {
  if (unwritten_.empty()) return;
  const std::lock_guard turn{writing_};
  std::string text = offset_checkpoint_header(unwritten_.size());
  for (const auto& dir : unwritten_) text.append(dir->directory_id.to_string()).append(1, '\n');
  for (const auto& dir : unwritten_) {
    if (!dir->online()) continue;
    auto written = write_file_atomically(dir->world(), online_dirs_path(*dir), as_bytes(text));
    // An empty file needs no data block. It lacks every directory, so rule 2 in replaced_logs.h keeps the logs in `dir`.
    if (!written && written.error() == runtime::IoError::no_space) {
      written = write_file_atomically(dir->world(), online_dirs_path(*dir), {});
    }
    if (!written) (void)dir->fail(written.error(), online_dirs_name);
  }
  unwritten_.clear();
}

bool may_have_run_without(LogDir& dir, const LogDir& other) {
  const auto bytes = read_file(dir.world(), online_dirs_path(dir));
  if (!bytes) (void)dir.fail(bytes.error(), online_dirs_name);
  if (!bytes || !*bytes) return false;
  CheckpointReader reader{as_text(**bytes)};
  if (!reader.header()) return true;
  const std::string wanted = other.directory_id.to_string();
  while (const auto line = reader.line(1)) {
    if (line->front() == wanted) return false;
  }
  return true;
}

}  // namespace squall::log
