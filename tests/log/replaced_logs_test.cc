// A log directory fails, and the broker creates the same partition's log in another one.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/log/damage/damage.h"
#include "core/log/log_manager.h"
#include "core/log/move/log_move.h"
#include "core/runtime/task.h"
#include "tests/log/log_fixture.h"

namespace squall::log {
namespace {

class ReplacedLogsTest : public LogFixture {
 protected:
  void boot_without(const std::vector<std::string>& offline, const std::function<void(LogManager&)>& work) {
    boot(work, End::clean, 1, [&](tests::DiskWorld& world) {
      world.fault = [&](std::string_view, const std::string& file) {
        const bool fails = std::ranges::any_of(offline, [&](const std::string& dir) { return file.starts_with(dir); });
        return fails ? std::optional{runtime::IoError::io_failure} : std::nullopt;
      };
    });
  }

  static void create_in(LogManager& manager, std::string_view dir, int records) {
    const auto created = manager.create_log(orders, orders_id, PartitionAge::made_now, dir);
    ASSERT_TRUE(created.has_value());
    ASSERT_TRUE(append(**created, {.records = records}).has_value());
  }

  // The old copy in /d1 has 5 records. The new one in /d2 has 3.
  void reassign_away_and_back() {
    disk_ = {};
    boot([&](LogManager& manager) { create_in(manager, "/d1", 5); });
    boot_without({"/d1"}, [&](LogManager& manager) { create_in(manager, "/d2", 3); });
  }

  // Each directory is used without the other. Its copy gets a segment with one record for each of the leader epochs.
  void use_both_alone(const std::vector<int>& first_epochs, const std::vector<int>& second_epochs) {
    disk_ = {};
    dirs_ = {"/d1", "/d2"};
    const auto fill = [](LogManager& manager, std::string_view dir, const std::vector<int>& epochs) {
      const auto log = manager.create_log(orders, orders_id, PartitionAge::made_now, dir).value();
      for (const int epoch : epochs) {
        ASSERT_TRUE(
            append(*log, {.records = 1, .fill = static_cast<char>('a' + epoch)}, AppendOrigin::client, epoch).has_value());
        ASSERT_TRUE(log->roll().has_value());
      }
    };
    boot([](LogManager&) {});
    boot_without({"/d2"}, [&](LogManager& manager) { fill(manager, "/d1", first_epochs); });
    boot_without({"/d1"}, [&](LogManager& manager) { fill(manager, "/d2", second_epochs); });
  }

  // The copy in /d1 then has one record, at `start`.
  void restart_first_copy_at(Offset start, int epoch) {
    boot_without({"/d2"}, [&](LogManager& manager) {
      ASSERT_TRUE(manager.find(orders)->truncate_fully_and_start_at(start));
      ASSERT_TRUE(append(*manager.find(orders), {.records = 1}, AppendOrigin::client, epoch).has_value());
    });
  }

  void expect_log(std::string_view path, Offset end) {
    boot([&](LogManager& manager) {
      ASSERT_NE(manager.find(orders), nullptr);
      EXPECT_EQ(manager.find(orders)->path(), path);
      EXPECT_EQ(manager.find(orders)->log_end_offset(), end);
      EXPECT_EQ(manager.lost_below(orders), std::nullopt);
    });
    EXPECT_EQ(open_error_.value_or(OpenError{}).reason, "");
  }

  void set_high_watermark(const std::string& dir, int offset) {
    disk_.put(dir + "/replication-offset-checkpoint", as_bytes("0\n1\norders 0 " + std::to_string(offset) + "\n"));
  }

