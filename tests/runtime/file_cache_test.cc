#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "core/runtime/linux/file.h"
#include "core/runtime/linux/linux_world.h"
#include "core/runtime/task.h"
#include "core/runtime/together.h"
#include "tests/runtime/scratch_dir.h"

namespace squall::runtime {
namespace {

class FileCacheTest : public testing::Test {
 protected:
  static constexpr std::size_t limit = 96;

  void SetUp() override {
    ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &original_), 0);
    const rlimit few{.rlim_cur = limit, .rlim_max = original_.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
    std::ofstream{dir_ / "filler"} << "filler";
  }
  void TearDown() override { ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &original_), 0); }

  std::unique_ptr<File> create(const std::string& name, std::string_view text) {
    auto file = world_.open(dir_ / name, OpenMode::create_new);
    EXPECT_TRUE(file.has_value());
    EXPECT_TRUE(pwrite_all(**file, as_bytes(text), 0).has_value());
    return std::move(*file);
  }
  static std::string text_of(File& file) {
    ByteBuffer buffer(64);
    const auto count = pread_full(file, buffer, 0);
    return std::string{count ? as_text(ByteView{buffer}.first(*count)) : to_string(count.error())};
  }
  static int descriptor_of(File& file) { return dynamic_cast<LinuxFile&>(file).fd(); }
  // Opens enough files to evict every idle descriptor.
  std::vector<std::unique_ptr<File>> crowd() {
    std::vector<std::unique_ptr<File>> files;
    for (std::size_t i = 0; i < 3 * limit; ++i) files.push_back(world_.open(dir_ / "filler", OpenMode::read).value());
    return files;
  }

  rlimit original_{};
  ScratchDir dir_;
  LinuxWorld world_{LinuxOptions{.seed = 1, .least_level = EventLevel::off}};
};

TEST_F(FileCacheTest, EveryOperationReopensAnEvictedFile) {
  world_.run([&] {
    const auto file = create("a", "one");
    const auto evicted = [&]() -> File& {
      crowd();
      EXPECT_EQ(descriptor_of(*file), -1);
      return *file;
    };
    EXPECT_TRUE(pwrite_all(evicted(), as_bytes(" two three"), 3).has_value());
    EXPECT_TRUE(evicted().truncate(7).has_value());
    EXPECT_TRUE(evicted().preallocate(4096).has_value());
    EXPECT_TRUE(evicted().sync().has_value());
    EXPECT_EQ(evicted().size(), 7U);
    EXPECT_EQ(text_of(evicted()), "one two");
    EXPECT_EQ(world_.metrics().counter("squall_file_reopens_total").value, 6U);
  });
}

TEST_F(FileCacheTest, AnEvictedFileFollowsRenamesOfItselfAndItsDirectory) {
  world_.run([&] {
    ASSERT_TRUE(world_.create_dir(dir_ / "t-1").has_value());
    ASSERT_TRUE(world_.create_dir(dir_ / "t-10").has_value());
    const auto file = create("t-1//a", "moved");
    const auto neighbour = create("t-10/a", "stays");
    crowd();
    ASSERT_TRUE(world_.rename(dir_ / "t-1/a", dir_ / "t-1/b").has_value());
    ASSERT_TRUE(world_.rename(dir_ / "./t-1/", dir_ / "t-1.deleted").has_value());
    ASSERT_FALSE(world_.rename(dir_ / "t-10", dir_ / "missing/t-10").has_value());
    ASSERT_TRUE(world_.create_dir(dir_ / "t-1").has_value());
    create("t-1/b", "successor");
    EXPECT_EQ(text_of(*file), "moved");
    EXPECT_EQ(text_of(*neighbour), "stays");
  });
}

