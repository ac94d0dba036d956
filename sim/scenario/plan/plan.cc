#include "sim/scenario/plan/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "broker/config/kafka_behavior.h"
#include "core/base/config_text.h"
#include "sim/scenario/language/feature_keys.h"
#include "sim/scenario/language/replica_assignment.h"
#include "sim/scenario/plan/freeze.h"

namespace squall::scenarios {
namespace {

// Everything that is asked for here has been drawn: a fixed value is its own least.
DrawnConfig texts(const ConfigEntries& entries) {
  DrawnConfig drawn;
  for (const auto& [key, value] : entries) drawn.emplace_back(key, value.to_string());
  return drawn;
}

// A rate counts per 1,000 seconds, of all clients together.
std::int64_t client_interval_ns(const Value& rate, std::size_t clients) {
  const std::int64_t interval = 1'000'000'000'000 / std::max<std::int64_t>(1, rate.least());
  return std::max<std::int64_t>(1, interval * static_cast<std::int64_t>(clients));
}

ClientPlan plan_client(const WorkloadSpec& spec) {
  return {.profile = spec.client,
          .retry_backoff = Duration{spec.retry_backoff.least()},
          .reconnect_backoff = Duration{spec.reconnect_backoff.least()},
          .reconnect_backoff_max = Duration{spec.reconnect_backoff_max.least()},
          .connect_timeout = Duration{spec.connect_timeout.least()},
          .connect_timeout_max = Duration{spec.connect_timeout_max.least()},
          .max_idle = Duration{spec.max_idle.least()},
          .rebootstraps = spec.metadata_recovery.to_string() != "none",
          .rebootstrap_after = Duration{spec.rebootstrap_after.least()},
          .reads_committed =
              (spec.kind == WorkloadKind::consume ? spec.isolation : spec.reader_isolation).to_string() == "read_committed",
          .rack = spec.rack > 0 ? spec.rack : spec.client_rack.least(),
          .poll_timeout = Duration{spec.poll_timeout.least()},
          .metadata_max_age = Duration{spec.metadata_max_age.least()},
          .buffer_size = spec.buffer_size.least(),
          .buffer_records = spec.buffer_records.least(),
          .send_buffer = spec.send_buffer.least(),
          .receive_buffer = spec.receive_buffer.least(),
          .request_size = spec.request_size.least(),
          .max_block = Duration{spec.max_block.least()},
          .retries = spec.retries.least(),
          .ack_timeout = Duration{spec.ack_timeout.least()},
          .sticky_linger = Duration{spec.sticky_linger.least()},
          .fetch_size = spec.fetch_size.least(),
          .fetch_backoff = Duration{spec.fetch_backoff.least()}};
}

void plan_produce(const WorkloadSpec& spec, WorkloadPlan& plan) {
  plan.acks = spec.acks.to_string();
  plan.idempotence = spec.idempotence.to_string() == "true";
  plan.compression = spec.compression.to_string();
  plan.record_size = spec.record_size;
  plan.record_size_max = std::min<std::int64_t>(spec.record_size.greatest(), 16 << 20);
  plan.keys = spec.keys;
  plan.partition = spec.partition.to_string();
  plan.batch_size = spec.batch_size.least();
  plan.linger = Duration{spec.linger.least()};
  plan.in_flight = spec.in_flight.least();
  plan.first_sequence = spec.first_sequence.least();
  plan.headers = spec.headers.least();
  plan.delivery_timeout = Duration{spec.delivery_timeout.least()};
  if (spec.churn) plan.churn_interval = Duration{client_interval_ns(*spec.churn, plan.clients)};
  const auto machines = static_cast<std::int64_t>(plan.clients);
  if (spec.fleet > 0) plan.fleet = std::max<std::int64_t>(spec.fleet / machines, 1);
  plan.records = spec.records.least();
}

GroupPlan plan_group(const WorkloadSpec& spec) {
  return {.name = spec.group,
          .protocol = spec.protocol.to_string(),
          .assignor = spec.assignor.to_string(),
          .static_members = spec.instance_ids.to_string() == "true",
          .by_regex = spec.regex.to_string() == "true",
          .auto_commit = spec.commit.to_string() == "auto",
          .commit_interval = Duration{spec.commit_interval.least()},
          .session_timeout = Duration{spec.session_timeout.least()},
          .heartbeat_interval = Duration{spec.heartbeat_interval.least()},
          .max_poll_interval = Duration{spec.max_poll_interval.least()},
          .metadata_max_age = Duration{spec.metadata_max_age.least()},
          .poll_records = spec.poll_records.least(),
          .poison = spec.poison.least(),
          .work = spec.work,
          .stay = spec.stay,
          .away = spec.away,
          .partition_work = spec.partition_work,
          .work_start = Duration{spec.work_start.least()},
          .rewind_at = Duration{spec.rewind_at.least()},
          .abandon = spec.abandon.least(),
          .lose_response = spec.lose_response.least(),
          .zombie_commit = spec.zombie_commit.least(),
          .resubscribe = spec.resubscribe.least(),
          .stray_request = spec.stray_request.least(),
          .assign_time = spec.assign_time};
}

void plan_consume(const WorkloadSpec& spec, WorkloadPlan& plan) {
  plan.from_earliest = spec.from.to_string() != "latest";
  plan.reads_preload = spec.from.to_string() == "earliest";
  plan.max_wait = Duration{spec.max_wait.least()};
  plan.min_bytes = spec.min_bytes.least();
  plan.max_bytes = spec.max_bytes.least();
  plan.think = spec.think;
  plan.rewind = spec.rewind;
  if (!spec.group.empty()) (schema::is_feature_protocol(spec.protocol) ? plan.other_group : plan.group) = plan_group(spec);
}

void plan_table(const WorkloadSpec& spec, WorkloadPlan& plan) {
  plan_produce(spec, plan);
  plan_consume(spec, plan);
  plan.keys = spec.table_keys;
  if (plan.interval_ns == 0) plan.interval_ns = 20'000'000 * static_cast<std::int64_t>(plan.clients);
  plan.table = {.deletes = spec.deletes.least(),
                .restore_interval = spec.restore_interval,
                .transaction_size = spec.table_transaction_size,
                .abort = spec.table_abort.least(),
                .transaction_timeout = Duration{spec.table_transaction_timeout.least()}};
}

void plan_transactions(const WorkloadSpec& spec, WorkloadPlan& plan) {
  plan_produce(spec, plan);
  plan.max_wait = Duration{spec.max_wait.least()};
  plan.min_bytes = spec.min_bytes.least();
  plan.max_bytes = spec.max_bytes.least();
  if (plan.interval_ns == 0) plan.interval_ns = 100'000'000 * static_cast<std::int64_t>(plan.clients);
  plan.transactions = {.size = spec.transaction_size,
                       .work = spec.work,
                       .timeout = Duration{spec.transaction_timeout.least()},
                       .old_protocol = spec.transaction_protocol.to_string() == "old",
                       .abort = spec.abort.least(),
                       .abandon = spec.abandon.least(),
                       .zombie = spec.zombie.least(),
                       .hold = spec.hold.least(),
                       .readers = spec.readers.least(),
                       .input = spec.input,
                       .group = plan_group(spec)};
  GroupPlan& group = plan.transactions.group;
  group.name = spec.name;
  group.session_timeout = Duration{spec.pipeline_session.least()};
  group.heartbeat_interval =
      std::min<Duration>(group.session_timeout / 3, std::chrono::seconds{spec.client == ClientProfile::squall ? 1 : 3});
  group.max_poll_interval = Duration{spec.pipeline_poll_interval.least()};
}

WorkloadPlan plan_workload(const WorkloadSpec& spec, std::size_t index) {
  WorkloadPlan plan;
  plan.index = index;
  plan.kind = spec.kind;
  plan.name = spec.name;
  plan.topic = spec.topic;
  plan.more_topics = spec.more_topics;
  plan.client = plan_client(spec);
  plan.retry_backoff_max = Duration{spec.retry_backoff_max.least()};
  plan.user = spec.user;
  plan.quota = spec.quota;
  plan.parts = spec.parts;
  plan.clients = static_cast<std::size_t>(std::max<std::int64_t>(1, spec.clients.least()));
  plan.start = Duration{spec.start.least()};
  if (spec.stop) plan.stop = Duration{spec.stop->least()};
  plan.request_timeout = Duration{spec.request_timeout.least()};
  if (spec.rate) plan.interval_ns = client_interval_ns(*spec.rate, plan.clients);
  if (spec.rate && !spec.rate_changes.empty()) {
    plan.schedule.emplace(spec.rate->least(), spec.rate_changes, plan.clients);
    plan.interval_ns = plan.schedule->final_interval().count();
  }
  plan.rack = spec.rack;
  plan.random_versions = spec.api_versions.to_string() == "random";
  switch (spec.kind) {
    case WorkloadKind::produce: plan_produce(spec, plan); break;
    case WorkloadKind::consume: plan_consume(spec, plan); break;
    case WorkloadKind::table: plan_table(spec, plan); break;
    case WorkloadKind::transactions: plan_transactions(spec, plan); break;
    case WorkloadKind::admin:
      plan.operations = spec.operations;
      plan.topics = spec.topics.least();
      plan.topic_replication = spec.topic_replication.least();
      if (plan.interval_ns == 0) plan.interval_ns = 200'000'000 * static_cast<std::int64_t>(plan.clients);
      break;
    case WorkloadKind::znodes:
      plan.znode_operations = spec.znode_operations;
      plan.znodes = spec.znodes.least();
      plan.data_size = spec.data_size;
      plan.in_flight = spec.znode_requests.least();
      plan.session_timeout = Duration{spec.znode_session.least()};
      if (plan.interval_ns == 0) plan.interval_ns = 10'000'000 * static_cast<std::int64_t>(plan.clients);
      break;
  }
  return plan;
}

std::optional<std::string> find_key(const DrawnConfig& config, std::string_view key) {
  const auto found = std::ranges::find(config, key, &std::pair<std::string, std::string>::first);
  return found == config.end() ? std::nullopt : std::optional{found->second};
}

void add_kafka_behaviors(DrawnConfig& config, bool has_store) {
  for (const auto& [key, value] : broker::kafka_behaviors()) {
    if (!find_key(config, key) && (has_store || !key.starts_with("squall.remote."))) config.emplace_back(key, value);
  }
}

Duration broker_time(const Plan& plan, std::string_view key, std::int64_t fallback_ms) {
  const std::string text = plan.broker_value(key).value_or("");
  std::int64_t ms = fallback_ms;
  (void)std::from_chars(text.data(), text.data() + text.size(), ms);
  return std::chrono::milliseconds{ms};
}

// Brokers, then the controllers that are nodes of their own; each kind is dealt out to the racks in turn.
std::vector<ServerPlan> lay_out(const ClusterSpec& cluster, const std::vector<FaultSpec>& faults) {
  std::vector<ServerPlan> servers;
  const std::string broker = cluster.name.empty() ? "broker" : cluster.name;
  const std::string controller = cluster.name.empty() ? "controller" : cluster.name + "-controller";
  const auto rack = [&](std::int64_t index) { return cluster.racks > 0 ? index % cluster.racks + 1 : 0; };
  for (std::int64_t index = 0; index < cluster.brokers; ++index) {
    // Beside an ensemble it has the metadata, unless there are controllers.
    const bool alone = cluster.controllers == 0 && cluster.ensemble == 0;
    const bool controls = alone || (cluster.combined && index < cluster.controllers);
    servers.push_back({NodeId{static_cast<std::int32_t>(index == 0 ? cluster.first_broker_id : index + 1)},
                       fmt::format("{}-{}", broker, index + 1), true, controls, rack(index)});
  }
  for (const FaultSpec& fault : faults) {
    if (fault.kind != FaultKind::add_broker || fault.in_destination) continue;
    const std::int64_t index = std::ssize(servers);
    servers.push_back({.id = NodeId{static_cast<std::int32_t>(index + 1)},
                       .name = fmt::format("{}-{}", broker, index + 1),
                       .is_controller = false,
                       .rack = fault.step.rack > 0 ? fault.step.rack : rack(index),
                       .added = true});
  }
  if (!cluster.dedicated_controllers()) return servers;
  for (std::int64_t index = 0; index < cluster.controllers; ++index) {
    servers.push_back({NodeId{first_controller_id + static_cast<std::int32_t>(index)},
                       fmt::format("{}-{}", controller, index + 1), false, true, rack(index)});
  }
  return servers;
}

// A region loss is a power cut of all servers. The fault scheduler makes it last until the heal.
void plan_link(const LinkSpec& spec, Plan& plan) {
  plan.link = spec;
  if (spec.topics.empty()) {
    for (const TopicPlan& topic : plan.topics) plan.link->topics.push_back(topic.name);
  }
  for (FaultSpec& fault : plan.faults) {
    if (fault.kind != FaultKind::lose_region) continue;
    fault.kind = FaultKind::power_cut;
    fault.loses_region = true;
    fault.node.emplace().kind = Selector::Kind::all_servers;
    for (const std::string_view weight : {"kept", "dropped", "torn"})
      fault.values.emplace_back(weight, Value::fixed(1, Unit::count));
    fault.values.emplace_back("for", Value::fixed(0, Unit::duration));
  }
}

// Whether an operator step changes this setting for the topic, at any time.
bool is_changed_by_step(const Plan& plan, std::string_view topic, std::string_view topic_key, std::string_view broker_key) {
  return std::ranges::any_of(plan.faults, [&](const FaultSpec& fault) {
    const std::string_view key = fault.step.topic == topic ? topic_key : broker_key;
    return std::ranges::count(fault.step.config, key, &ConfigEntries::value_type::first) > 0;
  });
}

// Whether an operator step turns off the topic's remote storage, which deletes the records that are not local.
bool is_disabled_by_step(const Plan& plan, std::string_view topic) {
  const ConfigEntries::value_type disabled{"remote.storage.enable", Value::word("false")};
  return std::ranges::any_of(plan.faults, [&](const FaultSpec& fault) {
    return fault.step.topic == topic && std::ranges::count(fault.step.config, disabled) > 0;
  });
}

std::int32_t internal_partitions(const Plan& plan, std::string_view key) {
  constexpr std::int64_t partitions_default = 50;
  return static_cast<std::int32_t>(
      parse_quantity(plan.broker_value(key).value_or(""), Unit::count).value_or(partitions_default));
}

// `abs(String.hashCode()) % partitions`
std::int32_t partition_of_key(std::string_view key, std::int32_t partitions) {
  std::uint32_t hash = 0;
  for (const char letter : key) hash = hash * 31 + static_cast<unsigned char>(letter);
  const std::int64_t positive = std::abs(std::int64_t{static_cast<std::int32_t>(hash)}) & INT32_MAX;
  return static_cast<std::int32_t>(positive % partitions);
}

}  // namespace

std::string rack_name(std::int64_t rack) { return rack > 0 ? fmt::format("rack-{}", rack) : ""; }

std::string broker_name(NodeId id) { return fmt::format("broker-{}", id == NodeId{0} ? NodeId{1} : id); }

std::vector<std::string> WorkloadPlan::all_topics() const {
  std::vector<std::string> all{topic};
  all.insert(all.end(), more_topics.begin(), more_topics.end());
  return all;
}

NodeId Plan::broker_id(std::int32_t number) const { return number == 1 && has_brokers() ? servers.front().id : NodeId{number}; }

std::int64_t Plan::broker_count() const {
  return std::ranges::count_if(servers, [](const ServerPlan& one) { return one.is_broker && !one.added; });
}
std::int64_t Plan::controller_count() const { return std::ranges::count_if(servers, &ServerPlan::is_controller); }

std::optional<std::string> Plan::broker_value(std::string_view key) const {
  auto value = find_key(broker_config, key);
  return value ? value : find_key(config, key);
}

bool Plan::disables(std::string_view key) const {
  return !config_text::parse_boolean(broker_value(key).value_or("")).value_or(true);
}

std::optional<std::string> Plan::topic_value(std::string_view topic, std::string_view topic_key,
                                             std::string_view broker_key) const {
  const auto found = std::ranges::find(topics, topic, &TopicPlan::name);
  if (found != topics.end()) {
    if (auto value = find_key(found->config, topic_key)) return value;
  }
  return broker_value(broker_key);
}

std::vector<const ServerPlan*> Plan::first_voters() const {
  std::vector<const ServerPlan*> voters;
  for (const ServerPlan& server : servers) {
    if (server.is_controller && static_cast<std::int64_t>(voters.size()) < initial_voters) voters.push_back(&server);
  }
  return voters;
}

std::int16_t Plan::replication_of(std::string_view topic) const {
  const auto found = std::ranges::find(topics, topic, &TopicPlan::name);
  std::int64_t most = found == topics.end() ? 1 : found->replication;
  for (const FaultSpec& fault : faults) {
    const bool moves =
        fault.kind == FaultKind::remove_broker || std::ranges::count(fault.step.partitions, topic, &PartitionChoice::topic) > 0;
    if (moves) most = std::max<std::int64_t>({most, 2, std::ssize(fault.step.replicas)});
  }
  for (const WorkloadPlan& workload : workloads) {
    const bool moves = workload.kind == WorkloadKind::admin && workload.topic == topic &&
                       std::ranges::count(workload.operations, AdminOperation::reassign) > 0;
    if (moves) most = std::max<std::int64_t>(most, 2);
  }
  return static_cast<std::int16_t>(most);
}

std::int32_t Plan::offsets_partition_of(std::string_view group) const {
  return partition_of_key(group, internal_partitions(*this, "offsets.topic.num.partitions"));
}

bool Plan::has_transactions() const {
  return std::ranges::count(workloads, WorkloadKind::transactions, &WorkloadPlan::kind) > 0;
}

bool Plan::verifies_transactions() const {
  constexpr std::string_view key = "transaction.partition.verification.enable";
  return config_text::parse_boolean(broker_value(key).value_or("")).value_or(true) && !is_changed_by_step(*this, "", key, key);
}

std::int32_t Plan::transaction_state_partitions() const {
  return internal_partitions(*this, "transaction.state.log.num.partitions");
}

std::int32_t Plan::transaction_state_partition_of(std::string_view transactional_id) const {
  return partition_of_key(transactional_id, transaction_state_partitions());
}

bool Plan::may_read_from_followers() const {
  return std::ranges::any_of(workloads, [](const WorkloadPlan& workload) { return workload.client.rack != 0; });
}

bool Plan::is_table(std::string_view topic) const {
  return std::ranges::any_of(workloads, [&](const WorkloadPlan& one) { return one.table && one.topic == topic; });
}

bool Plan::may_be_compacted(std::string_view topic) const {
  const auto enables_it = [&](const FaultSpec& fault) {
    const std::string_view key = fault.step.topic == topic ? "cleanup.policy" : "log.cleanup.policy";
    return std::ranges::any_of(fault.step.config,
                               [&](const auto& one) { return one.first == key && one.second.to_string().contains("compact"); });
  };
  return topic_value(topic, "cleanup.policy", "log.cleanup.policy").value_or("").contains("compact") ||
         std::ranges::any_of(faults, enables_it);
}

bool Plan::has_keyed_producers(std::string_view topic) const {
  const auto writes_it = [&](const WorkloadPlan& one) { return one.kind == WorkloadKind::produce && one.topic == topic; };
  const auto prevents_it = [&](const WorkloadPlan& one) {
    return (writes_it(one) && one.keys.least() == 0) || one.transactions.input == topic;
  };
  const auto is_preloaded = [&](const TopicPlan& one) { return one.name == topic && one.is_preloaded(); };
  const auto has_own_checks = [&](const WorkloadPlan& one) {
    return (one.table || one.kind == WorkloadKind::transactions) && one.topic == topic;
  };
  if (std::ranges::any_of(workloads, prevents_it)) return false;
  if (std::ranges::any_of(workloads, writes_it)) return !link || std::ranges::count(link->topics, topic) == 0;
  return std::ranges::any_of(topics, is_preloaded) && std::ranges::none_of(workloads, has_own_checks);
}

bool Plan::has_retention(std::string_view topic) const {
  // The default is a week, and a clock may be ahead by hours.
  const auto is_old = [&](const TopicPlan& one) { return one.age_max >= std::chrono::days{6} && one.name == topic; };
  if (std::ranges::any_of(topics, is_old) && !topic_value(topic, "retention.ms", "log.retention.ms")) return true;
  const auto is_set = [&](std::string_view topic_key, std::string_view broker_key) {
    return topic_value(topic, topic_key, broker_key).value_or("-1") != "-1" ||
           is_changed_by_step(*this, topic, topic_key, broker_key);
  };
  return is_set("retention.bytes", "log.retention.bytes") || is_set("retention.ms", "log.retention.ms") ||
         is_set("retention.ms", "log.retention.minutes") || is_set("retention.ms", "log.retention.hours") ||
         is_disabled_by_step(*this, topic);
}

bool Plan::keeps_create_time(std::string_view topic) const {
  if (is_changed_by_step(*this, topic, "message.timestamp.type", "log.message.timestamp.type")) return false;
  return topic_value(topic, "message.timestamp.type", "log.message.timestamp.type") != "LogAppendTime";
}

Plan make_plan(const Scenario& written, std::uint64_t seed) {
  const Scenario scenario = freeze(written, seed);
  const ClusterSpec& cluster = scenario.cluster;
  Plan plan;
  plan.cluster_name = cluster.name;
  plan.servers = lay_out(cluster, scenario.faults);
  plan.core_first = scenario.run.core.least() > 0;
  plan.outside_clients = written.has_real_clients();
  plan.applications = scenario.applications;
  plan.scale = std::max<std::int64_t>(scenario.run.scale, 1);
  plan.ensemble = cluster.ensemble;
  plan.ensemble_config = texts(cluster.ensemble_config);
  plan.dynamic_voters = cluster.dynamic_voters && plan.is_cluster();
  plan.initial_voters = cluster.initial_voters > 0 ? cluster.initial_voters : cluster.controller_count();
  plan.config = texts(cluster.config);
  plan.emulates_kafka = cluster.emulate == "kafka";
  if (plan.emulates_kafka) add_kafka_behaviors(plan.config, scenario.store.has_value());
  plan.broker_config = texts(cluster.broker_config);
  plan.controller_config = texts(cluster.controller_config);
  plan.disks = cluster.disks.least();
  plan.log_dir_depth = cluster.log_dir_depth;
  if (cluster.disk_size) plan.disk_size = cluster.disk_size->least();
  if (cluster.transaction_version && !scenario.migration) {
    plan.transaction_version = static_cast<std::int16_t>(cluster.transaction_version->least());
  }
  plan.heap = cluster.limits.heap;
  if (cluster.page_cache) plan.page_cache = cluster.page_cache->least();
  if (cluster.clock_skew) plan.clock_skew = Duration{cluster.clock_skew->least()};
  for (const TopicSpec& topic : scenario.topics) {
    plan.topics.push_back({topic.name, static_cast<std::int32_t>(topic.partitions.least()),
                           static_cast<std::int16_t>(topic.replication), texts(topic.config), topic.preload_bytes,
                           topic.preload_time, scenario.run.duration});
    std::erase_if(plan.topics.back().config, [](const auto& entry) { return entry.first == replica_assignment_key; });
  }
  for (std::size_t at = 0, number = 1; at < scenario.workloads.size(); number += plan.workloads[at++].clients) {
    number = std::max(number, static_cast<std::size_t>(scenario.workloads[at].first_client));
    plan.workloads.push_back(plan_workload(scenario.workloads[at], at));
    plan.workloads.back().first_client = number;
  }
  for (WorkloadPlan& workload : plan.workloads) {
    if (GroupPlan& group = workload.transactions.group; group.protocol == "consumer") {
      group.session_timeout = broker_time(plan, "group.consumer.session.timeout.ms", 45'000);
    }
    if (!workload.group || workload.group->protocol != "consumer") continue;
    workload.group->session_timeout = broker_time(plan, "group.consumer.session.timeout.ms", 45'000);
    workload.group->heartbeat_interval = broker_time(plan, "group.consumer.heartbeat.interval.ms", 5'000);
  }
  if (scenario.migration) {
    plan.migration = {.at = Duration{scenario.migration->at.least()}, .back_at = std::nullopt};
    if (scenario.migration->back_at) plan.migration->back_at = Duration{scenario.migration->back_at->least()};
  }
  plan.security = scenario.security;
  plan.store = scenario.store;
  plan.faults = scenario.faults;
  if (scenario.link) plan_link(*scenario.link, plan);
  return plan;
}

Plan::Plan() = default;
Plan::Plan(const Plan&) = default;
Plan::Plan(Plan&&) noexcept = default;
Plan& Plan::operator=(const Plan&) = default;
Plan& Plan::operator=(Plan&&) noexcept = default;
Plan::~Plan() = default;

const Value& GroupPlan::work_on(PartitionIndex partition) const {
  const auto found = partition_work.find(partition.value());
  return found == partition_work.end() ? work : found->second;
}

bool WorkloadPlan::uses(std::string_view name_of_topic) const {
  return topic == name_of_topic || std::ranges::count(more_topics, name_of_topic) > 0;
}

bool WorkloadPlan::tests_api() const { return std::ranges::any_of(operations, is_conformance_round); }

bool Plan::uses_transaction_coordinator() const { return std::ranges::any_of(workloads, &WorkloadPlan::is_transactional); }

bool Plan::is_outside_topic(std::string_view topic) const {
  const auto changes_it = [topic](const FaultSpec& one) { return is_link_step(one.kind) && one.step.topic == topic; };
  if (link && std::ranges::any_of(faults, changes_it)) return true;
  return outside_clients && std::ranges::none_of(workloads, [topic](const WorkloadPlan& one) {
           return one.uses(topic) || one.transactions.input == topic || one.kind == WorkloadKind::admin;
         });
}

}  // namespace squall::scenarios
