#include "sim/scenario/plan/node_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "sim/scenario/plan/ensemble_config.h"
#include "sim/scenario/plan/security.h"
#include "sim/world/s3_bucket.h"

namespace squall::scenarios {
namespace {

std::string joined(std::string list, const std::string& more) { return list.empty() ? more : std::move(list) + "," + more; }

// Brokers wait for as many peers as the factor says. A scenario may use production settings with fewer brokers.
void cap_replicas(const Plan& plan, const std::string& key, broker::ConfigValues& values) {
  const auto found = values.find(key);
  if (found == values.end()) return;
  std::string& text = found->second;
  std::int16_t factor = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), factor);
  if (error != std::errc{} || end != text.data() + text.size()) return;  // the broker reports it
  const std::int64_t left =
      std::ranges::count_if(plan.servers, &ServerPlan::is_broker) - count_own_faults(plan.faults, FaultKind::remove_broker);
  const std::int64_t brokers = std::max<std::int64_t>(std::min(plan.broker_count(), left), 1);
  if (factor > brokers) text = std::to_string(brokers);
}

void place_in_cluster(const Plan& plan, const ServerPlan& server, broker::ConfigValues& values) {
  std::string voters;
  for (const ServerPlan& other : plan.servers) {
    if (!other.is_controller) continue;
    const std::string address = fmt::format("{}:{}", other.name, controller_port);
    voters = joined(std::move(voters), plan.dynamic_voters ? address : fmt::format("{}@{}", other.id.value(), address));
  }
  std::string listeners;
  if (server.is_broker) listeners = fmt::format("PLAINTEXT://{}:{}", server.name, broker_port);
  if (server.is_controller) {
    listeners = joined(std::move(listeners), fmt::format("CONTROLLER://{}:{}", server.name, controller_port));
  }
  values["listeners"] = listeners;
  values[plan.dynamic_voters ? "controller.quorum.bootstrap.servers" : "controller.quorum.voters"] = voters;
}

void place_beside_ensemble(const Plan& plan, broker::ConfigValues& values) {
  std::string servers;
  for (std::int64_t number = 1; number <= plan.ensemble; ++number) {
    servers = joined(std::move(servers), fmt::format("zookeeper-{}:{}", number, zookeeper_port));
  }
  values["zookeeper.connect"] = servers;
}

// Kafka's timers are minutes long, so that a short run would upload and delete nothing.
void add_store_settings(broker::ConfigValues& values) {
  values["rsm.config.storage.s3.endpoint.url"] = sim::store_endpoint;
  values["rsm.config.storage.s3.bucket.name"] = sim::store_bucket;
  values["rsm.config.storage.s3.region"] = "us-east-1";
  values["rsm.config.storage.aws.access.key.id"] = sim::store_access_key;
  values["rsm.config.storage.aws.secret.access.key"] = "simulated-secret";
  values["rlmm.config.remote.log.metadata.topic.num.partitions"] = "2";
  values["rlmm.config.remote.log.metadata.topic.replication.factor"] = "3";
  values["remote.log.manager.task.interval.ms"] = "1000";
  values["remote.log.manager.task.retry.backoff.max.ms"] = "2000";
  values["log.retention.check.interval.ms"] = "1000";
  values["squall.remote.orphan.check.interval.ms"] = "10000";
}

}  // namespace

std::string log_dir(std::int64_t disk) { return fmt::format("/data{}", disk + 1); }

broker::ConfigValues node_values(const Plan& plan, const ServerPlan& server, MetadataMode mode) {
  broker::ConfigValues values;
  values["node.id"] = fmt::format("{}", server.id.value());
  values["listeners"] = fmt::format("PLAINTEXT://{}:{}", server.name, broker_port);
  if (mode == MetadataMode::quorum || server.is_controller) {
    values["process.roles"] = !server.is_controller ? "broker" : server.is_broker ? "broker,controller" : "controller";
  }
  if (mode != MetadataMode::znodes && plan.is_cluster()) place_in_cluster(plan, server, values);
  if (mode != MetadataMode::quorum) place_beside_ensemble(plan, values);
  if (mode == MetadataMode::migrating) values["zookeeper.metadata.migration.enable"] = "true";
  if (server.rack > 0) values["broker.rack"] = rack_name(server.rack);
  std::string dirs;
  for (std::int64_t disk = 0; disk < plan.disks_of(server); ++disk) {
    dirs = joined(std::move(dirs), log_dir(disk));
    for (std::int64_t level = 0; level < plan.log_dir_depth; ++level) dirs += "/kafka";
  }
  values["log.dirs"] = dirs;
  if (plan.security) add_security_settings(plan, *plan.security, server, values);
  if (plan.store) values["remote.log.storage.system.enable"] = "true";
  if (plan.store && server.is_broker) add_store_settings(values);
  for (const auto& [key, value] : plan.config) values[key] = value;
  if (server.is_controller) {
    for (const auto& [key, value] : plan.controller_config) values[key] = value;
  }
  if (server.is_broker) {
    for (const auto& [key, value] : plan.broker_config) values[key] = value;
  }
  cap_replicas(plan, "offsets.topic.replication.factor", values);
  if (plan.store && server.is_broker) {
    const std::string topic = "rlmm.config.remote.log.metadata.topic.";
    cap_replicas(plan, topic + "replication.factor", values);
    values.try_emplace(topic + "min.isr", values[topic + "replication.factor"] == "1" ? "1" : "2");
  }
  if (plan.uses_transaction_coordinator() || plan.outside_clients) {
    values.try_emplace("transaction.state.log.replication.factor", "3");
    values.try_emplace("transaction.state.log.min.isr", values["transaction.state.log.replication.factor"] == "1" ? "1" : "2");
    cap_replicas(plan, "transaction.state.log.replication.factor", values);
    cap_replicas(plan, "transaction.state.log.min.isr", values);
  }
  const auto shares = [](const WorkloadPlan& one) { return one.other_group.has_value(); };
  if (std::ranges::any_of(plan.workloads, shares) || (plan.outside_clients && plan.ensemble == 0)) {
    const std::string topic = "share.coordinator.state.topic.";
    values.try_emplace(topic + "num.partitions", "3");
    values.try_emplace(topic + "replication.factor", "3");
    cap_replicas(plan, topic + "replication.factor", values);
    values.try_emplace(topic + "min.isr", values[topic + "replication.factor"] == "1" ? "1" : "2");
  }
  return values;
}

}  // namespace squall::scenarios
