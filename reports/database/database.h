// The results database: what runs said, in one SQLite file that any tool can query (docs/reference/formats/results.md).
//
// Rows become durable with `commit`, a whole number of runs at a time: a program that is killed loses the runs since the last
// one, and leaves a database that opens. One program writes at a time: others wait for its next commit, and may read meanwhile.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "reports/database/statement.h"

namespace squall::reports {

// Which run it is. The same id under another program is another run.
struct RunKey {
  std::string id;
  std::string scenario;
  std::uint64_t seed = 0;
};

// What is known of a run.
struct RunRow {
  RunKey key;
  std::string verdict;  // held, failed, did-nothing, error
  double wall_s = 0;
  double virtual_s = 0;
  // Unless it held: the first thing that was wrong.
  std::string check;  // `gate`: the run did too little to mean anything
  std::string what;
  std::int64_t number = 0;  // the column `run`; 0 if the run is not stored
  std::string code{};       // of the first violation, with its item; empty if an older build stored the run

  [[nodiscard]] bool held() const { return verdict == "held"; }
  [[nodiscard]] bool inconclusive() const { return verdict == "did-nothing"; }
};

// The progress of one shard. An unsharded sweep is shard 1 of 1.
struct ShardProgress {
  std::string sweep;  // the same in all shards of a sweep
  std::string description;
  std::uint64_t index = 1;
  std::uint64_t count = 1;
  std::uint64_t planned = 0;  // runs
  std::uint64_t done = 0;
  std::string state;  // running, finished, budget, failures, interrupted, error
};

struct StoredShard {
  std::string program;
  std::string build;  // the program's label, or else its digest
  ShardProgress progress;
};

// What all faults of one kind did to one kind of thing.
struct StruckRow {
  std::string fault;
  std::string what;  // empty: those that struck nothing
  std::int64_t injected = 0;
  std::int64_t changed = 0;  // of those, how many changed something there
  std::int64_t effects = 0;
};

class Database {
 public:
  // Opens or makes it; an empty path is a database in memory. `program` is a digest of the program whose runs are to be added.
  // `label` is what people call that program; empty: as before. The error names the file and the remedy.
  // An older database is upgraded in one transaction.
  [[nodiscard]] static std::expected<Database, std::string> open(const std::string& path, std::string program,
                                                                 const std::string& label = {});

  Database(Database&&) noexcept;
  Database& operator=(Database&&) = delete;
  ~Database();

  // A run of this program. The error is the disk's.
  [[nodiscard]] std::expected<std::optional<RunRow>, std::string> find(const RunKey& key);
  // Those that branched off from a run, by their ids.
  [[nodiscard]] std::expected<std::vector<RunRow>, std::string> find_branches(const RunKey& key);
  // `json` is the object that `squall run --json` prints: keys that are missing stay empty. The error is the disk's, or says
  // that it is no such object; then nothing was added.
  // The timeline is kept of a run that did not hold, and with `timeline` of any. A run that is there already stays as it is:
  // another sweep may have been quicker.
  [[nodiscard]] std::expected<void, std::string> add(const RunKey& key, std::string_view json, bool timeline = false,
                                                     std::string_view bundle = {});
  // Deletes a run of this program, if it is stored.
  [[nodiscard]] std::expected<void, std::string> remove(const RunKey& key);
  // Stores the replay bundle of a run, unless it has one.
  [[nodiscard]] std::expected<void, std::string> add_bundle(std::int64_t run, std::string_view bundle);
  // `nth` orders the variants in reports. `settings` is a JSON object.
  [[nodiscard]] std::expected<void, std::string> add_variant(std::string_view scenario, std::string_view base, std::int64_t nth,
                                                             std::string_view settings);
  // Has no effect if an earlier attempt of this shard got further.
  [[nodiscard]] std::expected<void, std::string> record_progress(const ShardProgress& shard);
  // Takes in all runs of another database that are not here yet. It is only read: a sweep may be writing to it.
  [[nodiscard]] std::expected<void, std::string> merge(const std::string& path);
  [[nodiscard]] std::expected<void, std::string> commit();

  // The marked places of the code (core/base/reached.h), by name, and how many runs of this program came there.
  [[nodiscard]] std::vector<std::pair<std::string, std::int64_t>> reached();
  // By fault, then by what it struck, of the runs of this program.
  [[nodiscard]] std::vector<StruckRow> struck();
  // The one value that a query gives; a query that SQLite does not take is a bug. The error is of what is stored.
  [[nodiscard]] std::expected<std::string, std::string> value(std::string_view sql);
  // The shards of a sweep are adjacent, and ordered by index.
  [[nodiscard]] std::vector<StoredShard> shards();
  // Queries may call message_pattern(text) (reports/database/failure_groups.h).
  [[nodiscard]] Statement prepare(std::string_view sql) { return Statement{connection_.get(), sql}; }

 private:
  struct Statements;
  Database(std::string path, std::string program, Connection connection);
  [[nodiscard]] std::expected<void, std::string> begin();
  [[nodiscard]] std::expected<void, std::string> readable();
  [[nodiscard]] std::expected<void, std::string> add_rows(const RunKey& key, std::string_view said, bool timeline,
                                                          std::string_view bundle);
  [[nodiscard]] std::expected<void, std::string> add_impact(std::int64_t run, std::string_view impact,
                                                            std::string_view explanations);
  [[nodiscard]] std::expected<void, std::string> write(Statement& statement);
  [[nodiscard]] std::string told(std::string_view why) const;

  std::string path_;
  std::string program_;
  Connection connection_;
  std::unique_ptr<Statements> statements_;
  bool open_transaction_ = false;
  bool knows_points_ = false;  // the names of the program's marked places have been taken in
};

}  // namespace squall::reports
