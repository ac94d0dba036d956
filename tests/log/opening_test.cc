// Opening a log ends with a commit, and its indexes are caches.
#include "core/log/recovery/opening.h"

#include "core/log/damage/examine.h"
#include "core/log/move/log_move.h"
#include "tests/log/scrub_fixture.h"

namespace squall::log {
namespace {

class OpeningTest : public ScrubTest {
 protected:
  using Fault = std::optional<runtime::IoError>;

  [[nodiscard]] std::string durable_text(const std::string& file) const {
    return disk_.file(file) == nullptr ? "" : std::string{as_text(disk_.file(file)->durable())};
  }
  [[nodiscard]] LogManifest stored_manifest() const {
    return parse_log_manifest(durable_text(path(log_manifest_name))).value_or(LogManifest{});
  }
  [[nodiscard]] std::string side_file(std::string_view suffix) const { return path(segment_file_name(Offset{0}, suffix)); }
  // Counts the calls of one start that concern files with this text in their path.
  int calls_at_start(std::string_view kind, std::string_view text) {
    int count = 0;
    boot([](LogManager&) {}, End::crash, 1,
         [&](tests::DiskWorld& world) {
           world.fault = [&](std::string_view call, const std::string& file) {
             if (call.starts_with(kind) && file.contains(text)) ++count;
             return Fault{};
           };
         });
    return count;
  }
  static void abort_transaction(Log& log) {
    ASSERT_TRUE(append(log, {.producer = ProducerId{7}, .sequence = 0, .transactional = true}));
    ASSERT_TRUE(append_marker(log, ProducerId{7}, false));
  }
  void pause(Duration duration) { world_->sleep_until(world_->now() + duration); }

