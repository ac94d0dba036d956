#include "sim/features/applications/outcome/outcome_waivers.h"

#include <algorithm>
#include <optional>
#include <span>

namespace squall::scenarios {
namespace {

// The last process of each application that no longer ran when the run ended, unless that process had failed.
std::map<std::string, const ObservedProcess*> ended_applications(const ProcessHistory& history) {
  std::map<std::string, const ObservedProcess*> last;
  for (const ObservedProcess& one : history.processes) {
    if (const ObservedProcess*& known = last[one.application]; known == nullptr || known->ended < one.ended) known = &one;
  }
  std::erase_if(last, [&](const auto& entry) {
    const ObservedProcess& one = *entry.second;
    return one.end != ProcessEnd::completed && (one.end == ProcessEnd::failed || one.ended >= history.stopping_at);
  });
  return last;
}

// The highest offset that the application has committed in the partition. Empty if it commits nothing
// in the topic.
std::optional<std::int64_t> highest_commit(const RecordStream& stream, const ProcessHistory& history,
                                           std::string_view application) {
  std::optional<std::int64_t> highest;
  for (const OffsetEvent& event : history.offsets) {
    if (event.kind != OffsetEvent::Kind::committed || event.topic != stream.name) continue;
    const ObservedProcess* const process = history.process_at(event.replica, event.at);
    if (process == nullptr || process->application != application) continue;
    // The transaction of a commit may never have ended.
    if (!event.is_transactional) highest = std::max(highest.value_or(0), event.partition == stream.partition ? event.to : 0);
  }
  return highest;
}

void open_stream_waivers(WaiverLedger& ledger, std::string_view outcome, std::span<const MatchedRecord> inputs,
                         const ProcessHistory& history) {
  const RecordStream& stream = *inputs.front().stream;
  const auto open = [&](const WaiverRule& rule, SubjectRange offsets, Instant at, const std::string& event) {
    Subject scope = outcome_subject(outcome, inputs.front());
    scope.offsets = offsets;
    if (offsets.from <= inputs.back().offset()) ledger.open(rule, scope, {at, event});
  };
  for (const StreamTruncation& cut : stream.truncations) {
    open(outcome_offsets_reused_waiver, {cut.from, cut.to}, cut.at, "committed inputs were truncated");
    open(outcome_input_truncated_waiver, {0, cut.to}, cut.at, "committed inputs were truncated");
  }
  std::int64_t after_results = 0;
  for (const MatchedRecord& input : inputs) {
    if (input.group->result_count + input.group->uncertain_results >= input.rank) after_results = input.offset() + 1;
    for (const PlacedRecord& result : input.group->results) {
      if (result.state() == StreamRecordState::lost)
        open(outcome_result_lost_waiver, {input.offset(), input.offset() + 1}, result.stream->truncations.front().at,
             describe(result) + " was truncated");
    }
  }
  for (const std::int64_t line : stream.late_lines)
    open(outcome_late_input_waiver, {line, line + 1}, history.draining_at, "the run began to wait for the last results");
  if (history.offsets.empty()) return;  // without a consumer, nothing is in transit
  const auto open_record = std::ranges::find(stream.records, StreamRecordState::open, &StreamRecord::state);
  const std::int64_t late =
      std::min(stream.late_from, open_record == stream.records.end() ? INT64_MAX : open_record->content.offset);
  open(outcome_late_input_waiver, {late, INT64_MAX}, history.draining_at, "the run began to wait for the last results");
  for (const auto& [application, last] : ended_applications(history)) {
    const bool consumes = std::ranges::any_of(history.offsets, [&, ended = last](const OffsetEvent& event) {
      const ObservedProcess* const process = history.process_at(event.replica, event.at);
      return process != nullptr && process->application == ended->application;
    });
    if (!consumes) continue;
    open(outcome_program_ended_waiver, {highest_commit(stream, history, application).value_or(after_results), INT64_MAX},
         last->ended, last->replica + " ended");
  }
}

}  // namespace

Subject outcome_subject(std::string_view outcome, const PlacedRecord& input) {
  Subject subject{.partition = input.stream->partition, .offsets = {input.offset(), input.offset() + 1}, .item = outcome};
  (input.stream->is_partition() ? subject.topic : subject.node) = input.stream->name;
  return subject;
}

void open_outcome_waivers(WaiverLedger& ledger, std::string_view outcome, const MatchedRecords& matched,
                          const ProcessHistory& history) {
  for (auto first = matched.inputs.begin(); first != matched.inputs.end();) {
    const auto end =
        std::find_if(first, matched.inputs.end(), [&](const MatchedRecord& one) { return one.stream != first->stream; });
    open_stream_waivers(ledger, outcome, {first, end}, history);
    first = end;
  }
}

}  // namespace squall::scenarios
