#include <gtest/gtest.h>

#include "core/log/damage/repair.h"
#include "core/log/damage/scrub.h"
#include "core/log/damage/segment_relink.h"
#include "core/log/verify/verify.h"
#include "core/runtime/events.h"
#include "tests/log/cleaner_fixture.h"
#include "tests/log/memory_source.h"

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
  static constexpr std::size_t damage_kinds = 7;
  // Each kind leaves a file that can be parsed, or none.
  void damage_index(std::size_t kind) {
    constexpr std::size_t second = TransactionIndex::entry_bytes;
    // The last byte of a field, and its new value: producer, first offset (twice), last offset, last stable offset.
    const std::vector<std::pair<std::size_t, std::uint8_t>> changes{
        {second + 9, 9}, {second + 17, 0}, {second + 17, 3}, {second + 25, 99}, {33, 5}};
    ByteBuffer bytes = disk_.file(index_path())->cached();
    if (kind < changes.size()) bytes.at(changes[kind].first) = changes[kind].second;
    if (kind == changes.size()) bytes.resize(second);
    disk_.file(index_path())->replace(bytes);
    if (kind > changes.size()) disk_.erase(index_path());
  }
  void erase_segment_files(std::initializer_list<std::string_view> suffixes) {
    for (const std::string_view suffix : suffixes) disk_.erase(path(segment_file_name(Offset{3}, suffix)));
  }
  // Runs `test` after each kind of damage to a stopped log.
  void for_each_damage(const std::function<void()>& test) {
    for (std::size_t kind = 0; kind < 2 * damage_kinds; ++kind) {
      SCOPED_TRACE(kind);
      is_closed_ = kind % 2 == 0;
      create();
      ASSERT_TRUE(verify().empty());
      damage_index(kind / 2);
      test();
      EXPECT_TRUE(verify().empty());
      with_table([](Log& log) { EXPECT_EQ(contents(log), "0:a=1"); });
    }
  }
  std::string index_path() { return path(segment_file_name(Offset{3}, transaction_index_suffix)); }
  std::vector<VerifyFinding> verify() {
    VerifyReport report;
    tests::DiskWorld world{disk_};
    world.run([&] { verify_log_dirs(world, dirs_, report); });
    return report.findings;
  }

  bool is_closed_ = true;
};

TEST_F(TransactionIndexTest, CleanerRebuildsAWrongIndexBeforeItRemovesRecords) {
  for_each_damage([&] {
    remove_manifests();
    with_table([&](Log& log) {
      EXPECT_FALSE(clean());
      EXPECT_EQ(all_batches(log, Offset{0}).size(), 6U);
      EXPECT_TRUE(clean());
      EXPECT_EQ(contents(log), "0:a=1");
    });
  });
}

TEST_F(TransactionIndexTest, StartRebuildsAnIndexThatDiffersFromTheManifest) {
  for_each_damage([&] { with_table([](Log& log) { EXPECT_EQ(contents(log), "0:a=1"); }); });
}

TEST_F(TransactionIndexTest, ScrubberRebuildsAWrongIndex) {
  for_each_damage([&] {
    remove_manifests();
    with_table([&](Log& log) {
      const std::uint64_t before = log.swap_count();
      for (int pass = 0; pass < 2; ++pass) scrub_log(log, {});
      EXPECT_EQ(log.swap_count(), before + 1);
      EXPECT_EQ(contents(log), "0:a=1");
    });
  });
}

TEST_F(TransactionIndexTest, ReadRebuildsAnIndexThatChangedAfterTheStart) {
  for (std::size_t kind = 0; kind < damage_kinds; ++kind) {
    SCOPED_TRACE(kind);
    create();
    with_table([&](Log& log) {
      // The checksum comes from the start in the first round, and from the evicted index in the second.
      for (int round = 0; round < 2; ++round) {
        damage_index(kind);
        EXPECT_EQ(contents(log), "0:a=1");
        log.state().segment_of(Offset{3})->drop_indexes();
      }
    });
    EXPECT_TRUE(verify().empty());
  }
}

