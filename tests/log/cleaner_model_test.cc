// Compares a compacted log with a model of everything that was appended, across cleaning, concurrent reads and power cuts.
#include <gtest/gtest.h>

#include "core/log/damage/scrub.h"
#include "core/log/verify/verify.h"
#include "core/runtime/events.h"
#include "tests/log/cleaner_fixture.h"

namespace squall::log {
namespace {

struct ModelBatch {
  KeyedRecords records;
  ProducerId producer = no_producer;
  std::int32_t next_sequence = 0;
  std::optional<bool> commits;  // set for a marker
};

using KeyedTable = std::map<std::string, std::string>;

KeyedTable table_of(const KeyedRecords& records) {
  KeyedTable table;
  for (const auto& [offset, record] : records) {
    table.erase(record.key);
    if (record.value) table.emplace(record.key, *record.value);
  }
  return table;
}

// Every producer is transactional.
struct LogModel {
  std::map<Offset, ModelBatch> batches;

  void truncate(Offset end) { batches.erase(batches.lower_bound(end), batches.end()); }
  [[nodiscard]] std::int32_t next_sequence(ProducerId producer) const {
    std::int32_t next = 0;
    for (const auto& [offset, batch] : batches) {
      if (batch.producer == producer && !batch.commits) next = batch.next_sequence;
    }
    return next;
  }
  // The committed records, and the first offset of the oldest open transaction.
  [[nodiscard]] std::pair<KeyedRecords, Offset> committed(Offset end) const {
    KeyedRecords records;
    std::map<ProducerId, KeyedRecords> open;
    for (const auto& [offset, batch] : batches) {
      KeyedRecords& into = batch.producer == no_producer ? records : open[batch.producer];
      into.insert(batch.records.begin(), batch.records.end());
      if (batch.commits == true) records.merge(into);
      if (batch.commits) open.erase(batch.producer);
    }
    for (const auto& [producer, pending] : open) end = std::min(end, pending.begin()->first);
    records.erase(records.lower_bound(end), records.end());
    return {records, end};
  }
};

class CleanerModelTest : public CleanerFixture {
 protected:
  CleanerModelTest() {
    config_.segment_bytes = 500;
    config_.index_interval_bytes = 100;
    config_.delete_retention_ms = 20;
  }

  static std::uint64_t first_seed() {
    const char* const text = std::getenv("SQUALL_TEST_SEED");  // NOLINT(concurrency-mt-unsafe)
    return text == nullptr ? 1 : std::strtoull(text, nullptr, 10);
  }

