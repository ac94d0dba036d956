#include "broker/config/mirror_config.h"

#include "core/protocol/cluster_link.h"

namespace squall::broker {

MirrorConfig resolve_mirror_config(const std::map<std::string, std::string, std::less<>>& settings) {
  MirrorConfig config{.ends = raft::mirror_ends(settings)};
  if (const auto at = settings.find(protocol::mirror_state_key); at != settings.end()) {
    const auto state = protocol::mirror_state_named(at->second).value_or(protocol::MirrorState::failed);
    config.is_mirror = !protocol::is_writable(state);
    config.is_stopping = protocol::is_stopping(state);
  }
  return config;
}

bool rejects_local_writes(const std::map<std::string, std::string, std::less<>>& settings) {
  if (!settings.contains(protocol::mirror_state_key)) return false;
  const MirrorConfig config = resolve_mirror_config(settings);
  return config.is_mirror && !config.is_stopping;
}

}  // namespace squall::broker
