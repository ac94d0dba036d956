// Finds the jars of Apache Kafka and a Java runtime that can run them.
#pragma once

#include <expected>
#include <set>
#include <string>

#include "harness/targets/process/launcher.h"

namespace squall::scenarios {

struct KafkaInstallation {
  std::string version;  // such as "4.4.0"
  int major = 0;
  // `java`, its options and the class path. System properties and a main class may follow.
  CommandLine java;
  // The documented keys of server.properties in this release.
  std::set<std::string, std::less<>> settings;
};

// `path` is a distribution of Kafka 3.9 or 4.x, or a directory with its jars. Reads JAVA_HOME, PATH, KAFKA_HEAP_OPTS,
// KAFKA_JVM_PERFORMANCE_OPTS and KAFKA_OPTS as Kafka's scripts do. Runs Java twice, which blocks the thread for about a second.
// The error names the problem and the remedy.
[[nodiscard]] std::expected<KafkaInstallation, std::string> find_kafka_installation(const std::string& path);

}  // namespace squall::scenarios
