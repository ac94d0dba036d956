// The committed metadata, written into the znodes wherever they say otherwise.
#include <algorithm>
#include <limits>
#include <utility>

#include "broker/zk_mode/migration/migration.h"
#include "broker/zk_mode/migration/migration_znodes.h"
#include "core/base/assert.h"

namespace squall::broker {
namespace {

using ZnodeError = zookeeper::ErrorCode;

// Most writes of one `state` znode at once: the rest follows with the next image.
constexpr std::int32_t state_writes_max = 200;

zookeeper::Nodes nodes_in(const raft::NodeList& list) { return {list.begin(), list.end()}; }

zookeeper::Assignment assignment_of(const raft::PartitionImage& partition) {
  return {.replicas = nodes_in(partition.replicas),
          .adding = nodes_in(partition.adding_replicas()),
          .removing = nodes_in(partition.removing_replicas())};
}

zookeeper::TopicAssignment assignment_of(const raft::TopicImage& topic) {
  zookeeper::TopicAssignment assignment{.id = topic.id, .partitions = {}};
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) assignment.partitions.push_back(assignment_of(topic.partitions[i]));
  return assignment;
}

bool is_assigned(const zookeeper::Topic& known, const zookeeper::TopicAssignment& wanted) {
  return std::ranges::equal(known.partitions, wanted.partitions, {}, &zookeeper::Partition::assignment);
}

}  // namespace

void Migration::mirror() {
  SQUALL_ASSERT(term_ && read_ && !copying_, "znodes are overwritten only after they were read and copied");
  const Image image = image_;
  auto names = std::make_shared<std::set<std::string>>(std::exchange(changed_, {}));
  if (std::exchange(all_, false)) {
    for (const auto& [name, topic] : image->topics) names->insert(name);
    for (const auto& [name, number] : cluster_.topics()) names->insert(name);
    Names orphans;
    for (const auto& [name, config] : configs_) {
      if (!names->contains(name)) orphans.push_back(zookeeper::child_path(zookeeper::topic_configs_path, name));
    }
    std::erase_if(configs_, [&](const auto& entry) { return !names->contains(entry.first); });
    remove(std::move(orphans));
  }
  const bool brokers = std::exchange(registered_is_news_, false);
  for (const std::string& name : *names) {
    const zookeeper::Topic* const known = cluster_.find(name);
    const auto wanted = image->find(name);
    if (known != nullptr && (wanted == nullptr || wanted->id != known->id)) remove_topic(known->number);
  }
  Names marks;
  for (const std::string& name : std::exchange(deleted_, {})) {
    marks.push_back(zookeeper::child_path(zookeeper::delete_topics_path, name));
  }
  remove(std::move(marks));
  put_broker_configs();
  work_.then([this, image, names] { put_topics(*image, *names); });
  work_.then([this, image, brokers] {
    if (brokers) batch_.publish_brokers();
    greet(*image);
  });
  if (image->next_producer_id != next_producer_id_) {
    next_producer_id_ = image->next_producer_id;
    const zookeeper::ProducerIdBlock block{
        .broker = settings_.node_id, .first = next_producer_id_ - raft::producer_id_block, .last = next_producer_id_ - 1};
    put({{.path = std::string{zookeeper::producer_ids_path}, .data = zookeeper::encode_producer_ids(block)}});
  }
  const MigrationProgress progress{.controller = settings_.node_id, .epoch = led_->epoch, .offset = image->end_offset - 1};
  put({{.path = std::string{migration_path}, .data = encode_migration(progress)}});
  work_.then([this] {
    if (!hides_restart() && !std::exchange(mirrored_, true)) reach("mirrored");
  });
}

std::map<std::string, zookeeper::ConfigMap> Migration::stale_broker_configs() const {
  std::map<std::string, zookeeper::ConfigMap> stale;
  const auto compare = [&](const std::string& name) {
    const zookeeper::ConfigMap& wanted = image_->config_of(raft::ConfigResource::broker, name);
    const auto known = broker_configs_.find(name);
    if (known == broker_configs_.end() ? !wanted.empty() : known->second != wanted) stale[name] = wanted;
  };
  compare("");
  for (const auto& [id, broker] : image_->brokers) compare(std::to_string(id.value()));
  return stale;
}

void Migration::put_broker_configs() {
  std::vector<Put> puts;
  for (const auto& [name, config] : stale_broker_configs()) {
    const std::string_view entity = name.empty() ? zookeeper::default_entity : std::string_view{name};
    puts.push_back({zookeeper::child_path(zookeeper::broker_configs_path, entity), zookeeper::encode_config(config),
                    !broker_configs_.contains(name)});
    broker_configs_[name] = config;
  }
  put(std::move(puts));
}

// First the replicas. Brokers that cannot be told now hear it when they come back, by what is missing.
void Migration::remove_topic(zookeeper::TopicNumber number) {
  work_.then([this, number] {
    zookeeper::Topic& topic = *cluster_.find(number);
    topic.deletion.emplace();
    Names paths;
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      const PartitionIndex index{static_cast<std::int32_t>(i)};
      for (const NodeId replica : topic.partitions[i].assignment.replicas) batch_.stop({number, index}, replica, true);
      batch_.publish({number, index});
      paths.push_back(zookeeper::state_path(topic.name, index));
      paths.push_back(zookeeper::partition_path(topic.name, index));
    }
    flush();
    paths.push_back(zookeeper::partitions_path(topic.name));
    paths.push_back(zookeeper::topic_path(topic.name));
    paths.push_back(zookeeper::child_path(zookeeper::topic_configs_path, topic.name));
    remove(std::move(paths));
    work_.then([this, number] {
      configs_.erase(cluster_.find(number)->name);
      cluster_.remove(number);
    });
  });
}

