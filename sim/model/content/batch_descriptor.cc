// A descriptor is a sequence of varints: the header's fields, the size of the records, and then groups of up to eight records.
// A group starts with a mask of the fields that differ from the prediction, and its length. The differences follow.
#include "sim/model/content/batch_descriptor.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#include "core/base/assert.h"
#include "core/base/varint.h"

namespace squall::scenarios {
namespace {

constexpr std::array<std::uint8_t, 13> header_field_bytes{8, 4, 4, 1, 4, 2, 4, 8, 8, 8, 2, 4, 4};
constexpr unsigned group_length_bits = 3;
constexpr unsigned group_length_mask = (1U << group_length_bits) - 1;

// Most numbers of a record take one or two bytes, and the branches are cheaper than the general formula.
std::size_t record_number_size(std::int64_t value) {
  if (zigzag(value) < 1U << 7U) return 1;
  return zigzag(value) < 1U << 14U ? 2 : varlong_size(value);
}

// A tag is stored in whole words. A load that spans two narrower stores would wait until the previous record is in the cache.
using TagWords = std::array<std::uint64_t, 3>;
static_assert(offsetof(RecordTag, sequence) == 8 && offsetof(RecordTag, timestamp_ms) == 16);

// Numbers are unsigned so that differences wrap.
struct RecordShape {
  enum Field : std::uint8_t { time_delta, value_size, offset_delta, sequence, origin, tag_time, number_count };
  static constexpr unsigned key_bit = 1U << number_count;
  static constexpr unsigned headers_bit = 2U << number_count;

  std::array<std::uint64_t, number_count> numbers{};
  ByteView key;      // with its length
  ByteView headers;  // with their count

  [[nodiscard]] std::int64_t signed_at(Field field) const { return static_cast<std::int64_t>(numbers[field]); }
  [[nodiscard]] std::size_t value_bytes() const { return signed_at(value_size) < 0 ? 0 : numbers[value_size]; }
  void predict_next() {
    ++numbers[offset_delta];
    ++numbers[sequence];
  }
  void set_tag(const RecordTag& tag) {
    numbers[sequence] = tag.sequence;
    numbers[origin] = std::bit_cast<TagWords>(tag)[0];
    numbers[tag_time] = static_cast<std::uint64_t>(tag.timestamp_ms) - numbers[time_delta];
  }
  [[nodiscard]] RecordTag tag() const {
    return std::bit_cast<RecordTag>(TagWords{numbers[origin], numbers[sequence], numbers[tag_time] + numbers[time_delta]});
  }
  // The record's length field.
  [[nodiscard]] std::int64_t length() const {
    return static_cast<std::int64_t>(1 + record_number_size(signed_at(time_delta)) +
                                     record_number_size(signed_at(offset_delta)) + key.size() +
                                     record_number_size(signed_at(value_size)) + value_bytes() + headers.size());
  }
  [[nodiscard]] std::size_t encoded_size() const { return record_number_size(length()) + static_cast<std::size_t>(length()); }
  void encode(std::uint8_t* to) const {
    to = write_varlong(to, length());
    *to++ = 0;  // attributes
    to = write_varlong(write_varlong(to, signed_at(time_delta)), signed_at(offset_delta));
    to = write_varlong(copy_field(key, to), signed_at(value_size));
    if (value_bytes() > 0) write_payload({to, value_bytes()}, tag());
    copy_field(headers, to + value_bytes());
  }
  // A null key and an empty list of headers take one byte.
  static std::uint8_t* copy_field(ByteView field, std::uint8_t* to) {
    *to = field.front();
    if (field.size() > 1) std::memcpy(to, field.data(), field.size());
    return to + field.size();
  }
};

// Returns zeros and empty views once it has failed.
struct VarintCursor {
  ByteView rest;
  bool failed = false;

