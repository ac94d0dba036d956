// The ACL operations that apply to each type of resource (KIP-430), as a bit for each.
#pragma once

#include <cstdint>

namespace squall::broker::authorized {

inline constexpr std::int32_t read = 1 << 3;
inline constexpr std::int32_t write = 1 << 4;
inline constexpr std::int32_t create = 1 << 5;
inline constexpr std::int32_t remove = 1 << 6;
inline constexpr std::int32_t alter = 1 << 7;
inline constexpr std::int32_t describe = 1 << 8;
inline constexpr std::int32_t cluster_action = 1 << 9;
inline constexpr std::int32_t configs = 1 << 10 | 1 << 11;  // describe and alter
inline constexpr std::int32_t idempotent_write = 1 << 12;

inline constexpr std::int32_t on_topic = read | write | create | remove | alter | describe | configs;
inline constexpr std::int32_t on_group = read | remove | describe | configs;
inline constexpr std::int32_t on_cluster = create | alter | describe | cluster_action | configs | idempotent_write;

}  // namespace squall::broker::authorized
