// The result of `squall doctor`. All text in it may come from the cluster, so every output format must escape it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/doctor/model/observation.h"
#include "tools/doctor/model/outlook.h"

namespace squall::doctor {

enum class Severity : std::uint8_t { warning, critical };

struct Evidence {
  std::string text;      // a sentence with the numbers in it
  std::string metric{};  // the series to look at; empty for a setting
  double value = 0;
  std::optional<double> reference{};  // the value that it was compared with
};

// The parts of the cluster that a finding affects, as far as they are known.
struct Scope {
  std::vector<NodeId> nodes{};
  std::vector<std::string> topics{};
  std::vector<std::string> shared{};  // properties of all affected nodes and no others, such as rack:b
};

struct Finding {
  std::string cause{};    // a name from docs/reference/doctor.md, such as slow-disk
  std::string subject{};  // cluster, broker:ID, topic:NAME, partition:TOPIC/INDEX, group:NAME, client:ID or link:NAME
  Severity severity = Severity::warning;
  std::string summary{};  // one sentence
  std::vector<Evidence> evidence{};
  std::string remedy{};
  std::optional<TimeMs> since_ms{};         // empty if it was there from the start of the window
  std::optional<std::size_t> symptom_of{};  // the index of an earlier finding that explains this one
  std::optional<TimeMs> until_ms{};         // empty while it lasts
  Scope scope{};
  std::vector<Evidence> changed_with{};  // for a symptom without a known cause: series that changed at its start
};

struct HealthComponent {
  std::string name;
  std::optional<double> score{};  // 0 to 100; empty if it could not be judged
  std::string detail{};
};

// A cause that could not be judged.
struct SkippedCause {
  std::string cause;
  std::string why;
};

// Rates are means over the recent part of the window. An empty value is unknown.
struct PartitionLoad {
  std::string topic;
  std::int32_t partition = 0;
  std::optional<NodeId> leader{};
  std::optional<double> records_per_second{};
  std::optional<double> bytes_per_second{};
  std::optional<double> size_bytes{};
};

struct PartitionLag {
  std::string group;
  std::string topic;
  std::int32_t partition = 0;
  double records = 0;
  std::optional<double> seconds{};
  std::optional<double> consumed_per_second{};  // records
};

// An edge of the flow map: from a producer's client id to a topic, or from a topic to a group.
struct Flow {
  enum class Kind : std::uint8_t { produce, consume };
  Kind kind = Kind::produce;
  std::string client;  // the client id or the group; empty if unknown
  std::string topic;
  std::optional<double> records_per_second{};
  std::optional<double> bytes_per_second{};
  std::optional<double> lag_records{};
};

enum class Status : std::uint8_t { healthy, partial, warning, critical };

struct Report {
  std::vector<std::string> sources{};
  Window window{};
  ClusterInfo cluster{};

  std::optional<double> score{};  // 0 to 100; empty if no component could be judged
  std::vector<HealthComponent> components{};
  std::vector<Finding> findings{};  // root causes first
  std::vector<BlindSpot> blind_spots{};
  std::vector<SkippedCause> not_judged{};

  std::vector<PartitionLoad> load{};  // sorted by topic and partition
  std::vector<PartitionLag> lag{};    // sorted by group, topic and partition
  std::vector<Flow> flows{};

  Outlook outlook{};

  [[nodiscard]] bool is_partial() const { return !blind_spots.empty() || !not_judged.empty(); }
  // The worst severity among the findings. Without findings, a partial result is never healthy.
  [[nodiscard]] Status status() const;
};

// Two thirds of the worst component plus one third of the mean. Empty if no component has a score.
[[nodiscard]] std::optional<double> health_score(const std::vector<HealthComponent>& components);

[[nodiscard]] std::string_view name_of(Severity severity);
[[nodiscard]] std::string_view name_of(Status status);

}  // namespace squall::doctor
