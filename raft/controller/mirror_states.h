// The records that change a mirror topic's state. core/protocol/cluster_link.h shows the legal transitions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "raft/controller/decision.h"
#include "raft/metadata/links.h"

namespace squall::raft {

[[nodiscard]] bool is_legal_transition(MirrorState from, MirrorState to);

// Appends the records of a legal transition: the state, the next epoch and the reason.
void change_mirror_state(const MetadataImage& image, const std::string& topic, MirrorState to, Records& records,
                         std::string_view reason = {});

// No value removes the key.
[[nodiscard]] protocol::ConfigRecord config_record(ConfigResource resource, std::string_view name, std::string_view key,
                                                   std::optional<std::string> value);

}  // namespace squall::raft
