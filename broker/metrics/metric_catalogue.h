// Every metric family that a node exports. The HELP and TYPE lines and docs/reference/metrics.md come from this table.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace squall::broker {

enum class MetricType : std::uint8_t { counter, gauge, histogram };

[[nodiscard]] std::string_view to_string(MetricType type);

struct MetricFamily {
  std::string_view name;
  MetricType type = MetricType::counter;
  std::string_view labels;  // separated by ", "
  std::string_view help;
  std::string_view jmx{};  // the closest MBean of Apache Kafka; empty if it has none
};

// The nodes that export a section. On those, a counter without labels exists from the start.
enum class MetricScope : std::uint8_t { all_nodes, kafka_nodes, brokers, quorum_members, zookeeper_servers };

struct MetricSection {
  std::string_view title;
  MetricScope scope = MetricScope::all_nodes;
  std::span<const MetricFamily> families;
};

[[nodiscard]] std::span<const MetricSection> metric_catalogue();
// The tables of docs/reference/metrics.md.
[[nodiscard]] std::string metric_reference_tables();

}  // namespace squall::broker
