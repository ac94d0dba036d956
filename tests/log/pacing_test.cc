// Long work leaves the logic thread, or runs in slices.
#include "core/log/producers/paced_producers.h"
#include "core/log/producers/producer_snapshot.h"
#include "tests/log/log_fixture.h"

namespace squall::log {
namespace {

class PacingTest : public LogFixture {
 protected:
  struct CountingWorld : tests::DiskWorld {
    using DiskWorld::DiskWorld;
    void yield() override {
      ++yields;
      if (on_yield) on_yield();
    }
    void run_job(runtime::Job& job, Duration estimate) override {
      ++jobs;
      DiskWorld::run_job(job, estimate);
    }
    int yields = 0;
    int jobs = 0;
    std::function<void()> on_yield;
  };
  static constexpr std::int64_t producer_count = 3 * runtime::items_per_slice;

  // Those with even ids were last seen at time 0, and the others at time 1.
  static ProducerStateManager many_producers() {
    ProducerStateManager producers;
    for (std::int64_t id = 0; id < producer_count; ++id)
      producers.update(ProducerBatch{.producer_id = ProducerId{id}, .first_offset = Offset{id}, .last_offset = Offset{id}},
                       id % 2);
    return producers;
  }
  void restart(const std::function<void(Log&)>& work) {
    EXPECT_TRUE(counting_.run([&] {
      LogManager manager{counting_, options()};
      ASSERT_TRUE(manager.open());
      work(*manager.find(orders));
      manager.shutdown(7);
    }));
  }

  CountingWorld counting_{disk_};
};

TEST_F(PacingTest, FirstReadChecksEachByteOnce) {
  with_log([](Log& log) {
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(append(log));
  });
  restart([&](Log& log) {
    for (int i = 0; i < 2; ++i) EXPECT_EQ(all_batches(log, Offset{0}).size(), 5U);
    EXPECT_EQ(counting_.charged(runtime::Cost::checksummed_byte), log.size_bytes());
  });
}

TEST_F(PacingTest, JobsLoadManyProducersAndARollStoresThemInSlices) {
  with_log([](Log& log) {
    for (std::int64_t id = 0; id < producer_count; ++id) ASSERT_TRUE(append(log, {.producer = ProducerId{id}, .sequence = 0}));
  });
  restart([&](Log& log) {
    EXPECT_EQ(std::ssize(log.producers().producers()), producer_count);
    EXPECT_EQ(counting_.jobs, 2);
    const std::uint64_t calls = counting_.disk_calls;  // which yield too
    int pauses = 0;
    counting_.on_yield = [&] { pauses += counting_.disk_calls == calls ? 1 : 0; };
    EXPECT_TRUE(log.roll());
    counting_.on_yield = {};
    EXPECT_EQ(pauses, 2);
  });
}

TEST_F(PacingTest, ProducersExpireInSlices) {
  ProducerStateManager producers = many_producers();
  runtime::Pacer pacer{counting_};
  EXPECT_TRUE(remove_expired_producers(pacer, producers, 10, 10));
  EXPECT_EQ(counting_.yields, 2);
  EXPECT_EQ(std::ssize(producers.producers()), producer_count / 2);
}

TEST_F(PacingTest, SnapshotHasEveryProducerThatDoesNotExpireMeanwhile) {
  ProducerStateManager producers = many_producers();
  counting_.on_yield = [&] { producers.remove_expired(10, 10); };
  const auto stored = decode_producer_snapshot(encode_producer_snapshot(counting_, producers), Offset{producer_count}).value();
  EXPECT_EQ(stored.size(), 2 * runtime::items_per_slice);
  EXPECT_EQ(std::ranges::count_if(stored, [](const auto& one) { return one.producer_id.value() % 2 == 1; }),
            producer_count / 2);
}

}  // namespace
}  // namespace squall::log
