#include "harness/control/control_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "broker/config/config.h"
#include "harness/language/added_fault.h"
#include "harness/plan/feasibility.h"
#include "harness/runner/active_run.h"
#include "reports/run/json.h"

namespace squall::scenarios {
namespace {

// Why the brokers' settings rule out an operator step.
std::optional<LanguageError> find_step_obstacle(const RunContext& run, const FaultSpec& step) {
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

}  // namespace

HttpReply inject_on_request(ActiveRun& run, JsonView fault) {
  RunContext& context = run.context;
  const auto spec = parse_added_fault(fault, context.scenario, context.plan.faults, context.now() - context.begun);
  if (!spec) return http_error(400, spec.error());
  if (const auto obstacle = find_step_obstacle(context, *spec)) return http_error(400, added_fault_error(*obstacle, *spec));
  const auto added = run.faults.add(*spec);
  if (!added) return http_error(409, added.error());
  const std::string_view kind = fault_info(spec->kind).name;
  if (added->state == Addition::State::no_target) {
    const bool spared = spec->spare_last_copy && added->descriptions.size() > 1;
    return http_error(
        409,
        spared ? fmt::format("{}: {}; remove `spare_last_copy` to inject it", kind, added->descriptions.front())
               : fmt::format("{}: {} selects no node that it can affect now; see the state, and retry or use another selector",
                             kind, selectors_text(*spec)));
  }
  const std::string_view state = added->state == Addition::State::injected    ? "injected"
                                 : added->state == Addition::State::scheduled ? "scheduled"
                                                                              : "skipped";
  Json reply = Json::object({{"name", spec->name}, {"kind", kind}, {"state", state}, {"at_s", seconds_json(context.now())}});
  const Firing& firing = added->firing;
  for (const auto& [key, nodes] : {std::pair{"node", &firing.node}, {"from", &firing.from}, {"to", &firing.to}}) {
    if (!nodes->empty()) reply.add(key, Json::array(*nodes));
  }
  if (firing.lasts > Duration{}) reply.add("lasts_s", seconds_json(firing.lasts));
  reply.add("descriptions", Json::array(added->descriptions));
  return {.body = reply.dump()};
}

HttpReply heal_on_request(ActiveRun& run, JsonView request) {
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
  return {.body = Json::object({{"healed", Json::array(healed)}, {"at_s", seconds_json(run.context.now())}}).dump()};
}

}  // namespace squall::scenarios
