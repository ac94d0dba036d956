#include "broker/partition/partition_table.h"

#include <algorithm>
#include <utility>

#include "broker/node/metadata_image.h"
#include "core/base/reached.h"
#include "core/log/damage/damage.h"
#include "core/log/damage/unchecked_reads.h"
#include "core/log/log_manager.h"
#include "core/log/partition/exclusive_flush.h"
#include "core/log/recovery/opening.h"
#include "core/runtime/cost.h"
#include "core/runtime/events.h"
#include "core/runtime/together.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/metadata_loader.h"

namespace squall::broker {
namespace {

const PartitionRef nobody;

template <class Found, class Map>
const PartitionRef& at(const Map& map, Found found, std::int32_t index) {
  if (found == map.end()) return nobody;
  const auto& partitions = found->second->partitions;
  if (index < 0 || static_cast<std::size_t>(index) >= partitions.size()) return nobody;
  return partitions[static_cast<std::size_t>(index)];
}

bool holds(const PartitionImage& partition, NodeId node) {
  return std::ranges::find(partition.replicas, node) != partition.replicas.end();
}

std::vector<NodeId> nodes_of(const raft::NodeList& list) { return {list.begin(), list.end()}; }

PartitionRegistration registration_of(const PartitionImage& image) {
  return {
      .replicas = nodes_of(image.replicas),
      .in_sync = nodes_of(image.in_sync_replicas),
      .leader = image.leader,
      .leader_epoch = image.leader_epoch,
      .partition_epoch = PartitionEpoch{image.partition_epoch},
      .recovery = image.recovery == raft::LeaderRecovery::recovering ? RecoveryState::recovering : RecoveryState::recovered};
}

}  // namespace

// A registration in the metadata log is never its first record.
BrokerEpoch known_epoch(const BrokerImage& broker) { return broker.epoch == 0 ? no_broker_epoch : BrokerEpoch{broker.epoch}; }

PartitionTable::PartitionTable(runtime::World& world, log::LogManager& logs, const PartitionSetup& setup,
                               std::function<TopicConfig(std::string_view)> config_of)
    : world_{world}, logs_{logs}, setup_{setup}, config_of_{std::move(config_of)} {}
PartitionTable::~PartitionTable() = default;

bool PartitionTable::knows(Uuid topic) const { return by_id_.contains(topic); }
bool PartitionTable::knows(std::string_view topic) const { return by_name_.contains(topic); }

const PartitionRef& PartitionTable::find(std::string_view topic, std::int32_t index) const {
  return at(by_name_, by_name_.find(topic), index);
}

const PartitionRef& PartitionTable::find(Uuid topic, std::int32_t index) const { return at(by_id_, by_id_.find(topic), index); }

void PartitionTable::apply(const MetadataImage& image, const ImageChange& change) {
  role_update_charged_ = false;
  if (change.brokers || change.all) {
    know_brokers(image);
    know_defaults(image);
  }
  if (!change.all) {
    for (const std::string& name : change.topics) agree(image, name, log::PartitionAge::made_now);
    return configure_deferred();
  }
  std::vector<std::string> held;
  for (const auto& [name, topic] : ordered_) held.push_back(name);
  // What a snapshot tells of may be older than what is known here.
  for (const std::string& name : held) agree(image, name, log::PartitionAge::known);
  for (const auto& [name, topic] : image.topics) {
    if (!ordered_.contains(name)) agree(image, name, log::PartitionAge::known);
  }
  configure_deferred();
}

void PartitionTable::agree(const MetadataImage& image, const std::string& name, log::PartitionAge age) {
  const MetadataImage::Topic wanted = image.find(name);
  const auto held = ordered_.find(name);
  if (held != ordered_.end() && (wanted == nullptr || wanted->id != held->second->id)) remove(name);
  if (wanted != nullptr) put(wanted, age);
}

void PartitionTable::load(const MetadataImage& image) {
  know_brokers(image);
  know_defaults(image);
  for (const auto& [name, topic] : image.topics) put(topic, log::PartitionAge::known);
  // The callers handle the logs of no replica, which must be open for that.
  std::vector<log::TopicPartition> unassigned = logs_.unopened_logs();
  std::erase_if(unassigned, [this](const log::TopicPartition& name) { return closed_.contains(name); });
  logs_.open_logs(unassigned);
}

void PartitionTable::open_closed(std::span<const log::TopicPartition> names) {
  std::size_t next = 0;
  runtime::together(world_, "partition-opener", names.size(), [&] {
    const log::TopicPartition& name = names[next++];
    if (!closed_.contains(name)) return;
    const TopicRef held = ordered_.at(name.topic);
    put(*held, *held->applied, static_cast<std::size_t>(name.partition.value()), log::PartitionAge::known);
  });
}

bool PartitionTable::keeps_closed(const Topic& held, const TopicImage& topic, std::size_t index) {
  if (logs_.unopened_count() == 0 && closed_.empty()) return false;
  const log::TopicPartition name{topic.name, PartitionIndex{static_cast<std::int32_t>(index)}};
  const PartitionImage& state = topic.partitions[index];
  if (!holds(state, setup_.self)) {
    if (!closed_.contains(name)) return false;
    closed_.remove(name);
    (void)logs_.remove_log(name);
    return true;
  }
  const bool has_been_mirror = held.config.mirror != MirrorConfig{};
  if (!logs_.is_unopened(name, topic.id) || !may_stay_closed(state, setup_.self) || has_been_mirror) return false;
  closed_.add(name);
  return true;
}

std::vector<PartitionRef> PartitionTable::open_followers(const MetadataImage& image) {
  know_brokers(image);
  std::vector<PartitionRef> followers;
  for (const auto& [name, topic] : image.topics) {
    const TopicConfig config = config_of_(name);
    logs_.config_changed(name);
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const PartitionImage& state = topic->partitions[index];
      if (state.leader == setup_.self || state.leader == no_node || !state.in_sync_replicas.contains(setup_.self)) continue;
      const auto log = logs_.find({name, PartitionIndex{static_cast<std::int32_t>(index)}});
      const bool is_its_log = log != nullptr && log->topic_id() == topic->id &&
                              state.directory_of(setup_.self) == log->directory_id() &&
                              log->latest_epoch() <= state.leader_epoch;
      const PartitionRef partition = is_its_log ? opened(*topic, index, log::PartitionAge::known) : nullptr;
      if (partition == nullptr || !partition->online() || log::damage_of(partition->log())) {
        reached<"regression: own: a follower waits for its broker's registration">();
        continue;
      }
      partition->configure(config);
      partition->apply(registration_of(state), brokers_);
      SQUALL_ASSERT(!partition->leads(), "an unregistered broker leads nothing");
      followers.push_back(partition);
    }
  }
  return followers;
}

