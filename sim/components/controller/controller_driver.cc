#include "sim/components/controller/controller_driver.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>

#include "broker/config/config_schema.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/assign_replicas_to_dirs.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/elect_leaders.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/unregister_broker.h"
#include "core/protocol/messages/update_features.h"
#include "raft/metadata/record_version.h"
#include "sim/components/controller/controller_admin.h"

namespace squall::components::controller_search {
namespace {

constexpr Uuid unknown_topic{7, 7};

std::int32_t epoch_shift(const Operation& operation, std::string_view parameter) {
  const std::string_view choice = operation.word(parameter);
  return choice == "current" ? 0 : choice == "stale" ? -1 : 1;
}

// The names t.x and t_x collide.
std::string topic_name(std::int64_t index) { return index == 10 ? "t.x" : index == 11 ? "t_x" : fmt::format("t{}", index); }

template <class Map>
typename Map::key_type pick_key(const Map& map, const Operation& operation, std::string_view parameter) {
  return std::next(map.begin(), static_cast<std::ptrdiff_t>(operation.index(parameter, map.size())))->first;
}

class Driver {
 public:
  Driver(ComponentRun& run, Model& model, const raft::ConfigSchema& schema)
      : run_{run},
        model_{model},
        metadata_{model.metadata},
        pair_{run, model, schema},
        brokers_(static_cast<std::size_t>(run.settings().number("brokers"))) {
    std::iota(brokers_.begin(), brokers_.end(), 0);
    start_brokers();
    create_topic(topic_name(0), {run.settings().int32("partitions"), {0, 1, 2}}, 0);
    pair_.report_changes();
  }

  void apply(const Operation& operation) {
    if (!apply_admin_operation(run_, model_, pair_, operation)) dispatch(operation);
    pair_.check_invariants();
    pair_.report_changes();
  }

 private:
  struct NewPartitions {
    std::int32_t count = 0;
    Ids replicas;  // only their number counts in automatic placement
    bool automatic = false;
    bool validate_only = false;

    [[nodiscard]] Ids rotated(std::int32_t by) const {
      Ids ids = replicas;
      if (!ids.empty()) std::ranges::rotate(ids, ids.begin() + by % std::ssize(ids));
      return ids;
    }
  };

  void dispatch(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "register")
      return register_again(operation, operation.flag("same_incarnation"), operation.flag("wrong_cluster"));
    if (name == "restart_broker") return restart_broker(operation);
    if (name == "heartbeat") return single_heartbeat(operation);
    if (name == "controlled_shutdown") return controlled_shutdown(broker_of(operation), operation.number("metadata_lag"));
    if (name == "unregister") return unregister(broker_of(operation));
    if (name == "start_brokers") return start_brokers();
    if (name == "wait") return pass_time(operation);
    if (name == "catch_up") return catch_up();
    if (name == "update_feature") return update_feature(operation);
    if (name == "fail_directory") return fail_directory(broker_of(operation), operation.int32("directory"));
    if (name == "allocate_producer_ids") return allocate_producer_ids(operation);
    if (name == "delay_commits") return pair_.delay_commits(static_cast<std::size_t>(operation.number("decisions")));
    if (name == "snapshot") return pair_.snapshot();
    if (name == "failover") return pair_.failover(operation);
    if (name == "delete_topic" && !operation.flag("existing"))
      return delete_topic(topic_name(operation.number("topic")), operation.flag("by_id"));
    if (name == "create_topic") {
      const NewPartitions wanted = new_partitions(operation, operation.int32("partitions"), operation.number("replicas"));
      return create_topic(topic_name(operation.number("topic")), wanted, operation.number("min_isr"));
    }
    if (metadata_.partitions.empty()) {
      run_.result("skipped: creating a topic instead");
      return create_topic(topic_name(0), {1, {0, 1, 2}}, 0);
    }
    if (name == "delete_topic") return delete_topic(pick_key(metadata_.topics, operation, "topic"), operation.flag("by_id"));
    if (name == "add_partitions") return add_partitions(operation);
    if (name == "set_min_isr") return set_config(operation, min_isr_key, std::to_string(operation.number("value")));
    if (name == "set_unclean_election") return set_config(operation, unclean_key, std::string{operation.word("value")});
    const Key key = pick_key(metadata_.partitions, operation, "partition");
    if (name == "fence")
      return run_.result("{}", heartbeat({.broker = metadata_.partitions.at(key).leader, .want_fence = true}));
    if (name == "alter_partition") return alter_partition(operation, key);
    if (name == "elect") return elect(key, operation.word("type") == "unclean", operation.flag("all"));
    if (name == "assign_directory") return assign_directory(operation, key);
    if (name == "cancel_reassignment") return cancel_reassignment(operation, key);
    SQUALL_ASSERT(name == "reassign", "every operation has a handler");
    reassign(key, assignment(operation, operation.number("replicas")), operation.flag("keep_replication_factor"));
  }

