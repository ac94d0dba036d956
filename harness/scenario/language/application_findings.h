// The findings that `squall serve` reports about outside clients. docs/reference/findings.md describes them.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

namespace squall::scenarios {

enum class FindingKind : std::uint8_t {
  acknowledged_records_lost,
  retry_duplicates,
  commit_past_fetched,
  poll_interval_exceeded,
  hanging_transaction,
  transaction_left_open,
  redelivered_after_rebalance,
  offset_rewind,
  records_skipped,
  refetched_after_rebalance,
};

// Only an error fails a run by default. Correct applications cause `info` too.
enum class FindingLevel : std::uint8_t { error, warning, info };

struct FindingKindInfo {
  std::string_view name;  // stable
  FindingLevel level;
};

// In the order of FindingKind.
inline constexpr std::array<FindingKindInfo, 10> finding_kinds{{
    {"acknowledged_records_lost", FindingLevel::error},
    {"retry_duplicates", FindingLevel::error},
    {"commit_past_fetched", FindingLevel::error},
    {"poll_interval_exceeded", FindingLevel::error},
    {"hanging_transaction", FindingLevel::error},
    {"transaction_left_open", FindingLevel::warning},
    {"redelivered_after_rebalance", FindingLevel::warning},
    {"offset_rewind", FindingLevel::warning},
    {"records_skipped", FindingLevel::warning},
    {"refetched_after_rebalance", FindingLevel::info},
}};

[[nodiscard]] constexpr const FindingKindInfo& info_of(FindingKind kind) { return finding_kinds.at(std::to_underlying(kind)); }

[[nodiscard]] constexpr std::string_view to_string(FindingLevel level) {
  return std::array<std::string_view, 3>{"error", "warning", "info"}.at(std::to_underlying(level));
}

}  // namespace squall::scenarios
