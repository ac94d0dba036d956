// The values that a scenario key or a fault parameter accepts.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/scenario/language/value.h"

namespace squall::scenarios {

inline constexpr std::array<std::string_view, 2> truths{"true", "false"};

struct ValueType {
  Unit unit = Unit::word;
  std::int64_t least = INT64_MIN;
  std::int64_t most = INT64_MAX;
  std::vector<std::string_view> words{};  // empty: any text
  bool is_size = false;                   // bytes, but not per second
  std::string_view limit{};               // the simulator's limit, if it is below the general one for the unit
};

namespace schema {

using namespace std::chrono_literals;

inline ValueType count(std::int64_t least = 0, std::int64_t most = INT64_MAX) { return {Unit::count, least, most}; }
inline ValueType bytes(std::int64_t least = 0, std::int64_t most = INT64_MAX) { return {Unit::bytes, least, most, {}, true}; }
inline ValueType bytes_per_second(std::int64_t least = 0) { return {Unit::bytes, least}; }
inline ValueType duration(Duration least = {}, Duration most = Duration::max()) {
  return {Unit::duration, least.count(), most.count()};
}
inline ValueType signed_duration() { return {Unit::duration}; }
inline ValueType rate() { return {Unit::rate, 1}; }
inline ValueType probability() { return {Unit::probability}; }
inline ValueType any_text() { return {}; }
inline ValueType words(std::vector<std::string_view> list) { return {.words = std::move(list)}; }
inline ValueType one_of(std::span<const std::string_view> list) { return words({list.begin(), list.end()}); }
inline ValueType flag() { return one_of(truths); }
inline ValueType limited(ValueType type, std::string_view limit) {
  type.limit = limit;
  return type;
}

}  // namespace schema
}  // namespace squall::scenarios
