#include "harness/scenario/language/key_reference.h"

#include <array>

namespace squall::scenarios {
namespace {

constexpr auto cluster_key_help = std::to_array<KeyInfo>({
    {"brokers", "1", "up to 64, named broker-1 and so on, with ids from 1 and port 9092. With an ensemble the default is 0"},
    {"controllers", "0",
     "up to 9, named controller-1 and so on, with ids from 101 and port 9093. With 0, the single broker is also the "
     "controller"},
    {"first_broker_id", "1", "0 gives broker-1 the node id 0. Selectors and operator steps still refer to it as broker 1"},
    {"combined", "false", "the first brokers are also the controllers"},
    {"voters", R"("static")", R"("dynamic" allows voter changes (KIP-853))"},
    {"initial_voters", "", "with dynamic voters, the number of controllers that start as voters (default: all)"},
    {"transaction_version", "",
     "the level of `transaction.version` (KIP-890), 0 to 2 (default: 2). It is always 0 in ZooKeeper mode and in a migration"},
    {"ensemble", "0",
     "up to 9 ZooKeeper servers, named zookeeper-1 and so on, with port 2181. Brokers without `controllers` then run in "
     "ZooKeeper mode"},
    {"ensemble_config", "",
     "zoo.cfg keys: tickTime, initLimit, syncLimit, minSessionTimeout, maxSessionTimeout, snapCount, "
     "autopurge.snapRetainCount, maxClientCnxns"},
    {"racks", "", "number of racks, named rack-1 and so on. Brokers and dedicated controllers are each assigned round-robin"},
    {"config", "",
     "server.properties settings for every node, except the ids, roles, listeners, directories, quorum and ZooKeeper addresses "
     "and migration flag that the simulator sets"},
    {"broker_config", "", "settings for the brokers; on a combined node they override `controller_config`"},
    {"controller_config", "", "settings for the controllers"},
    {"properties", "", "a server.properties file to import, relative to the scenario file"},
    {"hardware", R"("nvme-10g")",
     "a cost profile from `squall list profiles`, or a .toml file from `squall calibrate`, relative to the scenario file"},
    {"costs", "", R"(overrides of single costs from `squall list costs`, such as costs.replica_role = "20us")"},
    {"shared_cores", "0", "run all servers on one host with this many cores. 0: each server has its own machine"},
    {"disks", "1", "log directories per broker, each on its own disk. A dedicated controller has one"},
    {"log_dir_depth", "0", "how many levels a log directory is below its disk's mount point. The server must create them"},
    {"disk_size", "", "size of each disk (default: the profile's)"},
    {"page_cache", "", "size of the page cache (default: the profile's)"},
    {"clock_skew", "", "initial error of the servers' wall clocks (default: none)"},
});

constexpr auto topic_key_help = std::to_array<KeyInfo>({
    {"name", "", "required"},
    {"partitions", "1", "number of partitions"},
    {"replication", "1", "replication factor, at most the number of brokers"},
    {"preload", "",
     R"(existing data: the size of one copy of all partitions, such as "500GB", or a time at the producers' rate, such as "7d")"},
    {"config", "", R"(topic settings, such as { retention.ms = "7d" })"},
});

constexpr auto workload_key_help = std::to_array<KeyInfo>({
    {"produce", "", "the topic to write to"},
    {"consume", "", R"(the topic to read, or several, such as ["orders", "payments"])"},
    {"admin", "", "a prefix for the topics that admin clients create, and the name of the topic that they operate on"},
    {"znodes", "", R"(the znode path under which ZooKeeper clients work, such as "/app")"},
    {"table", "", "a compacted topic, which clients write as a keyed table and restore"},
    {"transactions", "", "the topic to write to in transactions. Other kinds of workload, except `admin`, must not use it"},
    {"name", "", "used in selectors and reports (default: the kind and topic)"},
    {"clients", "1", "number of clients; they share the workload's `rate`"},
    {"start", R"("0s")", "when the workload starts"},
    {"stop", "", "when it stops (default: never)"},
    {"request_timeout", R"("5s")", "request.timeout.ms"},
    {"user", "",
     "with [security], its principal, which gets only the ACLs that the workload needs (default: a super user). Not for admin "
     "or znode clients"},
    {"quota", "",
     R"(of `user`: producer_byte_rate, consumer_byte_rate or request_percentage, such as { producer_byte_rate = "1MiB" })"},
    {"api_versions", R"("latest")",
     "\"random\" limits each Kafka client to a random version of each API, but none that lacks leader epochs or a feature that "
     "the workload uses"},
    {"rack", "",
     "the clients' rack, such as \"rack-2\". Consumers send it as client.rack. With RackAwareReplicaSelector they fetch from "
     "that rack's replica until an error, a leader change or `metadata_max_age`"},
});

constexpr auto client_key_help = std::to_array<KeyInfo>({
    {"client", R"("squall")",
     "squall, java or librdkafka: the library whose defaults and behaviour the clients have. The defaults listed here are "
     "those of squall"},
    {"properties", "",
     "your client's properties file, relative to the scenario. The workload's keys override it, and `client` defaults to java"},
    {"retry_backoff", R"("100ms")", "retry.backoff.ms: the wait before the first retry"},
    {"retry_backoff_max", R"("1s")", "retry.backoff.max.ms: the wait doubles up to this"},
    {"reconnect_backoff", R"("50ms")", "reconnect.backoff.ms"},
    {"reconnect_backoff_max", R"("1s")", "reconnect.backoff.max.ms"},
    {"connect_timeout", R"("10s")", "socket.connection.setup.timeout.ms; `request_timeout` also limits it"},
    {"metadata_max_age", R"("5m")", "metadata.max.age.ms"},
    {"buffer_size", R"("32MiB")", "buffer.memory; not for `consume`"},
    {"request_size", R"("1MiB")", "max.request.size; not for `consume`"},
    {"ack_timeout", R"("0s")", "how long a leader waits for replication; 0s: `request_timeout`. Not for `consume`"},
});

constexpr auto producer_key_help = std::to_array<KeyInfo>({
    {"rate", "", R"(records ("500/s") or bytes ("1MB/s", divided by the mean `record_size`) (default: unlimited))"},
    {"rate_changes", "",
     "up to 1,000 changes in time order, such as [{ at = \"10s\", to = \"2k/s\", over = \"5s\" }]. The optional `over` makes a "
     "linear ramp. Values must be fixed, and `to` positive"},
    {"acks", R"("all")", "all, 1 or 0"},
    {"idempotence", "true", R"(requires acks = "all" and at most 5 requests in flight; otherwise it is off by default)"},
    {"compression", R"("none")", "none, gzip, snappy, lz4 or zstd"},
    {"record_size", "128", "value bytes, at least 40; sampled per record"},
    {"keys", "0", "the key, sampled per record; 0: no key"},
    {"partition", R"("round-robin")",
     "round-robin, random, key, sticky, or default: by key if the record has one, else sticky"},
    {"batch_size", "16384", "batch.size"},
    {"linger", R"("0s")", "linger.ms"},
    {"in_flight", "5", "max.in.flight.requests.per.connection"},
    {"delivery_timeout", R"("30s")", "delivery.timeout.ms"},
    {"retries", "2147483647", "retries of a batch"},
    {"max_block", R"("2s")", "max.block.ms: how long a send waits for metadata or buffer space"},
    {"buffer_records", "0", "queue.buffering.max.messages: further records fail at once; 0: unlimited"},
    {"sticky_linger", R"("10ms")", "sticky.partitioning.linger.ms; only librdkafka uses it"},
    {"churn", "", R"(new idempotent producers, such as "1000/s"; at most one per record (default: none))"},
    {"first_sequence", "0",
     "where sequence numbers continue, under a new producer id, after a partition's first batch; they wrap after 2147483647"},
    {"headers", "0", "headers per record"},
    {"records", "0", "number of records to send; 0: unlimited"},
});

constexpr auto consumer_key_help = std::to_array<KeyInfo>({
    {"group", "", "a consumer group, which several workloads may share"},
    {"mode", R"("assign")", "without a group, the partitions are divided among the clients"},
    {"from", R"("start")", "earliest, latest, or start: like earliest, but after a topic's `preload`"},
    {"max_wait", R"("500ms")", "fetch.max.wait.ms"},
    {"min_bytes", "1", "fetch.min.bytes"},
    {"max_bytes", "1048576", "max.partition.fetch.bytes"},
    {"fetch_size", R"("50MiB")", "fetch.max.bytes"},
    {"fetch_backoff", R"("0s")", "fetch.error.backoff.ms, a fixed wait after a failed fetch; 0s: `retry_backoff` applies"},
    {"think", R"("0s")", "without a group, the delay between polls; sampled per poll"},
    {"rewind", "0", "without a group, the probability per poll of seeking to a partition's log start"},
});

constexpr auto member_key_help = std::to_array<KeyInfo>({
    {"protocol", R"("eager")",
     "eager, cooperative (KIP-429) or consumer (KIP-848). Consumer members can share a group with either of the others"},
    {"assignor", "",
     "eager: range (the default, and the fallback if members disagree), roundrobin or sticky. KIP-848: uniform (the default) "
     "or range"},
    {"instance_ids", "false", "static membership (KIP-345)"},
    {"regex", "false", "KIP-848 members subscribe by a regular expression that matches the topic; other protocols ignore it"},
    {"session_timeout", R"("45s")", "session.timeout.ms; KIP-848 uses the brokers' setting instead"},
    {"heartbeat_interval", R"("3s")", "heartbeat.interval.ms; KIP-848 uses the brokers' setting instead"},
    {"max_poll_interval", R"("5m")", "max.poll.interval.ms"},
    {"commit", R"("auto")", "auto, or manual to commit after each poll"},
    {"commit_interval", R"("5s")", "auto.commit.interval.ms"},
    {"poll_records", "500", "max.poll.records"},
    {"work", R"("0s")", "processing time, sampled per record"},
    {"partition_work", "", R"(`work` for single partitions, such as { 0 = "50ms" })"},
    {"work_start", R"("0s")", "when `work` and `partition_work` start to apply. Until then, processing takes no time"},
    {"rewind_at", R"("0s")", "when each member seeks its partitions to the log start, once; 0s: never"},
    {"poison", "0", "probability that a record crashes its consumer. The record is skipped after three crashes"},
    {"stay", R"("0s")",
     "time until a member leaves, sampled at each use; 0s: never. A fixed time restarts all members together"},
    {"away", R"("1s")", "time until it rejoins, sampled at each use"},
    {"abandon", "0", "probability that a member crashes before a step of a rebalance, or, per second, with a commit in flight"},
    {"lose_response", "0",
     "probability that a member misses a response of its coordinator, reconnects and repeats the request"},
    {"zombie_commit", "0", "probability per second that a member repeats a commit from an earlier generation or member id"},
    {"resubscribe", "0",
     "probability per second that a member drops or resumes its subscription; ignored by static classic members"},
    {"stray_request", "0",
     "probability per second that a member sends a late request of an earlier membership, or describes or tries to delete its "
     "group or an offset"},
    {"assign_time", R"("0s")", "time that the leader of a classic group takes to assign partitions, sampled at each use"},
});

constexpr auto table_key_help = std::to_array<KeyInfo>({
    {"rate", "", "writes and deletes, at random intervals (default: 50/s)"},
    {"keys", R"x("uniform(1, 30)")x", "the key, sampled per write; it selects the partition"},
    {"deletes", R"("20%")", "probability that a write is a tombstone"},
    {"record_size", "128", "value bytes, at least 40; sampled per write"},
    {"compression", R"("none")", "none, gzip, snappy, lz4 or zstd"},
    {"batch_size", "16384", "batch.size"},
    {"linger", R"("0s")", "linger.ms"},
    {"in_flight", "5", "max.in.flight.requests.per.connection, at most 5: the producer is idempotent"},
    {"delivery_timeout", R"("30s")", "delivery.timeout.ms, and the time limit of a restore"},
    {"max_block", R"("2s")", "max.block.ms; with transactions, `delivery_timeout` applies instead"},
    {"restore_interval", R"("1s")", "time between a client's restores of a random partition; sampled at each use"},
    {"max_bytes", "1048576", "maximum bytes per fetch of a restore"},
    {"think", R"("0s")", "the delay between the polls of a restore; sampled per poll"},
    {"transaction_size", "0", "writes per transaction, sampled at each use; 0: no transactions"},
    {"abort", R"("25%")", "probability that a transaction is aborted"},
    {"transaction_timeout", R"("10s")", "transaction.timeout.ms"},
});

constexpr auto admin_key_help = std::to_array<KeyInfo>({
    {"operations", "",
     "required. On the clients' own topics: create-topic, delete-topic, add-partitions, alter-config, describe, recreate-topic "
     "(creates a deleted or existing topic). On the named topic: delete-records, list-offsets (at or near a record's "
     "timestamp), reassign (starts or cancels a random reassignment), elect-leader (preferred), "
     "move-replica (to a random log directory of its broker; see `disks`), widen-topic (adds a "
     "partition). Rare requests: replace-topic (deletes and creates an own topic while it is consumed), repeat-fetch (repeats "
     "or "
     "skips an epoch of a fetch session), wrong-epoch (a leader's request to a KRaft controller, with a wrong epoch), "
     "large-assignment (up to 16 KiB, in a group of its own). Rounds of boundary and invalid requests for the check "
     "`api_conforms`, on own topics and groups: test-records, test-topics, test-cluster, test-groups. With [security], for "
     "`nothing_without_grant`: test-access"},
    {"rate", "", "mean rate of operations, with exponential intervals (default: 5/s)"},
    {"topics", "4", "maximum number of own topics"},
    {"topic_replication", "3", "replication factor of own topics, limited to the number of brokers"},
});

constexpr auto znode_key_help = std::to_array<KeyInfo>({
    {"operations", "",
     "on the shared znodes: create, set, delete, read, watch (getData or exists), sync (then a read). Also sequential and "
     "ephemeral (create a client's own znodes), list (all ephemeral ones) and multi (like a controller, writes conditionally "
     "on the version of the znode `epoch`, or increments it). test-znodes sends a round of random requests on an own subtree, "
     "for the check `api_conforms`. Listing one twice doubles its frequency (default: all but test-znodes)"},
    {"rate", "", "mean rate of operations, with exponential intervals (default: 100/s)"},
    {"paths", "8", "number of shared znodes"},
    {"data_size", "64", "bytes, at least 40; sampled per write"},
    {"in_flight", "10", "concurrent requests per client"},
    {"session_timeout", R"("6s")", "the ensemble grants 2 to 20 ticks. An expired session is replaced"},
});

constexpr auto transaction_key_help = std::to_array<KeyInfo>({
    {"rate", "", "mean rate of transactions (default: 10/s)"},
    {"transaction_size", "4", "records per transaction, each to a random partition; sampled per transaction"},
    {"work", R"("0s")", "pause in the middle of a transaction; sampled per transaction"},
    {"transaction_timeout", R"("10s")", "transaction.timeout.ms"},
    {"transaction_protocol", R"("latest")",
     "latest uses transaction.version 2 if the cluster has it; old behaves like a client from before Kafka 4.0"},
    {"abort", "0", "probability that the application aborts a transaction"},
    {"abandon", "0",
     "probability that the application crashes in a transaction. Half of the restarts use a new transactional id, so the "
     "transaction must time out"},
    {"zombie", "0",
     "probability that the application continues a transaction after a successor has taken its transactional id, or after a "
     "stall longer than `transaction_timeout` (in a pipeline, `max_poll_interval`)"},
    {"hold", "0",
     "probability that the application pauses after a slow request, for up to 80% of `transaction_timeout`. A delayed copy of "
     "the "
     "request then arrives before or during the next transaction"},
    {"readers", "1", "number of the clients that also read the topic with read_committed"},
    {"max_bytes", "1048576", "max.partition.fetch.bytes of those readers"},
    {"record_size", "128", "value bytes, at least 40; sampled per record"},
    {"compression", R"("none")", "none, gzip, snappy, lz4 or zstd"},
    {"batch_size", "16384", "batch.size"},
    {"linger", R"("0s")", "linger.ms"},
    {"delivery_timeout", R"("30s")",
     "delivery.timeout.ms. A call that takes `request_timeout` longer restarts the application"},
});

constexpr auto pipeline_key_help = std::to_array<KeyInfo>({
    {"input", "", "the topic to consume with read_committed. A `produce` or an earlier `transactions` workload must write it"},
    {"protocol", R"("eager")", "the group protocol: eager, cooperative or consumer"},
    {"session_timeout", R"("10s")", "session.timeout.ms; KIP-848 uses the brokers' setting instead"},
    {"max_poll_interval", R"("15s")", "max.poll.interval.ms"},
    {"poll_records", "500", "max.poll.records, which replaces `transaction_size`"},
});

constexpr auto fault_key_help = std::to_array<KeyInfo>({
    {"name", "", "used by `after` and in reports"},
    {"at", "", "triggers at this time"},
    {"on", "",
     "triggers at the Nth matching event, such as { event = \"segment-rolled\", count = 3, where = { partition = \"orders-0\" "
     "} }. `where` takes the fields from `squall list events` and the emitting `node`. `disk` or `probe` in place of `event` "
     "counts disk calls or coverage probes; `during` limits it to \"start-up\" or \"shutdown\""},
    {"after", "", R"(triggers when another fault starts ("NAME") or ends ("end of NAME"))"},
    {"every", "", "triggers repeatedly, alone or after another trigger"},
    {"delay", R"("0s")", "time from the trigger to the action"},
    {"times", "", "maximum number of injections (default: 1, or unlimited with `every`)"},
    {"chance", "1", "probability that a run includes the fault"},
    {"spare_last_copy", "false", "a destructive fault skips a server that holds the last good copy of some data"},
});

constexpr auto swarm_key_help = std::to_array<KeyInfo>({
    {"faults", "", R"(required: the fault actions to sample from, such as ["pause", "crash"])"},
    {"count", "", "required: number of faults"},
    {"between", "", "required: delay before each fault"},
    {"kinds", "", "size of the random subset of `faults` that a run uses (default: all)"},
    {"for", "", "duration of each fault (default: the action's own)"},
    {"spare_last_copy", "true", "as in [[fault]]"},
});

constexpr auto link_key_help = std::to_array<KeyInfo>({
    {"topics", "", R"(the topics to mirror, such as ["orders"] (default: all declared topics))"},
    {"config", "", "the link's settings, such as { sync.interval.ms = 200 }"},
});

constexpr auto destination_key_help = std::to_array<KeyInfo>({
    {"brokers", "1", "up to 9, named destination-1 and so on"},
    {"controllers", "0",
     "up to 5 dedicated controllers, named destination-controller-1 and so on. With 0, the first broker is the controller, or "
     "the first three of three or more are"},
    {"config", "", "server.properties settings that differ from those in [cluster]"},
});

constexpr auto wan_key_help = std::to_array<KeyInfo>({
    {"latency", R"("20ms")", "in each direction"},
    {"bandwidth", "0", "bytes per second in each direction, shared by all connections. 0: no limit"},
});

constexpr auto migration_key_help = std::to_array<KeyInfo>({
    {"at", R"("0s")", "start time"},
    {"back_at", "", "rollback time. If it is set, the irreversible last step is never taken"},
});

constexpr auto security_key_help = std::to_array<KeyInfo>({
    {"protocol", R"("SASL_SSL")", R"(of every listener; or "SASL_PLAINTEXT", or "SSL" with client certificates)"},
    {"mechanism", R"("SCRAM-SHA-256")", R"(of the workloads' users; or "SCRAM-SHA-512", "PLAIN" or "OAUTHBEARER")"},
});

constexpr auto store_key_help = std::to_array<KeyInfo>({
    {"latency", R"x("uniform(10ms, 40ms)")x", "round-trip time, sampled for each request"},
    {"bandwidth", R"("100MB")", "bytes per second of each request"},
    {"page_size", "1000", "the most entries in one page of a listing"},
});

constexpr auto impact_key_help = std::to_array<KeyInfo>({
    {"lost_max", "",
     "lost acknowledged records; checked when a loss is detected, or for acks = 0 and corruption at the final read"},
    {"duplicates_max", "", "duplicated records; checked when a copy is read"},
    {"expired_max", "", "records that retention removed before they were read; checked when a consumer skips them or stops"},
    {"outage_max", "", R"(longest write outage, such as "< 5s"; checked every 100 ms)"},
    {"lag_max", "", "consumer lag, as a time or a record count; checked every 100 ms"},
    {"latency_p99_max", "", "p99 produce latency; checked when the producers have finished"},
    {"read_outage_max", "", "longest read outage; checked while it lasts"},
    {"skipped_max", "", "records that offset resets skipped; checked after each reset"},
    {"under_replicated_max", "", "longest time that a partition is under-replicated; the run continues until it is known"},
    {"below_min_isr_max", "", R"(longest time that a partition is below min.insync.replicas; "0s" allows none)"},
    {"leader_imbalance_max", "",
     "time until all partitions have their preferred leaders again; the run continues until it is known"},
    {"rebuild_max", "", "time that a running broker needs to catch up; the run continues until it is known; simulator only"},
    {"disk_space_max", "", R"(disk space of a broker, such as "500GB", or of its fullest disk, such as "80%"; simulator only)"},
    {"disk_load_max", "", R"(load of a broker's disk over 10 s, such as "200MB/s" or "80%"; simulator only)"},
    {"network_load_max", "", R"(traffic of a broker in one direction over 10 s, such as "1GB/s" or "80%"; simulator only)"},
    {"producer_ids_max", "", "producer ids that a broker keeps, summed over its replicas; simulator only"},
    {"torn_max", "", "transactions that are partly visible, or committed and invisible; checked at the final read"},
    {"aborted_reads_max", "", "visible records of aborted transactions; checked at the final read"},
    {"link_lag_max", "", "lag of a cluster link, as a time or a record count; checked every 100 ms"},
    {"failover_lost_max", "", "committed records of the source that the destination lacks; checked when a failover ends"},
    {"recovery_time_max", "",
     "time from the region loss, or else from the start of the failover or promotion, until all moved clients work; checked "
     "every 100 ms"},
    {"allow_findings", "",
     R"(`squall serve` only: application findings that do not fail the run, such as ["retry_duplicates"])"},
    {"forbid_findings", "", R"(`squall serve` only: warnings that fail the run too, such as ["offset_rewind"])"},
});

constexpr auto recovery_key_help = std::to_array<KeyInfo>({
    {"available_after_heal", "", "time until every partition accepts and returns a write (default: run.heal)"},
    {"full_isr_after_heal", "",
     "time until all brokers are unfenced and each partition has had a leader and a full ISR (default: replica.lag.time.max.ms "
     "+ broker.session.timeout.ms)"},
    {"groups_settle_after_heal", "",
     "time until every group is in one generation with all partitions assigned (default: derived from the group's timeouts)"},
    {"migrated_after_heal", "", R"(time until the migration or rollback ends; "0s": before the heal (default: 2 minutes))"},
    {"produce_latency_max", "", "latency of one batch, in every acks mode"},
    {"unavailable_max", "", "time between two acknowledgements of a workload"},
    {"controller_failover", "", "time without a running active controller, sampled every 100 ms"},
    {"events", "",
     "event counts from workload start to the heal, such as { controller-elected = \">= 2\", isr-shrunk = 0 }; also \"<= 5\" "
     "or \"2..5\". Too many fail the run; too few make it inconclusive"},
});

constexpr auto activity_key_help = std::to_array<KeyInfo>({
    {"acked_min", "1", "records acknowledged, if there is a producer"},
    {"read_min", "1", "records read, if there is a consumer"},
    {"faults_min", "", "faults that had an effect (default: 1 if there are faults)"},
    {"operations_min", "", "successful admin or znode operations; at least 1 if there is such a workload"},
    {"committed_min", "1", "transactions committed, if there is such a workload"},
    {"uploads_min", "1", "segments copied to the object store, if there is a [store]"},
    {"remote_reads_min", "1", "fetches served from the object store, if there is a [store]; the final read counts"},
    {"produce_latency_min", "", R"(longest produce latency, such as "> 2s")"},
    {"unavailable_min", "", "longest time between two acknowledgements"},
    {"expired_min", "0", "records that retention removed before they were read"},
    {"enforced", "false",
     "true: faults must not wholly waive any safety check. A list of check names: each must enforce at least one comparison"},
    {"waivers", "", "a list of waiver rule ids; each rule must be opened at least once"},
});

constexpr auto run_key_help = std::to_array<KeyInfo>({
    {"duration", R"("60s")", "length of the fault phase"},
    {"heal", R"("30s")",
     "time allowed for recovery. After a power cut, a broker first waits for its old session (9 s) to expire"},
    {"seeds", "1", R"(a sweep's seeds, such as "1..200". A single run uses the first)"},
    {"scale", "1", R"(one simulated record or byte stands for this many; "auto" chooses the factor)"},
    {"core", "0", R"(share of runs with a partial heal, such as "20%")"},
});

constexpr auto key_tables = std::to_array<KeyTable>({
    {"cluster",
     "[cluster]: the servers. Node counts may be distributions that start at 1 or more; the scenario must be valid for the "
     "smallest value",
     cluster_key_help},
    {"topic", "[[topic]]: a topic that is created at startup", topic_key_help},
    {"workload",
     "[[workload]]: clients of one kind. Set exactly one of `produce`, `consume`, `transactions`, `admin`, `znodes` and "
     "`table`",
     workload_key_help},
    {"client library", "[[workload]] with `produce`, `consume`, `table` or `transactions`", client_key_help},
    {"producer", "[[workload]] with `produce`", producer_key_help},
    {"consumer", "[[workload]] with `consume`", consumer_key_help},
    {"group member", "[[workload]] with `consume` and `group`. After the heal, members stay and process without delay",
     member_key_help},
    {"admin client",
     "[[workload]] with `admin`. A multi-node cluster's topic listings are checked only at the end, because a broker's "
     "metadata may be stale",
     admin_key_help},
    {"znode client", "[[workload]] with `znodes`", znode_key_help},
    {"table client", "[[workload]] with `table`. No other kind of workload may use its topic", table_key_help},
    {"transactional producer", "[[workload]] with `transactions`. After the heal, it commits every transaction",
     transaction_key_help},
    {"pipeline",
     "[[workload]] with `transactions` and `input`: each transaction writes one record per input record of a poll, and commits "
     "the offsets. The workload's `name` is its group",
     pipeline_key_help},
    {"fault", "[[fault]]: a trigger and exactly one action from `squall list faults`", fault_key_help},
    {"swarm",
     "[swarm]: random faults with their default parameters. In a multi-node cluster they target any.server, and links from "
     "any.node to any.server",
     swarm_key_help},
    {"link", "[link]: a second cluster mirrors topics and group offsets of the one in [cluster], the source", link_key_help},
    {"destination", "[destination]: the second cluster of a [link]. It has the source's hardware and settings",
     destination_key_help},
    {"wan", "[wan]: the network between the servers of the two clusters of a [link]", wan_key_help},
    {"migration",
     "[migration]: a cluster with `ensemble`, `brokers` and `controllers` starts in ZooKeeper mode and migrates to KRaft",
     migration_key_help},
    {"security", "[security]: a KRaft cluster with secured listeners and an authorizer", security_key_help},
    {"store", "[store]: a simulated S3 store, and tiered storage on all brokers. Topics opt in with `remote.storage.enable`",
     store_key_help},
    {"impact bounds", "[expect]: limits on what clients experience. A breach fails the check with the key's name",
     impact_key_help},
    {"recovery bounds", R"([expect]: limits on recovery and availability, with times such as "< 10s")", recovery_key_help},
    {"minimum activity",
     "[expect]: a run that misses one of these is inconclusive. The simulator's own probe writes do not count",
     activity_key_help},
    {"run", "[run]", run_key_help},
});

constexpr auto selector_help = std::to_array<SelectorInfo>({
    {"broker.1", "the broker with this id"},
    {"any.broker", "a random broker"},
    {"all.brokers", "all brokers"},
    {"controller.1", "one KRaft controller, counted from 1; in ZooKeeper mode, the broker with this id"},
    {"any.controller", "a random controller; in ZooKeeper mode, a random broker"},
    {"all.controllers", "all controllers; in ZooKeeper mode, all brokers"},
    {"controller.active", "the active controller, if there is one; in ZooKeeper mode it is a broker"},
    {"controller.standby",
     "a random running controller that is not active; in ZooKeeper mode, a running broker other than the controller"},
    {"zookeeper.1", "one ZooKeeper server, counted from 1"},
    {"any.zookeeper", "a random ZooKeeper server"},
    {"all.zookeepers", "all ZooKeeper servers"},
    {"zookeeper.leader", "the ensemble's leader, if there is one"},
    {"zookeeper.follower", "a random running ZooKeeper server that is not the leader"},
    {"any.server", "a random node that is not a client"},
    {"all.servers", "all nodes except clients"},
    {"client.1", "one client, counted from 1 in workload order"},
    {"any.client", "a random client"},
    {"all.clients", "all clients"},
    {"client(NAME)", "a random client of the workload with this name; in `squall serve` also the client with this `client.id`"},
    {"clients(NAME)", "all clients of that workload; in `squall serve` also all whose `client.id` matches `PREFIX*`"},
    {"any.node", "a random server or client"},
    {"all.nodes", "all servers and clients"},
    {"rack.1", "the rack's servers and clients; server faults such as `crash` skip the clients"},
    {"leader(orders/0)", "the partition's leader, if there is one"},
    {"follower(orders/0)", "a random follower of the partition"},
    {"in_sync_follower(orders/0)", "a random follower in its ISR"},
    {"coordinator(GROUP)", "the group's coordinator"},
    {"destination(any.broker)", "what the selector inside names in the destination cluster of a [link]; others never do"},
    {"event.node", "the node whose event, disk call or probe triggered the fault; needs `on`"},
});

}  // namespace

std::span<const KeyTable> all_key_tables() { return key_tables; }
std::span<const SelectorInfo> all_selectors() { return selector_help; }

}  // namespace squall::scenarios
