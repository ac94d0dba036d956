#include "sim/components/zookeeper/zookeeper_component.h"

#include "broker/config/config_schema.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "raft/controller/features.h"
#include "raft/metadata/record_version.h"
#include "sim/components/zookeeper/znode_model.h"

namespace squall::components {
namespace zookeeper_search {
namespace {

using enum protocol::ErrorCode;
class Driver : Model {
 public:
  Driver(ComponentRun& run, const raft::ConfigSchema& schema) : Model{run}, schema_{schema} {
    on_copy = std::bind_front(&Driver::copy, this);
    settings_.in_flight_max = static_cast<std::size_t>(run.settings().number("in_flight"));
    settings_.unclean_elections = run.settings().flag("unclean");
    processes.resize(broker_count + 2);
    start_all();
    settle();
  }

  void apply(const Operation& operation) {
    const bool overlaps = operation.name() == "overlap";
    if (overlaps && !std::exchange(is_in_second_phase_, true)) finish();
    if (overlaps && operation.flag("start_all")) start_all();
    const int last_controller = controller() == nullptr ? 0 : controller()->id.value();
    const bool settles = operation.number("steps") == 0 && !overlaps;
    is_exact_ = std::exchange(is_idle_, false) && settles && !quorum_;
    expected_ = stored_;
    expected_error_.reset();
    answers.clear();
    elects_ = false;
    must_stay_.clear();
    if (!dispatch(overlaps ? operation.word("during") : operation.name(), operation) && !overlaps) run_.result("skipped");
    for (auto left = operation.number("steps"); left > 0; --left) advance_all();
    if (settles) {
      settle();
    } else if (operation.word("then") == "crash") {
      expire(at(NodeId{operation.int32("broker")}));
    } else if (operation.word("then") == "restart") {
      start(NodeId{operation.int32("broker")}, true);
    } else if (Process* const active = controller(); active != nullptr && operation.word("then") != "continue") {
      operation.word("then") == "disconnect" ? lose_connection(*active) : fail_over(operation.word("then") == "expire");
    }
    for (Process& process : processes) {
      if (!std::exchange(process.is_stopping, false)) continue;
      expire(process);
      is_idle_ = false;
    }
    if (overlaps) {
      Process& target = at(NodeId{(last_controller + operation.int32("target")) % broker_count});
      run_.result("{}", target.is_live() && inject(operation, target) ? operation.word("fault") : "no_fault");
      settle();
    }
    run_.result("{}", is_migrated() ? "dual_write" : is_exact_ ? "predicted" : is_idle_ ? "idle" : "busy");
  }

  // The last operation may have left messages in flight, or no broker to compare.
  void finish() {
    if (run_.mismatch()) return;
    run_.result("final comparison");
    is_exact_ = is_idle_ = false;
    must_stay_.clear();
    start_all();
    settle();
    run_.expect(is_idle_, "migration", "the quorum has the metadata, but is not the controller");
  }

 private:
  void put(const std::string& path, const ByteBuffer& data) {
    tree.find(path) != nullptr ? tree.put(path, data) : tree.create(path, data);
  }

  // Returns whether the fault had an effect.
  bool inject(const Operation& operation, Process& target) {
    const std::string_view fault = operation.word("fault");
    if (fault == "disconnect") {
      lose_connection(target);
      return !target.inbox.empty();
    }
    if (fault == "write_isr") {
      const auto shrinks = [&](const auto& role) { return write_isr(target, role.first, {target.id}); };
      return !quorum_ && std::ranges::any_of(target.roles, shrinks);
    }
    if (fault == "misdirect") {
      if (&target == controller()) return false;
      protocol::ElectLeadersRequest request;
      request.topic_partitions = std::nullopt;
      step(target, zk::ElectLeadersAsked{++tag_, request});
      return true;
    }
    target.is_frozen = true;
    for (auto left = operation.number("fault_steps"); left > 0; --left) advance_all();
    if (fault == "kill") {
      expire(target);
    } else {
      target.is_frozen = false;
    }
    return true;
  }

