// SQLite's statements with their lives tied to objects, and its errors as text.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

struct sqlite3;
struct sqlite3_stmt;

namespace squall::reports {

struct CloseConnection {
  void operator()(sqlite3* connection) const;
};
using Connection = std::unique_ptr<sqlite3, CloseConnection>;

struct FinalizeStatement {
  void operator()(sqlite3_stmt* statement) const;
};

// One SQL statement, prepared once. Parameters and columns are counted from 1 and 0, as SQLite does.
class Statement {
 public:
  // The text is a part of this program: one that SQLite does not take is a bug.
  Statement(sqlite3* connection, std::string_view sql);

  // Bound values stay until they are bound anew. `text` must live until the statement has run.
  Statement& bind(int parameter, std::int64_t value);
  Statement& bind(int parameter, std::string_view text);
  Statement& bind_real(int parameter, double value);

  // True if there is a row to read. The error is SQLite's: a full disk, a file that is no database.
  [[nodiscard]] std::expected<bool, std::string> step();
  // Runs it to its end, and makes it ready to run again.
  [[nodiscard]] std::expected<void, std::string> run();
  void reset();

  [[nodiscard]] int columns() const;
  [[nodiscard]] std::string name(int column) const;
  [[nodiscard]] int type(int column) const;  // SQLITE_NULL, SQLITE_INTEGER, ...
  [[nodiscard]] std::int64_t integer(int column) const;
  [[nodiscard]] double real(int column) const;
  [[nodiscard]] std::string text(int column) const;

 private:
  sqlite3* connection_;
  std::unique_ptr<sqlite3_stmt, FinalizeStatement> statement_;
};

// Runs a script of several statements.
[[nodiscard]] std::expected<void, std::string> execute(sqlite3* connection, const char* sql);

}  // namespace squall::reports
