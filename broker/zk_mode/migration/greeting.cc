// Brokers in ZooKeeper mode: who they are, and what they are told. Each new one hears of everything, and then what its replicas
// are to do; from then on of what changes.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "broker/zk_mode/migration/migration.h"

namespace squall::broker {
namespace {

using zookeeper::LiveBroker;
using zookeeper::ZnodeRequest;
using zookeeper::ZnodeResponse;

// Who serves, in either mode. A broker of the quorum has no znode, and is told nothing: it follows the log.
std::map<NodeId, LiveBroker> all_brokers(const std::map<NodeId, LiveBroker>& in_znodes, const raft::MetadataImage& image) {
  std::map<NodeId, LiveBroker> all = in_znodes;
  for (auto& [id, broker] : all) broker.shutting_down = !image.is_active(id);
  for (const auto& [id, registered] : image.brokers) {
    if (registered.fenced || all.contains(id)) continue;
    LiveBroker& broker = all[id];
    broker.epoch = zookeeper::no_zxid;
    broker.shutting_down = registered.in_controlled_shutdown;
    broker.registration.rack = registered.rack;
    for (const raft::BrokerEndpointImage& endpoint : registered.endpoints) {
      broker.registration.endpoints.push_back({endpoint.listener, endpoint.host, endpoint.port, endpoint.security_protocol});
    }
  }
  return all;
}

}  // namespace

void Migration::read_brokers() {
  list(zookeeper::broker_ids_path, true, [this](const Names& names) {
    brokers_.clear();
    const auto ids = std::make_shared<zookeeper::Nodes>();
    for (const std::string& name : names) {
      if (const auto id = zookeeper::parse_number(name)) ids->emplace_back(*id);
    }
    const auto path = [ids](std::size_t i) -> ZnodeRequest {
      return zookeeper::GetDataRequest{.path = zookeeper::broker_path((*ids)[i]), .watch = true};
    };
    const auto read = [this, ids](std::size_t i, zookeeper::ErrorCode, ZnodeResponse& response) {
      const auto* const znode = std::get_if<zookeeper::GetDataResponse>(&response);
      auto broker = znode == nullptr ? std::nullopt : zookeeper::decode_broker(znode->data.value_or(ByteBuffer{}));
      if (!broker) return;
      LiveBroker& live = brokers_[(*ids)[i]];
      live.epoch = znode->stat.created_zxid;
      live.registration = std::move(*broker);
    };
    work_.ask({.count = ids->size(), .request = path, .answer = read});
  });
}

// A restarted broker can create its znode before the quorum has fenced its previous incarnation. Its roles are current once the
// quorum has registered this incarnation, which ends the old roles, and the state znodes show that.
bool Migration::has_current_roles(NodeId id, const raft::MetadataImage& mirrored) const {
  const Uuid incarnation = brokers_.at(id).registration.incarnation;
  if (incarnation.is_zero()) return true;  // an older release, or a broker that does not migrate
  const raft::BrokerImage* const registered = mirrored.brokers.get(id);
  if (registered == nullptr || registered->incarnation != incarnation) return false;
  const auto is_stale = [&](zookeeper::PartitionRef ref, const zookeeper::Partition& partition) {
    if (!partition.state || !zookeeper::has(partition.assignment.replicas, id)) return false;
    const auto* const wanted = mirrored.find({cluster_.find(ref.topic)->id, ref.partition.value()});
    return wanted != nullptr && partition.state->partition_epoch < wanted->partition_epoch;
  };
  return cluster_.partitions_where(is_stale).empty();
}

// After a rollback, the controller detects a restart by a broker znode that is newer than the partition's state. A state that
// was mirrored later, but before the quorum learned of the restart, keeps the broker in the ISR and defeats that test.
bool Migration::hides_restart() const {
  return std::ranges::any_of(brokers_, [this](const auto& entry) {
    const NodeId id = entry.first;
    const LiveBroker& broker = entry.second;
    const Uuid incarnation = broker.registration.incarnation;
    const raft::BrokerImage* const registered = image_->brokers.get(id);
    if (incarnation.is_zero() || registered == nullptr || registered->incarnation == incarnation) return false;
    const auto hides = [&](zookeeper::PartitionRef, const zookeeper::Partition& partition) {
      return partition.state && partition.written > broker.epoch && zookeeper::has(partition.state->in_sync, id);
    };
    return !cluster_.partitions_where(hides).empty();
  });
}

void Migration::greet(const raft::MetadataImage& mirrored) {
  std::erase_if(greeted_, [this](const auto& greeted) {
    const auto broker = brokers_.find(greeted.first);
    if (broker != brokers_.end() && broker->second.epoch == greeted.second) return false;
    effects_.gone.push_back({greeted.first, greeted.second});
    batch_.publish_brokers();
    return true;
  });
  // UpdateMetadata also lists a broker that has no roles yet, so the others must learn when it comes or goes.
  const auto before = std::exchange(cluster_.brokers, all_brokers(brokers_, *image_));
  const auto registration = [](const auto& entry) { return std::pair{entry.first, entry.second.epoch}; };
  if (!std::ranges::equal(before, cluster_.brokers, {}, registration, registration)) batch_.publish_brokers();
  zookeeper::Nodes arrived;
  for (const auto& [id, broker] : brokers_) {
    if (!greeted_.contains(id) && has_current_roles(id, mirrored)) arrived.push_back(id);
  }
  if (arrived.empty()) return flush();
  std::vector<zookeeper::PartitionRef> everything;
  std::set<NodeId> unsure;  // has a replica of which the znodes do not say what it is to do
  static_cast<void>(cluster_.partitions_where([&](zookeeper::PartitionRef ref, const zookeeper::Partition& partition) {
    if (partition.state) {
      everything.push_back(ref);
    } else {
      unsure.insert(partition.assignment.replicas.begin(), partition.assignment.replicas.end());
    }
    return false;
  }));
  std::shared_ptr<zookeeper::ControlBody> body;
  std::vector<zookeeper::ControlRequest> requests = recovering_leader_requests(cluster_, sender(), everything, arrived);
  for (const NodeId id : arrived) {
    const LiveBroker& broker = brokers_.at(id);
    greeted_.emplace(id, broker.epoch);
    if (body == nullptr) {
      body = std::make_shared<zookeeper::ControlBody>(
          update_metadata(cluster_, sender(), everything, zookeeper::MetadataScope::everything));
      batch_.publish_brokers();
    }
    requests.push_back({.tag = {}, .broker = id, .broker_epoch = broker.epoch, .body = body});
    if (!unsure.contains(id)) batch_.tell_all_roles(id);  // a broker removes what it does not hear of then
    for (const zookeeper::PartitionRef partition : everything) {
      if (zookeeper::has(cluster_.find(partition)->assignment.replicas, id)) batch_.tell(partition, {id}, false);
    }
  }
  send(std::move(requests));
  flush();
}

zookeeper::ControlSender Migration::sender() const {
  return {.controller = settings_.node_id, .epoch = term_->epoch, .listener = settings_.listener, .of_quorum = true};
}

void Migration::flush() { send(batch_.take(cluster_, sender())); }

void Migration::send(std::vector<zookeeper::ControlRequest> requests) {
  for (zookeeper::ControlRequest& request : requests) {
    if (!greeted_.contains(request.broker)) continue;
    request.tag = next_control_;
    ++next_control_;
    effects_.controls.push_back(std::move(request));
  }
}

}  // namespace squall::broker