void PartitionTable::set_strays_aside() {
  const auto is_replica = [this](const log::TopicPartition& name) {
    return find(name.topic, name.partition.value()) != nullptr || closed_.contains(name);
  };
  for (const auto& log : logs_.logs()) {
    const log::TopicPartition name = log->partition();
    if (name.topic == raft::metadata_topic_name || is_replica(name)) continue;
    reached<"broker: a start sets aside a log that is not to be here">();
    (void)logs_.set_aside(name);
  }
  logs_.retain_damage(is_replica);
}

// By the same words by which a broker that is there lets go of them. A partition without replicas has not been told of yet.
void PartitionTable::remove_moved() {
  for (const auto& log : logs_.logs()) {
    const log::TopicPartition name = log->partition();
    const auto topic = by_name_.find(name.topic);
    if (topic == by_name_.end() || topic->second->id != log->topic_id()) continue;
    const PartitionImage* const wanted = topic->second->applied->partition(name.partition.value());
    if (wanted == nullptr || wanted->replicas.empty() || holds(*wanted, setup_.self)) continue;
    (void)logs_.remove_log(name);
  }
  logs_.retain_damage([&](const log::TopicPartition& name) {
    const auto topic = by_name_.find(name.topic);
    if (topic == by_name_.end()) return false;
    const PartitionImage* const wanted = topic->second->applied->partition(name.partition.value());
    return wanted == nullptr || wanted->replicas.empty() || holds(*wanted, setup_.self);
  });
}

void PartitionTable::know_brokers(const MetadataImage& image) {
  std::vector<BrokerStanding> standings;
  for (const auto& [id, broker] : image.brokers) {
    standings.push_back(
        {.id = id, .epoch = known_epoch(broker), .fenced = broker.fenced, .shutting_down = broker.in_controlled_shutdown});
  }
  brokers_ = std::make_shared<const BrokerDirectory>(std::move(standings));
  for (const PartitionRef& partition : all()) partition->brokers_changed(brokers_);
}

// What is set for all brokers, or for this one, may be a default of every topic.
void PartitionTable::know_defaults(const MetadataImage& image) {
  const raft::ConfigValues& defaults = image.config_of(ConfigResource::broker, "");
  const raft::ConfigValues& own = image.config_of(ConfigResource::broker, std::to_string(setup_.self.value()));
  if (defaults == defaults_ && own == own_defaults_) return;
  defaults_ = defaults;
  own_defaults_ = own;
  for (const auto& [name, topic] : ordered_) configure(*topic);
}

