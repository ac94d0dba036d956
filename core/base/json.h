// JSON values, parsed and written by nlohmann/json. Only core/base/json.cc includes that library in full, because it takes
// seconds to compile. Objects keep their members in order, and nothing here throws on bad input.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace squall {

struct JsonStyle {
  bool ascii = false;              // escape every other character
  int indent = -1;                 // -1: one line without spaces
  bool keep_invalid_utf8 = false;  // instead of writing U+FFFD; not with `ascii`
};

// Read access to a value inside a Json. It is valid until that Json is changed, moved or destroyed.
class JsonView {
 public:
  JsonView() = default;  // a missing value

  [[nodiscard]] bool exists() const { return value_ != nullptr; }
  [[nodiscard]] bool is_null() const;  // also true for a missing value
  [[nodiscard]] bool is_object() const;
  [[nodiscard]] bool is_array() const;

  // Each is empty if the value has another type or does not fit. real() accepts integers too.
  [[nodiscard]] std::optional<bool> boolean() const;
  [[nodiscard]] std::optional<std::int64_t> integer() const;
  [[nodiscard]] std::optional<std::uint64_t> unsigned_integer() const;
  [[nodiscard]] std::optional<double> real() const;
  [[nodiscard]] std::optional<std::string_view> string() const;

  // Returns the last member with this key, or a missing value. Takes linear time.
  [[nodiscard]] JsonView operator[](std::string_view key) const;
  // Each is empty if the value has another type.
  [[nodiscard]] std::vector<JsonView> elements() const;
  [[nodiscard]] std::vector<std::pair<std::string_view, JsonView>> members() const;

  // Invalid UTF-8 becomes U+FFFD. ASCII control characters and DEL are escaped, so a string is also a valid TOML string.
  [[nodiscard]] std::string dump(JsonStyle style = {}) const;

 private:
  friend class Json;
  explicit JsonView(const nlohmann::ordered_json* value) : value_{value} {}

  const nlohmann::ordered_json* value_ = nullptr;
};

struct JsonParseOptions {
  std::size_t depth_max = 16;  // nested arrays and objects
  std::size_t values_max = SIZE_MAX;
  bool integers_only = false;         // reject numbers that are not 64-bit signed integers
  bool replace_invalid_utf8 = false;  // by U+FFFD, instead of rejecting it
  bool keep_invalid_utf8 = false;     // in strings and keys, instead of rejecting it
  std::string_view stop_at_key{};     // ignore this member of the outermost object, and all text after it
};

struct JsonError {
  enum class Kind : std::uint8_t { syntax, truncated, too_deep, too_many_values, bad_number };
  Kind kind = Kind::syntax;
  std::size_t byte = 0;  // of a syntax error, counted from 1
};

struct JsonMember;

// Owns a value.
class Json : public JsonView {
 public:
  Json();  // null
  Json(bool value);
  Json(std::int64_t value);
  Json(std::uint64_t value);
  Json(double value);
  Json(std::string_view text);
  Json(const std::string& text) : Json{std::string_view{text}} {}
  Json(const char* text) : Json{std::string_view{text}} {}
  template <std::signed_integral Integer>
  Json(Integer value) : Json{static_cast<std::int64_t>(value)} {}
  template <std::unsigned_integral Integer>
  Json(Integer value) : Json{static_cast<std::uint64_t>(value)} {}
  // Offset, NodeId and the other strong integers.
  template <class Wrapper>
    requires std::same_as<decltype(std::declval<Wrapper>().value()), typename Wrapper::rep>
  Json(Wrapper number) : Json{number.value()} {}
  Json(JsonView other);  // a deep copy
  Json(const Json& other) : Json{JsonView{other.value_}} {}
  Json(Json&& other) noexcept;
  Json& operator=(Json other) noexcept;
  ~Json();

  [[nodiscard]] static Json object(std::initializer_list<JsonMember> members);
  [[nodiscard]] static Json object();
  [[nodiscard]] static Json array();
  // Returns an array with `to_json(item)` for each item.
  template <class Items, class ToJson>
  [[nodiscard]] static Json array(const Items& items, const ToJson& to_json) {
    Json all = array();
    for (const auto& item : items) all.push_back(to_json(item));
    return all;
  }
  template <class Items>
  [[nodiscard]] static Json array(const Items& items) {
    return array(items, [](const auto& item) { return Json{item}; });
  }

  // Members with the same key are all kept.
  [[nodiscard]] static std::expected<Json, JsonError> parse(std::string_view text, const JsonParseOptions& options = {});

  // The value must be an array.
  void push_back(Json element);
  // The value must be an object. add() appends in constant time, and does not look for the key. set() replaces a member with
  // that key in place, or appends.
  void add(std::string_view key, Json value);
  void add(std::initializer_list<JsonMember> members);
  void set(std::string_view key, Json value);
  void erase(std::string_view key);

 private:
  template <class... Arguments>
  void construct(Arguments&&... arguments);
  [[nodiscard]] nlohmann::ordered_json& owned();

  alignas(std::uint64_t) std::array<std::byte, 16> storage_;  // holds the nlohmann::ordered_json, without an allocation
};

struct JsonMember {
  std::string_view key;
  mutable Json value;  // so that it can be moved out of an initializer list
};

}  // namespace squall