void Migration::put_topics(const raft::MetadataImage& image, const std::set<std::string>& names) {
  std::vector<Put> configs, topics, parents, partitions;
  const auto changes = std::make_shared<StateChanges>();
  for (const std::string& name : names) {
    const auto wanted = image.find(name);
    if (wanted == nullptr) continue;
    zookeeper::Topic* known = cluster_.find(name);
    const bool is_new = known == nullptr;
    zookeeper::TopicAssignment assignment = assignment_of(*wanted);
    const zookeeper::ConfigMap& config = image.config_of(raft::ConfigResource::topic, name);
    if (is_new || configs_[name] != config) {
      configs.push_back({zookeeper::child_path(zookeeper::topic_configs_path, name), zookeeper::encode_config(config), is_new});
      configs_[name] = config;
    }
    if (is_new || !is_assigned(*known, assignment)) {
      topics.push_back({zookeeper::topic_path(name), zookeeper::encode_topic(assignment), is_new});
    }
    if (is_new) known = &cluster_.add(name, std::move(assignment));
    compare_states(*wanted, *known, *changes);
  }
  for (const StateChange& change : *changes) {
    if (change.version >= 0) continue;  // else it is the first state of the partition
    // Partition 0 may get its first state later than others: a copied partition has none until one of its replicas is active.
    std::string parent = zookeeper::partitions_path(change.topic);
    const bool may_be_missing = !cluster_.find(change.partition.topic)->partitions.front().state;
    if (may_be_missing && (parents.empty() || parents.back().path != parent)) parents.push_back({std::move(parent), {}, true});
    partitions.push_back({zookeeper::partition_path(change.topic, change.partition.partition), {}, true});
  }
  // Each level waits for the one above it.
  for (auto* const puts : {&configs, &topics, &parents, &partitions}) put(std::move(*puts));
  write_states(changes);
}

void Migration::compare_states(const raft::TopicImage& wanted, zookeeper::Topic& known, StateChanges& changes) {
  known.partitions.resize(std::max(known.partitions.size(), wanted.partitions.size()));
  for (std::size_t i = 0; i < wanted.partitions.size(); ++i) {
    const raft::PartitionImage& partition = wanted.partitions[i];
    zookeeper::Partition& stands = known.partitions[i];
    zookeeper::Assignment assignment = assignment_of(partition);
    const bool is_moved = stands.assignment != assignment;
    stands.assignment = std::move(assignment);
    const std::int32_t version = stands.state ? stands.state->partition_epoch : -1;
    if (version >= partition.partition_epoch) continue;
    changes.push_back({.partition = {known.number, PartitionIndex{static_cast<std::int32_t>(i)}},
                       .topic = known.name,
                       .state = {.leader = partition.leader,
                                 .leader_epoch = partition.leader_epoch,
                                 .controller_epoch = term_->epoch,
                                 .recovery = static_cast<zookeeper::LeaderRecovery>(partition.recovery),
                                 .partition_epoch = partition.partition_epoch,
                                 .in_sync = nodes_in(partition.in_sync_replicas)},
                       .version = version,
                       .is_role = is_moved || !stands.state || stands.state->leader_epoch != partition.leader_epoch});
  }
}

// As often as it takes for the znode's version to be the partition epoch.
void Migration::write_states(std::shared_ptr<StateChanges> changes) {
  const auto unsure = std::make_shared<std::vector<zookeeper::PartitionRef>>();
  const auto last_version = [](const StateChange& change) {
    return std::min(change.state.partition_epoch, change.version + state_writes_max);
  };
  const auto operations = [changes, last_version](std::size_t i) {
    const StateChange& change = (*changes)[i];
    const std::string path = zookeeper::state_path(change.topic, change.partition.partition);
    const ByteBuffer data = zookeeper::encode_state(change.state);
    Operations all;
    std::int32_t version = change.version;
    if (version < 0) {
      all.emplace_back(zookeeper::CreateRequest{.path = path, .data = data});
      version = 0;
    }
    for (; version < last_version(change); ++version) {
      all.emplace_back(zookeeper::SetDataRequest{.path = path, .data = data, .version = version});
    }
    return all;
  };
  const auto written = [this, changes, unsure, last_version](std::size_t i, ZnodeError error,
                                                             std::optional<zookeeper::Zxid> zxid) {
    const StateChange& change = (*changes)[i];
    if (error != ZnodeError::ok) return unsure->push_back(change.partition);
    auto& state = cluster_.find(change.partition)->state;
    state = change.state;
    state->partition_epoch = last_version(change);
    // The response to a creation has no zxid: assume that it followed every broker's registration.
    cluster_.find(change.partition)->written = zxid.value_or(zookeeper::Zxid{std::numeric_limits<std::int64_t>::max()});
  };
  write(changes->size(), operations, written);
  // What was done before the connection was lost is refused when it is asked for again.
  work_.then([this, unsure] { read_states(std::move(*unsure)); });
  work_.then([this, changes] { note_written(*changes); });
}

void Migration::note_written(const StateChanges& changes) {
  for (const StateChange& change : changes) {
    const zookeeper::Partition& partition = *cluster_.find(change.partition);
    if (!partition.state || partition.state->partition_epoch != change.state.partition_epoch) {
      later_.insert(change.topic);
    } else if (change.is_role) {
      batch_.tell(change.partition, partition.assignment.replicas, change.version < 0);
    } else {
      batch_.publish(change.partition);
    }
  }
}

}  // namespace squall::broker
