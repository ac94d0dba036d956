// The jars of one release of Apache Kafka, and a Java runtime that can run them.
#pragma once

#include <expected>
#include <set>
#include <string>
#include <string_view>

#include "sim/targets/launch/launcher.h"

namespace squall::scenarios {

struct KafkaInstallation {
  std::string version;  // such as "4.4.0"
  int major = 0;
  int minor = 0;
  // `java`, its options and the class path. System properties and a main class may follow.
  CommandLine java;
  // The documented keys of server.properties in this release.
  std::set<std::string, std::less<>> settings;
  bool has_storage_plugin = false;  // its class path has LocalTieredStorage

  [[nodiscard]] bool is_at_least(int its_major, int its_minor) const {
    return major > its_major || (major == its_major && minor >= its_minor);
  }
  // Also knows the internal settings that scenarios need.
  [[nodiscard]] bool has_setting(std::string_view key) const;
};

// `path` is a distribution of Kafka 3.4 to 4.x, or a directory with its jars. Reads JAVA_HOME, PATH, KAFKA_HEAP_OPTS,
// KAFKA_JVM_PERFORMANCE_OPTS and KAFKA_OPTS as Kafka's scripts do. Runs Java twice, which blocks the thread for about a second.
// The error names the problem and the remedy.
[[nodiscard]] std::expected<KafkaInstallation, std::string> find_kafka_installation(const std::string& path);

}  // namespace squall::scenarios