  [[nodiscard]] Id broker_of(const Operation& operation) const { return brokers_[operation.index("broker", brokers_.size())]; }

  [[nodiscard]] Uuid topic_id(const std::string& name) const {
    return metadata_.topics.contains(name) ? metadata_.topics.at(name) : unknown_topic;
  }

  // The first `count` brokers of the permutation that `broker_order` selects.
  [[nodiscard]] Ids some_brokers(const Operation& operation, std::int64_t count) const {
    Ids chosen;
    auto order = static_cast<std::size_t>(operation.number("broker_order"));
    for (Ids rest = brokers_; !rest.empty() && std::ssize(chosen) < count; std::erase(rest, chosen.back())) {
      chosen.push_back(rest[order % rest.size()]);
      order /= rest.size();
    }
    return chosen;
  }

  [[nodiscard]] Ids assignment(const Operation& operation, std::int64_t count) const {
    Ids replicas = some_brokers(operation, count);
    const std::string_view invalid = operation.word("invalid");
    if (invalid == "duplicate") replicas.back() = replicas.front();
    if (invalid == "unknown_broker") replicas.back() = 9;
    return invalid == "empty" ? Ids{} : replicas;
  }

  [[nodiscard]] NewPartitions new_partitions(const Operation& operation, std::int32_t count, std::int64_t factor) const {
    return {count, assignment(operation, factor), operation.flag("automatic_placement"), operation.flag("validate_only")};
  }

  // True if both succeeded.
  bool check(std::int16_t server, ErrorCode model, std::string_view subject) {
    return run_.expect_equal(to_string(protocol::error_from_wire(server)), to_string(model), "error-code", subject) &&
           server == 0;
  }

  bool report(std::int16_t server, ErrorCode model, std::string_view subject) {
    run_.result("{} for {}", to_string(protocol::error_from_wire(server)), subject);
    return check(server, model, subject);
  }

  bool check_count(std::size_t server, std::size_t model = 1) {
    return run_.expect_equal(server, model, "response", "results");
  }

  Broker new_incarnation() {
    return {pair_.last_offset() + 1, ++incarnations_, run_.settings().number("directories") == 1 ? Ids{1} : Ids{1, 2}};
  }

  void register_broker(Id id, const Broker& process, std::int64_t previous_epoch, bool wrong_cluster = false) {
    protocol::BrokerRegistrationRequest request;
    request.broker_id = id;
    request.cluster_id = wrong_cluster ? "other" : cluster_id;
    request.incarnation_id = {1, process.incarnation};
    request.listeners.push_back({"PLAINTEXT", "broker", static_cast<std::uint16_t>(process.incarnation), 0});
    for (const auto& [name, levels] : features_of(process.outdated)) request.features.push_back({name, levels.min, levels.max});
    request.rack = std::to_string(id / 2);
    for (const Id directory : process.directories) request.log_dirs.push_back(directory_id(id, directory));
    request.previous_broker_epoch = previous_epoch;
    const auto response = pair_.submit(request);
    const ErrorCode error =
        wrong_cluster ? ErrorCode::inconsistent_cluster_id : model_.register_broker(id, process, previous_epoch);
    if (report(response.error_code, error, fmt::format("registration of broker {}", id))) {
      run_.expect_equal(response.broker_epoch, model_.epoch_of(id), "response", "broker epoch");
    }
    pair_.compare();
  }

