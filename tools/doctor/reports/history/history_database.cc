#include "tools/doctor/reports/history/history_database.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <array>
#include <cmath>
#include <filesystem>
#include <fstream>

#include "tools/doctor/outlook/baseline.h"

namespace squall::reports {
namespace {

constexpr std::uint32_t history_application_id = 0x73716468;  // "sqdh"
constexpr std::uint32_t history_schema_version = 1;
constexpr auto history_step_ms = static_cast<std::int64_t>(doctor::history_step_seconds) * 1'000;
constexpr auto history_kept_ms = static_cast<std::int64_t>(doctor::history_seconds_max) * 1'000;

constexpr const char* history_schema_sql = R"(
CREATE TABLE IF NOT EXISTS cluster (id TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS round (time_ms INTEGER PRIMARY KEY, status TEXT NOT NULL, score INTEGER, findings INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS signal (signal INTEGER PRIMARY KEY, name TEXT NOT NULL, subject TEXT NOT NULL,
  seen_ms INTEGER NOT NULL, UNIQUE (name, subject));
CREATE TABLE IF NOT EXISTS sample (signal INTEGER NOT NULL, time_ms INTEGER NOT NULL, mean REAL NOT NULL,
  count INTEGER NOT NULL, PRIMARY KEY (signal, time_ms)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS journal (entry INTEGER PRIMARY KEY, time_ms INTEGER NOT NULL, kind TEXT NOT NULL,
  subject TEXT NOT NULL, name TEXT NOT NULL, old TEXT NOT NULL, new TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS state (subject TEXT NOT NULL, key TEXT NOT NULL, value TEXT NOT NULL,
  PRIMARY KEY (subject, key)) WITHOUT ROWID;
)";

// Statement treats invalid SQL as a bug, so a missing table or column must be found first.
constexpr const char* history_probe_sql = R"(
SELECT id FROM cluster LIMIT 0; SELECT time_ms, status, score, findings FROM round LIMIT 0;
SELECT signal, name, subject, seen_ms FROM signal LIMIT 0; SELECT signal, time_ms, mean, count FROM sample LIMIT 0;
SELECT entry, time_ms, kind, subject, name, old, new FROM journal LIMIT 0; SELECT subject, key, value FROM state LIMIT 0;
)";

constexpr std::string_view history_expiry_sql = R"(
DELETE FROM round WHERE time_ms <= (SELECT time_ms FROM round ORDER BY time_ms DESC LIMIT 1 OFFSET 100000);
DELETE FROM journal WHERE entry <= (SELECT MAX(entry) FROM journal) - 100000;
CREATE TEMP TABLE expired AS SELECT signal FROM signal WHERE seen_ms < {0} OR signal IN
  (SELECT signal FROM signal ORDER BY seen_ms DESC, signal LIMIT -1 OFFSET 1000);
DELETE FROM sample WHERE signal IN expired;
DELETE FROM signal WHERE signal IN expired;
DROP TABLE expired;
DELETE FROM sample WHERE signal IN (SELECT signal FROM signal) AND time_ms < {0};
)";

// Runs statements until one fails, and keeps that error.
class HistorySteps {
 public:
  explicit HistorySteps(sqlite3* connection) : connection_{connection} {}

  void script(const std::string& sql) {
    if (error_.empty()) keep(execute(connection_, sql.c_str()));
  }
  void run(Statement& statement) {
    if (error_.empty()) keep(statement.run());
  }
  [[nodiscard]] bool next_row(Statement& statement) {
    if (!error_.empty()) return false;
    const auto row = statement.step();
    if (!row) error_ = row.error();
    return row.value_or(false);
  }
  // Returns the first column of the only row, or "".
  [[nodiscard]] std::string text_of(std::string_view sql) {
    Statement statement = prepare(sql);
    return next_row(statement) ? statement.text(0) : "";
  }
  [[nodiscard]] Statement prepare(std::string_view sql) const { return Statement{connection_, sql}; }

  [[nodiscard]] bool failed() const { return !error_.empty(); }
  [[nodiscard]] std::unexpected<std::string> failure(const std::string& path) const {
    (void)execute(connection_, "ROLLBACK");  // fails harmlessly outside a transaction
    return std::unexpected{fmt::format("{}: {}; the history so far is kept", path, error_)};
  }

 private:
  void keep(const std::expected<void, std::string>& result) {
    if (!result) error_ = result.error();
  }

  sqlite3* connection_;
  std::string error_;
};

// Reads the header without SQLite, which would recover or checkpoint another program's database.
std::expected<void, std::string> check_history_header(const std::string& path, bool create) {
  std::error_code error;
  const auto status = std::filesystem::status(path, error);
  if (status.type() == std::filesystem::file_type::not_found && create) return {};
  if (error) return std::unexpected{error.message()};
  if (!std::filesystem::is_regular_file(status)) return std::unexpected{"is not a regular file"};
  std::ifstream file{path, std::ios::binary};
  if (!file) return std::unexpected{"cannot be read"};
  std::array<char, 100> header{};
  file.read(header.data(), header.size());
  if (file.gcount() == 0 && create) return {};
  const auto number_at = [&](std::size_t offset) {
    std::uint32_t number = 0;
    for (const char byte : std::span{header}.subspan(offset, 4)) number = (number << 8U) | static_cast<unsigned char>(byte);
    return number;
  };
  if (std::string_view{header.data(), 15} != "SQLite format 3" || number_at(68) != history_application_id) {
    return std::unexpected{"is not a history of `squall doctor`; name another file"};
  }
  if (number_at(60) == history_schema_version) return {};
  return std::unexpected{fmt::format("has schema version {}, and this build reads version {}; use the build that wrote it",
                                     number_at(60), history_schema_version)};
}

void store_signals(HistorySteps& steps, const doctor::Signals& signals, std::int64_t after_ms, std::int64_t now_ms) {
  Statement name =
      steps.prepare("INSERT INTO signal (name, subject, seen_ms) VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET seen_ms = ?3");
  Statement sample = steps.prepare(
      "INSERT INTO sample (signal, time_ms, mean, count) SELECT signal, ?3, ?4, 1 FROM signal WHERE name = ?1 AND subject = ?2 "
      "ON CONFLICT DO UPDATE SET mean = mean + (?4 - mean) / (count + 1), count = count + 1");
  for (const auto& [key, points] : signals) {
    steps.run(name.bind(1, key.name).bind(2, key.subject).bind(3, now_ms));
    sample.bind(1, key.name).bind(2, key.subject);
    for (const doctor::TimedValue& point : points) {
      const std::int64_t time_ms = std::llround(point.time * 1'000);
      if (time_ms > after_ms) steps.run(sample.bind(3, time_ms - time_ms % history_step_ms).bind_real(4, point.value));
    }
  }
}

std::vector<doctor::JournalEntry> store_journal(HistorySteps& steps, const doctor::Report& report,
                                                const std::map<NodeId, doctor::TimeMs>& start_times) {
  doctor::JournalState previous;
  Statement read = steps.prepare("SELECT subject, key, value FROM state");
  while (steps.next_row(read)) previous[{read.text(0), read.text(1)}] = read.text(2);
  doctor::JournalUpdate update = doctor::advance_journal(previous, report, start_times);

  Statement erase = steps.prepare("DELETE FROM state WHERE subject = ?1 AND key = ?2");
  for (const auto& [key, value] : previous) {
    if (!update.state.contains(key)) steps.run(erase.bind(1, key.first).bind(2, key.second));
  }
  Statement write = steps.prepare("INSERT OR REPLACE INTO state (subject, key, value) VALUES (?1, ?2, ?3)");
  for (const auto& [key, value] : update.state) {
    const auto known = previous.find(key);
    if (known == previous.end() || known->second != value)
      steps.run(write.bind(1, key.first).bind(2, key.second).bind(3, value));
  }
  Statement add = steps.prepare("INSERT INTO journal (time_ms, kind, subject, name, old, new) VALUES (?1, ?2, ?3, ?4, ?5, ?6)");
  for (const doctor::JournalEntry& entry : update.entries) {
    add.bind(1, entry.time_ms).bind(2, entry.kind).bind(3, entry.subject).bind(4, entry.name);
    steps.run(add.bind(5, entry.before).bind(6, entry.after));
  }
  return std::move(update.entries);
}

}  // namespace

std::expected<HistoryDatabase, std::string> HistoryDatabase::open(const std::string& path, bool create) {
  if (const auto checked = check_history_header(path, create); !checked) return std::unexpected{path + ": " + checked.error()};
  // SQLite gives names such as ":memory:" and "file:x" a special meaning.
  const std::string file = path.starts_with('/') ? path : "./" + path;
  sqlite3* opened = nullptr;
  const int code = sqlite3_open_v2(file.c_str(), &opened, SQLITE_OPEN_READWRITE | (create ? SQLITE_OPEN_CREATE : 0), nullptr);
  Connection connection{opened};
  if (code != SQLITE_OK) return std::unexpected{fmt::format("{}: {}", path, sqlite3_errstr(code))};
  sqlite3_busy_timeout(opened, 10'000);

  HistorySteps steps{opened};
  steps.script("PRAGMA temp_store = MEMORY; SELECT 1 FROM sqlite_master");
  if (!steps.failed() && create && steps.text_of("SELECT name FROM sqlite_master").empty()) {
    steps.script(fmt::format("BEGIN IMMEDIATE; PRAGMA application_id = {}; PRAGMA user_version = {}; {} COMMIT",
                             history_application_id, history_schema_version, history_schema_sql));
  }
  steps.script(history_probe_sql);
  if (steps.failed()) return steps.failure(path);
  return HistoryDatabase{path, std::move(connection)};
}

std::expected<void, std::string> HistoryDatabase::check_cluster(const std::string& id, bool needs_id) {
  HistorySteps steps{connection_.get()};
  const std::string stored = steps.text_of("SELECT id FROM cluster");
  if (steps.failed()) return steps.failure(path_);
  if (stored.empty() || stored == id || (id.empty() && !needs_id)) return {};
  return std::unexpected{fmt::format("{}: has the history of cluster {}, but {}", path_, stored,
                                     id.empty() ? "this cluster's id was not seen; add --bootstrap-server"
                                                : fmt::format("this is cluster {}; name another file", id))};
}

std::expected<std::vector<doctor::JournalEntry>, std::string> HistoryDatabase::record(
    const doctor::Report& report, const doctor::Signals& signals, const std::map<NodeId, doctor::TimeMs>& start_times) {
  HistorySteps steps{connection_.get()};
  steps.script("BEGIN IMMEDIATE");
  // Checked under the write lock, because another process may just have claimed the file.
  if (const auto same = check_cluster(report.cluster.id, false); !same) {
    steps.script("ROLLBACK");
    return std::unexpected{same.error()};
  }
  const std::int64_t now_ms = report.window.to_ms;
  const std::int64_t last_ms = std::strtoll(steps.text_of("SELECT MAX(time_ms) FROM round").c_str(), nullptr, 10);
  std::vector<doctor::JournalEntry> entries;
  if (now_ms > last_ms) {
    Statement claim = steps.prepare("INSERT INTO cluster (id) SELECT ?1 WHERE ?1 != '' AND NOT EXISTS (SELECT 1 FROM cluster)");
    steps.run(claim.bind(1, report.cluster.id));
    Statement round = steps.prepare("INSERT INTO round (time_ms, status, score, findings) VALUES (?1, ?2, ?3, ?4)");
    if (report.score) round.bind(3, static_cast<std::int64_t>(std::llround(*report.score)));
    steps.run(round.bind(1, now_ms).bind(2, name_of(report.status())).bind(4, std::ssize(report.findings)));
    store_signals(steps, signals, last_ms, now_ms);
    entries = store_journal(steps, report, start_times);
    steps.script(fmt::format(history_expiry_sql, now_ms - history_kept_ms));
  }
  steps.script("COMMIT");
  if (steps.failed()) return steps.failure(path_);
  return entries;
}

std::expected<doctor::Signals, std::string> HistoryDatabase::signals() {
  HistorySteps steps{connection_.get()};
  doctor::Signals signals;
  Statement names = steps.prepare("SELECT signal, name, subject FROM signal");
  Statement samples = steps.prepare("SELECT time_ms, mean FROM sample WHERE signal = ?1 ORDER BY time_ms");
  while (steps.next_row(names)) {
    std::vector<doctor::TimedValue>& points = signals[{names.text(1), names.text(2)}];
    samples.bind(1, names.integer(0));
    while (steps.next_row(samples)) points.push_back({samples.real(0) / 1'000, samples.real(1)});
    samples.reset();
  }
  if (steps.failed()) return steps.failure(path_);
  return signals;
}

std::expected<std::vector<doctor::JournalEntry>, std::string> HistoryDatabase::journal(std::int64_t count) {
  HistorySteps steps{connection_.get()};
  std::vector<doctor::JournalEntry> entries;
  Statement read = steps.prepare(
      "SELECT time_ms, kind, subject, name, old, new FROM (SELECT * FROM journal ORDER BY entry DESC LIMIT ?1) "
      "ORDER BY time_ms, entry");
  read.bind(1, count);
  while (steps.next_row(read)) {
    entries.push_back({read.integer(0), read.text(1), read.text(2), read.text(3), read.text(4), read.text(5)});
  }
  if (steps.failed()) return steps.failure(path_);
  return entries;
}

}  // namespace squall::reports
