// A start leaves logs unopened, and a log without records has no state.
#include "core/log/damage/damage.h"
#include "core/log/partition/log_state.h"
#include "tests/log/log_fixture.h"

namespace squall::log {
namespace {

class OnDemandTest : public LogFixture {
 protected:
  static TopicPartition name_of(int index) { return {"orders", PartitionIndex{index}}; }

  // orders-N gets N + 1 records.
  void SetUp() override {
    boot([](LogManager& manager) {
      for (int index = 0; index < 3; ++index) {
        const auto log = manager.create_log(name_of(index), orders_id).value();
        ASSERT_TRUE(append(*log, {.records = index + 1}));
        log->update_high_watermark(log->log_end_offset());
      }
    });
    start_logs_max_ = 1;
  }
  [[nodiscard]] std::string segment() const { return path(segment_file_name(Offset{0}, log_suffix)); }
  [[nodiscard]] bool has_marker() const { return disk_.exists("/d1/" + std::string{clean_shutdown_name}); }
};

TEST_F(OnDemandTest, AStartOpensOnlyTheBusiestLogs) {
  int calls = 0;
  boot(
      [&](LogManager& manager) {
        EXPECT_EQ(manager.unopened_logs(), (std::vector{name_of(1), name_of(0)}));
        EXPECT_NE(manager.find(name_of(2)), nullptr);
        EXPECT_TRUE(manager.was_clean_shutdown());
      },
      End::clean, 1,
      [&](tests::DiskWorld& world) {
        world.fault = [&](std::string_view, const std::string& file) {
          if (file.contains("orders-0")) ++calls;
          return std::optional<runtime::IoError>{};
        };
      });
  EXPECT_EQ(calls, 0);
  EXPECT_TRUE(has_marker());
  with_log([](Log& log) { EXPECT_EQ(log.high_watermark(), Offset{1}); });
}

TEST_F(OnDemandTest, ALossIsFoundAfterRunsThatDidNotOpenTheLog) {
  for (const auto& [name, file] : disk_.files("/d1/orders-0")) disk_.erase(path(name));
  boot([](LogManager& manager) { manager.checkpoint(); });
  boot([](LogManager& manager) { manager.checkpoint(); }, End::crash);
  with_log([this](Log& log) {
    EXPECT_EQ(damage_of(log).value_or(Damage{}).to, Offset{1});
    EXPECT_FALSE(booted_->was_clean_shutdown());
  });
  boot([](LogManager& manager) { EXPECT_EQ(manager.unopened_count(), 0U) << "known damage opens all logs"; });
}

TEST_F(OnDemandTest, AShutdownRecoversTheLogsOfACrashFirst) {
  const std::size_t size = disk_.file(segment())->size();
  boot([](LogManager&) {}, End::crash);
  disk_.file(segment())->resize(size + 7);
  boot([](LogManager& manager) { EXPECT_EQ(manager.unopened_count(), 2U); });
  EXPECT_TRUE(has_marker());
  EXPECT_EQ(disk_.file(segment())->size(), size);
}

TEST_F(OnDemandTest, RetentionCoversUnopenedLogs) {
  config_.retention_bytes = 0;
  boot([](LogManager& manager) {
    manager.run_retention();
    EXPECT_EQ(manager.find(orders)->log_start_offset(), Offset{1});
  });
}

TEST_F(OnDemandTest, UnopenedLogsKnowNoProducerIdAboveTheStoredBound) {
  boot([](LogManager& manager) {
    EXPECT_TRUE(manager.may_know_producer_ids_from(9000)) << "the first run has stored no bound";
    manager.open_logs(manager.unopened_logs());
    ASSERT_TRUE(append(*manager.find(orders), {.producer = ProducerId{42}, .sequence = 0}));
  });
  boot(
      [](LogManager& manager) {
        EXPECT_TRUE(manager.may_know_producer_ids_from(42));
        EXPECT_FALSE(manager.may_know_producer_ids_from(43));
        EXPECT_TRUE(manager.store_producer_id_bound(1999));
      },
      End::crash);
  boot([](LogManager& manager) {
    EXPECT_TRUE(manager.may_know_producer_ids_from(1999));
    EXPECT_FALSE(manager.may_know_producer_ids_from(2000));
  });
}

TEST_F(OnDemandTest, WithOtherBrokersOnlyAShutdownStoresTheBound) {
  const auto write_as = [this](std::int64_t producer) {
    return [this, producer](LogManager& manager) {
      manager.expect_foreign_producer_ids();
      world_->sleep_until(world_->now() + std::chrono::milliseconds{100});
      manager.open_logs(manager.unopened_logs());
      ASSERT_TRUE(append(*manager.find(orders), {.producer = ProducerId{producer}, .sequence = 0}));
    };
  };
  boot(write_as(42));
  boot([](LogManager& manager) {
    manager.expect_foreign_producer_ids();
    EXPECT_TRUE(manager.may_know_producer_ids_from(42));
    EXPECT_FALSE(manager.may_know_producer_ids_from(43));
  });
  boot(write_as(5000), End::crash);
  boot(
      [](LogManager& manager) { EXPECT_TRUE(manager.may_know_producer_ids_from(5000)) << "restored metadata has one broker"; });
}

TEST_F(OnDemandTest, WithOtherBrokersABoundDoesNotCountAfterACrash) {
  boot([](LogManager& manager) { manager.open_logs(manager.unopened_logs()); });
  boot([](LogManager& /*manager*/) {}, End::crash);
  boot([](LogManager& manager) {
    EXPECT_FALSE(manager.may_know_producer_ids_from(5000));
    manager.expect_foreign_producer_ids();
    EXPECT_TRUE(manager.may_know_producer_ids_from(5000));
  });
}

TEST_F(OnDemandTest, TheBoundCoversRunningProducersAndFallsOnlyWithANewBlock) {
  for (const std::int64_t end : {5000, 4000}) {
    boot(
        [end](LogManager& manager) {
          manager.open_logs(manager.unopened_logs());
          manager.expect_producer_ids_below(end);
          manager.checkpoint();
        },
        End::crash);
  }
  boot(
      [](LogManager& manager) {
        EXPECT_TRUE(manager.may_know_producer_ids_from(4999));
        manager.open_logs(manager.unopened_logs());
        EXPECT_TRUE(manager.store_producer_id_bound(999));
      },
      End::crash);
  boot([](LogManager& manager) { EXPECT_FALSE(manager.may_know_producer_ids_from(1000)); });
}

TEST_F(OnDemandTest, OnlyASingleBrokerNeedsADiskToGiveOutIds) {
  boot(
      [this](LogManager& manager) {
        manager.open_logs(manager.unopened_logs());
        world_->fault = [](std::string_view /*call*/, const std::string& file) {
          return file.contains(directory_manifest_name) ? std::optional{runtime::IoError::no_space} : std::nullopt;
        };
        EXPECT_FALSE(manager.store_producer_id_bound(999));
        manager.expect_foreign_producer_ids();
        EXPECT_TRUE(manager.store_producer_id_bound(1999));
      },
      End::crash);
}

TEST_F(OnDemandTest, AnUnopenedLogCanBeRemoved) {
  boot([](LogManager& manager) { EXPECT_TRUE(manager.remove_log(orders)); });
  EXPECT_FALSE(disk_.exists("/d1/orders-0"));
  boot([](LogManager& manager) { EXPECT_TRUE(manager.damaged_logs().empty()); });
}

TEST_F(OnDemandTest, AfterARunOfKafkaAllLogsAreOpened) {
  rewrite_checkpoints_as_kafka();
  boot([](LogManager& manager) { EXPECT_EQ(manager.unopened_count(), 0U); });
}

TEST_F(OnDemandTest, AnIdleLogAnswersAsItsStateDoes) {
  const auto describe_log = [](Log& log) {
    const auto read = log.read(Offset{0}, {.max_bytes = 1, .upper_bound = Offset{0}}).value();
    std::vector<std::int64_t> values{read.high_watermark.value(),      read.last_stable_offset.value(),
                                     read.log_start_offset.value(),    log.latest_epoch().value(),
                                     log.epoch_at(Offset{-1}).value(), log.epoch_at(Offset{0}).value(),
                                     std::ssize(log.leader_epochs()),  log.update_high_watermark(Offset{5}).value()};
    for (int epoch = -1; epoch < 5; ++epoch) {
      const EpochEnd end = log.end_offset_for_epoch(LeaderEpoch{epoch});
      values.insert(values.end(), {end.epoch.value(), end.end_offset.value()});
    }
    return values;
  };
  boot([&](LogManager& manager) {
    for (const int epochs : {0, 1, 4}) {
      const auto log =
          manager.create_log(name_of(10 + epochs), orders_id, PartitionAge::made_now, {}, LogFiles::with_first_record).value();
      for (int epoch = 0; epoch < epochs; ++epoch) ASSERT_TRUE(log->assign_epoch_start(LeaderEpoch{epoch}, Offset{0}));
      manager.run_retention();
      manager.checkpoint();
      manager.config_changed("orders");
      const auto idle = describe_log(*log);
      EXPECT_NE(log->idle(), nullptr);
      EXPECT_TRUE(log->state().lacks_files);
      EXPECT_EQ(describe_log(*log), idle);
    }
  });
}

}  // namespace
}  // namespace squall::log
