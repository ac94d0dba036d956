// Reads query results from a results database as JSON.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/json.h"
#include "reports/database/database.h"

namespace squall::reports {

// A failed query returns no rows and sets `error`, so that a report can still show the rest.
class Reader {
 public:
  explicit Reader(Database& database) : database_{database} {}

  // Returns an object per row, keyed by column name. A non-empty `parameter` is bound to ?1.
  [[nodiscard]] std::vector<Json> rows(const std::string& sql, std::string_view parameter = {});
  // Returns the first row, or null.
  [[nodiscard]] Json row(const std::string& sql, std::string_view parameter = {});
  // The first error; empty if there was none.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  Database& database_;
  std::map<std::string, Statement> prepared_;
  std::string error_;
};

// Member access that returns 0 or "" if the member is missing or has another type.
[[nodiscard]] std::int64_t integer_of(JsonView object, std::string_view key);
[[nodiscard]] double real_of(JsonView object, std::string_view key);
[[nodiscard]] std::string text_of(JsonView object, std::string_view key);

// One line of ASCII. Invalid UTF-8 becomes U+FFFD.
[[nodiscard]] std::string json_line(JsonView value);

}  // namespace squall::reports
