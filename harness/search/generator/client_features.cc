// Producers, consumers without a group, admin clients and ZooKeeper clients.
#include <algorithm>
#include <cstdint>

#include "harness/search/generator/features.h"

namespace squall::generator {
namespace {

// A rate of so many operations per time unit of the draft.
std::string rate_text(const Draft& draft, std::int64_t per_unit) {
  return std::to_string(per_unit) + "/" + time_text(draft.unit);
}

// A random subset that is not empty.
std::vector<std::string> some_of(const Choices& choices, const std::vector<std::string>& all, std::int64_t percent) {
  std::vector<std::string> some;
  for (const std::string& one : all) {
    if (choices.percent(one, percent)) some.push_back(one);
  }
  if (some.empty()) some.push_back(choices.one_of("at least one", all));
  return some;
}

void add_client_workload(Draft& draft, Table workload, const std::string& name, const Choices& choices) {
  workload.word("name", name).time("request_timeout", draft.timer(choices, "request timeout", 100, 500));
  draft.workloads.push_back(std::move(workload));
  draft.clients.push_back({"client(" + name + ")", 2});
}

// Overrides what the draft requires of every producer.
void fit_producer(const Draft& draft, Table& producer) {
  if (draft.record_bytes > 0) producer.number("record_size", draft.record_bytes).number("batch_size", 1);
  // A broker accepts any sequence from an expired producer, so a second request in flight could overtake a rejected one.
  if (draft.producer_ids_expire) producer.time("delivery_timeout", draft.share(300)).number("in_flight", 1);
}

Table sample_producer(Draft& draft, const Topic& topic, const Choices& choices) {
  const bool busy = draft.focus == Focus::replication || draft.focus == Focus::storage;
  Table producer;
  producer.word("produce", topic.name).number("clients", choices.one_of("clients", {1, 1, 2, 2, 3}));
  const std::int64_t rate = busy ? choices.scaled("rate", 4, 24) : choices.scaled("rate", 2, 8);
  producer.word("rate", rate_text(draft, rate));
  if (choices.percent("weak acks", 12)) {
    producer.word("acks", choices.one_of("acks", {"1", "1", "1", "0"}));
  } else if (choices.percent("not idempotent", 10)) {
    producer.flag("idempotence", false);
  } else if (choices.percent("churns", 8)) {
    producer.flag("idempotence", true).word("churn", rate_text(draft, choices.scaled("churn", 1, 8)));
  }
  sample_profile(draft, producer, choices);
  const std::int64_t size_max = choices.scaled("record size", 40, 600);
  producer.word("record_size", "uniform(40, " + std::to_string(size_max) + ")");
  // With the late producers' records, and a batch header for each record.
  if (&topic == &draft.topics.front())
    draft.produced_bytes = (rate + 3) * (std::max(draft.record_bytes, 20 + size_max / 2) + 100);
  producer.number("batch_size", choices.scaled("batch size", 64, 1024)).number("in_flight", choices.between("in flight", 1, 5));
  producer.time("delivery_timeout", draft.timer(choices, "delivery timeout", 600, 6000));
  if (choices.percent("lingers", 30)) producer.time("linger", draft.timer(choices, "linger", 1, 40));
  if (choices.percent("sequences wrap", 30))
    producer.number("first_sequence", INT32_MAX - choices.scaled("before wrap", 0, 40));
  if (draft.record_bytes == 0 && choices.percent("compresses", 12))
    producer.word("compression", choices.one_of("codec", {"gzip", "snappy", "lz4", "zstd"}));
  if (draft.record_bytes == 0 && choices.percent("keyed", 18))
    producer.word("keys", "uniform(1, 8)").word("partition", "key").number("headers", 1);
  // Some bugs are hidden by the next write.
  if (choices.percent("stops", draft.focus == Focus::groups || draft.producer_ids_expire ? 35 : 15)) {
    producer.time("stop", draft.duration * choices.between("stop", 15, 80) / 100);
  }
  fit_producer(draft, producer);
  return producer;
}

void add_admin_workload(Draft& draft, const std::string& name, const std::vector<std::string>& operations,
                        std::int64_t per_unit, const Choices& choices) {
  Table admin;
  admin.word("admin", "orders").words("operations", operations).word("rate", rate_text(draft, per_unit));
  admin.number("clients", choices.one_of("clients", {1, 1, 2})).number("topics", choices.between("topics", 1, 4));
  // A broker learns only from the cluster's metadata of a topic that it has no replica of.
  const auto replication = choices.one_of("replication", {1, 1, 2, 2, 3, 3});
  admin.number("topic_replication", replication);
  if (replication == 1) draft.creates_single_replicas = true;
  // Partitions that are added without end would make the recovery expensive.
  admin.time("stop", draft.duration);
  add_client_workload(draft, std::move(admin), name, choices);
}

}  // namespace

void sample_profile(const Draft& draft, Table& workload, const Choices& choices) {
  if (!choices.percent("real client", 20)) return;
  workload.word("client", choices.one_of("client", {"java", "librdkafka"}));
  workload.time("reconnect_backoff_max", std::min<Duration>(draft.share(100), std::chrono::seconds{1}));
}

void add_producers(Draft& draft, const Choices& choices) {
  for (const Topic& topic : draft.topics) {
    const Choices own = choices.in(topic.name);
    add_client_workload(draft, sample_producer(draft, topic, own), topic.name + " producers", own);
  }
  if (draft.topics.empty()) return;
  draft.transitions.push_back({{"client-retried"}, 3});
  if (!choices.percent("latecomers", 25)) return;
  // New producers need producer ids, and so the controller.
  const Choices own = choices.in("late");
  Table late;
  late.word("produce", "orders").number("clients", own.between("clients", 1, 3)).word("rate", rate_text(draft, 3));
  late.time("start", draft.duration * own.between("start", 10, 90) / 100);
  late.time("delivery_timeout", draft.timer(own, "delivery timeout", 600, 6000));
  fit_producer(draft, late);
  add_client_workload(draft, std::move(late), "late producers", own);
}

void add_consumers(Draft& draft, const Choices& choices) {
  const bool has_readers =
      draft.focus == Focus::groups || draft.focus == Focus::compaction || draft.focus == Focus::transactions;
  if (!draft.has_brokers() || !choices.percent("present", has_readers ? 10 : 80)) return;
  Table consumer;
  consumer.word("consume", "orders").time("max_wait", draft.timer(choices, "max wait", 20, 70));
  if (choices.percent("from the end", 10)) consumer.word("from", "latest");
  if (choices.percent("small fetches", 35)) consumer.number("max_bytes", draft.size(choices, "max bytes", 1, 4096));
  if (choices.percent("waits", 10))
    consumer.number("min_bytes", draft.size(choices, "min bytes", 1, 1024)).number("max_bytes", 1 << 16);
  if (choices.percent("thinks", 25)) consumer.time("think", draft.timer(choices, "think", 2, 30));
  if (choices.percent("rewinds", 25)) consumer.word("rewind", std::to_string(choices.scaled("rewind", 1, 5)) + "%");
  if (draft.racks > 0) consumer.word("rack", "rack-" + std::to_string(choices.between("rack", 1, draft.racks)));
  sample_profile(draft, consumer, choices);
  add_client_workload(draft, std::move(consumer), "consumers", choices);
}

void add_admin_clients(Draft& draft, const Choices& choices) {
  if (!draft.has_brokers()) return;
  const bool on_metadata = draft.focus == Focus::metadata;
  if (const Choices churn = choices.in("topics"); churn.percent("present", on_metadata ? 85 : 12)) {
    std::vector<std::string> operations =
        some_of(churn, {"delete-topic", "recreate-topic", "add-partitions", "alter-config", "describe"}, 65);
    operations.emplace_back("create-topic");
    if (churn.percent("topics in use", 35)) operations.emplace_back("replace-topic");
    add_admin_workload(draft, "topic admins", operations, churn.scaled("rate", 1, on_metadata ? 6 : 2), churn);
    draft.transitions.push_back({{"topic-created"}, draft.weight(Focus::metadata, 1)});
    draft.transitions.push_back({{"topic-deleted"}, draft.weight(Focus::metadata, 1)});
    draft.transitions.push_back({{"config-changed"}, 1});
  }
  if (const Choices data = choices.in("data"); data.percent("present", 45)) {
    std::vector<std::string> all{"list-offsets", "delete-records", "widen-topic"};
    if (draft.brokers > 1) all.insert(all.end(), {"reassign", "elect-leader"});
    std::vector<std::string> operations = some_of(data, all, 35);
    if (draft.focus == Focus::groups && data.percent("more partitions", 50)) operations = {"widen-topic", "list-offsets"};
    add_admin_workload(draft, "partition admins", operations, 1, data);
    draft.transitions.push_back({{"partitions-added"}, 1});
  }
  // The atlas follows corrupt bytes by their file, and so not through a copy.
  const Choices moves = choices.in("moves");
  if (draft.disks > 1 && !draft.damages_storage && moves.percent("present", 50)) {
    add_admin_workload(draft, "directory admins", {"move-replica"}, moves.scaled("rate", 1, 4), moves);
    draft.transitions.push_back({{"log-moved"}, 3});
  }
  if (const Choices rare = choices.in("rare"); rare.percent("present", draft.limits_group_records ? 100 : 15)) {
    std::vector<std::string> operations{"repeat-fetch"};
    if (draft.mode == Mode::kraft) operations.insert(operations.end(), 2, "wrong-epoch");
    if (draft.limits_group_records) operations.insert(operations.end(), 2, "large-assignment");
    add_admin_workload(draft, "rare requests", operations, 1, rare);
  }
}

void add_znode_clients(Draft& draft, const Choices& choices) {
  if (draft.mode != Mode::ensemble) return;
  const std::vector<std::string> all{"create", "set",   "delete", "multi",      "read",
                                     "sync",   "watch", "list",   "sequential", "ephemeral"};
  const std::int64_t workloads = choices.between("workloads", 1, 2);
  for (std::int64_t number = 1; number <= workloads; ++number) {
    const Choices own = choices.in(std::to_string(number));
    std::vector<std::string> operations = some_of(own, all, 70);
    operations.emplace_back("create");
    Table clients;
    clients.word("znodes", "/app" + std::to_string(number)).words("operations", operations);
    // The second workload is nearly idle, so its sessions depend on pings.
    clients.word("rate", rate_text(draft, number == 1 ? own.scaled("rate", 6, 40) : 1));
    clients.number("clients", own.between("clients", 2, 4)).number("paths", own.scaled("paths", 1, 6));
    clients.number("data_size", own.scaled("data size", 40, 2000)).number("in_flight", own.scaled("in flight", 1, 10));
    clients.time("session_timeout", draft.timeout(own, "session", 100, 600));
    add_client_workload(draft, std::move(clients), "znode clients " + std::to_string(number), own);
  }
}

}  // namespace squall::generator