  bool dispatch(std::string_view kind, const Operation& operation) {
    const NodeId id{operation.int32("broker")};
    const std::string name{operation.word("topic")};
    if (kind == "start" || kind == "restart") {
      if (kind == "start" && at(id).is_live()) return false;
      is_exact_ = is_exact_ && !at(id).is_live() && controller() != nullptr && at(id).failed.empty();
      start(id, !operation.flag("same_process"));
      return elects_ = true;
    }
    if (kind == "stop") return at(id).is_live() && stop(at(id), operation.word("how"));
    if (kind == "migrate") return quorum_ ? roll_back() : migrate();
    if (controller() == nullptr || is_claimed() != is_migrated()) return false;
    if (kind == "allocate_ids") return allocate_ids(id);
    if (kind == "configure") return configure(operation, name, id);
    if (kind == "add_partition") return add_partition(name, replicas_of(operation));
    if (!topics_.contains(name)) return false;
    const Key key{topics_[name].first, operation.int32("partition") % topics_[name].second};
    if (!stored_[key].state || (kind == "delete" && !at(id).image->find(key.topic))) return false;
    if (kind == "delete") return delete_topic(name);
    if (kind == "reassign") return reassign(name, key, replicas_of(operation), operation.flag("cancel"));
    return kind == "elect" ? elect(name, key, operation.word("type")) : alter_isr(name, key, operation);
  }

  static Nodes replicas_of(const Operation& operation) {
    Nodes replicas;
    for (int next = 0; next < operation.number("replicas"); ++next)
      replicas.emplace_back((operation.int32("broker") + next) % broker_count);
    return replicas;
  }

  void start_all() {
    for (int id = 0; id < broker_count; ++id) {
      if (!at(NodeId{id}).is_live()) start(NodeId{id}, true);
    }
  }

  bool stop(Process& process, std::string_view how) {
    if (how == "crash" || quorum_ || controller() == nullptr) {
      is_exact_ = is_exact_ && &process != controller();  // its successor does not know the failed directories
      expire(process);
      elects_ = true;
    } else if (how == "controlled") {
      process.is_stopping = true;
      expected_error_ = none;
      step(*controller(), zk::ControlledShutdownAsked{++tag_, {process.id.value(), process.epoch.value()}});
    } else {
      for (const auto& [name, topic] : topics_) {
        const zk::Partition& partition = stored_[{topic.first, 0}];
        if (partition.state && has(partition.assignment.replicas, process.id))
          elects_ |= process.failed.insert({topic.first, 0}).second;
      }
      notify(zk::log_dir_events_path, zk::encode_log_dir_event(process.id));
    }
    return true;
  }

  void fail_over(bool expires) {
    if (!is_claimed()) return expires ? start(controller()->id, false) : tree.remove(std::string{zk::controller_path});
    if (expires) return open_session(quorum_leader());
    ++quorum_epoch_;
    step(quorum_leader(), broker::QuorumLed{quorum_epoch_, quorum_->image()->end_offset});
  }

  // ---- administration ----
  bool add_partition(const std::string& name, const Nodes& replicas) {
    auto [id, count] = topics_.contains(name) ? topics_[name] : std::pair{Uuid::random(random), 0};
    if (count == 3) return false;
    if (!is_migrated()) {
      auto topic = zk::decode_topic(read(zk::topic_path(name))).value_or(zk::TopicAssignment{id, {}});
      if (topic.id != id) return false;
      expected_[{id, count}].assignment = topic.partitions.emplace_back(zk::Assignment{replicas, {}, {}});
      put(zk::topic_path(name), zk::encode_topic(topic));
    } else if (count == 0) {
      protocol::CreateTopicsRequest request;
      request.topics.push_back({name, -1, -1, {{0, raft::NodeList{replicas}.ids()}}, {}});
      if (submit(request).topics.at(0).error_code != 0) return false;
      id = quorum_->image()->find(name)->id;
    } else {
      protocol::CreatePartitionsRequest request;
      request.topics.push_back({name, count + 1, std::nullopt});
      if (submit(request).results.at(0).error_code != 0) return false;
    }
    topics_[name] = {id, count + 1};
    return true;
  }

  bool delete_topic(const std::string& name) {
    protocol::DeleteTopicsRequest request;
    request.topics.push_back({name, {}});
    is_migrated() ? (void)submit(request) : put(zk::child_path(zk::delete_topics_path, name), {});
    topics_.erase(name);
    must_stay_ = is_exact_ && has_unreachable_replica(name) ? name : "";
    configs_[{ConfigResource::topic, name}].clear();
    return true;
  }

