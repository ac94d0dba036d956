#include "sim/scenario/language/scenario.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {

std::string replica_name(std::string_view application, std::int64_t number) {
  return fmt::format("{}-{}", application, number);
}

std::string variable_prefix(std::string_view application) {
  std::string prefix{application};
  for (char& one : prefix) {
    if (one >= 'a' && one <= 'z') one = static_cast<char>(one - 'a' + 'A');
    if (one == '-') one = '_';
  }
  return prefix;
}

std::int64_t most_replicas(const ApplicationSpec& application, std::span<const FaultSpec> faults) {
  std::int64_t most = application.replicas.greatest();
  for (const FaultSpec& fault : faults) {
    if (fault.kind != FaultKind::scale || (!fault.step.application.empty() && fault.step.application != application.name))
      continue;
    for (const auto& [parameter, value] : fault.values) {
      if (parameter == "replicas") most = std::max(most, value.greatest());
    }
  }
  return std::min(most, application_replicas_max);
}

std::vector<std::string> OutcomeSpec::promises() const {
  std::vector<std::string> words;
  if (at_least_once || at_most_once)
    words.emplace_back(!at_most_once ? "at-least-once" : at_least_once ? "exactly-once" : "at-most-once");
  if (ordered_per_key) words.emplace_back("ordered-per-key");
  return words;
}

WorkloadSpec::WorkloadSpec(const WorkloadSpec&) = default;
WorkloadSpec::WorkloadSpec(WorkloadSpec&&) noexcept = default;
WorkloadSpec& WorkloadSpec::operator=(const WorkloadSpec&) = default;
WorkloadSpec& WorkloadSpec::operator=(WorkloadSpec&&) noexcept = default;
WorkloadSpec::~WorkloadSpec() = default;

FaultSpec::FaultSpec(const FaultSpec&) = default;
FaultSpec::FaultSpec(FaultSpec&&) noexcept = default;
FaultSpec& FaultSpec::operator=(const FaultSpec&) = default;
FaultSpec& FaultSpec::operator=(FaultSpec&&) noexcept = default;
FaultSpec::~FaultSpec() = default;

Scenario::Scenario() = default;
Scenario::Scenario(const Scenario&) = default;
Scenario::Scenario(Scenario&&) noexcept = default;
Scenario& Scenario::operator=(const Scenario&) = default;
Scenario& Scenario::operator=(Scenario&&) noexcept = default;
Scenario::~Scenario() = default;

bool WorkloadSpec::uses(std::string_view name_of_topic) const {
  return topic == name_of_topic || std::ranges::count(more_topics, name_of_topic) > 0;
}

std::int64_t count_own_faults(std::span<const FaultSpec> faults, FaultKind kind) {
  return std::ranges::count_if(faults, [kind](const FaultSpec& one) { return one.kind == kind && !one.targets_destination(); });
}

bool is_conformance_round(AdminOperation operation) {
  using enum AdminOperation;
  constexpr std::array rounds{test_records,    test_topics,    test_cluster,      test_groups, test_access,
                              test_pipelining, test_lifecycle, test_transactions, test_admin};
  return std::ranges::count(rounds, operation) > 0;
}

}  // namespace squall::scenarios