  // The log in `dir` must not lead before it has followed a leader, and the other copy still exists as a stray.
  void expect_unconfirmed_log(const std::string& dir, int from, int to, DamageKind kind = DamageKind::end_missing) {
    for (int start = 0; start < 2; ++start) {
      boot([&](LogManager& manager) {
        ASSERT_NE(manager.find(orders), nullptr);
        EXPECT_EQ(manager.find(orders)->path(), dir + "/orders-0");
        EXPECT_EQ(damage_of(*manager.find(orders)), (Damage{.kind = kind, .from = Offset{from}, .to = Offset{to}}));
      });
      EXPECT_EQ(open_error_.value_or(OpenError{}).reason, "");
    }
    const auto others = disk_.directories(dir == "/d1" ? "/d2" : "/d1");
    ASSERT_EQ(others.size(), 1U);
    EXPECT_TRUE(others.begin()->first.ends_with("-stray"));
  }

  void expect_rejected_start() {
    for (int start = 0; start < 2; ++start) boot([](LogManager&) { FAIL() << "the start must be rejected"; });
    EXPECT_TRUE(disk_.exists("/d1/orders-0"));
    EXPECT_TRUE(disk_.exists("/d2/orders-0"));
  }
};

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

TEST_F(ReplacedLogsTest, ReplicaReassignedAwayAndBackReplacesItsOldLog) {
  dirs_ = {"/d1", "/d2"};
  reassign_away_and_back();
  expect_log("/d2/orders-0", Offset{3});
  ASSERT_EQ(disk_.directories("/d1").size(), 1U);
  EXPECT_TRUE(disk_.directories("/d1").begin()->first.ends_with("-stray"));
  EXPECT_EQ(disk_.file("/d2/.squall_online_dirs"), nullptr);
  expect_log("/d2/orders-0", Offset{3});
}

TEST_F(ReplacedLogsTest, NewLogSurvivesAPowerCutAtEveryStepOfTheStart) {
  dirs_ = {"/d1", "/d2"};
  for (std::uint64_t call = 1;; ++call) {
    SCOPED_TRACE(call);
    reassign_away_and_back();
    if (boot([](LogManager&) {}, End::crash, 1, [&](tests::DiskWorld& world) { world.cut_after = call; })) break;
    Random random{call};
    disk_.cut_power(random);
    expect_log("/d2/orders-0", Offset{3});
  }
}

TEST_F(ReplacedLogsTest, LatestOfTwoMarkedCopiesIsKept) {
  dirs_ = {"/d1", "/d2", "/d3"};
  reassign_away_and_back();
  boot_without({"/d1", "/d2"}, [&](LogManager& manager) { create_in(manager, "/d3", 2); });
  expect_log("/d3/orders-0", Offset{2});
}

TEST_F(ReplacedLogsTest, NewLogIsKeptAfterAMoveToAnotherDirectory) {
  dirs_ = {"/d1", "/d2", "/d3"};
  reassign_away_and_back();
  boot_without({"/d1"}, [&](LogManager& manager) {
    const auto move = manager.move_log(manager.find(orders), "/d3");
    ASSERT_TRUE(move->begin());
    LogMove::State state = LogMove::State::copying;
    while (state == LogMove::State::copying) state = move->step(1'000);
    EXPECT_EQ(state, LogMove::State::moved);
  });
  expect_log("/d3/orders-0", Offset{3});
}

TEST_F(ReplacedLogsTest, StartThatUsesNoPartitionDoesNotCountForTheOldCopy) {
  dirs_ = {"/d1", "/d2"};
  reassign_away_and_back();
  boot_without({"/d2"}, [](LogManager& manager) { EXPECT_NE(manager.find(orders), nullptr); });
  expect_log("/d2/orders-0", Offset{3});
}

// Kafka leaves no such record either.
TEST_F(ReplacedLogsTest, CopyOfALaterEpochIsKeptAlthoughItsUseWasNotRecorded) {
  use_both_alone({1, 2, 3}, {1, 2});
  disk_.erase("/d1/.squall_online_dirs");
  expect_log("/d1/orders-0", Offset{3});
}

TEST_F(ReplacedLogsTest, CopyThatContainsTheOtherIsKeptIfBothWereUsedAlone) {
  use_both_alone({1, 2}, {1, 2, 3});
  expect_log("/d2/orders-0", Offset{3});
  use_both_alone({1, 2, 3}, {1, 2});
  expect_log("/d1/orders-0", Offset{3});
  use_both_alone({1, 2}, {1, 2});
  expect_log("/d2/orders-0", Offset{2});
}

TEST_F(ReplacedLogsTest, CopyWithLaterSegmentsOnlyIsKeptIfBothWereUsedAlone) {
  use_both_alone({}, {1, 2});
  restart_first_copy_at(Offset{7}, 2);
  expect_log("/d1/orders-0", Offset{8});
}

TEST_F(ReplacedLogsTest, EmptyCopyThatStartsLaterIsKeptIfBothWereUsedAlone) {
  use_both_alone({}, {1, 2});
  boot_without({"/d2"},
               [&](LogManager& manager) { ASSERT_TRUE(manager.find(orders)->truncate_fully_and_start_at(Offset{7})); });
  expect_log("/d1/orders-0", Offset{7});
}

TEST_F(ReplacedLogsTest, EmptyCopyReplacesOnlyBatchesUpToTheEpochInItsCheckpoint) {
  for (const auto& [checkpoint, kept] : {std::pair{"0\n1\n2 7\n", "/d1/orders-0"}, std::pair{"0\n1\n1 7\n", "/d2/orders-0"},
                                         std::pair{"corrupt", "/d2/orders-0"}}) {
    SCOPED_TRACE(checkpoint);
    disk_ = {};
    use_both_alone({}, {1, 2});
    boot_without({"/d2"},
                 [&](LogManager& manager) { ASSERT_TRUE(manager.find(orders)->truncate_fully_and_start_at(Offset{7})); });
    tests::DiskWorld world{disk_};
    world.run([&] { ASSERT_TRUE(write_file_atomically(world, "/d1/orders-0/leader-epoch-checkpoint", as_bytes(checkpoint))); });
    boot([&](LogManager& manager) { EXPECT_EQ(manager.find(orders)->path(), kept); });
  }
}

TEST_F(ReplacedLogsTest, CorruptEpochDoesNotMakeACommittedTailLookUncommitted) {
  constexpr std::size_t epoch_last_byte = 15;
  use_both_alone({1, 2, 2}, {1, 2});
  const auto segment = disk_.file("/d2/orders-0/00000000000000000001.log");
  segment->flip(epoch_last_byte, 4U);
  segment->sync();
  set_high_watermark("/d1", 1);
  set_high_watermark("/d2", 2);
  boot([](LogManager& manager) { EXPECT_TRUE(damage_of(*manager.find(orders)).has_value()); });
  EXPECT_FALSE(open_error_.has_value());
}

TEST_F(ReplacedLogsTest, CopyWithLaterSegmentsOnlyDoesNotReplaceBatchesOfALaterEpoch) {
  use_both_alone({}, {1, 5});
  restart_first_copy_at(Offset{7}, 2);
  expect_unconfirmed_log("/d2", 2, 8);
}

TEST_F(ReplacedLogsTest, CopyThatStartsEarlierIsKeptIfBothEndAlike) {
  use_both_alone({1, 1, 1}, {1, 1, 1});
  disk_.erase("/d2/orders-0/00000000000000000000.log");
  expect_log("/d1/orders-0", Offset{3});
}

TEST_F(ReplacedLogsTest, CorruptHeaderDoesNotMakeACopyLookShorter) {
  constexpr std::size_t magic_position = 16;
  use_both_alone({1, 2}, {1});
  const auto segment = disk_.file("/d1/orders-0/00000000000000000001.log");
  segment->flip(magic_position);
  segment->sync();
  boot([](LogManager& manager) { EXPECT_EQ(manager.find(orders)->path(), "/d1/orders-0"); });
  EXPECT_FALSE(open_error_.has_value());
}

TEST_F(ReplacedLogsTest, TornWriteDoesNotPreventTheComparison) {
  use_both_alone({1}, {1, 2});
  const auto segment = disk_.file("/d1/orders-0/00000000000000000001.log");
  segment->replace(ByteBuffer(70, 0xff));
  expect_log("/d2/orders-0", Offset{2});
}

TEST_F(ReplacedLogsTest, DivergedCopyWithTheLatestEpochIsKeptAndAwaitsALeader) {
  use_both_alone({1, 2}, {1, 3, 3});
  expect_unconfirmed_log("/d2", 1, 4);
  use_both_alone({1, 3}, {1, 2, 2, 2, 2});
  expect_unconfirmed_log("/d1", 1, 5);
}

TEST_F(ReplacedLogsTest, DivergedCopyMayLeadOnlyIfItAloneIsCommittedPastTheConflict) {
  const auto diverge = [&](int older_high_watermark, int newer_high_watermark) {
    use_both_alone({1, 2, 2, 2}, {1, 3, 3});
    set_high_watermark("/d1", older_high_watermark);
    set_high_watermark("/d2", newer_high_watermark);
  };
  diverge(1, 2);
  expect_log("/d2/orders-0", Offset{3});
  diverge(1, 1);
  expect_unconfirmed_log("/d2", 1, 4);
  diverge(2, 2);
  expect_unconfirmed_log("/d2", 1, 4);
}

TEST_F(ReplacedLogsTest, DivergedCopyAwaitsALeaderAfterAPowerCutAtEveryStepOfTheStart) {
  for (std::uint64_t call = 1;; ++call) {
    SCOPED_TRACE(call);
    use_both_alone({2}, {3});
    if (boot([](LogManager&) {}, End::crash, 1, [&](tests::DiskWorld& world) { world.cut_after = call; })) break;
    Random random{call};
    disk_.cut_power(random);
    expect_unconfirmed_log("/d2", 0, 2);
  }
}

TEST_F(ReplacedLogsTest, DivergedCopiesStayUntilTheDiskHasRoomToListTheDamage) {
  use_both_alone({1, 2}, {1, 3});
  boot([](LogManager&) { FAIL() << "the start must be rejected"; }, End::clean, 1,
       [](tests::DiskWorld& world) {
         world.fault = [](std::string_view call, const std::string&) {
           return call == "pwritev" ? std::optional{runtime::IoError::no_space} : std::nullopt;
         };
       });
  EXPECT_TRUE(disk_.exists("/d1/orders-0"));
  expect_unconfirmed_log("/d2", 1, 3);
}

TEST_F(ReplacedLogsTest, LongerCopyAwaitsALeaderIfItHoldsABatchOfTheOtherCorrupt) {
  use_both_alone({1, 2}, {1, 2, 3});
  const auto segment = disk_.file("/d2/orders-0/00000000000000000001.log");
  segment->flip(segment->size() - 1);
  segment->sync();
  set_high_watermark("/d2", 3);
  expect_unconfirmed_log("/d2", 1, 4, DamageKind::corrupt_batch);
}

TEST_F(ReplacedLogsTest, LongerCopySurvivesAPowerCutAtEveryStepOfTheComparison) {
  for (std::uint64_t call = 1;; ++call) {
    SCOPED_TRACE(call);
    use_both_alone({1, 2}, {1});
    if (boot([](LogManager&) {}, End::crash, 1, [&](tests::DiskWorld& world) { world.cut_after = call; })) break;
    Random random{call};
    disk_.cut_power(random);
    expect_log("/d1/orders-0", Offset{2});
  }
}

TEST_F(ReplacedLogsTest, LongestOfDivergedCopiesWithOneEpochIsKept) {
  dirs_ = {"/d1", "/d2"};
  reassign_away_and_back();
  boot_without({"/d2"}, [&](LogManager& manager) { create_in(manager, "/d1", 1); });
  expect_unconfirmed_log("/d1", 0, 7);
}

TEST_F(ReplacedLogsTest, TopicIdChoosesBetweenLogsOfTwoTopicsThatWereBothUsedAlone) {
  dirs_ = {"/d1", "/d2"};
  for (const auto& [topic, end] : {std::pair{orders_id, 2}, {Uuid{7, 7}, 1}, {Uuid{8, 8}, 0}}) {
    disk_ = {};
    boot([](LogManager&) {});
    boot_without({"/d2"}, [&](LogManager& manager) { create_in(manager, "/d1", 2); });
    boot_without({"/d1"}, [&](LogManager& manager) {
      ASSERT_TRUE(append(*manager.create_log(orders, Uuid{7, 7}, PartitionAge::made_now).value()).has_value());
    });
    for (const End stop : {End::clean, End::crash}) boot([](LogManager&) {}, stop);  // before the metadata is known
    for (const End stop : {End::crash, End::clean, End::clean}) {
      const auto work = [&](LogManager& manager) {
        EXPECT_EQ(manager.create_log(orders, topic).value()->log_end_offset(), Offset{end});
        EXPECT_TRUE(manager.damaged_logs().empty());
      };
      boot(work, stop);
      EXPECT_FALSE(open_error_.has_value());
    }
    EXPECT_EQ(disk_.directories("/d1").size() + disk_.directories("/d2").size(), end == 0 ? 3U : 2U) << "no log is deleted";
  }
}

TEST_F(ReplacedLogsTest, FullDirectoryStaysOnlineAndStillRecordsThatItWasUsedAlone) {
  dirs_ = {"/d1", "/d2"};
  reassign_away_and_back();
  boot_without({"/d2"}, [&](LogManager& manager) {
    world_->fault = [](std::string_view call, const std::string&) {
      return call == "pwritev" ? std::optional{runtime::IoError::no_space} : std::nullopt;
    };
    const auto log = manager.create_log(orders, orders_id);
    world_->fault = {};
    ASSERT_TRUE(log.has_value());
    EXPECT_TRUE(append(**log).has_value());
  });
  expect_unconfirmed_log("/d1", 0, 7);
}

TEST_F(ReplacedLogsTest, CopyWithoutAMarkerIsLeftToTheOperator) {
  dirs_ = {"/d1", "/d2"};
  reassign_away_and_back();
  disk_.erase("/d2/" + orders_id.to_string() + "-0.new-log");
  expect_rejected_start();
}

TEST_F(ReplacedLogsTest, ConcurrentCreationsWaitForOneRecordOfTheOnlineDirectories) {
  dirs_ = {"/d1", "/d2"};
  boot_without({"/d1"}, [&](LogManager& manager) {
    int writes = 0;
    world_->fault = [&](std::string_view call, const std::string& file) -> std::optional<runtime::IoError> {
      if (call == "open" && file == "/d2/.squall_online_dirs.tmp") ++writes;
      if (call == "create_dir") {
        EXPECT_NE(disk_.file("/d2/.squall_online_dirs"), nullptr);
      }
      return std::nullopt;
    };
    std::vector<runtime::Task<void>> fibers;
    fibers.reserve(4);
    for (int i = 0; i < 4; ++i) {
      fibers.push_back(runtime::start_task(*world_, "opener", [&manager, i] {
        EXPECT_TRUE(manager.create_log({"t", PartitionIndex{i}}, orders_id, PartitionAge::made_now).has_value());
      }));
    }
    for (auto& fiber : fibers) EXPECT_TRUE(fiber.join().has_value());
    world_->fault = {};
    EXPECT_EQ(writes, 1);
    EXPECT_EQ(as_text(disk_.file("/d2/.squall_online_dirs")->durable()),
              "0\n1\n" + manager.dirs()[1].directory_id.to_string() + "\n");
  });
}

}  // namespace
}  // namespace squall::log
