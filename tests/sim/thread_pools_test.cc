// The simulated thread pools: jobs, and a queue for each directory.
#include <gtest/gtest.h>

#include <set>
#include <vector>

#include "core/runtime/job.h"
#include "core/runtime/task.h"
#include "core/runtime/together.h"
#include "tests/sim/fixture.h"

namespace squall::sim {
namespace {

void run_on_node(const std::function<void(Node&, runtime::World&)>& body, std::uint64_t seed = 1) {
  Simulation simulation{quiet(seed)};
  Node& node = simulation.add_node({.name = "a", .disks = {{.mount = "/data1"}, {.mount = "/data2"}}});
  bool finished = false;
  node.start("main", [&](runtime::World& world) {
    body(node, world);
    finished = true;
  });
  simulation.run_for(10s);
  EXPECT_TRUE(finished);
}

// It costs 10 ms on the default profile.
bool compress_job(runtime::World& world, Duration estimate) {
  return runtime::compute(world, estimate, [](runtime::JobCosts& costs) {
    costs.charge(runtime::Cost::compressed_byte, 4'000'000);
    return true;
  });
}

std::int64_t milliseconds_for_eight_jobs(runtime::ThreadLimits limits, Duration estimate) {
  Duration took{};
  run_on_node([&](Node&, runtime::World& world) {
    world.set_thread_limits(limits);
    runtime::together(world, "job", 8, [&] { EXPECT_TRUE(compress_job(world, estimate)); });
    took = world.now() - at(0s);
  });
  return took / 1ms;
}

TEST(ThreadPools, JobsRunInParallelUpToTheLimitAndTheCores) {
  EXPECT_EQ(milliseconds_for_eight_jobs({.io = 1}, 10ms), 80);
  EXPECT_EQ(milliseconds_for_eight_jobs({.io = 2}, 10ms), 40);
  EXPECT_EQ(milliseconds_for_eight_jobs({.io = 100}, 10ms), 20);
  EXPECT_EQ(milliseconds_for_eight_jobs({}, 1us), 80);
  EXPECT_EQ(milliseconds_for_eight_jobs({.offloading = runtime::Offloading::always}, 1us), 20);
  EXPECT_EQ(milliseconds_for_eight_jobs({.offloading = runtime::Offloading::never}, 10ms), 80);
}

TEST(ThreadPools, MediumJobsLeaveTheLogicCoreOnlyUnderLoad) {
  run_on_node([](Node&, runtime::World& world) {
    const runtime::PoolMetrics& pool = world.metrics().machine().job_pool;
    for (int job = 0; job < 10; ++job) {
      EXPECT_TRUE(compress_job(world, 100us));
      world.sleep_until(world.now() + 100ms);
    }
    EXPECT_EQ(pool.tasks, 0U);
    for (int job = 0; job < 30; ++job) EXPECT_TRUE(compress_job(world, 100us));
    EXPECT_EQ(pool.tasks, 29U);
  });
}

TEST(ThreadPools, TheSeedDecidesTheOrderOfCompletions) {
  const auto order_of = [](std::uint64_t seed) {
    std::vector<int> order;
    const auto jobs = [&](Node&, runtime::World& world) {
      int next = 0;
      runtime::together(world, "job", 4, [&] {
        const int job = next++;
        if (compress_job(world, 10ms)) order.push_back(job);
      });
    };
    run_on_node(jobs, seed);
    return order;
  };
  EXPECT_EQ(order_of(1), order_of(1));
  EXPECT_GT((std::set{order_of(1), order_of(2), order_of(3), order_of(4)}.size()), 1U);
}

TEST(ThreadPools, AHungDirectoryBlocksOnlyItsOwnCallers) {
  run_on_node([](Node& node, runtime::World& world) {
    for (const char* directory : {"/data1", "/data2"}) world.metrics().watch_directory(directory);
    const auto file = world.open("/data1/x", OpenMode::create).value();
    node.disk("/data1").hang(5s);
    const auto write = [&] { EXPECT_TRUE(runtime::pwrite_all(*file, filled(10, 1), 0)); };
    auto writes = runtime::start_task(world, "writes", [&] { runtime::together(world, "write", 10, write); });
    const auto list = [&] { EXPECT_TRUE(world.list("/data1")); };
    auto lists = runtime::start_task(world, "lists", [&] { runtime::together(world, "list", 10, list); });
    world.sleep_until(at(1ms));
    write_file(world, "/data2/y", filled(10, 2), true);
    EXPECT_LT(world.now(), at(10ms));
    EXPECT_FALSE(writes.done() || lists.done());
    EXPECT_TRUE(writes.join() && lists.join());
    EXPECT_GE(world.now(), at(5s));
  });
}

}  // namespace
}  // namespace squall::sim