TEST_F(TransactionIndexTest, ReadFailsWhileALostIndexCannotBeRebuiltAndTheNextRunRebuildsIt) {
  create();
  with_table([&](Log& log) {
    erase_segment_files({transaction_index_suffix});
    world_->fault = [](std::string_view, const std::string& file) {
      return file.ends_with(snapshot_suffix) ? std::optional{runtime::IoError::too_many_open} : std::nullopt;
    };
    const auto aborted = log.aborted_transactions(Offset{0}, Offset{6});
    world_->fault = {};
    ASSERT_FALSE(aborted.has_value());
    EXPECT_EQ(aborted.error(), LogError::storage_error);
    EXPECT_FALSE(log.is_offline());
    EXPECT_EQ(log.state().durable_point(), Offset{6});
  });
  with_table([](Log& log) { EXPECT_EQ(contents(log), "0:a=1"); });
}

TEST_F(TransactionIndexTest, IndexStaysLostAcrossARestartUntilItsCorruptMarkerIsRepaired) {
  create();
  const auto flip_last_marker = [&] {
    const auto file = disk_.file(path(segment_file_name(Offset{3}, log_suffix)));
    file->flip(file->size() - 1);
  };
  with_table([&](Log& log) {
    erase_segment_files({transaction_index_suffix});
    flip_last_marker();
    EXPECT_FALSE(log.aborted_transactions(Offset{0}, Offset{6}).has_value());
  });
  with_table([&](Log& log) {
    EXPECT_FALSE(log.aborted_transactions(Offset{0}, Offset{6}).has_value());
    flip_last_marker();
    const std::uint64_t reports = world_->count(runtime::EventName::log_damaged);
    EXPECT_EQ(repair_segments(log, {}), RepairResult::repaired);
    EXPECT_EQ(contents(log), "0:a=1");
    EXPECT_EQ(world_->count(runtime::EventName::log_damaged), reports);
  });
}

TEST_F(TransactionIndexTest, CleanerEndsItsPassAtALostIndexAndReplacesTheFileAtomically) {
  create();
  with_table([&](Log& log) {
    damage_index(0);
    const auto old_file = disk_.file(index_path());
    const ByteBuffer old_bytes = old_file->cached();
    EXPECT_FALSE(clean());
    EXPECT_EQ(old_file->cached(), old_bytes);
    EXPECT_NE(disk_.file(index_path())->durable(), old_bytes);
    EXPECT_TRUE(clean());
    EXPECT_EQ(contents(log), "0:a=1");
  });
}

TEST_F(TransactionIndexTest, RelinkedSegmentKeepsItsAbortedTransactions) {
  create();
  with_table([&](Log& log) {
    erase_segment_files({log_suffix, index_suffix, time_index_suffix, transaction_index_suffix});
    EXPECT_EQ(relink_segments(log).restored, 1);
  });
  with_table([](Log& log) { EXPECT_EQ(contents(log), "0:a=1"); });
}

TEST_F(TransactionIndexTest, RelinkWithoutSpaceForAnIndexKeepsTheRecoveryPoint) {
  create();
  with_table(
      [&](Log& log) {
        erase_segment_files({log_suffix, index_suffix, time_index_suffix, transaction_index_suffix});
        int writes = 0;
        world_->fault = [&](std::string_view call, const std::string& file) -> std::optional<runtime::IoError> {
          if (call != "pwritev" || !file.contains(time_index_suffix)) return std::nullopt;
          ++writes;
          EXPECT_TRUE(file.ends_with(temporary_suffix)) << "a start would trust a partly written time index";
          return runtime::IoError::no_space;
        };
        EXPECT_EQ(relink_segments(log).restored, 1);
        world_->fault = nullptr;
        EXPECT_EQ(writes, 1);
        EXPECT_EQ(log.state().durable_point(), log.log_end_offset());
      },
      End::crash);
  with_table([](Log& log) { EXPECT_EQ(contents(log), "0:a=1"); });
}

