// Checks the topics that a `transactions` workload refers to.
#include <fmt/format.h>

#include <algorithm>

#include "sim/features/transactions/keys/transactions_keys.h"
#include "sim/scenario/language/feature_keys.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

void check_pipeline_input(const Scenario& scenario, std::size_t index, ErrorSink& errors) {
  const WorkloadSpec& pipeline = scenario.workloads[index];
  const auto report = [&](std::string_view key, std::string message) {
    errors.report(find_place(pipeline.places, key, pipeline.place), fmt::format("workload[{}].{}", index + 1, key),
                  std::move(message));
  };
  std::vector<std::string_view> topics;
  topics.reserve(scenario.topics.size());
  for (const TopicSpec& topic : scenario.topics) topics.emplace_back(topic.name);
  if (std::ranges::count(topics, pipeline.input) == 0) {
    return report("input", fmt::format("there is no [[topic]] \"{}\"{}", pipeline.input, suggestion(pipeline.input, topics)));
  }
  if (pipeline.input == pipeline.topic) {
    return report("input", fmt::format("\"{}\" is also the pipeline's output; use two different topics", pipeline.input));
  }
  bool is_written = false;
  for (std::size_t at = 0; at < scenario.workloads.size(); ++at) {
    const WorkloadSpec& other = scenario.workloads[at];
    const bool is_transactional = other.kind == WorkloadKind::transactions;
    if (other.topic == pipeline.input && (is_transactional || other.kind == WorkloadKind::produce)) is_written = true;
    if (is_transactional && at > index && other.topic == pipeline.input) {
      report("input",
             fmt::format("workload {} writes \"{}\" in transactions; it must come before the pipeline", at + 1, other.topic));
    }
    if (other.group == pipeline.name || (at < index && !other.input.empty() && other.name == pipeline.name)) {
      report("name",
             fmt::format("the group \"{}\" is in use; a pipeline's `name` is its group, so choose another", pipeline.name));
    }
    if (other.topic == pipeline.input && std::ranges::count(other.operations, AdminOperation::widen_topic) > 0) {
      report("input", "cannot gain partitions; remove widen-topic from its admin workload");
    }
  }
  if (!is_written)
    report("input", fmt::format("no workload writes \"{}\"; add one with `produce` or `transactions`", pipeline.input));
}

}  // namespace

void check_transaction_references(const Scenario& scenario, ErrorSink& errors) {
  for (std::size_t at = 0; at < scenario.workloads.size(); ++at) {
    const WorkloadSpec& workload = scenario.workloads[at];
    if (workload.kind != WorkloadKind::transactions) continue;
    if (!workload.input.empty()) check_pipeline_input(scenario, at, errors);
    for (const WorkloadSpec& other : scenario.workloads) {
      if (!other.uses(workload.topic) || other.kind == WorkloadKind::transactions || other.kind == WorkloadKind::admin)
        continue;
      if (schema::is_feature_protocol(other.protocol)) continue;
      errors.report(other.place, "workload",
                    fmt::format("\"{}\" is written in transactions; use another topic, or read it with `readers` or `input`",
                                workload.topic));
    }
  }
}

}  // namespace squall::scenarios
