#include <gtest/gtest.h>

#include "log/scrub.h"
#include "log/verify.h"
#include "tests/log/cleaner_fixture.h"

namespace squall::log {
namespace {

class TransactionIndexTest : public CleanerTest {
 protected:
  // Segment 3 has the markers of two aborted transactions. One of them begins in segment 0.
  void create() {
    disk_ = {};
    with_table([&](Log& log) {
      put(log, "a=1", by(7, 0));
      ASSERT_TRUE(append_marker(log, ProducerId{7}, true).has_value());
      put(log, "a=aborted", by(7, 1));
      close_segment(log);
      put(log, "b=aborted", by(8, 0));
      ASSERT_TRUE(append_marker(log, ProducerId{8}, false).has_value());
      ASSERT_TRUE(append_marker(log, ProducerId{7}, false).has_value());
      if (is_closed_) close_segment(log);
      log.update_high_watermark(log.log_end_offset());
    });
  }
  // Runs `test` after each kind of damage that still leaves the file readable.
  void for_each_damage(const std::function<void()>& test) {
    constexpr std::size_t second = TransactionIndex::entry_bytes;
    // The last byte of a field, and its new value: producer, first offset (twice), last offset, last stable offset.
    const std::vector<std::pair<std::size_t, std::uint8_t>> changes{
        {second + 9, 9}, {second + 17, 0}, {second + 17, 3}, {second + 25, 99}, {33, 5}};
    for (std::size_t kind = 0; kind < 2 * (changes.size() + 2); ++kind) {
      SCOPED_TRACE(kind);
      is_closed_ = kind % 2 == 0;
      create();
      ASSERT_TRUE(verify().empty());
      ByteBuffer bytes = disk_.file(index_path())->cached;
      if (kind / 2 < changes.size()) bytes.at(changes[kind / 2].first) = changes[kind / 2].second;
      if (kind / 2 == changes.size()) bytes.resize(second);
      disk_.file(index_path())->cached = disk_.file(index_path())->durable = bytes;
      if (kind / 2 > changes.size()) disk_.erase(index_path());
      test();
      EXPECT_TRUE(verify().empty());
      with_table([](Log& log) { EXPECT_EQ(contents(log), "0:a=1"); });
    }
  }
  std::string index_path() { return path(segment_file_name(Offset{3}, transaction_index_suffix)); }
  std::vector<VerifyFinding> verify() {
    VerifyReport report;
    tests::MemoryWorld world{disk_};
    world.run([&] { verify_log_dirs(world, dirs_, report); });
    return report.findings;
  }

  bool is_closed_ = false;
};

TEST_F(TransactionIndexTest, CleanerRebuildsAWrongIndexBeforeItRemovesRecords) {
  for_each_damage([&] {
    with_table([&](Log& log) {
      EXPECT_FALSE(clean());
      EXPECT_EQ(all_batches(log, Offset{0}).size(), 6U);
      EXPECT_TRUE(clean());
      EXPECT_EQ(contents(log), "0:a=1");
    });
  });
}

TEST_F(TransactionIndexTest, ScrubberRebuildsAWrongIndex) {
  for_each_damage([&] {
    with_table([&](Log& log) {
      const std::uint64_t before = log.swap_count();
      for (int pass = 0; pass < 2; ++pass) scrub_log(log, {});
      EXPECT_EQ(log.swap_count(), before + 1);
      EXPECT_EQ(contents(log), "0:a=1");
    });
  });
}

TEST_F(TransactionIndexTest, VerifyReportsAWrongIndexAndItsRemedyWorks) {
  for_each_damage([&] {
    const std::vector<VerifyFinding> findings = verify();
    ASSERT_EQ(findings.size(), 1U);
    EXPECT_EQ(findings[0].problem, "bad-index");
    EXPECT_EQ(findings[0].path, index_path());
    tests::MemoryWorld world{disk_};
    world.run([&] { ASSERT_TRUE(write_file_atomically(world, index_path(), as_bytes("\n")).has_value()); });
    with_table([](Log&) {});
  });
}

TEST_F(TransactionIndexTest, LastStableOffsetOfAKafkaFollowerIsAccepted) {
  with_table([&](Log& log) {
    put(log, "a=1", by(7, 0));
    ASSERT_TRUE(append_marker(log, ProducerId{7}, false).has_value());
    put(log, "b=1");
    put(log, "c=1", by(8, 0));
  });
  std::uint8_t& last_stable = disk_.file(path(segment_file_name(Offset{0}, transaction_index_suffix)))->cached.back();
  last_stable = 3;
  EXPECT_TRUE(verify().empty());
  last_stable = 4;
  EXPECT_EQ(verify().size(), 1U);
}

}  // namespace
}  // namespace squall::log
