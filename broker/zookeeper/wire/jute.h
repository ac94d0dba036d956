// Jute, the encoding of everything that ZooKeeper sends: big-endian numbers, and 32-bit lengths before text, bytes and lists.
//
// A record says what it is made of once, for both directions: `static auto fields(auto& self)` ties its members in the order of
// the wire. A record that is not a plain row of fields has `void read(JuteReader&)` and `void write(JuteWriter&) const`.
//
//   std::string, Strong, enums of 32 bits   never null: a null is a failure
//   ByteBuffer                              a null reads as empty
//   std::optional<ByteBuffer>               null is nullopt: a znode may have no data, which is not the same as empty data
//   std::optional<bool>                     only as the last field: nullopt if the bytes end before it
//   std::vector<T>                          a null reads as empty
#pragma once

#include <concepts>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/types.h"

namespace squall::zookeeper {

template <class T>
concept StrongInteger = requires(T value) { typename T::rep; } && std::constructible_from<T, typename T::rep>;
template <class T>
concept WireEnum = std::is_enum_v<T> && sizeof(T) == sizeof(std::int32_t);

// Reads bytes that nobody vouches for, and never past their end. A failure sticks: from then on every read gives zero or empty
// and moves nowhere, so callers check once, at the end. What it allocates is bounded by a small multiple of the bytes given.
class JuteReader {
 public:
  explicit JuteReader(ByteView bytes) : rest_{bytes} {}

  [[nodiscard]] bool failed() const { return !failure_.empty(); }
  // Why, as a literal; empty if nothing has failed.
  [[nodiscard]] std::string_view failure() const { return failure_; }
  // What has not been read; empty after a failure.
  [[nodiscard]] ByteView rest() const { return rest_; }
  // Keeps the first failure. `what` is a literal.
  void fail(std::string_view what);

  template <std::integral T>
  [[nodiscard]] T integer() {
    if (rest_.size() < sizeof(T)) {
      fail("ends inside a number");
      return 0;
    }
    const T value = load_be<T>(rest_.data());
    rest_ = rest_.subspan(sizeof(T));
    return value;
  }

  void value(bool& out) { out = integer<std::uint8_t>() != 0; }
  void value(std::int32_t& out) { out = integer<std::int32_t>(); }
  void value(std::int64_t& out) { out = integer<std::int64_t>(); }
  template <StrongInteger T>
  void value(T& out) {
    out = T{integer<typename T::rep>()};
  }
  template <WireEnum T>
  void value(T& out) {
    out = static_cast<T>(integer<std::int32_t>());
  }
  void value(std::string& out);
  void value(ByteBuffer& out);
  void value(std::optional<ByteBuffer>& out);
  void value(std::optional<bool>& out);
  template <class T>
  void value(std::vector<T>& out) {
    out.clear();
    const std::int32_t count = length();
    if (count <= 0) return;
    if (static_cast<std::size_t>(count) > rest_.size() / sizeof(std::int32_t)) return fail("more elements than bytes");
    for (std::int32_t i = 0; i < count && !failed(); ++i) value(out.emplace_back());
  }
  template <class T>
    requires requires(T& record) { T::fields(record); }
  void value(T& out) {
    std::apply([this](auto&... field) { (this->value(field), ...); }, T::fields(out));
  }
  template <class T>
    requires requires(T& record, JuteReader& reader) { record.read(reader); }
  void value(T& out) {
    out.read(*this);
  }

 private:
  // -1 is null; no other negative comes through.
  [[nodiscard]] std::int32_t length();
  // The next `length` bytes; empty after a failure.
  [[nodiscard]] ByteView take(std::int32_t length);

  ByteView rest_;
  std::string_view failure_;
};

// Appends to a buffer.
class JuteWriter {
 public:
  explicit JuteWriter(ByteBuffer& buffer) : buffer_{buffer} {}

  template <std::integral T>
  void integer(T value) {
    const std::size_t at = buffer_.size();
    buffer_.resize(at + sizeof(T));
    store_be(buffer_.data() + at, value);
  }

  void value(bool value) { integer<std::uint8_t>(value ? 1 : 0); }
  void value(std::int32_t value) { integer(value); }
  void value(std::int64_t value) { integer(value); }
  template <StrongInteger T>
  void value(T value) {
    integer(value.value());
  }
  template <WireEnum T>
  void value(T value) {
    integer(static_cast<std::int32_t>(value));
  }
  void value(const std::string& value) { bytes(as_bytes(value)); }
  void value(const ByteBuffer& value) { bytes(value); }
  void value(const std::optional<ByteBuffer>& value);
  void value(const std::optional<bool>& value);
  template <class T>
  void value(const std::vector<T>& values) {
    length(values.size());
    for (const T& element : values) value(element);
  }
  template <class T>
    requires requires(const T& record) { T::fields(record); }
  void value(const T& record) {
    std::apply([this](const auto&... field) { (this->value(field), ...); }, T::fields(record));
  }
  template <class T>
    requires requires(const T& record, JuteWriter& writer) { record.write(writer); }
  void value(const T& record) {
    record.write(*this);
  }

 private:
  void length(std::size_t length);
  void bytes(ByteView value);

  ByteBuffer& buffer_;
};

// A record from all of `bytes`; nullopt if they do not hold one. What follows the record is ignored: a later version's fields.
template <class Record>
[[nodiscard]] std::optional<Record> decode(ByteView bytes) {
  JuteReader reader{bytes};
  std::optional<Record> record{std::in_place};
  reader.value(*record);
  if (reader.failed()) record.reset();
  return record;
}

}  // namespace squall::zookeeper