class RelinkedTransactionIndexTest : public TransactionIndexTest {
 protected:
  // The segment loses its log and its transaction index, and the node crashes after the repair.
  void expect_aborted_records_to_stay_hidden(bool is_loaded, std::optional<runtime::IoError> write_error) {
    create();
    int writes = 0;
    const auto fault = [&](std::string_view call, const std::string& file) -> std::optional<runtime::IoError> {
      if (call == "rename" && file.contains(".relink")) {
        EXPECT_GT(writes, 0) << "the index precedes the log";
      }
      if (call != "pwritev" || !file.contains(transaction_index_suffix)) return std::nullopt;
      ++writes;
      return write_error;
    };
    const auto repair = [&](Log& log) {
      const auto segment = log.state().segment_of(Offset{3});
      ASSERT_TRUE(segment->load_indexes().has_value());
      if (!is_loaded) segment->drop_indexes();
      erase_segment_files({log_suffix, transaction_index_suffix});
      world_->fault = fault;
      EXPECT_EQ(relink_segments(log).restored, 1);
      world_->fault = nullptr;
    };
    with_table(repair, End::crash);
    EXPECT_GT(writes, 0);
    with_table([](Log& log) { EXPECT_EQ(contents(log), "0:a=1"); });
  }
};

TEST_F(RelinkedTransactionIndexTest, IsWrittenFromMemory) { expect_aborted_records_to_stay_hidden(true, std::nullopt); }

TEST_F(RelinkedTransactionIndexTest, IsRebuiltIfItWasNotLoaded) { expect_aborted_records_to_stay_hidden(false, std::nullopt); }

TEST_F(RelinkedTransactionIndexTest, IsRebuiltIfTheDiskWasFull) {
  for (const bool is_loaded : {true, false}) expect_aborted_records_to_stay_hidden(is_loaded, runtime::IoError::no_space);
}

class UnlistedSegmentLossTest : public TransactionIndexTest {
 protected:
  // Segment 3 ends one aborted transaction and begins another. It is flushed, but no manifest lists it.
  void lose_segment(bool is_adopted, bool keeps_file) {
    disk_ = {};
    const auto write = [&](Log& log) {
      put(log, "a=1", by(7, 0));
      ASSERT_TRUE(append_marker(log, ProducerId{7}, true).has_value());
      put(log, "a=aborted", by(7, 1));
      ASSERT_TRUE(log.flush() && log.state().commit(edit::CurrentState{}));
      world_->fault = [](std::string_view call, const std::string& file) {
        return call == "open" && file.contains(log_manifest_name) ? std::optional{runtime::IoError::no_space} : std::nullopt;
      };
      close_segment(log);
      put(log, "b=aborted", by(8, 0));
      ASSERT_TRUE(append_marker(log, ProducerId{7}, false).has_value());
      close_segment(log);
      ASSERT_TRUE(append_marker(log, ProducerId{8}, false).has_value());
      close_segment(log);
      put(log, "c=1", by(7, 2));
      ASSERT_TRUE(append_marker(log, ProducerId{7}, true) && log.flush());
      wait_ms(10);
      manager_->checkpoint();
    };
    with_table(write, End::crash);
    const std::string file = path(segment_file_name(Offset{3}, log_suffix));
    lost_ = disk_.file(file)->cached();
    peer_ = disk_.file(path(segment_file_name(Offset{0}, log_suffix)))->cached();
    peer_.insert(peer_.end(), lost_.begin(), lost_.end());
    keeps_file ? disk_.put(file, {}) : disk_.erase(file);
    if (!is_adopted) return;
    remove_manifests();
    disk_.put("/d1/recovery-point-offset-checkpoint", as_bytes("0\n1\norders 0 5\n"));
  }
  void repair_and_read(Log& log) {
    Log& repaired = repaired_log(*booted_, log, peer_);
    repaired.update_high_watermark(repaired.log_end_offset());
    EXPECT_EQ(contents(repaired), "0:a=1 6:c=1");
  }
  void expect_repair(bool is_adopted) {
    for (int n = 0; n < 8; ++n) {
      SCOPED_TRACE(n);
      lose_segment(is_adopted, n % 2 == 0);
      const End end = n / 2 % 2 == 0 ? End::clean : End::crash;
      const auto find_damage = [&](Log& log) {
        EXPECT_EQ(damage_of(log), (Damage{.kind = DamageKind::segment_missing, .from = Offset{3}, .to = Offset{5}}));
        EXPECT_FALSE(log.aborted_transactions(Offset{0}, Offset{3}).has_value());
      };
      if (n >= 4) with_table(find_damage, end);
      for (int start = 0; start < 2; ++start) with_table([&](Log& log) { repair_and_read(log); }, end);
    }
  }

