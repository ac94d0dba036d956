#include "broker/zk_mode/migration/migration_znodes.h"

#include "broker/zookeeper/controller/json.h"

namespace squall::broker {

ByteBuffer encode_quorum_controller(NodeId controller, LeaderEpoch epoch, WallTime now) {
  return zookeeper::znode_bytes(Json::object(
      {{"version", 2}, {"brokerid", controller}, {"timestamp", std::to_string(to_ms(now))}, {"kraftControllerEpoch", epoch}}));
}

std::optional<LeaderEpoch> quorum_epoch_of(ByteView controller) {
  zookeeper::ZnodeReader reader{controller};
  const auto epoch = reader.integer<std::int32_t>(reader["kraftControllerEpoch"]);
  return reader.ok() && epoch >= 0 ? std::optional{LeaderEpoch{epoch}} : std::nullopt;
}

ByteBuffer encode_migration(const MigrationProgress& progress) {
  return zookeeper::znode_bytes(Json::object({{"version", 0},
                                              {"kraft_metadata_offset", progress.offset},
                                              {"kraft_controller_id", progress.controller},
                                              {"kraft_metadata_epoch", progress.epoch},
                                              {"kraft_controller_epoch", progress.epoch}}));
}

ByteBuffer encode_undrained(const UndrainedClaim& claim) {
  return zookeeper::znode_bytes(
      Json::object({{"version", 0}, {"kraft_controller_id", claim.controller}, {"controller_epoch", claim.controller_epoch}}));
}

std::optional<UndrainedClaim> decode_undrained(ByteView bytes) {
  zookeeper::ZnodeReader reader{bytes};
  const UndrainedClaim claim{.controller = NodeId{reader.integer<std::int32_t>(reader["kraft_controller_id"])},
                             .controller_epoch = reader.integer<std::int32_t>(reader["controller_epoch"])};
  return reader.ok() ? std::optional{claim} : std::nullopt;
}

}  // namespace squall::broker