void PartitionTable::put(const MetadataImage::Topic& topic, log::PartitionAge age) {
  const auto [at, fresh] = ordered_.try_emplace(topic->name);
  if (fresh) at->second = std::make_shared<Topic>(Topic{.name = topic->name, .id = topic->id});
  const TopicRef held = at->second;
  configure(*held);
  const std::size_t before = held->partitions.size();
  const auto known = std::exchange(held->applied, topic);
  std::vector<std::size_t> changed;
  topic->partitions.visit_unshared(known == nullptr ? raft::PartitionList{} : known->partitions,
                                   [&](std::size_t index) { changed.push_back(index); });
  held->partitions.resize(std::max(before, topic->partitions.size()));
  put_all(*held, *topic, changed, age);
  if (!fresh && held->partitions.size() == before) return;
  by_name_[topic->name] = held;
  by_id_[topic->id] = held;
  if (age == log::PartitionAge::known) return;
  world_.emit(fresh ? runtime::EventName::topic_created : runtime::EventName::partitions_added,
              {{"topic", topic->name}, {"partitions", static_cast<std::int64_t>(topic->partitions.size())}});
}

// Of those that are here; a partition that comes is configured as it does.
void PartitionTable::configure(Topic& held) {
  TopicConfig config = config_of_(held.name);
  if (held.applied != nullptr && held.config == config) return;
  const bool lowers_min_isr = held.applied != nullptr && config.min_insync_replicas < held.config.min_insync_replicas;
  held.config = std::move(config);
  logs_.config_changed(held.name);
  for (const PartitionRef& partition : held.partitions) {
    if (partition != nullptr) partition->configure_mirror(held.config.mirror);  // never deferred: the new role depends on it
  }
  // The same image may depose a leader in favour of an ELR member. That leader must not commit under the lower minimum.
  if (lowers_min_isr) return deferred_.push_back(ordered_.at(held.name));
  for (const PartitionRef& partition : held.partitions) {
    if (partition != nullptr) partition->configure(held.config);
  }
}

void PartitionTable::configure_deferred() {
  for (const TopicRef& topic : std::exchange(deferred_, {})) {
    for (const PartitionRef& partition : topic->partitions) {
      if (partition != nullptr && partition->online()) partition->configure(topic->config);
    }
  }
}

// A new log, and a role that begins, wait for the disk.
bool PartitionTable::is_long(const Topic& held, const TopicImage& topic, std::size_t index) const {
  const PartitionRef& partition = held.partitions[index];
  const PartitionImage& wanted = topic.partitions[index];
  if (partition == nullptr) return holds(wanted, setup_.self);
  return partition->core().registration().leader_epoch != wanted.leader_epoch;
}

void PartitionTable::put_all(Topic& held, const TopicImage& topic, const std::vector<std::size_t>& indexes,
                             log::PartitionAge age) {
  constexpr std::size_t at_once_max = 64;
  std::size_t next = 0;
  const auto work = [&] {
    while (next < indexes.size()) {
      put(held, topic, indexes[next++], age);
      if (next % at_once_max == 0) world_.yield();  // few of them wait: others have their turn
    }
  };
  const auto long_ones = std::ranges::count_if(indexes, [&](std::size_t index) { return is_long(held, topic, index); });
  // A broker that only resigns does so at once, so its partitions are unavailable while the new leaders do this work.
  const bool takes_over = std::ranges::any_of(
      indexes, [&](std::size_t index) { return topic.partitions[index].leader == setup_.self && is_long(held, topic, index); });
  if (takes_over && !std::exchange(role_update_charged_, true)) world_.charge(runtime::Cost::role_update, 1);
  runtime::together(world_, "partition-opener", std::min(static_cast<std::size_t>(long_ones), at_once_max), work);
}

// A partition is put into its place when it has its role. Places are looked up again after each wait.
void PartitionTable::put(Topic& held, const TopicImage& topic, std::size_t index, log::PartitionAge age) {
  const PartitionImage& wanted = topic.partitions[index];
  PartitionRef partition = index < held.partitions.size() ? held.partitions[index] : nullptr;
  const bool ours = holds(wanted, setup_.self);
  if (partition == nullptr && keeps_closed(held, topic, index)) return;
  if (partition == nullptr && ours) {
    partition = opened(topic, index, age);
    if (closed_.contains(partition->name()) && on_opened) on_opened(*partition);
    partition->configure(held.config);
    const auto in_doubt = partition->online() ? log::take_doubtful_tail(partition->log()) : std::nullopt;
    if (in_doubt) doubtful_tails_[partition->name()] = {.topic_id = topic.id, .from = *in_doubt};
  }
  if (ours && !doubtful_tails_.empty()) partition = drop_doubtful_tail(held, topic, index, std::move(partition));
  if (ours && !partition->directory().is_zero() && (repairs_.contains(partition->name()) || log::damage_of(partition->log()))) {
    partition = handle_damage(held, topic, index, std::move(partition));
  }
  if (ours && partition->online() && wanted.leader != no_node)
    log::report_unflushed_loss(partition->log(), wanted.leader == setup_.self);
  if (partition != nullptr) {
    const PartitionRegistration& known = partition->core().registration();
    const bool news = known.partition_epoch.value() != wanted.partition_epoch || known.leader_epoch != wanted.leader_epoch;
    if (known.leader_epoch != wanted.leader_epoch) world_.charge(runtime::Cost::replica_role, 1);
    if (news) partition->apply(registration_of(wanted), brokers_);
  }
  if (partition != nullptr && !ours) {
    partition->remove();
    (void)logs_.remove_log(partition->name());
    partition = nullptr;
  }
  if (partition != nullptr && closed_.contains(partition->name())) {
    closed_.remove(partition->name());
    // A controller in ZooKeeper mode then asks about every replica, so it is notified only once.
    if (closed_.empty() && !logs_.all_usable()) withdrawal_changes_.insert(topic.name);
  }
  held.partitions[index] = std::move(partition);
}