  bool configure(const Operation& operation, const std::string& name, NodeId id) {
    const std::string value{operation.word("value")};
    Entity entity{ConfigResource::broker,
                  operation.word("of") == "broker" && quorum_epoch_of(id) >= 0 ? std::to_string(id.value()) : ""};
    if (operation.word("of") == "topic" && topics_.contains(name)) entity = {ConfigResource::topic, name};
    protocol::IncrementalAlterConfigsRequest request;
    request.resources.push_back(
        {std::to_underlying(entity.first), entity.second, {{unclean_key, static_cast<std::int8_t>(value == "unset"), value}}});
    if (is_migrated() && submit(request).responses.at(0).error_code != 0) return false;
    configs_[entity] = value == "unset" ? zk::ConfigMap{} : zk::ConfigMap{{unclean_key, value}};
    if (!is_migrated()) put(config_path(entity), zk::encode_config(configs_[entity]));
    return may_be_unclean_ = true;
  }

  bool allocate_ids(NodeId id) {
    if (is_migrated() && submit(protocol::AllocateProducerIdsRequest{id.value(), quorum_epoch_of(id)}).error_code != 0)
      return false;
    const std::int64_t first = std::exchange(next_producer_id_, next_producer_id_ + raft::producer_id_block);
    if (!is_migrated()) put(std::string{zk::producer_ids_path}, zk::encode_producer_ids({id, first, next_producer_id_ - 1}));
    return true;
  }

  template <class Asked>
  bool send_request(const decltype(Asked::request)& request, protocol::ErrorCode expected) {
    expected_error_ = expected;
    is_migrated() ? (void)submit(request) : step(*controller(), Asked{++tag_, request});
    return true;
  }

  bool reassign(const std::string& name, Key key, Nodes target, bool cancels) {
    protocol::AlterPartitionReassignmentsRequest request;
    request.topics.push_back({name, {{key.partition, cancels ? std::nullopt : std::optional{raft::NodeList{target}.ids()}}}});
    zk::Partition next = stored_[key];
    const Nodes origin = except(next.assignment.replicas, next.assignment.adding);
    if (cancels && next.assignment == zk::Assignment{origin, {}, {}})
      return send_request<zk::AlterReassignmentsAsked>(request, no_reassignment_in_progress);
    if (cancels) target = origin;
    next.assignment = {target, except(target, origin), except(origin, target)};
    std::ranges::copy(next.assignment.removing, std::back_inserter(next.assignment.replicas));
    std::erase_if(next.state->in_sync, [&](NodeId id) { return !has(next.assignment.replicas, id); });
    const bool is_valid = !next.state->in_sync.empty() &&
                          std::ranges::all_of(next.assignment.adding, [&](NodeId id) { return at(id).is_live(); });
    if (is_valid) expected_[key] = next;
    is_exact_ =
        is_exact_ && std::ranges::none_of(next.assignment.adding, [&](NodeId id) { return at(id).failed.contains(key); });
    return send_request<zk::AlterReassignmentsAsked>(request, is_valid ? none : invalid_replica_assignment);
  }

  bool elect(const std::string& name, Key key, std::string_view type) {
    for (auto& [other, one] : expected_) {
      const bool is_chosen = one.state && (type == "periodic" || (type == "preferred" && other == key));
      if (is_chosen && has(one.state->in_sync, one.assignment.replicas[0])) one.state->leader = one.assignment.replicas[0];
    }
    now += std::chrono::minutes{10};
    if (type == "periodic") {
      step(*controller(), zk::Tick{});
      return true;
    }
    const bool is_unclean = type == "unclean";
    may_be_unclean_ |= is_unclean;
    protocol::ElectLeadersRequest request;
    request.election_type = static_cast<std::int8_t>(is_unclean);
    request.topic_partitions.emplace().push_back({name, {key.partition}});
    const NodeId before = stored_[key].state->leader;
    auto error = is_unclean ? eligible_leaders_not_available : preferred_leader_not_available;
    if (is_unclean ? before != no_node : before == stored_[key].assignment.replicas[0]) error = election_not_needed;
    expected_[key] = decide(key, expected_[key], is_unclean);
    return send_request<zk::ElectLeadersAsked>(request, expected_[key].state->leader == before ? error : none);
  }

