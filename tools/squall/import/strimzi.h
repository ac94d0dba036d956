// Kafka clusters as Strimzi's custom resources describe them, and the scenarios for such a cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/squall/import/imported.h"

namespace squall::imports {

struct StrimziTopic {
  std::string name;
  std::int64_t partitions = 1;
  std::int64_t replication = 1;
  doctor::Settings settings{};
};

// 0 and "" mean that the manifests do not say.
struct StrimziMachine {
  std::int64_t disks = 1;
  std::int64_t disk_bytes = 0;
  std::string volume{};  // an EBS type
  bool is_ephemeral = false;
  std::int64_t memory = 0;
  std::int64_t heap = 0;
  double cpu_limit = 0;
  std::optional<std::int64_t> grace_period_s{};

  bool operator==(const StrimziMachine&) const = default;
};

struct StrimziCluster {
  Yaml source;
  std::string name{};
  std::int64_t brokers = 0;
  std::int64_t voters = 0;  // controllers or ZooKeeper servers
  bool uses_zookeeper = false;
  bool is_combined = false;
  std::int64_t zones = 0;  // 0: the pods are not spread over zones
  bool is_rack_aware = false;
  StrimziMachine machine{};
  doctor::Settings settings{};
  std::vector<StrimziTopic> topics{};
};

// `resources` are Kubernetes objects of any kind. Throws InputError if they have no cluster.
[[nodiscard]] std::vector<StrimziCluster> read_strimzi(const std::vector<Yaml>& resources, Imported& result);
// `folder` is empty, or ends in a slash.
void write_strimzi_suite(const StrimziCluster& cluster, const std::string& folder, Imported& result);

}  // namespace squall::imports
