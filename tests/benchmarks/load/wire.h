// Big-endian encoding for the few non-flexible Kafka messages that kafka_load uses. It shares no code with the broker.
#pragma once

#include <bit>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>

namespace squall::kafka_load {

[[noreturn]] inline void fail(const std::string& reason) {
  std::fprintf(stderr, "kafka_load: %s\n", reason.c_str());
  std::_Exit(1);
}

// Appends to a string.
class Writer {
 public:
  explicit Writer(std::string& out) : out_{out} {}

  Writer& int8(std::int64_t value) { return put(static_cast<std::int8_t>(value)); }
  Writer& int16(std::int64_t value) { return put(static_cast<std::int16_t>(value)); }
  Writer& int32(std::int64_t value) { return put(static_cast<std::int32_t>(value)); }
  Writer& int64(std::int64_t value) { return put(value); }
  Writer& string(std::string_view text) { return int16(std::ssize(text)).raw(text); }
  Writer& raw(std::string_view bytes) {
    out_.append(bytes);
    return *this;
  }
  Writer& varint(std::int64_t value) {
    auto rest = static_cast<std::uint64_t>(value) << 1 ^ static_cast<std::uint64_t>(value >> 63);
    for (; rest >= 0x80; rest >>= 7) out_.push_back(static_cast<char>(rest | 0x80));
    out_.push_back(static_cast<char>(rest));
    return *this;
  }
  // The size prefix and header of a request whose body has `body_bytes`.
  Writer& request(std::int16_t api, std::int16_t version, std::int32_t correlation_id, std::int64_t body_bytes) {
    return int32(14 + body_bytes).int16(api).int16(version).int32(correlation_id).string("load");
  }

 private:
  template <class Number>
  Writer& put(Number value) {
    value = std::byteswap(value);
    return raw({reinterpret_cast<const char*>(&value), sizeof value});
  }

  std::string& out_;
};

// Reading past the end fails the program.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : rest_{bytes} {}

  std::int16_t int16() { return get<std::int16_t>(); }
  std::int32_t int32() { return get<std::int32_t>(); }
  std::int64_t int64() { return get<std::int64_t>(); }
  // Empty for null.
  std::string_view string() {
    const std::int16_t size = int16();
    return take(size < 0 ? 0 : size);
  }
  std::string_view take(std::int64_t size) {
    if (size < 0 || size > std::ssize(rest_)) fail("a response is truncated");
    const std::string_view taken = rest_.substr(0, static_cast<std::size_t>(size));
    rest_.remove_prefix(taken.size());
    return taken;
  }

 private:
  template <class Number>
  Number get() {
    Number value = 0;
    std::memcpy(&value, take(sizeof value).data(), sizeof value);
    return std::byteswap(value);
  }

  std::string_view rest_;
};

// Fails the program unless a field of a response has the expected value.
inline void expect(const char* field, std::int64_t actual, std::int64_t expected) {
  if (actual != expected) fail(std::string{field} + " is " + std::to_string(actual) + ", expected " + std::to_string(expected));
}

}  // namespace squall::kafka_load
