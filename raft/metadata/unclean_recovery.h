// The partitions whose election waits for a comparison of their replicas' logs (docs/reference/unclean-recovery.md).
// The metadata alone determines them, so brokers and a new controller agree on them without a message.
#pragma once

#include <cstddef>
#include <string_view>

#include "raft/metadata/metadata_image.h"

namespace squall::raft {

// A broker lists this feature in its registration if it reports its logs. It is never finalized.
inline constexpr std::string_view unclean_recovery_feature = "squall.unclean.recovery";
// A report has at most this many of a log's newest leader epochs.
inline constexpr std::size_t reported_epochs_max = 16;

// No replica is known to have all committed records, and all replicas' brokers report their logs.
// Without ELR, the last ISR member stays in the ISR. The state RECOVERING then shows that it has restarted uncleanly.
[[nodiscard]] bool awaits_log_comparison(const MetadataImage& image, const PartitionImage& partition);

// The replica that Kafka's rule elects for such a partition; `no_node` if there is none.
[[nodiscard]] NodeId last_leader_of(const PartitionImage& partition);

}  // namespace squall::raft
