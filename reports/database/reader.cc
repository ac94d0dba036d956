#include "reports/database/reader.h"

#include <sqlite3.h>

#include <utility>

namespace squall::reports {
namespace {

Json column_value(const Statement& query, int column) {
  switch (query.type(column)) {
    case SQLITE_NULL: return {};
    case SQLITE_INTEGER: return query.integer(column);
    case SQLITE_FLOAT: return query.real(column);
    default: return query.text(column);
  }
}

}  // namespace

std::vector<Json> Reader::rows(const std::string& sql, std::string_view parameter) {
  auto known = prepared_.find(sql);
  if (known == prepared_.end()) known = prepared_.emplace(sql, database_.prepare(sql)).first;
  Statement& query = known->second;
  if (!parameter.empty()) query.bind(1, parameter);
  std::vector<Json> all;
  auto more = query.step();
  for (; more.value_or(false); more = query.step()) {
    Json& one = all.emplace_back(Json::object());
    for (int column = 0; column < query.columns(); ++column) one.set(query.name(column), column_value(query, column));
  }
  query.reset();
  if (more) return all;
  if (error_.empty()) error_ = more.error();
  return {};
}

Json Reader::row(const std::string& sql, std::string_view parameter) {
  std::vector<Json> all = rows(sql, parameter);
  if (all.empty()) return {};
  return std::move(all.front());
}

std::int64_t integer_of(JsonView object, std::string_view key) { return object[key].integer().value_or(0); }
double real_of(JsonView object, std::string_view key) { return object[key].real().value_or(0); }
std::string text_of(JsonView object, std::string_view key) { return std::string{object[key].string().value_or("")}; }

std::string json_line(JsonView value) { return value.dump({.ascii = true}); }

}  // namespace squall::reports