  ByteBuffer lost_;
  ByteBuffer peer_;  // it ends after the lost segment
};

TEST_F(UnlistedSegmentLossTest, IsFoundInACompactedLog) { expect_repair(false); }

TEST_F(UnlistedSegmentLossTest, IsFoundByVerifyInALogThatWasCompacted) {
  lose_segment(false, true);
  disk_.put("/d1/cleaner-offset-checkpoint", as_bytes("0\n1\norders 0 1\n"));
  EXPECT_EQ(std::ranges::count(verify(), "offsets-missing", &VerifyFinding::problem), 1);
}

TEST_F(UnlistedSegmentLossTest, ExposesNoAbortedRecordThatAnAcceptedLossCopiesFromAPeer) {
  config_.cleanup_compact = false;
  lose_segment(true, true);
  with_table([&](Log& log) {
    ASSERT_EQ(accept_loss(log, MemorySource{lost_}.alone(), Acceptance::by_unclean_election), RepairResult::repaired);
    repair_and_read(log);
  });
}

TEST_F(UnlistedSegmentLossTest, ExposesNoAbortedRecordAfterItsRepair) {
  config_.cleanup_compact = false;
  expect_repair(false);
}

TEST_F(UnlistedSegmentLossTest, ExposesNoAbortedRecordAfterTheRepairOfAnAdoptedLog) {
  config_.cleanup_compact = false;
  expect_repair(true);
}

TEST_F(UnlistedSegmentLossTest, ExposesNoAbortedRecordIfOtherDamageWasListedFirst) {
  config_.cleanup_compact = false;
  lose_segment(true, false);
  boot([&](LogManager& manager) {
    list_damage(*manager.find(orders), {.kind = DamageKind::corrupt_batch, .from = Offset{6}, .to = Offset{7}});
    Log& log = *manager.create_log(orders, orders_id).value();
    EXPECT_FALSE(log.aborted_transactions(Offset{0}, Offset{3}).has_value());
    repair_and_read(log);
  });
}

TEST_F(UnlistedSegmentLossTest, ExposesNoAbortedRecordAfterAnOperatorRestoresTheFile) {
  for (int n = 0; n < 6; ++n) {
    SCOPED_TRACE(n);
    config_.cleanup_compact = n >= 4;
    lose_segment(n < 2, n % 2 == 0);
    with_table([](Log&) {});
    const std::string file = path(segment_file_name(Offset{3}, log_suffix));
    const std::size_t first_batch = protocol::RecordBatchView{lost_}.size_bytes();
    for (const ByteView part : {ByteView{lost_}.first(first_batch), ByteView{lost_}.subspan(first_batch)}) {
      disk_.put(file, part);
      with_table([](Log& log) {
        EXPECT_EQ(repair_segments(log, {}), RepairResult::no_copy) << "the backup is incomplete";
        EXPECT_FALSE(log.aborted_transactions(Offset{0}, Offset{4}).has_value());
      });
    }
    disk_.put(file, lost_);
    peer_.clear();
    for (int start = 0; start < 2; ++start) with_table([&](Log& log) { repair_and_read(log); });
    EXPECT_TRUE(verify().empty());
  }
}

