#include "log/scrub.h"

#include <algorithm>
#include <mutex>

#include "log/log_state.h"

namespace squall::log {
namespace {

bool is_still_stored(const LogState& log, const ScrubFinding& finding) {
  const bool is_unchanged = log.usable() && !log.truncating && log.truncations == finding.truncations;
  return is_unchanged && log.segment_of(finding.segment->base_offset()) == finding.segment && finding.flaw.to > log.log_start;
}

bool fills_flaw(ByteView batches, const SegmentFlaw& flaw, const LeaderEpochs& epochs) {
  if (batches.size() != flaw.end_position - flaw.position) return false;
  protocol::BatchCursor cursor{batches};
  protocol::RecordBatchView batch;
  Offset next = flaw.from;
  while (cursor.next(batch)) {
    if (!batch.validate() || batch.base_offset() != next || !has_expected_epoch(batch, epochs)) return false;
    next = batch.next_offset();
  }
  return !batches.empty() && cursor.rest().empty() && next == flaw.to;
}

}  // namespace

void scrub_log(Log& log, const ScrubHooks& hooks) {
  LogState& state = log.state();
  const std::vector<std::shared_ptr<Segment>> segments = state.segments;
  const std::uint64_t truncations = state.truncations;
  const auto report = [&](const ScrubFinding& finding) {
    if (is_still_stored(state, finding)) hooks.on_finding(finding);
  };
  bool is_compacted = state.config->cleanup_compact;
  std::vector<ScrubFinding> gaps;
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const std::shared_ptr<Segment>& segment = segments[i];
    // An append moves the size and the log end together, and changes no earlier byte.
    const bool is_active = i + 1 == segments.size();
    if (is_active && state.segments.back() != segment) break;
    const Offset end = is_active ? state.log_end : segments[i + 1]->base_offset();
    if (!state.usable() || state.truncating || state.truncations != truncations) break;
    if (end <= state.log_start || (is_active && segment->size() == 0)) continue;
    const SegmentBounds bounds{.size = segment->size(), .base = segment->base_offset(), .next_base = end};
    const LeaderEpochs epochs = state.epochs;
    const auto check = check_segment_file(state.world, *segment->file(), bounds, epochs, {.on_read = hooks.on_read});
    if (!check) {
      // Other errors, such as a lack of descriptors, say nothing about the data.
      if (check.error() != runtime::IoError::io_failure && check.error() != runtime::IoError::invalid_argument) continue;
      const SegmentFlaw whole{.end_position = bounds.size, .from = bounds.base, .to = end};
      report({.segment = segment, .flaw = whole, .truncations = truncations, .is_read_error = true});
      continue;
    }
    is_compacted = is_compacted || check->shows_compaction;
    for (const SegmentFlaw& flaw : check->flaws) report({.segment = segment, .flaw = flaw, .truncations = truncations});
    if (check->gap && !is_active) gaps.push_back({.segment = segment, .flaw = *check->gap, .truncations = truncations});
  }
  if (is_compacted) return;
  for (const ScrubFinding& gap : gaps) report(gap);
}

// A crash during the write can damage only bytes that were corrupt already.
bool overwrite_flaw(Log& log, const ScrubFinding& finding, ByteView batches) {
  LogState& state = log.state();
  const std::lock_guard turn{state.writing};
  if (!is_still_stored(state, finding) || !fills_flaw(batches, finding.flaw, state.epochs)) return false;
  runtime::File& file = *finding.segment->file();
  auto done = runtime::pwrite_all(file, batches, finding.flaw.position);
  finding.segment->note_overwrite();
  if (done) done = file.sync();
  if (!done) (void)state.failed(done.error(), "repair");
  return done.has_value();
}

}  // namespace squall::log
