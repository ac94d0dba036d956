// The properties of the Java client and of librdkafka that a workload can use.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace squall::scenarios::client_property {

enum class Library : std::uint8_t { both, java, librdkafka };
enum class Type : std::uint8_t { ms, bytes, kibibytes, count, word, zone };
using enum Library;
using enum Type;

struct Row {
  std::string_view name;
  std::string_view key;  // of the workload
  Library library;
  Type type;
  // The range that is simulated. Other numbers are moved into it: real files use huge values for "unlimited".
  std::int64_t least = 1;  // -1: that value selects the system's default, which is 0 in the workload
  std::int64_t most = INT32_MAX;
  bool zero_is_unlimited = false;
};

inline constexpr std::int64_t hour_ms = 3'600'000;

inline constexpr auto rows = std::to_array<Row>({
    {"request.timeout.ms", "request_timeout", java, ms, 1, hour_ms},
    {"request.timeout.ms", "ack_timeout", librdkafka, ms, 1, hour_ms},
    {"socket.timeout.ms", "request_timeout", librdkafka, ms, 1, hour_ms},
    {"socket.connection.setup.timeout.ms", "connect_timeout", both, ms},
    {"send.buffer.bytes", "send_buffer", java, bytes, -1},
    {"receive.buffer.bytes", "receive_buffer", java, bytes, -1},
    {"socket.send.buffer.bytes", "send_buffer", librdkafka, bytes, 0},
    {"socket.receive.buffer.bytes", "receive_buffer", librdkafka, bytes, 0},
    {"socket.connection.setup.timeout.max.ms", "connect_timeout_max", java, ms, 1, hour_ms},
    {"connections.max.idle.ms", "max_idle", both, ms, 1, INT32_MAX, true},
    {"metadata.recovery.strategy", "metadata_recovery", both, word},
    {"metadata.recovery.rebootstrap.trigger.ms", "rebootstrap_after", both, ms},
    {"client.rack", "client_rack", both, zone},
    {"retry.backoff.ms", "retry_backoff", both, ms, 1, hour_ms},
    {"retry.backoff.max.ms", "retry_backoff_max", both, ms, 1, hour_ms},
    {"reconnect.backoff.ms", "reconnect_backoff", both, ms, 1, hour_ms},
    {"reconnect.backoff.max.ms", "reconnect_backoff_max", both, ms, 1, hour_ms},
    {"metadata.max.age.ms", "metadata_max_age", java, ms},
    {"topic.metadata.refresh.interval.ms", "metadata_max_age", librdkafka, ms, 1, INT32_MAX, true},

    {"acks", "acks", both, word},
    {"request.required.acks", "acks", librdkafka, word},
    {"enable.idempotence", "idempotence", both, word},
    {"compression.type", "compression", both, word},
    {"compression.codec", "compression", librdkafka, word},
    {"batch.size", "batch_size", both, bytes, 1, 16 << 20},
    {"linger.ms", "linger", both, ms, 0, hour_ms},
    {"queue.buffering.max.ms", "linger", librdkafka, ms, 0, hour_ms},
    {"max.in.flight.requests.per.connection", "in_flight", both, count, 1, 1'000},
    {"max.in.flight", "in_flight", librdkafka, count, 1, 1'000},
    {"delivery.timeout.ms", "delivery_timeout", both, ms, 1, hour_ms, true},
    {"message.timeout.ms", "delivery_timeout", librdkafka, ms, 1, hour_ms, true},
    {"retries", "retries", both, count, 0},
    {"message.send.max.retries", "retries", librdkafka, count, 0},
    {"buffer.memory", "buffer_size", java, bytes, 1, std::int64_t{1} << 40},
    {"queue.buffering.max.kbytes", "buffer_size", librdkafka, kibibytes},
    {"queue.buffering.max.messages", "buffer_records", librdkafka, count, 0},
    {"max.block.ms", "max_block", java, ms},
    {"max.request.size", "request_size", java, bytes},
    {"message.max.bytes", "request_size", librdkafka, bytes},
    {"partitioner.class", "partition", java, word},
    {"partitioner", "partition", librdkafka, word},
    {"sticky.partitioning.linger.ms", "sticky_linger", librdkafka, ms, 0, hour_ms},
    {"transaction.timeout.ms", "transaction_timeout", both, ms, 1, 900'000},

    {"auto.offset.reset", "from", both, word},
    {"isolation.level", "isolation", both, word},
    {"fetch.max.wait.ms", "max_wait", java, ms, 0},
    {"fetch.wait.max.ms", "max_wait", librdkafka, ms, 0},
    {"fetch.min.bytes", "min_bytes", both, bytes, 0},
    {"fetch.max.bytes", "fetch_size", both, bytes},
    {"max.partition.fetch.bytes", "max_bytes", both, bytes},
    {"fetch.message.max.bytes", "max_bytes", librdkafka, bytes},
    {"fetch.error.backoff.ms", "fetch_backoff", librdkafka, ms, 1, hour_ms},
    {"group.protocol", "protocol", both, word},
    {"partition.assignment.strategy", "assignor", both, word},
    {"group.instance.id", "instance_ids", both, word},
    {"enable.auto.commit", "commit", both, word},
    {"auto.commit.interval.ms", "commit_interval", both, ms},
    {"session.timeout.ms", "session_timeout", both, ms, 1'000, hour_ms},
    {"heartbeat.interval.ms", "heartbeat_interval", both, ms},
    {"max.poll.interval.ms", "max_poll_interval", both, ms, 1'000, hour_ms},
    {"max.poll.records", "poll_records", java, count},
    {"share.acquire.mode", "acquire", java, word},
});

struct Word {
  std::string_view key;
  std::string_view text;   // in lower case, and without Kafka's package name
  std::string_view value;  // of the key
};

inline constexpr auto words = std::to_array<Word>({
    {"acks", "all", "all"},
    {"acks", "-1", "all"},
    {"acks", "1", "1"},
    {"acks", "0", "0"},
    {"idempotence", "true", "true"},
    {"idempotence", "false", "false"},
    {"compression", "none", "none"},
    {"compression", "gzip", "gzip"},
    {"compression", "snappy", "snappy"},
    {"compression", "lz4", "lz4"},
    {"compression", "zstd", "zstd"},
    {"partition", "roundrobinpartitioner", "round-robin"},
    {"partition", "random", "random"},
    {"partition", "consistent_random", "default"},
    {"from", "earliest", "start"},
    {"from", "smallest", "start"},
    {"from", "beginning", "start"},
    {"from", "latest", "latest"},
    {"from", "largest", "latest"},
    {"from", "end", "latest"},
    {"isolation", "read_committed", "read_committed"},
    {"isolation", "read_uncommitted", "read_uncommitted"},
    {"metadata_recovery", "rebootstrap", "rebootstrap"},
    {"metadata_recovery", "none", "none"},
    {"protocol", "classic", "eager"},
    {"protocol", "consumer", "consumer"},
    {"acquire", "batch_optimized", "batch_optimized"},
    {"acquire", "record_limit", "record_limit"},
    {"assignor", "range", "range"},
    {"assignor", "rangeassignor", "range"},
    {"assignor", "roundrobin", "roundrobin"},
    {"assignor", "roundrobinassignor", "roundrobin"},
    {"assignor", "stickyassignor", "sticky"},
    {"assignor", "cooperative-sticky", "cooperative"},
    {"assignor", "cooperativestickyassignor", "cooperative"},
    {"instance_ids", "set", "true"},
    {"commit", "true", "auto"},
    {"commit", "false", "manual"},
});

}  // namespace squall::scenarios::client_property
