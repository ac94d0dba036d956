// Recognises the message formats 0 and 1, which Kafka wrote before release 0.11 and still serves. Squall cannot serve them, but
// must never take them for corruption. Their CRC tells them from a batch with a corrupt magic byte.
//
//   0 offset 8 | 8 length 4 | 12 crc32 4 (of all from 16 on) | 16 magic 1 | 17 attributes 1 | ...
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/runtime/world.h"

namespace squall::log {

inline constexpr std::string_view old_format_remedy =
    "the records are intact, but Squall serves only message format 2; keep this partition on Kafka until their segments have "
    "expired, or copy the topic with a consumer and a producer";

// Whether an intact old message starts at `position` and ends by `end`. May wait.
[[nodiscard]] runtime::Result<bool> is_old_message(runtime::File& file, std::uint64_t position, std::uint64_t end);

// The position of the first intact old message in a segment. The search ends at a corrupt length. May wait.
[[nodiscard]] runtime::Result<std::optional<std::uint64_t>> find_old_message(runtime::File& file, std::uint64_t end);

}  // namespace squall::log
