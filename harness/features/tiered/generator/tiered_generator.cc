#include "harness/features/tiered/generator/tiered_generator.h"

#include <algorithm>
#include <array>

namespace squall::generator {
namespace {

void sample_store(Draft& draft, const Choices& choices) {
  const Duration latency = draft.timer(choices, "latency", 1, draft.calm ? 2 : 8);
  draft.tables["store"].word("latency", "uniform(" + time_text(latency / 8) + ", " + time_text(latency) + ")");
  if (choices.percent("small pages", 50)) draft.tables["store"].number("page_size", choices.scaled("page size", 3, 30));
  Table& config = draft.config;
  config.millis("rsm.config.storage.s3.attempt.timeout.ms", draft.timer(choices, "attempt timeout", 50, 400));
  config.millis("rsm.config.storage.s3.retry.backoff.ms", draft.timer(choices, "retry backoff", 1, 20));
  config.number("rsm.config.storage.s3.max.attempts", choices.one_of("attempts", {1, 2, 4}));
  if (choices.percent("multipart", 40)) {
    config.number("rsm.config.storage.s3.multipart.upload.part.size", choices.scaled("part size", 1024, 4096));
  }
}

void sample_uploads(Draft& draft, const Choices& choices) {
  Table& config = draft.config;
  const std::string topic = "rlmm.config.remote.log.metadata.topic.";
  const std::int64_t replication = std::min<std::int64_t>(draft.brokers, 3);
  config.number(topic + "num.partitions", choices.one_of("partitions", {1, 1, 2, 3}));
  config.number(topic + "replication.factor", replication).number(topic + "min.isr", std::min<std::int64_t>(replication, 2));
  config.millis("remote.log.manager.task.interval.ms", draft.timer(choices, "interval", 10, 100));
  config.millis("remote.log.manager.task.retry.backoff.ms", draft.timer(choices, "backoff", 5, 30));
  config.millis("remote.log.manager.task.retry.backoff.max.ms", draft.timer(choices, "backoff max", 30, 200));
  config.millis("log.retention.check.interval.ms", draft.timer(choices, "retention check", 20, 100));
  config.millis("squall.remote.orphan.check.interval.ms", draft.timer(choices, "orphan check", 300, 1000));
  config.number("squall.remote.scrub.bytes.per.second", choices.one_of("scrub rate", {0, 1 << 20, 4 << 20}));
  config.number("squall.remote.block.bytes", choices.scaled("block", 1, 4096));
  for (const char* pool : {"remote.log.manager.copier.thread.pool.size", "remote.log.manager.expiration.thread.pool.size"}) {
    if (choices.percent(pool, 25)) config.number(pool, 1);
  }
  if (choices.percent("copy quota", 15)) {
    config.number("remote.log.manager.copy.max.bytes.per.second", choices.scaled("copy rate", 16 << 10, 256 << 10));
  }
}

void sample_remote_reads(Draft& draft, const Choices& choices) {
  Table& config = draft.config;
  if (choices.percent("small cache", 60)) config.number("squall.remote.cache.bytes", choices.scaled("cache", 1, 32 << 10));
  if (choices.percent("read-ahead", 50)) config.number("squall.remote.read.ahead.bytes", choices.scaled("ahead", 0, 16 << 10));
  if (choices.percent("one reader", 25)) config.number("remote.log.reader.threads", 1);
  if (choices.percent("wait", 50)) config.millis("remote.fetch.max.wait.ms", draft.timer(choices, "max wait", 15, 60));
  if (choices.percent("lookups", 50)) {
    config.millis("remote.list.offsets.request.timeout.ms", draft.timer(choices, "lookup timeout", 100, 500));
  }
  if (choices.percent("from the last upload", 35)) config.flag("follower.fetch.last.tiered.offset.enable", true);
  if (!choices.percent("fetch quota", 15)) return;
  config.number("remote.log.manager.fetch.max.bytes.per.second", choices.scaled("fetch rate", 64 << 10, 512 << 10));
  config.number("remote.log.manager.fetch.quota.window.num", choices.between("samples", 1, 3));
  config.number("remote.log.manager.fetch.quota.window.size.seconds", 1);
}

// Local limits must not exceed the total ones.
void tier_topic(const Draft& draft, Topic& topic, bool may_expire, const Choices& choices) {
  Table& config = topic.config;
  config.flag("remote.storage.enable", true).number("segment.bytes", draft.size(choices, "segment", 2048, 6000));
  const std::int64_t local_bytes = draft.size(choices, "local bytes", 0, 4096);
  const Duration local_time = draft.timer(choices, "local time", 100, 300);
  config.number("local.retention.bytes", local_bytes).number("retention.bytes", -1).number("retention.ms", -1);
  if (choices.percent("local time limit", 35)) config.millis("local.retention.ms", local_time);
  if (choices.percent("delayed uploads", 8)) {
    config.millis("remote.copy.lag.ms", local_time / 2).number("remote.copy.lag.bytes", local_bytes / 2);
  }
  if (!may_expire) return;
  if (choices.percent("size limit", 25)) config.number("retention.bytes", local_bytes + choices.scaled("bytes", 0, 16'384));
  if (choices.percent("time limit", 15)) config.millis("retention.ms", local_time + draft.timer(choices, "time", 50, 600));
}

// An operator stops the uploads or deletes the remote records, and may turn tiering on again.
void add_disabling(Draft& draft, const Choices& choices) {
  if (draft.calm || !choices.percent("present", 15)) return;
  Table off;
  Table on;
  if (choices.percent("deletes", 60)) {
    off.flag("remote.storage.enable", false).flag("remote.log.delete.on.disable", true);
    on.flag("remote.storage.enable", true);
  } else {
    off.flag("remote.log.copy.disable", true).number("local.retention.bytes", -2).number("local.retention.ms", -2);
    on.flag("remote.log.copy.disable", false);
  }
  const auto change = [&draft](const Table& config) {
    return Table{}.word("topic", draft.topics.front().name).table("config", config);
  };
  const Duration at = draft.duration * choices.between("at", 30, 80) / 100;
  draft.faults.push_back(Table{}.word("name", "tiering-off").time("at", at).table("alter_config", change(off)));
  if (!choices.percent("on again", 50)) return;
  Table again;
  again.word("name", "tiering-on").word("after", "end of tiering-off").time("delay", draft.timer(choices, "delay", 1, 300));
  draft.faults.push_back(again.table("alter_config", change(on)));
}

void prefer_all_brokers(const ActionContext& context, Table& parameters) {
  if (context.choices.percent("all brokers", 60)) parameters.word("node", "all.brokers");
}

constexpr auto store_action_rows = std::to_array<Action>({
    {"store_outage", always<20>, prefer_all_brokers},
    {"store_throttle", always<8>, prefer_all_brokers},
    {"store_slow", always<14>, prefer_all_brokers},
    {"store_unknown", always<30>, prefer_all_brokers},
    {"store_damage", always<12>},
});

}  // namespace

void add_tiered_storage(Draft& draft, const Choices& choices) {
  const bool is_possible = draft.mode == Mode::kraft || draft.mode == Mode::single_node;
  if (!is_possible || (draft.required != "tiered" && !choices.percent("present", draft.damages_storage ? 25 : 6))) return;
  draft.actions.insert(draft.actions.end(), store_action_rows.begin(), store_action_rows.end());
  draft.wipe_weight = 15;  // a new replica starts from the store
  sample_store(draft, choices.in("store"));
  sample_uploads(draft, choices.in("uploads"));
  sample_remote_reads(draft, choices.in("reads"));
  for (Topic& topic : draft.topics) {
    if (!topic.config.has("cleanup.policy"))
      tier_topic(draft, topic, &topic == &draft.topics.front(), choices.in("topic").in(topic.name));
  }
  add_disabling(draft, choices.in("disabling"));
  // A small workload may close no segment.
  draft.expect.number("uploads_min", 0).number("remote_reads_min", 0);

  Table reader;
  reader.word("consume", draft.topics.front().name).word("name", "history readers").time("max_wait", draft.share(40));
  reader.percent("rewind", choices.scaled("rewind", 2, 10)).time("request_timeout", draft.share(400));
  draft.workloads.push_back(
      reader.number("max_bytes", choices.scaled("max bytes", 1024, 16'384)).time("think", draft.share(5)));

  draft.transitions.push_back({{"remote-copy-started", {}, 8}, 25});
  draft.transitions.push_back({{"remote-copy-finished", {}, 8}, 12});
  draft.transitions.push_back({{"local-log-start-moved", {}, 8}, 12});
  draft.transitions.push_back({{"replica-restored", {}, 1}, 6});
  draft.transitions.push_back({{"tiered:", {}, 12, "probe"}, 12});
}

std::span<const Action> store_actions() { return store_action_rows; }

}  // namespace squall::generator
