// Records which log directories a start has loaded, if another directory was offline. Two copies of a partition can only be
// used at different times, so the record tells a later start which copy was used last (core/log/manager/replaced_logs.h).
//
// Invariant: the record is durable in every online directory before a partition's log is used.
#pragma once

#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "core/log/directory/log_dir.h"
#include "core/runtime/mutex.h"
#include "core/runtime/world.h"

namespace squall::log {

inline constexpr std::string_view online_dirs_name = ".squall_online_dirs";

class OnlineDirsRecord {
 public:
  explicit OnlineDirsRecord(runtime::World& world) : writing_{world} {}

  // Call it when the logs are loaded. There is nothing to store if all `dirs` are online.
  void prepare(std::span<const std::shared_ptr<LogDir>> dirs);
  // Only the first call writes, and concurrent calls wait for it. An I/O error fails the directory.
  void store();

 private:
  std::vector<std::shared_ptr<LogDir>> unwritten_;
  runtime::Mutex writing_;
};

// Whether the record in `dir` lacks `other`. A record that cannot be parsed lacks every directory. An I/O error fails `dir`.
[[nodiscard]] bool may_have_run_without(LogDir& dir, const LogDir& other);

}  // namespace squall::log
