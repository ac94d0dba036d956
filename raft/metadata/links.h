// Cluster links and mirror topics, as the metadata image holds them.
//
// A link is a config resource of its own type. A mirror is a topic with `squall.mirror.*` settings, so a change of its state
// appears in MetadataDelta::topics; a change of a link's settings does not. A mirror has its source topic's name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/protocol/cluster_link.h"
#include "raft/metadata/metadata_image.h"

namespace squall::raft {

using protocol::LinkState;
using protocol::MirrorState;

inline constexpr ConfigResource link_resource{protocol::link_resource_type};
inline constexpr ConfigResource link_report_resource{protocol::link_report_resource_type};

struct LinkImage {
  std::string name;
  LinkState state = LinkState::active;
  std::string source_cluster_id;  // empty until the first contact; set before any mirror exists
  ConfigValues settings;          // the operator's keys, secrets included

  bool operator==(const LinkImage&) const = default;
};

struct MirrorImage {
  std::string link;
  Uuid source_topic_id;  // zero if the source has no topic ids
  MirrorState state = MirrorState::active;
  std::int64_t epoch = 0;  // grows with every change of the state; a report names the epoch that it is based on
  std::string reason;      // of `failed`

  bool operator==(const MirrorImage&) const = default;
};

[[nodiscard]] std::optional<LinkImage> find_link(const MetadataImage& image, std::string_view name);
// Sorted. O(log n) in a cluster without links.
[[nodiscard]] std::vector<std::string> link_names(const MetadataImage& image);

// See protocol::link_epoch_key; -1 if there is no such link.
[[nodiscard]] std::int64_t link_epoch(const MetadataImage& image, std::string_view name);
// Whether a mirror of `link` takes the topic setting `key` from its source. The others belong to the destination.
[[nodiscard]] bool follows_setting(const LinkImage& link, std::string_view key);

// Nothing for an ordinary topic. A promoted or failed-over topic keeps its entry until its link is deleted.
[[nodiscard]] std::optional<MirrorImage> mirror_of(const ConfigValues& topic_settings);
[[nodiscard]] std::optional<MirrorImage> find_mirror(const MetadataImage& image, std::string_view topic);
// Whether only the link may write to the topic.
[[nodiscard]] bool is_read_only_mirror(const ConfigValues& topic_settings);
// The topics that have an entry for `link`; sorted. O(topics with settings).
[[nodiscard]] std::vector<std::string> mirror_topics(const MetadataImage& image, std::string_view link);

// The active broker that follows the link's topics, settings and group offsets; `no_node` if no broker is active.
[[nodiscard]] NodeId link_coordinator(const MetadataImage& image, std::string_view link);

}  // namespace squall::raft
