#include "sim/components/controller/controller_model.h"

#include <algorithm>

namespace squall::components::controller_search {

bool has(const Ids& ids, Id id) { return std::ranges::find(ids, id) != ids.end(); }

Ids minus(Ids ids, const Ids& others) {
  for (const Id id : others) std::erase(ids, id);
  return ids;
}

Ids plus(Ids ids, const Ids& others) {
  for (const Id id : others) {
    if (!has(ids, id)) ids.push_back(id);
  }
  return ids;
}

Ids sorted(Ids ids) {
  std::ranges::sort(ids);
  return ids;
}

Id Partition::directory_of(Id broker) const {
  for (std::size_t at = 0; at < directories.size(); ++at) {
    if (replicas[at] == broker) return directories[at];
  }
  return unassigned_directory;
}

std::map<Key, Partition> Metadata::reassigning() const {
  std::map<Key, Partition> found;
  for (const auto& entry : partitions) {
    if (entry.second.is_reassigning()) found.insert(entry);
  }
  return found;
}

std::int64_t Model::epoch_of(Id broker) const {
  return metadata.brokers.contains(broker) ? metadata.brokers.at(broker).epoch : -1;
}

ErrorCode Model::check_epoch(Id broker, std::int64_t epoch) const {
  return epoch >= 0 && epoch == epoch_of(broker) ? ErrorCode::none : ErrorCode::stale_broker_epoch;
}

bool Model::is_unfenced(Id broker) const { return metadata.brokers.contains(broker) && !metadata.brokers.at(broker).fenced; }

bool Model::is_active(Id broker) const { return is_unfenced(broker) && !metadata.brokers.at(broker).shutting_down; }

bool Model::is_online(Id broker, Id directory) const {
  const Ids& online = metadata.brokers.at(broker).directories;
  return directory != lost_directory && (directory == unassigned_directory || online.empty() || has(online, directory));
}

bool Model::can_serve(const Partition& partition, Id broker) const {
  return is_active(broker) && is_online(broker, partition.directory_of(broker));
}

bool Model::has_session(Id broker, std::int64_t grace_ms) const {
  return sessions.contains(broker) && now_ms < sessions.at(broker).contact_ms + session_ms + grace_ms;
}

const std::string& Model::config(const std::string& topic, const char* name) const {
  auto found = metadata.configs.find({topic_resource, topic, name});
  if (found == metadata.configs.end()) found = metadata.configs.find({broker_resource, "", name});
  return found == metadata.configs.end() ? static_configs.at(name) : found->second;
}

// Squall: the cap is the partition's own replica count, as on its leader. Kafka's controller uses partition 0's.
std::size_t Model::min_isr(const Key& key) const {
  return std::min<std::size_t>(std::stoul(config(key.topic, min_isr_key)), metadata.partitions.at(key).replicas.size());
}

Election Model::default_election(const Key& key) const {
  return config(key.topic, unclean_key) == "true" ? Election::unclean : Election::clean;
}

ErrorCode Model::check_assignment(const Ids& replicas) const {
  const bool registered = std::ranges::all_of(replicas, [&](Id id) { return metadata.brokers.contains(id); });
  return registered && !replicas.empty() && plus({}, replicas) == replicas ? ErrorCode::none
                                                                           : ErrorCode::invalid_replica_assignment;
}

// Squall: a partition from before KIP-858 gets directories only when its replicas change or one reports its directory.
void Model::set_replicas(Partition& partition, const Ids& replicas) const {
  Ids directories;
  for (const Id id : replicas) {
    if (!partition.directories.empty() && has(partition.replicas, id)) {
      directories.push_back(partition.directory_of(id));
    } else if (metadata.has_directories()) {
      const bool has_one = metadata.brokers.contains(id) && metadata.brokers.at(id).directories.size() == 1;
      directories.push_back(has_one ? metadata.brokers.at(id).directories.front() : unassigned_directory);
    }
  }
  partition.isr = minus(partition.isr, minus(partition.replicas, replicas));
  partition.replicas = replicas;
  partition.directories = directories;
}

void Model::choose_leader(Partition& partition, Election election) const {
  const Ids order =
      plus({election == Election::preferred ? partition.replicas.front() : nobody, partition.leader}, partition.replicas);
  const auto first_of = [&](const Ids& candidates) {
    for (const Id id : order) {
      if (has(candidates, id) && has(partition.replicas, id) && can_serve(partition, id)) return id;
    }
    return nobody;
  };
  const Ids complete = partition.isr.empty() ? partition.elr : partition.isr;
  partition.leader = first_of(complete);
  if (partition.leader != nobody) {
    partition.isr = plus(partition.isr, {partition.leader});
    std::erase(partition.elr, partition.leader);
    return;
  }
  if (complete.empty()) partition.leader = first_of(partition.last_leader);
  if (partition.leader == nobody && election == Election::unclean) partition.leader = first_of(partition.replicas);
  if (partition.leader == nobody) return;
  partition.isr = {partition.leader};
  partition.elr.clear();
  partition.recovering = true;
}

Partition Model::changed(const Key& key, Partition target, Election election, Id crashed) const {
  const Partition& before = metadata.partitions.at(key);
  const Ids staying = minus(target.replicas, target.removing);
  const bool lowers_factor = staying.size() < minus(target.replicas, target.adding).size();
  if (target.is_reassigning() && minus(lowers_factor ? staying : target.adding, target.isr).empty()) {
    if (!target.removing.empty()) set_replicas(target, staying);
    target.adding.clear();
    target.removing.clear();
  }
  target.elr = sorted(minus(plus(before.elr, before.isr), plus(target.isr, {crashed})));
  std::erase_if(target.elr, [&](Id id) { return !has(target.replicas, id); });
  // Squall: a partition with an empty ISR keeps its ELR and its last leader after the feature is disabled.
  if (!metadata.elr && !before.isr.empty()) target.elr = target.last_leader = {};
  choose_leader(target, election);
  if (target.isr.size() >= (metadata.elr ? min_isr(key) : 1)) target.elr.clear();
  // Squall: a lost replica is recreated empty once another one leads.
  if (!target.isr.empty()) std::erase_if(target.elr, [&](Id id) { return target.directory_of(id) == lost_directory; });
  if (target.isr.empty() && !metadata.elr) target.isr = before.isr;
  if (target.leader != nobody) {
    target.last_leader.clear();
  } else if (target.isr.empty() && !before.isr.empty()) {
    // Squall: the last ISR member counts as the last leader of a partition that was leaderless already.
    target.last_leader = before.leader == nobody ? before.isr : Ids{before.leader};
  }
  const bool shrink_needs_epoch = metadata.version < 12 && !minus(before.isr, target.isr).empty();  // KAFKA-15021
  if (target.leader != before.leader || !minus(before.replicas, target.replicas).empty() || shrink_needs_epoch)
    ++target.leader_epoch;
  if (target != before) ++target.epoch;
  return target;
}

void Model::leave(const Key& key, Id broker, bool crashed) {
  Partition target = metadata.partitions.at(key);
  if (std::erase(target.isr, broker) == 0 && !(crashed && has(target.elr, broker))) return;
  metadata.partitions.at(key) = changed(key, target, default_election(key), crashed ? broker : nobody);
}

void Model::leave_all(Id broker, bool crashed) {
  for (const auto& entry : metadata.partitions) leave(entry.first, broker, crashed);
}

void Model::activate(std::int64_t last_offset) {
  sessions.clear();
  for (const auto& [id, broker] : metadata.brokers) {
    if (!broker.fenced) sessions[id] = {now_ms, -1, last_offset};
  }
}

ErrorCode Model::register_broker(Id id, Broker broker, std::int64_t previous_epoch) {
  if (!metadata.has_directories()) broker.directories.clear();
  // Squall: a broker in controlled shutdown may be replaced at once, and registration starts a session.
  if (has_session(id) && metadata.brokers.at(id).incarnation != broker.incarnation && !metadata.brokers.at(id).shutting_down)
    return ErrorCode::duplicate_broker_registration;
  if (!metadata.accepts(broker.outdated)) return ErrorCode::unsupported_version;
  Broker& known = metadata.brokers[id];
  if (known.incarnation == broker.incarnation) {
    known.directories = broker.directories;
    known.outdated = broker.outdated;
  } else {
    const bool crashed = check_epoch(id, previous_epoch) != ErrorCode::none;
    // Squall: the first registration after an unregistration changes no partition.
    const bool was_registered = known.epoch >= 0;
    known = broker;
    if (was_registered) leave_all(id, crashed);
    sessions.erase(id);
  }
  sessions[id].contact_ms = now_ms;
  return ErrorCode::none;
}

ErrorCode Model::unregister(Id id) {
  if (metadata.brokers.erase(id) == 0) return ErrorCode::broker_id_not_registered;
  sessions.erase(id);
  leave_all(id, true);
  return ErrorCode::none;
}

void Model::fence(Id id) {
  metadata.brokers.at(id).fenced = true;
  leave_all(id);
}

Model::Shutdown Model::heartbeat(const Heartbeat& request, std::int64_t offset) {
  const Id id = request.broker;
  Broker& broker = metadata.brokers.at(id);
  Session& session = sessions[id];
  session.contact_ms = now_ms;
  session.offset = offset;
  const bool leads = std::ranges::any_of(metadata.partitions, [&](const auto& entry) { return entry.second.leader == id; });
  if (leads && (broker.shutting_down || (request.want_shutdown && !request.want_fence))) {
    broker.shutting_down = true;
    leave_all(id);
    return Shutdown::started;
  }
  const auto lags = [&](const auto& other) { return is_active(other.first) && other.second.offset < session.shutdown_offset; };
  if (broker.shutting_down && !broker.fenced ? std::ranges::none_of(sessions, lags) : request.want_shutdown) {
    if (!broker.fenced) fence(id);
    sessions.erase(id);
    return Shutdown::permitted;
  }
  if (is_active(id) && request.want_fence) {
    fence(id);
  } else if (broker.fenced && !broker.shutting_down && !request.want_fence && offset >= broker.epoch) {
    broker.fenced = false;
    for (auto& [key, partition] : metadata.partitions) {
      if (partition.leader == nobody) partition = changed(key, partition, default_election(key));
    }
  } else if (const Ids online = minus(broker.directories, request.failed_directories); online != broker.directories) {
    // Squall: a heartbeat that changes the broker's state leaves failed directories to the next one.
    broker.directories = online;
    for (const auto& [key, partition] : metadata.partitions) {
      if (has(request.failed_directories, partition.directory_of(id))) leave(key, id);
    }
  }
  return Shutdown::unchanged;
}

ErrorCode Model::alter_partition(Id sender, const IsrProposal& proposal) {
  if (!metadata.topics.contains(proposal.key.topic)) return ErrorCode::unknown_topic_id;
  if (!metadata.partitions.contains(proposal.key)) return ErrorCode::unknown_topic_or_partition;
  Partition& partition = metadata.partitions.at(proposal.key);
  const Ids& isr = proposal.isr;
  if (proposal.leader_epoch > partition.leader_epoch || proposal.epoch > partition.epoch) return ErrorCode::not_controller;
  if (proposal.leader_epoch < partition.leader_epoch) return ErrorCode::fenced_leader_epoch;
  if (sender != partition.leader) return ErrorCode::invalid_request;
  if (proposal.epoch < partition.epoch) return ErrorCode::invalid_update_version;
  if (!has(isr, sender) || plus({}, isr) != isr || !minus(isr, partition.replicas).empty()) return ErrorCode::invalid_request;
  if (proposal.recovering && (isr.size() > 1 || !partition.recovering)) return ErrorCode::invalid_request;
  for (const Id id : isr) {
    const bool wrong_epoch = proposal.broker_epochs.contains(id) && proposal.broker_epochs.at(id) != epoch_of(id);
    // Squall: a replica that is reported as lost cannot join.
    const bool is_lost = partition.directory_of(id) == lost_directory && !has(partition.isr, id);
    if (!is_active(id) || wrong_epoch || is_lost) return ErrorCode::ineligible_replica;
  }
  Partition target = partition;
  target.isr = sorted(isr);
  target.recovering = proposal.recovering;
  partition = changed(proposal.key, target, default_election(proposal.key));
  return partition.leader == sender ? ErrorCode::none : ErrorCode::new_leader_elected;
}

ErrorCode Model::elect(const Key& key, Election election) {
  Partition& partition = metadata.partitions.at(key);
  const bool preferred = election == Election::preferred;
  if (preferred ? partition.leader == partition.replicas.front() : partition.leader != nobody)
    return ErrorCode::election_not_needed;
  const Partition after = changed(key, partition, election);
  if (after == partition)
    return preferred ? ErrorCode::preferred_leader_not_available : ErrorCode::eligible_leaders_not_available;
  partition = after;
  return ErrorCode::none;
}

ErrorCode Model::reassign(const Key& key, const Ids& replicas, bool keep_factor) {
  if (const ErrorCode error = check_assignment(replicas); error != ErrorCode::none) return error;
  Partition& partition = metadata.partitions.at(key);
  if (keep_factor && replicas.size() != minus(partition.replicas, partition.removing).size())
    return ErrorCode::invalid_replication_factor;
  Partition target = partition;
  Ids removing;
  for (const Id id : minus(partition.replicas, replicas)) {
    // Squall: a replica that an earlier reassignment was adding is removed at once, if another one has the records.
    if (has(partition.adding, id) && partition.leader != nobody && target.isr != Ids{id}) {
      std::erase(target.isr, id);
    } else {
      removing.push_back(id);
    }
  }
  target.adding = sorted(minus(replicas, minus(partition.replicas, partition.adding)));
  target.removing = sorted(removing);
  // Squall: the replicas to remove keep their order. Kafka sorts them.
  if (const Ids all = plus(replicas, removing); all != target.replicas) set_replicas(target, all);
  partition = changed(key, target, Election::clean);
  return ErrorCode::none;
}

ErrorCode Model::cancel_reassignment(const Key& key) {
  Partition& partition = metadata.partitions.at(key);
  if (!partition.is_reassigning()) return ErrorCode::no_reassignment_in_progress;
  Partition target = partition;
  if (!partition.adding.empty()) set_replicas(target, minus(partition.replicas, partition.adding));
  target.adding.clear();
  target.removing.clear();
  // Squall: falling back on the ELR is clean if a member can lead at once, or if the last known leader stays.
  const bool eligible = (metadata.elr || partition.isr.empty()) && !minus(partition.elr, partition.adding).empty();
  const bool unclean = target.isr.empty() && !eligible;
  if (unclean && default_election(key) != Election::unclean) return ErrorCode::invalid_replica_assignment;
  const bool can_wait = !target.isr.empty() || (eligible && minus(target.replicas, partition.last_leader) != target.replicas);
  target = changed(key, target, unclean ? Election::unclean : Election::clean);
  if (target.leader == nobody && !can_wait) return ErrorCode::invalid_replica_assignment;
  partition = target;
  return ErrorCode::none;
}

ErrorCode Model::assign_directory(const Key& key, Id broker, Id directory) {
  Partition target = metadata.partitions.at(key);
  if (!has(target.replicas, broker)) return ErrorCode::not_leader_or_follower;
  set_replicas(target, metadata.partitions.at(key).replicas);
  target.directories[static_cast<std::size_t>(std::ranges::find(target.replicas, broker) - target.replicas.begin())] =
      directory;
  const bool online = is_online(broker, directory);
  if (!online) std::erase(target.isr, broker);
  metadata.partitions.at(key) = changed(key, target, online ? Election::clean : default_election(key));
  return ErrorCode::none;
}

ErrorCode Model::set_config(const ConfigKey& key, const std::optional<std::string>& value) {
  const bool is_min_isr = key.name == min_isr_key;
  // Squall: a single broker cannot have its own minimum, even without ELR (docs/reference/settings.md).
  if (is_min_isr && key.type == broker_resource && (!key.resource.empty() || (metadata.elr && !value)))
    return ErrorCode::invalid_config;
  const auto before = metadata.configs;
  metadata.configs.erase(key);
  if (value) metadata.configs[key] = *value;
  if (!is_min_isr || metadata.configs == before) return ErrorCode::none;
  // Squall: partitions with an empty ISR keep their ELR, and those with a leader get a new epoch.
  for (auto& [name, partition] : metadata.partitions) {
    if (partition.isr.empty() || (key.type == topic_resource && name.topic != key.resource)) continue;
    if (metadata.elr && partition.leader != nobody && partition.replicas.size() > 1) ++partition.epoch;
    partition.elr.clear();
  }
  return ErrorCode::none;
}

ErrorCode Model::set_elr(bool enabled) {
  if (enabled && !metadata.supports_elr()) return ErrorCode::invalid_update_version;
  if (enabled && !metadata.elr) {
    metadata.configs.emplace(ConfigKey{broker_resource, "", min_isr_key}, static_configs.at(min_isr_key));
    for (auto& [key, partition] : metadata.partitions) {
      if (partition.leader != nobody && partition.replicas.size() > 1) ++partition.epoch;
    }
  }
  metadata.elr = enabled;
  return ErrorCode::none;
}

void Model::add_partition(const Key& key, const Ids& replicas) {
  Partition& partition = metadata.partitions[key];
  set_replicas(partition, replicas);
  partition.isr = sorted(replicas);
  std::erase_if(partition.isr, [&](Id id) { return !is_active(id); });
  choose_leader(partition, Election::clean);
}

void Model::delete_topic(const std::string& name) {
  metadata.topics.erase(name);
  std::erase_if(metadata.partitions, [&](const auto& entry) { return entry.first.topic == name; });
  std::erase_if(metadata.configs, [&](const auto& entry) { return entry.first.resource == name; });
}

}  // namespace squall::components::controller_search
