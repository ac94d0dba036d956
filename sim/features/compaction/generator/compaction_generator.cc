#include "sim/features/compaction/generator/compaction_generator.h"

#include <algorithm>

namespace squall::generator {
namespace {

void sample_cleaner(Draft& draft, const Choices& choices) {
  Table& config = draft.config;
  config.millis("log.cleaner.backoff.ms", draft.timer(choices, "backoff", draft.calm ? 60 : 15, 150));
  // A map for 10 to 100 keys forces several passes.
  if (choices.percent("small map", 40)) config.number("log.cleaner.dedupe.buffer.size", choices.scaled("map", 400, 2400));
  if (choices.percent("small buffer", 30)) config.number("log.cleaner.io.buffer.size", choices.scaled("buffer", 128, 8192));
  if (choices.percent("threads", 20)) config.number("log.cleaner.threads", 2);
  if (choices.percent("load factor", 15))
    config.word("log.cleaner.io.buffer.load.factor", choices.one_of("load", {"0.6", "1.0"}));
  // A slow cleaning overlaps more truncations, deletions and crashes.
  if (choices.percent("throttled", 30)) {
    const std::int64_t per_unit = choices.scaled("throttle", 32 << 10, 512 << 10);
    config.number("log.cleaner.io.max.bytes.per.second", std::max<std::int64_t>(32 << 10, per_unit * 1000 / to_ms(draft.unit)));
  }
  // The internal topics have large segments, so they are cleaned only if these are rolled by time.
  if (choices.percent("internal topics", draft.focus == Focus::compaction ? 30 : 90)) {
    config.millis("log.cleaner.max.compaction.lag.ms", draft.timer(choices, "max lag", 150, 500));
  }

  const auto weight = [&](std::int64_t base) { return draft.weight(Focus::compaction, base); };
  draft.transitions.push_back({{"log-cleaned", {}, 6}, weight(2)});
  draft.transitions.push_back({{"segment-swap", {}, 40}, weight(6)});
  draft.transitions.push_back({{"cleaner:", {}, 30, "probe"}, weight(3)});
}

Topic sample_table_topic(Draft& draft, bool is_transactional, const Choices& choices) {
  Topic topic{"users"};
  topic.partitions = choices.one_of("partitions", {1, 1, 1, 2});
  topic.replication =
      std::min<std::int64_t>(draft.brokers, draft.damages_storage ? 3 : choices.one_of("replication", {1, 2, 3, 3, 3}));
  Table& config = topic.config;
  const bool deletes = !is_transactional && choices.percent("also deletes", 12);
  config.word("cleanup.policy", deletes ? "compact,delete" : "compact");
  if (deletes && choices.percent("by size", 50)) {
    config.number("retention.bytes", choices.scaled("retention.bytes", 2048, 16'384));
  } else if (deletes) {
    config.millis("retention.ms", draft.timer(choices, "retention.ms", 300, 1000));
  }
  config.number("segment.bytes", choices.scaled("segment.bytes", 1536, 4096));
  config.word("min.cleanable.dirty.ratio", choices.one_of("dirty ratio", {"0.0", "0.01", "0.1", "0.3", "0.5"}));
  // A replica that lags for longer misses markers, and the checks of transactions are then waived.
  if (choices.percent("horizons pass", is_transactional ? 45 : 75)) {
    config.millis("delete.retention.ms", draft.timer(choices, "delete retention", 0, 500));
  }
  if (choices.percent("min lag", 25)) config.millis("min.compaction.lag.ms", draft.timer(choices, "min lag", 20, 150));
  if (choices.percent("max lag", 20)) config.millis("max.compaction.lag.ms", draft.timer(choices, "max lag", 150, 400));
  if (choices.percent("index", 50)) config.number("index.interval.bytes", choices.scaled("index interval", 0, 1024));
  if (choices.percent("small index", 10)) config.number("segment.index.bytes", choices.scaled("index bytes", 48, 512));
  if (choices.percent("flush", topic.replication == 1 ? 60 : 25)) config.number("flush.messages", 1);
  if (choices.percent("append time", 10)) config.word("message.timestamp.type", "LogAppendTime");
  if (topic.replication > 1) {
    config.number("min.insync.replicas", choices.one_of("min ISR", {1, 2, 2}));
    if (choices.percent("unclean", 6)) config.flag("unclean.leader.election.enable", true);
  }
  return topic;
}

Table sample_table_clients(const Draft& draft, bool is_transactional, const Choices& choices) {
  Table clients;
  clients.word("table", "users").word("name", "table clients").number("clients", choices.one_of("clients", {1, 1, 2, 2, 3}));
  const std::int64_t rate = draft.focus == Focus::compaction ? choices.scaled("rate", 8, 24) : choices.scaled("rate", 4, 8);
  clients.word("rate", draft.rate(rate));
  clients.word("keys", "uniform(1, " + std::to_string(choices.scaled("keys", 3, 60)) + ")");
  clients.percent("deletes", choices.scaled("deletes", 5, 50));
  clients.word("record_size", "uniform(40, " + std::to_string(choices.scaled("record size", 100, 400)) + ")");
  clients.number("batch_size", choices.scaled("batch size", 256, 1024));
  if (choices.percent("lingers", 60)) clients.time("linger", draft.timer(choices, "linger", 10, 60));
  if (choices.percent("compresses", 50))
    clients.word("compression", choices.one_of("codec", {"gzip", "snappy", "lz4", "zstd"}));
  clients.time("request_timeout", draft.timer(choices, "request timeout", 100, 500));
  // A broker accepts any sequence from an expired producer.
  clients.time("delivery_timeout",
               draft.producer_ids_expire ? draft.share(300) : draft.timer(choices, "delivery timeout", 600, 6000));
  clients.number("in_flight", draft.producer_ids_expire ? 1 : choices.between("in flight", 1, 5));
  clients.word("restore_interval", "uniform(1ms, " + time_text(draft.timer(choices, "restore interval", 150, 600)) + ")");
  if (choices.percent("small fetches", 30)) clients.number("max_bytes", choices.scaled("max bytes", 1, 2048));
  if (choices.percent("slow restores", 25)) clients.time("think", draft.timer(choices, "think", 2, 30));
  // The last batches of an idle producer hold its state.
  if (choices.percent("stops", 15)) clients.time("stop", draft.duration * choices.between("stop", 30, 80) / 100);
  if (!is_transactional) return clients;
  clients.word("transaction_size", "uniform(1, " + std::to_string(choices.between("transaction size", 2, 6)) + ")");
  clients.percent("abort", choices.scaled("abort", 10, 50));
  return clients.time("transaction_timeout", draft.timer(choices, "transaction timeout", 300, 1000));
}

// Faults at the steps of a swap, which take so little time that other triggers rarely hit them.
void add_swap_faults(Draft& draft, const Choices& choices) {
  if (draft.calm || !choices.percent("present", 45)) return;
  Table on;
  on.word("event", "segment-swap").word("count", "uniform(1, 12)");
  Table stop;
  stop.word("node", "event.node").time("for", draft.timer(choices, "downtime", 2, 100));
  Table fault;
  fault.word("name", "stop-in-swap").table("on", on).number("times", choices.between("times", 1, 5));
  const std::string_view action = choices.one_of("action", {"power_cut", "power_cut", "crash"});
  fault.table(action, stop);
  if (action == "power_cut" && choices.percent("spare", 60)) fault.flag("spare_last_copy", true);
  draft.faults.push_back(fault);
}

// A follower is away while the leader removes tombstones and markers. It then leads.
void add_missed_tombstones(Draft& draft, const Choices& choices) {
  Table& config = draft.topics.back().config.erase("min.compaction.lag.ms").number("min.insync.replicas", 1);
  config.millis("delete.retention.ms", draft.timer(choices, "horizon", 10, 60)).word("min.cleanable.dirty.ratio", "0.0");
  config.millis("segment.ms", draft.share(60));
  draft.config.millis("log.cleaner.backoff.ms", draft.share(30));
  const auto stop = [&](const std::string& role, std::int64_t at, std::int64_t lasts) {
    const Table node = Table{}.word("node", role + "(users/0)").time("for", draft.duration * lasts / 100);
    draft.faults.push_back(Table{}.word("name", "table-" + role).time("at", draft.duration * at / 100).table("restart", node));
  };
  stop("follower", 15, 55);
  stop("leader", choices.between("handover", 72, 92), 5);
}

// Unlike a table, the first topic also has consumers, groups, deletions and reassignments. It may become compacted late.
void compact_first_topic(Draft& draft, const Choices& choices) {
  for (Table& workload : draft.workloads) {
    if (workload.has("produce")) workload.word("keys", "uniform(1, 12)").word("partition", "key");
  }
  Table& config = draft.topics.front().config;
  config.number("segment.bytes", choices.scaled("segment.bytes", 2048, 4096)).word("min.cleanable.dirty.ratio", "0.1");
  const std::string_view policy = choices.one_of("policy", {"compact", "compact,delete"});
  const bool is_late = draft.mode != Mode::migration && choices.percent("late", 30);
  config.word("cleanup.policy", is_late ? "delete" : policy);
  if (!is_late) return;
  const Table change = Table{}.word("topic", draft.topics.front().name).table("config", Table{}.word("cleanup.policy", policy));
  draft.faults.push_back(Table{}.word("name", "compaction-on").time("at", draft.duration / 3).table("alter_config", change));
}

}  // namespace

void add_compaction(Draft& draft, const Choices& choices) {
  if (!draft.has_brokers()) return;
  const bool has_table = draft.focus == Focus::compaction || choices.percent("table", draft.damages_storage ? 20 : 4);
  const bool has_coordinator = draft.focus == Focus::groups || draft.focus == Focus::transactions;
  const bool may_compact_first = draft.record_bytes == 0 && draft.required != "link" && draft.required != "tiered";
  const bool compacts_first = may_compact_first && choices.percent("first topic", draft.focus == Focus::compaction ? 20 : 4);
  if (compacts_first) compact_first_topic(draft, choices.in("first topic"));
  if (has_table || compacts_first || (has_coordinator && choices.percent("cleaner", 35)))
    sample_cleaner(draft, choices.in("cleaner"));
  if (!has_table) return;
  const bool is_transactional = choices.percent("transactional", 35);
  draft.has_transactions = is_transactional;
  const Topic& topic = draft.topics.emplace_back(sample_table_topic(draft, is_transactional, choices.in("topic")));
  draft.workloads.push_back(sample_table_clients(draft, is_transactional, choices.in("clients")));
  draft.clients.push_back({"client(table clients)", draft.weight(Focus::compaction, 1)});
  draft.servers.push_back({"leader(users/0)", draft.weight(Focus::compaction, 4)});
  if (topic.replication > 1) draft.servers.push_back({"follower(users/0)", draft.weight(Focus::compaction, 3)});
  if (topic.replication > 1 && !draft.calm && choices.percent("missed tombstones", 15))
    add_missed_tombstones(draft, choices.in("missed"));
  add_swap_faults(draft, choices.in("swap faults"));
  if (draft.disks > 1 && !draft.damages_storage && choices.percent("moves", 50)) {
    Table mover;
    mover.word("admin", "users").words("operations", {"move-replica"}).word("rate", draft.rate(1));
    mover.word("name", "table movers").time("request_timeout", draft.timer(choices, "move timeout", 100, 500));
    draft.workloads.push_back(mover.time("stop", draft.duration));
  }
}

}  // namespace squall::generator
