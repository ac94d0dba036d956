// Old feature levels, upgrades and downgrades in the scenarios for Apache Kafka.
#pragma once

#include <string>
#include <vector>

#include "sim/scenario/language/release_order.h"
#include "sim/search/generator/draft.h"

namespace squall::generator {

struct KafkaRelease {
  std::string name;     // such as "4.4"; empty if the servers are not Kafka
  std::string program;  // as in `rolling_restart.program`; empty if the scenarios may name no other release

  [[nodiscard]] bool has_upgrades() const { return !program.empty() && scenarios::is_release_before("3.5", name); }
};

// The programs that an upgrade may start from, newest first.
[[nodiscard]] std::vector<std::string> earlier_programs(const KafkaRelease& release);
// Call one of them after the topology. Both return the release whose features the cluster starts with.
[[nodiscard]] std::string add_upgrade(Draft& draft, const KafkaRelease& release, const Choices& choices);
[[nodiscard]] std::string add_old_levels(Draft& draft, const KafkaRelease& release, const Choices& choices);
// Call it after the features. It removes the options that are newer than `first_release`.
void fit_to_release(Draft& draft, const std::string& first_release);

}  // namespace squall::generator
