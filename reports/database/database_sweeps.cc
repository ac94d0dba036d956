// The parts of `Database` that describe a sweep: its variants and shards.
#include <fmt/format.h>

#include "reports/database/database.h"
#include "reports/database/impact_schema.h"

namespace squall::reports {

std::expected<void, std::string> Database::add_variant(std::string_view scenario, std::string_view base, std::int64_t nth,
                                                       std::string_view settings) {
  Statement insert = prepare("INSERT OR REPLACE INTO variant VALUES (?1, ?2, ?3, ?4)");
  return write(insert.bind(1, scenario).bind(2, base).bind(3, nth).bind(4, settings));
}

std::expected<void, std::string> Database::record_progress(const ShardProgress& shard) {
  const auto stored = [](std::uint64_t number) { return static_cast<std::int64_t>(number); };
  Statement insert = prepare(fmt::format("INSERT INTO shard VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8) {}", shard_conflict_sql));
  insert.bind(1, shard.sweep).bind(2, program_).bind(3, stored(shard.count)).bind(4, stored(shard.index));
  insert.bind(5, shard.description).bind(6, stored(shard.planned)).bind(7, stored(shard.done)).bind(8, shard.state);
  return write(insert);
}

std::vector<StoredShard> Database::shards() {
  Statement query = prepare(
      "SELECT program, COALESCE(label, program), sweep, description, shard, shards, planned, done, state "
      "FROM shard LEFT JOIN program USING (program) ORDER BY since, program, sweep, shards, shard");
  const auto number = [&](int column) { return static_cast<std::uint64_t>(query.integer(column)); };
  std::vector<StoredShard> all;
  while (query.step().value_or(false)) {
    all.push_back({query.text(0),
                   query.text(1),
                   {query.text(2), query.text(3), number(4), number(5), number(6), number(7), query.text(8)}});
  }
  return all;
}

}  // namespace squall::reports
