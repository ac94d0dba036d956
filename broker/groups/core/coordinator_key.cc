#include "broker/groups/core/coordinator_key.h"

#include <cstddef>

#include "core/base/assert.h"

namespace squall::broker {
namespace {

struct CodePoint {
  std::uint32_t value = 0xFFFD;  // the replacement character
  std::size_t bytes = 1;
};

CodePoint code_point(std::string_view text) {
  const auto at = [&](std::size_t i) { return static_cast<std::uint8_t>(text[i]); };
  const std::uint8_t lead = at(0);
  if (lead < 0x80) return {lead, 1};
  const std::size_t length = lead >= 0xF0 && lead <= 0xF4  ? 4
                             : lead >= 0xE0 && lead < 0xF0 ? 3
                             : lead >= 0xC2 && lead < 0xE0 ? 2
                                                           : 0;
  if (length == 0 || text.size() < length) return {};
  std::uint32_t value = lead & (0x7FU >> length);
  for (std::size_t i = 1; i < length; ++i) {
    if ((at(i) & 0xC0) != 0x80) return {};
    value = (value << 6) | (at(i) & 0x3FU);
  }
  constexpr std::uint32_t smallest[] = {0, 0, 0x80, 0x800, 0x10000};
  if (value < smallest[length] || value > 0x10FFFF || (value >= 0xD800 && value < 0xE000)) return {};
  return {value, length};
}

}  // namespace

std::int32_t coordinator_partition(std::string_view group, std::int32_t partitions) {
  SQUALL_ASSERT(partitions > 0, "a topic has partitions");
  std::uint32_t hash = 0;
  const auto add = [&](std::uint32_t unit) { hash = hash * 31 + unit; };
  while (!group.empty()) {
    const CodePoint next = code_point(group);
    group.remove_prefix(next.bytes);
    if (next.value < 0x10000) {
      add(next.value);
    } else {
      add(0xD800 + ((next.value - 0x10000) >> 10));
      add(0xDC00 + ((next.value - 0x10000) & 0x3FF));
    }
  }
  // As Kafka's Utils.abs: the one number without a counterpart becomes 0.
  const auto signed_hash = static_cast<std::int32_t>(hash);
  if (hash == 0x8000'0000U) return 0;
  return (signed_hash < 0 ? -signed_hash : signed_hash) % partitions;
}

}  // namespace squall::broker