  bool alter_isr(const std::string& name, Key key, const Operation& operation) {
    zk::LeaderAndIsr next = *stored_[key].state;
    const std::string_view stale = operation.word("stale");
    const Nodes& replicas = stored_[key].assignment.replicas;
    const NodeId id = replicas[operation.index("broker", replicas.size())];
    if (!is_reachable(next.leader, key) || restarted_.contains({key, next.leader}) || at(id).failed.contains(key)) return false;
    if (!has(next.in_sync, id)) next.in_sync.push_back(id);
    if (operation.flag("removes") && id != next.leader) std::erase(next.in_sync, id);
    next.recovery = {};
    const auto epoch = [&](NodeId of, bool is_stale) {
      return (is_migrated() ? quorum_epoch_of(of) : at(of).epoch.value()) - (is_stale ? 1 : 0);
    };
    protocol::AlterPartitionRequest request{next.leader.value(), epoch(next.leader, stale == "sender"), {{key.topic, {}}}};
    auto& change = request.topics[0].partitions.emplace_back();
    change.partition_index = key.partition;
    change.leader_epoch = next.leader_epoch.value() - (stale == "leader_epoch" ? 1 : 0);
    change.partition_epoch = next.partition_epoch - (stale == "partition_epoch" ? 1 : 0);
    for (const NodeId member : next.in_sync)
      change.new_isr_with_epochs.push_back({member.value(), epoch(member, stale == "member" && member == id)});
    auto error = has(next.in_sync, id) && (stale == "member" || !at(id).is_live()) ? ineligible_replica : none;
    if (stale == "partition_epoch") error = invalid_update_version;
    if (next == stored_[key].state) error = none;
    if (stale == "leader_epoch" || stale == "sender") error = stale == "sender" ? stale_broker_epoch : fenced_leader_epoch;
    if (error == none) expected_[key].state = next;
    if (!operation.flag("by_znode") || error != none || !is_exact_)
      return send_request<zk::AlterPartitionAsked>(request, error);
    next.controller_epoch = *controller()->controller->epoch();
    put(zk::state_path(name, PartitionIndex{key.partition}), zk::encode_state(next));
    notify(zk::isr_changes_path, zk::encode_partitions(std::array{zk::PartitionName{name, PartitionIndex{key.partition}}}));
    return true;
  }

  // ---- migration ----
  void commit(const raft::Records& records) {
    run_.expect(quorum_->replay(records, quorum_->image()->end_offset), "replay", "the quorum rejects its own records");
    quorum_->committed(quorum_->image()->end_offset);
  }
  template <class Request>
  Request::Response submit(const Request& request) {
    auto decision = quorum_->submit(request, now);
    if (!decision.records.empty()) commit(decision.records);
    return std::move(decision.response);
  }
  // -1 if the quorum has not registered the broker, and 0 without a quorum.
  std::int64_t quorum_epoch_of(NodeId id) {
    if (!quorum_) return 0;
    return quorum_->image()->brokers.contains(id) ? quorum_->image()->brokers.get(id)->epoch : -1;
  }

  bool migrate() {
    if (std::ranges::any_of(processes, [](const Process& one) { return !one.failed.empty(); })) return false;
    raft::ControllerSettings settings;
    settings.features = raft::supported_features();
    settings.migrates = true;
    quorum_.emplace(
        settings, schema_,
        raft::bootstrap_records({{std::string{raft::metadata_version_feature}, raft::metadata_version_default}}, schema_),
        Random{random.below(UINT64_MAX)});
    commit(quorum_->become_active(++quorum_epoch_, now));
    for (const NodeId id : {NodeId{broker_count}, NodeId{broker_count + 1}}) {
      at(id) = {.id = id, .migration = std::make_unique<broker::Migration>(broker::MigrationSettings{.node_id = id})};
      open_session(at(id));
    }
    step(quorum_leader(), broker::QuorumLed{quorum_epoch_, quorum_->image()->end_offset});
    return true;
  }

