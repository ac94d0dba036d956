// The pure parts of the write side: segment metadata, its records, the objects' formats, the scanner, policies and settings.
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "broker/config/tiered_settings.h"
#include "broker/tiered/metadata/metadata_records.h"
#include "broker/tiered/upload/remote_policy.h"
#include "broker/tiered/upload/segment_scanner.h"
#include "core/base/crc32c.h"
#include "core/log/producers/producer_snapshot.h"
#include "tests/log/log_fixture.h"

namespace squall::broker {
namespace {

using enum RemoteSegmentState;

log::EpochStart epoch_from(std::int32_t epoch, std::int64_t start) {
  return {.epoch = LeaderEpoch{epoch}, .start = Offset{start}};
}
Uuid numbered(std::uint64_t number) { return {.most_significant = 7, .least_significant = number}; }
RemotePartitionId orders_partition() { return {.topic_id = numbered(99), .partition = 3, .topic = ".orders"}; }

RemoteSegment segment_of(std::uint64_t id, std::int64_t start, std::int64_t end, std::vector<log::EpochStart> epochs) {
  return {.id = numbered(id),
          .start_offset = Offset{start},
          .end_offset = Offset{end},
          .max_timestamp_ms = end,
          .size_bytes = static_cast<std::uint64_t>(end - start) * 10,
          .epochs = std::move(epochs),
          .leader_epoch = LeaderEpoch{1}};
}

void add_copy(RemotePartition& partition, const RemoteSegment& segment) {
  partition.add(segment);
  partition.update(segment.id, copy_finished);
}

Lineage one_epoch() { return {.epochs = {epoch_from(1, 0)}, .end = Offset{1000}}; }

TEST(RemotePartition, OnlyFinishedCopiesCount) {
  RemotePartition partition;
  partition.add(segment_of(1, 0, 100, {epoch_from(1, 0)}));
  EXPECT_FALSE(partition.find(Offset{5}, one_epoch()));
  EXPECT_EQ(partition.copied_end(Offset{0}, one_epoch()), Offset{0});
  partition.update(numbered(1), copy_finished);
  EXPECT_EQ(partition.copied_end(Offset{0}, one_epoch()), Offset{100});
  partition.update(numbered(1), delete_started);
  EXPECT_FALSE(partition.find(Offset{5}, one_epoch()));
}

TEST(RemotePartition, FirstOfAbortAndFinishWins) {
  RemotePartition partition;
  add_copy(partition, segment_of(1, 0, 100, {epoch_from(1, 0)}));
  partition.abort(numbered(1));
  EXPECT_EQ(partition.segment(numbered(1))->state, copy_finished);
  partition.add(segment_of(2, 100, 200, {epoch_from(1, 100)}));
  partition.abort(numbered(2));
  partition.update(numbered(2), copy_finished);
  EXPECT_EQ(partition.segment(numbered(2))->state, delete_started);
  EXPECT_EQ(partition.deleted_end(no_epoch), Offset{0});
}

TEST(RemotePartition, DeletedTopicAcceptsNoCopy) {
  RemotePartition partition;
  partition.add(segment_of(1, 0, 100, {epoch_from(1, 0)}));
  partition.start_deletion();
  partition.update(numbered(1), copy_finished);
  partition.add(segment_of(2, 100, 200, {epoch_from(1, 100)}));
  EXPECT_EQ(partition.segment(numbered(1))->state, copy_started);
  EXPECT_EQ(partition.segment(numbered(2)), nullptr);
}

TEST(RemotePartition, OverlapsAreJoinedAndGapsEndTheChain) {
  RemotePartition partition;
  add_copy(partition, segment_of(1, 0, 100, {epoch_from(1, 0)}));
  add_copy(partition, segment_of(2, 80, 180, {epoch_from(1, 80)}));
  add_copy(partition, segment_of(3, 500, 600, {epoch_from(1, 500)}));
  EXPECT_EQ(partition.copied_end(Offset{10}, one_epoch()), Offset{180});
  const auto spans = partition.spans(Offset{10}, Offset{900}, one_epoch());
  ASSERT_EQ(spans.size(), 3U);
  EXPECT_EQ(spans[1].from, Offset{100});
  EXPECT_EQ(first_gap(spans, Offset{10}, Offset{900}), (OffsetGap{.from = Offset{180}, .to = Offset{500}}));
  EXPECT_EQ(first_gap(spans, Offset{10}, Offset{150}), std::nullopt);
}

TEST(RemotePartition, DivergedSegmentIsReadUpToTheDivergenceAndFreesNoLocalData) {
  RemotePartition partition;
  const RemoteSegment old = segment_of(1, 100, 200, {epoch_from(1, 100), epoch_from(2, 170)});
  add_copy(partition, old);
  const Lineage unclean{.epochs = {epoch_from(1, 0), epoch_from(3, 150)}, .end = Offset{400}};
  EXPECT_EQ(partition.find(Offset{120}, unclean).value_or(RemoteSpan{}).to, Offset{150});
  EXPECT_FALSE(partition.find(Offset{150}, unclean));
  EXPECT_EQ(partition.copied_end(Offset{100}, unclean), Offset{100});
  const Lineage lagging{.epochs = {epoch_from(1, 0), epoch_from(2, 170)}, .end = Offset{199}};
  EXPECT_EQ(partition.copied_end(Offset{100}, lagging), Offset{100});
}

TEST(RemoteRecords, RoundTripAndEveryTruncationIsRejected) {
  RemoteSegment segment = segment_of(1, 100, 200, {epoch_from(1, 100), epoch_from(2, 170)});
  segment.broker = NodeId{2};
  segment.created_ms = 5;
  segment.metadata_offset = Offset{77};
  for (const auto& change : std::vector<decltype(RemoteMetadataRecord::change)>{
           segment, RemoteSegmentUpdate{.segment = segment.id},
           RemoteSegmentUpdate{.segment = segment.id, .state = delete_started, .is_abort = true},
           RemoteSegmentUpdate{.segment = {}, .state = delete_started, .is_abort = true, .metadata_offset = Offset{78}},
           RemoteSegmentUpdate{.segment = segment.id, .state = delete_started, .metadata_offset = Offset{79}},
           RemoteLogStart{.deletion = {.end = Offset{9}, .epoch = LeaderEpoch{2}, .cause = DeletionCause::delete_records},
                          .metadata_offset = Offset{80}},
           RemoteCopyHealth{.segment = segment.id, .is_damaged = true}, RemotePartitionDeletion::finished}) {
    const RemoteMetadataRecord record{.partition = orders_partition(), .broker = NodeId{2}, .time_ms = 5, .change = change};
    const ByteBuffer bytes = encode_remote_record(record);
    EXPECT_TRUE(decode_remote_record(bytes) == record);
    for (std::size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_remote_record(ByteView{bytes}.first(size)));
  }
}

TEST(RemoteRecords, DeletionForADisablingIsIgnoredBelowTheFence) {
  RemotePartition partition;
  const auto replay = [&](const RemoteSegmentUpdate& update) {
    replay_remote_record({.partition = orders_partition(), .change = update}, partition);
  };
  const auto state_after_deletion = [&](std::uint64_t id, Offset disabled_at) {
    replay({.segment = numbered(id), .state = delete_started, .metadata_offset = disabled_at});
    return partition.segment(numbered(id))->state;
  };
  add_copy(partition, segment_of(1, 0, 100, {epoch_from(1, 0)}));
  replay({.segment = {}, .state = delete_started, .is_abort = true, .metadata_offset = Offset{20}});
  EXPECT_EQ(state_after_deletion(1, Offset{19}), copy_finished);
  RemoteSegment later = segment_of(2, 100, 200, {epoch_from(1, 100)});
  later.metadata_offset = Offset{30};
  add_copy(partition, later);
  EXPECT_EQ(state_after_deletion(1, Offset{29}), copy_finished);
  EXPECT_EQ(state_after_deletion(1, no_offset), delete_started);  // by retention
  EXPECT_EQ(state_after_deletion(2, Offset{31}), delete_started);
}

// The expected values come from Apache Kafka 4.4's RemoteLogMetadataSerde and RemoteLogMetadataTopicPartitioner.
TEST(RemoteRecords, BytesAndPartitionsAreKafkas) {
  const auto hex = [](const decltype(RemoteMetadataRecord::change)& change) {
    return fmt::format(
        "{:02x}",
        fmt::join(encode_remote_record({.partition = orders_partition(), .broker = NodeId{2}, .time_ms = 5, .change = change}),
                  ""));
  };
  const std::string partition = "082e6f7264657273000000000000000700000000000000630000000300";
  const std::string id = "0000000000000007000000000000000100";
  RemoteSegment segment = segment_of(1, 100, 200, {epoch_from(1, 100), epoch_from(2, 170)});
  segment.metadata_offset = Offset{77};
  EXPECT_EQ(hex(segment),
            "010000" + partition + id +
                "000000000000006400000000000000c70000000200000000000000c80000000000000005030000000100000000000000640000000002"
                "00000000000000aa00000003e81153514c3100000001000000000000004d0001000101");
  EXPECT_EQ(hex(RemoteSegmentUpdate{.segment = segment.id}), "010100" + partition + id + "000000020000000000000005000100");
  EXPECT_EQ(hex(RemotePartitionDeletion::finished), "010200" + partition + "0000000200000000000000050200");
  EXPECT_EQ(metadata_partition_of(orders_partition(), 1000), 790);
  const Uuid negative{.most_significant = UINT64_MAX - 4, .least_significant = (std::uint64_t{1} << 63U) + 12'345'678'901};
  EXPECT_EQ(metadata_partition_of({.topic_id = negative, .partition = 0, .topic = "x"}, 1000), 532);
}

TEST(SegmentLayout, KeysNameTheirSegment) {
  const RemoteSegment segment = segment_of(1, 100, 200, {epoch_from(1, 100)});
  const std::string prefix = partition_prefix("a/.b", orders_partition());
  EXPECT_EQ(prefix, "a=2f=2eb/topic=.orders/" + numbered(99).to_string() + "-3/");
  for (const SegmentObject object : segment_objects) {
    const std::string name = object_key("a/.b", orders_partition(), segment, object).substr(prefix.size());
    EXPECT_EQ(parse_object_name(name).value_or(ObjectName{}).segment, segment.id);
    EXPECT_FALSE(parse_object_name(name + ".bak"));
  }
  EXPECT_FALSE(parse_object_name("notes.log"));
}

// Ten batches of two records from offset 100 on.
ByteBuffer segment_bytes() {
  ByteBuffer bytes;
  for (std::int64_t i = 0; i < 10; ++i) {
    const ByteBuffer batch = log::make_batch(
        {.records = 2, .timestamp_ms = 50 - i, .base_offset = Offset{100 + (2 * i)}, .leader_epoch = LeaderEpoch{1}});
    bytes.insert(bytes.end(), batch.begin(), batch.end());
  }
  return bytes;
}

RemoteSegment described(const ByteBuffer& bytes) {
  RemoteSegment segment = segment_of(1, 100, 120, {epoch_from(1, 100)});
  segment.size_bytes = bytes.size();
  return segment;
}

std::expected<std::vector<SegmentBlock>, std::string> scan(const ByteBuffer& bytes, std::size_t step) {
  SegmentScanner scanner{described(bytes), 250, false};
  for (std::size_t at = 0; at < bytes.size(); at += step) {
    const auto added = scanner.add(ByteView{bytes}.subspan(at, std::min(step, bytes.size() - at)));
    if (!added) return std::unexpected(added.error());
  }
  return scanner.finish({});
}

TEST(SegmentScanner, BlocksDoNotDependOnTheSteps) {
  const ByteBuffer bytes = segment_bytes();
  const auto blocks = scan(bytes, bytes.size());
  ASSERT_TRUE(blocks) << blocks.error();
  ASSERT_EQ(blocks->size(), 4U);
  EXPECT_EQ((*blocks)[1].base_offset, Offset{106});
  EXPECT_EQ((*blocks)[1].max_timestamp_ms, 47);
  for (const SegmentBlock& block : *blocks) EXPECT_EQ(block.crc, crc32c(ByteView{bytes}.subspan(block.position, block.bytes)));
  for (const std::size_t step : {1U, 60U, 61U, 100U}) EXPECT_TRUE(scan(bytes, step) == *blocks) << step;
}

TEST(SegmentScanner, FindsEveryFlippedByteAndALostEnd) {
  const ByteBuffer intact = segment_bytes();
  for (std::size_t at = 0; at < intact.size(); ++at) {
    ByteBuffer bytes = intact;
    bytes[at] ^= 1U;
    EXPECT_FALSE(scan(bytes, 300)) << at;
  }
  ByteBuffer shorter = intact;
  shorter.resize(intact.size() / 10 * 9);
  EXPECT_FALSE(scan(shorter, 300));
}

TEST(SegmentLayout, SmallObjectsRoundTripAndDetectCorruption) {
  const ByteBuffer data = segment_bytes();
  const RemoteSegment segment = described(data);
  const SegmentIndex index{.blocks = scan(data, 300).value(),
                           .aborted = {{.producer_id = ProducerId{4},
                                        .first_offset = Offset{90},
                                        .last_offset = Offset{110},
                                        .last_stable_offset = Offset{111}}},
                           .first_open_offset = Offset{118}};
  ByteBuffer bytes = encode_segment_index(segment.id, index);
  EXPECT_TRUE(decode_segment_index(bytes, segment) == index);
  EXPECT_FALSE(decode_segment_index(encode_segment_index(numbered(2), index), segment));
  bytes[30] ^= 1U;
  EXPECT_FALSE(decode_segment_index(bytes, segment));
  const SegmentEndState state{.epochs = {epoch_from(0, 0), epoch_from(1, 90)},
                              .producer_snapshot = log::encode_producer_snapshot({})};
  EXPECT_TRUE(decode_segment_end_state(encode_segment_end_state(segment.id, state), segment) == state);
  EXPECT_FALSE(decode_segment_index(encode_segment_end_state(segment.id, state), segment));
}

TEST(RemotePolicy, RetentionCountsBothTiersAndOverlapsOnce) {
  RemotePartition partition;
  add_copy(partition, segment_of(1, 0, 100, {epoch_from(1, 0)}));
  add_copy(partition, segment_of(2, 50, 200, {epoch_from(1, 50)}));
  const auto spans = partition.spans(Offset{0}, Offset{200}, one_epoch());
  const auto start = [&](std::int64_t bytes, std::int64_t ms, bool deletes = true) {
    return retained_start(spans, 500, {.cleanup_delete = deletes, .retention_ms = ms, .retention_bytes = bytes}, 1000);
  };
  EXPECT_EQ(start(-1, -1), std::nullopt);
  EXPECT_EQ(start(1501, -1), std::nullopt);
  EXPECT_EQ(start(1500, -1), Offset{100});
  EXPECT_EQ(start(-1, 900), std::nullopt);
  EXPECT_EQ(start(-1, 899), Offset{100});
  EXPECT_EQ(start(-1, 0), Offset{200});
  EXPECT_EQ(start(0, 0, false), std::nullopt);
}

TEST(RemotePolicy, DivergedSegmentStaysUntilARecordedStartOrRetentionPassesIt) {
  RemotePartition partition;
  const RemoteSegment old = segment_of(1, 100, 200, {epoch_from(1, 100)});
  const auto obsolete = [&](std::int64_t log_start, log::EpochStart first, std::int64_t retention_ms) {
    return is_obsolete(old, partition, Offset{log_start}, {.epochs = {first}, .end = Offset{400}},
                       {.retention_ms = retention_ms}, 1000);
  };
  EXPECT_FALSE(obsolete(0, epoch_from(3, 0), -1)) << "an empty replica was elected";
  EXPECT_FALSE(obsolete(0, epoch_from(3, 0), 800));
  EXPECT_TRUE(obsolete(0, epoch_from(3, 0), 799));
  EXPECT_FALSE(obsolete(200, epoch_from(3, 200), -1)) << "a log start offset is no cause";
  partition.delete_records(Offset{200}, LeaderEpoch{3});
  EXPECT_TRUE(obsolete(200, epoch_from(3, 200), -1));
  EXPECT_FALSE(obsolete(0, epoch_from(1, 0), 0)) << "the log start must move first";
  EXPECT_FALSE(obsolete(100, epoch_from(3, 300), 0)) << "epochs were lost";
}

TEST(RemotePolicy, CopiesBelowTheLogStartNeedARecordedCause) {
  RemotePartition partition;
  add_copy(partition, segment_of(1, 0, 100, {epoch_from(1, 0)}));
  add_copy(partition, segment_of(2, 100, 200, {epoch_from(1, 100)}));
  EXPECT_EQ(copies_without_cause(partition, Offset{200}).size(), 2U);
  partition.delete_records(Offset{199}, LeaderEpoch{1});
  const auto left = copies_without_cause(partition, Offset{200});
  ASSERT_EQ(left.size(), 1U);
  EXPECT_EQ(left[0].from, Offset{100});
  EXPECT_FALSE(is_obsolete(*left[0].segment, partition, Offset{200}, one_epoch(), {.retention_ms = -1}, 0));
}

TEST(RemotePartition, RecordedDeletionSparesOffsetsThatALaterLeaderReuses) {
  RemotePartition partition;
  partition.delete_records(Offset{200}, LeaderEpoch{1});
  const Lineage unclean{.epochs = {epoch_from(1, 0), epoch_from(2, 50)}, .end = Offset{400}};
  EXPECT_EQ(partition.recorded_start(one_epoch()), Offset{200});
  EXPECT_EQ(partition.recorded_start(unclean), Offset{50});
  EXPECT_FALSE(partition.has_deletion_of(segment_of(1, 50, 100, {epoch_from(2, 50)})));
  partition.delete_records(Offset{100}, LeaderEpoch{2});
  EXPECT_EQ(partition.recorded_start(unclean), Offset{100});
  EXPECT_EQ(partition.deleted_end(LeaderEpoch{1}), Offset{200});
}

TEST(RemoteRecords, DeletionOfACopyForADisablingDoesNotMoveTheLogStart) {
  RemotePartition partition;
  const auto start_after_deletion = [&](std::uint64_t id, Offset disabled_at) {
    add_copy(partition, segment_of(id, 100, 200, {epoch_from(1, 100)}));
    const RemoteSegmentUpdate update{.segment = numbered(id), .state = delete_started, .metadata_offset = disabled_at};
    replay_remote_record({.partition = orders_partition(), .change = update}, partition);
    return partition.recorded_start(one_epoch());
  };
  EXPECT_EQ(start_after_deletion(1, Offset{5}), Offset{0});
  EXPECT_EQ(start_after_deletion(2, no_offset), Offset{200}) << "the retention of an earlier release";
}

TEST(RemoteRecords, ReleaseLastsUntilTheFencePassesIt) {
  RemotePartition partition;
  const auto release = [&](std::int64_t end) {
    const RemoteLogStart start{
        .deletion = {.end = Offset{end}, .epoch = LeaderEpoch{1}, .cause = DeletionCause::tiering_disabled},
        .metadata_offset = Offset{10}};
    replay_remote_record({.partition = orders_partition(), .broker = NodeId{2}, .change = start}, partition);
  };
  release(100);
  EXPECT_TRUE(partition.is_released_by(NodeId{2}));
  EXPECT_FALSE(partition.is_released_by(NodeId{3}));
  partition.raise_fence(Offset{11});
  release(200);
  EXPECT_FALSE(partition.is_released_by(NodeId{2}));
  EXPECT_EQ(partition.recorded_start(one_epoch()), Offset{100});
}

TEST(RemotePartition, DamagedCopyFreesNoLocalDataAndIsReadOnlyWithoutAnother) {
  RemotePartition partition;
  add_copy(partition, segment_of(1, 0, 100, {epoch_from(1, 0)}));
  add_copy(partition, segment_of(2, 40, 80, {epoch_from(1, 40)}));
  partition.set_damaged(numbered(1), true);
  EXPECT_EQ(partition.copied_end(Offset{0}, one_epoch()), Offset{0});
  const auto spans = partition.spans(Offset{0}, Offset{100}, one_epoch());
  ASSERT_EQ(spans.size(), 3U);
  EXPECT_EQ(spans[1].segment->id, numbered(2));
  EXPECT_EQ(first_uncopied(partition, Offset{0}, Offset{100}, one_epoch()), (OffsetGap{.from = Offset{0}, .to = Offset{40}}));
  partition.set_damaged(numbered(1), false);
  EXPECT_EQ(partition.copied_end(Offset{0}, one_epoch()), Offset{100});
}

TEST(RemotePartition, RemembersTheLast1024DeletedCopies) {
  RemotePartition partition;
  for (std::uint64_t id = 1; id <= 1025; ++id) {
    EXPECT_EQ(partition.was_deleted(numbered(1)), id > 1);
    partition.add(segment_of(id, 50, 100, {epoch_from(1, 50)}));
    partition.abort(numbered(id));
    partition.update(numbered(id), delete_finished);
  }
  EXPECT_FALSE(partition.was_deleted(numbered(1)));
}

TEST(RemotePolicy, EitherCopyLagMakesAnUploadDue) {
  const log::LogConfig lags{.remote_copy_lag_ms = 100, .remote_copy_lag_bytes = 1000};
  EXPECT_FALSE(is_upload_due(lags, 99, 999));
  EXPECT_TRUE(is_upload_due(lags, 100, 0));
  EXPECT_TRUE(is_upload_due(lags, 0, 1000));
  EXPECT_TRUE(is_upload_due({}, 0, 0));
}

std::string start_error(ConfigValues values) {
  values.emplace(tiered_storage_key, "true");
  const auto parsed = broker_config_from(values);
  return parsed ? "" : parsed.error();
}

TEST(TieredSettings, ConfigurationsThatCannotWorkStopTheStart) {
  EXPECT_EQ(start_error({}), "");
  EXPECT_TRUE(
      start_error({{"remote.log.storage.manager.class.name", "io.a.B"}}).contains("set rsm.config.storage.s3.bucket.name"));
  EXPECT_TRUE(start_error({{"zookeeper.connect", "z:2181"}}).contains("needs KRaft mode"));
  EXPECT_TRUE(start_error({{"log.dirs", "/d"}, {"rsm.config.storage.root", "/d/x"}}).contains("inside the log directory"));
  EXPECT_TRUE(start_error({{"process.roles", "broker"}, {"controller.quorum.voters", "9@c:9093"}}).contains("shared store"));
  EXPECT_TRUE(
      start_error({{"remote.log.storage.manager.impl.prefix", "my."}, {"my.storage.rot", "/x"}}).contains("my.storage.rot"));
  EXPECT_EQ(
      start_error({{std::string{tiered_storage_key}, "false"}, {"log.local.retention.ms", "x"}, {"rsm.config.a", "${b:c}"}}),
      "");
}

TEST(TieredSettings, TopicSettingsFollowKafkasRules) {
  const BrokerConfig config = broker_config_from({{std::string{tiered_storage_key}, "true"}}).value().config;
  const ConfigValues enabled{{"remote.storage.enable", "true"}};
  const auto accepts = [&](ConfigValues after, const ConfigValues& cluster = {}) {
    after.emplace("remote.storage.enable", "true");
    return !check_tiered_topic("t", enabled, after, cluster, config);
  };
  EXPECT_TRUE(accepts({{"local.retention.ms", "5"}, {"retention.ms", "5"}, {"local.retention.bytes", "9"}}));
  EXPECT_FALSE(accepts({{"local.retention.ms", "6"}, {"retention.ms", "5"}}));
  EXPECT_FALSE(accepts({{"local.retention.bytes", "-1"}, {"retention.bytes", "5"}}));
  EXPECT_FALSE(accepts({{"cleanup.policy", "delete,compact"}}));
  EXPECT_FALSE(accepts({}, {{"log.cleanup.policy", "compact"}}));
  EXPECT_FALSE(accepts({{"local.retention.ms", "5"}, {"remote.copy.lag.ms", "6"}}));
  EXPECT_FALSE(accepts({{"local.retention.ms", "5"}, {"remote.log.copy.disable", "true"}}));
  EXPECT_TRUE(accepts({{"remote.log.copy.disable", "true"}}));
  EXPECT_FALSE(accepts({{"remote.storage.enable", "false"}}));
  EXPECT_TRUE(accepts({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}}));
  EXPECT_TRUE(check_tiered_topic(remote_metadata_topic, {}, enabled, {}, config));
  EXPECT_TRUE(check_tiered_topic("t", {}, enabled, {}, broker_config_from({}).value().config));
}

}  // namespace
}  // namespace squall::broker