  // The model learns of a batch first, because the power may fail during the append.
  void append_random(Log& log, Random& random) {
    const Offset base = log.log_end_offset();
    ModelBatch& batch = model_.batches[base];
    if (random.chance(1, 2)) batch.producer = ProducerId{1 + static_cast<std::int64_t>(random.below(2))};
    if (random.chance(1, 12)) epoch_ = LeaderEpoch{epoch_.value() + 1};
    if (batch.producer != no_producer && random.chance(1, 2)) {
      batch.commits = random.chance(1, 2);
      ByteBuffer marker = make_marker(batch.producer, 0, *batch.commits);
      ASSERT_TRUE(succeeded(log, log.append(marker, epoch_, AppendOrigin::coordinator)));
      return;
    }
    protocol::BatchOptions options{.codec = random.chance(1, 4) ? protocol::Codec::snappy : protocol::Codec::none};
    std::vector<KeyedRecord> records(1 + random.below(3));
    for (std::size_t i = 0; i < records.size(); ++i) {
      const Offset offset = base + static_cast<std::int64_t>(i);
      records[i].key = fmt::format("k{}", random.below(8));
      if (random.chance(3, 4)) records[i].value = fmt::format("v{}", offset);
      records[i].timestamp_ms += static_cast<std::int64_t>(random.below(1'000));
      batch.records[offset] = records[i];
    }
    if (batch.producer != no_producer) {
      const ProducerId producer = std::exchange(batch.producer, no_producer);
      options.base_sequence = model_.next_sequence(producer);
      options.producer_id = batch.producer = producer;
      options.producer_epoch = ProducerEpoch{0};
      options.transactional = true;
      batch.next_sequence = options.base_sequence + static_cast<std::int32_t>(records.size());
    }
    ByteBuffer bytes = make_keyed_batch(records, options);
    const auto appended = log.append(bytes, epoch_, AppendOrigin::client);
    ASSERT_TRUE(succeeded(log, appended) && !appended->duplicate);
  }

  void expect_subset(const KeyedRecords& read, const KeyedRecords& committed) {
    for (const auto& [offset, record] : read) {
      ASSERT_TRUE(committed.contains(offset)) << "offset " << offset.value() << " is not committed";
      EXPECT_EQ(record, committed.at(offset));
    }
  }

  void expect_as_model(Log& log) {
    log.update_high_watermark(log.log_end_offset());
    const auto [committed, stable_end] = model_.committed(log.log_end_offset());
    ASSERT_EQ(log.last_stable_offset(), stable_end);
    const KeyedRecords read = read_committed(log, 200);
    expect_subset(read, committed);
    EXPECT_EQ(table_of(read), table_of(committed));
    for (const ProducerId producer : {ProducerId{1}, ProducerId{2}}) {
      const ProducerEntry* const entry = log.producers().find(producer);
      EXPECT_EQ(entry == nullptr ? 0 : entry->last_sequence() + 1, model_.next_sequence(producer));
    }
  }

  // After a crash, the log is a prefix of the model that has everything flushed.
  void recover(Log& log) {
    ASSERT_FALSE(log.is_offline() || damage_of(log).has_value());
    ASSERT_GE(log.log_end_offset(), flushed_);
    model_.truncate(log.log_end_offset());
    expect_as_model(log);
  }

  void write_and_read(Log& log, Random& random, int steps) {
    for (int step = 0; step < steps && !HasFailure(); ++step) {
      append_random(log, random);
      if (random.chance(1, 3)) log.update_high_watermark(log.log_end_offset());
      if (random.chance(1, 5)) wait_ms(10);
      if (random.chance(1, 8)) expect_subset(read_committed(log, 200), model_.committed(log.log_end_offset()).first);
      if (random.chance(1, 20)) {
        flushed_ = std::min(flushed_, log.high_watermark());
        ASSERT_TRUE(succeeded(log, log.truncate_to(log.high_watermark())));
        model_.truncate(log.log_end_offset());
      }
      if (random.chance(1, 10)) (void)log.delete_old_segments();
      flushed_ = log.recovery_point();
    }
  }

  void expect_intact_files() {
    EXPECT_TRUE(with_table([&](Log& log) {
      recover(log);
      scrub_log(log, {.on_read = [](std::uint64_t) {}, .on_finding = [](const ScrubFinding&) { ADD_FAILURE() << "scrub"; }});
    }));
    tests::MemoryWorld world{disk_};
    world.run([&] {
      VerifyReport report;
      verify_log_dirs(world, dirs_, report);
      for (const VerifyFinding& finding : report.findings) {
        EXPECT_EQ(finding.severity, VerifyFinding::Severity::note) << finding.problem << " " << finding.path;
      }
    });
  }

  LogModel model_;
  LeaderEpoch epoch_{0};
  Offset flushed_{0};
};

TEST_F(CleanerModelTest, RandomHistoriesWithCrashesKeepTheTable) {
  std::uint64_t passes = 0;
  for (std::uint64_t seed = first_seed(); seed < first_seed() + 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    Random random{seed};
    disk_ = {};
    model_ = {};
    flushed_ = Offset{0};
    for (std::uint64_t boot = 0; boot < 8 && !HasFailure(); ++boot) {
      settings_ = {.workers = 0, .backoff_ms = 10, .dedupe_buffer_bytes = random.chance(1, 3) ? 200 : 100'000};
      const auto work = [&](Log& log) {
        recover(log);
        settings_.workers = 2;
        manager_->configure_cleaner(settings_);
        world_->cut_after = world_->disk_calls + random.below(900);
        write_and_read(log, random, 40);
      };
      wall_ms_ += 10'000;
      (void)with_table(work, End::clean, (seed * 100) + boot);
      passes += world_->count(runtime::EventName::log_cleaned);
      if (random.chance(2, 3)) disk_.cut_power(random);
    }
    settings_.workers = 0;
    expect_intact_files();
    with_table([&](Log& log) {
      const auto follower = *manager_->create_log({"copy", PartitionIndex{0}}, Uuid{1, 1});
      replicate_log(log, *follower);
      expect_as_model(*follower);
    });
  }
  EXPECT_GT(passes, 50U);
}

TEST_F(CleanerModelTest, PowerCutAtEveryDiskCallOfAPassAndOfItsRecovery) {
  const std::uint64_t seed = first_seed();
  bool has_finished = false;
  for (std::uint64_t cut = 0; !has_finished && !HasFailure(); ++cut) {
    SCOPED_TRACE(fmt::format("seed {}, cut {}", seed, cut));
    Random random{seed};
    disk_ = {};
    model_ = {};
    (void)with_table([&](Log& log) {
      for (int step = 0; step < 14; ++step) append_random(log, random);
      for (const ProducerId producer : {ProducerId{1}, ProducerId{2}}) {
        model_.batches[log.log_end_offset()] = {.records = {}, .producer = producer, .commits = false};
        ByteBuffer marker = make_marker(producer, 0, false);
        ASSERT_TRUE(log.append(marker, epoch_, AppendOrigin::coordinator).has_value());
      }
      ASSERT_TRUE(log.roll() && log.flush());
      flushed_ = log.update_high_watermark(log.log_end_offset());
      wait_ms(1);
      world_->cut_after = world_->disk_calls + cut;
      has_finished = clean();
    });
    Random fate{(seed * 1'000) + cut};
    if (fate.chance(3, 4)) disk_.cut_power(fate);
    const std::uint64_t second_cut = 10 + fate.below(25);
    (void)boot([](LogManager&) {}, End::crash, cut, [&](tests::MemoryWorld& world) { world.cut_after = second_cut; });
    disk_.cut_power(fate);
    expect_intact_files();
  }
}

}  // namespace
}  // namespace squall::log
