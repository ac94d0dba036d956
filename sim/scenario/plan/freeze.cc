#include "sim/scenario/plan/freeze.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/random.h"
#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios {
namespace {

// Members of the protocol that was drawn have neither the settings of the others nor their assignors, nor may a scenario give
// them any.
void drop_settings_of_others(WorkloadSpec& workload) {
  static const WorkloadSpec defaults;
  const bool consumer = workload.protocol == Value::word("consumer");
  if (consumer) {
    workload.session_timeout = defaults.session_timeout;
    workload.heartbeat_interval = defaults.heartbeat_interval;
  }
  const bool both_have_it = consumer && workload.assignor == Value::word("range");
  if (workload.protocol != Value::word("eager") && !both_have_it) workload.assignor = defaults.assignor;
}

void fix_workload(WorkloadSpec& workload, const Random& stream) {
  const bool protocol_is_drawn = !workload.protocol.is_fixed();
  schema::keys_of(workload).sample(stream);
  if (protocol_is_drawn) drop_settings_of_others(workload);
  // The sampled settings may rule out idempotence, and a frozen scenario must still parse.
  if (workload.idempotence == Value::word("false") || workload.acks != Value::word("all") || workload.in_flight.least() > 5) {
    workload.churn.reset();
    if (workload.client == ClientProfile::librdkafka) workload.idempotence = Value::word("false");
  }
}

// What a parameter of a drawn fault names; in a cluster every server may be struck, and every link.
std::string_view drawn_target(const ParameterInfo& parameter, bool cluster) {
  if (!cluster || parameter.kind == ParameterKind::client || parameter.fallback.contains("controller") ||
      parameter.fallback.starts_with("all."))
    return parameter.fallback;
  return parameter.name == "from" ? "any.node" : "any.server";
}

FaultSpec default_fault(FaultKind kind, std::string name, Duration at, bool cluster) {
  FaultSpec fault;
  fault.name = std::move(name);
  fault.at = Value::fixed(at.count(), Unit::duration);
  fault.kind = kind;
  fault.of_swarm = true;
  for (const ParameterInfo& parameter : fault_info(kind).parameters) {
    if (parameter.kind == ParameterKind::step) continue;
    if (parameter.kind == ParameterKind::value) {
      fault.values.emplace_back(parameter.name, fallback_of(parameter));
      continue;
    }
    auto& selector = parameter.name == "from" ? fault.from : parameter.name == "to" ? fault.to : fault.node;
    selector = *Selector::parse(drawn_target(parameter, cluster));
  }
  return fault;
}

std::vector<FaultKind> kinds_that_are_on(const SwarmSpec& swarm, Random stream) {
  std::vector<FaultKind> kinds = swarm.kinds;
  const std::int64_t wanted = swarm.kinds_on ? std::max<std::int64_t>(1, swarm.kinds_on->draw(stream)) : std::ssize(kinds);
  while (std::ssize(kinds) > wanted) kinds.erase(kinds.begin() + static_cast<std::ptrdiff_t>(stream.below(kinds.size())));
  return kinds;
}

// Real clients use any of these APIs. The common ones are listed more often.
// Metadata is left out: its injected error hides an existing topic, and a group then assigns nothing for five minutes.
void vary_request_api(FaultSpec& fault, Random stream) {
  constexpr auto apis = std::to_array<std::string_view>({"Produce", "Produce", "Produce", "Fetch", "Fetch", "OffsetCommit",
                                                         "OffsetCommit", "SyncGroup", "FindCoordinator", "Heartbeat",
                                                         "JoinGroup", "OffsetFetch", "EndTxn", "TxnOffsetCommit"});
  for (auto& [parameter, value] : fault.values) {
    if (parameter == "api") value = Value::word(std::string{apis[stream.below(apis.size())]});
  }
}

void aim_at_application(const SwarmSpec& swarm, FaultSpec& fault, Random stream) {
  using enum TriggerSource;
  constexpr auto moments = std::to_array<std::pair<TriggerSource, std::string_view>>({{request, "OffsetCommit"},
                                                                                      {response, "OffsetCommit"},
                                                                                      {response, "Fetch"},
                                                                                      {request, "Produce"},
                                                                                      {response, "Produce"},
                                                                                      {request, "EndTxn"},
                                                                                      {output, "any"},
                                                                                      {write, "any"}});
  std::optional<Selector>& target = fault.from ? fault.from : fault.node;
  if (!target || is_request_fault(fault.kind) || !(fault.from || can_target_application(fault.kind))) return;
  if (!schema::comes_true(swarm.application_share, stream.fork("target"))) return;
  target->kind = Selector::Kind::any_application;
  fault.spare_last_copy = false;
  if (fault.to) fault.to->kind = stream.chance(1, 2) ? Selector::Kind::all_brokers : Selector::Kind::any_broker;
  if (!schema::comes_true(swarm.moment_share, stream.fork("moment"))) return;
  const auto& [source, subject] = moments[stream.below(moments.size())];
  target->kind = Selector::Kind::event_node;
  fault.trigger = TriggerKind::on_event;
  fault.source = source;
  fault.subject = subject;
  fault.since = Duration{std::exchange(fault.at, Value::fixed(0, Unit::duration)).least()};
  // The program needs time to act on a response: 50 us to 51 ms.
  if (source == response && stream.chance(2, 3))
    fault.delay = Value::fixed(std::int64_t{50'000} << stream.below(11), Unit::duration);
}

void draw_swarm(const SwarmSpec& swarm, const Scenario& scenario, Random stream, std::vector<FaultSpec>& into) {
  const ClusterSpec& cluster = scenario.cluster;
  const bool is_cluster = cluster.brokers > 1 || cluster.dedicated_controllers() || cluster.ensemble > 0;
  const std::vector<FaultKind> kinds = kinds_that_are_on(swarm, stream.fork("kinds"));
  const std::int64_t count = swarm.count.draw(stream);
  Duration at{};
  for (std::int64_t one = 0; one < count; ++one) {
    at += swarm.between.draw_duration(stream);
    const FaultKind kind = kinds[stream.below(kinds.size())];
    if (at >= scenario.run.duration) return;
    into.push_back(default_fault(kind, fmt::format("swarm#{} {}", one + 1, fault_info(kind).name), at, is_cluster));
    into.back().spare_last_copy = swarm.spare_last_copy && fault_info(kind).harm != Harm::none;
    for (auto& [parameter, value] : into.back().values) {
      if (parameter == "for" && swarm.lasts) value = *swarm.lasts;
    }
    const Random own = stream.fork(into.back().name);
    if (scenario.has_real_clients() && is_request_fault(kind)) vary_request_api(into.back(), own);
    if (!scenario.applications.empty()) aim_at_application(swarm, into.back(), own);
  }
}

}  // namespace

Scenario freeze(const Scenario& scenario, std::uint64_t seed) {
  const Random root = Random{seed}.fork("plan");
  Scenario fixed = scenario;
  using schema::keys_of;
  keys_of(fixed.cluster).sample(root.fork("cluster"));
  for (TopicSpec& topic : fixed.topics) keys_of(topic).sample(root.fork("topic " + topic.name));
  for (std::size_t at = 0; at < fixed.workloads.size(); ++at) {
    fix_workload(fixed.workloads[at], root.fork(fmt::format("workload {}", at + 1)));
  }
  for (const schema::FeatureKeys* feature : schema::all_feature_keys()) {
    if (feature->sample_tables != nullptr) feature->sample_tables(fixed, root);
  }
  keys_of(fixed.run).sample(root);
  fixed.faults.clear();
  for (const FaultSpec& fault : scenario.faults) {
    if (!schema::comes_true(fault.chance, root.fork("chance " + fault.name))) continue;
    fixed.faults.push_back(fault);
    schema::sample_settings(fixed.faults.back().step.config, root.fork("config of " + fault.name));
    fixed.faults.back().chance = Value::fixed(probability_certain, Unit::probability);
  }
  if (fixed.swarm) draw_swarm(*fixed.swarm, fixed, root.fork("swarm"), fixed.faults);
  fixed.swarm.reset();
  return fixed;
}

}  // namespace squall::scenarios
