// The replacement of a stale mirror by a staged copy (raft/metadata/staged_copy.h).
//
// Invariant: a stale mirror is deleted only while its staged copy is complete.
#pragma once

#include "raft/controller/links.h"
#include "raft/metadata/staged_copy.h"

namespace squall::raft {

// Creates an empty staged copy with the mirror's replicas and settings.
[[nodiscard]] Verdict stage_copy(const DecisionContext& context, const TopicImage& mirror, Records& records);
// Replaces the mirror by an empty topic, whose leaders take the records from their replicas of `copy`.
[[nodiscard]] Verdict install_copy(const DecisionContext& context, const TopicImage& mirror, const StagedCopy& copy,
                                   Records& records);

}  // namespace squall::raft
