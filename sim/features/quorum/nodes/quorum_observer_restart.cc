// Compares a trial restart of the metadata log with the promises of its quorum member.
#include "broker/control/stored_metadata.h"
#include "core/log/log_manager.h"
#include "raft/shell/metadata_log.h"
#include "sim/features/quorum/nodes/quorum_observer.h"
#include "sim/features/storage/nodes/restart_check.h"

namespace squall::scenarios {

void QuorumObserver::sample_restart(std::string_view trigger) {
  if (!cluster_.restarts || !process_ || !process_->is_started) return;
  if (machine_.state() != sim::NodeState::running) return;
  cluster_.restarts->sample(machine_, process_->files.path(), replica_, std::string{"metadata log: "}.append(trigger),
                            [this](const TrialRestart& restart) {
                              if (is_damaged() || durability_.is_waived("metadata_files", replica_))
                                return waive_trial_restart(restart, "a fault has waived the checks on the log's files");
                              if (cluster_.is_checked()) compare_restart(restart);
                            });
}

void QuorumObserver::compare_restart(const TrialRestart& restart) const {
  const Process& process = *process_;
  const auto logs = recover_log_copy(restart, raft::metadata_log_config());
  if (!logs) return;
  // The voters of a dynamic quorum must come from the disk.
  const bool is_static = process.voters_offset == no_offset;
  const auto opened = raft::MetadataLog::open(restart.world, logs->logs().front(),
                                              {restart.path, is_static ? *process.voters : raft::VoterSet{}});
  if (!restart.expect(opened.has_value(), "start_fails", "fail: {}", opened ? "" : opened.error())) return;
  const raft::Restored& found = (*opened)->restored();
  const raft::ElectionState election = found.election.value_or(raft::ElectionState{});
  restart.expect(election.epoch >= epoch_sent_, "epoch", "be in epoch {}, but the node has sent epoch {}", election.epoch,
                 epoch_sent_);
  const auto [epoch, candidate] = process.vote_sent;
  restart.expect(election.epoch > epoch || election.voted.id == candidate || election.leader != no_node, "vote",
                 "forget the vote for node {} in epoch {}", candidate, epoch);
  const LogPrefix last = found.log.last();
  restart.expect(last >= acknowledged_, "log_end", "end at {} in epoch {}, but the node has acknowledged {} in epoch {}",
                 last.offset, last.epoch, acknowledged_.offset, acknowledged_.epoch);
  restart.expect(last != process.last || same_voters(found.voters.voters(), *process.voters), "voters",
                 "have the voters {}, not {}", found.voters.voters().to_string(), process.voters->to_string());
  restart.expect(found.committed <= cluster_.metadata.log().end, "high_watermark", "take offset {} for committed",
                 found.committed);
  // Without a snapshot, the replay is the one that produced the committed image.
  if (const auto snapshots = (*opened)->snapshots(); snapshots.empty() || snapshots.back().id.offset == Offset{0}) return;
  const auto image = broker::replay_stored_metadata(*process.config, **opened, {});
  if (!restart.expect(image.has_value(), "replay_fails", "fail: {}", image ? "" : image.error().message)) return;
  if (cluster_.metadata.log().has(last) && !(*image)->features.empty())
    cluster_.metadata.compare(machine_.name(), "the image in a trial restart", **image, last.offset);
}

}  // namespace squall::scenarios
