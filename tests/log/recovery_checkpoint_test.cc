// After a crash, recovery reads only the batches that follow a log's recovery checkpoint.
#include "core/log/recovery/recovery_checkpoint.h"

#include <fmt/format.h>

#include "core/log/damage/damage.h"
#include "core/log/producers/producer_snapshot.h"
#include "tests/log/log_fixture.h"

namespace squall::log {
namespace {

class RecoveryCheckpointTest : public LogFixture {
 protected:
  RecoveryCheckpointTest() {
    checkpoint_bytes_min_ = 1;
    config_.index_interval_bytes = 100;
  }

  // Producer 1 aborts before the checkpoint, producer 2 aborts after it, and producer 3 stays open.
  void fill_and_crash() {
    with_log(
        [this](Log& log) {
          for (const int producer : {1, 2, 3})
            ASSERT_TRUE(append(log, {.producer = ProducerId{producer}, .sequence = 0, .transactional = true}));
          ASSERT_TRUE(append_marker(log, ProducerId{1}, false));
          for (int i = 0; i < 20; ++i) ASSERT_TRUE(append(log, {.timestamp_ms = 1'700'000'000'000 + i}));
          log.update_high_watermark(log.log_end_offset());
          booted_->checkpoint();
          checkpointed_ = log.size_bytes();
          ASSERT_TRUE(append_marker(log, ProducerId{2}, false));
          for (int i = 0; i < 5; ++i) ASSERT_TRUE(append(log));
        },
        End::crash);
  }
  // The indexes, the checksums and the last batch of each producer.
  static ByteBuffer state_of(Log& log) {
    Segment& segment = log.state().active();
    ByteBuffer bytes = encode_producer_snapshot(log.producers().producers());
    segment.indexes()->offsets.encode(0, bytes);
    segment.indexes()->times.encode(0, bytes);
    segment.transactions().value()->encode(0, bytes);
    const std::string numbers = fmt::format("{} {} {} {}", log.log_end_offset(), segment.integrity.checksums.hash.value(),
                                            segment.integrity.checksums.first_batch.value(), segment.max_timestamp().value());
    bytes.insert(bytes.end(), numbers.begin(), numbers.end());
    return bytes;
  }
  // The bytes that the next recovery skips.
  std::uint64_t skipped_bytes() {
    std::uint64_t skipped = UINT64_MAX;
    with_log([&](Log& log) { skipped = log.state().active().integrity.checkpointed_size; }, End::crash);
    return skipped;
  }
  [[nodiscard]] ByteBuffer contents(const std::string& name) const { return disk_.file(name)->cached(); }
  void flip(const std::string& name, std::size_t at) const {
    ByteBuffer bytes = contents(name);
    bytes.at(at) ^= 1U;
    disk_.put(name, bytes);
  }

