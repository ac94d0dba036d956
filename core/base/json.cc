#include "core/base/json.h"

#define JSON_NO_IO
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>
#include <new>

#include "core/base/assert.h"
#include "core/base/text.h"

namespace squall {
namespace {

using JsonValue = nlohmann::ordered_json;
using JsonObject = JsonValue::object_t;

JsonObject& members_of(JsonValue& object) {
  SQUALL_ASSERT(object.is_object(), "only a JSON object has members");
  return *object.get_ptr<JsonObject*>();
}

// The library's own insertion searches for the key, and deep-copies all members when the object grows. Both are too slow for a
// topic with 10,000 partitions.
JsonValue& append_member(JsonValue& object, std::string_view key, JsonValue&& value) {
  JsonObject& members = members_of(object);
  if (members.size() == members.capacity()) {
    JsonObject grown;
    grown.reserve(std::max<std::size_t>(8, 2 * members.size()));
    for (auto& [name, member] : members) grown.emplace_back(name, std::move(member));
    members.swap(grown);
  }
  return members.emplace_back(key, std::move(value)).second;
}

// The library handles only valid UTF-8.
JsonValue with_escaped_bytes(const JsonValue& value) {
  if (value.is_string()) return escape_invalid_utf8(*value.get_ptr<const std::string*>());
  if (!value.is_structured()) return value;
  JsonValue copy = value.type();
  if (value.is_array()) {
    for (const JsonValue& element : *value.get_ptr<const JsonValue::array_t*>()) copy.emplace_back(with_escaped_bytes(element));
  } else {
    for (const auto& [key, member] : *value.get_ptr<const JsonObject*>())
      append_member(copy, escape_invalid_utf8(key), with_escaped_bytes(member));
  }
  return copy;
}

// Receives the parser's events (nlohmann's SAX interface), enforces the limits and builds the value. Returning false stops it.
class JsonBuilder {
 public:
  JsonBuilder(JsonValue& root, const JsonParseOptions& options, std::size_t text_size, bool has_escaped_bytes)
      : root_{root}, options_{options}, text_size_{text_size}, has_escaped_bytes_{has_escaped_bytes} {}

  [[nodiscard]] const std::optional<JsonError>& error() const { return error_; }

  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(std::int64_t value) { return add(value); }
  bool number_unsigned(std::uint64_t value) {
    return options_.integers_only && !std::in_range<std::int64_t>(value) ? fail(JsonError::Kind::bad_number) : add(value);
  }
  bool number_float(double value, const std::string& /*text*/) {
    return options_.integers_only ? fail(JsonError::Kind::bad_number) : add(value);
  }
  bool string(std::string& text) { return has_escaped_bytes_ ? add(unescape_invalid_utf8(text)) : add(text); }
  bool binary(JsonValue::binary_t& /*bytes*/) { return fail(JsonError::Kind::syntax); }
  bool start_object(std::size_t /*size*/) { return open(JsonValue::value_t::object); }
  bool start_array(std::size_t /*size*/) { return open(JsonValue::value_t::array); }
  bool end_object() { return close(); }
  bool end_array() { return close(); }
  bool key(std::string& name) {
    key_ = has_escaped_bytes_ ? unescape_invalid_utf8(name) : name;
    return open_.size() > 1 || options_.stop_at_key.empty() || name != options_.stop_at_key;
  }
  bool parse_error(std::size_t byte, const std::string& /*token*/, const JsonValue::exception& cause) {
    constexpr int number_overflow = 406;
    if (cause.id == number_overflow) return fail(JsonError::Kind::bad_number);
    return fail(byte > text_size_ ? JsonError::Kind::truncated : JsonError::Kind::syntax, byte);
  }

 private:
  bool fail(JsonError::Kind kind, std::size_t byte = 0) {
    error_ = {kind, byte};
    return false;
  }
  bool add(JsonValue value) {
    if (++values_ > options_.values_max) return fail(JsonError::Kind::too_many_values);
    if (open_.empty()) {
      last_ = &(root_ = std::move(value));
    } else if (open_.back()->is_array()) {
      last_ = &open_.back()->emplace_back(std::move(value));
    } else {
      last_ = &append_member(*open_.back(), key_, std::move(value));
    }
    return true;
  }
  bool open(JsonValue::value_t type) {
    if (open_.size() == options_.depth_max) return fail(JsonError::Kind::too_deep);
    if (!add(type)) return false;
    open_.push_back(last_);
    return true;
  }
  bool close() {
    open_.pop_back();
    return true;
  }

