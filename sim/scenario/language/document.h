// Reading one table of a TOML file key by key: each key that is asked for becomes known, and what is left over at the end is
// an error that names the nearest known key.
#pragma once

#include <toml++/toml.h>

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/error.h"
#include "sim/scenario/language/value_type.h"

namespace squall::scenarios {

// A key that the parser looked up.
struct KnownKey {
  const toml::table* table = nullptr;
  std::string table_path;
  std::string key;
  bool is_text = false;
};
using KnownKeys = std::map<std::string, KnownKey>;  // by full path

// Keeps the error that stands first in the file; reading goes on with defaults, so that order of reading does not matter.
class ErrorSink {
 public:
  explicit ErrorSink(std::string file, KnownKeys* keys = nullptr) : file_{std::move(file)}, keys_{keys} {}
  void report(Place place, std::string key, std::string message);
  [[nodiscard]] const std::optional<LanguageError>& first() const { return first_; }
  // Sections record their keys here, unless it is null.
  [[nodiscard]] KnownKeys* keys() const { return keys_; }

  // Calls `read`, and abandons it after a few dozen errors: each one may cost a search for the nearest word.
  template <class Function>
  void collect(Function read) {
    reports_left_ = 32;
    try {
      read();
    } catch (const TooManyErrors&) {
      // `first_` has the error to show.
    }
    reports_left_.reset();
  }

 private:
  struct TooManyErrors {};

  std::string file_;
  KnownKeys* keys_;
  std::optional<int> reports_left_;
  std::optional<LanguageError> first_;
};

[[nodiscard]] Place place_of(const toml::node& node);

class Section {
 public:
  // `path` is how errors call the table: `fault[2].pause`; empty for the whole file.
  Section(const toml::table& table, std::string path, ErrorSink& errors);

  [[nodiscard]] bool has(std::string_view key);
  // Marks `key` as known and returns its node, if there.
  [[nodiscard]] const toml::node* node(std::string_view key);

  // Each returns nothing when the key is absent, or wrong (then reported).
  [[nodiscard]] std::optional<Value> value(std::string_view key, const ValueType& type);
  [[nodiscard]] std::optional<std::string> text(std::string_view key);
  [[nodiscard]] std::optional<bool> flag(std::string_view key);
  [[nodiscard]] std::optional<Value> fixed(std::string_view key, const ValueType& type);  // not a distribution
  [[nodiscard]] const toml::table* table(std::string_view key);

  void fail(std::string_view key, std::string message);  // at the key's value, or at the table
  void require(std::string_view key, std::string_view what);

  // Of `words` one must be there, and none is: whether a key that is there looks like one of them, which is then reported.
  [[nodiscard]] bool misspells(std::span<const std::string_view> words);
  // Reports keys that nobody asked for. Returns whether all are known.
  bool finish();

  [[nodiscard]] std::string path_of(std::string_view key) const;
  [[nodiscard]] Place place() const;
  [[nodiscard]] ErrorSink& errors() { return *errors_; }
  [[nodiscard]] const toml::table& raw() const { return *table_; }
  // Makes `key` known without reading it.
  void know(std::string_view key) { known_.push_back(key); }

 private:
  const toml::table* table_;
  std::string path_;
  ErrorSink* errors_;
  std::vector<std::string_view> known_;
};

// One TOML value as a Value: numbers, booleans and strings.
[[nodiscard]] std::expected<Value, std::string> value_of(const toml::node& node, Unit unit,
                                                         std::span<const std::string_view> words = {});

}  // namespace squall::scenarios
