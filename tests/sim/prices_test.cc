#include "sim/world/prices.h"

#include <gtest/gtest.h>

#include "tests/sim/fixture.h"

namespace squall::sim {
namespace {

TEST(Prices, AreReadAsTheyWereSet) {
  HardwareProfile profile = default_profile();
  for (std::size_t price = 0; price < all_prices().size(); ++price) {
    set_price(profile, price, 8us);
    EXPECT_NEAR(static_cast<double>(price_of(profile, price).count()), 8000, 1) << all_prices()[price].name;
    EXPECT_EQ(price_named(all_prices()[price].name), price);
  }
  EXPECT_EQ(profile.price_ps[price_at(runtime::Cost::checksummed_byte)], 7'812U) << "8 us for 1,024 of them";
  EXPECT_EQ(profile.disk.iops, 125'000U);
  EXPECT_EQ(price_named("requests"), std::nullopt);
}

// What a run of a profile does is not to depend on how many costs there are that it does not price.
TEST(Prices, WhatCostsNothingLeavesNoTrace) {
  const auto trace_of = [](std::uint64_t roles) {
    Simulation simulation{quiet()};
    Node& node = simulation.add_node({.name = "a"});
    node.start("main", [&](runtime::World& world) {
      for (int i = 0; i < 100; ++i) {
        world.charge(runtime::Cost::request, 1);
        if (roles > 0) world.charge(runtime::Cost::replica_role, roles);
        write_file(world, "/file", filled(10, 1), true);
      }
    });
    simulation.run_until(at(1s));
    return simulation.trace_hash();
  };
  EXPECT_EQ(price_of(default_profile(), price_at(runtime::Cost::replica_role)), 0ns);
  EXPECT_EQ(trace_of(0), trace_of(1'000'000));
}

}  // namespace
}  // namespace squall::sim
