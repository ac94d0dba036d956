// The known differences between Squall's models and what they predict. A run's reports name the ones that it touched.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace squall::scenarios {

struct Plan;
struct RunResult;
struct Scenario;

enum class DifferenceRemedy : std::uint8_t { other, run_on_kafka };

struct KnownDifference {
  std::string_view name;
  std::string_view judge;  // what the model was compared with, such as "Kafka"
  std::string_view text;   // what differs, which way the figures err, and what to do
  DifferenceRemedy remedy = DifferenceRemedy::other;
};

// What a run's servers were. With neither flag, they were real processes in real time.
struct ServerKind {
  bool is_inspected = false;  // the simulator's own brokers
  bool is_hosted = false;     // programs in virtual time
};

[[nodiscard]] std::vector<KnownDifference> all_known_differences();
// It reads the coverage probes, so call it before the process starts another run.
[[nodiscard]] std::vector<KnownDifference> differences_touched(const Scenario& scenario, const Plan& plan,
                                                               const RunResult& result, ServerKind servers);

}  // namespace squall::scenarios
