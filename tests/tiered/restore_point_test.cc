// The choice of a restore point above the leader's local log start offset.
#include <gtest/gtest.h>

#include "broker/tiered/read/remote_reader.h"
#include "broker/tiered/segment_layout.h"
#include "broker/tiered/store/directory_store.h"
#include "broker/tiered/store/store_settings.h"
#include "core/log/producers/producer_snapshot.h"
#include "tests/log/log_fixture.h"

namespace squall::broker {
namespace {

struct FixedRemoteMetadata final : RemoteMetadata {
  [[nodiscard]] const RemotePartition* find(const RemotePartitionId&) const override { return &copies; }
  [[nodiscard]] const RemotePartition* wait_until_loaded(const RemotePartitionId&, Instant) override { return &copies; }
  RemotePartition copies;
};

class RestorePointChoice : public log::LogFixture {
 protected:
  // Each remote segment has 100 offsets. The leader has its records locally from offset 100 on, and the follower would like to
  // continue at offset 400.
  Offset choose(const std::vector<std::int64_t>& segment_starts, bool is_fenced = true) {
    Offset chosen = no_offset;
    disk_ = {};
    with_log([&](log::Log& log) {
      const std::string cluster = "cluster";
      DirectoryStore store{*world_, {.root = "/store"}};
      FixedRemoteMetadata metadata;
      for (const std::int64_t start : segment_starts) {
        const RemoteSegment segment{.id = Uuid{1, static_cast<std::uint64_t>(start)},
                                    .start_offset = Offset{start},
                                    .end_offset = Offset{start + 100},
                                    .epochs = {{.epoch = LeaderEpoch{1}, .start = Offset{start}}},
                                    .leader_epoch = LeaderEpoch{1}};
        const SegmentEndState state{.epochs = {{.epoch = LeaderEpoch{1}, .start = Offset{0}}},
                                    .producer_snapshot = log::encode_producer_snapshot({})};
        ASSERT_TRUE(store.put(object_key(cluster, remote_id_of(log), segment, SegmentObject::state),
                              encode_segment_end_state(segment.id, state)));
        metadata.copies.add(segment);
        metadata.copies.update(segment.id, RemoteSegmentState::copy_finished);
      }
      const TieredSettings settings{.copy_quota = {}, .fetch_quota = {.window = std::chrono::seconds{11}}};
      RemoteReader reader{*world_, store, metadata, cluster, settings, [&](const PartitionRef&) { return is_fenced; }};
      const auto partition =
          std::make_shared<Partition>(*world_, log::orders, log::orders_id, log.shared_from_this(), PartitionSetup{});
      const auto point = reader.find_restore_point(partition, {.own_end = Offset{0},
                                                               .leader_local_start = Offset{100},
                                                               .leader_start = Offset{400},
                                                               .leader_has = [](LeaderEpoch, Offset) { return true; }});
      if (point) chosen = point->offset;
    });
    return chosen;
  }
};

TEST_F(RestorePointChoice, SkipsLocalRecordsThatHaveCopies) { EXPECT_EQ(choose({0, 100, 200, 300}), Offset{400}); }

TEST_F(RestorePointChoice, StopsAtAGapBetweenTheCopies) {
  EXPECT_EQ(choose({0, 100, 300}), Offset{200});
  EXPECT_EQ(choose({0, 200, 300}), Offset{100});
  EXPECT_EQ(choose({200, 300}), no_offset);
}

TEST_F(RestorePointChoice, SkipsNoLocalRecordWithoutAFence) { EXPECT_EQ(choose({0, 100, 200, 300}, false), Offset{100}); }

}  // namespace
}  // namespace squall::broker
