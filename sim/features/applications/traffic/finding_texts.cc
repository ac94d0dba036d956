// The check, the cause and the usual fix of each kind of finding.
#include <array>
#include <deque>
#include <utility>

#include "sim/features/applications/traffic/application_report.h"

namespace squall::scenarios {
namespace {

struct TrafficFindingText {
  FindingKind kind;
  std::string_view property;
  std::string_view cause;
  std::string_view fix;
};

constexpr std::array<TrafficFindingText, finding_kinds.size()> traffic_finding_texts{{
    {FindingKind::acknowledged_records_lost, "No record that a real client had acknowledged is lost.",
     "A broker acknowledged records before enough replicas had stored them, or the producer did not wait for an "
     "acknowledgement.",
     "Produce with acks=all to a topic with three replicas and min.insync.replicas=2."},
    {FindingKind::retry_duplicates, "No retry of a real client writes a record twice.",
     "The broker stored a write whose response was lost or late, and stored its retry too.",
     "Enable idempotence and send no record again after a timeout, or make the readers ignore repeated records."},
    {FindingKind::commit_past_fetched, "No real consumer commits an offset that it has not reached.",
     "The committed offset is past the records that the consumer received, so its successor skips records.",
     "Commit the offset of the last processed record plus 1, for that record's partition."},
    {FindingKind::poll_interval_exceeded, "No real consumer loses its partitions by not polling.",
     "Processing, or a call that a fault held up, took longer than the group allows, so the member lost its partitions "
     "and its work is repeated.",
     "Poll fewer records at once, raise max.poll.interval.ms, or pause the partitions and keep polling. With sarama, return "
     "from ConsumeClaim when the session ends."},
    {FindingKind::hanging_transaction, "No real producer keeps a transaction open past its timeout.",
     "A code path neither commits nor aborts its transaction, which blocks read_committed consumers.",
     "End the transaction on every path, also when no more input arrives."},
    {FindingKind::transaction_left_open, "No real producer leaves a transaction to its timeout.",
     "The producer ended in a transaction, and no successor aborted it.",
     "Abort before closing, and keep transactional.id across restarts."},
    {FindingKind::redelivered_after_rebalance, "No failed commit makes a real consumer repeat records.",
     "A commit failed, so the partition's next owner processed the same records.",
     "Commit when partitions are revoked, and make processing idempotent."},
    {FindingKind::offset_rewind, "No real consumer moves back without a seek.",
     "An older commit replaced a newer one, or the consumer reset to the start of the log.",
     "Commit from one place and in order, and do not retry asynchronous commits."},
    {FindingKind::records_skipped, "No offset reset moves a real consumer past unread records.",
     "The consumer had no valid offset, and its reset policy moved it past records that it had not read.",
     "Set auto.offset.reset=earliest (kafkajs: fromBeginning: true), and retain records for longer than any outage."},
    {FindingKind::refetched_after_rebalance, "No real consumer fetches uncommitted records again after a rebalance.",
     "Records were fetched and not committed when their partition got a new owner.",
     "Make processing idempotent. Committing on revocation reduces the repeats."},
    {FindingKind::sequence_skipped, "No idempotent producer loses a batch that a later one overtook.",
     "A broker accepts any first sequence from a producer that it does not know. The first batch failed, a later one was "
     "stored, and the client took that as proof of both.",
     "Set max.in.flight.requests.per.connection=1, or wait for the first acknowledgement from each partition."},
    {FindingKind::no_progress, "Real clients make progress once the faults have ended.",
     "The cluster was healthy, but the client did not recover.",
     "Create a new client or exit after a fatal error, give each wait a timeout, resume paused partitions, limit the retries "
     "of one record, and update the client library."},
    {FindingKind::fencing_loop, "Replicas do not keep fencing each other.",
     "Several running replicas use one transactional.id or group.instance.id, and each takes it back from the other.",
     "Give each replica its own id, which stays the same across its restarts."},
    {FindingKind::commit_outside_transaction, "A transactional application commits its input offsets in its transactions.",
     "The input offsets and the output are committed separately. A crash between the two repeats or loses output.",
     "Turn off automatic commits, and use sendOffsetsToTransaction in place of the consumer's commit."},
    {FindingKind::aborted_records_read, "No real consumer reads the records of aborted transactions.",
     "The consumer reads with read_uncommitted, so it receives records whose transaction is aborted later.",
     "Set isolation.level=read_committed."},
    {FindingKind::reordered_by_retry, "No retry of a real client changes the order of a key's records.",
     "A write failed while a later one succeeded, and its retry was stored after that one.",
     "Enable idempotence and leave retries to the client, or allow only one request in flight."},
    {FindingKind::records_resent, "No application sends a stored record again.",
     "The application sent a record again after a timeout, a restart or a rebalance. Idempotence covers only the client's own "
     "retries.",
     "Wait for the delivery result before sending again, use transactions, or make the readers ignore repeated records."},
    {FindingKind::writes_abandoned, "No real producer gives up a record.",
     "A write failed or was in flight at the exit, and the record was not sent again.",
     "Check each delivery result, and flush before committing the input or exiting."},
    {FindingKind::commit_off_by_one, "A real consumer commits the offset after its last record.",
     "The consumer commits the offset of the last processed record, so each restart or rebalance repeats that record.",
     "Commit the record's offset plus 1."},
    {FindingKind::request_loop, "No real client repeats a request rapidly in a healthy cluster.",
     "The client repeats a failing request or a look-up without enough backoff.",
     "Reuse clients, wait between retries, and update the client library."},
    {FindingKind::rebalance_loop, "No group of real consumers keeps rebalancing in a healthy cluster.",
     "Members keep leaving, joining or changing their subscription.",
     "Create and subscribe each consumer once, and poll within max.poll.interval.ms. With sarama, stay in ConsumeClaim until "
     "the session ends."},
    {FindingKind::crashed, "No application is ended by a signal that Squall did not send.",
     "The process died of a signal, as after an invalid memory access or a failed assertion.",
     "Replay the run with --gdb, and update the client library. If the program aborts by design, allow the finding crashed."},
    {FindingKind::crashed_at_stop, "No application dies of another signal after its stop signal.",
     "The process died of a signal while it shut down, so it may not have flushed or committed.",
     "Close the clients before their objects are freed, stop the threads that use them first, and update the client library."},
    {FindingKind::exited_with_error, "No application exits with an error.",
     "The process exited with an error code, and relied on its restart.",
     "Retry after retriable errors, unless a restart is the intended recovery."},
    {FindingKind::killed_by_probe, "No liveness probe stops an application.",
     "The liveness probe failed several times in a row, so the process was restarted.",
     "Nothing, if the process was hung and its restart is the intended recovery."},
    {FindingKind::needless_kill, "A liveness probe stops only a process that a restart can help.",
     "The liveness probe stopped a process that was working, was still starting, or only waited for the end of an outage.",
     "Let the probe test the process itself, and not Kafka or another service. Allow for the start with `liveness.startup`."},
    {FindingKind::probe_missed_hang, "The liveness probe of a hung application fails.",
     "The process made no progress, but kept passing its liveness probe, so it was never restarted.",
     "Let the probe fail when the consumer's or producer's thread has died, or when input waits and none is processed."},
}};
static_assert(std::ranges::is_sorted(traffic_finding_texts, {}, &TrafficFindingText::kind));

std::deque<CheckInfo> register_traffic_checks() noexcept {
  std::deque<CheckInfo> checks;
  for (const TrafficFindingText& text : traffic_finding_texts) {
    const CheckKind kind = text.kind == FindingKind::no_progress ? CheckKind::liveness : CheckKind::safety;
    checks.emplace_back(info_of(text.kind).name, kind, Listed::never, text.property, __FILE__);
  }
  return checks;
}

const std::deque<CheckInfo> traffic_finding_checks = register_traffic_checks();

}  // namespace

std::string_view cause_of(FindingKind kind) { return traffic_finding_texts.at(std::to_underlying(kind)).cause; }
std::string_view usual_fix_of(FindingKind kind) { return traffic_finding_texts.at(std::to_underlying(kind)).fix; }

std::string_view cause_of(const ApplicationFinding& finding) {
  return finding.has_reused_sequence ? "An idempotent producer sent other records with a sequence number that it had used, so "
                                       "the broker acknowledged them as a duplicate and did not store them."
                                     : cause_of(finding.kind);
}

std::string_view usual_fix_of(const ApplicationFinding& finding) {
  return finding.has_reused_sequence ? "Update the client library, or report this to its maintainers with the bundle."
                                     : usual_fix_of(finding.kind);
}

}  // namespace squall::scenarios
