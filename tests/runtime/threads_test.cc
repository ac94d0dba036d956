// The thread pools of the Linux runtime. tools/test also runs these tests under ThreadSanitizer.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/stat.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <future>
#include <string>
#include <vector>

#include "core/runtime/job.h"
#include "core/runtime/linux/linux_world.h"
#include "core/runtime/metric_page.h"
#include "core/runtime/task.h"
#include "core/runtime/together.h"
#include "tests/runtime/scratch_dir.h"

namespace squall::runtime {
namespace {

using namespace std::chrono_literals;

class ThreadsTest : public testing::Test {
 protected:
  static std::string thread_name() {
    std::array<char, 16> name{};
    pthread_getname_np(pthread_self(), name.data(), name.size());
    return name.data();
  }
  std::string where(Duration estimate) {
    return compute(world_, estimate, [](JobCosts&) { return thread_name(); });
  }
  void wait_for(const std::function<bool()>& condition) {
    const Instant deadline = world_.now() + 60s;
    while (!condition() && world_.now() < deadline) world_.sleep_until(world_.now() + 1ms);
    ASSERT_TRUE(condition());
  }
  // Updates the metrics of the pools.
  const MachineMetrics& scrape() {
    MetricPage page;
    world_.metrics().collect(page);
    return world_.metrics().machine();
  }
  // A job that counts itself in `started_`, and then blocks its thread until `release_` is set.
  bool held_job() {
    return compute(world_, 1s, [this, released = released_](JobCosts&) {
      ++started_;
      released.wait();
      return true;
    });
  }
  std::array<std::unique_ptr<Connection>, 2> connected() {
    const auto listener = world_.listen({.host = "127.0.0.1", .port = 0}).value();
    auto client = world_.connect(listener->local(), end_of_time).value();
    return {std::move(client), listener->accept().value()};
  }

