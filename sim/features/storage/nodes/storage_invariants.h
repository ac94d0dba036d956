// The storage checks that several monitors evaluate (docs/internals/invariants.md).
#pragma once

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo durability_claims_true_check{
    "durability_claims_true", CheckKind::safety, Listed::with_inspector,
    "Recovery points, checkpoints and clean-shutdown markers claim only what is durable."};
inline const CheckInfo producer_state_matches_log_check{
    "producer_state_matches_log", CheckKind::safety, Listed::with_inspector,
    "After recovery or truncation, the producer state of a log equals a replay of its batches."};

// The replica in the directory `path`. Refers to `path`.
[[nodiscard]] inline Subject replica_at(std::string_view path, NodeId server) {
  return log_subject(path.substr(path.rfind('/') + 1), server);
}

}  // namespace squall::scenarios
