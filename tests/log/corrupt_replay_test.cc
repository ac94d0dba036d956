// A replay must not build producer state from a corrupt batch, because that state would outlast the batch's repair.
#include <gtest/gtest.h>

#include "core/log/damage/repair.h"
#include "core/log/damage/scrub.h"
#include "core/log/producers/producer_reset.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/log/tiering/tiering.h"
#include "core/runtime/events.h"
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
    intact_ = segment_file()->cached();
  }
  auto segment_file() -> decltype(disk_.file("")) { return disk_.file(path(segment_file_name(Offset{0}, log_suffix))); }
  void flip() { segment_file()->flip(position_, mask_); }

  void expect_original_state(Log& damaged) {
    scrub_log(damaged, {.on_finding = [](const ScrubFinding&) {}});
    Log& log = repaired_log(*booted_, damaged, intact_);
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

TEST_F(CorruptReplayTest, RepairRestoresTheSnapshotThatOutlivesItsSegment) {
  with_table([&](Log& log) {
    write_transactions(log);
    close_segment(log);
  });
  disk_.erase(path(segment_file_name(Offset{7}, snapshot_suffix)));
  position_ = intact_.size() - 1;
  mask_ = 1;
  flip();
  with_table(
      [&](Log& log) {
        expect_original_state(log);
        ASSERT_TRUE(log.delete_records_before(Offset{7}));
      },
      End::crash);
  with_table([&](Log& log) { EXPECT_NE(log.producers().find(ProducerId{8}), nullptr); });
}

TEST_F(CorruptReplayTest, RebuiltSnapshotOmitsTheProducersBeforeAReset) {
  with_table([&](Log& log) {
    put(log, "a=1", by(7, 0, false));
    protocol::RecordBatchBuilder builder;
    ASSERT_TRUE(log.append(build_producer_reset(builder, to_ms(world_->wall_now())), epoch_, AppendOrigin::coordinator));
    put(log, "b=1", by(8, 0, false));
    close_segment(log);
    wait_ms(1);
    disk_.erase(path(segment_file_name(Offset{3}, snapshot_suffix)));
    const auto producers = decode_producer_snapshot(producer_snapshot_at(log, Offset{3}).value(), Offset{3});
    ASSERT_EQ(producers.value().size(), 1U);
    EXPECT_EQ(producers->front().producer_id, ProducerId{8});
  });
}

TEST_F(CorruptReplayTest, RepairIsNotReportedIfNewDamageIsFoundWhileItIsStored) {
  with_table([&](Log& log) {
    write_transactions(log);
    const Damage damage{.kind = DamageKind::corrupt_batch, .from = Offset{0}, .to = Offset{7}};
    list_damage(log, damage);
    world_->fault = [&](std::string_view, const std::string&) -> std::optional<runtime::IoError> {
      if (!damage_of(log)) log.state().dir->add_damage(orders, damage);
      return std::nullopt;
    };
    EXPECT_EQ(repair(log, intact_), RepairResult::postponed);
    world_->fault = nullptr;
    EXPECT_EQ(world_->count(runtime::EventName::log_repaired), 0U);
    EXPECT_EQ(repair(log, intact_), RepairResult::repaired);
    EXPECT_EQ(world_->count(runtime::EventName::log_repaired), 1U);
  });
}

}  // namespace
}  // namespace squall::log
