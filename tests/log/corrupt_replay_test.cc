// A replay must not build producer state from a corrupt batch, because that state would outlast the batch's repair.
#include <gtest/gtest.h>

#include "log/damage/repair.h"
#include "log/damage/scrub.h"
#include "tests/log/cleaner_fixture.h"
#include "tests/log/memory_source.h"

namespace squall::log {
namespace {

class CorruptReplayTest : public CleanerTest {
 protected:
  CorruptReplayTest() { config_.cleanup_compact = false; }

  void write_transactions(Log& log) {
    put(log, "a=1", by(7, 0));
    ASSERT_TRUE(append_marker(log, ProducerId{7}, true).has_value());
    put(log, "b=aborted", by(7, 1));
    ASSERT_TRUE(append_marker(log, ProducerId{7}, false).has_value());
    put(log, "c=1", by(8, 0, false));
    put(log, "d=1 e=1", by(8, 1, false));
    ASSERT_TRUE(log.flush().has_value());
    intact_ = segment_file()->cached;
  }
  auto segment_file() -> decltype(disk_.file("")) { return disk_.file(path(segment_file_name(Offset{0}, log_suffix))); }
  void flip() { segment_file()->durable.at(position_) = segment_file()->cached.at(position_) ^= mask_; }

  void expect_original_state(Log& log) {
    scrub_log(log, {.on_finding = [](const ScrubFinding&) {}});
    ASSERT_EQ(repair(log, intact_), RepairResult::repaired);
    ASSERT_TRUE(log.truncate_to(Offset{7}).has_value());
    put(log, "d=1 e=1", by(8, 1, false));
    EXPECT_EQ(log.log_end_offset(), Offset{7}) << "a retry was appended";
    log.update_high_watermark(log.log_end_offset());
    EXPECT_EQ(contents(log), "0:a=1 4:c=1 5:d=1 6:e=1");
  }

  // The masks include the transactional and the control flag.
  void for_each_flip(const std::function<void()>& damage_and_replay) {
    with_table([&](Log& log) { write_transactions(log); });
    for (position_ = 0; position_ < intact_.size() && !HasFailure(); ++position_) {
      for (const int mask : {0x01, 0x10, 0x20}) {
        SCOPED_TRACE(testing::Message() << "byte " << position_ << " mask " << mask);
        mask_ = static_cast<std::uint8_t>(mask);
        disk_ = {};
        damage_and_replay();
        with_table([&](Log& log) { expect_original_state(log); });
      }
    }
  }

  ByteBuffer intact_;
  std::size_t position_ = 0;
  std::uint8_t mask_ = 0;
};

TEST_F(CorruptReplayTest, StartWithoutASnapshotKeepsTheProducerState) {
  for_each_flip([&] {
    with_table([&](Log& log) {
      write_transactions(log);
      close_segment(log);
    });
    disk_.erase(path(segment_file_name(Offset{7}, snapshot_suffix)));
    flip();
    with_table([&](Log& log) { expect_original_state(log); });
  });
}

TEST_F(CorruptReplayTest, TruncationKeepsTheProducerState) {
  for_each_flip([&] {
    with_table([&](Log& log) {
      write_transactions(log);
      put(log, "f=truncated");
      flip();
      (void)log.truncate_to(Offset{7});
      expect_original_state(log);
    });
  });
}

TEST_F(CorruptReplayTest, AcceptsAnIntactBatchThatNeedsSeveralReads) {
  with_table([&](Log& log) {
    put(log, "a=" + std::string(600'000, 'x'), by(7, 0, false));
    put(log, "b=truncated");
    EXPECT_EQ(log.truncate_to(Offset{1}).value_or(no_offset), Offset{1});
  });
}

}  // namespace
}  // namespace squall::log