  // The operator waits only until the quorum's leader reports that the znodes are up to date.
  bool roll_back() {
    if (!is_migrated()) return false;
    publish();
    if (!quorum_leader().inbox.empty() || !quorum_leader().migration->is_up_to_date()) return false;
    compare_znodes();
    for (const NodeId id : {NodeId{broker_count}, NodeId{broker_count + 1}}) {
      expire(at(id));
      at(id) = {};
    }
    quorum_.reset();
    tree.remove(std::string{zk::controller_path});
    for (Process& process : processes) process.missed_requests = true;
    run_.result("rolled_back");
    return true;
  }

  void copy(Process& process, raft::Records records) {
    if (&process == &quorum_leader() && !is_migrated()) {
      (void)submit(raft::MigrationRequest{std::move(records)});
      next_producer_id_ = std::max(next_producer_id_, raft::producer_id_block);
      for (const auto& [name, key] : partitions()) {
        const zk::Partition copied = partition_of(quorum_->image()->find(key));
        run_.expect(copied.assignment == stored_[key].assignment, "copy", "the copy changes the replicas of {}", name);
        if (copied.state && stored_[key].state) check_change(name, *stored_[key].state, *copied.state, false);
      }
    }
    step(process, broker::MetadataCopied{});
  }

  void publish() {
    const auto before = std::exchange(quorum_leader().image, quorum_->image());
    broker::ImagePublished event{quorum_->image(), {}, !(before->brokers == quorum_->image()->brokers)};
    for (const char* name : {"a", "b"}) {
      if (before->find(name) != event.image->find(name) ||
          before->config_of(ConfigResource::topic, name) != event.image->config_of(ConfigResource::topic, name))
        event.topics.emplace_back(name);
    }
    step(quorum_leader(), event);
  }

  // The quorum learns of a broker's start or failure at another time than ZooKeeper.
  bool advance_all() {
    bool is_busy = advance();
    if (!quorum_) return is_busy;
    for (const Process& process : processes) {
      const raft::BrokerImage* const known = quorum_->image()->brokers.get(process.id);
      const bool is_current = known != nullptr && known->incarnation == process.incarnation;
      const bool is_active = known != nullptr && !known->fenced;
      if (process.migration || (process.is_live() ? is_current && is_active : !is_active)) continue;
      is_busy = true;
      if (!random.chance(1, 6)) continue;
      if (is_current || is_active) {
        (void)submit(protocol::BrokerHeartbeatRequest{
            process.id.value(), known->epoch, quorum_->image()->end_offset.value(), is_active, false, {}, {}, {}});
        continue;
      }
      protocol::BrokerRegistrationRequest request;
      request.broker_id = process.id.value();
      request.incarnation_id = process.incarnation;
      request.is_migrating_zk_broker = true;
      request.listeners.push_back({"PLAINTEXT", process.incarnation.to_string(), 1, 0});
      for (const auto& [name, levels] : raft::supported_features()) request.features.push_back({name, levels.min, levels.max});
      request.log_dirs = {Uuid{9, static_cast<std::uint64_t>(request.broker_id)}};
      now += std::chrono::minutes{1};
      (void)submit(request);
    }
    if (quorum_leader().image == quorum_->image()) return is_busy;
    if (random.chance(1, 3)) publish();
    return true;
  }

  // As a broker does, it repeats a controlled shutdown that was rejected with NOT_CONTROLLER. Returns whether it did.
  bool retry_shutdown() {
    const auto stopping = std::ranges::find_if(processes, &Process::is_stopping);
    if (stopping == processes.end() || is_exact_ || controller() == nullptr) return false;
    const auto is_rejected = [&](const zk::Answer& answer) {
      const auto* const response = std::get_if<protocol::ControlledShutdownResponse>(&answer.response);
      return answer.tag == tag_ && response != nullptr && response->error_code == to_wire(not_controller);
    };
    if (std::erase_if(answers, is_rejected) == 0) return false;
    run_.result("retried after NOT_CONTROLLER");
    return stop(*stopping, "controlled");
  }

