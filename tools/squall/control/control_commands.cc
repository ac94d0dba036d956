#include "tools/squall/control/control_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "broker/config/config.h"
#include "raft/metadata/metadata_image.h"
#include "reports/run/json.h"
#include "sim/engine/cluster_run.h"
#include "sim/scenario/language/added_fault.h"
#include "sim/scenario/plan/feasibility.h"

namespace squall::scenarios {
namespace {

// Why the brokers' settings rule out an operator step.
std::optional<LanguageError> find_step_obstacle(const Cluster& run, const FaultSpec& step) {
  if (!is_operator_step(step.kind) || run.servers.empty()) return std::nullopt;
  return find_impossible_step(run.scenario, run.plan, step, *run.servers.front().config);
}

std::string selectors_text(const FaultSpec& fault) {
  std::vector<std::string> parts;
  for (const auto& [key, selector] : {std::pair{"node", &fault.node}, {"from", &fault.from}, {"to", &fault.to}}) {
    if (*selector) parts.push_back(fmt::format("{} = \"{}\"", key, (*selector)->to_string()));
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

// Why a fault has selected no node, and what to do.
std::string no_target_advice(const Cluster& run, const FaultSpec& fault) {
  const auto image = run.newest_image([&](const ServerNode& server) { return run.target.has_process(server.node); });
  for (const auto* const selector : {&fault.node, &fault.from, &fault.to}) {
    if (image == nullptr || !selector->has_value() || !(*selector)->is_replica()) continue;
    const Selector& replica = **selector;
    std::vector<std::string_view> names;
    for (const auto& [name, topic] : image->topics) {
      names.emplace_back(name);
      if (names.back() == replica.topic && replica.partition >= std::ssize(topic->partitions)) {
        return fmt::format(": the last partition of the topic is {}/{}", replica.topic, topic->partitions.size() - 1);
      }
    }
    if (std::ranges::count(names, replica.topic) == 0) {
      return fmt::format(": the topic \"{}\" does not exist{}", replica.topic, suggestion(replica.topic, names));
    }
  }
  if (fault.kind == FaultKind::request_delay && fault.node && fault.node->is_client()) {
    return "; wait until the client has connected, or use response_delay, which also applies to later clients";
  }
  return "; see the state, and retry or use another selector";
}

// When a scheduled fault fires.
std::string schedule_text(const FaultSpec& fault) {
  std::vector<std::string> waits;
  const Value& first = fault.every && fault.at.greatest() == 0 ? *fault.every : fault.at;
  if (fault.trigger == TriggerKind::at_time && first.greatest() > 0) waits.push_back(first.to_string());
  if (fault.delay.greatest() > 0) waits.push_back(fault.delay.to_string());
  const std::string wait = fmt::format("{}", fmt::join(waits, " + "));
  std::string text;
  if (fault.trigger == TriggerKind::at_time) {
    text = "in " + wait;
  } else {
    text =
        (waits.empty() ? "at " : wait + " after ") +
        (fault.trigger == TriggerKind::on_event ? "its `on` event"
                                                : fmt::format("the {} of {}", fault.after_end ? "end" : "start", fault.after));
  }
  if (fault.every) text += ", then every " + fault.every->to_string();
  const bool delays_traffic = fault.kind == FaultKind::request_delay || fault.kind == FaultKind::response_delay;
  if (delays_traffic && fault.delay.greatest() > 0) {
    text += fmt::format(" (`delay` postpones the fault; `by`, now {}, is how late the messages are)",
                        fault.value("by").to_string());
  }
  return text;
}

}  // namespace

HttpReply inject_on_request(ClusterRun& run, JsonView fault) {
  Cluster& context = run.cluster;
  const auto spec = parse_added_fault(fault, context.scenario, context.plan.faults, context.now() - context.begun);
  if (!spec) return http_error(400, spec.error());
  if (const auto obstacle = find_step_obstacle(context, *spec)) return http_error(400, added_fault_error(*obstacle, *spec));
  const auto added = run.faults.add(*spec);
  if (!added) return http_error(409, added.error());
  const std::string_view kind = fault_info(spec->kind).name;
  if (added->state == Addition::State::no_target) {
    const bool spared = spec->spare_last_copy && added->descriptions.size() > 1;
    return http_error(409, spared
                               ? fmt::format("{}: {}; remove `spare_last_copy` to inject it", kind, added->descriptions.front())
                               : fmt::format("{}: {} selects no node that it can affect now{}", kind, selectors_text(*spec),
                                             no_target_advice(context, *spec)));
  }
  const std::string_view state = added->state == Addition::State::injected    ? "injected"
                                 : added->state == Addition::State::scheduled ? "scheduled"
                                                                              : "skipped";
  Json reply = Json::object({{"name", spec->name}, {"kind", kind}, {"state", state}, {"at_s", seconds_json(context.now())}});
  if (added->state == Addition::State::scheduled) reply.add("when", schedule_text(*spec));
  const Firing& firing = added->firing;
  for (const auto& [key, nodes] : {std::pair{"node", &firing.node}, {"from", &firing.from}, {"to", &firing.to}}) {
    if (!nodes->empty()) reply.add(key, Json::array(*nodes));
  }
  if (firing.lasts > Duration{}) reply.add("lasts_s", seconds_json(firing.lasts));
  reply.add("descriptions", Json::array(added->descriptions));
  return {.body = reply.dump()};
}

HttpReply heal_on_request(ClusterRun& run, JsonView request) {
  constexpr std::string_view forms = R"(send {"name": "crash#1"} to heal one fault, or {} to heal all)";
  const auto name = request["name"].string();
  if (!request.is_object() || request.members().size() != (name ? 1U : 0U)) {
    return http_error(400, fmt::format("the only key is `name`, a string; {}", forms));
  }
  std::vector<std::string> healed;
  if (name) {
    const auto ended = run.faults.heal_one(*name);
    if (!ended) return http_error(409, ended.error());
    if (*ended) healed.emplace_back(*name);
  } else {
    healed = run.faults.heal_all();
  }
  return {.body = Json::object({{"healed", Json::array(healed)}, {"at_s", seconds_json(run.cluster.now())}}).dump()};
}

}  // namespace squall::scenarios
