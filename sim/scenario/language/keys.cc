#include "sim/scenario/language/keys.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/json.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios::schema {
namespace {

template <class T>
T* member_as(const Key& key) {
  T* const* member = std::get_if<T*>(&key.member);
  return member == nullptr ? nullptr : *member;
}

// Null if the member has another type, or is unset.
Value* distribution_of(const Key& key) {
  auto* optional = member_as<std::optional<Value>>(key);
  return optional != nullptr && optional->has_value() ? &**optional : member_as<Value>(key);
}

std::optional<Value> current_value(const Key& key) {
  if (const auto* value = distribution_of(key)) return *value;
  if (const auto* time = member_as<Duration>(key)) return Value::fixed(time->count(), Unit::duration);
  if (const auto* truth = member_as<bool>(key)) return Value::word(*truth ? "true" : "false");
  const auto* number = member_as<std::int64_t>(key);
  if (number == nullptr || *number < key.type.least) return std::nullopt;
  return Value::fixed(*number, key.type.unit);
}

std::optional<Value> default_of(const Key& key) {
  if (key.default_value.empty()) return std::nullopt;
  auto value = Value::parse(key.default_value, key.type.unit, key.type.words);
  SQUALL_ASSERT(value.has_value(), "the default of a key has the key's type");
  return *std::move(value);
}

}  // namespace

Key& Key::required(std::string_view description) {
  if_missing = description;
  return *this;
}

Key& Key::keeps_place(Place& into) {
  place = &into;
  return *this;
}

Key& Key::only(KindSet workloads) {
  heading.kinds = workloads;
  return *this;
}

Key& Key::client_defaults(std::string_view java, std::string_view librdkafka) {
  java_default = java;
  librdkafka_default = librdkafka;
  return *this;
}

Key& Key::reads(Reader function) {
  reader = std::move(function);
  return *this;
}

Key& Key::writes(Writer function) {
  writer = std::move(function);
  return *this;
}

Key& Key::samples(Sampler function) {
  sampler = std::move(function);
  return *this;
}

Key& Key::per_use() {
  return samples([](const Random&, KeyName) {});
}

void Key::set(const Value& value) const {
  if (auto* plain = member_as<Value>(*this)) *plain = value;
  if (auto* optional = member_as<std::optional<Value>>(*this)) *optional = value;
  if (auto* number = member_as<std::int64_t>(*this)) *number = value.least();
  if (auto* time = member_as<Duration>(*this)) *time = Duration{value.least()};
  if (auto* truth = member_as<bool>(*this)) *truth = value.to_string() == "true";
  if (auto* text = member_as<std::string>(*this)) *text = value.to_string();
}

void Key::set_default() const {
  if (const auto value = default_of(*this)) set(*value);
}

void Key::read(Section& in) const {
  if (!if_missing.empty()) in.require(name, if_missing);
  if (place != nullptr && in.has(name)) *place = place_of(*in.node(name));
  if (reader) {
    reader(in, name);
  } else if (const auto* table = std::get_if<Settings>(&member)) {
    *table->entries = parse_config(in, name, table->places);
  } else if (auto* truth = member_as<bool>(*this)) {
    *truth = in.flag(name).value_or(*truth);
  } else if (auto* text = member_as<std::string>(*this); text != nullptr && type.words.empty()) {
    *text = in.text(name).value_or(*text);
  } else if (!std::holds_alternative<std::monostate>(member)) {
    const bool may_vary = std::holds_alternative<Value*>(member) || std::holds_alternative<std::optional<Value>*>(member);
    if (const auto value = may_vary ? in.value(name, type) : in.fixed(name, type)) set(*value);
  }
}

void Key::write(Table& out) const {
  if (writer) {
    writer(out, name);
  } else if (const auto* table = std::get_if<Settings>(&member)) {
    write_settings(out, name, *table->entries);
  } else if (const auto* text = member_as<std::string>(*this)) {
    if (*text != default_value || !if_missing.empty()) out.word(name, *text);
  } else if (const auto value = current_value(*this); value && value != default_of(*this) && !value->to_string().empty()) {
    write_value(out, name, *value);
  }
}

Keys& Keys::under(const Heading& heading) {
  current = heading;
  return *this;
}

Key& Keys::add(KeyName name, Member member, ValueType type, std::string_view default_value, std::string_view help) {
  return rows.emplace_back(Key{name, member, std::move(type), default_value, help, current});
}

Key& Keys::add(KeyName name, std::string_view default_value, std::string_view help) {
  return add(name, {}, {}, default_value, help);
}

const Key& Keys::at(KeyName name) const {
  const auto found = std::ranges::find(rows, name, &Key::name);
  SQUALL_ASSERT(found != rows.end(), "the table has the key");
  return *found;
}

void Keys::set_defaults() const {
  for (const Key& key : rows) key.set_default();
}

bool Keys::read(Section in) const {
  if (place != nullptr) *place = in.place();
  for (const Key& key : rows) key.read(in);
  if (validate) validate(in);
  return in.finish();
}

Table Keys::write() const {
  Table out;
  for (const Key& key : rows) key.write(out);
  return out;
}

void Keys::sample(const Random& parent) const {
  for (const Key& key : rows) {
    if (key.sampler) {
      key.sampler(parent, key.name);
    } else if (const auto* table = std::get_if<Settings>(&key.member)) {
      sample_settings(*table->entries, parent.fork(key.name));
    } else if (Value* value = distribution_of(key)) {
      sample_value(*value, parent, key.name);
    }
  }
}

// A number needs quotes if TOML would reject or respell it.
std::string toml_value(std::string_view text) {
  const bool is_digits = !text.empty() && text.size() <= 18 && text.find_first_not_of("0123456789") == std::string_view::npos;
  const bool is_bare = text == "true" || text == "false" || (is_digits && (text.size() == 1 || text[0] != '0'));
  return is_bare ? std::string{text} : Json{text}.dump();
}

void write_value(Table& out, KeyName key, const Value& value) { out.raw(key, toml_value(value.to_string())); }

void write_settings(Table& out, KeyName key, const ConfigEntries& entries) {
  Table table;
  for (const auto& [name, value] : entries) write_value(table, name, value);
  if (!table.empty()) out.table(key, table);
}

void write_list(Table& out, KeyName key, const std::vector<std::string>& names) {
  if (!names.empty()) out.words(key, names);
}

void write_variables(Table& out, KeyName key, const Variables& variables) {
  Table table;
  for (const auto& [name, text] : variables) table.word(name, text);
  if (!table.empty()) out.table(key, table);
}

void write_unless_empty(Table& out, KeyName key, const Keys& keys) {
  if (const Table table = keys.write(); !table.empty()) out.table(key, table);
}

void sample_value(Value& value, const Random& parent, KeyName key) {
  if (value.is_fixed()) return;
  Random stream = parent.fork(key);
  value = value.unit() == Unit::word ? Value::word(value.draw_word(stream)) : Value::fixed(value.draw(stream), value.unit());
}

void sample_settings(ConfigEntries& entries, const Random& parent) {
  for (auto& [key, value] : entries) sample_value(value, parent, key);
}

bool comes_true(const Value& chance, Random stream) {
  const std::int64_t sampled = chance.draw(stream);
  return stream.chance(static_cast<std::uint64_t>(sampled), probability_certain);
}

}  // namespace squall::scenarios::schema