  void register_again(const Operation& operation, bool same_incarnation, bool wrong_cluster) {
    const Id id = broker_of(operation);
    Broker process = new_incarnation();
    process.outdated = operation.flag("outdated");
    if (!same_incarnation && operation.word("directories") == "one_replaced") process.directories.back() = 3;
    if (metadata_.brokers.contains(id)) {
      const Broker& known = metadata_.brokers.at(id);
      const bool unchanged = same_incarnation || operation.word("directories") == "unchanged";
      if (unchanged && !known.directories.empty()) process.directories = known.directories;
      if (same_incarnation) process.incarnation = known.incarnation;
    }
    const std::string_view previous = operation.word("previous_shutdown");
    register_broker(id, process, previous == "unclean" ? -1 : model_.epoch_of(id) - (previous == "clean" ? 0 : 1),
                    wrong_cluster);
  }

  void restart_broker(const Operation& operation) {
    heartbeat({.broker = broker_of(operation), .want_fence = true, .want_shutdown = true});
    register_again(operation, false, false);
    if (!operation.flag("stay_fenced")) heartbeat({.broker = broker_of(operation)});
  }

  void start_brokers() {
    run_.result("started");
    for (const Id id : brokers_) {
      if (!metadata_.brokers.contains(id) || metadata_.brokers.at(id).shutting_down)
        register_broker(id, new_incarnation(), model_.epoch_of(id));
      if (!model_.is_active(id)) heartbeat({.broker = id});
    }
  }

  void unregister(Id id) {
    const auto response = pair_.submit(protocol::UnregisterBrokerRequest{id});
    report(response.error_code, model_.unregister(id), fmt::format("broker {}", id));
    pair_.compare();
  }

  // Returns the outcome as one word.
  std::string_view heartbeat(const Heartbeat& wanted, std::int32_t shift = 0) {
    const Id id = wanted.broker;
    if (id == nobody || run_.mismatch()) return "skipped";
    const std::int64_t offset =
        std::max(pair_.last_offset() - wanted.lag, model_.sessions.contains(id) ? model_.sessions[id].offset : -1);
    protocol::BrokerHeartbeatRequest request{
        id, model_.epoch_of(id) + shift, offset, wanted.want_fence, wanted.want_shutdown, {}, {}, {}};
    for (const Id directory : wanted.failed_directories) request.offline_log_dirs.push_back(directory_id(id, directory));
    const auto response = pair_.submit(request);
    if (!check(response.error_code, model_.check_epoch(id, request.broker_epoch), "heartbeat")) {
      pair_.compare();
      return to_string(protocol::error_from_wire(response.error_code));
    }
    const Model::Shutdown step = model_.heartbeat(wanted, offset);
    if (step == Model::Shutdown::started) model_.sessions[id].shutdown_offset = pair_.last_offset();
    run_.expect_equal(response.should_shut_down, step == Model::Shutdown::permitted, "response", "should_shut_down");
    run_.expect_equal(response.is_fenced, !model_.is_unfenced(id), "response", "is_fenced");
    run_.expect_equal(response.is_caught_up, offset >= request.broker_epoch, "response", "is_caught_up");
    pair_.compare();
    if (response.should_shut_down) return "stopped";
    return response.is_fenced ? "fenced" : model_.is_active(id) ? "active" : "shutting_down";
  }

