// Disk calls as the Linux runtime makes them: helper threads, writes on the main thread, and what a sync covers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/fixture.h"

namespace squall::sim {
namespace {

class BlockingCallTest : public testing::Test {
 protected:
  void start(std::function<void(runtime::World&)> function, std::string_view profile = "nvme-10g") {
    node = &simulation.add_node(
        {.name = "a", .profile = *profile_named(profile), .disks = {{.mount = "/data1"}, {.mount = "/data2"}}});
    node->start("main", [this, function = std::move(function)](runtime::World& world) {
      function(world);
      finished = true;
      while (true) world.park();
    });
  }
  void run() {
    simulation.run_for(4s);
    EXPECT_TRUE(finished);
  }
  // The time at which a file on /data2 is created while `stuck` calls wait for /data1, which stalls for a second.
  Instant create_beside_stuck_calls(int stuck, std::string_view profile = "nvme-10g") {
    Instant created;
    start(
        [&](runtime::World& world) {
          node->disk("/data1").stall(1s);
          for (int call = 0; call < stuck; ++call) world.spawn("stuck", [&world] { (void)world.list("/data1"); });
          world.sleep_until(at(1ms));
          EXPECT_TRUE(world.open("/data2/x", OpenMode::create));
          created = world.now();
        },
        profile);
    run();
    return created;
  }
  // Counts a tick every 10 ms.
  void spawn_ticker(runtime::World& world) {
    world.spawn("ticker", [this, &world] {
      for (; true; ++ticks) world.sleep_until(world.now() + 10ms);
    });
  }

