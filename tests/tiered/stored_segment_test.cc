// Rebuilding a segment's metadata from its objects when downloads are corrupt.
#include "broker/tiered/upload/stored_segment.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <utility>

#include "core/base/crc32c.h"
#include "core/log/producers/producer_snapshot.h"
#include "tests/log/log_fixture.h"

namespace squall::broker {
namespace {

// A read-only store that flips a bit in the next downloads of an object.
class FlippingStore final : public ObjectStore {
 public:
  std::map<std::string, ByteBuffer> objects;
  std::map<std::string, int> bad_downloads;

  StoreResult<ByteBuffer> get(const std::string& key, std::size_t) override {
    ByteBuffer bytes = objects.at(key);
    if (bad_downloads[key]-- > 0) bytes.back() ^= 1U;
    return bytes;
  }
  StoreResult<void> read(const std::string& key, std::uint64_t at, MutableBytes into) override {
    const ByteBuffer bytes = get(key, 0).value();
    std::ranges::copy(ByteView{bytes}.subspan(at, into.size()), into.begin());
    return {};
  }
  StoreResult<void> upload(const std::string&, std::uint64_t, const ObjectSource&) override { return denied(); }
  StoreResult<void> remove(const std::string&) override { return denied(); }
  StoreResult<ObjectPage> list(const std::string&, const std::string&) override { return denied(); }
  StoreResult<std::size_t> abort_uploads(const std::string&, WallTime) override { return denied(); }
  [[nodiscard]] std::string location() const override { return "memory"; }

 private:
  static std::unexpected<StoreError> denied() { return std::unexpected(StoreError{.kind = StoreErrorKind::denied}); }
};

StoreResult<RemoteSegment> read_after_bad_downloads(SegmentObject object, int count) {
  const RemotePartitionId partition{.topic_id = {.most_significant = 1}, .partition = 0, .topic = "orders"};
  const RemoteSegment segment{.id = {.most_significant = 2}, .start_offset = Offset{100}, .leader_epoch = LeaderEpoch{1}};
  const auto key = [&](SegmentObject kind) { return object_key("cluster", partition, segment, kind); };
  const ByteBuffer data = log::make_batch({.records = 2, .base_offset = Offset{100}, .leader_epoch = LeaderEpoch{1}});
  const SegmentBlock block{.base_offset = Offset{100}, .bytes = static_cast<std::uint32_t>(data.size()), .crc = crc32c(data)};
  FlippingStore store;
  store.objects[key(SegmentObject::data)] = data;
  store.objects[key(SegmentObject::index)] =
      encode_segment_index(segment.id, {.blocks = {block}, .aborted = {}, .first_open_offset = Offset{102}});
  store.objects[key(SegmentObject::state)] = encode_segment_end_state(
      segment.id,
      {.epochs = {{.epoch = LeaderEpoch{1}, .start = Offset{0}}}, .producer_snapshot = log::encode_producer_snapshot({})});
  store.bad_downloads[key(object)] = count;
  return StoredPartition{.store = store, .cluster_id = "cluster", .id = partition}.describe(
      {.name = {.start_offset = segment.start_offset, .leader_epoch = segment.leader_epoch, .segment = segment.id},
       .info = {.key = key(SegmentObject::data), .size = data.size()}});
}

TEST(StoredSegment, IsCorruptOnlyAfterThreeBadDownloads) {
  for (const SegmentObject object : segment_objects) {
    SCOPED_TRACE(std::to_underlying(object));
    const auto recovered = read_after_bad_downloads(object, 2);
    ASSERT_TRUE(recovered) << recovered.error().message;
    EXPECT_EQ(recovered->end_offset, Offset{102});
    const auto failed = read_after_bad_downloads(object, 3);
    ASSERT_FALSE(failed);
    EXPECT_EQ(failed.error().kind, StoreErrorKind::corrupt);
  }
}

}  // namespace
}  // namespace squall::broker
