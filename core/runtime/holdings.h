// What a server keeps in memory, as counts. The simulator gives each unit its size in a JVM's heap.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

namespace squall::runtime {

enum class Held : std::uint8_t {
  replica,
  segment,
  producer,  // one producer id on one replica
  connection,
  request_byte,  // of requests that are read and not yet handled
  group,
  member,
  offset,     // committed by a group for one partition
  partition,  // in the metadata of the cluster
};
inline constexpr std::size_t held_count = 9;

struct Holdings {
  std::array<std::int64_t, held_count> counts{};

  [[nodiscard]] std::int64_t& operator[](Held what) { return counts.at(std::to_underlying(what)); }
  [[nodiscard]] std::int64_t operator[](Held what) const { return counts.at(std::to_underlying(what)); }
};

// Like a collector of metrics, it may run outside any fiber, must not call the World, and must change nothing.
using HoldingsCounter = std::function<Holdings()>;

}  // namespace squall::runtime