  ScratchDir dir_;
  std::atomic<int> started_ = 0;
  std::promise<void> release_;
  std::shared_future<void> released_ = release_.get_future();
  const std::string logic_thread_ = thread_name();
  LinuxWorld world_{LinuxOptions{.seed = 1, .least_level = EventLevel::off, .cores = 4}};
};

TEST_F(ThreadsTest, ShortJobsStayInlineAndMediumOnesLeaveOnlyUnderLoad) {
  world_.run([&] {
    EXPECT_EQ(where(1ms), "sq-job");
    wait_for([&] {
      world_.sleep_until(world_.now() + 60ms);
      return where(100us) == logic_thread_;
    });
    const Instant deadline = world_.now() + 60s;
    while (where(100us) == logic_thread_ && world_.now() < deadline) world_.yield();
    EXPECT_LT(world_.now(), deadline);
    EXPECT_EQ(where(10us), logic_thread_);
  });
}

TEST_F(ThreadsTest, DueTimerWaitsForAtMostTwoLongSlices) {
  world_.run([&] {
    int slices = 0;
    auto busy = start_task(world_, "busy", [&] {
      for (; slices < 8; world_.yield()) {
        for (const Instant end = world_.now() + 1ms; world_.now() < end;) {
        }
        ++slices;
      }
    });
    (void)world_.park_until(world_.now());
    EXPECT_LE(slices, 2);
    EXPECT_TRUE(busy.join());
  });
}

TEST_F(ThreadsTest, TheModeOverridesTheEstimate) {
  world_.run([&] {
    world_.set_thread_limits({.offloading = Offloading::always});
    EXPECT_EQ(where(1ns), "sq-job");
    world_.set_thread_limits({.offloading = Offloading::never});
    EXPECT_EQ(where(1s), logic_thread_);
  });
}

TEST_F(ThreadsTest, JobsRunInParallelUpToTheLimitAndTheCores) {
  world_.run([&] {
    world_.set_thread_limits({.io = 2});
    auto jobs = start_task(world_, "jobs", [&] { together(world_, "job", 6, [&] { EXPECT_TRUE(held_job()); }); });
    wait_for([&] { return started_ == 2; });
    EXPECT_EQ(scrape().job_pool.threads, 2U);
    EXPECT_EQ(scrape().job_pool.pending, 6U);
    world_.set_thread_limits({.io = 100});
    wait_for([&] { return started_ == 4; });
    EXPECT_EQ(scrape().job_pool.threads, 4U);
    release_.set_value();
    EXPECT_TRUE(jobs.join());
    EXPECT_EQ(scrape().job_pool.tasks, 6U);
    EXPECT_EQ(scrape().job_pool.pending, 0U);
  });
}

TEST_F(ThreadsTest, CancellationDropsAQueuedJobAndWaitsForARunningOne) {
  world_.run([&] {
    world_.set_thread_limits({.io = 1});
    bool returned = false;
    auto running = start_task(world_, "running", [&] {
      returned = held_job();
      world_.park();
    });
    auto queued = start_task(world_, "queued", [&] { return held_job(); });
    wait_for([&] { return started_ == 1; });
    running.cancel();
    queued.cancel();
    EXPECT_FALSE(queued.join());
    EXPECT_FALSE(running.done());
    release_.set_value();
    EXPECT_FALSE(running.join());
    EXPECT_TRUE(returned);
    EXPECT_EQ(started_, 1);
  });
}

TEST_F(ThreadsTest, ManyShortTasksLoseNoWakeUp) {
  world_.run([&] {
    world_.set_thread_limits({.offloading = Offloading::always});
    int fibers = 0;
    together(world_, "counter", 8, [&] {
      const int rounds = 200 * ++fibers;  // they end one by one, so the loop is both busy and idle
      int count = 0;
      for (int round = 0; round < rounds; ++round) (void)compute(world_, 40us, [&](JobCosts&) { return ++count; });
      EXPECT_EQ(count, rounds);
    });
  });
}

TEST_F(ThreadsTest, ATransferMayBeClosedOrCancelledAtAnyMoment) {
  world_.run([&] {
    world_.set_thread_limits({.offloading = Offloading::always});
    const auto file = world_.open(dir_ / "sent", OpenMode::create).value();
    const ByteBuffer sent(std::size_t{256} << 10U, 7);
    ASSERT_TRUE(pwrite_all(*file, sent, 0));
    for (int round = 0; round < 60; ++round) {
      const auto ends = connected();
      auto writer = start_task(world_, "writer", [&] {
        const ByteBuffer own = sent;  // NOLINT(performance-unnecessary-copy-initialization): freed when the fiber unwinds
        while (write_all(*ends[0], own) && send_file_all(*ends[0], *file, 0, sent.size())) {
        }
      });
      auto reader = start_task(world_, "reader", [&] {
        for (ByteBuffer buffer(sent.size()); ends[1]->read(buffer).value_or(0) > 0;) EXPECT_EQ(buffer[0], 7);
      });
      world_.sleep_until(world_.now() + round * 30us);
      if (round % 2 == 0) continue;  // the tasks are cancelled
      for (const auto& end : ends) end->close();
      // These may get the same descriptor numbers, and must see nothing of the old transfer.
      const auto next = connected();
      EXPECT_TRUE(writer.join() && reader.join());
      std::array<std::uint8_t, 1> byte{};
      for (const auto& end : next) {
        end->set_deadline(Instant{});
        EXPECT_EQ(end->read(byte), std::unexpected{IoError::timed_out});
      }
    }
    EXPECT_GT(scrape().network_pool.tasks, 0U);
  });
}

TEST_F(ThreadsTest, OtherFibersRunBeforeALargeInlineReadOfABacklog) {
  world_.run([&] {
    world_.set_thread_limits({.offloading = Offloading::never});
    const auto ends = connected();
    ASSERT_TRUE(write_all(*ends[0], as_bytes("size, request")));
    ByteBuffer buffer(std::size_t{256} << 10U);
    ASSERT_EQ(ends[1]->read(MutableBytes{buffer}.first(4)), 4U);
    const auto other = start_task(world_, "other", [&] { ++started_; });
    ASSERT_EQ(ends[1]->read(MutableBytes{buffer}.first(2)), 2U);
    EXPECT_EQ(started_, 0);
    ASSERT_EQ(ends[1]->read(buffer), 7U);
    EXPECT_EQ(started_, 1);
  });
}

TEST_F(ThreadsTest, DataAndTheEndOfTheStreamInOneEventAreBothRead) {
  world_.run([&] {
    const auto ends = connected();
    ASSERT_TRUE(write_all(*ends[0], as_bytes("last")));
    ASSERT_TRUE(ends[0]->end_writing());
    world_.sleep_until(world_.now() + 5ms);
    ByteBuffer buffer(100);
    ends[1]->set_deadline(world_.now() + 60s);
    EXPECT_EQ(ends[1]->read(buffer), 4U);
    EXPECT_EQ(ends[1]->read(buffer), 0U);
  });
}

TEST_F(ThreadsTest, CallsThatHangInOneDirectoryDoNotDelayAnother) {
  for (const char* name : {"hung", "healthy"}) {
    std::filesystem::create_directory(dir_ / name);
    world_.metrics().watch_directory(dir_ / name);
  }
  const std::string fifo = dir_ / "hung/fifo";  // opening it blocks until it has a writer
  ASSERT_EQ(mkfifo(fifo.c_str(), 0600), 0);
  const DiskMetrics& hung = world_.metrics().disk_of(fifo);
  world_.run([&] {
    auto stuck = start_task(world_, "stuck",
                            [&] { together(world_, "open", 10, [&] { EXPECT_TRUE(world_.open(fifo, OpenMode::read)); }); });
    wait_for([&] {
      (void)scrape();
      return hung.disk_pool.pending == 10 && hung.disk_pool.threads == 4;
    });
    const auto file = world_.open(dir_ / "healthy/a", OpenMode::create).value();
    EXPECT_TRUE(pwrite_all(*file, as_bytes("x"), 0));
    EXPECT_TRUE(file->sync());
    EXPECT_TRUE(world_.rename(dir_ / "healthy/a", dir_ / "healthy/b"));
    EXPECT_TRUE(world_.sync_dir(dir_ / "healthy"));
    (void)scrape();
    EXPECT_EQ(world_.metrics().disk_of(dir_ / "healthy").write_pool.tasks, 1U);
    EXPECT_EQ(hung.disk_pool.tasks, 0U);
    const UniqueFd writer{::open(fifo.c_str(), O_RDWR | O_CLOEXEC)};
    EXPECT_TRUE(stuck.join());
  });
}

TEST_F(ThreadsTest, ASmallWriteToTheOnlyDirectoryIsInline) {
  world_.metrics().watch_directory(dir_.path());
  world_.run([&] {
    const auto file = world_.open(dir_ / "a", OpenMode::create).value();
    EXPECT_TRUE(pwrite_all(*file, as_bytes("x"), 0));
    (void)scrape();
    EXPECT_EQ(world_.metrics().disk_of(dir_.path()).write_pool.tasks, 0U);
  });
}

TEST_F(ThreadsTest, ACancelledWriteReturnsItsResultFirst) {
  world_.set_thread_limits({.offloading = Offloading::always});
  world_.run([&] {
    const auto file = world_.open(dir_ / "a", OpenMode::create).value();
    bool written = false;
    auto writer = start_task(world_, "writer", [&] {
      world_.cancel(world_.current_fiber());
      written = pwrite_all(*file, as_bytes("abc"), 0).has_value();
      world_.park();
    });
    EXPECT_FALSE(writer.join());
    EXPECT_TRUE(written);
    EXPECT_EQ(file->size(), 3U);
  });
}

TEST(OffloadPolicy, LoadIsHighFromAFifthOfACoreUntilItFallsBelowATenth) {
  OffloadPolicy policy;
  Instant now;
  Duration demand{};
  const auto after_second_with = [&](Duration busy) {
    now += 1s;
    demand += busy;
    return policy.is_loaded(now, [&] { return demand; });
  };
  EXPECT_FALSE(after_second_with(190ms));
  EXPECT_TRUE(after_second_with(200ms));
  EXPECT_TRUE(after_second_with(100ms));
  EXPECT_FALSE(after_second_with(90ms));
}

}  // namespace
}  // namespace squall::runtime