  const std::string high_watermarks_ = "/d1/replication-offset-checkpoint";
};

TEST_F(OpeningTest, UnchangedLogIsNotWritten) {
  with_log(fill);
  const std::int64_t generation = stored_manifest().generation;
  EXPECT_EQ(calls_at_start("sync", "orders-0"), 0);
  EXPECT_EQ(calls_at_start("rename", "/d1"), 0) << "after a crash";
  EXPECT_EQ(stored_manifest().generation, generation);
}

TEST_F(OpeningTest, IdleRestartListsALogOnceAndWritesNothingInIt) {
  for (const bool is_empty : {true, false}) {
    with_log([&](Log& log) {
      if (!is_empty) abort_transaction(log);
    });
    std::map<std::string, int> calls;
    boot([](LogManager&) {}, End::clean, 1,
         [&](tests::DiskWorld& world) {
           world.fault = [&](std::string_view call, const std::string& file) {
             if (file.contains("orders-0") && call != "open" && call != "size" && !call.contains("read"))
               ++calls[std::string{call}];
             return Fault{};
           };
         });
    EXPECT_EQ(calls, (std::map<std::string, int>{{"list", 1}}));
    boot([](LogManager& manager) { EXPECT_TRUE(manager.was_clean_shutdown()); });
  }
}

TEST_F(OpeningTest, EmptyEpochIsOverwrittenInPlaceOnlyIfOneByteChanges) {
  with_log([&](Log& log) {
    ASSERT_TRUE(append(log, {}, AppendOrigin::client, 0));
    for (const auto& [epoch, is_in_place] : {std::pair{6, false}, {8, true}, {10, false}, {19, true}, {21, false}}) {
      std::map<std::string, int> calls;
      world_->fault = [&](std::string_view call, const std::string&) {
        ++calls[std::string{call}];
        return Fault{};
      };
      EXPECT_TRUE(log.assign_epoch_start(LeaderEpoch{epoch}, Offset{1}));
      world_->fault = {};
      EXPECT_EQ(calls["rename"], is_in_place ? 0 : 1) << epoch;
      EXPECT_EQ(durable_text(path(epoch_checkpoint_name)), fmt::format("0\n2\n0 0\n{} 1\n", epoch));
    }
  });
}

TEST_F(OpeningTest, RecoverySyncsAnEpochThatWasOverwrittenBeforeACrash) {
  with_log([](Log& log) {
    ASSERT_TRUE(append(log, {}, AppendOrigin::client, 0) && log.assign_epoch_start(LeaderEpoch{2}, Offset{1}));
  });
  boot(
      [&](LogManager&) {
        const auto file = world_->open(path(epoch_checkpoint_name), runtime::OpenMode::read_write).value();
        ASSERT_TRUE(runtime::pwrite_all(*file, as_bytes("0\n2\n0 0\n4 1\n"), 0));
      },
      End::crash);
  ASSERT_EQ(durable_text(path(epoch_checkpoint_name)), "0\n2\n0 0\n2 1\n");
  with_log([&](Log&) { EXPECT_EQ(durable_text(path(epoch_checkpoint_name)), "0\n2\n0 0\n4 1\n"); });
}

TEST_F(OpeningTest, ShutdownSyncsAnEpochThatRecoveryCouldNotWrite) {
  with_log([](Log& log) {
    ASSERT_TRUE(append(log, {}, AppendOrigin::client, 0) && log.assign_epoch_start(LeaderEpoch{2}, Offset{1}));
  });
  const auto overwrite = [&](LogManager&) {
    const auto file = world_->open(path(epoch_checkpoint_name), runtime::OpenMode::read_write).value();
    ASSERT_TRUE(runtime::pwrite_all(*file, as_bytes("0\n2\n0 0\n4 1\n"), 0));
  };
  boot(overwrite, End::crash);
  const auto expect_unsynced = [&](LogManager&) { EXPECT_EQ(durable_text(path(epoch_checkpoint_name)), "0\n2\n0 0\n2 1\n"); };
  boot(expect_unsynced, End::clean, 1, [](tests::DiskWorld& world) {
    world.fault = [](std::string_view call, const std::string& file) {
      return call == "pwritev" && file.ends_with(epoch_checkpoint_name) ? Fault{runtime::IoError::no_space} : Fault{};
    };
  });
  EXPECT_EQ(durable_text(path(epoch_checkpoint_name)), "0\n2\n0 0\n4 1\n");
}

TEST_F(OpeningTest, IdleShutdownReplacesFilesThatWereCorruptedMeanwhile) {
  with_log(abort_transaction);
  for (const std::string& file :
       {path(log_manifest_name), path(log_manifest_copy_name), path(segment_file_name(Offset{2}, snapshot_suffix))}) {
    with_log([&](Log&) { disk_.file(file)->resize(3); });
    EXPECT_GT(disk_.file(file)->size(), 3U) << file;
  }
}

TEST_F(OpeningTest, AdoptedLogHasAManifestBeforeItIsUsed) {
  with_log(fill);
  remove_manifests();
  boot([&](LogManager&) { EXPECT_EQ(stored_manifest().segments.size(), 2U); });
}

TEST_F(OpeningTest, OneWriteLowersTheHighWatermarksOfAllLogs) {
  boot(
      [](LogManager& manager) {
        for (int i = 0; i < 3; ++i) ASSERT_TRUE(append(*manager.create_log({"t", PartitionIndex{i}}, orders_id).value()));
      },
      End::crash);
  disk_.put(high_watermarks_, as_bytes("0\n3\nt 0 5\nt 1 5\nt 2 5\n"));
  EXPECT_EQ(calls_at_start("rename", high_watermarks_), 1);
  EXPECT_EQ(durable_text(high_watermarks_), "0\n03\nt 0 1\nt 1 1\nt 2 1\n");
}

TEST_F(OpeningTest, FirstAppendRepeatsACommitThatFoundTheDiskFull) {
  with_log(fill);
  disk_.put(high_watermarks_, as_bytes("0\n1\norders 0 25\n"));
  const auto work = [&](LogManager& manager) {
    const auto log = manager.create_log(orders, orders_id).value();
    EXPECT_EQ(all_batches(*log, Offset{0}).size(), 9U);
    world_->fault = {};
    ASSERT_TRUE(append(*log, {}, AppendOrigin::client, 3));
  };
  boot(work, End::crash, 1, [](tests::DiskWorld& world) {
    world.fault = [](std::string_view call, const std::string&) {
      return call == "pwritev" ? Fault{runtime::IoError::no_space} : Fault{};
    };
  });
  with_log([](Log& log) {
    EXPECT_EQ(log.log_end_offset(), Offset{19});
    EXPECT_EQ(log.high_watermark(), Offset{18});
  });
}

TEST_F(OpeningTest, GapIsJudgedByTheTopicsPolicyAfterStartsThatDidNotKnowIt) {
  for (const bool is_compacted : {false, true}) {
    disk_ = {};
    with_log(fill);
    remove_manifests();
    disk_.erase(segment(6));
    config_.cleanup_compact = !is_compacted;
    boot([](LogManager& manager) { manager.checkpoint(); }, End::crash);
    boot([&](LogManager& manager) {
      config_.cleanup_compact = is_compacted;
      EXPECT_EQ(damage_of(*manager.create_log(orders, orders_id).value()).has_value(), !is_compacted);
      EXPECT_EQ(stored_manifest().tail, Offset{12});
    });
  }
}

TEST_F(OpeningTest, CopiedGapIsNoDamageAfterThePolicyChangesToDelete) {
  config_.cleanup_compact = true;
  with_log(
      [](Log& log) {
        ASSERT_TRUE(append(log, {.base_offset = Offset{5}, .leader_epoch = LeaderEpoch{0}}, AppendOrigin::replication));
      },
      End::crash);
  config_.cleanup_compact = false;
  with_log([](Log& log) {
    EXPECT_EQ(damage_of(log), std::nullopt);
    EXPECT_EQ(take_doubtful_tail(log), Offset{0});
  });
}

TEST_F(OpeningTest, ScrubberExcusesOnlyAHugeGapAfterACopiedSegment) {
  const auto is_excused = [this](bool was_compacted, std::int64_t gap) {
    disk_ = {};
    config_.cleanup_compact = was_compacted;
    bool has_flaws = false;
    with_log(
        [&](Log& log) {
          ASSERT_TRUE(append(log, {.base_offset = Offset{5}, .leader_epoch = LeaderEpoch{0}}, AppendOrigin::replication));
          ASSERT_TRUE(log.roll() && append(log));
          config_.cleanup_compact = false;
          log.set_config(std::make_shared<const LogConfig>(config_));
          LogState& state = log.state();
          state.active().integrity.checksums.hash.reset();
          state.log_end = state.log_end + gap;
          has_flaws = !examine_segment(state, state.segments.back()).value().flaws.empty();
        },
        End::crash);
    return !has_flaws;
  };
  constexpr std::int64_t huge = std::int64_t{1} << 30U;
  EXPECT_TRUE(is_excused(true, huge));
  EXPECT_FALSE(is_excused(true, huge - 1));
  EXPECT_FALSE(is_excused(false, huge));
}

TEST_F(OpeningTest, TimeIndexWithoutAChecksumIsRebuiltBeforeItsFirstUse) {
  const std::int64_t newest_ms = BatchSpec{}.timestamp_ms;
  for (int n = 0; n < 8; ++n) {
    SCOPED_TRACE(n);
    const bool is_sealed = n % 2 == 0;
    disk_ = {};
    config_.index_interval_bytes = 1;
    with_log([&](Log& log) {
      for (int i = 0; i < 4; ++i) ASSERT_TRUE(append(log, {.timestamp_ms = newest_ms - i}));
      ASSERT_TRUE(!is_sealed || log.roll());
    });
    remove_manifests();
    disk_.file(side_file(time_index_suffix))->set(2, n / 2 % 2 == 0 ? 0 : 2);  // decades earlier or later
    if (n >= 4) with_log([](Log&) {});                                         // its shutdown must not give the file a checksum
    with_log([&](Log& log) {
      EXPECT_EQ(log.state().segments.front()->max_timestamp().value(), newest_ms);
      pause(std::chrono::seconds{6});
      EXPECT_TRUE(!is_sealed || stored_manifest().segments.at(0).checksums.times);
    });
    EXPECT_TRUE(verify().findings.empty());
  }
}

TEST_F(OpeningTest, CorruptTimestampDoesNotOverruleAnAdoptedIndex) {
  constexpr std::size_t max_timestamp_position = 35;
  with_log([](Log& log) { ASSERT_TRUE(append(log) && log.roll()); });
  remove_manifests();
  disk_.file(segment(0))->set(max_timestamp_position + 2, 0);
  with_log([](Log& log) { EXPECT_EQ(log.state().segments.front()->max_timestamp().value(), BatchSpec{}.timestamp_ms); });
}

TEST_F(OpeningTest, EmptyTimeIndexThatMatchesItsChecksumIsNotRebuilt) {
  with_log([](Log& log) { ASSERT_TRUE(append(log, {.timestamp_ms = -1}) && log.roll()); });
  with_log([](Log& log) {
    Segment& first = *log.state().segments.front();
    EXPECT_EQ(first.max_timestamp().value(), -1);
    EXPECT_TRUE(first.indexes_durable());
  });
}

TEST_F(OpeningTest, DeletionWaitsForAnIndexWrite) {
  with_log([&](Log& log) {
    abort_transaction(log);
    bool is_writing = false;
    world_->fault = [&](std::string_view call, const std::string& file) {
      if (call == "open" && file == side_file(transaction_index_suffix) && !std::exchange(is_writing, true))
        pause(std::chrono::seconds{2});
      return Fault{};
    };
    ASSERT_TRUE(log.roll());
    pause(std::chrono::seconds{1});
    ASSERT_TRUE(is_writing && log.truncate_fully_and_start_at(Offset{9}));
    pause(std::chrono::seconds{2});
    world_->fault = {};
    EXPECT_FALSE(disk_.exists(side_file(transaction_index_suffix)));
  });
}

TEST_F(OpeningTest, LostTransactionIndexIsRebuiltDuringAMove) {
  dirs_ = {"/d1", "/d2"};
  with_log([](Log& log) {
    abort_transaction(log);
    ASSERT_TRUE(log.roll() && append(log));
  });
  boot([&](LogManager& manager) {
    const auto log = manager.find(orders);
    disk_.erase(side_file(transaction_index_suffix));
    const auto move = manager.move_log(log, "/d2");
    ASSERT_TRUE(move->begin());
    ASSERT_EQ(move->step(log->size_bytes() - 1), LogMove::State::copying);
    EXPECT_EQ(log->aborted_transactions(Offset{0}, Offset{2}).value().size(), 1U);
    EXPECT_EQ(world_->count(runtime::EventName::log_repaired), 1U);
    EXPECT_EQ(move->step(log->size_bytes()), LogMove::State::moved);
  });
  EXPECT_TRUE(disk_.exists("/d2/orders-0/" + segment_file_name(Offset{0}, transaction_index_suffix)));
  EXPECT_EQ(verify().count(VerifyFinding::Severity::error), 0U);
}

}  // namespace
}  // namespace squall::log
