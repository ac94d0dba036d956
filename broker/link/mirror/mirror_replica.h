// A mirror partition that this broker leads: its core, and the shell that applies the core's effects to the log.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "broker/link/mirror/core/mirror_core.h"
#include "broker/partition/partition.h"
#include "core/runtime/condition.h"
#include "core/runtime/gate.h"

namespace squall::broker {

class CopyInstaller;

// Shared by the service and its fibers, which may outlive it when the node crashes.
struct MirrorContext {
  explicit MirrorContext(runtime::World& its_world) : world{its_world}, fibers{its_world}, report_due{its_world} {}

  runtime::World& world;
  runtime::Gate fibers;
  runtime::Condition report_due;
  std::weak_ptr<CopyInstaller> installer;  // its fiber owns it
};

// The progress of a leader that takes its first records from a staged copy (copy_installer.h).
struct Installation {
  PartitionRef copy;  // this broker's replica; null if it has none
  Offset end{0};      // the copy has committed at least this much
  Instant progress_at{};
  Offset window_start{0};  // a log end; `window_used` bytes were appended after it
  std::uint64_t window_used = 0;
  bool waits_for_followers = true;
};

// It is replaced when the leader epoch or the mirror's state changes.
struct MirrorReplica {
  PartitionRef partition;
  std::string link;
  std::int64_t mirror_epoch = 0;
  MirrorCore core;
  Instant fetched_at{};        // the last successful fetch or wait for followers, or this replica's start
  std::uint64_t served = 0;    // orders the partitions of a fetch: the one that got records last comes last
  bool is_retired = false;     // replaced, or the node stops
  bool has_announced = false;  // the failure has been logged
  std::string source_topic;    // differs from the partition's topic in a staged copy
  // While this is set, the replica neither fetches from the source nor reports.
  std::optional<Installation> installation{};

  // Whether the core may be called and the log written.
  [[nodiscard]] bool is_live() const {
    return !is_retired && partition->online() && partition->leads_in(core.setup().leader_epoch) && partition->is_mirror();
  }
  [[nodiscard]] const std::string& topic() const { return source_topic; }
  [[nodiscard]] std::int32_t index() const { return partition->name().partition.value(); }
  // Only while live.
  [[nodiscard]] MirrorLog log() const;
  // Only while live. The notes to send with the report that the mirror has stopped.
  [[nodiscard]] protocol::MirrorNotes final_notes() const;
  [[nodiscard]] bool has_report() const { return !installation && (core.has_report() || has_notes_to_store()); }
  [[nodiscard]] bool has_notes_to_store() const;

  // After a call of the core: logs a failure, and wakes the reporter if there is a report.
  void announce(MirrorContext& context);
  // May wait. `records` are those of the fetch. Returns a problem for the operator, or an empty string.
  [[nodiscard]] std::string apply(MirrorContext& context, const MirrorEffects& effects, MutableBytes records);
};

using MirrorReplicaRef = std::shared_ptr<MirrorReplica>;

}  // namespace squall::broker
