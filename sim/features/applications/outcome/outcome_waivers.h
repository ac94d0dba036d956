// The cases in which a correct application cannot keep its promise.
#pragma once

#include <string_view>

#include "sim/features/applications/outcome/matched_records.h"
#include "sim/features/applications/outcome/process_history.h"
#include "sim/verdict/waiver_ledger.h"

namespace squall::scenarios {

inline const WaiverRule outcome_program_ended_waiver{
    "outcome_program_ended", WaiverBasis::workload, "outcome_at_least_once",
    "the application has ended for good, and a later start would still get these inputs"};
inline const WaiverRule outcome_late_input_waiver{"outcome_late_input", WaiverBasis::workload, "outcome_at_least_once",
                                                  "these inputs were not readable until the run was ending"};
inline const WaiverRule outcome_offsets_reused_waiver{"outcome_offsets_reused", WaiverBasis::fault, "outcome_at_least_once",
                                                      "a consumer may have passed these offsets before the cluster lost them"};
inline const WaiverRule outcome_input_truncated_waiver{
    "outcome_input_truncated", WaiverBasis::fault, "outcome_at_most_once",
    "the cluster lost the consumer's position in the log, so the consumer may start again"};
inline const WaiverRule outcome_result_lost_waiver{"outcome_result_lost", WaiverBasis::fault,
                                                   "outcome_at_least_once outcome_ordered",
                                                   "the result was committed, and the cluster lost it"};

// Refers to both arguments.
[[nodiscard]] Subject outcome_subject(std::string_view outcome, const PlacedRecord& input);

void open_outcome_waivers(WaiverLedger& ledger, std::string_view outcome, const MatchedRecords& matched,
                          const ProcessHistory& history);

}  // namespace squall::scenarios
