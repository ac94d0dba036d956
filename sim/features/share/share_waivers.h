// The faults after which a share group's guarantees need not hold.
#pragma once

#include <optional>

#include "core/protocol/internal_topics.h"
#include "sim/verdict/waiver_ledger.h"

namespace squall::scenarios {

inline const WaiverRule share_log_lost_waiver{
    "share_log_lost", WaiverBasis::fault,
    "share_locks_exclusive share_acknowledgements_kept share_deliveries_counted/repeated share_deliveries_counted/too_high "
    "share_start_skips_nothing share_dead_letters_kept share_records_match",
    "a fault may have cost records of the partition, of the group's stored state, or of its dead-letter topic"};

inline const WaiverRule share_log_unavailable_waiver{"share_log_unavailable", WaiverBasis::fault, "share_records_finished",
                                                     "a partition that the share group needs cannot be repaired"};

inline const WaiverRule share_clock_drift_waiver{"share_clock_drift", WaiverBasis::fault, "share_locks_exclusive",
                                                 "the broker's clock drifted, so its locks may end early"};

inline const WaiverRule share_deposed_leader_waiver{
    "share_deposed_leader", WaiverBasis::fault, "share_acknowledgements_kept share_deliveries_counted/repeated",
    "a deposed leader delivers records from its own state until it learns of its successor"};

// The logs that one share partition needs beside its own.
struct ShareLogs {
  Subject own;  // with the group
  std::int32_t offsets_partition = 0;
  std::optional<std::int32_t> state_partition{};  // empty: it may be any
  std::string_view dead_letter_topic{};
};

// Opens the waiver if the share partition needs the records `affected`. A coordinator never skips a single corrupt batch.
inline void waive_share_partition(WaiverLedger& waivers, const WaiverRule& rule, const ShareLogs& logs, const Subject& affected,
                                  const WaiverCause& cause) {
  const auto is = [&](std::string_view topic, std::int32_t index) {
    return affected.topic == topic && affected.partition == index;
  };
  const bool is_own = is(logs.own.topic, logs.own.partition);
  const bool is_of_coordinator = is(protocol::offsets_topic_name, logs.offsets_partition) ||
                                 is(protocol::share_state_topic_name, logs.state_partition.value_or(affected.partition));
  Subject scope = logs.own;
  if (is_own) scope.offsets = affected.offsets;
  if (is_own || is(logs.dead_letter_topic, 0) || (is_of_coordinator && affected.offsets.to == INT64_MAX))
    waivers.open(rule, scope, cause);
}

inline void waive_drifting_locks(WaiverLedger& waivers, NodeId broker, Instant now) {
  waivers.open(share_clock_drift_waiver, {.server = broker},
               {now, "the clock of broker-" + std::to_string(broker.value()) + " drifted"});
}

}  // namespace squall::scenarios
