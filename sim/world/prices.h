// The prices of a hardware profile, by name: a scenario may set single ones, and `squall calibrate` measures them.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

#include "core/base/time.h"
#include "core/runtime/cost.h"
#include "sim/world/profile.h"

namespace squall::sim {

struct PriceInfo {
  std::string_view name;
  std::string_view help;
};
// Those of runtime::Cost first, in its order; then what disk and network cost. Bytes are priced by the KiB.
[[nodiscard]] std::span<const PriceInfo> all_prices();
[[nodiscard]] std::optional<std::size_t> price_named(std::string_view name);
[[nodiscard]] constexpr std::size_t price_at(runtime::Cost cost) { return static_cast<std::size_t>(cost); }

[[nodiscard]] Duration price_of(const HardwareProfile& profile, std::size_t price);
// At least one nanosecond for a turn of the disk; not below zero.
void set_price(HardwareProfile& profile, std::size_t price, Duration value);

}  // namespace squall::sim
