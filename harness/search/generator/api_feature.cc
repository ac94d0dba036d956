// Clients that test the Kafka API with unusual requests, and clients with older API versions.
#include <algorithm>

#include "harness/search/generator/features.h"

namespace squall::generator {
namespace {

void add_znode_tests(Draft& draft, const Choices& choices) {
  if (draft.mode != Mode::ensemble || !choices.percent("present", 30)) return;
  Table clients;
  clients.word("znodes", "/api").words("operations", {"test-znodes", "create"}).word("name", "API clients");
  clients.word("rate", "2/" + time_text(draft.unit)).time("session_timeout", draft.timer(choices, "session", 100, 600));
  draft.workloads.push_back(std::move(clients));
}

}  // namespace

void add_api_clients(Draft& draft, const Choices& choices) {
  add_znode_tests(draft, choices.in("znodes"));
  if (!draft.has_brokers()) return;
  for (std::size_t index = 0; index < draft.workloads.size(); ++index) {
    if (choices.in("old versions", index).percent("present", 20)) draft.workloads[index].word("api_versions", "random");
  }
  // More of their checks apply in a quiet period.
  if (!choices.percent("present", draft.calm ? 60 : 18)) return;
  std::vector<std::string> operations{"test-records", "test-records", "test-topics", "test-cluster"};
  if (draft.removes_zookeeper_broker) std::erase(operations, "test-topics");  // it creates partitions with a single replica
  // Without a group, the offsets topic has its default of 50 partitions.
  const auto has_group = [](const Table& workload) { return workload.lines().contains("\ngroup = "); };
  if (std::ranges::any_of(draft.workloads, has_group)) operations.insert(operations.end(), 3, "test-groups");
  Table clients;
  clients.word("admin", draft.topics.front().name).words("operations", operations).word("name", "API clients");
  clients.word("rate", "1/" + time_text(draft.unit)).number("topics", 2).time("stop", draft.duration);
  clients.time("request_timeout", draft.timer(choices, "request timeout", 100, 500));
  draft.workloads.push_back(std::move(clients));
}

}  // namespace squall::generator
