// The brokers' settings, their topics and replication.
#include <algorithm>
#include <array>

#include "harness/search/generator/features.h"

namespace squall::generator {
namespace {

enum class Range : std::uint8_t {
  number,  // `low` to `high`
  bytes,   // likewise, of batches
  timer,   // `low` to `high` percent of the draft's time unit
  flag,
};

// A setting that depends on no other.
struct Setting {
  std::string_view key;
  std::int64_t percent;  // of scenarios that change it
  Range range;
  std::int64_t low = 0;
  std::int64_t high = 0;
};

constexpr auto broker_settings = std::to_array<Setting>({
    {"controlled.shutdown.enable", 15, Range::flag},
    {"squall.shutdown.grace.ms", 70, Range::timer, 0, 300},
    {"request.timeout.ms", 80, Range::timer, 100, 800},
    {"connections.max.idle.ms", 12, Range::timer, 300, 2000},
    {"queued.max.requests", 15, Range::number, 1, 50},
    {"queued.max.request.bytes", 10, Range::number, 4096, 1 << 20},
    {"squall.max.pipelined.requests", 20, Range::number, 1, 4},
    {"fetch.max.bytes", 20, Range::bytes, 1024, 1 << 16},
    {"max.incremental.fetch.session.cache.slots", 25, Range::number, 0, 8},
    {"max.request.partition.size.limit", 15, Range::number, 1, 10},
    {"num.recovery.threads.per.data.dir", 30, Range::number, 1, 8},
    {"log.flush.offset.checkpoint.interval.ms", 50, Range::timer, 50, 800},
    {"log.flush.start.offset.checkpoint.interval.ms", 30, Range::timer, 50, 800},
    {"replica.high.watermark.checkpoint.interval.ms", 60, Range::timer, 50, 2000},
    {"log.retention.check.interval.ms", 80, Range::timer, 50, 400},
    {"log.segment.delete.delay.ms", 80, Range::timer, 0, 400},
    {"squall.log.scrub.interval.ms", 40, Range::timer, 50, 400},
    {"squall.log.reserve.bytes", 25, Range::number, 0, 1 << 20},
    {"auto.create.topics.enable", 40, Range::flag},
    {"num.io.threads", 20, Range::number, 1, 4},
    {"squall.log.scrub.bytes.per.second", 20, Range::number, 4096, 1 << 20},
    {"producer.id.expiration.check.interval.ms", 20, Range::timer, 100, 800},
    {"unclean.leader.election.interval.ms", 100, Range::timer, 100, 800},
    // Defaults of topics, which also apply to the offsets topic and to those of admin clients.
    {"log.index.interval.bytes", 20, Range::bytes, 0, 2048},
    {"log.index.size.max.bytes", 8, Range::number, 24, 512},
    {"log.roll.ms", 8, Range::timer, 100, 1000},
    {"auto.leader.rebalance.enable", 30, Range::flag},
    {"leader.imbalance.check.interval.seconds", 35, Range::number, 1, 10},
});

constexpr auto replication_settings = std::to_array<Setting>({
    {"replica.fetch.max.bytes", 45, Range::bytes, 1, 8192},
    {"replica.fetch.response.max.bytes", 20, Range::bytes, 1, 1 << 16},
    {"replica.fetch.backoff.ms", 100, Range::timer, 3, 60},
    {"replica.socket.timeout.ms", 85, Range::timer, 100, 800},
    {"num.replica.fetchers", 20, Range::number, 1, 3},
    {"replication.quota.window.num", 20, Range::number, 2, 11},
    {"replication.quota.window.size.seconds", 10, Range::number, 1, 3},
});

constexpr auto topic_settings = std::to_array<Setting>({
    {"index.interval.bytes", 60, Range::bytes, 0, 2048},
    {"segment.index.bytes", 15, Range::number, 24, 512},
    {"segment.ms", 15, Range::timer, 100, 1000},
    {"segment.jitter.ms", 10, Range::timer, 0, 100},
    {"file.delete.delay.ms", 15, Range::timer, 0, 400},
    {"compression.gzip.level", 5, Range::number, 1, 9},
    {"compression.lz4.level", 5, Range::number, 1, 12},
    {"compression.zstd.level", 5, Range::number, 1, 5},
});

void sample_settings(std::span<const Setting> settings, const Draft& draft, const Choices& all, Table& into) {
  for (const Setting& setting : settings) {
    const Choices choices = all.in(setting.key);
    if (!choices.percent("changed", setting.percent)) continue;
    switch (setting.range) {
      case Range::number: into.number(setting.key, choices.scaled("value", setting.low, setting.high)); break;
      case Range::bytes: into.number(setting.key, draft.size(choices, "value", setting.low, setting.high)); break;
      case Range::timer: into.millis(setting.key, draft.timer(choices, "value", setting.low, setting.high)); break;
      case Range::flag: into.flag(setting.key, choices.percent("value", 50)); break;
    }
  }
}

void sample_storage(Draft& draft, Topic& topic, const Choices& choices) {
  Table& config = topic.config;
  const bool focused = draft.focus == Focus::storage;
  sample_settings(topic_settings, draft, choices, config);
  if (choices.percent("small segments", focused || draft.damages_storage ? 75 : 40)) {
    // A segment must hold the largest batch of the generated producers. A roll takes several syncs.
    const bool may_roll_every_batch = draft.record_bytes > 0 && draft.hardware == "nvme-10g";
    config.number("segment.bytes", draft.size(choices, "segment.bytes", may_roll_every_batch ? 128 : 2048, 16'384));
    if (choices.percent("preallocate", 10)) config.flag("preallocate", true);
    if (choices.percent("size retention", 20))
      config.number("retention.bytes", draft.size(choices, "retention.bytes", 0, 16'384));
    if (choices.percent("time retention", 10)) config.millis("retention.ms", draft.timer(choices, "retention.ms", 100, 1000));
  }
  if (choices.percent("flush by count", focused && !draft.calm ? 55 : 30)) {
    config.number("flush.messages", choices.one_of("flush.messages", {1, 1, 1, 1, 2, 5, 20}));
  } else if (choices.percent("flush by time", draft.calm ? 50 : 20)) {
    config.millis("flush.ms", draft.timer(choices, "flush.ms", 0, 300));
    draft.config.millis("log.flush.scheduler.interval.ms", draft.timer(choices, "flush scheduler", 20, 100));
  }
  if (choices.percent("append time", 12)) config.word("message.timestamp.type", "LogAppendTime");
  if (choices.percent("recompress", 6)) {
    config.word("compression.type", choices.one_of("codec", {"uncompressed", "gzip", "snappy", "lz4", "zstd"}));
    // A compressed batch may be larger than the original.
    if (draft.record_bytes > 0) config.number("segment.bytes", choices.scaled("segment.bytes", 2048, 16'384));
  } else if (draft.record_bytes > 0 && choices.percent("largest batch", 50)) {
    config.number("max.message.bytes", draft.batch_bytes());
  }
}

// Any legal name. Long ones are rare.
std::string sample_topic_name(const Choices& choices) {
  constexpr std::string_view letters = "azAZ09._-mM5";  // the ends of each legal range, and one from its middle
  std::string name = "t";
  for (std::int64_t left = choices.scaled("length", 1, 40); left > 0; --left) {
    name += letters[static_cast<std::size_t>(choices.between(std::to_string(left), 0, std::ssize(letters) - 1))];
  }
  return name;
}

Topic sample_topic(Draft& draft, std::string name, const Choices& choices) {
  Topic topic{std::move(name)};
  topic.partitions = draft.focus == Focus::groups ? choices.between("partitions", 2, 6) : choices.scaled("partitions", 1, 4);
  topic.replication = std::min<std::int64_t>(draft.brokers, choices.one_of("replication", {1, 2, 2, 3, 3, 3, 3, 3, 3, 4, 5}));
  if (draft.damages_storage) topic.replication = std::max<std::int64_t>(topic.replication, 3);
  if (topic.replication > 1) {
    const std::int64_t min_isr = choices.one_of("min ISR", {1, 1, 1, 2, 2, 2, 2, 2, 3});
    topic.config.number("min.insync.replicas", std::min(min_isr, topic.replication));
    if (choices.percent("unclean", 8)) topic.config.flag("unclean.leader.election.enable", true);
  }
  sample_storage(draft, topic, choices);
  return topic;
}

}  // namespace

void add_broker_settings(Draft& draft, const Choices& choices) {
  if (!draft.has_brokers()) return;
  sample_settings(broker_settings, draft, choices, draft.config);
  // Batches are too small here to leave the logic thread otherwise.
  if (choices.percent("all work on threads", 12)) draft.config.word("squall.io.offload", "always");
  if (draft.calm) draft.config.millis("squall.shutdown.grace.ms", draft.share(300));
  if (draft.producer_ids_expire) {
    // Longer than the producers' delivery timeout, or a retry could be appended twice.
    draft.config.millis("producer.id.expiration.ms", draft.share(500));
    draft.config.millis("producer.id.expiration.check.interval.ms", draft.timer(choices, "expiry check", 20, 100));
  }
  draft.servers.push_back({"any.broker", 8});
  draft.servers.push_back({"all.brokers", 2});
}

void add_topics(Draft& draft, const Choices& choices) {
  if (!draft.has_brokers()) return;
  draft.topics.push_back(sample_topic(draft, "orders", choices.in("orders")));
  if (choices.percent("second topic", draft.focus == Focus::groups ? 40 : 15)) {
    draft.topics.push_back(sample_topic(draft, sample_topic_name(choices.in("name")), choices.in("payments")));
  }
  const auto weight = [&](std::int64_t base) { return draft.weight(Focus::storage, base); };
  draft.transitions.push_back({{"log-recovered"}, weight(3)});
  draft.transitions.push_back({{"records-appended", {}, 40}, weight(2)});
  draft.transitions.push_back({{"records-acknowledged", {}, 30}, weight(3)});
  draft.transitions.push_back({{"log-flushed", {}, 10}, weight(1)});
  draft.transitions.push_back({{"segment-rolled"}, weight(2)});
  draft.transitions.push_back({{"segment-deleted"}, weight(1)});
  draft.transitions.push_back({{"log-start-moved"}, weight(1)});
  draft.transitions.push_back({{"log-dir-failed", {}, 1}, weight(1)});
}

void add_replication(Draft& draft, const Choices& choices) {
  if (draft.brokers < 2) return;
  sample_settings(replication_settings, draft, choices, draft.config);
  // A follower that lags may leave the ISR before or after its broker is fenced.
  const Duration lag = draft.timeout(choices, "lag", draft.calm ? 150 : 50, 500);
  draft.config.millis("replica.lag.time.max.ms", lag);
  draft.config.millis("replica.fetch.wait.max.ms", std::min(lag / 3, draft.timer(choices, "fetch wait", 20, 60)));
  if (draft.calm) {
    draft.config.millis("replica.fetch.wait.max.ms", draft.share(12)).millis("replica.fetch.backoff.ms", draft.share(6));
  }
  const bool has_slow_link = draft.hardware == "laptop" && draft.unit < std::chrono::seconds{1};
  const bool has_slow_sync = draft.hardware == "hdd-1g" && draft.unit < std::chrono::seconds{4};
  if (has_slow_link || has_slow_sync) {
    // With one batch per round trip or per sync, a follower would never catch up.
    for (const char* limit : {"replica.fetch.max.bytes", "replica.fetch.response.max.bytes"})
      draft.config.number(limit, draft.size(choices, limit, 2048, 1 << 16));
  }
  draft.followers_wait_for_bytes = choices.percent("min bytes", 10);
  if (draft.followers_wait_for_bytes) {
    // Batches of one record cannot grow, so a producer would fall behind if each of them waited for the fetch's timeout.
    const std::int64_t min_bytes = draft.record_bytes > 0 ? draft.batch_bytes() : choices.scaled("min bytes value", 1, 4096);
    draft.config.number("replica.fetch.min.bytes", min_bytes);
    // With lower limits than this, every fetch would wait, and followers would fall behind.
    for (const char* limit : {"replica.fetch.max.bytes", "replica.fetch.response.max.bytes", "fetch.max.bytes"})
      draft.config.number(limit, 1 << 16);
  }
  if (draft.racks > 0 && choices.percent("follower reads", 70)) {
    draft.config.word("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector");
  }

  const auto weight = [&](std::int64_t base) { return draft.weight(Focus::replication, base); };
  draft.servers.push_back({"leader(orders/0)", weight(6)});
  if (draft.topics.front().replication > 1) {
    draft.servers.push_back({"in_sync_follower(orders/0)", weight(2)});
    draft.servers.push_back({"follower(orders/0)", weight(2)});
  }
  const Table first_partition = Table{}.word("partition", "orders-0");
  draft.transitions.push_back({{"leader-elected", first_partition, 2}, weight(4)});
  draft.transitions.push_back({{"isr-shrunk", first_partition, 2}, weight(3)});
  draft.transitions.push_back({{"isr-expanded", first_partition, 2}, weight(3)});
  draft.transitions.push_back({{"high-watermark-moved", {}, 30}, weight(1)});
  draft.transitions.push_back({{"log-truncated", {}, 1}, weight(1)});
}

}  // namespace squall::generator