  Simulation simulation{quiet()};
  Node* node = nullptr;
  bool finished = false;
  int ticks = 0;
};

TEST_F(BlockingCallTest, ThreeStuckCallsLeaveAThreadForAnotherDisk) { EXPECT_EQ(create_beside_stuck_calls(3), at(1ms)); }

TEST_F(BlockingCallTest, FourStuckCallsDelayAnotherDisk) { EXPECT_EQ(create_beside_stuck_calls(4), at(1s)); }

TEST_F(BlockingCallTest, JvmProfileHasNoSharedPool) { EXPECT_EQ(create_beside_stuck_calls(20, "kafka-jvm"), at(1ms)); }

TEST_F(BlockingCallTest, MetadataCallsWaitForAStalledDisk) {
  start([&](runtime::World& world) {
    auto file = world.open("/data1/x", OpenMode::create);
    const auto waits = [&](const auto& call) {
      node->disk("/data1").stall(100ms);
      const Instant begun = world.now();
      return call() && world.now() - begun == 100ms;
    };
    EXPECT_TRUE(waits([&] { return world.open("/data1/x", OpenMode::read); }));
    EXPECT_TRUE(waits([&] { return world.create_dir("/data1/d"); }));
    EXPECT_TRUE(waits([&] { return world.rename("/data1/x", "/data1/y"); }));
    EXPECT_TRUE(waits([&] { return (*file)->truncate(10); }));
    EXPECT_TRUE(waits([&] { return world.remove("/data1/y"); }));
  });
  run();
}

TEST_F(BlockingCallTest, CancelledCallTakesEffectBeforeTheFiberEnds) {
  start([&](runtime::World& world) {
    node->disk("/data1").stall(1s);
    bool returned = false;
    const auto fiber = world.spawn("creator", [&] { returned = world.create_dir("/data1/d").has_value(); });
    world.sleep_until(at(1ms));
    world.cancel(fiber);
    world.sleep_until(at(2s));
    EXPECT_FALSE(returned);
    EXPECT_TRUE(world.list("/data1/d"));
  });
  run();
}

TEST_F(BlockingCallTest, HungWriteFreezesTheNodeAndLaterWritesUseHelpers) {
  start([&](runtime::World& world) {
    auto file = world.open("/data1/x", OpenMode::create);
    spawn_ticker(world);
    node->disk("/data1").hang(500ms);
    EXPECT_TRUE(runtime::pwrite_all(**file, filled(10, 1), 0));
    EXPECT_EQ(world.now(), at(500ms));
    EXPECT_EQ(ticks, 0);
    node->disk("/data1").hang(500ms);
    EXPECT_TRUE(runtime::pwrite_all(**file, filled(10, 1), 10));
    EXPECT_EQ(world.now(), at(1s));
    EXPECT_GE(ticks, 49);
  });
  simulation.at(at(250ms), [&] { EXPECT_TRUE(node->frozen()); });
  run();
}

TEST_F(BlockingCallTest, HealEndsAHungWriteAndAStalledCall) {
  start([&](runtime::World& world) {
    auto file = world.open("/data1/x", OpenMode::create);
    node->disk("/data1").hang(1h);
    EXPECT_TRUE(runtime::pwrite_all(**file, filled(10, 1), 0));
    node->disk("/data1").stall(1h);
    EXPECT_TRUE((*file)->sync());
    EXPECT_EQ(world.now(), at(2s));
  });
  for (const Duration when : {1s, 2s}) simulation.at(at(when), [&] { node->disk("/data1").heal(); });
  run();
}

TEST_F(BlockingCallTest, SyncsSaveOnlyWhatPrecededThem) {
  start([&](runtime::World& world) {
    auto file = world.open("/data1/early", OpenMode::create);
    EXPECT_TRUE(runtime::pwrite_all(**file, as_bytes("before"), 0));
    world.spawn("late", [&] {
      world.sleep_until(at(50us));
      EXPECT_TRUE(runtime::pwrite_all(**file, as_bytes(" after"), 6));
      EXPECT_TRUE(world.open("/data1/late", OpenMode::create));
    });
    world.spawn("file sync", [&] { EXPECT_TRUE((*file)->sync()); });
    EXPECT_TRUE(world.sync_dir("/data1"));
    world.sleep_until(at(1s));
  });
  run();
  EXPECT_EQ(text_of(*node, "/data1/late"), "");
  node->power_cut({.keep = 0, .drop = 1, .tear = 0});
  EXPECT_EQ(text_of(*node, "/data1/early"), "before");
  EXPECT_EQ(text_of(*node, "/data1/late"), "(no such file)");
}

TEST_F(BlockingCallTest, SecondDirectorySyncSavesWhatTheFirstMissed) {
  start([&](runtime::World& world) {
    EXPECT_TRUE(world.open("/data1/early", OpenMode::create));
    world.spawn("first sync", [&] { EXPECT_TRUE(world.sync_dir("/data1")); });
    world.sleep_until(at(50us));
    EXPECT_TRUE(world.open("/data1/late", OpenMode::create));
    world.sleep_until(at(1s));
    EXPECT_TRUE(world.sync_dir("/data1"));
  });
  run();
  node->power_cut({.keep = 0, .drop = 1, .tear = 0});
  EXPECT_EQ(text_of(*node, "/data1/early"), "");
  EXPECT_EQ(text_of(*node, "/data1/late"), "");
}

TEST_F(BlockingCallTest, DelayedCallsCompleteOutOfOrderAndEndWithTheFault) {
  std::vector<int> order;
  start([&](runtime::World& world) {
    node->inject(TimedFaultKind::disk_delay, {.duration = 1s, .per_million = 500'000, .delay_max = 10s});
    for (int call = 0; call < 16; ++call) {
      world.spawn("caller", [&, call] {
        world.sleep_until(at(call * 1ms));
        EXPECT_TRUE(world.create_dir("/data1/" + std::to_string(call)));
        order.push_back(call);
      });
    }
    world.sleep_until(at(1s + 1us));
    EXPECT_EQ(order.size(), 16U);
  });
  run();
  EXPECT_FALSE(std::ranges::is_sorted(order));
  EXPECT_EQ(simulation.ledger().effective(), 1U);
}

TEST_F(BlockingCallTest, TruncateCanFailWithEio) {
  start([&](runtime::World& world) {
    write_file(world, "/data1/x", as_bytes("abc"), false);
    auto file = world.open("/data1/x", OpenMode::read_write);
    node->disk("/data1").fail({.operation = DiskOperation::truncate, .times = 1});
    EXPECT_EQ((*file)->truncate(1).error(), IoError::io_failure);
    EXPECT_EQ((*file)->size(), 3U);
    EXPECT_TRUE((*file)->truncate(1));
  });
  run();
}

TEST_F(BlockingCallTest, FullDiskHasNoSpaceForANewDirectory) {
  start([&](runtime::World& world) {
    EXPECT_TRUE(world.create_dir("/data1/old"));
    node->disk("/data1").fill(1s);
    EXPECT_EQ(world.create_dir("/data1/new").error(), IoError::no_space);
    EXPECT_EQ(world.create_dir("/data1/old").error(), IoError::already_exists);
    world.sleep_until(at(1s));
    EXPECT_TRUE(world.create_dir("/data1/new"));
  });
  run();
}

TEST_F(BlockingCallTest, InterruptAtADiskCallComesBeforeItsEffect) {
  std::vector<DiskCall> calls;
  simulation.on_disk_call([&](Node& caller, DiskCall call, std::string_view) {
    calls.push_back(call);
    if (call == DiskCall::write) simulation.interrupt([&caller] { caller.crash(); });
  });
  start([&](runtime::World& world) { write_file(world, "/data1/x", as_bytes("abc"), true); });
  simulation.run_for(1s);
  EXPECT_FALSE(finished);
  EXPECT_THAT(calls, testing::ElementsAre(DiskCall::create, DiskCall::write));
  EXPECT_EQ(text_of(*node, "/data1/x"), "");
}

TEST(Profiles, OnlyTheJvmRunsFibersOnSeveralCores) {
  for (const HardwareProfile& profile : all_profiles())
    EXPECT_EQ(profile.cores > 1, profile.name == "kafka-jvm") << profile.name;
}

}  // namespace
}  // namespace squall::sim
