// Reads query results from a results database as JSON.
#pragma once

#include <nlohmann/json.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "reports/database/database.h"

namespace squall::reports {

using Json = nlohmann::ordered_json;

// A failed query returns no rows and sets `error`, so that a report can still show the rest.
class Reader {
 public:
  explicit Reader(Database& database) : database_{database} {}

  // Returns an array with an object per row, keyed by column name. A non-empty `parameter` is bound to ?1.
  [[nodiscard]] Json rows(const std::string& sql, std::string_view parameter = {});
  // Returns the first row, or null.
  [[nodiscard]] Json row(const std::string& sql, std::string_view parameter = {});
  // The first error; empty if there was none.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  Database& database_;
  std::map<std::string, Statement> prepared_;
  std::string error_;
};

// Member access that returns null, 0 or "" if the member is missing or has another type.
[[nodiscard]] const Json& member_of(const Json& object, const char* key);
[[nodiscard]] std::int64_t integer_of(const Json& object, const char* key);
[[nodiscard]] double real_of(const Json& object, const char* key);
[[nodiscard]] std::string text_of(const Json& object, const char* key);

// One line of ASCII. Invalid UTF-8 becomes U+FFFD.
[[nodiscard]] std::string json_line(const Json& value);

}  // namespace squall::reports
