#include "sim/components/controller/controller_pair.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "core/protocol/framing.h"
#include "core/protocol/messages/list_partition_reassignments.h"
#include "core/protocol/record_batch.h"
#include "raft/controller/features.h"
#include "raft/metadata/image_builder.h"
#include "raft/metadata/image_records.h"
#include "raft/shell/record_batches.h"

namespace squall::components::controller_search {
namespace {

Id directory_number(Id broker, Uuid id) {
  constexpr Id foreign = 99;
  if (id.is_zero()) return unassigned_directory;
  if (id == directory_id(broker, lost_directory)) return lost_directory;
  const auto directory = static_cast<Id>(id.least_significant);
  return id == directory_id(broker, directory) ? directory : foreign;
}

Partition observed(const raft::PartitionImage& image) {
  Partition partition{image.replicas.ids(),
                      sorted(image.in_sync_replicas.ids()),
                      sorted(image.eligible_leader_replicas().ids()),
                      sorted(image.adding_replicas().ids()),
                      sorted(image.removing_replicas().ids()),
                      image.last_known_leaders().ids(),
                      {},
                      image.leader.value(),
                      image.leader_epoch.value(),
                      image.partition_epoch,
                      image.recovery == raft::LeaderRecovery::recovering};
  for (std::size_t at = 0; at < image.directories.size(); ++at) {
    partition.directories.push_back(
        directory_number(at < image.replicas.size() ? partition.replicas[at] : nobody, image.directories[at]));
  }
  return partition;
}

Broker observed(const raft::BrokerImage& image) {
  Broker broker{image.epoch, image.incarnation.least_significant, {}, image.fenced, image.in_controlled_shutdown};
  const auto levels = image.features.find(raft::transaction_version_feature);
  broker.outdated = levels == image.features.end() || levels->second.max < 2;
  for (const Uuid id : image.log_dirs) broker.directories.push_back(directory_number(image.id.value(), id));
  return broker;
}

// Empty if the model lacks the topic.
Key key_of(const Metadata& metadata, const protocol::PartitionChangeRecord& record) {
  for (const auto& [name, id] : metadata.topics) {
    if (id == record.topic_id) return {name, record.partition_id};
  }
  return {};
}

bool needs_atomic_write(const protocol::MetadataRecord& record) {
  return !std::holds_alternative<protocol::PartitionChangeRecord>(record) &&
         !std::holds_alternative<protocol::BrokerRegistrationChangeRecord>(record) &&
         !std::holds_alternative<protocol::UnregisterBrokerRecord>(record);
}

void expect_no_problem(ComponentRun& run, std::string_view code, const std::optional<std::string>& problem) {
  run.expect(!problem, code, "{}", problem.value_or(""));
}

}  // namespace

Uuid directory_id(Id broker, Id directory) {
  if (directory == lost_directory) return {0, 2};
  return {100 + static_cast<std::uint64_t>(broker), static_cast<std::uint64_t>(directory)};
}

std::string text_of(const Key& key) { return fmt::format("{}-{}", key.topic, key.index); }

std::string text_of(const Partition& partition) {
  std::string text =
      fmt::format("leader={} epochs={}/{} isr={}", partition.leader, partition.leader_epoch, partition.epoch, partition.isr);
  const auto add = [&](std::string_view name, const Ids& ids) {
    if (!ids.empty()) text += fmt::format(" {}={}", name, ids);
  };
  add("elr", partition.elr);
  add("last_leader", partition.last_leader);
  add("replicas", partition.replicas);
  add("adding", partition.adding);
  add("removing", partition.removing);
  add("directories", partition.directories);
  return partition.recovering ? text + " recovering" : text;
}

std::string text_of(const Broker& broker) {
  return fmt::format("{}{}{} epoch={} incarnation={} directories={}", broker.fenced ? "fenced" : "unfenced",
                     broker.shutting_down ? " shutting_down" : "", broker.outdated ? " outdated" : "", broker.epoch,
                     broker.incarnation, broker.directories);
}

ControllerPair::ControllerPair(ComponentRun& run, Model& model, const raft::ConfigSchema& schema)
    : run_{run},
      model_{model},
      schema_{schema},
      follower_{std::make_shared<const raft::MetadataImage>()},
      snapshot_{follower_},
      history_(1) {
  settings_.node_id = NodeId{3000};
  settings_.cluster_id = cluster_id;
  settings_.features = raft::supported_features();
  settings_.session_timeout = std::chrono::milliseconds{session_ms};
  settings_.leader_imbalance_check_interval = std::chrono::milliseconds{election_interval_ms};
  settings_.unclean_election_interval = settings_.leader_imbalance_check_interval;
  settings_.auto_leader_rebalance = !run.settings().flag("without_leader_rebalance");
  settings_.elections_per_pass_max = static_cast<std::size_t>(run.settings().number("elections_per_pass"));
  std::map<std::string, std::int16_t> features{{std::string{raft::metadata_version_feature}, model.metadata.version}};
  if (model.metadata.elr) features[std::string{raft::elr_version_feature}] = 1;
  bootstrap_ = raft::bootstrap_records(features, schema);
  active_ = create_controller();
  standby_ = create_controller();
  activate();
}

std::unique_ptr<raft::Controller> ControllerPair::create_controller() {
  return std::make_unique<raft::Controller>(settings_, schema_, bootstrap_, Random{++created_});
}

const raft::PartitionImage* ControllerPair::find(const Key& key) const {
  const auto topic = image().find(key.topic);
  return topic ? topic->partition(key.index) : nullptr;
}

raft::Records ControllerPair::round_trip(const raft::Records& records, const raft::MetadataImage& from, bool atomic) {
  raft::BatchLimits limits;
  if (!atomic) limits.records_max = 5;
  const auto batches = raft::encode_batches(records, raft::MetadataVersion::of(from), atomic, 0, limits);
  raft::Records decoded;
  if (!run_.expect(batches.has_value(), "record-encoding", "the records cannot be encoded")) return decoded;
  for (const raft::EncodedBatch& batch : *batches) {
    const protocol::RecordBatchView view{ByteView{batch.bytes}};
    protocol::RecordReader reader{view, view.payload()};
    for (protocol::RecordView record; reader.next(record);) {
      if (auto one = protocol::decode_metadata_record(record.value.value_or(ByteView{}))) decoded.push_back(std::move(*one));
    }
  }
  run_.expect_equal(decoded.size(), records.size(), "record-encoding", "decoded records");
  run_.expect(decoded == records, "record-encoding", "a record changes when it is encoded and decoded");
  return decoded;
}

void ControllerPair::append(const raft::Records& records, bool atomic) {
  if (records.empty()) return;
  run_.expect(atomic || records.size() == 1 || std::ranges::none_of(records, needs_atomic_write), "atomicity",
              "a failover could keep only a part of this decision");
  log_.push_back({image().end_offset, round_trip(records, image(), atomic), atomic});
  run_.expect(active_->replay(records, log_.back().base), "replay", "the controller rejects its own records");
}

void ControllerPair::compare_image(const raft::MetadataImage& server, const Metadata& model) {
  run_.expect_equal(server.brokers.size(), model.brokers.size(), "broker-state", "registered brokers");
  for (const auto& [id, broker] : model.brokers) {
    const raft::BrokerImage* found = server.brokers.get(NodeId{id});
    if (!run_.expect(found != nullptr, "broker-state", "broker {} is missing", id)) return;
    const Broker actual = observed(*found);
    run_.expect(actual == broker, "broker-state", "broker {}: the server has {}, and the model {}", id, actual, broker);
    run_.expect(
        found->endpoints.size() == 1 && found->endpoints[0].port == broker.incarnation && found->rack == std::to_string(id / 2),
        "broker-state", "broker {} lacks the listener or rack that it registered", id);
  }
  run_.expect_equal(server.topics.size(), model.topics.size(), "topics", "topic names");
  run_.expect_equal(server.topics_by_id.size(), model.topics.size(), "topics", "topic ids");
  run_.expect_equal(server.colliding_names.size(), model.topics.count("t.x") + model.topics.count("t_x"), "topics",
                    "names that can collide");
  std::size_t partitions = 0;
  for (const auto& [name, id] : model.topics) {
    const auto topic = server.find(name);
    if (!run_.expect(topic && topic == server.find(id), "topics", "topic {} is not found by both name and id", name)) return;
    partitions += topic->partitions.size();
  }
  run_.expect_equal(partitions, model.partitions.size(), "topics", "partitions");
  for (const auto& [key, partition] : model.partitions) {
    const raft::PartitionImage* found = server.find(key.topic)->partition(key.index);
    const Partition actual = found != nullptr ? observed(*found) : Partition{};
    run_.expect(actual == partition, "partition-state", "{}: the server has {}, and the model {}", key, actual, partition);
  }
  std::size_t configs = 0;
  for (const auto& [resource, values] : server.configs) configs += values->size();
  run_.expect_equal(configs, model.configs.size(), "configs", "dynamic configurations");
  for (const auto& [key, value] : model.configs) {
    const raft::ConfigValues& values = server.config_of(static_cast<raft::ConfigResource>(key.type), key.resource);
    run_.expect(values.contains(key.name) && values.at(key.name) == value, "configs", "'{}' lacks {}={}", key.resource,
                key.name, value);
  }
  run_.expect_equal(server.feature(raft::metadata_version_feature), model.version, "features", "metadata.version");
  run_.expect_equal(server.feature(raft::transaction_version_feature), model.transaction_version, "features",
                    "transaction.version");
  run_.expect_equal(server.controllers.size(), model.controllers.size(), "features", "registered controllers");
  run_.expect_equal(raft::elr_enabled(server), model.elr, "features", "ELR enabled");
}

void ControllerPair::compare() {
  compare_image(image(), model_.metadata);
  if (committed_ + history_.size() > log_.size()) return;  // the decision had no records
  history_.push_back(model_.metadata);
  // These rules also check the model.
  for (const auto& [key, partition] : model_.metadata.partitions) {
    if (partition.leader == nobody) continue;
    run_.expect(partition.elr.empty() || partition.isr.size() < model_.min_isr(key), "stale-elr",
                "{} can commit records that its ELR lacks: {}", key, partition);
    run_.expect(model_.is_unfenced(partition.leader), "fenced-leader", "{} has a fenced leader: {}", key, partition);
  }
  commit(delay_);
}

void ControllerPair::compare_with_higher_epochs() {
  for (auto& [key, partition] : model_.metadata.partitions) {
    if (const raft::PartitionImage* found = find(key)) partition.epoch = std::max(partition.epoch, found->partition_epoch);
  }
  compare();
}

void ControllerPair::compare_listed_reassignments() {
  auto expected = model_.metadata.reassigning();
  const auto listing = submit(protocol::ListPartitionReassignmentsRequest{});
  for (const auto& topic : listing.topics) {
    for (const auto& listed : topic.partitions) {
      const Key name{topic.name, listed.partition_index};
      const Partition& partition = expected[name];
      run_.expect(listed.replicas == partition.replicas && sorted(listed.adding_replicas) == partition.adding &&
                      sorted(listed.removing_replicas) == partition.removing,
                  "response", "the listed reassignment of {} is wrong", name);
      expected.erase(name);
    }
  }
  run_.expect(expected.empty(), "response", "{} reassignments are not listed", expected.size());
}

void ControllerPair::check_invariants() {
  expect_no_problem(run_, "image-invariant", raft::wrong_with(image()));
  for (const auto& entry : model_.metadata.partitions) {
    const Partition& partition = entry.second;
    if (partition.leader != nobody) continue;
    const bool all_serve = std::ranges::all_of(partition.replicas, [&](Id id) { return model_.can_serve(partition, id); });
    run_.expect(!all_serve, "partition-state", "{} has all its replicas, but no leader: {}", entry.first, partition);
  }
}

void ControllerPair::report_changes() {
  for (const auto& [id, broker] : model_.metadata.brokers) {
    if (reported_.brokers[id] == broker) continue;
    reported_.brokers[id] = broker;
    run_.result("broker {} {}", id, broker);
  }
  std::size_t changes = 0;
  for (const auto& [key, partition] : model_.metadata.partitions) {
    if (reported_.partitions[key] == partition) continue;
    reported_.partitions[key] = partition;
    if (++changes <= 2) run_.result("{} {}", key, partition);
  }
  if (changes > 2) run_.result("{} more changed", changes - 2);
}

// A broker acts only on the topics and partitions that the builder reports as changed.
void ControllerPair::follow(const Entry& entry) {
  raft::ImageBuilder builder{*follower_};
  Offset offset = entry.base;
  for (const protocol::MetadataRecord& record : entry.records) {
    run_.expect(builder.replay(record, offset), "replay", "a broker rejects the record at offset {}", offset.value());
    ++offset;
  }
  const auto topics = builder.touched_topics();
  const auto partitions = builder.touched_partitions();
  const auto before = std::exchange(follower_, builder.finish(offset));
  for (const auto& [name, topic] : before->topics) {
    const bool same = follower_->find(name) && before->config_of(raft::ConfigResource::topic, name) ==
                                                   follower_->config_of(raft::ConfigResource::topic, name);
    run_.expect(same || std::ranges::binary_search(topics, name), "metadata-delta", "the change of {} is not reported", name);
  }
  for (const auto& [name, topic] : follower_->topics) {
    if (topic == before->find(name)) continue;
    for (raft::PartitionKey key{topic->id, 0}; topic->partition(key.partition) != nullptr; ++key.partition) {
      const raft::PartitionImage* old = before->find(key);
      if (old != nullptr && *old == *topic->partition(key.partition)) continue;
      run_.expect(std::ranges::binary_search(topics, name) && std::ranges::binary_search(partitions, key), "metadata-delta",
                  "the change of {}-{} is not reported", name, key.partition);
    }
  }
}

void ControllerPair::commit(std::size_t remaining) {
  while (history_.size() > remaining + 1) {
    follow(log_[committed_++]);
    history_.pop_front();
  }
  if (!active_->is_active()) return;
  active_->committed(follower_->end_offset);
  expect_no_problem(run_, "committed-image", raft::difference(*active_->published_image(), *follower_));
}

void ControllerPair::delay_commits(std::size_t decisions) {
  delay_ = decisions;
  commit(delay_);
  run_.result("committed below offset {}", follower_->end_offset.value());
}

void ControllerPair::snapshot() {
  raft::Records records;
  raft::visit_records(*follower_, [&](const protocol::MetadataRecord& record) { records.push_back(record); });
  raft::ImageBuilder builder{raft::MetadataImage{}};
  for (const protocol::MetadataRecord& record : round_trip(records, *follower_, false)) {
    run_.expect(builder.replay(record, follower_->end_offset - 1), "snapshot", "a snapshot record is rejected");
  }
  snapshot_ = builder.finish(follower_->end_offset);
  run_.result("snapshot of {} records below offset {}", records.size(), snapshot_->end_offset.value());
  compare_image(*snapshot_, history_.front());
  expect_no_problem(run_, "snapshot", raft::difference(*snapshot_, *follower_));
  expect_no_problem(run_, "image-invariant", raft::wrong_with(*follower_));
}

// A decision that is not atomic can lose its last batches. Their brokers and partitions keep the previous state.
void ControllerPair::lose_records(std::size_t count) {
  raft::Records& records = log_.back().records;
  if (count == 0 || history_.size() == 1 || log_.back().atomic || records.size() < 2) return;
  count = std::min(count, records.size() - 1);
  run_.result("torn decision: {} of {} records lost", count, records.size());
  Metadata& before = history_[history_.size() - 2];
  for (; count > 0; --count, records.pop_back()) {
    if (const auto* change = std::get_if<protocol::PartitionChangeRecord>(&records.back())) {
      const Key key = key_of(before, *change);
      if (before.partitions.contains(key)) history_.back().partitions[key] = before.partitions[key];
    } else {
      history_.back().brokers = before.brokers;
    }
  }
}

void ControllerPair::failover(const Operation& operation) {
  active_->resign();
  const std::size_t lost = std::min(static_cast<std::size_t>(operation.number("lost_decisions")), history_.size() - 1);
  log_.resize(log_.size() - lost);
  history_.resize(history_.size() - lost);
  lose_records(static_cast<std::size_t>(operation.number("lost_records")));
  if (lost > 0) run_.result("lost {} decisions", lost);
  run_.result("elected in epoch {}", epoch_ + 1);
  commit(0);
  model_.metadata = history_.front();
  const std::string_view to = operation.word("to");
  if (to != "same") std::swap(active_, standby_);
  if (to == "restarted") active_ = create_controller();
  if (to == "new_snapshot") snapshot();
  if (snapshot_->end_offset > image().end_offset) active_->load_snapshot(snapshot_);
  for (const Entry& entry : log_) {
    if (entry.base < image().end_offset) continue;
    run_.expect(active_->replay(entry.records, entry.base), "replay", "the standby rejects offset {}", entry.base.value());
  }
  compare_image(image(), model_.metadata);
  if (!run_.mismatch()) activate();
}

void ControllerPair::activate() {
  model_.activate(last_offset());
  const raft::Records records = active_->become_active(LeaderEpoch{++epoch_}, now());
  log_.push_back({image().end_offset + 1, round_trip(records, image(), true), true});  // after the epoch's control record
  run_.expect(active_->replay(records, log_.back().base), "replay", "the controller rejects its activation records");
  compare();
  commit(0);
  elections_due_ms_ = model_.now_ms + election_interval_ms;
  run_periodic_tasks(true);
}

// The order of periodic work is free, so the records select the broker or partitions. The model decides the outcome.
void ControllerPair::apply_periodic(const raft::Records& records) {
  for (const protocol::MetadataRecord& record : records) {
    const auto* change = std::get_if<protocol::BrokerRegistrationChangeRecord>(&record);
    if (change == nullptr) continue;
    const Id id = change->broker_id;
    run_.result("expired session of broker {}", id);
    if (run_.expect(model_.is_unfenced(id) && !model_.has_session(id), "session", "broker {} is fenced without cause", id))
      model_.fence(id);
    return;
  }
  for (const protocol::MetadataRecord& record : records) {
    const auto* change = std::get_if<protocol::PartitionChangeRecord>(&record);
    if (change == nullptr) continue;
    const Key key = key_of(model_.metadata, *change);
    if (!model_.metadata.partitions.contains(key)) continue;
    if (model_.metadata.partitions.at(key).leader == nobody) {
      model_.elect(key, model_.default_election(key));
    } else if (settings_.auto_leader_rebalance) {
      model_.elect(key, Election::preferred);
    }
  }
}

void ControllerPair::run_periodic_tasks(bool is_new) {
  std::set<Key> without_leader;
  for (const auto& [key, partition] : model_.metadata.partitions) {
    if (partition.leader == nobody) without_leader.insert(key);
  }
  for (std::size_t passes = 0; active_->next_deadline() <= now() && !run_.mismatch(); ++passes) {
    run_.expect(passes < 20 + 2 * model_.metadata.partitions.size(), "periodic-tasks", "the periodic tasks do not finish");
    const raft::Records records = active_->tick(now());
    if (records.empty()) continue;
    append(records, false);
    apply_periodic(records);
    compare();
  }
  for (const auto& [id, broker] : model_.metadata.brokers) {
    run_.expect(broker.fenced || model_.has_session(id, session_ms / 8), "session", "silent broker {} is not fenced", id);
  }
  const bool is_due = model_.now_ms >= elections_due_ms_;
  // Squall: a new controller finishes the elections that its predecessor left.
  if (!is_due && !is_new) return;
  elections_due_ms_ = model_.now_ms + election_interval_ms;
  for (const auto& [key, partition] : model_.metadata.partitions) {
    const bool leaderless = partition.leader == nobody;
    if (leaderless ? !without_leader.contains(key) : !(is_due && settings_.auto_leader_rebalance)) continue;
    const Id leader = model_.changed(key, partition, leaderless ? model_.default_election(key) : Election::preferred).leader;
    run_.expect(leader == partition.leader || (!leaderless && leader != partition.replicas.front()), "periodic-tasks",
                "broker {} is not elected for {}: {}", leader, key, partition);
  }
}

}  // namespace squall::components::controller_search