  void single_heartbeat(const Operation& operation) {
    const std::string_view want = operation.word("want");
    const Heartbeat wanted{broker_of(operation), want == "fence" || want == "both", want == "shutdown" || want == "both",
                           operation.number("metadata_lag")};
    run_.result("{} (broker {})", heartbeat(wanted, epoch_shift(operation, "broker_epoch")), wanted.broker);
  }

  void controlled_shutdown(Id id, std::int64_t lag) {
    heartbeat({.broker = id, .want_shutdown = true});
    for (const Id other : brokers_) {
      if (model_.is_active(other)) heartbeat({.broker = other, .lag = lag});
    }
    run_.result("{} (broker {})", heartbeat({.broker = id, .want_shutdown = true}), id);
  }

  void fail_directory(Id id, Id directory) {
    // A broker that loses its last directory exits.
    if (!metadata_.brokers.contains(id) || minus(metadata_.brokers.at(id).directories, {directory}).empty())
      return run_.result("skipped");
    run_.result("{} (broker {})",
                heartbeat({.broker = id, .want_fence = !model_.is_unfenced(id), .failed_directories = {directory}}), id);
  }

  void pass_time(const Operation& operation) {
    constexpr std::int64_t steps_ms[] = {2'000, session_ms - 1, session_ms + 1, election_interval_ms};
    model_.now_ms += steps_ms[operation.number("time")];
    const Ids silent = some_brokers(operation, operation.number("silent_brokers"));
    for (const Id id : minus(brokers_, silent)) {
      if (model_.is_active(id)) heartbeat({.broker = id});
    }
    pair_.run_periodic_tasks();
    run_.result("now {} ms, silent {}", model_.now_ms, silent);
  }

  // Returns the last error code.
  ErrorCode propose(Id sender, std::int32_t shift, const std::vector<IsrProposal>& proposals) {
    protocol::AlterPartitionRequest request{sender, model_.epoch_of(sender) + shift, {}};
    for (const IsrProposal& proposal : proposals) {
      const Uuid topic = topic_id(proposal.key.topic);
      if (request.topics.empty() || request.topics.back().topic_id != topic) request.topics.push_back({topic, {}});
      protocol::alter_partition_request::PartitionData data{
          proposal.key.index, proposal.leader_epoch, {}, {}, static_cast<std::int8_t>(proposal.recovering), proposal.epoch};
      // Members keep the server's order, because Kafka counts a reordered ISR as a change.
      const raft::PartitionImage* current = pair_.find(proposal.key);
      const Ids known = current != nullptr ? current->in_sync_replicas.ids() : Ids{};
      for (const Id id : sorted(known) == sorted(proposal.isr) ? known : proposal.isr) {
        if (proposal.broker_epochs.empty()) {
          data.new_isr.push_back(id);
        } else {
          data.new_isr_with_epochs.push_back({id, proposal.broker_epochs.at(id)});
        }
      }
      request.topics.back().partitions.push_back(data);
    }
    const auto response = pair_.submit(request);
    std::vector<protocol::alter_partition_response::PartitionData> results;
    for (const auto& topic : response.topics) results.insert(results.end(), topic.partitions.begin(), topic.partitions.end());
    ErrorCode error = model_.check_epoch(sender, request.broker_epoch);
    const bool accepted = check(response.error_code, error, "AlterPartition") && check_count(results.size(), proposals.size());
    for (std::size_t at = 0; accepted && at < results.size(); ++at) {
      error = model_.alter_partition(sender, proposals[at]);
      run_.expect_equal(results[at].partition_index, proposals[at].key.index, "response", "partition index");
      if (!check(results[at].error_code, error, "AlterPartition")) continue;
      const Partition& partition = metadata_.partitions.at(proposals[at].key);
      Partition returned = partition;
      returned.leader = results[at].leader_id;
      returned.leader_epoch = results[at].leader_epoch;
      returned.epoch = results[at].partition_epoch;
      returned.isr = sorted(results[at].isr);
      returned.recovering = results[at].leader_recovery_state != 0;
      run_.expect_equal(returned, partition, "response", "AlterPartition");
    }
    pair_.compare();
    return error;
  }

  void alter_partition(const Operation& operation, const Key& key) {
    const Partition& partition = metadata_.partitions.at(key);
    const auto one_of = [&](const Ids& ids) { return ids.empty() ? ids : Ids{ids[operation.index("replica", ids.size())]}; };
    const std::string_view change = operation.word("isr");
    const std::string_view invalid = operation.word("invalid");
    const Id sender = partition.leader == nobody || invalid == "sender" ? one_of(partition.replicas)[0] : partition.leader;
    Ids isr = change == "all" ? partition.replicas : change == "only_leader" ? Ids{sender} : partition.isr;
    if (change == "remove" || change == "swap") isr = minus(isr, one_of(minus(isr, {sender})));
    if (change == "add" || change == "swap") isr = plus(isr, one_of(minus(partition.replicas, partition.isr)));
    if (invalid == "empty") isr.clear();
    if (invalid == "duplicate") isr.push_back(sender);
    if (invalid == "not_replica") isr = plus(isr, one_of(minus(brokers_, partition.replicas)));
    if (invalid == "without_leader") std::erase(isr, sender);
    IsrProposal proposal{key, isr, partition.leader_epoch + epoch_shift(operation, "leader_epoch"),
                         partition.epoch + epoch_shift(operation, "partition_epoch"), operation.flag("recovering")};
    if (invalid == "topic") proposal.key.topic = "unknown";
    if (invalid == "partition") proposal.key.index = partition_count(key.topic);
    if (!operation.flag("version_2")) {
      for (const Id id : isr) proposal.broker_epochs[id] = model_.epoch_of(id);
      for (const Id id : one_of(isr)) proposal.broker_epochs[id] += epoch_shift(operation, "replica_epoch");
    }
    const ErrorCode error = propose(sender, epoch_shift(operation, "broker_epoch"), {proposal});
    run_.result("{} for ISR {} of {} from broker {}", to_string(error), isr, proposal.key, sender);
  }

  void catch_up() {
    std::map<Id, std::vector<IsrProposal>> by_leader;
    for (const auto& [key, partition] : metadata_.partitions) {
      if (partition.leader == nobody) continue;
      Ids isr = sorted(partition.replicas);
      std::erase_if(isr, [&](Id id) { return !model_.can_serve(partition, id); });
      if (isr != partition.isr) by_leader[partition.leader].push_back({key, isr, partition.leader_epoch, partition.epoch});
    }
    for (const auto& [leader, proposals] : by_leader) propose(leader, 0, proposals);
    run_.result("proposed by {} leaders", by_leader.size());
  }

  void elect(const Key& chosen, bool unclean, bool all) {
    protocol::ElectLeadersRequest request;
    request.election_type = static_cast<std::int8_t>(unclean);
    request.topic_partitions->push_back({chosen.topic, {chosen.index}});
    if (all) request.topic_partitions.reset();
    const auto response = pair_.submit(request);
    std::map<Key, std::int16_t> errors;
    for (const auto& topic : response.replica_election_results) {
      for (const auto& result : topic.partition_result) errors[{topic.topic, result.partition_id}] = result.error_code;
    }
    for (const auto& [key, partition] : metadata_.partitions) {
      if (!all && key != chosen) continue;
      const ErrorCode error = model_.elect(key, unclean ? Election::unclean : Election::preferred);
      if (key == chosen) run_.result("{} for {}", to_string(error), key);
      const bool listed = !all || error != ErrorCode::election_not_needed;
      if (check_count(errors.count(key), listed ? 1 : 0) && listed) check(errors[key], error, text_of(key));
    }
    pair_.compare();
  }

  void cancel_reassignment(const Operation& operation, const Key& otherwise) {
    const auto candidates = metadata_.reassigning();
    reassign(candidates.empty() ? otherwise : pick_key(candidates, operation, "partition"), std::nullopt, false);
  }

  void reassign(const Key& key, const std::optional<Ids>& replicas, bool keep_factor) {
    protocol::AlterPartitionReassignmentsRequest request;
    request.allow_replication_factor_change = !keep_factor;
    request.topics.push_back({key.topic, {{key.index, replicas}}});
    const auto results = pair_.submit(request).responses;
    if (!check_count(results.size()) || !check_count(results[0].partitions.size())) return;
    const ErrorCode error = replicas ? model_.reassign(key, *replicas, keep_factor) : model_.cancel_reassignment(key);
    report(results[0].partitions[0].error_code, error, replicas ? fmt::format("{} to {}", key, *replicas) : text_of(key));
    pair_.compare();
    pair_.compare_listed_reassignments();
  }

  void assign_directory(const Operation& operation, const Key& key) {
    const Id id = broker_of(operation);
    const Id directory =
        operation.flag("lost") ? lost_directory : std::min(operation.int32("directory"), run_.settings().int32("directories"));
    protocol::AssignReplicasToDirsRequest request{id, model_.epoch_of(id) + epoch_shift(operation, "broker_epoch"), {}};
    request.directories.push_back({directory_id(id, directory), {}});
    request.directories[0].topics.push_back({topic_id(key.topic), {{key.index}}});
    const auto response = pair_.submit(request);
    const auto& results = response.directories;
    const ErrorCode error =
        metadata_.has_directories() ? model_.check_epoch(id, request.broker_epoch) : ErrorCode::unsupported_version;
    const std::string subject = fmt::format("{} on broker {}", key, id);
    if (error != ErrorCode::none || response.error_code != 0) {
      report(response.error_code, error, subject);
    } else if (check_count(results.size()) && check_count(results[0].topics.size()) &&
               check_count(results[0].topics[0].partitions.size())) {
      report(results[0].topics[0].partitions[0].error_code, model_.assign_directory(key, id, directory), subject);
    }
    pair_.compare();
  }

  void set_config(const Operation& operation, const char* name, const std::string& text) {
    const std::string_view scope = operation.word("scope");
    const auto value = text == "0" || text == "delete" ? std::nullopt : std::optional{text};
    if (scope == "broker" && !metadata_.brokers.contains(0)) return run_.result("skipped");
    ConfigKey key{broker_resource, scope == "broker" ? "0" : "", name};
    if (scope == "topic") key = {topic_resource, pick_key(metadata_.topics, operation, "topic"), name};
    protocol::IncrementalAlterConfigsRequest request{{}, operation.flag("validate_only")};
    request.resources.push_back({key.type, key.resource, {{name, static_cast<std::int8_t>(value ? 0 : 1), value}}});
    auto& edits = request.resources[0].configs;
    ErrorCode error = ErrorCode::invalid_config;
    if (operation.flag("invalid_edit")) {
      edits.insert(operation.word("invalid_edit") == "before" ? edits.begin() : edits.end(), {"compression.type", 0, "x"});
    } else {
      error = request.validate_only ? Model{model_}.set_config(key, value) : model_.set_config(key, value);
    }
    const auto results = pair_.submit(request).responses;
    if (check_count(results.size())) report(results[0].error_code, error, fmt::format("{} '{}'", scope, key.resource));
    pair_.compare_with_higher_epochs();
  }

  void update_feature(const Operation& operation) {
    const std::string_view change = operation.word("change");
    protocol::UpdateFeaturesRequest request;
    request.validate_only = operation.flag("validate_only");
    auto& update = request.feature_updates.emplace_back();
    Model after = model_;
    ErrorCode error = ErrorCode::none;
    if (change == "upgrade_metadata") {
      update.feature = raft::metadata_version_feature;
      update.max_version_level = after.metadata.version = std::max(metadata_.version, raft::metadata_version_default);
    } else {
      update.feature = raft::elr_version_feature;
      update.max_version_level = static_cast<std::int16_t>(change == "enable_elr");
      if (change == "disable_elr" && metadata_.elr) update.upgrade_type = 2;  // safe downgrade
      error = after.set_elr(change == "enable_elr");
    }
    if (!request.validate_only) metadata_ = after.metadata;
    report(pair_.submit(request).error_code, error, fmt::format("{}={}", update.feature, update.max_version_level));
    pair_.compare_with_higher_epochs();
  }

  [[nodiscard]] std::int32_t partition_count(const std::string& topic) const {
    std::int32_t count = 0;
    while (metadata_.partitions.contains({topic, count})) ++count;
    return count;
  }

  [[nodiscard]] ErrorCode placement_error(const NewPartitions& wanted, std::int16_t server) const {
    const bool any_active =
        std::ranges::any_of(wanted.automatic ? brokers_ : wanted.replicas, [&](Id id) { return model_.is_active(id); });
    if (!wanted.automatic) return any_active ? model_.check_assignment(wanted.replicas) : ErrorCode::invalid_replica_assignment;
    // Kafka may or may not count a broker that is fenced after a controlled shutdown.
    const auto usable = std::ranges::count_if(metadata_.brokers, [&](const auto& entry) {
      return !entry.second.shutting_down || (entry.second.fenced && server == 0);
    });
    return any_active && !wanted.replicas.empty() && std::ssize(wanted.replicas) <= usable
               ? ErrorCode::none
               : ErrorCode::invalid_replication_factor;
  }

  void place(const std::string& topic, const NewPartitions& wanted) {
    const std::int32_t first = partition_count(topic);
    for (std::int32_t index = 0; index < wanted.count; ++index) {
      const Key key{topic, first + index};
      const raft::PartitionImage* found = pair_.find(key);
      if (!run_.expect(found != nullptr, "topics", "{} was not created", key)) return;
      const Ids replicas = wanted.automatic ? found->replicas.ids() : wanted.rotated(index);
      const bool valid = replicas.size() == wanted.replicas.size() && model_.check_assignment(replicas) == ErrorCode::none;
      run_.expect(valid && (!wanted.automatic || is_well_placed(model_, replicas)), "placement", "{} is placed on {}", key,
                  replicas);
      model_.add_partition(key, replicas);
    }
  }

  void create_topic(const std::string& name, const NewPartitions& wanted, std::int64_t min_isr) {
    protocol::CreateTopicsRequest request;
    request.validate_only = wanted.validate_only;
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = wanted.automatic ? wanted.count : -1;
    topic.replication_factor = static_cast<std::int16_t>(wanted.automatic ? std::ssize(wanted.replicas) : -1);
    for (std::int32_t index = 0; !wanted.automatic && index < wanted.count; ++index)
      topic.assignments.push_back({index, wanted.rotated(index)});
    if (min_isr > 0) topic.configs.push_back({min_isr_key, std::to_string(min_isr)});
    const auto results = pair_.submit(request).topics;
    if (!check_count(results.size())) return;
    ErrorCode error = placement_error(wanted, results[0].error_code);
    if (name.ends_with('x') && metadata_.topics.contains(name == "t.x" ? "t_x" : "t.x"))
      error = ErrorCode::invalid_topic_exception;
    if (metadata_.topics.contains(name)) error = ErrorCode::topic_already_exists;
    if (report(results[0].error_code, error, name) && !wanted.validate_only) {
      run_.expect(topic_ids_.insert(results[0].topic_id).second, "topics", "{} reuses a topic id", name);
      run_.expect_equal(results[0].num_partitions, wanted.count, "response", "partitions");
      run_.expect_equal(results[0].replication_factor, std::ssize(wanted.replicas), "response", "replication factor");
      metadata_.topics[name] = results[0].topic_id;
      if (min_isr > 0) metadata_.configs[{topic_resource, name, min_isr_key}] = std::to_string(min_isr);
      place(name, wanted);
    }
    pair_.compare();
  }

  void add_partitions(const Operation& operation) {
    const std::string name = pick_key(metadata_.topics, operation, "topic");
    // Squall: the factor leaves out replicas that a reassignment is removing. Kafka counts them.
    const Ids first = minus(metadata_.partitions.at({name, 0}).replicas, metadata_.partitions.at({name, 0}).removing);
    NewPartitions wanted = new_partitions(operation, operation.int32("count"), std::ssize(first));
    protocol::CreatePartitionsRequest request{{}, 0, wanted.validate_only};
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.count = partition_count(name) + wanted.count;
    for (std::int32_t index = 0; index < wanted.count; ++index) topic.assignments->push_back({wanted.rotated(index)});
    if (wanted.automatic) {
      topic.assignments.reset();
      wanted.replicas = first;
    }
    const auto results = pair_.submit(request).results;
    if (!check_count(results.size())) return;
    const ErrorCode error = wanted.count == 0 ? ErrorCode::invalid_partitions : placement_error(wanted, results[0].error_code);
    if (report(results[0].error_code, error, name) && !wanted.validate_only) place(name, wanted);
    pair_.compare();
  }

  void delete_topic(const std::string& name, bool by_id) {
    protocol::DeleteTopicsRequest request;
    request.topics.push_back({by_id ? std::nullopt : std::optional{name}, by_id ? topic_id(name) : Uuid{}});
    const auto results = pair_.submit(request).responses;
    const ErrorCode unknown = by_id ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition;
    if (check_count(results.size()))
      report(results[0].error_code, metadata_.topics.contains(name) ? ErrorCode::none : unknown, name);
    model_.delete_topic(name);
    pair_.compare();
  }

  void allocate_producer_ids(const Operation& operation) {
    const Id id = broker_of(operation);
    const protocol::AllocateProducerIdsRequest request{id, model_.epoch_of(id) + epoch_shift(operation, "broker_epoch")};
    const auto block = pair_.submit(request);
    if (report(block.error_code, model_.check_epoch(id, request.broker_epoch),
               fmt::format("ids from {}", block.producer_id_start))) {
      run_.expect(block.producer_id_start >= metadata_.next_producer_id && block.producer_id_len > 0, "producer-ids",
                  "the block is empty, or starts below the first unused id, {}", metadata_.next_producer_id);
      metadata_.next_producer_id = block.producer_id_start + block.producer_id_len;
    }
    pair_.compare();
  }

  ComponentRun& run_;
  Model& model_;
  Metadata& metadata_;
  ControllerPair pair_;
  Ids brokers_;
  std::set<Uuid> topic_ids_;
  std::uint64_t incarnations_ = 0;
};

}  // namespace

void run_operations(ComponentRun& run) {
  const Operation& settings = run.settings();
  Model model;
  model.static_configs[min_isr_key] = std::to_string(settings.number("min_isr"));
  model.static_configs[unclean_key] = settings.flag("unclean_election") ? "true" : "false";
  model.metadata.version = static_cast<std::int16_t>(std::stoi(std::string{settings.word("metadata_version")}));
  model.set_elr(model.metadata.supports_elr() && !settings.flag("without_elr"));
  const auto parsed = broker::broker_config_from(model.static_configs);
  SQUALL_ASSERT(parsed.has_value(), "the controller's configuration is valid");
  const broker::BrokerConfigSchema schema{parsed->config};
  Driver driver{run, model, schema};
  while (const Operation* operation = run.next()) driver.apply(*operation);
}

}  // namespace squall::components::controller_search
