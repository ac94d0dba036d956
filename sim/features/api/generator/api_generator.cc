#include "sim/features/api/generator/api_generator.h"

#include <algorithm>

namespace squall::generator {
namespace {

void add_admin_workload(Draft& draft, const std::string& name, const std::vector<std::string>& operations,
                        std::int64_t per_unit, const Choices& choices) {
  Table admin;
  admin.word("admin", "orders").words("operations", operations).word("rate", draft.rate(per_unit));
  admin.number("clients", choices.one_of("clients", {1, 1, 2})).number("topics", choices.between("topics", 1, 4));
  // A broker learns only from the cluster's metadata of a topic that it has no replica of.
  const auto replication = choices.one_of("replication", {1, 1, 2, 2, 3, 3});
  admin.number("topic_replication", replication);
  if (replication == 1) draft.creates_single_replicas = true;
  // Partitions that are added without end would make the recovery expensive.
  admin.time("stop", draft.duration);
  draft.add_clients(std::move(admin), name, choices);
}

void add_znode_tests(Draft& draft, const Choices& choices) {
  if (draft.mode != Mode::ensemble || !choices.percent("present", 30)) return;
  Table clients;
  clients.word("znodes", "/api").words("operations", {"test-znodes", "create"}).word("name", "API clients");
  clients.word("rate", draft.rate(2)).time("session_timeout", draft.timer(choices, "session", 100, 600));
  draft.workloads.push_back(std::move(clients));
}

}  // namespace

void add_admin_clients(Draft& draft, const Choices& choices) {
  if (!draft.has_brokers()) return;
  const bool on_metadata = draft.focus == Focus::metadata;
  if (const Choices churn = choices.in("topics"); churn.percent("present", on_metadata ? 85 : 12)) {
    std::vector<std::string> operations =
        churn.some_of({"delete-topic", "recreate-topic", "add-partitions", "alter-config", "describe"}, 65);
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
    std::vector<std::string> operations = data.some_of(all, 35);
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
    if (draft.mode == Mode::kraft && draft.can_inspect_servers) operations.insert(operations.end(), 2, "wrong-epoch");
    if (draft.limits_group_records) operations.insert(operations.end(), 2, "large-assignment");
    add_admin_workload(draft, "rare requests", operations, 1, rare);
  }
}

void add_api_clients(Draft& draft, const Choices& choices) {
  add_znode_tests(draft, choices.in("znodes"));
  if (!draft.has_brokers()) return;
  for (std::size_t index = 0; index < draft.workloads.size(); ++index) {
    if (choices.in("old versions", index).percent("present", 20)) draft.workloads[index].word("api_versions", "random");
  }
  // More of their checks apply in a quiet period.
  const bool migrates = draft.mode == Mode::migration;
  if (!choices.percent("present", draft.calm ? 80 : migrates ? 50 : draft.has_transactions ? 35 : 22)) return;
  std::vector<std::string> operations{"test-records",    "test-records",   "test-topics", "test-cluster",
                                      "test-pipelining", "test-lifecycle", "test-admin"};
  if (migrates) operations.insert(operations.end(), 6, "test-topics");
  if (draft.has_transactions) operations.insert(operations.end(), 4, "test-transactions");
  if (choices.percent("metrics", 25)) draft.config.number("squall.metrics.port", 9404);
  if (draft.removes_zookeeper_broker) std::erase(operations, "test-topics");  // it creates partitions with a single replica
  // The offsets topic has 50 partitions by default, which would be expensive.
  if (draft.calm && !draft.config.has("offsets.topic.num.partitions"))
    draft.config.number("offsets.topic.num.partitions", 1).number("group.initial.rebalance.delay.ms", 0);
  if (draft.config.has("offsets.topic.num.partitions")) {
    operations.insert(operations.end(), draft.focus == Focus::groups ? 3 : 1, "test-groups");
    // These tests create several groups, and delete their topics.
    if (choices.percent("small slices", 50)) {
      draft.config.number("squall.coordinator.slice.size", 1);
      draft.config.millis("offsets.retention.check.interval.ms", draft.timer(choices, "expiry check", 10, 200));
    }
  }
  Table clients;
  clients.word("admin", draft.topics.front().name).words("operations", operations).word("name", "API clients");
  clients.word("rate", draft.rate(draft.calm ? 3 : 2)).number("topics", 2).time("stop", draft.duration);
  clients.time("request_timeout", draft.timer(choices, "request timeout", 100, 500));
  draft.workloads.push_back(std::move(clients));
}

}  // namespace squall::generator