TEST_F(FileCacheTest, AnEvictedFileStaysReadableAfterItIsRemovedOrReplaced) {
  world_.run([&] {
    const auto removed = create("a", "removed");
    const auto replaced = create("b", "replaced");
    const auto successor = create("c", "successor");
    crowd();
    ASSERT_TRUE(world_.remove(dir_ / "a").has_value());
    ASSERT_TRUE(world_.rename(dir_ / "c", dir_ / "b").has_value());
    crowd();
    EXPECT_EQ(text_of(*removed), "removed");
    EXPECT_EQ(text_of(*replaced), "replaced");
    EXPECT_EQ(text_of(*successor), "successor");
  });
}

TEST_F(FileCacheTest, AFileThatAnotherProcessRemovedOrReplacedIsNotFound) {
  world_.run([&] {
    const auto removed = world_.open(dir_ / "a", OpenMode::create).value();
    const auto replaced = create("b", "ours");
    create("c", "theirs");
    crowd();
    std::filesystem::remove(dir_ / "a");
    std::filesystem::rename(dir_ / "c", dir_ / "b");
    EXPECT_EQ(removed->size(), std::unexpected{IoError::not_found});
    EXPECT_FALSE(std::filesystem::exists(dir_ / "a"));
    EXPECT_EQ(replaced->size(), std::unexpected{IoError::not_found});
  });
}

TEST_F(FileCacheTest, ASyncThatFailsAtEvictionFailsEveryLaterSync) {
  world_.run([&] {
    const auto file = create("a", "dirty");
    const UniqueFd unsyncable{::open("/dev/null", O_WRONLY | O_CLOEXEC)};  // fdatasync gives EINVAL
    ASSERT_GE(dup2(unsyncable.get(), descriptor_of(*file)), 0);
    crowd();
    EXPECT_EQ(text_of(*file), "dirty");
    EXPECT_EQ(file->sync(), std::unexpected{IoError::invalid_argument});
    crowd();
    EXPECT_EQ(file->sync(), std::unexpected{IoError::invalid_argument});
  });
}

TEST_F(FileCacheTest, MoreConcurrentCallsThanDescriptorsSucceedDuringRenames) {
  world_.run([&] {
    ASSERT_TRUE(world_.create_dir(dir_ / "d0").has_value());
    std::vector<std::unique_ptr<File>> files;
    for (std::size_t i = 0; i < 2 * limit; ++i) files.push_back(create("d0/" + std::to_string(i), std::to_string(i)));
    auto renames = start_task(world_, "rename", [&] {
      for (int i = 0; i < 20; ++i) {
        EXPECT_TRUE(world_.rename(dir_ / ("d" + std::to_string(i)), dir_ / ("d" + std::to_string(i + 1))).has_value());
      }
    });
    std::size_t next = 0;
    together(world_, "user", 2 * files.size(), [&] {
      const std::size_t index = next++ % files.size();
      for (int round = 0; round < 3; ++round) {
        EXPECT_TRUE(files[index]->truncate(std::to_string(index).size()).has_value());
        EXPECT_EQ(text_of(*files[index]), std::to_string(index));
      }
    });
    (void)renames.join();
  });
}

TEST_F(FileCacheTest, ConnectionsAreAcceptedAndServedWhileFilesFillTheBudget) {
  world_.run([&] {
    const auto listener = world_.listen({.host = "127.0.0.1", .port = 0}).value();
    const auto file = create("a", "sent");
    const auto others = crowd();
    std::vector<std::unique_ptr<Connection>> ends;
    for (int i = 0; i < 8; ++i) {
      ends.push_back(world_.connect(listener->local(), end_of_time).value());
      ends.push_back(listener->accept().value());
    }
    ASSERT_EQ(descriptor_of(*file), -1);
    ASSERT_TRUE(send_file_all(*ends[1], *file, 0, 4).has_value());
    ByteBuffer received(4);
    ASSERT_TRUE(read_exactly(*ends[0], received).has_value());
    EXPECT_EQ(as_text(received), "sent");
  });
}

}  // namespace
}  // namespace squall::runtime
