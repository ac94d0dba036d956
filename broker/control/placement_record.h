// What a broker must remember about its log directories, in addition to the cluster's metadata. It is a file in
// metadata.log.dir, or a znode (docs/reference/log-directories.md).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/uuid.h"
#include "core/runtime/world.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

struct PlacementRecord {
  struct Replica {
    Uuid directory{};  // has the last trusted copy, whatever the metadata says; zero if that is not known
    Uuid listed_in{};  // has another copy, which was listed as damaged; zero if there is none
    auto operator<=>(const Replica&) const = default;
  };

  std::map<Uuid, std::string> directories;  // the paths at the last start
  std::map<Uuid, std::string> missing;      // earlier directories that `replicas` refers to
  std::map<raft::PartitionKey, Replica> replicas;
  bool operator==(const PlacementRecord&) const = default;
};

[[nodiscard]] std::string encode_placements(const PlacementRecord& record);
// Nothing if the text is corrupt.
[[nodiscard]] std::optional<PlacementRecord> decode_placements(std::string_view text);

// Both may wait. A missing file is an empty record. So is an unreadable one, with the event `checkpoint-ignored`.
[[nodiscard]] PlacementRecord read_placement_file(runtime::World& world, const std::string& dir);
[[nodiscard]] bool write_placement_file(runtime::World& world, const std::string& dir, const PlacementRecord& record);

}  // namespace squall::broker
