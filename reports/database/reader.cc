#include "reports/database/reader.h"

#include <sqlite3.h>

#include <utility>

namespace squall::reports {
namespace {

Json column_value(const Statement& query, int column) {
  switch (query.type(column)) {
    case SQLITE_NULL: return nullptr;
    case SQLITE_INTEGER: return query.integer(column);
    case SQLITE_FLOAT: return query.real(column);
    default: return query.text(column);
  }
}

}  // namespace

Json Reader::rows(const std::string& sql, std::string_view parameter) {
  auto known = prepared_.find(sql);
  if (known == prepared_.end()) known = prepared_.emplace(sql, database_.prepare(sql)).first;
  Statement& query = known->second;
  if (!parameter.empty()) query.bind(1, parameter);
  Json all = Json::array();
  auto more = query.step();
  for (; more.value_or(false); more = query.step()) {
    Json& one = all.emplace_back();
    for (int column = 0; column < query.columns(); ++column) one[query.name(column)] = column_value(query, column);
  }
  query.reset();
  if (more) return all;
  if (error_.empty()) error_ = more.error();
  return Json::array();
}

Json Reader::row(const std::string& sql, std::string_view parameter) {
  Json all = rows(sql, parameter);
  if (all.empty()) return nullptr;
  return std::move(all.front());
}

const Json& member_of(const Json& object, const char* key) {
  static const Json missing;
  const auto found = object.find(key);
  return found == object.end() ? missing : *found;
}

std::int64_t integer_of(const Json& object, const char* key) {
  const Json& value = member_of(object, key);
  return value.is_number_integer() ? value.get<std::int64_t>() : 0;
}

double real_of(const Json& object, const char* key) {
  const Json& value = member_of(object, key);
  return value.is_number() ? value.get<double>() : 0;
}

std::string text_of(const Json& object, const char* key) {
  const Json& value = member_of(object, key);
  return value.is_string() ? value.get<std::string>() : std::string{};
}

std::string json_line(const Json& value) { return value.dump(-1, ' ', true, Json::error_handler_t::replace); }

}  // namespace squall::reports
