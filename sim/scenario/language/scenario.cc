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

}  // namespace squall::scenarios
