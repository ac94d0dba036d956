// What a node's own metadata log says, before the node takes part in the quorum.
#pragma once

#include <expected>
#include <memory>

#include "broker/config/config.h"
#include "broker/node/start_error.h"
#include "core/runtime/world.h"
#include "raft/controller/decision.h"
#include "raft/metadata/metadata_image.h"

namespace squall::raft {
class MetadataLog;
}  // namespace squall::raft

namespace squall::broker {

// May wait. The records that the first leader of an empty log writes. They come from `bootstrap.checkpoint`, else from the
// all-zero snapshot, where Kafka 4.4 stores them, else from the defaults.
[[nodiscard]] std::expected<raft::Records, StartError> load_bootstrap_records(runtime::World& world, const BrokerConfig& config,
                                                                              raft::MetadataLog& log);

// May wait. Replays the newest snapshot and the whole log, committed or not; `bootstrap` stands in for an empty log. Fails if a
// record cannot be read or a feature level is not supported.
[[nodiscard]] std::expected<std::shared_ptr<const raft::MetadataImage>, StartError> replay_stored_metadata(
    const BrokerConfig& config, raft::MetadataLog& log, const raft::Records& bootstrap);

// May wait. Whether the log shows that the broker served in a broker epoch between these two, which are offsets in it.
[[nodiscard]] bool has_served_between(raft::MetadataLog& log, NodeId broker, std::int64_t earlier_epoch, std::int64_t epoch);

}  // namespace squall::broker
