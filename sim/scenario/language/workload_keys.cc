// The keys of [[workload]]. parse_workload.cc selects the kind and the client, and has the rules that involve several keys.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/client_profile.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace schema {
namespace {

constexpr KindSet producers = kinds(WorkloadKind::produce);
constexpr KindSet consumers = kinds(WorkloadKind::consume);
constexpr KindSet writers = producers | kinds(WorkloadKind::table, WorkloadKind::transactions);

constexpr Heading workload_keys{"workload",
                                "[[workload]]: clients of one kind. Set exactly one of `produce`, `consume`, `transactions`, "
                                "`admin`, `znodes`, `table` and `feed`"};
constexpr Heading client_keys{"client library", "[[workload]] with `produce`, `consume`, `table` or `transactions`",
                              writers | consumers};
constexpr Heading producer_keys{"producer", "[[workload]] with `produce`", producers};
constexpr Heading consumer_keys{"consumer", "[[workload]] with `consume`", consumers};
constexpr Heading member_keys{"group member",
                              "[[workload]] with `consume` and `group`. After the heal, members stay and process without delay",
                              consumers};
constexpr Heading admin_keys{"admin client",
                             "[[workload]] with `admin`. A multi-node cluster's topic listings are checked only at the end, "
                             "because a broker's metadata may be stale",
                             kinds(WorkloadKind::admin)};
constexpr Heading znode_keys{"znode client", "[[workload]] with `znodes`", kinds(WorkloadKind::znodes)};
constexpr Heading table_keys{"table client", "[[workload]] with `table`. No other kind of workload may use its topic",
                             kinds(WorkloadKind::table)};
constexpr Heading transaction_keys{"transactional producer",
                                   "[[workload]] with `transactions`. After the heal, it commits every transaction",
                                   kinds(WorkloadKind::transactions)};
constexpr Heading pipeline_keys{"pipeline",
                                "[[workload]] with `transactions` and `input`: each transaction writes one record per input "
                                "record of a poll, and commits the offsets. The workload's `name` is its group",
                                kinds(WorkloadKind::transactions)};

// By the values of AdminOperation and ZnodeOperation.
constexpr auto admin_operation_names = std::to_array<std::string_view>(
    {"create-topic", "delete-topic",    "add-partitions", "delete-records",    "alter-config",
     "describe",     "list-offsets",    "reassign",       "elect-leader",      "recreate-topic",
     "widen-topic",  "replace-topic",   "repeat-fetch",   "wrong-epoch",       "large-assignment",
     "move-replica", "test-records",    "test-topics",    "test-cluster",      "test-groups",
     "test-access",  "test-pipelining", "test-lifecycle", "test-transactions", "test-admin"});
constexpr auto znode_operation_names = std::to_array<std::string_view>(
    {"create", "set", "delete", "multi", "read", "sync", "watch", "list", "sequential", "ephemeral", "test-znodes"});

// An empty `usual` makes the key required.
template <class Operation>
void add_operations(Keys& keys, std::vector<Operation>& list, std::span<const std::string_view> known,
                    const std::vector<Operation>& usual, std::string_view help) {
  Key& row = keys.add("operations", {}, one_of(known), "", help);
  row.reads([&list, known, usual](Section& in, KeyName key) {
    if (!in.has(key)) {
      list = usual;
      if (usual.empty()) in.require(key, fmt::format("an array of operations, such as [\"{}\"]", known.front()));
      return;
    }
    const toml::array* array = in.node(key)->as_array();
    if (array == nullptr || array->empty()) return in.fail(key, "must be an array of operations");
    for (const toml::node& element : *array) {
      const std::string word = element.value_or(std::string{});
      const auto found = std::ranges::find(known, word);
      if (found == known.end()) {
        return in.errors().report(place_of(element), in.path_of(key),
                                  fmt::format("unknown operation \"{}\"{}", word, suggestion(word, known)));
      }
      list.push_back(static_cast<Operation>(found - known.begin()));
    }
  });
  row.writes([&list, known, usual](Table& out, KeyName key) {
    std::vector<std::string> listed;
    listed.reserve(list.size());
    for (const Operation one : list) listed.emplace_back(known[static_cast<std::size_t>(one)]);
    if (list != usual) out.words(key, listed);
  });
}

void add_identity_keys(Keys& keys, WorkloadSpec& spec) {
  const auto add_kind = [&](WorkloadKind kind, std::string_view help) {
    keys.add(workload_kind_names[static_cast<std::size_t>(kind)], "", help)
        .only(kinds(kind))
        .writes([&](Table& out, KeyName key) {
          std::vector<std::string> topics = spec.more_topics;
          topics.insert(topics.begin(), spec.topic);
          topics.size() == 1 ? out.word(key, spec.topic) : out.words(key, topics);
        });
  };
  add_kind(WorkloadKind::produce, "the topic to write to");
  add_kind(WorkloadKind::consume, R"(the topic to read, or several, such as ["orders", "payments"])");
  add_kind(WorkloadKind::admin,
           "a prefix for the topics that admin clients create, and the name of the topic that they operate on");
  add_kind(WorkloadKind::znodes, R"(the znode path under which ZooKeeper clients work, such as "/app")");
  add_kind(WorkloadKind::table, "a compacted topic, which clients write as a keyed table and restore");
  add_kind(WorkloadKind::transactions,
           "the topic to write to in transactions. Other kinds of workload, except `admin`, must not use it");
  keys.under(client_keys);
  keys.add("client", "squall",
           "squall, java or librdkafka: the library whose defaults and behaviour the clients have. The defaults listed here "
           "are those of squall")
      .writes([&](Table& out, KeyName key) {
        if (spec.client != ClientProfile::squall) out.word(key, client_profile_names[static_cast<std::size_t>(spec.client)]);
      });
  keys.add("properties", "",
           "your client's properties file, relative to the scenario. The workload's keys override it, and `client` defaults to "
           "java");
  keys.under(workload_keys);
  keys.add("name", &spec.name, any_text(), "", "used in selectors and reports (default: the kind and topic)")
      .keeps_place(spec.name_place)
      .writes([&](Table& out, KeyName key) {
        if (!spec.name.empty() && spec.name != default_workload_name(spec)) out.word(key, spec.name);
      });
  add_operations(
      keys.under(admin_keys), spec.operations, admin_operation_names, {},
      "required. On the clients' own topics: create-topic, delete-topic, add-partitions, alter-config, describe, "
      "recreate-topic (creates a deleted or existing topic). On the named topic: delete-records, list-offsets (at or near a "
      "record's timestamp), reassign (starts or cancels a random reassignment), elect-leader (preferred), move-replica (to a "
      "random log directory of its broker; see `disks`), widen-topic (adds a partition). Rare requests: replace-topic (deletes "
      "and creates an own topic while it is consumed), repeat-fetch (repeats or skips an epoch of a fetch session), "
      "wrong-epoch (a leader's request to a KRaft controller, with a wrong epoch), large-assignment (up to 16 KiB, in a group "
      "of its own). Rounds of boundary and invalid requests for the check `api_conforms`, on own topics and groups: "
      "test-records, test-topics, test-cluster, test-groups, test-pipelining, test-lifecycle, test-admin, test-transactions "
      "(needs a transactional workload). With [security], for `nothing_without_grant`: test-access");
  using enum ZnodeOperation;
  add_operations(
      keys.under(znode_keys), spec.znode_operations, znode_operation_names,
      {create, set, remove, multi, read, sync, watch, list, sequential, ephemeral},
      "on the shared znodes: create, set, delete, read, watch (getData or exists), sync (then a read). Also sequential and "
      "ephemeral (create a client's own znodes), list (all ephemeral ones) and multi (like a controller, writes conditionally "
      "on the version of the znode `epoch`, or increments it). test-znodes sends a round of random requests on an own subtree, "
      "for the check `api_conforms`. Listing one twice doubles its frequency (default: all but test-znodes)");
  keys.under(consumer_keys);
  keys.add("group", &spec.group, any_text(), "", "a consumer group, which several workloads may share")
      .keeps_place(spec.group_place);
  keys.under(pipeline_keys);
  keys.add("input", &spec.input, any_text(), "",
           "the topic to consume with read_committed. A `produce` or an earlier `transactions` workload must write it");
  add_user_keys(keys.under({workload_keys.name, workload_keys.help, client_keys.kinds}), spec);
}

void add_load_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(admin_keys);
  keys.add("rate", &spec.rate, rate(), "", "mean rate of operations, with exponential intervals (default: 5/s)");
  keys.under(znode_keys);
  keys.add("rate", &spec.rate, rate(), "", "mean rate of operations, with exponential intervals (default: 100/s)");
  keys.under(table_keys).add("rate", &spec.rate, rate(), "", "writes and deletes, at random intervals (default: 50/s)");
  keys.under(transaction_keys).add("rate", &spec.rate, rate(), "", "mean rate of transactions (default: 10/s)");
  keys.under(producer_keys);
  // A byte rate needs `record_size`, so `parse_producer_rate` reads `rate` and `rate_changes` after the rows.
  keys.add("rate", &spec.rate, rate(), "",
           R"(records ("500/s") or bytes ("1MB/s", divided by the mean `record_size`) (default: unlimited))")
      .reads([](Section& in, KeyName key) { in.know(key); });
  keys.add("churn", &spec.churn, rate(), "",
           R"(new idempotent producers, such as "1000/s"; at most one per record (default: none))");
  keys.add("rate_changes", "",
           "up to 1,000 changes in time order, such as [{ at = \"10s\", to = \"2k/s\", over = \"5s\" }]. The optional `over` "
           "makes a linear ramp. Values must be fixed, and `to` positive")
      .writes([&](Table& out, KeyName key) {
        for (const RateChange& change : spec.rate_changes) {
          Table table;
          write_value(table, "at", Value::fixed(change.at.count(), Unit::duration));
          write_value(table, "to", Value::fixed(change.to, Unit::rate));
          if (change.over != 0s) write_value(table, "over", Value::fixed(change.over.count(), Unit::duration));
          out.append(key, table);
        }
      });
  keys.under(member_keys);
  keys.add("partition_work", "", R"(`work` for single partitions, such as { 0 = "50ms" })")
      .reads([&](Section& in, KeyName) { parse_partition_work(in, spec); })
      .writes([&](Table& out, KeyName key) {
        Table table;
        for (const auto& [index, time] : spec.partition_work) write_value(table, std::to_string(index), time);
        if (!table.empty()) out.table(key, table);
      });
  keys.under(workload_keys);
  keys.add("rack", "",
           "the clients' rack, such as \"rack-2\". Consumers send it as client.rack. With RackAwareReplicaSelector they fetch "
           "from that rack's replica until an error, a leader change or `metadata_max_age`")
      .reads([&](Section& in, KeyName) { spec.rack = parse_rack(in); })
      .writes([&](Table& out, KeyName) { write_rack(out, spec.rack); });
  keys.add("stop", &spec.stop, duration(), "", "when the workload stops (default: never)").keeps_place(spec.stop_place);
  keys.add("clients", &spec.clients, count(1, 10'000), "1", "number of clients; they share the workload's `rate`");
  keys.add("start", &spec.start, duration(), "0s", "when the workload starts").keeps_place(spec.start_place);
  const Duration timeout_max = spec.kind == WorkloadKind::transactions ? 1h : Duration::max();
  keys.add("request_timeout", &spec.request_timeout, duration(1ms, timeout_max), "5s", "request.timeout.ms")
      .client_defaults("30s", "60s");
  keys.add("api_versions", &spec.api_versions, words({"latest", "random"}), "latest",
           "\"random\" limits each Kafka client to a random version of each API, but none that lacks leader epochs or a "
           "feature that the workload uses");
}

// Rows that several kinds share.
void add_compression(Keys& keys, ProduceSpec& spec) {
  keys.add("compression", &spec.compression, words({"none", "gzip", "snappy", "lz4", "zstd"}), "none",
           "none, gzip, snappy, lz4 or zstd");
}

void add_record_size(Keys& keys, ProduceSpec& spec, std::int64_t most) {
  keys.add("record_size", &spec.record_size, bytes(40, most), "128", "value bytes, at least 40; sampled per record").per_use();
}

void add_batching(Keys& keys, ProduceSpec& spec, std::int64_t size_max = 64 << 20, Duration linger_max = Duration::max()) {
  keys.add("batch_size", &spec.batch_size, bytes(1, size_max), "16384", "batch.size").client_defaults("", "1000000");
  keys.add("linger", &spec.linger, duration(0s, linger_max), "0s", "linger.ms").client_defaults("5ms", "5ms");
}

void add_delivery_timeout(Keys& keys, ProduceSpec& spec, std::string_view help, Duration most = Duration::max()) {
  keys.add("delivery_timeout", &spec.delivery_timeout, duration(1ms, most), "30s", help).client_defaults("2m", "5m");
}

void add_max_bytes(Keys& keys, ConsumeSpec& spec, std::string_view help) {
  keys.add("max_bytes", &spec.max_bytes, bytes(1, INT32_MAX), "1048576", help);
}

void add_producer_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(producer_keys);
  keys.add("acks", &spec.acks, words({"all", "1", "0"}), "all", "all, 1 or 0");
  keys.add("idempotence", &spec.idempotence, flag(), "true",
           R"(requires acks = "all" and at most 5 requests in flight; otherwise it is off by default)")
      .client_defaults("", "false");
  add_compression(keys, spec);
  add_record_size(keys, spec, 16 << 20);
  keys.add("keys", &spec.keys, count(), "0", "the key, sampled per record; 0: no key").per_use();
  keys.add("partition", &spec.partition, words({"round-robin", "random", "key", "sticky", "default"}), "round-robin",
           "round-robin, random, key, sticky, or default: by key if the record has one, else sticky")
      .client_defaults("default", "default");
  add_batching(keys, spec);
  keys.add("in_flight", &spec.in_flight, count(1, 1'000), "5", "max.in.flight.requests.per.connection")
      .client_defaults("", spec.idempotence == Value::word("false") ? "1000" : "");
  keys.add(
      "first_sequence", &spec.first_sequence, count(0, INT32_MAX), "0",
      "where sequence numbers continue, under a new producer id, after a partition's first batch; they wrap after 2147483647");
  keys.add("headers", &spec.headers, count(0, 1'000), "0", "headers per record");
  add_delivery_timeout(keys, spec, "delivery.timeout.ms");
  keys.add("records", &spec.records, count(), "0", "number of records to send; 0: unlimited");
}

void add_consumer_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(consumer_keys);
  keys.add("mode", "assign", "without a group, the partitions are divided among the clients")
      .reads([](Section& in, KeyName key) { static_cast<void>(in.value(key, words({"assign"}))); });
  keys.add("from", &spec.from, words({"earliest", "latest", "start"}), "start",
           "earliest, latest, or start: like earliest, but after a topic's `preload`");
  keys.add("max_wait", &spec.max_wait, duration(), "500ms", "fetch.max.wait.ms");
  keys.add("min_bytes", &spec.min_bytes, bytes(0, INT32_MAX), "1", "fetch.min.bytes");
  add_max_bytes(keys, spec, "max.partition.fetch.bytes");
  keys.add("think", &spec.think, duration(), "0s", "without a group, the delay between polls; sampled per poll").per_use();
  keys.add("rewind", &spec.rewind, probability(), "0",
           "without a group, the probability per poll of seeking to a partition's log start")
      .per_use();
  keys.under(member_keys);
  keys.add("protocol", &spec.protocol, one_of(group_protocol_names), "eager",
           "eager, cooperative (KIP-429) or consumer (KIP-848). Consumer members can share a group with either of the others");
  keys.add("assignor", &spec.assignor, any_text(), "",
           "eager: range (the default, and the fallback if members disagree), roundrobin or sticky. KIP-848: uniform (the "
           "default) or range")
      .reads([&](Section& in, KeyName key) {
        const bool on_server = spec.protocol == Value::word("consumer");
        const ValueType type = on_server ? words({"uniform", "range"}) : words({"range", "roundrobin", "sticky"});
        spec.assignor = in.value(key, type).value_or(spec.assignor);
      });
  keys.add("instance_ids", &spec.instance_ids, flag(), "false", "static membership (KIP-345)");
  keys.add("regex", &spec.regex, flag(), "false",
           "KIP-848 members subscribe by a regular expression that matches the topic; other protocols ignore it");
  keys.add("commit", &spec.commit, words({"auto", "manual"}), "auto", "auto, or manual to commit after each poll");
  keys.add("commit_interval", &spec.commit_interval, duration(1ms), "5s", "auto.commit.interval.ms");
  keys.add("session_timeout", &spec.session_timeout, limited(duration(1s), "2147483647ms"), "45s",
           "session.timeout.ms; KIP-848 uses the brokers' setting instead");
  keys.add("heartbeat_interval", &spec.heartbeat_interval, duration(1ms), "3s",
           "heartbeat.interval.ms; KIP-848 uses the brokers' setting instead");
  keys.add("max_poll_interval", &spec.max_poll_interval, duration(1s, INT32_MAX * 1ms), "5m", "max.poll.interval.ms");
  keys.add("poll_records", &spec.poll_records, count(1, INT32_MAX), "500", "max.poll.records");
  keys.add("work", &spec.work, duration(), "0s", "processing time, sampled per record").per_use();
  keys.add("work_start", &spec.work_start, duration(), "0s",
           "when `work` and `partition_work` start to apply. Until then, processing takes no time");
  keys.add("rewind_at", &spec.rewind_at, duration(), "0s",
           "when each member seeks its partitions to the log start, once; 0s: never");
  keys.add("poison", &spec.poison, probability(), "0",
           "probability that a record crashes its consumer. The record is skipped after three crashes");
  keys.add("stay", &spec.stay, duration(), "0s",
           "time until a member leaves, sampled at each use; 0s: never. A fixed time restarts all members together")
      .per_use();
  keys.add("away", &spec.away, duration(), "1s", "time until it rejoins, sampled at each use").per_use();
  keys.add("abandon", &spec.abandon, probability(), "0",
           "probability that a member crashes before a step of a rebalance, or, per second, with a commit in flight");
  keys.add("lose_response", &spec.lose_response, probability(), "0",
           "probability that a member misses a response of its coordinator, reconnects and repeats the request");
  keys.add("zombie_commit", &spec.zombie_commit, probability(), "0",
           "probability per second that a member repeats a commit from an earlier generation or member id");
  keys.add("resubscribe", &spec.resubscribe, probability(), "0",
           "probability per second that a member drops or resumes its subscription; ignored by static classic members");
  keys.add("stray_request", &spec.stray_request, probability(), "0",
           "probability per second that a member sends a late request of an earlier membership, or describes or tries to "
           "delete its group or an offset");
  keys.add("assign_time", &spec.assign_time, duration(), "0s",
           "time that the leader of a classic group takes to assign partitions, sampled at each use")
      .per_use();
}

void add_admin_and_znode_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(admin_keys);
  keys.add("topics", &spec.topics, count(1, 1'000), "4", "maximum number of own topics");
  keys.add("topic_replication", &spec.topic_replication, count(1, 64), "3",
           "replication factor of own topics, limited to the number of brokers");
  keys.under(znode_keys);
  keys.add("paths", &spec.znodes, count(1, 10'000), "8", "number of shared znodes");
  keys.add("data_size", &spec.data_size, bytes(40, 1 << 19), "64", "bytes, at least 40; sampled per write").per_use();
  keys.add("in_flight", &spec.znode_requests, count(1, 1'000), "10", "concurrent requests per client");
  keys.add("session_timeout", &spec.znode_session, duration(1ms, INT32_MAX * 1ms), "6s",
           "the ensemble grants 2 to 20 ticks. An expired session is replaced");
}

void add_table_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(table_keys);
  keys.add("keys", &spec.table_keys, count(), "uniform(1, 30)", "the key, sampled per write; it selects the partition")
      .per_use();
  keys.add("deletes", &spec.deletes, probability(), "20%", "probability that a write is a tombstone");
  add_record_size(keys, spec, 1 << 19);
  add_compression(keys, spec);
  add_batching(keys, spec);
  keys.add("in_flight", &spec.in_flight, count(1, 5), "5",
           "max.in.flight.requests.per.connection, at most 5: the producer is idempotent");
  add_delivery_timeout(keys, spec, "delivery.timeout.ms, and the time limit of a restore");
  keys.add("restore_interval", &spec.restore_interval, duration(1ms), "1s",
           "time between a client's restores of a random partition; sampled at each use")
      .per_use();
  add_max_bytes(keys, spec, "maximum bytes per fetch of a restore");
  keys.add("think", &spec.think, duration(), "0s", "the delay between the polls of a restore; sampled per poll").per_use();
  keys.add("transaction_size", &spec.table_transaction_size, count(0, 10'000), "0",
           "writes per transaction, sampled at each use; 0: no transactions")
      .per_use();
  keys.add("abort", &spec.table_abort, probability(), "25%", "probability that a transaction is aborted");
  keys.add("transaction_timeout", &spec.table_transaction_timeout, duration(1ms, 15min), "10s", "transaction.timeout.ms")
      .client_defaults("1m", "1m");
}

void add_transaction_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(transaction_keys);
  keys.add("transaction_size", &spec.transaction_size, count(1, 100'000), "4",
           "records per transaction, each to a random partition; sampled per transaction")
      .per_use();
  keys.add("transaction_timeout", &spec.transaction_timeout, duration(1ms, 24h), "10s", "transaction.timeout.ms")
      .client_defaults("1m", "1m");
  keys.add("transaction_protocol", &spec.transaction_protocol, words({"latest", "old"}), "latest",
           "latest uses transaction.version 2 if the cluster has it; old behaves like a client from before Kafka 4.0");
  keys.add("work", &spec.work, duration(0s, 1h), "0s", "pause in the middle of a transaction; sampled per transaction")
      .per_use();
  keys.add("abort", &spec.abort, probability(), "0", "probability that the application aborts a transaction");
  keys.add("abandon", &spec.abandon, probability(), "0",
           "probability that the application crashes in a transaction. Half of the restarts use a new transactional id, so the "
           "transaction must time out");
  keys.add("zombie", &spec.zombie, probability(), "0",
           "probability that the application continues a transaction after a successor has taken its transactional id, or "
           "after a stall longer than `transaction_timeout` (in a pipeline, `max_poll_interval`)");
  keys.add("hold", &spec.hold, probability(), "0",
           "probability that the application pauses after a slow request, for up to 80% of `transaction_timeout`. A delayed "
           "copy of the request then arrives before or during the next transaction");
  keys.add("readers", &spec.readers, count(0, 10'000), "1",
           "number of the clients that also read the topic with read_committed");
  add_max_bytes(keys, spec, "max.partition.fetch.bytes of those readers");
  add_compression(keys, spec);
  add_record_size(keys, spec, 16 << 20);
  add_batching(keys, spec, 16 << 20, 1h);
  add_delivery_timeout(keys, spec, "delivery.timeout.ms. A call that takes `request_timeout` longer restarts the application",
                       1h);
  keys.under(pipeline_keys);
  keys.add("protocol", &spec.protocol, one_of(group_protocol_names), "eager",
           "the group protocol: eager, cooperative or consumer");
  keys.add("poll_records", &spec.poll_records, count(1, INT32_MAX), "500",
           "max.poll.records, which replaces `transaction_size`");
  keys.add("session_timeout", &spec.pipeline_session, duration(1s, 1h), "10s",
           "session.timeout.ms; KIP-848 uses the brokers' setting instead")
      .client_defaults("45s", "45s");
  keys.add("max_poll_interval", &spec.pipeline_poll_interval, duration(1s, 1h), "15s", "max.poll.interval.ms")
      .client_defaults("5m", "5m");
}

void add_client_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(client_keys);
  keys.add("retry_backoff", &spec.retry_backoff, duration(1ms, 1h), "100ms",
           "retry.backoff.ms: the wait before the first retry");
  keys.add("retry_backoff_max", &spec.retry_backoff_max, duration(1ms, 1h), "1s",
           "retry.backoff.max.ms: the wait doubles up to this");
  keys.add("reconnect_backoff", &spec.reconnect_backoff, duration(1ms, 1h), "50ms", "reconnect.backoff.ms")
      .client_defaults("", "100ms");
  keys.add("reconnect_backoff_max", &spec.reconnect_backoff_max, duration(1ms, 1h), "1s", "reconnect.backoff.max.ms")
      .client_defaults("", "10s");
  keys.add("connect_timeout", &spec.connect_timeout, duration(1ms), "10s",
           "socket.connection.setup.timeout.ms; `request_timeout` also limits it")
      .client_defaults("", "30s");
  keys.add("metadata_max_age", &spec.metadata_max_age, duration(1ms), "5m", "metadata.max.age.ms");
  keys.add("buffer_size", &spec.buffer_size, bytes(1), "32MiB", "buffer.memory; not for `consume`")
      .only(writers)
      .client_defaults("", "1GiB");
  keys.add("request_size", &spec.request_size, bytes(1, INT32_MAX), "1MiB", "max.request.size; not for `consume`")
      .only(writers)
      .client_defaults("", "1000000");
  keys.add("ack_timeout", &spec.ack_timeout, duration(0s, 1h), "0s",
           "how long a leader waits for replication; 0s: `request_timeout`. Not for `consume`")
      .only(writers)
      .client_defaults("", "30s");
  keys.under(producer_keys);
  keys.add("buffer_records", &spec.buffer_records, count(0, INT32_MAX), "0",
           "queue.buffering.max.messages: further records fail at once; 0: unlimited")
      .client_defaults("", "100000");
  keys.add("max_block", &spec.max_block, duration(1ms), "2s",
           "max.block.ms: how long a send waits for metadata or buffer space. Also for a `table` without transactions")
      .only(producers | table_keys.kinds)
      .client_defaults("1m", "5m");
  keys.add("retries", &spec.retries, count(0, INT32_MAX), "2147483647", "retries of a batch");
  keys.add("sticky_linger", &spec.sticky_linger, duration(0s, 1h), "10ms",
           "sticky.partitioning.linger.ms; only librdkafka uses it");
  keys.under(consumer_keys);
  keys.add("fetch_size", &spec.fetch_size, bytes(1, INT32_MAX), "50MiB", "fetch.max.bytes");
  keys.add("fetch_backoff", &spec.fetch_backoff, duration(0s, 1h), "0s",
           "fetch.error.backoff.ms, a fixed wait after a failed fetch; 0s: `retry_backoff` applies")
      .client_defaults("", "500ms");
}

// For questions about the rows themselves.
const Keys& workload_rows() {
  static WorkloadSpec spec;
  static const Keys keys = keys_of_all_kinds(spec);
  return keys;
}

bool is_under(const Heading& heading, KeyName name) {
  return std::ranges::any_of(workload_rows().rows,
                             [&](const Key& key) { return key.name == name && key.heading.name == heading.name; });
}

std::string_view default_for(const Key& key, ClientProfile profile) {
  const std::string_view own = profile == ClientProfile::java ? key.java_default : key.librdkafka_default;
  return profile == ClientProfile::squall || own.empty() ? key.default_value : own;
}

}  // namespace

Keys keys_of_all_kinds(WorkloadSpec& spec) {
  Keys keys{{workload_keys, client_keys, producer_keys, consumer_keys, member_keys, admin_keys, znode_keys, table_keys,
             transaction_keys, pipeline_keys}};
  keys.rows.reserve(160);
  for (const auto add : {add_identity_keys, add_load_keys, add_producer_keys, add_consumer_keys, add_admin_and_znode_keys,
                         add_table_keys, add_transaction_keys, add_client_keys}) {
    add(keys, spec);
  }
  return keys;
}

Keys keys_of(WorkloadSpec& spec) {
  Keys keys = keys_of_all_kinds(spec);
  std::erase_if(keys.rows, [&](const Key& key) { return (key.heading.kinds & kinds(spec.kind)) == 0; });
  for (Key& key : keys.rows) key.default_value = default_for(key, spec.client);
  return keys;
}

}  // namespace schema

WorkloadSpec::WorkloadSpec() { schema::keys_of_all_kinds(*this).set_defaults(); }

bool needs_group(std::string_view key) { return schema::is_under(schema::member_keys, key); }
bool needs_input(std::string_view key) { return schema::is_under(schema::pipeline_keys, key); }

bool has_workload_key(WorkloadKind kind, std::string_view name) {
  return std::ranges::any_of(schema::workload_rows().rows, [&](const schema::Key& key) {
    return key.name == name && (key.heading.kinds & schema::kinds(kind)) != 0;
  });
}

std::optional<Value> profile_default(const WorkloadSpec& workload, std::string_view key, Unit unit) {
  const auto value = Value::parse(schema::default_for(schema::workload_rows().at(key), workload.client), unit);
  return value ? std::optional{*value} : std::nullopt;
}

}  // namespace squall::scenarios
