#include "broker/zk_mode/loss_znodes.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>

#include "broker/zk_mode/migration/migration_znodes.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_topic.h"

namespace squall::broker {
namespace {

std::string placement_znode_path(NodeId broker) { return fmt::format("/brokers/placements-{}", broker); }

}  // namespace

// The broker has registered in this session, so its server has all writes of earlier incarnations.
PlacementRecord read_placement_znode(runtime::World& world, SessionKeeper& session, NodeId broker) {
  const std::string path = placement_znode_path(broker);
  const auto znode = session.call(zookeeper::GetDataRequest{.path = path}, end_of_time);
  if (!znode) return {};
  if (auto record = decode_placements(as_text(znode->response.data.value_or(ByteBuffer{})))) return *std::move(record);
  world.emit(runtime::EventName::checkpoint_ignored, {{"file", path}});
  return {};
}

bool write_placement_znode(SessionKeeper& session, NodeId broker, const PlacementRecord& record) {
  constexpr std::size_t bytes_max = 1'000'000;  // a server closes the connection above jute.maxbuffer
  std::string text = encode_placements(record);
  if (text.size() > bytes_max) text = encode_placements({.directories = record.directories, .missing = {}, .replicas = {}});
  const ByteBuffer data{text.begin(), text.end()};
  const std::string path = placement_znode_path(broker);
  return session.call(zookeeper::SetDataRequest{.path = path, .data = data}, end_of_time) ||
         session.call(zookeeper::CreateRequest{.path = path, .data = data}, end_of_time);
}

void mark_migration_drained(SessionKeeper& session, NodeId controller, Instant deadline) {
  const std::string path{undrained_path};
  const auto znode = session.call(zookeeper::GetDataRequest{.path = path}, deadline);
  if (!znode) return;
  const auto claim = decode_undrained(znode->response.data.value_or(ByteBuffer{}));
  if (!claim || claim->controller != controller) return;
  (void)session.call(zookeeper::DeleteRequest{.path = path, .version = znode->response.stat.version}, deadline);
}

void report_undrained_rollback(runtime::World& world, SessionKeeper& session, std::int32_t controller_epoch) {
  const std::string path{undrained_path};
  const auto znode = session.call(zookeeper::GetDataRequest{.path = path}, end_of_time);
  if (!znode) return;
  const auto claim = decode_undrained(znode->response.data.value_or(ByteBuffer{}));
  if (claim && claim->controller_epoch > controller_epoch) return;  // the migration has just deposed this broker
  constexpr std::string_view remedy =
      "the migration was rolled back before a KRaft controller reported the phase drained, so its last changes to topics, "
      "settings, ISRs and producer ids may be lost; keep the controllers' directories, and compare their metadata log with the "
      "cluster";
  world.metrics().counter("squall_broker_possible_losses_total").add();
  world.emit(runtime::EventName::loss_possible,
             {{"partition", raft::metadata_log_name}, {"reason", std::string_view{"undrained-rollback"}}, {"remedy", remedy}});
  (void)session.call(zookeeper::DeleteRequest{.path = path, .version = znode->response.stat.version}, end_of_time);
}

}  // namespace squall::broker
