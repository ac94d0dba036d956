// Identifies the server programs of a scenario for run ids, results databases and bundles.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

struct ProgramIdentity {
  std::vector<std::string> labels{};  // one per program, such as "kafka-4.4.0"
  std::string label{};                // of the whole, such as "kafka-3.9.1+kafka-4.4.0-sim"
  bool has_apache_kafka = false;
  // The software and machine that the run depends on: "server programs" with digests of their files, "CPU model", and with
  // Apache Kafka "JVM".
  std::map<std::string, std::string> platform{};
  std::map<std::string, std::string> variables{};  // digests of those with JVM options, by "$NAME"
  std::string digest{};                            // of all this except the CPU model; it does not depend on paths
};

// Empty for a scenario without programs, or with one that is not installed. A process reads each installation once.
[[nodiscard]] ProgramIdentity identify_programs(const Scenario& scenario);
// Appends the label, if the scenario has programs.
[[nodiscard]] std::string id_with_programs(const std::string& id, const Scenario& scenario);

// The program of the servers that have none of their own. Empty if there is none.
[[nodiscard]] std::string default_program_of(const Scenario& scenario);
[[nodiscard]] Scenario with_default_program(Scenario scenario, const std::string& program);
[[nodiscard]] Scenario with_absolute_programs(Scenario scenario);

}  // namespace squall::scenarios
