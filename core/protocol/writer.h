// Appends Kafka's primitive types to a buffer.
//
// The buffer may be longer than what was written until `finish` (which every generated `encode` calls, and the destructor):
// read it only after. A failure sticks, as in Reader; `rewind` takes back what a failed message had written.
#pragma once

#include <concepts>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/uuid.h"
#include "core/base/varint.h"
#include "core/protocol/message.h"

namespace squall::protocol {

class Writer {
 public:
  // So many bytes from elsewhere belong before the byte at `position` of the buffer.
  struct Splice {
    std::size_t position = 0;
    std::uint64_t bytes = 0;
    bool operator==(const Splice&) const = default;
  };
  // A place to come back to.
  struct Mark {
    std::size_t position = 0;
    std::size_t splices = 0;
  };

  // Numbers that stand one behind the other: room is made once, for all of them. Nothing else may be written meanwhile.
  class Numbers {
   public:
    Numbers(Writer& writer, std::size_t bytes_max) : writer_{writer} {
      writer.make_room(bytes_max);
      at_ = writer.cursor_;
    }
    ~Numbers() { writer_.cursor_ = at_; }
    Numbers(const Numbers&) = delete;
    Numbers& operator=(const Numbers&) = delete;

    void value(bool value) { *at_++ = value ? 1 : 0; }
    template <std::integral T>
    void value(T value) {
      store_be<T>(at_, value);
      at_ += sizeof(T);
    }
    void value(double value) { this->value(std::bit_cast<std::uint64_t>(value)); }
    void value(const Uuid& value) {
      this->value(value.most_significant);
      this->value(value.least_significant);
    }

   private:
    Writer& writer_;
    std::uint8_t* at_;
  };

  // Appends to `buffer`, which must outlive the writer and be touched by nobody else until all is written and finished.
  explicit Writer(ByteBuffer& buffer) : Writer{buffer, own_splices_} {}
  // The same; keeps its splices in `splices`, which is empty, and whose memory is used again.
  Writer(ByteBuffer& buffer, std::vector<Splice>& splices)
      : buffer_{buffer}, begin_{buffer.data()}, cursor_{begin_ + buffer.size()}, end_{cursor_}, splices_{splices} {}
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;
  ~Writer() { finish(); }

  void finish() {
    if (end_ == cursor_) return;
    buffer_.erase(buffer_.begin() + (cursor_ - begin_), buffer_.end());  // `resize` would bring the code that makes it longer
    end_ = cursor_;
  }
  // Bytes in the buffer, what was there before included.
  [[nodiscard]] std::size_t position() const { return static_cast<std::size_t>(cursor_ - begin_); }
  // In order of position.
  [[nodiscard]] const std::vector<Splice>& splices() const { return splices_; }
  // What all splices add.
  [[nodiscard]] std::uint64_t external_bytes() const { return external_bytes_; }

  [[nodiscard]] bool failed() const { return failed_; }
  // Keeps the first failure. Both are literals. Cold, as Reader's.
  [[gnu::cold, gnu::noinline]] void fail(std::string_view field, std::string_view what);
  [[nodiscard]] Mark mark() const { return {.position = position(), .splices = splices_.size()}; }
  // Takes back everything since `begin`, and forgets a failure. Calls `finish`.
  void rewind(Mark begin);
  // Ends a message begun at `begin`: on failure takes it back and forgets the failure. Calls `finish`.
  [[nodiscard]] EncodeResult end_message(Mark begin) {
    if (failed_) [[unlikely]] {
      rewind(begin);
      return std::unexpected{error_};
    }
    finish();
    return {};
  }

  template <std::integral T>
  void integer(T value) {
    store_be<T>(advance(sizeof(T)), value);
  }
  template <class Number>
  void value(const Number& value) {
    Numbers{*this, sizeof(Number)}.value(value);
  }
  void unsigned_varint(std::uint32_t value) {
    make_room(varint_bytes_max);
    cursor_ = write_unsigned_varint(cursor_, value);
  }
  void raw(ByteView bytes) {
    if (bytes.empty()) return;
    if (bytes.size() > large_bytes) [[unlikely]]
      return append_large(bytes);
    std::memcpy(advance(bytes.size()), bytes.data(), bytes.size());
  }
  // Overwrites an integer written before.
  template <std::integral T>
  void patch(std::size_t position, T value) {
    store_be<T>(begin_ + position, value);
  }

