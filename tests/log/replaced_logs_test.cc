// A log directory fails, and the broker creates the same partition's log in another one.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>

#include "log/log_manager.h"
#include "tests/log/log_fixture.h"

namespace squall::log {
namespace {

using ReplacedLogsTest = LogFixture;

TEST_F(ReplacedLogsTest, EmptyCopiesOfFailedCreationsDoNotPreventAStart) {
  dirs_ = {"/d1", "/d2", "/d3"};
  boot([&](LogManager& manager) {
    world_->fault = [](std::string_view call, const std::string& file) {
      const bool fails = call == "sync_dir" && (file == "/d1/orders-0" || file == "/d2/orders-0");
      return fails ? std::optional{runtime::IoError::io_failure} : std::nullopt;
    };
    EXPECT_FALSE(manager.create_log(orders, orders_id, PartitionAge::made_now, "/d1").has_value());
    EXPECT_FALSE(manager.create_log(orders, orders_id, PartitionAge::made_now, "/d2").has_value());
    world_->fault = {};
    const auto created = manager.create_log(orders, orders_id, PartitionAge::made_now);
    ASSERT_TRUE(created.has_value());
    ASSERT_TRUE(append(**created, {.records = 3}).has_value());
  });
  EXPECT_NE(disk_.file("/d1/orders-0/00000000000000000000.log"), nullptr);
  EXPECT_NE(disk_.file("/d2/orders-0/00000000000000000000.log"), nullptr);
  std::string loaded;
  boot([&](LogManager& manager) {
    loaded = manager.find(orders)->path();
    EXPECT_EQ(manager.find(orders)->log_end_offset(), Offset{3});
  });
  EXPECT_EQ(loaded, "/d3/orders-0");
}

TEST_F(ReplacedLogsTest, ACopyWithRecordsIsLeftToTheOperator) {
  dirs_ = {"/d1", "/d2"};
  boot([&](LogManager& manager) { ASSERT_TRUE(append(*manager.create_log(orders, orders_id).value()).has_value()); });
  boot([&](LogManager& manager) { ASSERT_TRUE(manager.create_log(orders, orders_id, PartitionAge::made_now).has_value()); },
       End::crash, 1,
       [](tests::MemoryWorld& world) {
         world.fault = [](std::string_view, const std::string& file) {
           return file.starts_with("/d1") ? std::optional{runtime::IoError::io_failure} : std::nullopt;
         };
       });
  boot([](LogManager&) { FAIL() << "the start must be rejected"; });
  EXPECT_NE(disk_.directory("/d1/orders-0"), nullptr);
}

}  // namespace
}  // namespace squall::log
