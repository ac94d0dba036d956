#include "sim/features/transactions/generator/transactions_generator.h"

#include <algorithm>

#include "sim/search/generator/script.h"

namespace squall::generator {
namespace {

void sample_transaction_coordinator(Draft& draft, const Choices& choices) {
  Table& config = draft.config;
  config.number("transaction.state.log.num.partitions", choices.one_of("partitions", {1, 1, 1, 2, 3}));
  const auto replication =
      std::min<std::int64_t>(draft.brokers, draft.damages_storage ? 3 : choices.one_of("replication", {2, 3, 3}));
  config.number("transaction.state.log.replication.factor", replication);
  config.number("transaction.state.log.min.isr", std::min<std::int64_t>(replication, choices.one_of("min ISR", {1, 2, 2})));
  if (choices.percent("small segments", 40))
    config.number("transaction.state.log.segment.bytes", choices.scaled("segment", 2048, 16'384));
  config.millis("transaction.abort.timed.out.transaction.cleanup.interval.ms", draft.timer(choices, "timeout check", 20, 200));
  // The workloads' timeouts are at most ten units. With this limit, the run also waits for leaders to abort hanging
  // transactions.
  if (choices.percent("timeout limit", 60)) config.millis("transaction.max.timeout.ms", draft.share(1000));
  if (choices.percent("ids expire", 15)) {
    config.millis("transactional.id.expiration.ms", draft.timer(choices, "id expiry", 200, 800));
    config.millis("transaction.remove.expired.transaction.cleanup.interval.ms", draft.timer(choices, "expiry check", 20, 200));
  }
  // Kafka needs a request for each earlier epoch.
  if (choices.percent("epochs run out", draft.can_inspect_servers ? 25 : 4))
    config.number("squall.transaction.initial.epoch", 32'766 - choices.scaled("epochs", 0, 12));
  if (choices.percent("small slices", 30)) config.number("squall.coordinator.slice.size", choices.one_of("slice", {1, 1, 2}));
  if (choices.percent("compressed offsets", 25))
    config.number("offsets.topic.compression.codec", choices.between("offsets codec", 1, 4));
  if (choices.percent("no verification", 5)) config.flag("transaction.partition.verification.enable", false);
  if (choices.percent("retries", 25)) {
    config.number("add.partitions.to.txn.retry.backoff.ms", choices.scaled("backoff", 1, 50));
    config.number("add.partitions.to.txn.retry.backoff.max.ms", choices.scaled("backoff max", 0, 200));
  }
  if (choices.percent("flush", draft.brokers == 1 ? 60 : 20)) config.number("log.flush.interval.messages", 1);

  const auto weight = [&](std::int64_t base) { return draft.weight(Focus::transactions, base); };
  for (const char* state : {"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}) {
    draft.transitions.push_back({{"transaction-state-changed", Table{}.word("state", state), 6}, weight(2)});
  }
  draft.transitions.push_back({{"leader-elected", Table{}.word("partition", "__transaction_state-0"), 2}, weight(3)});
  draft.transitions.push_back({{"coordinator-loaded", {}, 2}, weight(2)});
}

Topic sample_transaction_topic(const Draft& draft, std::string name, const Choices& choices) {
  Topic topic{std::move(name)};
  topic.partitions = choices.between("partitions", 1, 3);
  topic.replication =
      std::min<std::int64_t>(draft.brokers, draft.damages_storage ? 3 : choices.one_of("replication", {2, 3, 3}));
  if (topic.replication > 1) topic.config.number("min.insync.replicas", choices.one_of("min ISR", {1, 2, 2}));
  // Transactions then span segments, and so do the lookups in their indexes.
  if (choices.percent("small segments", 50)) topic.config.number("segment.bytes", choices.scaled("segment.bytes", 1536, 8192));
  if (choices.percent("index", 40)) topic.config.number("index.interval.bytes", choices.scaled("index interval", 0, 1024));
  return topic;
}

// The request timeout of clients and brokers in a scenario with late requests.
Duration early_retry_timeout(const Draft& draft) { return draft.unit; }

Table sample_transactional_clients(Draft& draft, const std::string& topic, const Choices& choices) {
  draft.topics.push_back(sample_transaction_topic(draft, topic, choices.in("topic")));
  const std::string name = topic + "-writers";
  Table clients;
  clients.word("transactions", topic).word("name", name).number("clients", choices.one_of("clients", {1, 2, 2, 3}));
  clients.word("rate", draft.rate(choices.scaled("rate", 2, 6)));
  const bool is_late = draft.has_late_requests;
  clients.time("transaction_timeout", draft.timeout(choices, "transaction timeout", is_late ? 250 : 100, 600));
  const Duration request_timeout = is_late ? early_retry_timeout(draft) : draft.timeout(choices, "request timeout", 80, 300);
  const Duration delivery_timeout =
      draft.producer_ids_expire ? draft.share(300) : draft.timer(choices, "delivery timeout", 300, 1500);
  // Without a retry, a delayed Produce is no duplicate, and arrives after its transaction was aborted (KAFKA-14402).
  clients.time("request_timeout", request_timeout)
      .time("delivery_timeout", choices.percent("no retry", 30) ? request_timeout : delivery_timeout);
  clients.word("record_size", "uniform(40, 200)").number("batch_size", choices.scaled("batch size", 64, 1024));
  if (choices.percent("old client", is_late ? 5 : 20)) clients.word("transaction_protocol", "old");
  if (choices.percent("works", 45)) clients.word("work", "exponential(" + time_text(draft.timer(choices, "work", 5, 80)) + ")");
  const auto maybe = [&](std::string_view key, std::int64_t percent, std::int64_t low, std::int64_t high) {
    if (choices.in(key).percent("present", percent)) clients.percent(key, choices.scaled(key, low, high));
  };
  maybe("abort", 85, 10, 50);
  maybe("abandon", 45, 3, 15);
  maybe("zombie", 55, 3, 20);
  maybe("hold", is_late ? 100 : 70, 50, 100);
  if (choices.percent("lingers", 25)) clients.time("linger", draft.timer(choices, "linger", 1, 20));
  if (choices.percent("compresses", 15))
    clients.word("compression", choices.one_of("codec", {"gzip", "snappy", "lz4", "zstd"}));
  if (choices.percent("small fetches", 40)) clients.number("max_bytes", choices.scaled("max bytes", 1, 2048));
  draft.sample_profile(clients, choices);
  if (choices.percent("no readers", 15)) clients.number("readers", 0);
  draft.clients.push_back({"client(" + name + ")", draft.weight(Focus::transactions, 2)});
  draft.servers.push_back({"leader(" + topic + "/0)", draft.weight(Focus::transactions, 2)});
  return clients;
}

// The settings that `add_groups` gives the group coordinators, for a scenario that has no other group.
void add_pipeline_coordinator(Draft& draft, const Choices& choices) {
  Table& config = draft.config;
  config.number("offsets.topic.num.partitions", choices.one_of("partitions", {1, 1, 2}));
  config.number("offsets.topic.replication.factor", draft.damages_storage ? 3 : choices.one_of("replication", {2, 3, 3}));
  config.millis("offsets.commit.timeout.ms", draft.timeout(choices, "commit timeout", 80, 400));
  config.millis("group.initial.rebalance.delay.ms", draft.timer(choices, "initial delay", 0, 50));
  config.number("group.min.session.timeout.ms", 1);
  const Duration session = draft.timeout(choices, "session", 150, 400);
  config.millis("group.consumer.session.timeout.ms", session).millis("group.consumer.heartbeat.interval.ms", session / 5);
}

void add_pipeline(Draft& draft, const Choices& choices) {
  add_pipeline_coordinator(draft, choices.in("coordinator"));
  Table clients = sample_transactional_clients(draft, "totals", choices);
  const std::string_view classic = choices.one_of("classic", {"eager", "cooperative"});
  clients.word("input", "ledger")
      .word("protocol",
            draft.ensemble == 0 && draft.has_new_protocols && choices.percent("KIP-848", 40) ? "consumer" : classic);
  // The scenario language accepts no shorter ones than a second.
  const auto member_timeout = [&](std::string_view name, std::int64_t low, std::int64_t high) {
    return std::max<Duration>(draft.timer(choices, name, low, high), std::chrono::seconds{1});
  };
  clients.time("session_timeout", member_timeout("session", 150, 400));
  clients.time("max_poll_interval", member_timeout("poll interval", 300, 800));
  if (choices.percent("small polls", 30)) clients.number("poll_records", choices.scaled("poll records", 8, 30));
  draft.workloads.push_back(std::move(clients));
  draft.transitions.push_back({{"group-rebalancing"}, draft.weight(Focus::transactions, 2)});
  draft.transitions.push_back({{"leader-elected", Table{}.word("partition", "__consumer_offsets-0"), 2}, 4});
}

// A request that outlasts its sender's timeout arrives after the retry, and often in a later transaction.
void add_request_delay(Draft& draft, std::string_view senders, std::string_view api, const Choices& choices) {
  const bool is_late = draft.has_late_requests;
  Table delay;
  delay.word("node", "all." + std::string{senders}).word("api", api);
  delay.percent("rate", choices.scaled("rate", is_late && api != "any" ? 15 : 5, 30));
  delay.time("by", is_late ? early_retry_timeout(draft) * choices.between("by", 120, 200) / 100
                           : draft.timer(choices, "by", 100, 600));
  delay.time("for", draft.duration * (is_late ? 90 : choices.between("for", 20, 60)) / 100);
  Table fault;
  fault.word("name", "delayed-requests-of-" + std::string{senders});
  fault.time("at", draft.duration * choices.between("at", 5, is_late ? 10 : 40) / 100);
  draft.faults.push_back(fault.table("request_delay", delay));
}

void add_delayed_requests(Draft& draft, bool has_version_2, const Choices& choices) {
  if (draft.calm || !(draft.has_late_requests || choices.percent("present", 40))) return;
  // Under the old protocol, a late marker ends the producer's next transaction, in Kafka too.
  if (has_version_2 && draft.brokers > 1 && choices.percent("from brokers", 50)) {
    if (draft.has_late_requests) draft.config.millis("request.timeout.ms", early_retry_timeout(draft));
    const std::string_view api =
        choices.one_of("broker API", {"WriteTxnMarkers", "WriteTxnMarkers", "WriteTxnMarkers", "AddPartitionsToTxn"});
    add_request_delay(draft, "brokers", api, choices.in("brokers"));
    if (!choices.percent("also from clients", 40)) return;
  }
  // Under version 2, clients send no AddPartitionsToTxn.
  const std::string_view api = choices.one_of("API", {"any", "EndTxn", "EndTxn", "Produce", "Produce", "InitProducerId",
                                                      "TxnOffsetCommit", has_version_2 ? "EndTxn" : "AddPartitionsToTxn"});
  add_request_delay(draft, "clients", api, choices);
}

// Sampled faults mostly hit the server that changes a transaction's state. These hit the server that gets the next request, so
// that markers and verifications meet each error of a partition.
void add_participant_failures(Draft& draft, const Choices& choices) {
  if (draft.calm || draft.brokers < 2 || !choices.percent("present", 45)) return;
  // A broker whose only disk fails stops without a response.
  // The topology of server programs has only the disks that their release supports.
  if (draft.disks == 1 && draft.focus == Focus::transactions && draft.can_inspect_servers)
    draft.cluster.number("disks", draft.disks = 2);
  for (std::uint64_t number = 1; number <= 3; ++number) {
    const Choices own = choices.in("failure", number);
    const std::string_view action =
        own.one_of("action", {"disk_eio", "disk_eio", "disk_full", "disk_full", "restart", "pause"});
    const std::string role = action == "pause" ? "follower(" : "leader(";
    Table failure = Table{}.word("node", role + (own.percent("ledger", 60) ? "ledger" : draft.topics.back().name) + "/0)");
    if (action != "disk_eio") failure.time("for", draft.timer(own, "for", 10, 200));
    Table state = Table{}.word("state", own.one_of("state", {"PrepareCommit", "PrepareCommit", "PrepareAbort", "Ongoing"}));
    Table on = Table{}.word("event", "transaction-state-changed").table("where", state.number("durable", 1));
    Table fault = Table{}.word("name", "participant-failure-" + std::to_string(number));
    fault.table("on", on.number("count", own.between("count", 1, 12)));
    draft.faults.push_back(fault.table(action, failure));
  }
}

// Open transactions must survive a move of their partition, and its compaction.
void add_ledger_maintenance(Draft& draft, const Choices& choices) {
  Topic& last = draft.topics.back();  // no pipeline reads it
  // A scripted scenario may drop the topic's writers.
  if (draft.config.has("log.cleaner.backoff.ms") && !has_episodes(draft.required) && choices.percent("compacted", 40)) {
    last.config.word("cleanup.policy", "compact").number("segment.bytes", choices.scaled("segment.bytes", 1536, 4096));
  }
  std::vector<std::string> operations;
  if (draft.brokers > 1) operations = {"reassign", "elect-leader"};
  if (draft.disks > 1 && !draft.damages_storage) operations.emplace_back("move-replica");
  if (operations.empty() || !choices.percent("moves", 25)) return;
  Table admin = Table{}.word("admin", "ledger").words("operations", choices.some_of(operations, 60));
  admin.word("name", "ledger movers").word("rate", draft.rate(1)).time("request_timeout", draft.share(200));
  draft.workloads.push_back(admin.time("stop", draft.duration));
}

}  // namespace

void add_transactions(Draft& draft, const Choices& choices) {
  const std::int64_t percent = draft.required == "link" ? 50 : draft.damages_storage ? 20 : 4;
  const bool has_writers = draft.focus == Focus::transactions || (draft.has_brokers() && choices.percent("present", percent));
  if (!has_writers && !draft.has_transactions) return;
  draft.has_transactions = true;
  const bool has_features = draft.mode == Mode::kraft || draft.mode == Mode::single_node;
  const std::int64_t version = has_features && draft.has_new_protocols ? choices.one_of("version", {0, 1, 2, 2, 2}) : 0;
  if (has_features) draft.cluster.number("transaction_version", version);
  sample_transaction_coordinator(draft, choices.in("coordinator"));
  bool is_all_new = version == 2;
  if (has_writers) {
    const std::size_t first = draft.workloads.size();
    Table writers = sample_transactional_clients(draft, "ledger", choices.in("writers"));
    writers.word("transaction_size", "uniform(1, " + std::to_string(choices.between("transaction size", 1, 6)) + ")");
    draft.workloads.push_back(std::move(writers));
    // The limits that other groups set would reject the pipeline's members.
    const bool has_groups = draft.config.has("offsets.topic.num.partitions");
    if (!has_groups && choices.percent("pipeline", 45)) add_pipeline(draft, choices.in("pipeline"));
    add_ledger_maintenance(draft, choices.in("maintenance"));
    add_participant_failures(draft, choices.in("participant failures"));
    const auto is_old = [](const Table& workload) { return workload.has("transaction_protocol"); };
    is_all_new = is_all_new && std::ranges::none_of(std::span{draft.workloads}.subspan(first), is_old);
  }
  add_delayed_requests(draft, is_all_new, choices.in("delays"));
}

}  // namespace squall::generator