  JsonValue& root_;
  const JsonParseOptions& options_;
  std::size_t text_size_;
  bool has_escaped_bytes_;
  std::vector<JsonValue*> open_;  // only the innermost container grows, so these pointers stay valid
  JsonValue* last_ = nullptr;
  std::string key_;
  std::size_t values_ = 0;
  std::optional<JsonError> error_;
};

}  // namespace

bool JsonView::is_null() const { return value_ == nullptr || value_->is_null(); }
bool JsonView::is_object() const { return value_ != nullptr && value_->is_object(); }
bool JsonView::is_array() const { return value_ != nullptr && value_->is_array(); }

std::optional<bool> JsonView::boolean() const {
  if (value_ == nullptr || !value_->is_boolean()) return std::nullopt;
  return value_->get<bool>();
}

std::optional<std::int64_t> JsonView::integer() const {
  if (value_ == nullptr || !value_->is_number_integer()) return std::nullopt;
  if (value_->is_number_unsigned() && !std::in_range<std::int64_t>(value_->get<std::uint64_t>())) return std::nullopt;
  return value_->get<std::int64_t>();
}

std::optional<std::uint64_t> JsonView::unsigned_integer() const {
  if (value_ == nullptr || !value_->is_number_integer()) return std::nullopt;
  if (!value_->is_number_unsigned() && value_->get<std::int64_t>() < 0) return std::nullopt;
  return value_->get<std::uint64_t>();
}

std::optional<double> JsonView::real() const {
  if (value_ == nullptr || !value_->is_number()) return std::nullopt;
  return value_->get<double>();
}

std::optional<std::string_view> JsonView::string() const {
  if (value_ == nullptr || !value_->is_string()) return std::nullopt;
  return *value_->get_ptr<const std::string*>();
}

JsonView JsonView::operator[](std::string_view key) const {
  if (!is_object()) return {};
  const JsonObject& all = *value_->get_ptr<const JsonObject*>();
  const auto found = std::find_if(all.rbegin(), all.rend(), [&](const auto& member) { return member.first == key; });
  return JsonView{found == all.rend() ? nullptr : &found->second};
}

std::vector<JsonView> JsonView::elements() const {
  std::vector<JsonView> all;
  if (!is_array()) return all;
  all.reserve(value_->size());
  for (const JsonValue& element : *value_->get_ptr<const JsonValue::array_t*>()) all.push_back(JsonView{&element});
  return all;
}

std::vector<std::pair<std::string_view, JsonView>> JsonView::members() const {
  std::vector<std::pair<std::string_view, JsonView>> all;
  if (!is_object()) return all;
  all.reserve(value_->size());
  for (const auto& [key, value] : *value_->get_ptr<const JsonObject*>()) all.emplace_back(key, JsonView{&value});
  return all;
}

std::string JsonView::dump(JsonStyle style) const {
  if (value_ == nullptr) return "null";
  std::string text = value_->dump(style.indent, ' ', style.ascii, JsonValue::error_handler_t::replace);
  if (style.keep_invalid_utf8 && text.contains("\ufffd"))
    text = unescape_invalid_utf8(with_escaped_bytes(*value_).dump(style.indent));
  if (!text.contains('\x7f')) return text;
  std::string escaped;
  for (const char& c : text) escaped += c == '\x7f' ? "\\u007f" : std::string_view{&c, 1};
  return escaped;
}

template <class... Arguments>
void Json::construct(Arguments&&... arguments) {
  static_assert(sizeof(JsonValue) <= sizeof(storage_) && alignof(JsonValue) <= alignof(std::uint64_t));
  value_ = new (storage_.data()) JsonValue(std::forward<Arguments>(arguments)...);
}

JsonValue& Json::owned() { return *std::launder(reinterpret_cast<JsonValue*>(storage_.data())); }

Json::Json() { construct(); }
Json::Json(bool value) { construct(value); }
Json::Json(std::int64_t value) { construct(value); }
Json::Json(std::uint64_t value) { construct(value); }
Json::Json(double value) { construct(value); }
Json::Json(std::string_view text) { construct(text); }
Json::Json(JsonView other) { other.exists() ? construct(*other.value_) : construct(); }
Json::Json(Json&& other) noexcept : JsonView{} { construct(std::move(other.owned())); }
Json::~Json() { std::destroy_at(&owned()); }

Json& Json::operator=(Json other) noexcept {
  owned().swap(other.owned());
  return *this;
}

Json Json::object() {
  Json json;
  json.owned() = JsonValue::value_t::object;
  return json;
}

Json Json::object(std::initializer_list<JsonMember> members) {
  Json json = object();
  members_of(json.owned()).reserve(members.size());
  json.add(members);
  return json;
}

Json Json::array() {
  Json json;
  json.owned() = JsonValue::value_t::array;
  return json;
}

std::expected<Json, JsonError> Json::parse(std::string_view text, const JsonParseOptions& options) {
  // The library would take a zero byte for the end of the input.
  if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos) {
    return std::unexpected(JsonError{JsonError::Kind::syntax, zero + 1});
  }
  std::string repaired;
  bool has_escaped_bytes = false;
  if ((options.replace_invalid_utf8 || options.keep_invalid_utf8) &&
      std::ranges::any_of(text, [](unsigned char c) { return c >= 0x80; })) {
    repaired = options.keep_invalid_utf8 ? escape_invalid_utf8(text) : valid_utf8(text);
    has_escaped_bytes = options.keep_invalid_utf8 && repaired != text;
    text = repaired;
  }
  Json json;
  JsonBuilder builder{json.owned(), options, text.size(), has_escaped_bytes};
  JsonValue::sax_parse(text.data(), text.data() + text.size(), &builder);
  if (builder.error()) return std::unexpected(*builder.error());
  return json;
}

void Json::push_back(Json element) {
  SQUALL_ASSERT(is_array(), "only a JSON array has elements");
  owned().emplace_back(std::move(element.owned()));
}

void Json::add(std::string_view key, Json value) { append_member(owned(), key, std::move(value.owned())); }

void Json::add(std::initializer_list<JsonMember> members) {
  for (const JsonMember& member : members) append_member(owned(), member.key, std::move(member.value.owned()));
}

void Json::set(std::string_view key, Json value) {
  JsonObject& all = members_of(owned());
  const auto found = std::find_if(all.rbegin(), all.rend(), [&](const auto& member) { return member.first == key; });
  if (found == all.rend()) return add(key, std::move(value));
  found->second = std::move(value.owned());
}

void Json::erase(std::string_view key) { members_of(owned()).erase(std::string{key}); }

}  // namespace squall
