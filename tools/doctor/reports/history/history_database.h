// The SQLite file of `squall doctor --history`. docs/reference/formats/doctor-history.md describes the format.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "reports/database/statement.h"
#include "tools/doctor/outlook/journal.h"
#include "tools/doctor/outlook/signals.h"

namespace squall::reports {

// Errors name the file. A file that is rejected is not changed.
class HistoryDatabase {
 public:
  // With `create`, a missing or empty file becomes a new history.
  [[nodiscard]] static std::expected<HistoryDatabase, std::string> open(const std::string& path, bool create);

  // Fails if the file has the history of another cluster. An empty `id` is unknown, and passes unless `needs_id` is set.
  [[nodiscard]] std::expected<void, std::string> check_cluster(const std::string& id, bool needs_id);

  // Stores one diagnosis in one transaction, deletes what has expired, and returns the new journal entries. A report that is
  // not newer than the last one is ignored.
  [[nodiscard]] std::expected<std::vector<doctor::JournalEntry>, std::string> record(
      const doctor::Report& report, const doctor::Signals& signals, const std::map<NodeId, doctor::TimeMs>& start_times);

  [[nodiscard]] std::expected<doctor::Signals, std::string> signals();
  // Returns the last `count` entries, oldest first.
  [[nodiscard]] std::expected<std::vector<doctor::JournalEntry>, std::string> journal(std::int64_t count);

 private:
  HistoryDatabase(std::string path, Connection connection) : path_{std::move(path)}, connection_{std::move(connection)} {}

  std::string path_;
  Connection connection_;
};

}  // namespace squall::reports
