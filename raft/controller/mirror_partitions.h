// The controller's decisions on the reports of mirror partitions (docs/internals/mirroring.md).
//
// The reports of one topic are one resource of an IncrementalAlterConfigs request. A report is fenced by the topic's id, the
// mirror's epoch and the partition's leader epoch, so a repeated or late one changes nothing.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/mirror_notes.h"
#include "core/protocol/mirror_report.h"
#include "raft/controller/decision.h"

namespace squall::raft {

// A raised leader epoch exceeds the source's by this much, so that most elections at the source need no request.
inline constexpr std::int32_t mirror_epoch_margin = 8;

struct ReportedNotes {
  LeaderEpoch leader_epoch = no_epoch;
  protocol::MirrorNotes notes{};
};

// `reports` and `notes` are by partition.
[[nodiscard]] protocol::IncrementalAlterConfigsRequest::AlterConfigsResource encode_mirror_reports(
    const std::string& topic, Uuid topic_id, std::int64_t mirror_epoch,
    const std::map<std::int32_t, protocol::MirrorReport>& reports, const std::map<std::int32_t, ReportedNotes>& notes);

[[nodiscard]] Verdict decide_mirror_report(const DecisionContext& context,
                                           const protocol::IncrementalAlterConfigsRequest::AlterConfigsResource& resource,
                                           Records& records);

// The reports of one request are decided on the same image, so several may raise the next producer id. Removes each record
// that would not raise it further.
void drop_superseded_producer_ids(Records& records);

}  // namespace squall::raft