TEST_F(UnlistedSegmentLossTest, IsRepairedFromAPeerAfterAWrongFileWasRestored) {
  config_.cleanup_compact = false;
  for (const Offset base : {Offset{1}, Offset{3}}) {
    lose_segment(true, false);
    with_table([](Log&) {});
    disk_.put(path(segment_file_name(base, log_suffix)), {});
    with_table([&](Log& log) { repair_and_read(log); });
  }
}

TEST_F(UnlistedSegmentLossTest, ExposesNoAbortedRecordAfterAPowerCutInItsRepair) {
  config_.cleanup_compact = false;
  for (const bool is_adopted : {false, true}) {
    bool has_completed = false;
    for (std::uint64_t call = 1; !has_completed && !HasFailure(); ++call) {
      SCOPED_TRACE(testing::Message() << "adopted " << is_adopted << " call " << call);
      lose_segment(is_adopted, true);
      const auto work = [&](LogManager& manager) {
        const auto log = manager.find(orders);
        if (log == nullptr || !manager.create_log(orders, orders_id)) return;
        (void)repair_log(manager, *log, {.replicas = MemorySource{peer_}.alone(), .is_offline = true});
      };
      has_completed = boot(work, End::crash, call, [&](tests::DiskWorld& world) { world.cut_after = call; });
      Random random{call};
      disk_.cut_power(random);
      with_table([&](Log& log) { repair_and_read(log); });
    }
  }
}

TEST_F(TransactionIndexTest, IndexIsRebuiltIfAllIndexesOfAStoppedLogWereDeleted) {
  for (const bool is_closed : {true, false}) {
    is_closed_ = is_closed;
    create();
    erase_segment_files({index_suffix, time_index_suffix, transaction_index_suffix});
    with_table([](Log& log) { EXPECT_EQ(contents(log), "0:a=1"); });
    EXPECT_TRUE(verify().empty());
  }
}

TEST_F(TransactionIndexTest, MissingIndexesOfASegmentWithoutAbortedRecordsAreNoDamage) {
  for (const bool has_empty_abort : {false, true}) {
    disk_ = {};
    with_table([&](Log& log) {
      put(log, "a=1", by(7, 0));
      ASSERT_TRUE(append_marker(log, ProducerId{7}, true).has_value());
      if (has_empty_abort) {
        ASSERT_TRUE(append_marker(log, ProducerId{7}, false).has_value());
      }
      close_segment(log);
    });
    remove_manifests();
    disk_.erase(path(segment_file_name(Offset{0}, index_suffix)));
    with_table([&](Log& log) {
      EXPECT_EQ(contents(log), "0:a=1");
      EXPECT_EQ(log.swap_count(), has_empty_abort ? 1U : 0U) << "only an abort marker calls for a rebuild";
      EXPECT_EQ(world_->count(runtime::EventName::log_damaged), 0U);
    });
  }
}

TEST_F(TransactionIndexTest, VerifyReportsAWrongIndexAndItsRemedyWorks) {
  for_each_damage([&] {
    const std::vector<VerifyFinding> findings = verify();
    ASSERT_EQ(findings.size(), 1U);
    EXPECT_EQ(findings[0].problem, "bad-index");
    EXPECT_EQ(findings[0].path, index_path());
    tests::DiskWorld world{disk_};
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
  remove_manifests();
  const auto index = disk_.file(path(segment_file_name(Offset{0}, transaction_index_suffix)));
  const std::size_t last_stable_at = index->size() - 1;
  index->set(last_stable_at, 3);
  EXPECT_TRUE(verify().empty());
  index->set(last_stable_at, 4);
  EXPECT_EQ(verify().size(), 1U);
}

}  // namespace
}  // namespace squall::log
