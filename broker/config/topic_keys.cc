// The keys that a topic may override.
#include <algorithm>

#include "broker/config/key_rows.h"

namespace squall::broker {
namespace key_rows {
namespace {

constexpr std::string_view decompression_doc = "Accepted; no effect. The limit follows `max.message.bytes`.";

constexpr TopicConfigKey topic_table[] = {
    {words("cleanup.policy", list, "delete", "compact,delete",
           "`delete` applies retention, and `compact` keeps the latest record of each key."),
     {{{"log.cleanup.policy"}}}},
    {number("compression.gzip.level", int32, "-1", -1, 9, "gzip level when the broker compresses; -1: the codec's default."),
     {{{"compression.gzip.level"}}}},
    {number("compression.lz4.level", int32, "9", 1, 17, "lz4 level when the broker compresses."),
     {{{"compression.lz4.level"}}}},
    {words("compression.type", string, "producer", "uncompressed,zstd,lz4,snappy,gzip,producer",
           "The codec that batches are stored in; `producer` keeps the producer's."),
     {{{"compression.type"}}}},
    {number("compression.zstd.level", int32, "3", -131072, 22, "zstd level when the broker compresses."),
     {{{"compression.zstd.level"}}}},
    {number("delete.retention.ms", int64, "86400000", 0, long_max,
            "How long tombstones and transaction markers stay after they are first cleaned, in ms."),
     {{{"log.cleaner.delete.retention.ms"}}}},
    {flag("errors.deadletterqueue.group.enable", "false", "Whether share groups may use it as their dead-letter topic."), {}},
    {number("file.delete.delay.ms", int64, "60000", 0, long_max, "Delay before a deleted segment's files are removed, in ms."),
     {{{"log.segment.delete.delay.ms"}}}},
    {number("flush.messages", int64, long_max_text, 1, long_max, "Records after which a partition is synced to disk."),
     {{{"log.flush.interval.messages"}}}},
    {number("flush.ms", int64, long_max_text, 0, long_max, "Maximum time that records stay unsynced, in ms."),
     {{{"log.flush.interval.ms"}, {"log.flush.scheduler.interval.ms"}}}},
    {words("follower.replication.throttled.replicas", list, "", "", "Replicas whose replication is throttled as followers."),
     {}},
    {number("index.interval.bytes", int32, "4096", 0, int_max, "Bytes of records between two index entries."),
     {{{"log.index.interval.bytes"}}}},
    {words("leader.replication.throttled.replicas", list, "", "", "Replicas whose replication is throttled as leaders."), {}},
    {number("local.retention.bytes", int64, "-2", -2, long_max,
            "Bytes of a tiered partition that stay on local disk; -2: `retention.bytes`."),
     {{{"log.local.retention.bytes"}}}},
    {number("local.retention.ms", int64, "-2", -2, long_max,
            "How long uploaded segments stay on local disk, in ms; -2: `retention.ms`."),
     {{{"log.local.retention.ms"}}}},
    {number("max.compaction.lag.ms", int64, long_max_text, 1, long_max, "Maximum age of an uncompacted record, in ms."),
     {{{"log.cleaner.max.compaction.lag.ms"}}}},
    {no_effect(number("max.decompressed.message.bytes", int32, "2147483639", 1, int_max - 8, decompression_doc)), {}},
    {number("max.message.bytes", int32, "1048588", 0, int_max, "Maximum stored size of a record batch, in bytes."),
     {{{"message.max.bytes"}}}},
    {number("message.timestamp.after.max.ms", int64, "3600000", 0, long_max,
            "How much later than the broker's clock a record's timestamp may be, in ms."),
     {{{"log.message.timestamp.after.max.ms"}}}},
    {number("message.timestamp.before.max.ms", int64, long_max_text, 0, long_max,
            "How much earlier than the broker's clock a record's timestamp may be, in ms."),
     {{{"log.message.timestamp.before.max.ms"}}}},
    {words("message.timestamp.type", string, "CreateTime", "CreateTime,LogAppendTime",
           "Whether a record carries the producer's time or the time of its append."),
     {{{"log.message.timestamp.type"}}}},
    {{"min.cleanable.dirty.ratio", decimal, "0.5", 0, 1, {}, "Share of uncompacted bytes that starts a compaction."},
     {{{"log.cleaner.min.cleanable.ratio"}}}},
    {number("min.compaction.lag.ms", int64, "0", 0, long_max, "Minimum age of a record before compaction, in ms."),
     {{{"log.cleaner.min.compaction.lag.ms"}}}},
    {number("min.insync.replicas", int32, "1", 1, int_max, "Minimum in-sync replicas for a write with acks=all."),
     {{{"min.insync.replicas"}}}},
    {flag("preallocate", "false", "Whether disk space for a new segment is preallocated."), {{{"log.preallocate"}}}},
    {number(
         "remote.copy.lag.bytes", int64, "-1", -1, long_max,
         "A segment is uploaded once this many bytes follow it, or `remote.copy.lag.ms` is met; -1: the local retention size."),
     {{{"log.remote.copy.lag.bytes"}}}},
    {number("remote.copy.lag.ms", int64, "0", -1, long_max,
            "A segment is uploaded at this age in ms, or once `remote.copy.lag.bytes` is met; -1: the local retention time."),
     {{{"log.remote.copy.lag.ms"}}}},
    {flag("remote.log.copy.disable", "false", "Stops uploads. Remote segments stay readable until they expire (KIP-950)."), {}},
    {flag("remote.log.delete.on.disable", "false",
          "Must be true to disable `remote.storage.enable`, which deletes the remote segments (KIP-950)."),
     {}},
    {flag("remote.storage.enable", "false", "Whether closed segments are uploaded to remote storage (KIP-405)."), {}},
    {number("retention.bytes", int64, "-1", no_minimum, long_max, "Bytes retained per partition; -1: no limit."),
     {{{"log.retention.bytes"}}}},
    {number("retention.ms", int64, "604800000", -1, long_max, "Retention time, in ms; -1: no limit."),
     {{{"log.retention.ms"}, {"log.retention.minutes", 60'000}, {"log.retention.hours", 3'600'000}}}},
    {number("segment.bytes", int32, "1073741824", 14, int_max,
            "Size at which a segment is rolled, in bytes. Kafka 4's minimum is 1 MiB."),
     {{{"log.segment.bytes"}}}},
    {number("segment.index.bytes", int32, "10485760", 4, int_max, "Maximum size of a segment's offset index, in bytes."),
     {{{"log.index.size.max.bytes"}}}},
    {number("segment.jitter.ms", int64, "0", 0, long_max, "Maximum random jitter subtracted from the roll age, in ms."),
     {{{"log.roll.jitter.ms"}, {"log.roll.jitter.hours", 3'600'000}}}},
    {number("segment.ms", int64, "604800000", 1, long_max, "Age at which a segment is rolled, in ms."),
     {{{"log.roll.ms"}, {"log.roll.hours", 3'600'000}}}},
    {flag("unclean.leader.election.enable", "false", "Whether a replica outside the ISR may lead."),
     {{{"unclean.leader.election.enable"}}}},
};

}  // namespace
}  // namespace key_rows

std::span<const TopicConfigKey> topic_config_keys() { return key_rows::topic_table; }

bool is_unsupported_topic_key(std::string_view name) {
  return name.starts_with("remote.") || name.starts_with("local.") || name.starts_with("errors.") ||
         name == "max.decompressed.message.bytes";
}

const TopicConfigKey* find_topic_config_key(std::string_view name) {
  const auto* found = std::ranges::find(key_rows::topic_table, name, [](const TopicConfigKey& row) { return row.key.name; });
  return found == std::end(key_rows::topic_table) ? nullptr : found;
}

}  // namespace squall::broker
