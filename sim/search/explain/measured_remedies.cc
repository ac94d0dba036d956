#include "sim/search/explain/measured_remedies.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/sort.h"
#include "sim/scenario/language/hardware_keys.h"
#include "sim/scenario/plan/page_cache.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t hardware_factor = 4;

void add_hardware_remedies(RemedyList& list, const Scenario& scenario, std::string_view resource, HarmKind harm) {
  const sim::HardwareProfile profile = configured_profile(scenario.cluster);
  const auto more = [](std::uint64_t rate) { return std::to_string(rate * hardware_factor); };
  if (resource == "disk") {
    list.add(
        {harm},
        {{"cluster.disk.bandwidth", more(profile.disk.write_bytes_per_second)}, {"cluster.disk.iops", more(profile.disk.iops)}},
        "the price of faster disks", RemedyCost::machines);
  } else if (resource.starts_with("network-")) {
    list.add({harm}, {{"cluster.network.bandwidth", more(profile.network.bytes_per_second)}}, "the price of a faster network",
             RemedyCost::machines);
  }
  list.add({harm}, {{"brokers", std::to_string(2 * list.plan.broker_count())}}, "more machines", RemedyCost::machines);
}

// A throttle must leave room for the clients, and still exceed the rate at which the partitions grow.
void add_throttle_remedies(RemedyList& list, const Scenario& scenario, bool is_disk, HarmKind harm) {
  const sim::HardwareProfile profile = configured_profile(scenario.cluster);
  const std::uint64_t bandwidth = is_disk ? profile.disk.write_bytes_per_second : profile.network.bytes_per_second;
  for (const FaultSpec& fault : scenario.faults) {
    if (fault.kind != FaultKind::reassign && fault.kind != FaultKind::remove_broker) continue;
    for (const std::uint64_t parts : {3U, 8U})
      list.add({harm}, {{fmt::format("{}.throttle", fault_info(fault.kind).name), std::to_string(bandwidth / parts)}},
               "a slower reassignment");
  }
}

// Stopping the only writer or reader would remove the harm by removing its victim.
void add_workload_remedies(RemedyList& list, const WorkloadPlan& workload, HarmKind harm) {
  const std::string prefix = fmt::format("workload[{}].", workload.index + 1);
  const std::string name = fmt::format("\"{}\"", workload.name);
  if (workload.kind != WorkloadKind::consume && workload.interval_ns > 0 && !workload.schedule) {
    const std::int64_t per_second = static_cast<std::int64_t>(workload.clients) * 1'000'000'000 / workload.interval_ns;
    if (per_second >= 2)
      list.add({harm}, {{prefix + "rate", fmt::format("{}/s", per_second / 2)}}, name + " does half of its work",
               RemedyCost::less_work);
  }
  if (workload.kind == WorkloadKind::produce && workload.interval_ns == 0 && !workload.schedule && workload.clients >= 4)
    list.add({harm}, {{prefix + "clients", std::to_string(workload.clients / 4)}}, name + " takes longer",
             RemedyCost::less_work);
  const bool harms_readers =
      harm == HarmKind::read_outage || harm == HarmKind::lag || harm == HarmKind::expired || harm == HarmKind::commit_gap;
  const bool may_be_victim = (workload.kind == WorkloadKind::consume) == harms_readers;
  if (may_be_victim && list.workloads(workload.kind).size() == 1) return;
  list.add({harm}, {{prefix + "stop", time_value(workload.start + std::chrono::milliseconds{1})}}, name + " does not run",
           RemedyCost::less_work);
}

}  // namespace

MeasuredRemedies measured_remedies(const Scenario& scenario, const Plan& plan, JsonView answer, HarmKind harm) {
  constexpr double large_share = 0.25;
  std::vector<JsonView> parts = answer["wait_totals"].elements();
  for (const JsonView wait : answer["waits"].elements()) std::ranges::copy(wait["parts"].elements(), std::back_inserter(parts));
  MeasuredRemedies found;
  RemedyList list{plan};
  for (const JsonView part : parts) {
    if (const auto setting = part["setting"].string()) found.settings.emplace_back(*setting);
    if (part["awaited"].string() == "application") found.settings.insert(found.settings.end(), {"clients", "partitions"});
    if (part["awaited"].string() == "in-flight-limit")
      found.settings.insert(found.settings.end(), {"batch_size", "linger", "in_flight"});
    const std::vector<JsonView> users = part["users"].elements();
    if (!users.empty()) add_hardware_remedies(list, scenario, part["obstacle"].string().value_or(""), harm);
    if (part["obstacle"].string() == "tcp-window") {
      constexpr const char* bytes = "4194304";
      list.add({harm}, {{"socket.receive.buffer.bytes", bytes}, {"socket.send.buffer.bytes", bytes}},
               "more memory for each connection");
    }
    for (const JsonView user : users) {
      if (user["reads_disk"].boolean() == true && user["ratio"].real() >= large_share) {
        list.add({harm}, {{"cluster.page_cache", std::to_string(hardware_factor * page_cache_size(scenario, plan))}},
                 "the price of more memory", RemedyCost::machines);
      }
      if (user["reassignment"].boolean() == true)
        add_throttle_remedies(list, scenario, part["obstacle"].string() == "disk", harm);
      const auto index = user["workload"].integer();
      if (index && user["ratio"].real() >= large_share)
        add_workload_remedies(list, plan.workloads.at(static_cast<std::size_t>(*index - 1)), harm);
    }
  }
  found.of_bottleneck = list.all();
  stable_sort_by(found.of_bottleneck, [](const Remedy& one) { return one.cost; });
  return found;
}

std::vector<Override> longer_run_settings(const Scenario& scenario) {
  constexpr std::int64_t factor = 3;
  std::vector<Override> settings{{"run.duration", time_value(factor * scenario.run.duration)}};
  for (std::size_t at = 0; at < scenario.faults.size(); ++at) {
    const FaultSpec& fault = scenario.faults[at];
    const FaultInfo& info = fault_info(fault.kind);
    if (std::ranges::count(info.parameters, "for", &ParameterInfo::name) == 0) continue;
    // A fault that repeats lasts longer with the run.
    if (const Duration lasts{fault.value("for").greatest()}; lasts > Duration{} && !fault.every)
      settings.push_back({fmt::format("fault[{}].{}.for", at + 1, info.name), time_value(factor * lasts)});
  }
  return settings;
}

}  // namespace squall::scenarios
