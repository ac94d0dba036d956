// The keys of a scenario. Each is one row in the `keys_of` function of its table, in a file *_keys.cc. The row serves defaults,
// parsing, `--set`, printing, sampling and the reference. The keys of a feature are in its folder (feature_keys.h).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "sim/scenario/language/table.h"
#include "sim/scenario/language/value_type.h"

namespace squall::scenarios {

class Section;

namespace schema {

using KeyName = std::string_view;

using KindSet = unsigned;
template <class... Kinds>
constexpr KindSet kinds(Kinds... each) {
  return ((1U << static_cast<unsigned>(each)) | ...);
}

// A section of the reference.
struct Heading {
  std::string_view name;
  std::string_view help;
  KindSet kinds = ~0U;       // the workloads that have its keys
  std::string_view needs{};  // a key without which they do not apply
};

struct Settings {
  ConfigEntries* entries;
  KeyPlaces* places;
};

// Only a `Value` or a setting can be a distribution.
using Member =
    std::variant<std::monostate, Value*, std::optional<Value>*, std::int64_t*, Duration*, bool*, std::string*, Settings>;

struct Key {
  using Reader = std::function<void(Section&, KeyName)>;
  using Writer = std::function<void(Table&, KeyName)>;
  using Sampler = std::function<void(const Random& parent, KeyName)>;

  KeyName name;
  Member member;
  ValueType type;
  std::string_view default_value;  // empty: none, and a number is unset while it is below its range
  std::string_view help;
  Heading heading;
  std::string_view java_default{};  // empty: `default_value`
  std::string_view librdkafka_default{};
  std::string_view if_missing{};
  Place* place = nullptr;
  Reader reader{};
  Writer writer{};
  Sampler sampler{};

  Key& required(std::string_view description);
  Key& keeps_place(Place& into);
  Key& only(KindSet workloads);
  // The defaults of Kafka 4.4's Java client and of librdkafka 2.16.
  Key& client_defaults(std::string_view java, std::string_view librdkafka);
  // The run samples the value at each use, so a plan keeps the distribution.
  Key& per_use();
  // These replace the behaviour of the member's type. A reader is called even if the key is absent.
  Key& reads(Reader function);
  Key& writes(Writer function);
  Key& samples(Sampler function);

  void set(const Value& value) const;
  void set_default() const;
  void read(Section& in) const;
  void write(Table& out) const;  // unless the member has its default
};

// The rows of one table in the order of reading and printing. They point into a spec, which must outlive them.
struct Keys {
  Keys(std::string_view name, std::string_view help, Place* table_place = nullptr)
      : headings{{name, help}}, current{name, help}, place{table_place} {}
  explicit Keys(std::vector<Heading> all) : headings{std::move(all)}, current{headings.front()} {}

  // Sets the heading of the following rows.
  Keys& under(const Heading& heading);
  Key& add(KeyName name, Member member, ValueType type, std::string_view default_value, std::string_view help);
  // A key with its own syntax: see `Key::reads`.
  Key& add(KeyName name, std::string_view default_value, std::string_view help);
  [[nodiscard]] const Key& at(KeyName name) const;

  void set_defaults() const;
  // Also reports unknown keys. Returns whether all are known.
  bool read(Section in) const;
  [[nodiscard]] Table write() const;
  // Replaces distributions with samples. Each key has its own stream, so a new key changes no other sample.
  void sample(const Random& parent) const;

  std::vector<Heading> headings;
  Heading current;
  Place* place = nullptr;
  std::vector<Key> rows;
  std::function<void(Section&)> validate;  // rules that involve several keys; runs after the rows are read
};

[[nodiscard]] Keys keys_of(ClusterSpec& spec);
[[nodiscard]] Keys keys_of(TopicSpec& spec);
[[nodiscard]] Keys keys_of(WorkloadSpec& spec);  // of its kind, with the defaults of its client
[[nodiscard]] Keys keys_of(FaultSpec& spec);     // without the action
[[nodiscard]] Keys keys_of(SwarmSpec& spec);
[[nodiscard]] Keys keys_of(ComponentSpec& spec);
[[nodiscard]] Keys keys_of(ExpectSpec& spec);
[[nodiscard]] Keys keys_of(RunSpec& spec);
[[nodiscard]] Keys keys_of_all_kinds(WorkloadSpec& spec);

// `text` as a TOML value.
[[nodiscard]] std::string toml_value(std::string_view text);
void write_value(Table& out, KeyName key, const Value& value);
// These leave out an empty value.
void write_settings(Table& out, KeyName key, const ConfigEntries& entries);
void write_list(Table& out, KeyName key, const std::vector<std::string>& names);
void write_variables(Table& out, KeyName key, const Variables& variables);
void write_unless_empty(Table& out, KeyName key, const Keys& keys);

void sample_value(Value& value, const Random& parent, KeyName key);
void sample_settings(ConfigEntries& entries, const Random& parent);
[[nodiscard]] bool comes_true(const Value& chance, Random stream);

}  // namespace schema
}  // namespace squall::scenarios
