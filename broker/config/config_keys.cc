#include "broker/config/config_keys.h"

#include <algorithm>
#include <vector>

#include "broker/config/kafka_behavior.h"
#include "broker/config/passive_keys.h"
#include "broker/config/sasl_settings.h"
#include "broker/config/security_keys.h"
#include "broker/config/tiered_settings.h"
#include "core/base/name_map.h"

namespace squall::broker {
namespace {

constexpr std::int64_t int_max = std::numeric_limits<std::int32_t>::max();
constexpr std::int64_t long_max = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t no_minimum = std::numeric_limits<std::int64_t>::min();
constexpr std::string_view long_max_text = "9223372036854775807";
constexpr std::string_view int_max_text = "2147483647";
using enum ConfigType;

constexpr ConfigKey number(std::string_view name, ConfigType type, std::optional<std::string_view> fallback, std::int64_t min,
                           std::int64_t max, std::string_view doc) {
  return {name, type, fallback, min, max, {}, doc};
}
constexpr ConfigKey words(std::string_view name, ConfigType type, std::optional<std::string_view> fallback,
                          std::string_view choices, std::string_view doc) {
  return {.name = name, .type = type, .default_value = fallback, .choices = choices, .doc = doc};
}
constexpr ConfigKey text(std::string_view name, std::optional<std::string_view> fallback, std::string_view doc) {
  return {.name = name, .type = string, .default_value = fallback, .choices = {}, .doc = doc};
}
constexpr ConfigKey flag(std::string_view name, std::string_view fallback, std::string_view doc) {
  return {.name = name, .type = boolean, .default_value = fallback, .choices = {}, .doc = doc};
}

constexpr auto none = std::optional<std::string_view>{};

constexpr ConfigKey broker_table[] = {
    // ---- identity and roles ----
    number("node.id", int32, "1", 0, int_max,
           "This node's id. It must match meta.properties once the directories are formatted."),
    number("broker.id", int32, none, -1, int_max,
           "Older name of `node.id`; used where `node.id` is not set. -1 means unset: ids are not generated."),
    words("process.roles", list, "broker,controller", "broker,controller", "This node's roles: broker, controller or both."),
    text("broker.rack", none, "This node's rack. Replicas are spread across racks, and Metadata responses include it."),
    // ---- listeners ----
    words("listeners", list, "PLAINTEXT://:9092", "",
          "Comma-separated `NAME://host:port`. An empty host means all interfaces, and port 0 any free port. Listeners in "
          "`controller.listener.names` belong to the controller role and the others to the broker role; a node may have "
          "listeners only for its own roles."),
    words("advertised.listeners", list, none, "",
          "Addresses that clients connect to; unset: `listeners`, with this host's name in place of an empty host."),
    text("listener.security.protocol.map",
         "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
         "The security protocol of each listener name: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL."),
    text("inter.broker.listener.name", none,
         "The advertised listener for traffic between brokers; unset: `security.inter.broker.protocol`."),
    words("controller.listener.names", list, "CONTROLLER", "",
          "The controller role's listeners. Brokers use the first to reach the controllers."),
    // ---- ZooKeeper mode ----
    text("zookeeper.connect", none,
         "Comma-separated `host:port` of the ZooKeeper servers, optionally followed by a chroot path. Setting it selects "
         "ZooKeeper mode instead of KRaft."),
    number("zookeeper.session.timeout.ms", int32, "18000", 1, int_max, "The broker's ZooKeeper session timeout, in ms."),
    number("zookeeper.max.in.flight.requests", int32, "10", 1, int_max,
           "Maximum ZooKeeper requests that the controller has in flight. 1 behaves like Kafka before 1.1."),
    flag("zookeeper.metadata.migration.enable", "false",
         "Enables migration from ZooKeeper mode to KRaft. Set it on the brokers and the controllers."),
    // ---- the metadata quorum ----
    words(
        "controller.quorum.voters", list, none, "",
        "Comma-separated `id@host:port` of a static quorum. If neither this nor `controller.quorum.bootstrap.servers` is set, "
        "a node with both roles forms a single-node cluster."),
    words("controller.quorum.bootstrap.servers", list, none, "",
          "Comma-separated `host:port` used to discover a dynamic quorum."),
    number("controller.quorum.election.timeout.ms", int32, "1000", 1, int_max,
           "Wait for votes before a new election, randomised up to twice this value, in ms."),
    number("controller.quorum.fetch.timeout.ms", int32, "2000", 1, int_max,
           "A follower starts an election after this long without a successful fetch, in ms. A leader resigns after 1.5 times "
           "this long without fetches from a majority."),
    number("controller.quorum.election.backoff.max.ms", int32, "1000", 0, int_max,
           "Maximum election backoff of a successor named by a resigning leader, in ms."),
    no_effect(number("controller.quorum.append.linger.ms", int32, "25", 0, int_max,
                     "Accepted; no effect. Records that arrive during a write are batched into the next.")),
    number("controller.quorum.request.timeout.ms", int32, "2000", 0, int_max, "Timeout of a request to a voter, in ms."),
    number("controller.quorum.retry.backoff.ms", int32, "20", 0, int_max,
           "Backoff before retrying a request to a voter, in ms."),
    flag("controller.quorum.auto.join.enable", "false",
         "Whether a non-voting controller adds itself to a dynamic quorum (KIP-1186)."),
    number("metadata.log.segment.bytes", int32, "1073741824", 14, int_max,
           "Size at which a metadata log segment is rolled, in bytes. Kafka's minimum is 8 MiB."),
    number("metadata.log.segment.ms", int64, "604800000", 0, long_max,
           "Age at which a segment of the metadata log is rolled, in ms."),
    number("metadata.log.max.record.bytes.between.snapshots", int64, "20971520", 1, long_max,
           "Bytes of metadata records after which a snapshot is written."),
    number("metadata.log.max.snapshot.interval.ms", int64, "3600000", 0, long_max,
           "Maximum time between snapshots while there are new metadata records, in ms; 0: no limit."),
    number("metadata.max.retention.bytes", int64, "104857600", no_minimum, long_max,
           "Bytes of metadata log and snapshots retained before the newest snapshot; -1: no limit."),
    number("metadata.max.retention.ms", int64, "604800000", no_minimum, long_max,
           "Retention of the metadata log and snapshots before the newest snapshot, in ms; -1: no limit."),
    number("metadata.max.idle.interval.ms", int32, "500", 0, int_max,
           "Interval between the active controller's no-op records, in ms; 0: none."),
    // ---- brokers and the controller ----
    number("broker.heartbeat.interval.ms", int32, "2000", 1, int_max, "Interval between heartbeats to the controller, in ms."),
    number("broker.session.timeout.ms", int32, "9000", 1, int_max,
           "A broker is fenced after this long without a heartbeat, in ms. Allow at least two heartbeat intervals."),
    number("initial.broker.registration.timeout.ms", int32, "60000", 1, int_max,
           "A broker exits if it cannot register within this time after startup, in ms."),
    flag("controlled.shutdown.enable", "true", "Whether a broker hands over its leaderships before it shuts down."),
    no_effect(number("controlled.shutdown.max.retries", int32, "3", 0, int_max,
                     "Accepted; no effect. The controller decides when a broker may stop.")),
    no_effect(number("controlled.shutdown.retry.backoff.ms", int64, "5000", 0, long_max,
                     "Accepted; no effect. The controller decides when a broker may stop.")),
    flag("auto.leader.rebalance.enable", "true", "Whether leadership returns to the preferred replicas automatically."),
    number("leader.imbalance.check.interval.seconds", int64, "300", 1, long_max,
           "Interval between checks for non-preferred leaders, in seconds."),
    // ---- network and back-pressure ----
    number("socket.send.buffer.bytes", int32, "-1", -1, int_max,
           "SO_SNDBUF of accepted connections. -1: the kernel tunes it. Kafka's default is 102400."),
    number("socket.receive.buffer.bytes", int32, "-1", -1, int_max,
           "SO_RCVBUF of accepted connections. -1: the kernel tunes it. Kafka's default is 102400."),
    number("socket.request.max.bytes", int32, "104857600", 1, int_max,
           "Maximum request size, in bytes. A larger request closes its connection."),
    no_effect(
        number("socket.listen.backlog.size", int32, "50", 1, int_max, "Accepted; no effect. The listen backlog is fixed.")),
    number("max.connections", int32, int_max_text, 0, int_max,
           "Maximum connections. Further ones are closed immediately. Above a per-listener limit, they wait."),
    number("max.connections.per.ip", int32, int_max_text, 0, int_max, "Maximum connections from one address."),
    text("max.connections.per.ip.overrides", "",
         "Comma-separated `address:count` that replace `max.connections.per.ip` for single IP addresses."),
    number("max.connection.creation.rate", int32, int_max_text, 0, int_max,
           "New connections per second. Above it, listeners wait before they accept. Can also be set per listener."),
    number("connections.max.idle.ms", int64, "600000", no_minimum, long_max,
           "An idle connection is closed after this time, in ms; 0 or less: never."),
    number("queued.max.requests", int32, "500", 1, int_max,
           "Maximum requests in progress across all connections. Further ones wait in their sockets."),
    number("queued.max.request.bytes", int64, "-1", no_minimum, long_max,
           "Memory for requests being read or handled, in bytes; -1: no limit. No request is read while it is exhausted. "
           "Requests that wait for replicas count too, but hold back only Produce requests."),
    number("num.network.threads", int32, "3", 1, int_max,
           "Maximum threads for large socket reads and writes, sendfile and TLS. No more are used than there are cores."),
    number("num.io.threads", int32, "8", 1, int_max,
           "Maximum threads for checksums, decompression and compaction, and for the page-cache writes of each log directory. "
           "No more are used than there are cores."),
    words("squall.io.offload", string, "adaptive", "adaptive,always,never",
          "Which work leaves the logic thread. `adaptive`: large transfers and jobs under load, and every write if the node "
          "has several directories. `always`: all of it. `never`: only calls that wait for a disk."),
    no_effect(number("background.threads", int32, "10", 1, int_max, "Accepted; no effect. Background tasks run as fibers.")),
    number("request.timeout.ms", int32, "30000", 1, int_max,
           "Timeout of a request that needs the controller, and of WriteTxnMarkers, in ms. A forwarded request is retried for "
           "at least 30 s."),
    text("authorizer.class.name", "",
         "`org.apache.kafka.metadata.authorizer.StandardAuthorizer` enforces ACLs; empty: every client has full access."),
    text("super.users", none, "Principals that need no ACL, separated by semicolons: `User:admin;User:CN=broker,O=example`."),
    flag("allow.everyone.if.no.acl.found", "false", "Permits every operation on a resource that no ACL matches."),
    words("early.start.listeners", list, none, "",
          "Listeners that serve super users before the ACLs are loaded; unset: `controller.listener.names`."),
    // ---- topics ----
    number("num.partitions", int32, "1", 1, int_max, "Default partition count of a new topic."),
    number("default.replication.factor", int32, "1", 1, 32767, "Default replication factor of a new topic."),
    flag("auto.create.topics.enable", "true",
         "Whether a Metadata request creates an unknown topic, if the client also allows it."),
    flag("delete.topic.enable", "true", "Whether DeleteTopics is allowed."),
    number("min.insync.replicas", int32, "1", 1, int_max, "Minimum in-sync replicas for a write with acks=all."),
    flag("unclean.leader.election.enable", "false", "Whether a replica outside the ISR may lead."),
    number("unclean.leader.election.interval.ms", int64, "300000", 1, long_max,
           "Interval between unclean elections for leaderless partitions that allow them, in ms."),
    number("squall.unclean.recovery.timeout.ms", int32, none, 0, int_max,
           "How long an election after a total crash waits to compare all replicas' logs, in ms; 0: elect the last leader, as "
           "Kafka does; unset: twice `broker.session.timeout.ms`."),
    // ---- log ----
    words("log.dir", list, "/tmp/kafka-logs", "", "The log directory, if `log.dirs` is not set."),
    words("log.dirs", list, none, "", "Comma-separated log directories; unset: `log.dir`."),
    words("cordoned.log.dirs", list, "", "", "Entries of `log.dirs` that get no new replicas, or `*` for all (KIP-1066)."),
    text("metadata.log.dir", none, "The directory of the metadata log; unset: the first of `log.dirs`."),
    number("log.segment.bytes", int32, "1073741824", 14, int_max,
           "Size at which a segment is rolled, in bytes. Kafka 4's minimum is 1 MiB."),
    number("log.roll.ms", int64, none, 1, long_max, "Age at which a segment is rolled, in ms; unset: `log.roll.hours`."),
    number("log.roll.hours", int32, "168", 1, int_max, "Age at which a segment is rolled, in hours."),
    number("log.roll.jitter.ms", int64, none, 0, long_max,
           "Maximum random jitter subtracted from the roll age, in ms; unset: `log.roll.jitter.hours`."),
    number("log.roll.jitter.hours", int32, "0", 0, int_max, "Maximum random jitter subtracted from the roll age, in hours."),
    number("log.retention.ms", int64, none, no_minimum, long_max,
           "Retention time, in ms; -1: no limit; unset: `log.retention.minutes`."),
    number("log.retention.minutes", int32, none, no_minimum, int_max,
           "Retention time, in minutes; unset: `log.retention.hours`."),
    number("log.retention.hours", int32, "168", no_minimum, int_max, "Retention time, in hours."),
    number("log.retention.bytes", int64, "-1", no_minimum, long_max, "Bytes retained per partition; -1: no limit."),
    number("log.retention.check.interval.ms", int64, "300000", 1, long_max, "How often retention is applied, in ms."),
    words("log.cleanup.policy", list, "delete", "compact,delete",
          "`delete` applies retention, and `compact` keeps the latest record of each key."),
    number("log.cleaner.delete.retention.ms", int64, "86400000", 0, long_max,
           "How long tombstones and transaction markers stay after they are first cleaned, in ms."),
    number("log.cleaner.min.compaction.lag.ms", int64, "0", 0, long_max, "Minimum age of a record before compaction, in ms."),
    number("log.cleaner.max.compaction.lag.ms", int64, long_max_text, 1, long_max,
           "Maximum age of an uncompacted record, in ms."),
    {"log.cleaner.min.cleanable.ratio", decimal, "0.5", 0, 1, {}, "Share of uncompacted bytes that starts a compaction."},
    flag("log.cleaner.enable", "true", "Whether the log cleaner runs. Without it, compacted topics grow without limit."),
    number("log.cleaner.threads", int32, "1", 0, int_max,
           "Logs that are cleaned concurrently, up to 64. They share the job threads."),
    number("log.cleaner.backoff.ms", int64, "15000", 0, long_max, "How often an idle cleaner looks for work, in ms."),
    number("log.cleaner.dedupe.buffer.size", int64, "134217728", 0, long_max,
           "Maximum memory of all the cleaner's offset maps, in bytes. A key takes 20 bytes."),
    number("log.cleaner.io.buffer.load.factor", decimal, "0.9", 0, 1, "Share of an offset map that may be filled."),
    number("log.cleaner.io.buffer.size", int32, "524288", 0, int_max, "Memory of all the cleaner's I/O buffers, in bytes."),
    number("log.cleaner.io.max.bytes.per.second", decimal, "1.7976931348623157E308", 0, long_max,
           "Limit on the cleaner's reads plus writes, in bytes per second."),
    number("log.index.size.max.bytes", int32, "10485760", 4, int_max, "Maximum size of a segment's offset index, in bytes."),
    number("log.index.interval.bytes", int32, "4096", 0, int_max, "Bytes of records between two index entries."),
    number("log.segment.delete.delay.ms", int64, "60000", 0, long_max,
           "Delay before a deleted segment's files are removed, in ms."),
    number("log.flush.interval.messages", int64, long_max_text, 1, long_max,
           "Records after which a partition is synced to disk."),
    number("log.flush.interval.ms", int64, none, 0, long_max,
           "Maximum time that records stay unsynced, in ms; unset: `log.flush.scheduler.interval.ms`."),
    number("log.flush.scheduler.interval.ms", int64, long_max_text, 1, long_max,
           "How often partitions are checked against `log.flush.interval.ms`, in ms."),
    number("log.flush.offset.checkpoint.interval.ms", int32, "60000", 0, int_max,
           "How often recovery points are written, in ms."),
    number("log.flush.start.offset.checkpoint.interval.ms", int32, "60000", 0, int_max,
           "How often log start offsets are written, in ms."),
    number("replica.high.watermark.checkpoint.interval.ms", int64, "5000", 1, long_max,
           "How often high watermarks are written, in ms."),
    flag("log.preallocate", "false", "Whether disk space for a new segment is preallocated."),
    number("num.recovery.threads.per.data.dir", int32, "2", 1, int_max,
           "Partitions per directory that are recovered concurrently after an unclean shutdown. Shutdown closes 16 times as "
           "many concurrently."),
    no_effect(number("log.dir.failure.timeout.ms", int64, "30000", 1, long_max,
                     "Accepted; no effect. A broker reports a failed directory until the controller acknowledges it.")),
    // ---- records ----
    number("message.max.bytes", int32, "1048588", 0, int_max, "Maximum stored size of a record batch, in bytes."),
    words("compression.type", string, "producer", "uncompressed,zstd,lz4,snappy,gzip,producer",
          "The codec that batches are stored in; `producer` keeps the producer's."),
    number("compression.gzip.level", int32, "-1", -1, 9, "gzip level when the broker compresses; -1: the codec's default."),
    number("compression.lz4.level", int32, "9", 1, 17, "lz4 level when the broker compresses."),
    number("compression.zstd.level", int32, "3", -131072, 22, "zstd level when the broker compresses."),
    words("log.message.timestamp.type", string, "CreateTime", "CreateTime,LogAppendTime",
          "Whether a record carries the producer's time or the time of its append."),
    number("log.message.timestamp.before.max.ms", int64, long_max_text, 0, long_max,
           "How much earlier than the broker's clock a record's timestamp may be, in ms."),
    number("log.message.timestamp.after.max.ms", int64, "3600000", 0, long_max,
           "How much later than the broker's clock a record's timestamp may be, in ms."),
    // ---- fetch ----
    number("fetch.max.bytes", int32, "57671680", 1024, int_max,
           "Maximum bytes of records in a Fetch response. A larger first batch is still returned."),
    number("max.incremental.fetch.session.cache.slots", int32, "1000", 0, int_max, "Maximum cached fetch sessions (KIP-227)."),
    no_effect(number("fetch.purgatory.purge.interval.requests", int32, "1000", 0, int_max,
                     "Accepted; no effect. A completed Fetch leaves the purgatory immediately.")),
    number("max.request.partition.size.limit", int32, "2000", 1, int_max,
           "Maximum partitions in a DescribeTopicPartitions response."),
    // ---- producers ----
    number("producer.id.expiration.ms", int32, "86400000", 1, int_max,
           "How long the state of an idle producer id is kept, in ms."),
    number("producer.id.expiration.check.interval.ms", int32, "600000", 1, int_max,
           "Interval between checks for expired producer ids, in ms."),
    // ---- replication ----
    number(
        "replica.lag.time.max.ms", int64, "30000", 0, long_max,
        "A follower that has not caught up for this long leaves the ISR, in ms. Must be at least `replica.fetch.wait.max.ms`."),
    number("replica.fetch.max.bytes", int32, "1048576", 0, int_max, "Bytes a follower fetches per partition."),
    number("replica.fetch.response.max.bytes", int32, "10485760", 0, int_max, "Maximum bytes in a response to a follower."),
    number("replica.fetch.min.bytes", int32, "1", 0, int_max, "Bytes that a follower's Fetch waits for."),
    number("replica.fetch.wait.max.ms", int32, "500", 0, int_max, "Maximum wait of a follower's Fetch, in ms."),
    number("replica.fetch.backoff.ms", int32, "1000", 0, int_max,
           "Maximum backoff after a partition's fetch fails, in ms. The retry is sooner if the leader has not yet learned of "
           "its election."),
    number("replica.socket.receive.buffer.bytes", int32, "-1", -1, int_max,
           "SO_RCVBUF of a follower's connections. -1: the kernel tunes it. Kafka's default is 65536."),
    number("replica.socket.timeout.ms", int32, "30000", 0, int_max, "Timeout of a follower's request, in ms."),
    number("num.replica.fetchers", int32, "1", 1, int_max, "Fetchers per source broker and log directory."),
    text("replica.selector.class", none,
         "Chooses the replica that a consumer reads from (KIP-392). A name ending in `RackAwareReplicaSelector` picks one in "
         "the consumer's rack; unset: the leader."),
    number("quota.window.num", int32, "11", 1, int_max, "Samples over which client quotas and connection rates are measured."),
    number("quota.window.size.seconds", int32, "1", 1, int_max, "Length of each of those samples, in seconds."),
    number("controller.quota.window.num", int32, "11", 1, int_max,
           "Samples of controller mutations that a client may use at once."),
    number("controller.quota.window.size.seconds", int32, "1", 1, int_max, "Length of each of those samples, in seconds."),
    number("replication.quota.window.num", int32, "11", 1, int_max, "Samples over which throttled replication is measured."),
    number("replication.quota.window.size.seconds", int32, "1", 1, int_max,
           "Length of each replication throttle sample, in seconds."),
    // ---- groups and transactions: in most server.properties ----
    number("offsets.topic.num.partitions", int32, "50", 1, int_max,
           "Partitions of the offsets topic, which is created at the first coordinator lookup. Do not change it afterwards."),
    number(
        "offsets.topic.replication.factor", int16, "3", 1, 32767,
        "Replication factor of the offsets topic. If set, groups have no coordinator until that many brokers have registered. "
        "The default is capped at the number of registered brokers."),
    number("offsets.topic.segment.bytes", int32, "104857600", 14, int_max, "Size of a segment of the offsets topic, in bytes."),
    no_effect(
        number("offsets.topic.compression.codec", int32, "0", 0, 4, "Accepted; no effect. Group records are not compressed.")),
    no_effect(number("offsets.load.buffer.size", int32, "5242880", 1, int_max,
                     "Accepted; no effect. Groups are loaded 1 MiB at a time.")),
    number("offsets.commit.timeout.ms", int32, "5000", 1, int_max,
           "Maximum wait for replication of the offsets topic before the client gets a retriable error, in ms."),
    number("offsets.retention.minutes", int32, "10080", 1, int_max,
           "How long a group without members keeps its offsets, in minutes."),
    number("offsets.retention.check.interval.ms", int64, "600000", 1, long_max,
           "Interval between checks for expired offsets, in ms."),
    number("offset.metadata.max.bytes", int32, "4096", 0, int_max,
           "Maximum size of the metadata committed with an offset, in bytes."),
    number("group.initial.rebalance.delay.ms", int32, "3000", 0, int_max,
           "How long a new group waits for more members, in ms. The wait repeats while members keep joining."),
    number("group.min.session.timeout.ms", int32, "6000", 0, int_max,
           "Minimum session timeout that a member may request, in ms."),
    number("group.max.session.timeout.ms", int32, "1800000", 0, int_max,
           "Maximum session timeout that a member may request, in ms."),
    number("group.max.size", int32, int_max_text, 1, int_max, "Maximum members of a classic group."),
    number("group.consumer.session.timeout.ms", int32, "45000", 1, int_max,
           "Session timeout of the consumer protocol (KIP-848), in ms."),
    number("group.consumer.heartbeat.interval.ms", int32, "5000", 1, int_max,
           "Heartbeat interval of the consumer protocol, in ms."),
    number("group.consumer.min.session.timeout.ms", int32, "45000", 1, int_max,
           "Lower bound of a group's `consumer.session.timeout.ms`, in ms."),
    number("group.consumer.max.session.timeout.ms", int32, "60000", 1, int_max,
           "Upper bound of a group's `consumer.session.timeout.ms`, in ms."),
    number("group.consumer.min.heartbeat.interval.ms", int32, "5000", 1, int_max,
           "Lower bound of a group's `consumer.heartbeat.interval.ms`, in ms."),
    number("group.consumer.max.heartbeat.interval.ms", int32, "15000", 1, int_max,
           "Upper bound of a group's `consumer.heartbeat.interval.ms`, in ms."),
    number("group.consumer.max.size", int32, int_max_text, 1, int_max,
           "Maximum members of a group with the consumer protocol."),
    words("group.consumer.migration.policy", string, "bidirectional", "bidirectional,upgrade,downgrade,disabled",
          "The directions in which a non-empty group may convert between the classic and consumer protocols."),
    number("transaction.state.log.num.partitions", int32, "50", 1, int_max,
           "Partitions of `__transaction_state`, which is created at the first lookup of a transaction coordinator. Do not "
           "change it afterwards."),
    number("transaction.state.log.replication.factor", int16, "3", 1, 32767,
           "Replication factor of `__transaction_state`. If set, transactions have no coordinator until that many brokers have "
           "registered. The default is capped at the number of registered brokers."),
    number("transaction.state.log.min.isr", int32, "2", 1, int_max,
           "`min.insync.replicas` of `__transaction_state`. The default is capped at the topic's replication factor."),
    number("transaction.state.log.segment.bytes", int32, "104857600", 14, int_max,
           "Size of a segment of `__transaction_state`, in bytes."),
    no_effect(number("transaction.state.log.load.buffer.size", int32, "5242880", 1, int_max,
                     "Accepted; no effect. Transactions are loaded 1 MiB at a time.")),
    number("transaction.max.timeout.ms", int32, "900000", 1, int_max,
           "The largest `transaction.timeout.ms` that a producer may request, in ms."),
    number("transaction.abort.timed.out.transaction.cleanup.interval.ms", int32, "10000", 1, int_max,
           "Interval between checks for transactions that have exceeded their timeout, in ms."),
    number("transactional.id.expiration.ms", int32, "604800000", 1, int_max,
           "How long an idle transactional id without an open transaction is kept, in ms."),
    number("transaction.remove.expired.transaction.cleanup.interval.ms", int32, "3600000", 1, int_max,
           "Interval between checks for expired transactional ids, in ms."),
    number("squall.coordinator.slice.size", int16, "128", 1, 32767,
           "How many groups or transactional ids a timer or a topic deletion handles before other requests may run."),
    number("squall.transaction.initial.epoch", int16, "0", 0, 32766,
           "For tests of epoch exhaustion: the first producer epoch of a new transactional id."),
    flag("transaction.partition.verification.enable", "true",
         "Whether a leader asks the coordinator if a partition is in the transaction before its first write (KIP-890)."),
    number("add.partitions.to.txn.retry.backoff.max.ms", int32, "100", 0, int_max,
           "How long a leader retries adding a partition while the producer's previous transaction completes, in ms."),
    number("add.partitions.to.txn.retry.backoff.ms", int32, "20", 1, int_max, "Pause between those retries, in ms."),
    no_effect(number("share.coordinator.state.topic.replication.factor", int16, "3", 1, 32767,
                     "Accepted; no effect. Share groups are not supported.")),
    no_effect(number("share.coordinator.state.topic.min.isr", int16, "2", 1, 32767,
                     "Accepted; no effect. Share groups are not supported.")),
    // ---- Squall's own ----
    number("squall.log.scrub.bytes.per.second", int64, "4194304", 0, long_max,
           "Rate at which the scrubber reads segments to find corruption, for all partitions together; 0: disabled."),
    number("squall.log.scrub.interval.ms", int64, "3600000", 1, 31'536'000'000,
           "Time from the start of the broker, or from the end of a scrub, to the next scrub, in ms."),
    flag("squall.log.skip.missing.start.enable", "true",
         "Whether a partition continues without its oldest segments if no replica has them; false: it stays offline."),
    number("squall.metrics.port", int32, "0", 0, 65535, "Port of the Prometheus metrics endpoint; 0: disabled."),
    text("squall.metrics.host", "127.0.0.1", "Bind address of the metrics endpoint."),
    number("squall.log.reserve.bytes", int64, none, 0, long_max,
           "Space set aside in each log directory so that the node can restart on a full disk, in bytes; at most 1/16 of the "
           "disk is taken. 0: none. Unset: 64 MiB."),
    number("squall.max.pipelined.requests", int32, "1024", 1, 65536,
           "Maximum Produce requests of one connection that are in progress at once; 1: one at a time, as in Kafka."),
    number("squall.quorum.fetch.max.bytes", int32, "8388608", 1, 8'388'608,
           "Maximum size of a metadata fetch or snapshot chunk, in bytes. A fetch returns at least one batch."),
    number("squall.shutdown.grace.ms", int64, "5000", 0, long_max, "How long a shutdown waits for requests in flight, in ms."),
};

constexpr std::string_view decompression_doc = "Accepted; no effect. The limit follows `max.message.bytes`.";
constexpr std::string_view dead_letter_doc = "Accepted; no effect. Share groups are not supported.";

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
    {no_effect(flag("errors.deadletterqueue.group.enable", "false", dead_letter_doc)), {}},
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

constexpr ConfigKey dynamic_table[] = {
    number("follower.replication.throttled.rate", int64, long_max_text, 0, long_max,
           "Bytes per second that a broker fetches for throttled, out-of-sync replicas (KIP-73)."),
    number("leader.replication.throttled.rate", int64, long_max_text, 0, long_max,
           "Bytes per second that a broker sends to throttled, out-of-sync replicas (KIP-73)."),
    number("min.insync.replicas", int32, "1", 1, int_max,
           "Default minimum in-sync replicas for acks=all. It can only be set cluster-wide, and overrides `server.properties`. "
           "A new cluster with eligible leader replicas has it set (KIP-966)."),
    no_effect(number("num.recovery.threads.per.data.dir", int32, "2", 1, int_max,
                     "Stored; only the value in `server.properties` applies.")),
    no_effect(number("num.replica.fetchers", int32, "1", 1, int_max, "Stored; only the value in `server.properties` applies.")),
    number("replica.alter.log.dirs.io.max.bytes.per.second", int64, long_max_text, 0, long_max,
           "Bytes per second that a broker copies to move replicas between its log directories (KIP-113)."),
};

// Keys of `broker_table` that are dynamic, besides the topic defaults.
constexpr std::string_view other_dynamic_keys[] = {"max.connection.creation.rate",
                                                   "background.threads",
                                                   "cordoned.log.dirs",
                                                   "max.connections",
                                                   "max.connections.per.ip",
                                                   "max.connections.per.ip.overrides",
                                                   "num.io.threads",
                                                   "num.network.threads",
                                                   "producer.id.expiration.ms",
                                                   "follower.fetch.last.tiered.offset.enable",
                                                   "remote.fetch.max.wait.ms",
                                                   "remote.list.offsets.request.timeout.ms",
                                                   "remote.log.index.file.cache.total.size.bytes",
                                                   "remote.log.manager.copier.thread.pool.size",
                                                   "remote.log.manager.copy.max.bytes.per.second",
                                                   "remote.log.manager.expiration.thread.pool.size",
                                                   "remote.log.manager.fetch.max.bytes.per.second",
                                                   "remote.log.reader.threads",
                                                   "transaction.partition.verification.enable"};

// As in Kafka, only the first synonym of a topic key is dynamic: log.retention.ms, but not log.retention.hours.
std::vector<ConfigKey> collect_dynamic_keys() {
  std::vector<ConfigKey> keys{std::begin(dynamic_table), std::end(dynamic_table)};
  const auto add = [&](std::string_view name) {
    const ConfigKey* const key = find_broker_config_key(name);
    if (key != nullptr && std::ranges::find(keys, name, &ConfigKey::name) == keys.end()) keys.push_back(*key);
  };
  for (const TopicConfigKey& row : topic_table) add(row.synonyms.front().broker_key);
  for (const std::string_view name : other_dynamic_keys) add(name);
  for (const ConfigKey& key : broker_table) {
    if (key.name.starts_with("log.cleaner.") && key.name != "log.cleaner.enable") add(key.name);
  }
  std::ranges::sort(keys, {}, &ConfigKey::name);
  return keys;
}

}  // namespace

std::span<const ConfigKey> broker_config_keys() {
  static const std::vector<ConfigKey> keys = [] {
    std::vector<ConfigKey> all{std::begin(broker_table), std::end(broker_table)};
    for (const auto table : {behavior_config_keys(), tls_config_keys(), sasl_config_keys(), tiered_config_keys()})
      all.insert(all.end(), table.begin(), table.end());
    return all;
  }();
  return keys;
}

std::span<const TopicConfigKey> topic_config_keys() { return topic_table; }

std::span<const ConfigKey> dynamic_broker_config_keys() {
  static const std::vector<ConfigKey> keys = collect_dynamic_keys();
  return keys;
}

const ConfigKey* find_dynamic_broker_config_key(std::string_view name) {
  const bool is_listener_limit = key_after_listener_prefix(name).value_or("").starts_with("max.connection");
  if (is_reloadable_tls_key(name) || is_listener_limit) return find_broker_config_key(name);
  const std::span<const ConfigKey> keys = dynamic_broker_config_keys();
  const auto found = std::ranges::find(keys, name, &ConfigKey::name);
  return found == keys.end() ? find_passive_broker_key(name) : &*found;
}

bool is_unsupported_topic_key(std::string_view name) {
  return name.starts_with("remote.") || name.starts_with("local.") || name.starts_with("errors.") ||
         name == "max.decompressed.message.bytes";
}

const ConfigKey* find_broker_config_key(std::string_view name) {
  static const NameMap<const ConfigKey*> by_name = [] {
    NameMap<const ConfigKey*> keys;
    for (const ConfigKey& key : broker_config_keys()) keys[key.name] = &key;
    return keys;
  }();
  const ConfigKey* const* const found = by_name.find(key_after_listener_prefix(name).value_or(name));
  return found == nullptr ? find_store_key(name) : *found;
}

const TopicConfigKey* find_topic_config_key(std::string_view name) {
  const auto* found = std::ranges::find(topic_table, name, [](const TopicConfigKey& row) { return row.key.name; });
  return found == std::end(topic_table) ? nullptr : found;
}

}  // namespace squall::broker