  const std::string segment_ = path(segment_file_name(Offset{0}, log_suffix));
  const std::string checkpoint_ = path(recovery_checkpoint_name);
  std::uint64_t checkpointed_ = 0;
};

TEST_F(RecoveryCheckpointTest, GivesTheStateOfAFullRecovery) {
  fill_and_crash();
  EXPECT_EQ(skipped_bytes(), checkpointed_);
  ByteBuffer resumed;
  with_log([&](Log& log) { resumed = state_of(log); }, End::crash);
  disk_.erase(checkpoint_);
  with_log([&](Log& log) {
    EXPECT_EQ(log.state().active().transactions().value()->entries().size(), 2U);
    EXPECT_EQ(state_of(log), resumed);
  });
}

TEST_F(RecoveryCheckpointTest, ASkippedBatchIsCheckedBeforeItIsServed) {
  fill_and_crash();
  flip(segment_, 70);
  with_log([](Log& log) {
    EXPECT_FALSE(damage_of(log));
    EXPECT_FALSE(log.read(Offset{0}, {.max_bytes = 1 << 20, .upper_bound = log.log_end_offset()}));
    EXPECT_TRUE(damage_of(log));
  });
}

TEST_F(RecoveryCheckpointTest, ATornBatchAfterItIsRemoved) {
  fill_and_crash();
  flip(segment_, checkpointed_ + 70);
  with_log([this](Log& log) { EXPECT_EQ(log.size_bytes(), checkpointed_); });
}

TEST_F(RecoveryCheckpointTest, ACorruptOneIsIgnored) {
  fill_and_crash();
  flip(checkpoint_, 120);
  EXPECT_EQ(skipped_bytes(), 0U);
}

TEST_F(RecoveryCheckpointTest, OneOfOtherBatchesIsIgnored) {
  fill_and_crash();
  const ByteBuffer old = contents(checkpoint_);
  with_log(
      [this](Log& log) {
        ASSERT_TRUE(log.truncate_to(Offset{10}));
        EXPECT_FALSE(disk_.exists(checkpoint_));
        for (int i = 0; i < 14; ++i) ASSERT_TRUE(append(log, {.fill = 'w'}));
        ASSERT_EQ(log.size_bytes(), checkpointed_);
        ASSERT_TRUE(log.flush());
        booted_->checkpoint();
      },
      End::crash);
  disk_.put(checkpoint_, old);
  EXPECT_EQ(skipped_bytes(), 0U);
  EXPECT_FALSE(disk_.exists(checkpoint_));
}

TEST_F(RecoveryCheckpointTest, AnUnreadableOneIsIgnored) {
  fill_and_crash();
  const auto deny = [this](tests::DiskWorld& world) {
    world.fault = [this](std::string_view call, const std::string& file) {
      return call == "open" && file == checkpoint_ ? std::optional{runtime::IoError::io_failure} : std::nullopt;
    };
  };
  boot([](LogManager& manager) { EXPECT_EQ(manager.find(orders)->state().active().integrity.checkpointed_size, 0U); },
       End::crash, 1, deny);
  EXPECT_TRUE(failed_dirs_.empty());
}

TEST_F(RecoveryCheckpointTest, OneIsUsedBeforeTheRecoveryPointIsStored) {
  const std::string manifest = "/d1/" + std::string{directory_manifest_name};
  ByteBuffer listed;
  with_log(
      [&](Log& log) {
        ASSERT_TRUE(append(log));
        booted_->checkpoint();
        listed = contents(manifest);
        ASSERT_TRUE(append(log));
        booted_->checkpoint();
      },
      End::crash);
  disk_.put(manifest, listed);
  EXPECT_EQ(skipped_bytes(), disk_.file(segment_)->size());
  checkpoint_bytes_min_ = UINT64_MAX;
  EXPECT_EQ(skipped_bytes(), 0U) << "checkpoints are switched off";
}

TEST_F(RecoveryCheckpointTest, ARetryOfAnyOfTheLastFiveBatchesIsADuplicate) {
  const auto send = [](Log& log, int producer, int sequence) {
    return append(log, {.records = 2, .producer = ProducerId{producer}, .sequence = 2 * sequence}).value();
  };
  with_log(
      [&](Log& log) {
        for (int i = 0; i < 12; ++i) send(log, i % 2, i / 2);
        booted_->checkpoint();
      },
      End::crash);
  with_log([&](Log& log) {
    EXPECT_EQ(log.state().active().integrity.checkpointed_size, log.size_bytes());
    for (int i = 2; i < 12; ++i) EXPECT_EQ(send(log, i % 2, i / 2).first_offset, Offset{2 * i});
  });
}

TEST_F(RecoveryCheckpointTest, AShutdownWritesOneUnlessTheLogHasGrownTooLittle) {
  checkpoint_bytes_min_ = 1000;
  with_log([](Log& log) { ASSERT_TRUE(append(log)); });
  EXPECT_FALSE(disk_.exists(checkpoint_));
  with_log([](Log& log) { ASSERT_TRUE(append(log, {.value_bytes = 1000})); });
  with_log([](Log& /*log*/) {}, End::crash);
  EXPECT_EQ(skipped_bytes(), disk_.file(segment_)->size());
}

TEST_F(RecoveryCheckpointTest, ARoundCoversTheTwoHundredLogsThatGrewMost) {
  boot([this](LogManager& manager) {
    for (int index = 0; index <= 200; ++index) {
      const auto log = manager.create_log({"orders", PartitionIndex{index}}, orders_id).value();
      ASSERT_TRUE(append(*log, {.records = index == 0 ? 1 : 2}));
    }
    manager.checkpoint();
    EXPECT_FALSE(disk_.exists(checkpoint_));
    for (int index = 1; index <= 200; ++index)
      EXPECT_TRUE(disk_.exists(fmt::format("/d1/orders-{}/{}", index, recovery_checkpoint_name)));
    manager.checkpoint();
    EXPECT_TRUE(disk_.exists(checkpoint_));
  });
}

TEST_F(RecoveryCheckpointTest, ALargeOneWaitsForEightTimesItsSize) {
  with_log([this](Log& log) {
    for (int producer = 0; producer < 2000; ++producer)
      ASSERT_TRUE(append(log, {.producer = ProducerId{producer}, .sequence = 0}));
    booted_->checkpoint();
    EXPECT_FALSE(disk_.exists(checkpoint_));
    for (int i = 0; i < 4; ++i) ASSERT_TRUE(append(log, {.value_bytes = 500'000}));
    booted_->checkpoint();
    EXPECT_TRUE(disk_.exists(checkpoint_));
  });
}

TEST_F(RecoveryCheckpointTest, AShutdownWritesNoneToANearlyFullDisk) {
  for (const std::uint64_t percent : {4U, 6U}) {
    with_log([&](Log& log) {
      ASSERT_TRUE(append(log));
      world_->usable_bytes = (1U << 30U) / 100 * percent;
    });
    EXPECT_EQ(disk_.exists(checkpoint_), percent > 5);
  }
}

}  // namespace
}  // namespace squall::log
