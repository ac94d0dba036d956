// What controllers of a quorum write into the ensemble beside Kafka's other znodes (KIP-866).
//
// | znode | what it says |
// | --- | --- |
// | /controller | as ever, with `kraftControllerEpoch`; not ephemeral: no broker takes it while the quorum elects |
// | /migration | up to where in the metadata log the znodes are |
// | /migration_undrained | the quorum may have changes that the znodes lack; a rollback leaves it in place |
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/types.h"

namespace squall::broker {

inline constexpr std::string_view migration_path = "/migration";
inline constexpr std::string_view undrained_path = "/migration_undrained";

[[nodiscard]] ByteBuffer encode_quorum_controller(NodeId controller, LeaderEpoch epoch, WallTime now);
// In which epoch of the quorum its controller took /controller; nothing if that is a broker, or the bytes are malformed.
[[nodiscard]] std::optional<LeaderEpoch> quorum_epoch_of(ByteView controller);

struct MigrationProgress {
  NodeId controller;
  LeaderEpoch epoch;
  Offset offset;  // of the last record of the metadata log that the znodes know of
};
[[nodiscard]] ByteBuffer encode_migration(const MigrationProgress& progress);

struct UndrainedClaim {
  NodeId controller;
  std::int32_t controller_epoch = 0;  // of /controller_epoch
};
[[nodiscard]] ByteBuffer encode_undrained(const UndrainedClaim& claim);
[[nodiscard]] std::optional<UndrainedClaim> decode_undrained(ByteView bytes);

}  // namespace squall::broker
