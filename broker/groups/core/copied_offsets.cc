#include "broker/groups/core/copied_offsets.h"

#include <algorithm>
#include <array>

#include "core/base/assert.h"

namespace squall::broker {
namespace {

// The tagged fields end the value: their count, the topic id's tag, size and 16 bytes, and then the mark's tag and size.
constexpr std::size_t topic_id_field_bytes = 19;
constexpr std::array<std::uint8_t, 3> copied_fields_start{2, 0, 16};
constexpr std::array<std::uint8_t, 4> copied_mark{0xD1, 0xA6, 0x01, 0};

}  // namespace

void mark_copied_offset(ByteBuffer& value) {
  auto& field_count = value.at(value.size() - topic_id_field_bytes);
  SQUALL_ASSERT(field_count == 1, "the topic id is the only tagged field");
  ++field_count;
  for (const std::uint8_t byte : copied_mark) value.push_back(byte);
}

bool is_copied_offset(ByteView value) {
  const auto version = load_be<std::int16_t>(value.data());
  if (version < 4) return version == 2;
  const ByteView fields = value.last(std::min(value.size(), topic_id_field_bytes + copied_mark.size()));
  return std::ranges::equal(fields.first(copied_fields_start.size()), copied_fields_start) &&
         std::ranges::equal(fields.last(copied_mark.size()), copied_mark);
}

}  // namespace squall::broker
