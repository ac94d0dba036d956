#include "sim/world/throttle.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>

#include "core/base/random.h"
#include "core/base/uint128.h"

namespace squall::sim {
namespace {

TEST(Throttle, ATurnTakesAsLongAsADivisionSays) {
  constexpr std::array<std::uint64_t, 8> rates{1, 2, 3, 4'096, 999'999'937, 1'000'000'000, 1'250'000'000, 18'000'000'000};
  Random random{1};
  for (const std::uint64_t rate : rates) {
    for (std::uint64_t i = 0; i < 1'000; ++i) {
      // Every other one is at a whole second, or one byte before it.
      const std::uint64_t bytes = i % 2 == 0 ? random.below(9 * rate) : (1 + i % 9) * rate - i / 2 % 2;
      const auto expected = static_cast<std::int64_t>(static_cast<uint128>(bytes) * 1'000'000'000 / rate);
      EXPECT_EQ(Throttle{rate}.take(Instant{}, bytes), Instant{Duration{expected}}) << bytes << " bytes at " << rate;
    }
  }
}

}  // namespace
}  // namespace squall::sim