  void settle() {
    // The migration retries a failed step at the next image.
    for (int images = quorum_ ? 3 : 1, steps = 0; images > 0; --images) {
      if (quorum_) publish();
      while (advance_all() || retry_shutdown()) {
        if (++steps == 20'000 && !run_.expect(false, "livelock", "the cluster does not become idle")) return;
      }
    }
    const auto live = std::ranges::count_if(processes, [](const Process& one) { return one.controller && one.is_live(); });
    if (live == 0 || !run_.expect(controller() != nullptr, "election", "no broker is the controller")) return;
    run_.expect(!quorum_ || live < broker_count || (is_migrated() && quorum_leader().migration->is_up_to_date()), "migration",
                "the migration is stuck");
    if (is_claimed() != is_migrated()) return;
    compare_idle_cluster();
    is_idle_ = true;
    may_be_unclean_ = false;
  }

  const raft::ConfigSchema& schema_;
  bool is_in_second_phase_ = false;
};

// It has the parameters of all the operations that it can start.
OperationKind overlap_kind(const std::vector<OperationKind>& others) {
  OperationKind kind{"overlap",
                     OperationKind::second_phase,
                     "starts the operation `during`, and injects a fault into the broker `target`; 0 is the controller",
                     {word("fault", {"pause", "kill", "disconnect", "misdirect", "write_isr"}),
                      number("target", 0, broker_count - 1, 60), number("fault_steps", 1, 100), flag("start_all", 50),
                      word("during", {"restart", "stop", "add_partition", "delete", "alter_isr", "reassign", "elect"})}};
  for (const OperationKind& other : others) {
    for (const Parameter& parameter : other.parameters) {
      if (std::ranges::count(kind.parameters, parameter.name, &Parameter::name) == 0) kind.parameters.push_back(parameter);
    }
  }
  return kind;
}

std::vector<OperationKind> operation_table() {
  const Parameter partition = number("partition", 0, 2);
  const Parameter replicas = number("replicas", 1, 3, 75);
  std::vector<OperationKind> kinds{
      {"start", 20, "registers a broker that is down", {flag("same_process", 15)}},
      {"restart", 3, "replaces a broker's registration", {flag("same_process", 15)}},
      {"stop",
       6,
       "stops a broker, or fails its replicas of partition 0",
       {word("how", {"crash", "controlled", "directory"}, 45)}},
      {"add_partition", 10, "creates a topic or adds a partition", {replicas}},
      {"delete", 4, "deletes a topic", {partition}},
      {"alter_isr",
       20,
       "adds or removes an ISR member",
       {partition, flag("removes", 20), flag("by_znode", 5),
        word("stale", {"none", "leader_epoch", "partition_epoch", "sender", "member"}, 15)}},
      {"reassign", 8, "starts, replaces or cancels a reassignment", {partition, replicas, flag("cancel", 25)}},
      {"elect", 5, "elects leaders", {partition, word("type", {"preferred", "unclean", "periodic"})}},
      {"configure",
       4,
       "sets unclean.leader.election.enable",
       {word("of", {"topic", "cluster", "broker"}), word("value", {"true", "false", "unset"})}},
      {"allocate_ids", 2, "allocates a block of producer ids"},
      {"migrate", 3, "starts the migration to KRaft, or rolls it back"},
  };
  for (OperationKind& kind : kinds) {
    kind.parameters.insert(kind.parameters.end(),
                           {number("broker", 0, broker_count - 1), word("topic", {"a", "b"}), number("steps", 0, 30, 35),
                            word("then", {"continue", "disconnect", "depose", "expire", "crash", "restart"}, 50)});
  }
  kinds.push_back(overlap_kind(kinds));
  return kinds;
}

void run_operations(ComponentRun& run) {
  static const auto parsed = broker::broker_config_from({});
  const broker::BrokerConfigSchema schema{parsed->config};
  Driver driver{run, schema};
  while (const Operation* operation = run.next()) driver.apply(*operation);
  driver.finish();
}

}  // namespace
}  // namespace zookeeper_search

const Component& zookeeper_component() {
  static const Component component{"zookeeper",
                                   "the ZooKeeper-mode controller, the brokers' metadata and the migration to KRaft",
                                   {"settings", 1, "", {number("in_flight", 1, 4), flag("unclean", 25)}},
                                   zookeeper_search::operation_table(),
                                   zookeeper_search::run_operations};
  return component;
}

}  // namespace squall::components
