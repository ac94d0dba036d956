// Finds corruption in the metadata log and its snapshots, and deletes it once an intact snapshot covers it. The node has the
// metadata in memory, so this repair needs no peer.
#include <algorithm>
#include <utility>

#include "core/base/reached.h"
#include "core/log/damage/scrub.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/metadata_log_state.h"

namespace squall::raft {
namespace {

void report_metadata_flaw(runtime::World& world, Offset from, Offset to, std::string_view reason) {
  world.metrics().counter("squall_broker_scrub_findings_total").add();
  world.emit(
      runtime::EventName::log_damaged,
      {{"partition", metadata_log_name},
       {"from", from.value()},
       {"to", to.value()},
       {"reason", reason},
       {"remedy", "the node writes a snapshot of the metadata in its memory, and deletes the older files; check the disk"}});
}

// Empty if the file is intact, or if the error says nothing about its content.
std::string_view snapshot_flaw(runtime::World& world, const std::string& path, LeaderEpoch epoch) {
  const auto file = world.open(path, runtime::OpenMode::read);
  if (!file) return file.error() == runtime::IoError::not_found ? "snapshot-missing" : "";
  const auto head = read_snapshot_file(world, **file, path, epoch, {});
  if (head) return "";
  return head.error().cause == UnreadableSnapshot::Cause::content ? "bad-snapshot" : "read-error";
}

}  // namespace

bool MetadataLog::scrub(const std::function<void(std::uint64_t bytes)>& on_read) {
  State& state = *state_;
  const auto note_flaw = [&](Offset below) {
    state.corrupt_below = std::max(state.corrupt_below.value_or(below), below);
    ++state.unrepaired_findings;
  };
  for (const Snapshot& snapshot : snapshots()) {
    if (snapshot.id == bootstrap_snapshot) continue;
    const std::string_view flaw = snapshot_flaw(state.world, state.path(snapshot.id), snapshot.id.epoch);
    if (!flaw.empty() && state.find(snapshot.id) != nullptr) {
      reached<"metadata: the scrubber finds a corrupt snapshot">();
      report_metadata_flaw(state.world, Offset{0}, snapshot.id.offset, flaw);
      state.corrupt_snapshot = snapshot.id;
      note_flaw(snapshot.id.offset);
    }
    on_read(static_cast<std::uint64_t>(snapshot.size_bytes));
  }
  const auto on_finding = [&](const log::ScrubFinding& finding) {
    reached<"metadata: the scrubber finds a corrupt batch">();
    const log::SegmentFlaw& flaw = finding.flaw;
    report_metadata_flaw(state.world, flaw.from, flaw.to.value_or(flaw.from), to_string(flaw.kind));
    // The whole segment must go, because lookups of later offsets would cross the flaw.
    if (finding.is_in_active_segment) (void)state.log->roll();
    note_flaw(finding.is_in_active_segment ? log_end() : finding.segment_end);
  };
  log::scrub_log(*state.log, {.on_read = on_read, .on_finding = on_finding});
  return state.corrupt_below.has_value();
}

std::optional<Offset> MetadataLog::corrupt_below() const { return state_->corrupt_below; }

bool MetadataLog::is_corrupt(OffsetAndEpoch snapshot) const { return state_->corrupt_snapshot == snapshot; }

MetadataLogResult<std::optional<LogCleaned>> MetadataLog::delete_corrupt_files() {
  State& state = *state_;
  if (!state.corrupt_below || state.snapshots.empty()) return std::nullopt;
  const OffsetAndEpoch newest = state.snapshots.back().snapshot.id;
  if (newest.offset < *state.corrupt_below || is_corrupt(newest)) return std::nullopt;
  state.corrupt_below.reset();
  const std::uint64_t findings = std::exchange(state.unrepaired_findings, 0);
  if (const auto moved = state.log->advance_log_start(newest.offset); !moved) return state.failed("free", moved.error());
  if (const auto deleted = state.log->delete_old_segments(); !deleted) return state.failed("free", deleted.error());
  while (!state.snapshots.empty() && state.snapshots.front().snapshot.id.offset < newest.offset) {
    if (auto removed = state.remove(state.snapshots.front().snapshot.id); !removed) return std::unexpected(removed.error());
  }
  // A start rejects any corrupt snapshot that a power cut brings back.
  if (const auto synced = state.world.sync_dir(state.options.dir); !synced) {
    return std::unexpected(disk_failure(state.options.dir, "sync", synced.error()));
  }
  state.world.metrics().counter("squall_broker_scrub_repairs_total").add(findings);
  state.world.emit(runtime::EventName::log_repaired, {{"partition", metadata_log_name}, {"end", log_end().value()}});
  return LogCleaned{.start = log_start(), .oldest_snapshot = newest.offset};
}

void MetadataLog::on_suspicion(std::function<void()> callback) { state_->on_suspicion = std::move(callback); }

void MetadataLog::suspect_corruption() {
  if (state_->on_suspicion) state_->on_suspicion();
}

}  // namespace squall::raft
