// Explains to an operator how the mirrors of a link fall short of their source. It uses only the metadata, so every broker
// can do so, also without the source.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "core/protocol/mirror_notes.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

// By topic, with an entry for each mirror. docs/reference/cluster-linking.md lists the kinds.
[[nodiscard]] std::map<std::string, std::vector<protocol::MirrorWarning>> mirror_warnings(const raft::MetadataImage& image,
                                                                                          const std::string& link,
                                                                                          const BrokerConfig& config,
                                                                                          std::int64_t now_ms);

}  // namespace squall::broker
