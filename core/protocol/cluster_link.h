// Cluster linking on the wire and in the metadata log: two private resource types of the config APIs, and their keys.
// docs/reference/cluster-linking.md describes the requests.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

namespace squall::protocol {

// A link, by its name. Operators alter it; it needs Alter on the cluster.
inline constexpr std::int8_t link_resource_type = 64;
// A broker's report on a link or on a mirror topic; it needs ClusterAction. Nothing is stored under this type.
inline constexpr std::int8_t link_report_resource_type = 65;

// Every request to alter one of the two names its operation with this key.
inline constexpr std::string_view link_action_key = "action";
// Limits an operator's action to these mirror topics, separated by commas.
inline constexpr std::string_view link_action_topics_key = "action.topics";

// Stored with a link's settings; only the controller writes them.
inline constexpr std::string_view link_state_key = "state";
inline constexpr std::string_view link_source_cluster_key = "source.cluster.id";
// Grows with every action of an operator. The response to an action has the new value as its error message, so that the client
// can tell when a broker has applied the action.
inline constexpr std::string_view link_epoch_key = "epoch";

// Stored with a mirror topic's settings; only the controller writes keys with this prefix.
inline constexpr std::string_view mirror_key_prefix = "squall.mirror.";
inline constexpr std::string_view mirror_link_key = "squall.mirror.link";
inline constexpr std::string_view mirror_source_topic_key = "squall.mirror.source.topic.id";
inline constexpr std::string_view mirror_state_key = "squall.mirror.state";
inline constexpr std::string_view mirror_epoch_key = "squall.mirror.epoch";
inline constexpr std::string_view mirror_reason_key = "squall.mirror.reason";

// DescribeConfigs of a link adds these read-only entries.
inline constexpr std::string_view link_coordinator_key = "coordinator";  // a broker id
inline constexpr std::string_view link_health_key = "health";  // only from the coordinator: connecting, ok, degraded or error
inline constexpr std::string_view link_error_key = "error";
// Followed by "state.", "reason.", "partitions." or "lag.", and a topic's name.
inline constexpr std::string_view link_mirror_key_prefix = "mirror.";

enum class LinkState : std::uint8_t {
  active,
  paused,    // creates no mirrors
  draining,  // is being promoted as a whole; a new mirror starts in `draining`
  stopped,   // promoted or failed over as a whole: creates no more mirrors
};

// The legal transitions:
//   pause:      active, draining -> paused
//   resume:     paused, draining, failed -> active
//   promote:    active, paused -> draining -> promoting -> promoted
//   fail over:  active, paused, draining, promoting, failed -> failing_over -> failed_over
//   an error:   active, draining -> failed
enum class MirrorState : std::uint8_t {
  active,
  paused,
  draining,      // still fetches; the link's coordinator waits for zero lag and copies the group offsets a last time
  promoting,     // drained; each partition stops and reports it
  failing_over,  // each partition stops at once, aborts its open transactions and reports it
  promoted,      // an ordinary topic
  failed_over,   // an ordinary topic
  failed,        // stopped for a reason; still read-only
};

inline constexpr std::array<std::string_view, 4> link_state_names{"active", "paused", "draining", "stopped"};
inline constexpr std::array<std::string_view, 8> mirror_state_names{"active",       "paused",   "draining",    "promoting",
                                                                    "failing_over", "promoted", "failed_over", "failed"};

[[nodiscard]] constexpr std::string_view name_of(LinkState state) { return link_state_names.at(std::to_underlying(state)); }
[[nodiscard]] constexpr std::string_view name_of(MirrorState state) { return mirror_state_names.at(std::to_underlying(state)); }

[[nodiscard]] constexpr std::optional<LinkState> link_state_named(std::string_view name) {
  for (std::size_t i = 0; i < link_state_names.size(); ++i) {
    if (link_state_names.at(i) == name) return static_cast<LinkState>(i);
  }
  return std::nullopt;
}

[[nodiscard]] constexpr std::optional<MirrorState> mirror_state_named(std::string_view name) {
  for (std::size_t i = 0; i < mirror_state_names.size(); ++i) {
    if (mirror_state_names.at(i) == name) return static_cast<MirrorState>(i);
  }
  return std::nullopt;
}

// Whether the partitions' leaders fetch from the source.
[[nodiscard]] constexpr bool is_fetching(MirrorState state) {
  return state == MirrorState::active || state == MirrorState::draining;
}
// Whether the partitions must stop for good and report it.
[[nodiscard]] constexpr bool is_stopping(MirrorState state) {
  return state == MirrorState::promoting || state == MirrorState::failing_over;
}
[[nodiscard]] constexpr bool is_writable(MirrorState state) {
  return state == MirrorState::promoted || state == MirrorState::failed_over;
}

}  // namespace squall::protocol
