// The anomalies of transactions that Kafka permits (docs/reference/transactions.md).
#pragma once

#include "sim/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule transaction_records_lost_waiver{
    "transaction_records_lost", WaiverBasis::fault,
    "transactions_atomic reads_committed exactly_once acknowledged_survive/transactional zombies_fenced/zombie_visible "
    "zombies_fenced/zombie_write producer_epochs_valid/fenced_without_cause",
    "a partition that they use may have lost records, markers or producer state"};
inline const WaiverRule transaction_states_dropped_waiver{
    "transaction_states_dropped", WaiverBasis::fault, record_loss_checks,
    "an accepted loss in __transaction_state also drops the earlier records"};
inline const WaiverRule transaction_state_lost_waiver{
    "transaction_state_lost", WaiverBasis::fault,
    "transactions_atomic reads_committed exactly_once acknowledged_survive/transactional zombies_fenced "
    "producer_epochs_valid/fenced_without_cause",
    "the coordinator may have lost the transaction, or given out its epoch twice"};
inline const WaiverRule producer_epoch_lost_waiver{
    "producer_epoch_lost", WaiverBasis::fault,
    "producer_epochs_valid/shared_id producer_epochs_valid/reused_epoch producer_epochs_valid/no_bump "
    "producer_epochs_valid/wrong_bump producer_epochs_valid/fenced_without_cause transactions_progress",
    "the coordinator may have lost the epoch of the transactional id"};
inline const WaiverRule late_transaction_request_waiver{
    "late_transaction_request", WaiverBasis::fault,
    "transactions_atomic reads_committed exactly_once acknowledged_survive/transactional zombies_fenced/zombie_visible",
    "under the old protocol, a late EndTxn, TxnOffsetCommit or marker may act on a later transaction"};
inline const WaiverRule unverified_write_waiver{
    "unverified_write", WaiverBasis::fault,
    "transactions_atomic reads_committed exactly_once acknowledged_survive/transactional zombies_fenced/zombie_visible "
    "zombies_fenced/zombie_write producer_epochs_valid/fenced_without_cause",
    "partition verification is off under the old protocol"};
inline const WaiverRule marker_missed_waiver{
    "marker_missed", WaiverBasis::fault,
    "transactions_atomic reads_committed exactly_once acknowledged_survive/transactional zombies_fenced/zombie_visible",
    "a replica of a real cluster lagged for longer than delete.retention.ms, and may have missed a marker"};
inline const WaiverRule transaction_may_hang_waiver{"transaction_may_hang", WaiverBasis::fault,
                                                    "no_hanging_transaction transactions_progress transactions_atomic/unread "
                                                    "exactly_once/unread acknowledged_survive/unread_transaction",
                                                    "a transaction may never get its marker"};
inline const WaiverRule pipeline_offsets_lost_waiver{
    "pipeline_offsets_lost", WaiverBasis::fault,
    "exactly_once/duplicate_output exactly_once/output_mismatch transactions_atomic/offset_lost "
    "reads_committed/uncommitted_offset",
    "the offsets of the transaction may be lost, expired, or replaced by a late TxnOffsetCommit"};
inline const WaiverRule pipeline_input_lost_waiver{
    "pipeline_input_lost", WaiverBasis::fault,
    "exactly_once/duplicate_output exactly_once/output_mismatch transactions_atomic/offset_lost transactions_progress",
    "the input may have lost records, so the pipeline may repeat or skip others"};
inline const WaiverRule uncommitted_compacted_waiver{"uncommitted_compacted", WaiverBasis::workload,
                                                     "acknowledged_survive/uncommitted",
                                                     "the cleaner removes the records of a transaction that did not commit"};
inline const WaiverRule transaction_log_unobserved_waiver{
    "transaction_log_unobserved", WaiverBasis::fault, "transaction_decisions_valid",
    "a log has lost committed records or has a damaged leader, so the monitor cannot follow it"};
inline const WaiverRule transaction_state_unconfirmed_waiver{
    "transaction_state_unconfirmed", WaiverBasis::fault, "transaction_decisions_valid/after_unconfirmed_state",
    "Kafka ignores a transaction state whose replication has failed, although it stays in the log"};

}  // namespace squall::scenarios
