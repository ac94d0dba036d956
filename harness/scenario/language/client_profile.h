// The defaults of the Java client and of librdkafka, and the client settings that several kinds of workload share.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string_view>

#include "harness/scenario/language/scenario.h"

namespace squall::scenarios {

inline constexpr std::array<std::string_view, 3> client_profile_names{"squall", "java", "librdkafka"};  // by their values

// Whether the workload's clients are Kafka producers or consumers.
[[nodiscard]] constexpr bool has_client_profile(WorkloadKind kind) {
  return kind != WorkloadKind::admin && kind != WorkloadKind::znodes;
}

struct ClientKey {
  enum class Scope : std::uint8_t { all, writers, produce_and_table, produce, consume };

  std::string_view name;
  Value WorkloadSpec::* member;
  Scope scope;
  std::int64_t least;
  std::int64_t most;

  [[nodiscard]] bool applies_to(WorkloadKind kind) const;
};
[[nodiscard]] std::span<const ClientKey> client_keys();

// The default of `key` under the workload's profile; nothing if it is that of `WorkloadSpec`.
[[nodiscard]] std::optional<Value> profile_default(const WorkloadSpec& workload, std::string_view key, Unit unit);

}  // namespace squall::scenarios
