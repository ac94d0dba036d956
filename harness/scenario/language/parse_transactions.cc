// Parses a `transactions` workload, and checks the topics that it refers to.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "harness/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

void parse_pipeline(Section& section, WorkloadSpec& into) {
  constexpr std::int64_t second = 1'000'000'000;
  constexpr std::array<std::string_view, 3> group_protocols{"eager", "cooperative", "consumer"};
  into.input = section.text("input").value_or("");
  section.read("protocol", Unit::word, into.protocol, {}, group_protocols);
  section.read("session_timeout", Unit::duration, into.pipeline_session, {second, 3'600 * second});
  section.read("max_poll_interval", Unit::duration, into.pipeline_poll_interval, {second, 3'600 * second});
  section.read("poll_records", Unit::count, into.poll_records, {1, INT32_MAX});
  if (section.has("input")) {
    if (into.input.empty()) section.fail("input", "must not be empty");
    if (section.has("transaction_size")) section.fail("transaction_size", "does not apply to a pipeline; use `poll_records`");
    return;
  }
  for (const std::string_view key : {"protocol", "session_timeout", "max_poll_interval", "poll_records"}) {
    if (section.has(key)) section.fail(key, "applies only to a pipeline; add input = \"TOPIC\", or remove this key");
  }
}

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

void parse_transactions(Section& section, WorkloadSpec& into) {
  constexpr std::array<std::string_view, 2> transaction_protocols{"latest", "old"};
  constexpr std::int64_t millisecond = 1'000'000;
  constexpr std::int64_t hour = 3'600'000 * millisecond;
  section.read("rate", Unit::rate, into.rate, {1, INT64_MAX});
  section.read("transaction_size", Unit::count, into.transaction_size, {1, 100'000});
  section.read("transaction_timeout", Unit::duration, into.transaction_timeout, {millisecond, 24 * hour});
  section.read("transaction_protocol", Unit::word, into.transaction_protocol, {}, transaction_protocols);
  section.read("work", Unit::duration, into.work, {0, hour});
  section.read("abort", Unit::probability, into.abort);
  section.read("abandon", Unit::probability, into.abandon);
  section.read("zombie", Unit::probability, into.zombie);
  section.read("hold", Unit::probability, into.hold);
  section.read("readers", Unit::count, into.readers, {0, 10'000});
  section.read("max_bytes", Unit::bytes, into.max_bytes, {1, INT32_MAX});
  section.read("compression", Unit::word, into.compression, {}, codec_names);
  section.read("record_size", Unit::bytes, into.record_size, {40, 16 << 20});
  section.read("batch_size", Unit::bytes, into.batch_size, {1, 16 << 20});
  section.read("linger", Unit::duration, into.linger, {0, hour});
  section.read("request_timeout", Unit::duration, into.request_timeout, {millisecond, hour});
  section.read("delivery_timeout", Unit::duration, into.delivery_timeout, {millisecond, hour});
  parse_pipeline(section, into);
}

void check_transaction_references(const Scenario& scenario, ErrorSink& errors) {
  for (std::size_t at = 0; at < scenario.workloads.size(); ++at) {
    const WorkloadSpec& workload = scenario.workloads[at];
    if (workload.kind != WorkloadKind::transactions) continue;
    if (!workload.input.empty()) check_pipeline_input(scenario, at, errors);
    for (const WorkloadSpec& other : scenario.workloads) {
      if (!other.uses(workload.topic) || other.kind == WorkloadKind::transactions || other.kind == WorkloadKind::admin)
        continue;
      errors.report(other.place, "workload",
                    fmt::format("\"{}\" is written in transactions; use another topic, or read it with `readers` or `input`",
                                workload.topic));
    }
  }
}

}  // namespace squall::scenarios