  // `field` names the field in failures: null where `nullable` is false, or too long.
  void string(std::string_view value, bool compact, std::string_view field) {
    length_16(value.size(), compact, field);
    if (!failed_) raw(as_bytes(value));
  }
  void string(const std::optional<std::string>& value, bool compact, bool nullable, std::string_view field);
  void bytes(ByteView value, bool compact, std::string_view field);
  void bytes(const std::optional<ByteBuffer>& value, bool compact, bool nullable, std::string_view field);
  void records(const Records& value, bool compact, bool nullable, std::string_view field) {
    if (value.is_null) return null_length(compact, true, nullable, field);
    if (value.external_bytes != 0) return splice(value.external_bytes, compact, field);
    length_32(value.bytes.size(), compact, field);
    if (!failed_) raw(value.bytes);
  }
  void count(std::size_t elements, bool compact, std::string_view field) { length_32(elements, compact, field); }
  void null_array(bool compact, bool nullable, std::string_view field) { null_length(compact, true, nullable, field); }
  // The marker before a struct that may be null.
  void present(bool is_present) { integer<std::int8_t>(is_present ? 1 : -1); }

  // A tagged field: its tag and, at `end_tagged`, the length of what was written since.
  [[nodiscard]] Mark begin_tagged(std::uint32_t tag) {
    unsigned_varint(tag);
    const Mark begin = mark();
    integer<std::uint8_t>(0);
    return begin;
  }
  void end_tagged(Mark begin);
  // The same of a number, whose length is known before. `tag` is below 128.
  template <class Number>
  void tagged(std::uint8_t tag, const Number& value) {
    Numbers numbers{*this, 2 + sizeof(Number)};
    numbers.value(tag);
    numbers.value(static_cast<std::uint8_t>(sizeof(Number)));
    numbers.value(value);
  }

 private:
  static constexpr std::uint64_t length_max = 0x7FFF'FFFF;
  void length_16(std::size_t length, bool compact, std::string_view field) {
    if (length > string_bytes_max) [[unlikely]]
      return fail(field, "is longer than 32,767 bytes");
    if (compact) {
      unsigned_varint(static_cast<std::uint32_t>(length) + 1);
    } else {
      integer(static_cast<std::int16_t>(length));
    }
  }
  void length_32(std::uint64_t length, bool compact, std::string_view field) {
    if (length > length_max) [[unlikely]]
      return fail(field, "is longer than a 32-bit length can say");
    if (compact) {
      unsigned_varint(static_cast<std::uint32_t>(length) + 1);
    } else {
      integer(static_cast<std::int32_t>(length));
    }
  }
  void null_length(bool compact, bool wide, bool nullable, std::string_view field) {
    if (!nullable) return fail(field, "is null, which this version cannot carry");
    if (compact) {
      unsigned_varint(0);
    } else if (wide) {
      integer<std::int32_t>(-1);
    } else {
      integer<std::int16_t>(-1);
    }
  }
  void splice(std::uint64_t bytes, bool compact, std::string_view field);
  void make_room(std::size_t size) {
    if (static_cast<std::size_t>(end_ - cursor_) < size) [[unlikely]]
      grow(size);
  }
  // Past the next `size` bytes, which begin where it points.
  [[nodiscard]] std::uint8_t* advance(std::size_t size) {
    make_room(size);
    std::uint8_t* const to = cursor_;
    cursor_ = to + size;
    return to;
  }
  void grow(std::size_t size);
  static constexpr std::size_t large_bytes = 2'048;
  void append_large(ByteView bytes);

  ByteBuffer& buffer_;
  // Where the buffer begins, what was written ends, and the buffer does: the same once finished.
  std::uint8_t* begin_;
  std::uint8_t* cursor_;
  std::uint8_t* end_;
  std::vector<Splice> own_splices_;
  std::vector<Splice>& splices_;
  std::uint64_t external_bytes_ = 0;
  bool failed_ = false;
  EncodeError error_;
};

}  // namespace squall::protocol