// The batches are fetched again, once the partition has a leader and does not depend on this replica.
PartitionRef PartitionTable::drop_doubtful_tail(const Topic& held, const TopicImage& topic, std::size_t index,
                                                PartitionRef partition) {
  const PartitionImage& state = topic.partitions[index];
  if (state.leader == no_node) return partition;
  const auto tail = doubtful_tails_.extract(partition->name());
  if (!tail || tail.mapped().topic_id != topic.id || !partition->online() || log::damage_of(partition->log())) return partition;
  if (state.in_sync_replicas.contains(setup_.self) || state.eligible_leader_replicas().contains(setup_.self)) return partition;
  reached<"broker: a compacted log that ends after a gap fetches its end again">();
  partition->remove();
  (void)partition->log().truncate_to(tail.mapped().from);
  partition = opened(topic, index, log::PartitionAge::known);
  partition->configure(held.config);
  return partition;
}

PartitionRef PartitionTable::opened(const TopicImage& topic, std::size_t index, log::PartitionAge age) {
  const log::TopicPartition name{topic.name, PartitionIndex{static_cast<std::int32_t>(index)}};
  auto log = logs_.create_log(name, topic.id, age, {}, log::LogFiles::with_first_record);
  if (log && std::ranges::count(deleted_topics_, topic.name) > 0) (*log)->expect_earlier_producers();
  if (log && !setup_.groups_flushes) log::use_exclusive_flushes(**log);
  if (log && !setup_.repairs_logs) log::skip_read_checks(**log);
  if (log && age != log::PartitionAge::made_now && !setup_.checks_sequence_after_restart) (*log)->expect_earlier_producers();
  return std::make_shared<Partition>(world_, name, topic.id, log ? std::move(*log) : nullptr, setup_);
}

void PartitionTable::remove(std::string_view name) {
  const auto at = ordered_.find(name);
  if (at == ordered_.end()) return;
  const TopicRef topic = at->second;
  ordered_.erase(at);
  by_name_.erase(topic->name);
  by_id_.erase(topic->id);
  constexpr std::size_t deleted_topics_max = 1024;
  deleted_topics_.push_back(topic->name);
  if (deleted_topics_.size() > deleted_topics_max) deleted_topics_.pop_front();
  for (const PartitionRef& partition : topic->partitions) {
    if (partition == nullptr) continue;
    partition->remove();
    (void)logs_.remove_log(partition->name());
  }
  const std::vector<log::TopicPartition> closed = closed_.of_topic(topic->name);
  for (const log::TopicPartition& one : closed) closed_.remove(one);
  logs_.open_logs(closed);
  for (const log::TopicPartition& one : closed) (void)logs_.remove_log(one);
  world_.emit(runtime::EventName::topic_deleted, {{"topic", topic->name}});
}

const TopicConfig* PartitionTable::applied_config(std::string_view topic) const {
  const auto found = by_name_.find(topic);
  return found == by_name_.end() ? nullptr : &found->second->config;
}

std::vector<PartitionRef> PartitionTable::all() const {
  std::vector<PartitionRef> partitions;
  for (const auto& [name, topic] : ordered_) {
    for (const PartitionRef& partition : topic->partitions) {
      if (partition != nullptr) partitions.push_back(partition);
    }
  }
  return partitions;
}

std::int64_t highest_producer_id(const PartitionTable& partitions, std::int64_t end) {
  std::int64_t highest = -1;
  for (const PartitionRef& partition : partitions.all()) {
    if (!partition->online() || partition->is_mirror()) continue;
    for (const auto& [id, entry] : partition->log().producers().producers()) {
      if (id.value() < end) highest = std::max(highest, id.value());
    }
  }
  return highest;
}

}  // namespace squall::broker
