// The copy-on-write world in which a start is tried out.
#include "broker/storage/dry_run_world.h"
#include "core/log/files.h"
#include "core/runtime/deadline.h"
#include "tests/broker/fixture.h"

namespace squall::broker {
namespace {

struct DryRunTest : BrokerTest {
  // Runs `steps` on a dry-run world over /data/log/a and /data/log/b, and checks that the real files stay as they were.
  void dry_run(const std::function<void(DryRunWorld&)>& steps) {
    bool ended = false;
    broker_node->start("dry-run", [&](runtime::World& real) {
      (void)real.create_dir("/data");
      ASSERT_TRUE(real.create_dir("/data/log").has_value());
      ASSERT_TRUE(log::write_file_atomically(real, "/data/log/a", as_bytes("0123456789")).has_value());
      ASSERT_TRUE(log::write_file_atomically(real, "/data/log/b", as_bytes("other")).has_value());
      DryRunWorld world{real, DryRunWorld::Faults::silent};
      steps(world);
      world.end_fibers();
      EXPECT_EQ(names(real, "/data"), "log");
      EXPECT_EQ(names(real, "/data/log"), "a b");
      EXPECT_EQ(content(real, "/data/log/a"), "0123456789");
      EXPECT_EQ(content(real, "/data/log/b"), "other");
      ended = true;
    });
    simulation.run_for(1s);
    EXPECT_TRUE(ended);
  }
  static std::string content(runtime::World& world, const std::string& path) {
    const ByteBuffer missing{'?'};
    return std::string{as_text(log::read_file(world, path).value().value_or(missing))};
  }
  static std::string names(runtime::World& world, const std::string& path) {
    const auto entries = world.list(path);
    std::string text;
    for (const runtime::DirectoryEntry& entry : entries.value()) text += (text.empty() ? "" : " ") + entry.name;
    return text;
  }
};

TEST_F(DryRunTest, ReadsSeeWritesAndTruncations) {
  dry_run([](DryRunWorld& world) {
    const auto file = world.open("/data/log/a", runtime::OpenMode::read_write).value();
    ASSERT_TRUE(runtime::pwrite_all(*file, as_bytes("xyz"), 3).has_value());
    EXPECT_EQ(content(world, "/data/log/a"), "012xyz6789");
    ASSERT_TRUE(file->truncate(5).has_value());
    ASSERT_TRUE(runtime::pwrite_all(*file, as_bytes("!"), 7).has_value());
    EXPECT_EQ(content(world, "/data/log/a"), (std::string{"012xy\0\0!", 8}));
  });
}

TEST_F(DryRunTest, ARenamedDirectoryKeepsItsRealAndChangedFiles) {
  dry_run([](DryRunWorld& world) {
    ASSERT_TRUE(log::write_file_atomically(world, "/data/log/c", as_bytes("new")).has_value());
    ASSERT_TRUE(world.remove("/data/log/b").has_value());
    ASSERT_TRUE(world.rename("/data/log", "/data/aside").has_value());
    ASSERT_TRUE(world.create_dir("/data/log").has_value());
    EXPECT_EQ(names(world, "/data"), "aside log");
    EXPECT_EQ(names(world, "/data/log"), "");
    EXPECT_EQ(names(world, "/data/aside"), "a c");
    EXPECT_EQ(content(world, "/data/log/a"), "?");
    EXPECT_EQ(content(world, "/data/aside/a"), "0123456789");
    EXPECT_EQ(content(world, "/data/aside/c"), "new");
    EXPECT_EQ(world.remove("/data/aside"), std::unexpected(runtime::IoError::not_empty));
  });
}

TEST_F(DryRunTest, LeavesNoLockFileAndNoFiber) {
  const auto held = std::make_shared<int>();
  dry_run([&](DryRunWorld& world) {
    EXPECT_TRUE(world.lock("/data/.lock").has_value());
    world.spawn("sleeper", [&world, held] { runtime::sleep_for(world, 1h); });
    world.yield();
    world.end_fibers();
    EXPECT_EQ(held.use_count(), 1);
  });
}

}  // namespace
}  // namespace squall::broker
