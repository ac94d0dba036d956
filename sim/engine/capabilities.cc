#include "sim/engine/capabilities.h"

#include <fmt/format.h>

#include "sim/scenario/language/program_keys.h"
#include "sim/targets/fault_injector.h"

namespace squall::scenarios {
namespace {

bool needs_injector(FaultKind kind) { return !has_trait(kind, FaultTrait::needs_no_injector) && !is_operator_step(kind); }

}  // namespace

std::string_view server_program_key_of(const FaultSpec& fault) {
  if (fault.source == TriggerSource::log) return "on.log";
  const bool is_on_application =
      fault.node &&
      (fault.node->is_application() || (fault.node->kind == Selector::Kind::event_node && observes_applications(fault.source)));
  if (has_trait(fault.kind, FaultTrait::slows_process) && !is_on_application && fault.value("threads") != Value::word("*"))
    return "threads";
  if (!fault.step.program.empty()) return "program";
  return finalized_release(fault).empty() ? "" : "finalize";
}

std::optional<LanguageError> find_server_program_key(const Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  if (!cluster.programs.empty()) {
    return LanguageError{scenario.file, cluster.programs.front().place, "cluster.program",
                         "this command or target cannot run server programs; remove the key, or use `squall run`"};
  }
  const auto needs_programs = [&](Place place, std::string key) {
    return LanguageError{scenario.file, place, std::move(key),
                         "needs server programs; set `program` in [cluster], or use --target kafka-sim:PATH or squall-sim"};
  };
  if (!cluster.release_version.empty()) return needs_programs(cluster.release_version_place, "cluster.release_version");
  if (!cluster.features_places.empty()) return needs_programs(cluster.features_places.front().second, "cluster.features");
  for (const FaultSpec& fault : scenario.faults) {
    const std::string_view key = server_program_key_of(fault);
    if (key.empty()) continue;
    return needs_programs(find_place(fault.step.places, key, fault.place), fmt::format("fault \"{}\".{}", fault.name, key));
  }
  return std::nullopt;
}

std::optional<LanguageError> find_missing_capability(const Scenario& scenario, const Plan& plan, Target& target) {
  if (target.server_programs() == nullptr) {
    if (auto key = find_server_program_key(scenario)) return key;
  }
  const FaultInjector* injector = target.fault_injector();
  const auto can_inject = [injector](FaultKind kind) { return injector != nullptr && injector->supports(kind); };
  const bool can_inspect = target.inspector() != nullptr;
  const auto missing = [&](Place place, std::string key, std::string_view what) {
    return LanguageError{scenario.file, place, std::move(key),
                         fmt::format("this target cannot {}; run the scenario on the simulator", what)};
  };
  if (!can_inspect && scenario.run.scale != 1) return missing(scenario.run.scale_place, "run.scale", "scale a run");
  const bool simulates_clients = can_inspect || target.server_programs() != nullptr;
  if (!simulates_clients && !plan.applications.empty()) {
    return missing(plan.applications.front().place, "application", "run applications");
  }
  if (scenario.kubernetes && target.simulated_world() == nullptr)
    return missing(scenario.kubernetes->place, "kubernetes", "change addresses");
  if (!simulates_clients && plan.store) return missing(plan.store->place, "store", "provide an object store");
  if (!can_inspect && plan.link) return missing(plan.link->place, "link", "run a second cluster");
  if (const auto topic = std::ranges::find_if(scenario.topics, &TopicSpec::is_preloaded);
      topic != scenario.topics.end() && target.disk_loader() == nullptr) {
    return missing(topic->preload_place, "preload", "start with existing data");
  }
  for (const FaultSpec& fault : plan.faults) {
    const std::string key = fmt::format("fault \"{}\"", fault.name);
    const std::string_view kind = fault_info(fault.kind).name;
    if (needs_injector(fault.kind) && !can_inject(fault.kind)) return missing(fault.place, key, fmt::format("inject {}", kind));
    const bool needs_inspector = fault.source == TriggerSource::event || fault.source == TriggerSource::probe ||
                                 (fault.source == TriggerSource::disk && target.server_programs() == nullptr);
    if (!can_inspect && fault.trigger == TriggerKind::on_event && needs_inspector) {
      return missing(fault.place, key, "observe server events, which `on` needs");
    }
    if (injector == nullptr && (fault.source != TriggerSource::event || fault.during != ProcessPhase::any)) {
      return missing(fault.place, key, "observe disk calls, probes and shutdowns, which this `on` needs");
    }
    if ((!can_inspect && fault.kind == FaultKind::unregister_broker) || (!simulates_clients && is_voter_change(fault.kind))) {
      return missing(fault.place, key, fmt::format("inspect nodes, which {} needs", kind));
    }
  }
  if (!can_inspect && !scenario.expect.events.empty()) return missing({}, "expect.events", "observe server events");
  if (!can_inspect && !scenario.expect.reached.empty()) return missing({}, "expect.reached", "observe coverage probes");
  for (const ImpactBoundKey& key : impact_bound_keys) {
    if (can_inspect || key.subject != BoundSubject::broker_internals || !(scenario.expect.impact.*key.member)) continue;
    return missing({}, fmt::format("expect.{}", key.name), "inspect nodes, which this bound needs");
  }
  if (!simulates_clients && plan.security) return missing(plan.security->place, "security", "secure a cluster");
  if (!simulates_clients && plan.migration) return missing({}, "migration", "inspect nodes, which a migration needs");
  if (!simulates_clients && plan.dynamic_voters) return missing({}, "cluster", "inspect nodes, which a dynamic quorum needs");
  if (plan.core_first && !can_inject(FaultKind::partition))
    return missing({}, "run", "isolate a server for the check core_recovers");
  return std::nullopt;
}

}  // namespace squall::scenarios
