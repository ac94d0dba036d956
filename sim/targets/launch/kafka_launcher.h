// The launcher of `--target kafka:PATH`: Apache Kafka 4.x, or 3.x in KRaft mode or with Apache ZooKeeper from the same jars.
#pragma once

#include <string>

#include "sim/targets/launch/launcher.h"

namespace squall::scenarios {

// `path` is a Kafka distribution or a directory with its jars. See `find_kafka_installation` for the cost.
[[nodiscard]] FoundLauncher find_kafka_launcher(const std::string& path);

}  // namespace squall::scenarios
