#include "sim/features/zookeeper/nodes/committed_znodes.h"

#include <algorithm>

#include "broker/zookeeper/controller/json.h"
#include "broker/zookeeper/controller/znodes.h"
#include "broker/zookeeper/ensemble/tree/transaction.h"
#include "core/base/config_text.h"

namespace squall::scenarios {
namespace {

bool enables_unclean_elections(ByteView data) {
  const auto config = zookeeper::decode_config(data);
  if (!config) return false;
  const auto found = config->find(unclean_election_key);
  return found != config->end() && config_text::parse_boolean(found->second).value_or(false);
}

ByteView znode_bytes(const zookeeper::Data& data) { return data ? ByteView{*data} : ByteView{}; }

}  // namespace

void CommittedZnodes::commit(zookeeper::Zxid zxid, ByteView bytes) {
  zookeeper::Transaction transaction;
  zookeeper::JuteReader reader{bytes};
  reader.value(transaction);
  if (reader.failed()) return;
  for (const zookeeper::Change& change : transaction.changes) {
    if (const auto* create = std::get_if<zookeeper::CreateZnode>(&change.record)) {
      // Only a broker's claim is ephemeral.
      if (create->path == zookeeper::controller_path && create->owner != zookeeper::no_session) is_mirror_ = false;
      written(zxid, create->path, znode_bytes(create->data), 0);
    } else if (const auto* set = std::get_if<zookeeper::SetZnodeData>(&change.record)) {
      written(zxid, set->path, znode_bytes(set->data), set->version);
    } else if (const auto* removal = std::get_if<zookeeper::DeleteZnode>(&change.record)) {
      configs_.erase(removal->path);
      const auto topic = topics_.find(zookeeper::child_of(zookeeper::topics_path, removal->path));
      if (topic != topics_.end()) topic->second.exists = false;
    }
  }
}

void CommittedZnodes::written(zookeeper::Zxid zxid, std::string_view path, ByteView data, std::int32_t version) {
  using zookeeper::child_of;
  if (path.starts_with(zookeeper::topic_configs_path) || path.starts_with(zookeeper::broker_configs_path))
    configs_[std::string{path}].assign(data.begin(), data.end());
  if (path == "/migration") {
    zookeeper::ZnodeReader reader{data};
    on_dual_write(Offset{reader.integer<std::int64_t>(reader["kraft_metadata_offset"]) + 1});
  } else if (path == zookeeper::producer_ids_path) {
    next_producer_id_ = zookeeper::decode_producer_ids(data).value_or(zookeeper::ProducerIdBlock{}).last + 1;
  } else if (path == zookeeper::controller_epoch_path) {
    const zookeeper::ControllerEpoch epoch = zookeeper::decode_controller_epoch(data).value_or(zookeeper::ControllerEpoch{0});
    stale_controller_.expect(version == 0 || epoch > controller_epoch_, "controller_epoch", {},
                             "the controller epoch went from {} to {}", controller_epoch_, epoch);
    controller_epoch_ = epoch;
  } else if (const auto broker = zookeeper::parse_number(child_of(zookeeper::broker_ids_path, path))) {
    if (version == 0) broker_epochs_[NodeId{*broker}] = zxid.value();
  } else if (const std::string_view configured = child_of(zookeeper::topic_configs_path, path); !configured.empty()) {
    if (enables_unclean_elections(data)) unclean_.topics.emplace(configured);
  } else if (const std::string_view deleted = child_of(zookeeper::delete_topics_path, path); !deleted.empty()) {
    on_topic_deleted(deleted);
  } else if (!child_of(zookeeper::broker_configs_path, path).empty()) {
    unclean_.by_default = unclean_.by_default || enables_unclean_elections(data);
  }
  if (!path.starts_with(zookeeper::topics_path) || path.size() == zookeeper::topics_path.size()) return;
  // The rest is TOPIC, or TOPIC/partitions/INDEX/state.
  std::string_view rest = path.substr(zookeeper::topics_path.size() + 1);
  const std::string_view topic = rest.substr(0, rest.find('/'));
  if (topic == rest) return topic_written(topic, data);
  constexpr std::string_view suffix = "/state";
  if (!rest.ends_with(suffix)) return;
  rest.remove_suffix(suffix.size());
  const auto index = zookeeper::parse_number(rest.substr(rest.rfind('/') + 1));
  const auto state = zookeeper::decode_state(data, version);
  if (index && state) state_written(topic, *index, *state);
}

void CommittedZnodes::topic_written(std::string_view name, ByteView data) {
  auto assignment = zookeeper::decode_topic(data);
  if (!assignment) return;
  Topic& topic = topics_[std::string{name}];
  if (topic.assignment.id != assignment->id) topic.partitions.clear();
  topic.assignment = std::move(*assignment);
  topic.exists = true;
  for (auto& [index, state] : topic.partitions) {
    if (index >= std::ssize(topic.assignment.partitions)) break;
    raft::NodeList replicas{topic.assignment.partitions[static_cast<std::size_t>(index)].replicas};
    if (replicas == state.replicas) continue;
    state.replicas = std::move(replicas);
    if (!is_mirror_) listener_({topic.assignment.id, index}, name, state, false);
  }
}

void CommittedZnodes::state_written(std::string_view name, std::int32_t index, const zookeeper::LeaderAndIsr& state) {
  const auto found = topics_.find(name);
  if (found == topics_.end() || index < 0 || index >= std::ssize(found->second.assignment.partitions)) return;
  Topic& topic = found->second;
  raft::PartitionImage next;
  next.replicas = raft::NodeList{topic.assignment.partitions[static_cast<std::size_t>(index)].replicas};
  next.in_sync_replicas = raft::NodeList{state.in_sync};
  next.leader = state.leader;
  next.leader_epoch = state.leader_epoch;
  next.partition_epoch = state.partition_epoch;
  next.recovery = static_cast<raft::LeaderRecovery>(state.recovery);
  if (is_mirror_) return static_cast<void>(topic.partitions.insert_or_assign(index, std::move(next)));
  stale_controller_.expect(state.controller_epoch == controller_epoch_, "stale_write", {name, index},
                           "the controller of epoch {} changed {}-{}, but the controller epoch is {}", state.controller_epoch,
                           name, index, controller_epoch_);
  const auto [known, is_new] = topic.partitions.try_emplace(index);
  const PartitionTransition change{name, index, known->second, next};
  if (!is_new) check_transition(partition_changes_, change, unclean_.by_default || unclean_.topics.contains(name));
  listener_({topic.assignment.id, index}, name, next, !is_new && change.is_unclean_election());
  known->second = std::move(next);
}

void CommittedZnodes::compare(const Check& check, const raft::MetadataImage& image) const {
  const auto expect = [&](bool is_equal, std::string_view property, std::string_view name) {
    return check.expect(is_equal, "dual_write", {},
                        "ZooKeeper claims the metadata below offset {}, but differs in the {} of {}", image.end_offset,
                        property, name);
  };
  const auto compare_config = [&](raft::ConfigResource type, std::string_view parent, const std::string& name) {
    const std::string path = zookeeper::child_path(parent, name.empty() ? zookeeper::default_entity : std::string_view{name});
    const auto stored = configs_.contains(path) ? zookeeper::decode_config(configs_.at(path)) : zookeeper::ConfigMap{};
    expect(stored == image.config_of(type, name), "settings", path);
  };
  expect(next_producer_id_ >= image.next_producer_id, "producer ids", "the cluster");
  compare_config(raft::ConfigResource::broker, zookeeper::broker_configs_path, "");
  for (const auto& [id, broker] : image.brokers)
    compare_config(raft::ConfigResource::broker, zookeeper::broker_configs_path, std::to_string(id.value()));
  for (const auto& [name, topic] : topics_) expect(topic.exists == (image.find(name) != nullptr), "existence", name);
  for (const auto& [name, topic] : image.topics) {
    compare_config(raft::ConfigResource::topic, zookeeper::topic_configs_path, name);
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const raft::PartitionImage& wanted = topic->partitions[index];
      const raft::PartitionImage* const state = find(name, {topic->id, static_cast<std::int32_t>(index)});
      if (state == nullptr) {
        expect(wanted.partition_epoch < 0, "partitions", name);
        continue;
      }
      const zookeeper::Assignment& assigned = topics_.at(name).assignment.partitions.at(index);
      expect(state->replicas == wanted.replicas && std::ranges::equal(assigned.adding, wanted.adding_replicas()) &&
                 std::ranges::equal(assigned.removing, wanted.removing_replicas()),
             "replicas", name);
      expect(state->leader == wanted.leader && state->leader_epoch == wanted.leader_epoch &&
                 state->in_sync_replicas == wanted.in_sync_replicas && state->recovery == wanted.recovery,
             "leaders or ISRs", name);
    }
  }
}

const raft::PartitionImage* CommittedZnodes::find(std::string_view name, raft::PartitionKey key) const {
  const auto topic = topics_.find(name);
  if (topic == topics_.end() || topic->second.assignment.id != key.topic) return nullptr;
  const auto partition = topic->second.partitions.find(key.partition);
  return partition == topic->second.partitions.end() ? nullptr : &partition->second;
}

std::int64_t CommittedZnodes::broker_epoch(NodeId broker) const {
  const auto found = broker_epochs_.find(broker);
  return found == broker_epochs_.end() ? 0 : found->second;
}

}  // namespace squall::scenarios
