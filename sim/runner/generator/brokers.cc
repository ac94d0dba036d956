// The brokers' settings and their topics.
#include <algorithm>
#include <array>

#include "sim/runner/generator/shared_parts.h"

namespace squall::generator {
namespace {

constexpr auto broker_settings = std::to_array<Setting>({
    {"controlled.shutdown.enable", 15, Range::flag},
    {"squall.shutdown.grace.ms", 70, Range::timer, 0, 300},
    {"request.timeout.ms", 80, Range::timer, 100, 800},
    {"connections.max.idle.ms", 12, Range::timer, 300, 2000},
    {"queued.max.requests", 15, Range::number, 1, 50},
    {"queued.max.request.bytes", 10, Range::number, 4096, 1 << 20},
    {"squall.max.pipelined.requests", 20, Range::number, 1, 4},
    {"squall.log.start.open.max", 50, Range::number, 0, 1},
    {"squall.log.checkpoint.bytes", 40, Range::number, 1, 2048},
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
    {"squall.log.skip.missing.start.enable", 20, Range::flag},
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

void sample_storage(Draft& draft, Topic& topic, const Choices& choices) {
  Table& config = topic.config;
  const bool focused = draft.focus == Focus::storage;
  draft.sample(topic_settings, choices, config);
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
  if (draft.hardware != "hdd-1g" && choices.percent("wide", 6)) topic.partitions = choices.between("partitions", 5, 10);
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
  draft.sample(broker_settings, choices, draft.config);
  // Batches are too small here to leave the logic thread otherwise.
  if (choices.percent("all work on threads", 12)) draft.config.word("squall.io.offload", "always");
  if (choices.percent("replicated by default", 15))
    draft.config.number("default.replication.factor", std::min<std::int64_t>(draft.brokers, 2));
  // A link's destination has the same settings, but its own number of disks.
  if (draft.ensemble == 0 && draft.required != "link" && choices.percent("metadata directory", 10)) {
    draft.tables["cluster.broker_config"].word("metadata.log.dir", "/data" + std::to_string(draft.disks) + "/metadata");
  }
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
  for (const char* event : {"log-removed", "duplicate-batch"}) draft.transitions.push_back({{event, {}, 2}, 1});
}

}  // namespace squall::generator
