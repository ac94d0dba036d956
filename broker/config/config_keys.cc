#include "broker/config/config_keys.h"

#include <algorithm>
#include <vector>

#include "broker/config/kafka_behavior.h"
#include "broker/config/key_rows.h"
#include "broker/config/passive_keys.h"
#include "broker/config/sasl_settings.h"
#include "broker/config/security_keys.h"
#include "broker/config/share_keys.h"
#include "broker/config/tiered_settings.h"
#include "core/base/name_map.h"

namespace squall::broker {
namespace key_rows {
namespace {

constexpr ConfigKey broker_table[] = {
    // ---- identity and roles ----
    number("node.id", int32, "1", 0, int_max,
           "This node's id. It must match meta.properties once the directories are formatted."),
    number("broker.id", int32, none, -1, int_max,
           "Older name of `node.id`; used where `node.id` is not set. -1 means unset: ids are not generated."),
    words("process.roles", list, "broker,controller", "broker,controller", "This node's roles: broker, controller or both."),
    only(on_broker,
         text("broker.rack", none, "This node's rack. Replicas are spread across racks, and Metadata responses include it.")),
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
    only(with_broker_connections,
         text("inter.broker.listener.name", none,
              "The advertised listener for traffic between brokers; unset: `security.inter.broker.protocol`.")),
    words("controller.listener.names", list, "CONTROLLER", "",
          "The controller role's listeners. Brokers use the first to reach the controllers."),
    // ---- ZooKeeper mode ----
    text("zookeeper.connect", none,
         "Comma-separated `host:port` of the ZooKeeper servers, optionally followed by a chroot path. Setting it selects "
         "ZooKeeper mode instead of KRaft."),
    only(with_zookeeper,
         number("zookeeper.session.timeout.ms", int32, "18000", 1, int_max, "The broker's ZooKeeper session timeout, in ms.")),
    only(with_zookeeper,
         number("zookeeper.max.in.flight.requests", int32, "10", 1, int_max,
                "Maximum ZooKeeper requests that the controller has in flight. 1 behaves like Kafka before 1.1.")),
    flag("zookeeper.metadata.migration.enable", "false",
         "Enables migration from ZooKeeper mode to KRaft. Set it on the brokers and the controllers."),
    // ---- the metadata quorum ----
    words(
        "controller.quorum.voters", list, none, "",
        "Comma-separated `id@host:port` of a static quorum. If neither this nor `controller.quorum.bootstrap.servers` is set, "
        "a node with both roles forms a single-node cluster."),
    words("controller.quorum.bootstrap.servers", list, none, "",
          "Comma-separated `host:port` used to discover a dynamic quorum."),
    only(on_kraft_node, number("controller.quorum.election.timeout.ms", int32, "1000", 1, int_max,
                               "Wait for votes before a new election, randomised up to twice this value, in ms.")),
    only(
        on_kraft_node,
        number(
            "controller.quorum.fetch.timeout.ms", int32, "2000", 1, int_max,
            "A follower starts an election after this long without a successful fetch, in ms. A leader resigns after 1.5 times "
            "this long without fetches from a majority.")),
    only(on_kraft_controller, number("controller.quorum.election.backoff.max.ms", int32, "1000", 0, int_max,
                                     "Maximum election backoff of a successor named by a resigning leader, in ms.")),
    no_effect(number("controller.quorum.append.linger.ms", int32, "25", 0, int_max,
                     "Accepted; no effect. Records that arrive during a write are batched into the next.")),
    number("controller.quorum.request.timeout.ms", int32, "2000", 0, int_max, "Timeout of a request to a voter, in ms."),
    only(on_kraft_node, number("controller.quorum.retry.backoff.ms", int32, "20", 0, int_max,
                               "Backoff before retrying a request to a voter, in ms.")),
    only(on_kraft_controller, flag("controller.quorum.auto.join.enable", "false",
                                   "Whether a non-voting controller adds itself to a dynamic quorum (KIP-1186).")),
    only(on_kraft_node, number("metadata.log.segment.bytes", int32, "1073741824", 14, int_max,
                               "Size at which a metadata log segment is rolled, in bytes. Kafka's minimum is 8 MiB.")),
    only(on_kraft_node, number("metadata.log.segment.ms", int64, "604800000", 0, long_max,
                               "Age at which a segment of the metadata log is rolled, in ms.")),
    only(on_kraft_node, number("metadata.log.max.record.bytes.between.snapshots", int64, "20971520", 1, long_max,
                               "Bytes of metadata records after which a snapshot is written.")),
    only(on_kraft_node, number("metadata.log.max.snapshot.interval.ms", int64, "3600000", 0, long_max,
                               "Maximum time between snapshots while there are new metadata records, in ms; 0: no limit.")),
    only(on_kraft_node, number("metadata.max.retention.bytes", int64, "104857600", no_minimum, long_max,
                               "Bytes of metadata log and snapshots retained before the newest snapshot; -1: no limit.")),
    only(on_kraft_node, number("metadata.max.retention.ms", int64, "604800000", no_minimum, long_max,
                               "Retention of the metadata log and snapshots before the newest snapshot, in ms; -1: no limit.")),
    only(on_kraft_node, number("metadata.max.idle.interval.ms", int32, "500", 0, int_max,
                               "Interval between the active controller's no-op records, in ms; 0: none.")),
    // ---- brokers and the controller ----
    only(on_kraft_broker, number("broker.heartbeat.interval.ms", int32, "2000", 1, int_max,
                                 "Interval between heartbeats to the controller, in ms.")),
    only(on_kraft_node,
         number("broker.session.timeout.ms", int32, "9000", 1, int_max,
                "A broker is fenced after this long without a heartbeat, in ms. Allow at least two heartbeat intervals.")),
    only(on_broker, number("initial.broker.registration.timeout.ms", int32, "60000", 1, int_max,
                           "A broker exits if it cannot register within this time after startup, in ms.")),
    only(on_broker,
         flag("controlled.shutdown.enable", "true", "Whether a broker hands over its leaderships before it shuts down.")),
    no_effect(number("controlled.shutdown.max.retries", int32, "3", 0, int_max,
                     "Accepted; no effect. The controller decides when a broker may stop.")),
    no_effect(number("controlled.shutdown.retry.backoff.ms", int64, "5000", 0, long_max,
                     "Accepted; no effect. The controller decides when a broker may stop.")),
    only(on_any_controller,
         flag("auto.leader.rebalance.enable", "true", "Whether leadership returns to the preferred replicas automatically.")),
    only(with_leader_rebalance, number("leader.imbalance.check.interval.seconds", int64, "300", 1, long_max,
                                       "Interval between checks for non-preferred leaders, in seconds.")),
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
    only(with_authorizer, text("super.users", none,
                               "Principals that need no ACL, separated by semicolons: `User:admin;User:CN=broker,O=example`.")),
    only(with_authorizer,
         flag("allow.everyone.if.no.acl.found", "false", "Permits every operation on a resource that no ACL matches.")),
    only(with_authorizer,
         words("early.start.listeners", list, none, "",
               "Listeners that serve super users before the ACLs are loaded; unset: `controller.listener.names`.")),
    // ---- topics ----
    number("num.partitions", int32, "1", 1, int_max, "Default partition count of a new topic."),
    number("default.replication.factor", int32, "1", 1, 32767, "Default replication factor of a new topic."),
    only(on_broker, flag("auto.create.topics.enable", "true",
                         "Whether a Metadata request creates an unknown topic, if the client also allows it.")),
    only(on_any_controller, flag("delete.topic.enable", "true", "Whether DeleteTopics is allowed.")),
    number("min.insync.replicas", int32, "1", 1, int_max, "Minimum in-sync replicas for a write with acks=all."),
    flag("unclean.leader.election.enable", "false", "Whether a replica outside the ISR may lead."),
    only(on_kraft_controller, number("unclean.leader.election.interval.ms", int64, "300000", 1, long_max,
                                     "Interval between unclean elections for leaderless partitions that allow them, in ms.")),
    only(
        on_kraft_node,
        number(
            "squall.unclean.recovery.timeout.ms", int32, none, 0, int_max,
            "How long an election after a total crash waits to compare all replicas' logs, in ms; 0: elect the last leader, as "
            "Kafka does; unset: twice `broker.session.timeout.ms`.")),
    // ---- log ----
    only(with_log_dirs_unset, words("log.dir", list, "/tmp/kafka-logs", "", "The log directory, if `log.dirs` is not set.")),
    only(with_log_dirs_in_use, words("log.dirs", list, none, "", "Comma-separated log directories; unset: `log.dir`.")),
    only(on_broker, words("cordoned.log.dirs", list, "", "",
                          "Entries of `log.dirs` that get no new replicas, or `*` for all (KIP-1066).")),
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
    only(on_broker,
         flag("log.cleaner.enable", "true", "Whether the log cleaner runs. Without it, compacted topics grow without limit.")),
    only(with_cleaner, number("log.cleaner.threads", int32, "1", 0, int_max,
                              "Logs that are cleaned concurrently, up to 64. They share the job threads.")),
    only(with_cleaner_threads,
         number("log.cleaner.backoff.ms", int64, "15000", 0, long_max, "How often an idle cleaner looks for work, in ms.")),
    only(with_cleaner_threads, number("log.cleaner.dedupe.buffer.size", int64, "134217728", 0, long_max,
                                      "Maximum memory of all the cleaner's offset maps, in bytes. A key takes 20 bytes.")),
    only(with_cleaner_threads,
         number("log.cleaner.io.buffer.load.factor", decimal, "0.9", 0, 1, "Share of an offset map that may be filled.")),
    only(with_cleaner_threads, number("log.cleaner.io.buffer.size", int32, "524288", 0, int_max,
                                      "Memory of all the cleaner's I/O buffers, in bytes.")),
    only(with_cleaner_threads, number("log.cleaner.io.max.bytes.per.second", decimal, "1.7976931348623157E308", 0, long_max,
                                      "Limit on the cleaner's reads plus writes, in bytes per second.")),
    number("log.index.size.max.bytes", int32, "10485760", 4, int_max, "Maximum size of a segment's offset index, in bytes."),
    number("log.index.interval.bytes", int32, "4096", 0, int_max, "Bytes of records between two index entries."),
    number("log.segment.delete.delay.ms", int64, "60000", 0, long_max,
           "Delay before a deleted segment's files are removed, in ms."),
    number("log.flush.interval.messages", int64, long_max_text, 1, long_max,
           "Records after which a partition is synced to disk."),
    number("log.flush.interval.ms", int64, none, 0, long_max,
           "Maximum time that records stay unsynced, in ms; unset: `log.flush.scheduler.interval.ms`."),
    number("log.flush.scheduler.interval.ms", int64, long_max_text, 1, long_max,
           "The value of `log.flush.interval.ms` if that is unset, in ms."),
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
    only(on_broker, number("fetch.max.bytes", int32, "57671680", 1024, int_max,
                           "Maximum bytes of records in a Fetch response. A larger first batch is still returned.")),
    only(on_broker, number("max.incremental.fetch.session.cache.slots", int32, "1000", 0, int_max,
                           "Maximum cached fetch sessions (KIP-227).")),
    no_effect(number("fetch.purgatory.purge.interval.requests", int32, "1000", 0, int_max,
                     "Accepted; no effect. A completed Fetch leaves the purgatory immediately.")),
    only(on_broker, number("max.request.partition.size.limit", int32, "2000", 1, int_max,
                           "Maximum partitions in a DescribeTopicPartitions response.")),
    // ---- producers ----
    only(on_broker, number("producer.id.expiration.ms", int32, "86400000", 1, int_max,
                           "How long the state of an idle producer id is kept, in ms.")),
    only(on_broker, number("producer.id.expiration.check.interval.ms", int32, "600000", 1, int_max,
                           "Interval between checks for expired producer ids, in ms.")),
    // ---- replication ----
    only(on_broker, number("replica.lag.time.max.ms", int64, "30000", 0, long_max,
                           "A follower that has not caught up for this long leaves the ISR, in ms. Must be at least "
                           "`replica.fetch.wait.max.ms`.")),
    only(on_broker, number("replica.fetch.max.bytes", int32, "1048576", 0, int_max, "Bytes a follower fetches per partition.")),
    only(on_broker, number("replica.fetch.response.max.bytes", int32, "10485760", 0, int_max,
                           "Maximum bytes in a response to a follower.")),
    only(on_broker, number("replica.fetch.min.bytes", int32, "1", 0, int_max, "Bytes that a follower's Fetch waits for.")),
    only(on_broker,
         number("replica.fetch.wait.max.ms", int32, "500", 0, int_max, "Maximum wait of a follower's Fetch, in ms.")),
    only(on_broker,
         number(
             "replica.fetch.backoff.ms", int32, "1000", 0, int_max,
             "Maximum backoff after a partition's fetch fails, in ms. The retry is sooner if the leader has not yet learned of "
             "its election.")),
    only(on_broker, number("replica.socket.receive.buffer.bytes", int32, "-1", -1, int_max,
                           "SO_RCVBUF of a follower's connections. -1: the kernel tunes it. Kafka's default is 65536.")),
    only(on_broker, number("replica.socket.timeout.ms", int32, "30000", 0, int_max, "Timeout of a follower's request, in ms.")),
    only(on_broker, number("num.replica.fetchers", int32, "1", 1, int_max, "Fetchers per source broker and log directory.")),
    only(on_broker, text("replica.selector.class", none,
                         "Chooses the replica that a consumer reads from (KIP-392). A name ending in "
                         "`RackAwareReplicaSelector` picks one in "
                         "the consumer's rack; unset: the leader.")),
    number("quota.window.num", int32, "11", 1, int_max, "Samples over which client quotas and connection rates are measured."),
    number("quota.window.size.seconds", int32, "1", 1, int_max, "Length of each of those samples, in seconds."),
    only(on_kraft_controller, number("controller.quota.window.num", int32, "11", 1, int_max,
                                     "Samples of controller mutations that a client may use at once.")),
    only(on_kraft_controller, number("controller.quota.window.size.seconds", int32, "1", 1, int_max,
                                     "Length of each of those samples, in seconds.")),
    only(on_broker, number("replication.quota.window.num", int32, "11", 1, int_max,
                           "Samples over which throttled replication is measured.")),
    only(on_broker, number("replication.quota.window.size.seconds", int32, "1", 1, int_max,
                           "Length of each replication throttle sample, in seconds.")),
    // ---- groups and transactions: in most server.properties ----
    only(
        on_broker,
        number(
            "offsets.topic.num.partitions", int32, "50", 1, int_max,
            "Partitions of the offsets topic, which is created at the first coordinator lookup. Do not change it afterwards.")),
    only(on_broker, number("offsets.topic.replication.factor", int16, "3", 1, 32767,
                           "Replication factor of the offsets topic. If set, groups have no coordinator until that many "
                           "brokers have registered. "
                           "The default is capped at the number of registered brokers.")),
    only(on_broker, number("offsets.topic.segment.bytes", int32, "104857600", 14, int_max,
                           "Size of a segment of the offsets topic, in bytes.")),
    only(
        on_broker,
        number(
            "offsets.topic.compression.codec", int32, "0", 0, 4,
            "Compression of the offsets topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd. Size limits apply after compression.")),
    no_effect(number("offsets.load.buffer.size", int32, "5242880", 1, int_max,
                     "Accepted; no effect. Groups are loaded 1 MiB at a time.")),
    only(on_broker,
         number("offsets.commit.timeout.ms", int32, "5000", 1, int_max,
                "Maximum wait for replication of the offsets topic before the client gets a retriable error, in ms.")),
    only(on_broker, number("offsets.retention.minutes", int32, "10080", 1, int_max,
                           "How long a group without members keeps its offsets, in minutes.")),
    only(on_broker, number("offsets.retention.check.interval.ms", int64, "600000", 1, long_max,
                           "Interval between checks for expired offsets, in ms.")),
    only(on_broker, number("offset.metadata.max.bytes", int32, "4096", 0, int_max,
                           "Maximum size of the metadata committed with an offset, in bytes.")),
    only(on_broker, number("group.initial.rebalance.delay.ms", int32, "3000", 0, int_max,
                           "How long a new group waits for more members, in ms. The wait repeats while members keep joining.")),
    only(on_broker, number("group.min.session.timeout.ms", int32, "6000", 0, int_max,
                           "Minimum session timeout that a member may request, in ms.")),
    only(on_broker, number("group.max.session.timeout.ms", int32, "1800000", 0, int_max,
                           "Maximum session timeout that a member may request, in ms.")),
    only(on_broker, number("group.max.size", int32, int_max_text, 1, int_max, "Maximum members of a classic group.")),
    only(on_broker, number("group.consumer.session.timeout.ms", int32, "45000", 1, int_max,
                           "Session timeout of the consumer protocol (KIP-848), in ms.")),
    only(on_broker, number("group.consumer.heartbeat.interval.ms", int32, "5000", 1, int_max,
                           "Heartbeat interval of the consumer protocol, in ms.")),
    number("group.consumer.min.session.timeout.ms", int32, "45000", 1, int_max,
           "Lower bound of a group's `consumer.session.timeout.ms`, in ms."),
    number("group.consumer.max.session.timeout.ms", int32, "60000", 1, int_max,
           "Upper bound of a group's `consumer.session.timeout.ms`, in ms."),
    number("group.consumer.min.heartbeat.interval.ms", int32, "5000", 1, int_max,
           "Lower bound of a group's `consumer.heartbeat.interval.ms`, in ms."),
    number("group.consumer.max.heartbeat.interval.ms", int32, "15000", 1, int_max,
           "Upper bound of a group's `consumer.heartbeat.interval.ms`, in ms."),
    only(on_broker, number("group.consumer.max.size", int32, int_max_text, 1, int_max,
                           "Maximum members of a group with the consumer protocol.")),
    only(on_broker,
         words("group.consumer.migration.policy", string, "bidirectional", "bidirectional,upgrade,downgrade,disabled",
               "The directions in which a non-empty group may convert between the classic and consumer protocols.")),
    only(
        on_broker,
        number("transaction.state.log.num.partitions", int32, "50", 1, int_max,
               "Partitions of `__transaction_state`, which is created at the first lookup of a transaction coordinator. Do not "
               "change it afterwards.")),
    only(on_broker, number("transaction.state.log.replication.factor", int16, "3", 1, 32767,
                           "Replication factor of `__transaction_state`. If set, transactions have no coordinator until that "
                           "many brokers have "
                           "registered. The default is capped at the number of registered brokers.")),
    only(on_broker,
         number("transaction.state.log.min.isr", int32, "2", 1, int_max,
                "`min.insync.replicas` of `__transaction_state`. The default is capped at the topic's replication factor.")),
    only(on_broker, number("transaction.state.log.segment.bytes", int32, "104857600", 14, int_max,
                           "Size of a segment of `__transaction_state`, in bytes.")),
    no_effect(number("transaction.state.log.load.buffer.size", int32, "5242880", 1, int_max,
                     "Accepted; no effect. Transactions are loaded 1 MiB at a time.")),
    only(on_broker, number("transaction.max.timeout.ms", int32, "900000", 1, int_max,
                           "The largest `transaction.timeout.ms` that a producer may request, in ms. After this time, a "
                           "leader aborts a transaction that no coordinator knows.")),
    only(on_broker, number("transaction.abort.timed.out.transaction.cleanup.interval.ms", int32, "10000", 1, int_max,
                           "Interval between checks for transactions that have exceeded their timeout, in ms.")),
    only(on_broker, number("transactional.id.expiration.ms", int32, "604800000", 1, int_max,
                           "How long an idle transactional id without an open transaction is kept, in ms.")),
    only(on_broker, number("transaction.remove.expired.transaction.cleanup.interval.ms", int32, "3600000", 1, int_max,
                           "Interval between checks for expired transactional ids, in ms.")),
    only(on_broker,
         number("squall.coordinator.slice.size", int16, "128", 1, 32767,
                "How many groups or transactional ids a timer or a topic deletion handles before other requests may run.")),
    only(on_broker, number("squall.transaction.initial.epoch", int16, "0", 0, 32766,
                           "For tests of epoch exhaustion: the first producer epoch of a new transactional id.")),
    only(on_broker,
         flag("transaction.partition.verification.enable", "true",
              "Whether a leader asks the coordinator if a partition is in the transaction before its first write (KIP-890).")),
    only(on_broker,
         number("add.partitions.to.txn.retry.backoff.max.ms", int32, "100", 0, int_max,
                "How long a leader retries adding a partition while the producer's previous transaction completes, in ms.")),
    only(on_broker,
         number("add.partitions.to.txn.retry.backoff.ms", int32, "20", 1, int_max, "Pause between those retries, in ms.")),
    // ---- Squall's own ----
    number("squall.log.scrub.bytes.per.second", int64, "4194304", 0, long_max,
           "Rate at which the scrubber reads segments to find corruption, for all partitions together; 0: disabled."),
    number("squall.log.scrub.interval.ms", int64, "3600000", 1, 31'536'000'000,
           "Time from the start of the broker, or from the end of a scrub, to the next scrub, in ms."),
    only(on_broker,
         flag("squall.log.skip.missing.start.enable", "true",
              "Whether a partition continues without its oldest segments if no replica has them; false: it stays offline.")),
    only(on_broker, number("squall.log.checkpoint.bytes", int64, "1048576", 0, long_max,
                           "How much a log must grow before it is flushed and gets a recovery checkpoint, in bytes. This is "
                           "checked every `log.flush.offset.checkpoint.interval.ms`. 0: never, as in Kafka.")),
    only(on_broker,
         number("squall.log.start.open.max", int32, "100", -1, int_max,
                "How many of the busiest logs in each log directory a start opens before the broker serves. It opens "
                "the others on demand and in the background. -1: all, as in Kafka.")),
    number("squall.metrics.port", int32, "0", 0, 65535, "Port of the Prometheus metrics endpoint; 0: disabled."),
    only(with_metrics_port, text("squall.metrics.host", "127.0.0.1", "Bind address of the metrics endpoint.")),
    number("squall.log.reserve.bytes", int64, none, 0, long_max,
           "Space set aside in each log directory so that the node can restart on a full disk, in bytes; at most 1/16 of the "
           "disk is taken. 0: none. Unset: 64 MiB."),
    only(on_broker,
         number("squall.max.pipelined.requests", int32, "1024", 1, 65536,
                "Maximum Produce requests of one connection that are in progress at once; 1: one at a time, as in Kafka.")),
    only(on_kraft_node,
         number("squall.quorum.fetch.max.bytes", int32, "8388608", 1, 8'388'608,
                "Maximum size of a metadata fetch or snapshot chunk, in bytes. A fetch returns at least one batch.")),
    number("squall.shutdown.grace.ms", int64, "5000", 0, long_max, "How long a shutdown waits for requests in flight, in ms."),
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
                                                   "errors.deadletterqueue.auto.create.topics.enable",
                                                   "errors.deadletterqueue.topic.name.prefix",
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
  for (const TopicConfigKey& row : topic_config_keys()) add(row.synonyms.front().broker_key);
  for (const std::string_view name : other_dynamic_keys) add(name);
  for (const ConfigKey& key : broker_table) {
    if (key.name.starts_with("log.cleaner.") && key.name != "log.cleaner.enable") add(key.name);
  }
  std::ranges::sort(keys, {}, &ConfigKey::name);
  return keys;
}

}  // namespace
}  // namespace key_rows

std::span<const ConfigKey> broker_config_keys() {
  static const std::vector<ConfigKey> keys = [] {
    std::vector<ConfigKey> all{std::begin(key_rows::broker_table), std::end(key_rows::broker_table)};
    for (const auto table :
         {behavior_config_keys(), tls_config_keys(), sasl_config_keys(), tiered_config_keys(), share_config_keys()})
      all.insert(all.end(), table.begin(), table.end());
    return all;
  }();
  return keys;
}

std::span<const ConfigKey> dynamic_broker_config_keys() {
  static const std::vector<ConfigKey> keys = key_rows::collect_dynamic_keys();
  return keys;
}

const ConfigKey* find_dynamic_broker_config_key(std::string_view name) {
  const bool is_listener_limit = key_after_listener_prefix(name).value_or("").starts_with("max.connection");
  if (is_reloadable_tls_key(name) || is_listener_limit) return find_broker_config_key(name);
  const std::span<const ConfigKey> keys = dynamic_broker_config_keys();
  const auto found = std::ranges::find(keys, name, &ConfigKey::name);
  return found == keys.end() ? find_passive_broker_key(name) : &*found;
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

}  // namespace squall::broker