  ByteView take(std::uint64_t count) {
    failed = failed || count > rest.size();
    const ByteView taken = rest.first(failed ? 0 : count);
    rest = rest.subspan(taken.size());
    return taken;
  }
  std::uint64_t number() {
    std::uint64_t value = 0;
    const std::uint8_t* const next = read_unsigned_varlong(rest.data(), rest.data() + rest.size(), value);
    take(next == nullptr ? UINT64_MAX : static_cast<std::uint64_t>(next - rest.data()));
    return failed ? 0 : value;
  }
  std::uint64_t signed_number() { return static_cast<std::uint64_t>(unzigzag(number())); }
};

void append_descriptor_number(ByteBuffer& to, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) to.push_back(static_cast<std::uint8_t>(value | 0x80));
  to.push_back(static_cast<std::uint8_t>(value));
}

// A tombstone leaves the tag's fields in `shape` as they are.
[[gnu::flatten]] bool parse_record_shape(VarintCursor& records, RecordShape& shape) {
  const std::size_t size_before = records.rest.size();
  VarintCursor record{records.take(records.signed_number())};
  if (record.number() != 0) return false;
  shape.numbers[RecordShape::time_delta] = record.signed_number();
  shape.numbers[RecordShape::offset_delta] = record.signed_number();
  const ByteView from_key = record.rest;
  if (const std::uint64_t size = record.signed_number(); size != UINT64_MAX) record.take(size);
  shape.key = from_key.first(from_key.size() - record.rest.size());
  shape.numbers[RecordShape::value_size] = record.signed_number();
  if (shape.value_bytes() > 0) {
    const std::optional<RecordTag> tag = read_payload_tag(record.take(shape.value_bytes()));
    if (!tag) return false;
    shape.set_tag(*tag);
  }
  shape.headers = record.rest;
  return !record.failed && !shape.headers.empty() && shape.encoded_size() == size_before - records.rest.size();
}

unsigned differing_fields(const RecordShape& predicted, const RecordShape& shape) {
  const auto same = [](ByteView one, ByteView two) {
    return one.size() == two.size() && (one.size() == 1 ? one[0] == two[0] : std::ranges::equal(one, two));
  };
  unsigned mask = 0;
  for (unsigned field = 0; field < RecordShape::number_count; ++field) {
    mask |= (predicted.numbers[field] != shape.numbers[field] ? 1U : 0U) << field;
  }
  return mask | (same(predicted.key, shape.key) ? 0 : RecordShape::key_bit) |
         (same(predicted.headers, shape.headers) ? 0 : RecordShape::headers_bit);
}

void start_record_group(unsigned mask, const RecordShape& predicted, const RecordShape& shape, ByteBuffer& to) {
  append_descriptor_number(to, mask << group_length_bits);
  for (unsigned field = 0; field < RecordShape::number_count; ++field) {
    if ((mask >> field & 1U) == 0) continue;
    append_descriptor_number(to, zigzag(static_cast<std::int64_t>(shape.numbers[field] - predicted.numbers[field])));
  }
  const auto append_bytes = [&to](ByteView bytes) {
    append_descriptor_number(to, bytes.size());
    to.insert(to.end(), bytes.begin(), bytes.end());
  };
  if ((mask & RecordShape::key_bit) != 0) append_bytes(shape.key);
  if ((mask & RecordShape::headers_bit) != 0) append_bytes(shape.headers);
}

// Applies the group's differences to `shape`, and returns its number of records.
unsigned read_record_group(VarintCursor& groups, RecordShape& shape) {
  const auto start = static_cast<unsigned>(groups.number());
  const unsigned mask = start >> group_length_bits;
  for (unsigned left = mask & (RecordShape::key_bit - 1); left != 0; left &= left - 1) {
    shape.numbers[static_cast<std::size_t>(std::countr_zero(left))] += groups.signed_number();
  }
  if ((mask & RecordShape::key_bit) != 0) shape.key = groups.take(groups.number());
  if ((mask & RecordShape::headers_bit) != 0) shape.headers = groups.take(groups.number());
  SQUALL_ASSERT(!groups.failed, "a descriptor covers all bytes of its batch");
  return (start & group_length_mask) + 1;
}

// The reader's buffer is rarely in the cache, and plain stores fetch few lines at a time.
void prefetch_for_writing(MutableBytes bytes, std::size_t count) {
  constexpr std::size_t line_bytes = 64;
  count = std::min({count, bytes.size(), 32 * line_bytes});
  for (std::size_t at = 0; at < count; at += line_bytes) __builtin_prefetch(bytes.data() + at, 1);
}

}  // namespace

std::optional<RecordTag> describe_batch(ByteView header, ByteView records, ByteBuffer& descriptor) {
  descriptor.clear();
  for (const std::uint8_t width : header_field_bytes) {
    std::uint64_t value = header[0] >= 0x80 ? UINT64_MAX : 0;
    for (const std::uint8_t byte : header.first(width)) value = value << 8 | byte;
    append_descriptor_number(descriptor, zigzag(static_cast<std::int64_t>(value)));
    header = header.subspan(width);
  }
  append_descriptor_number(descriptor, records.size());
  std::optional<RecordTag> first;
  RecordShape shape;
  std::size_t group = 0;  // its position in the descriptor. The first record starts one, because its key differs.
  for (VarintCursor cursor{records}; !cursor.rest.empty(); shape.predict_next()) {
    const RecordShape predicted = shape;
    if (!parse_record_shape(cursor, shape)) return std::nullopt;
    if (!first && shape.value_bytes() > 0) first = shape.tag();
    const unsigned mask = differing_fields(predicted, shape);
    if (mask == 0 && (descriptor[group] & group_length_mask) != group_length_mask) {
      ++descriptor[group];
    } else {
      group = descriptor.size();
      start_record_group(mask, predicted, shape, descriptor);
    }
  }
  return first;
}

ByteView generate_header(ByteView descriptor, MutableBytes header) {
  VarintCursor cursor{descriptor};
  for (const std::uint8_t width : header_field_bytes) {
    std::uint64_t value = cursor.signed_number();
    for (std::size_t at = width; at > 0; --at, value >>= 8) header[at - 1] = static_cast<std::uint8_t>(value);
    header = header.subspan(width);
  }
  return cursor.rest;
}

std::uint64_t generated_records_size(ByteView rest) { return VarintCursor{rest}.number(); }

[[gnu::flatten]] void generate_records(ByteView rest, MutableBytes into, std::uint64_t at, ByteBuffer& scratch) {
  VarintCursor groups{rest};
  groups.number();
  RecordShape shape;
  for (unsigned left = 0; !into.empty(); --left, shape.predict_next()) {
    if (left == 0) left = read_record_group(groups, shape);
    const std::size_t size = shape.encoded_size();
    if (at >= size) {
      at -= size;
      continue;
    }
    const std::size_t wanted = std::min<std::size_t>(size - at, into.size());
    prefetch_for_writing(into.subspan(wanted), size);
    if (wanted == size) {
      shape.encode(into.data());
    } else {
      if (scratch.size() < size) scratch.resize(size);
      shape.encode(scratch.data());
      std::memcpy(into.data(), scratch.data() + at, wanted);
    }
    into = into.subspan(wanted);
    at = 0;
  }
}

}  // namespace squall::scenarios
