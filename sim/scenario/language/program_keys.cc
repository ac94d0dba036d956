#include "sim/scenario/language/program_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "sim/scenario/language/document.h"

namespace squall::scenarios {

std::string parse_server_program(Section& section, std::string_view key) {
  const std::optional<std::string> text = section.text(key);
  if (!text) return {};
  const auto has_path = [&](std::string_view kind) { return text->starts_with(kind) && text->size() > kind.size(); };
  if (!text->contains('\0') && (*text == "squall" || has_path("squall:") || has_path("kafka:"))) return *text;
  section.fail(key, R"(must be "kafka:PATH", "kafka:VERSION", "squall" or "squall:PATH")");
  return {};
}

std::vector<std::string> program_choice_names(const Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  std::vector<std::string> names;
  const auto add = [&](std::string_view role, std::string_view noun, std::int64_t count) {
    if (count > 0) names.emplace_back(role);
    for (std::int64_t number = 1; number <= count; ++number) names.push_back(fmt::format("{}-{}", noun, number));
  };
  add("brokers", "broker", cluster.brokers + count_own_faults(scenario.faults, FaultKind::add_broker));
  add("controllers", "controller", cluster.dedicated_controllers() ? cluster.controllers : 0);
  add("zookeeper", "zookeeper", cluster.ensemble);
  return names;
}

void parse_upgrade(Section& section, FaultSpec& into) {
  into.step.program = parse_server_program(section, "program");
  // As a number, 4.10 would be 4.1.
  if (section.text("finalize") && finalized_release(into).empty() && into.value("finalize") != Value::word("none"))
    section.fail("finalize", R"(must be one Kafka release, such as "4.4")");
}

std::string finalized_release(const FaultSpec& fault) {
  if (fault.kind != FaultKind::rolling_restart) return {};
  const Value& release = fault.value("finalize");
  return !release.is_fixed() || release == Value::word("none") ? "" : release.to_string();
}

bool has_servers_named(const Scenario& scenario, std::string_view nodes) {
  return nodes.empty() || std::ranges::count(program_choice_names(scenario), nodes) > 0;
}

}  // namespace squall::scenarios
