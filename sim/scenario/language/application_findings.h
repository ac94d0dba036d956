// The findings about real clients. docs/reference/findings.md describes them.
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
  sequence_skipped,
  no_progress,
  fencing_loop,
  commit_outside_transaction,
  aborted_records_read,
  reordered_by_retry,
  records_resent,
  writes_abandoned,
  commit_off_by_one,
  request_loop,
  rebalance_loop,
  crashed,
  crashed_at_stop,
  exited_with_error,
  killed_by_probe,
  needless_kill,
  probe_missed_hang,
};

// Only an error fails a run by default. Correct applications cause `info` too.
enum class FindingLevel : std::uint8_t { error, warning, info };

struct FindingKindInfo {
  std::string_view name;  // stable
  // The levels of a proven case. Applications are killed and restarted, and may promise only at-least-once delivery.
  FindingLevel served_level;
  FindingLevel application_level;
};

// In the order of FindingKind.
inline constexpr std::array<FindingKindInfo, 27> finding_kinds{{
    {"acknowledged_records_lost", FindingLevel::error, FindingLevel::error},
    {"retry_duplicates", FindingLevel::error, FindingLevel::warning},
    {"commit_past_fetched", FindingLevel::error, FindingLevel::error},
    {"poll_interval_exceeded", FindingLevel::error, FindingLevel::error},
    {"hanging_transaction", FindingLevel::error, FindingLevel::error},
    {"transaction_left_open", FindingLevel::warning, FindingLevel::warning},
    {"redelivered_after_rebalance", FindingLevel::warning, FindingLevel::warning},
    {"offset_rewind", FindingLevel::warning, FindingLevel::warning},
    {"records_skipped", FindingLevel::warning, FindingLevel::error},
    {"refetched_after_rebalance", FindingLevel::info, FindingLevel::info},
    {"sequence_skipped", FindingLevel::error, FindingLevel::error},
    {"no_progress", FindingLevel::error, FindingLevel::error},
    {"fencing_loop", FindingLevel::error, FindingLevel::error},
    {"commit_outside_transaction", FindingLevel::warning, FindingLevel::error},
    {"aborted_records_read", FindingLevel::warning, FindingLevel::error},
    {"reordered_by_retry", FindingLevel::warning, FindingLevel::warning},
    {"records_resent", FindingLevel::warning, FindingLevel::warning},
    {"writes_abandoned", FindingLevel::warning, FindingLevel::warning},
    {"commit_off_by_one", FindingLevel::warning, FindingLevel::warning},
    {"request_loop", FindingLevel::warning, FindingLevel::warning},
    {"rebalance_loop", FindingLevel::warning, FindingLevel::warning},
    {"crashed", FindingLevel::error, FindingLevel::error},
    {"crashed_at_stop", FindingLevel::error, FindingLevel::error},
    {"exited_with_error", FindingLevel::warning, FindingLevel::warning},
    {"killed_by_probe", FindingLevel::info, FindingLevel::info},
    {"needless_kill", FindingLevel::warning, FindingLevel::warning},
    {"probe_missed_hang", FindingLevel::warning, FindingLevel::warning},
}};

[[nodiscard]] constexpr const FindingKindInfo& info_of(FindingKind kind) { return finding_kinds.at(std::to_underlying(kind)); }

// Whether the finding is about a process, and not about one of its Kafka clients.
[[nodiscard]] constexpr bool is_about_process(FindingKind kind) {
  using enum FindingKind;
  return kind == crashed || kind == crashed_at_stop || kind == exited_with_error || kind == killed_by_probe ||
         kind == needless_kill || kind == probe_missed_hang;
}

[[nodiscard]] constexpr std::string_view to_string(FindingLevel level) {
  return std::array<std::string_view, 3>{"error", "warning", "info"}.at(std::to_underlying(level));
}

}  // namespace squall::scenarios
