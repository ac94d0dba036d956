#include "broker/share/membership.h"

#include <algorithm>

#include "broker/share/core/chain.h"
#include "core/base/reached.h"
#include "core/runtime/deadline.h"

namespace squall::broker::share {
namespace {

using protocol::ErrorCode;
using Summary = protocol::ReadShareGroupStateSummaryRequest;

bool is_transient_state_error(std::int16_t wire_code) {
  const ErrorCode code = protocol::error_from_wire(wire_code);
  return code == ErrorCode::coordinator_not_available || code == ErrorCode::not_coordinator ||
         code == ErrorCode::coordinator_load_in_progress;
}

template <class Request>
StateClient::Operations<Request> operations_on(const PartitionSet& partitions) {
  StateClient::Operations<Request> operations;
  for (const GroupPartition& one : partitions)
    operations.emplace_back(one.topic, StateData<Request>{}).second.partition = one.index;
  return operations;
}

bool has_topic(const PartitionSet& partitions, Uuid topic) {
  const auto first = std::ranges::lower_bound(partitions, GroupPartition{topic, 0});
  return first != partitions.end() && first->topic == topic;
}

std::expected<const ShareGroups::Group*, Rejection> find_empty(const ShareGroups& table, const GroupTurn& turn,
                                                               const std::string& id) {
  auto group = table.find(turn, id);
  if (group && !(*group)->members.empty())
    return std::unexpected(Rejection{ErrorCode::non_empty_group, "The group is not empty."});
  return group;
}

}  // namespace

class Membership::Exclusive {
 public:
  Exclusive(Membership& owner, const std::string& group, Operation operation) : owner_{owner} {
    while (owner.busy_.contains(group)) (void)owner.idle_.wait();
    entry_ = owner.busy_.emplace(group, operation).first;
  }
  ~Exclusive() {
    owner_.busy_.erase(entry_);
    owner_.idle_.wake_all();
  }
  Exclusive(const Exclusive&) = delete;
  Exclusive(Exclusive&&) = delete;
  Exclusive& operator=(const Exclusive&) = delete;
  Exclusive& operator=(Exclusive&&) = delete;

 private:
  Membership& owner_;
  std::map<std::string, Operation>::iterator entry_;
};

Membership::Membership(ShareNode& node, GroupService& groups, StateClient& states)
    : node_{node}, groups_{groups}, states_{states} {
  const ShareGroups::Limits limits{static_cast<std::size_t>(node.config.integer("group.share.max.size")),
                                   node.config.milliseconds("group.share.session.timeout.ms"),
                                   node.config.milliseconds("group.share.initialize.retry.interval.ms")};
  groups.extend_with({"share", [limits] { return std::make_unique<ShareGroups>(limits); },
                      [this](const std::string& group) { return remove(group); }});
}

template <class Value, class Action>
Membership::Result<Value> Membership::step(const std::string& group, bool writes, const Action& action) {
  Result<Value> result = std::unexpected(Rejection{});
  const ErrorCode error = groups_.extend(group, writes, [&](GroupExtension& extension, const GroupMoment& at, GroupLog& log) {
    result = action(dynamic_cast<ShareGroups&>(extension), GroupTurn{at, log});
  });
  if (error != ErrorCode::none) return std::unexpected(Rejection{error});
  return result;
}

template <class Request>
std::vector<StateResult<Request>> Membership::call_patiently(const std::string& group,
                                                             const StateClient::Operations<Request>& operations) {
  const Instant deadline = runtime::deadline_in(node_.world, node_.config.milliseconds("share.coordinator.write.timeout.ms"));
  for (int attempts = 1;; ++attempts) {
    auto results = states_.call<Request>(group, operations);
    const bool is_final = std::ranges::none_of(results, is_transient_state_error, &StateResult<Request>::error_code);
    if (is_final || node_.world.now() >= deadline || !node_.sleep(backoff_after(attempts))) return results;
  }
}

Membership::Result<protocol::ShareGroupHeartbeatResponse> Membership::heartbeat(
    const protocol::ShareGroupHeartbeatRequest& request, std::string_view client_id, std::string_view client_host) {
  const std::string& id = request.group_id;
  CachedSettings settings;
  bool is_check_due = false;
  auto response = step<protocol::ShareGroupHeartbeatResponse>(
      id, true, [&](ShareGroups& table, const GroupTurn& turn) -> Result<protocol::ShareGroupHeartbeatResponse> {
        const auto busy = busy_.find(id);
        if (busy != busy_.end() && busy->second == Operation::admin && request.member_epoch == 0)
          return std::unexpected(Rejection{ErrorCode::coordinator_load_in_progress, "The group's offsets are being changed."});
        auto result = table.heartbeat(turn, {request, client_id, client_host, settings.get(node_, id)});
        is_check_due = result && busy == busy_.end() && table.take_due_check(turn, id);
        return result;
      });
  if (!is_check_due) return response;
  node_.spawn("share-group-check", [this, id] {
    if (busy_.contains(id)) return;
    const Exclusive exclusive{*this, id, Operation::check};
    constexpr int attempts_max = 3;  // the next heartbeat starts another check
    for (int attempts = 1; !check_states(id) && attempts < attempts_max && node_.sleep(backoff_after(attempts));) ++attempts;
  });
  return response;
}

Membership::Result<protocol::ShareGroupDescribeResponse::DescribedGroup> Membership::describe(const std::string& group) {
  return step<protocol::ShareGroupDescribeResponse::DescribedGroup>(
      group, false, [&](ShareGroups& table, const GroupTurn& turn) {
        return transformed(table.find(turn, group),
                           [&](const ShareGroups::Group* found) { return ShareGroups::describe(turn, *found); });
      });
}

Membership::Result<PartitionSet> Membership::initialized_partitions(const std::string& group) {
  return step<PartitionSet>(group, false, [&](ShareGroups& table, const GroupTurn& turn) {
    const auto found = table.find(turn, group);
    return found ? (*found)->states.initialized : PartitionSet{};
  });
}

Membership::Result<void> Membership::change_states(const std::string& group,
                                                   const std::function<void(StateDirectory&)>& change) {
  return step<void>(group, true, [&](ShareGroups& table, const GroupTurn& turn) {
    return and_then(table.find(turn, group), [&](const ShareGroups::Group* found) {
      StateDirectory states = found->states;
      change(states);
      return table.set_states(turn, group, std::move(states));
    });
  });
}

// The request is never repeated with the same epoch: a delayed copy would reset a partition that members have read since.
Membership::Result<Membership::PartitionErrors> Membership::initialize(const std::string& group,
                                                                       const std::map<GroupPartition, std::int64_t>& starts,
                                                                       std::int32_t stored_epoch, Operation operation) {
  PartitionSet partitions;
  for (const auto& [partition, start] : starts) partitions.push_back(partition);
  const auto epoch = step<std::int32_t>(group, true, [&](ShareGroups& table, const GroupTurn& turn) -> Result<std::int32_t> {
    const auto found = operation == Operation::admin ? find_empty(table, turn, group) : table.find(turn, group);
    const bool may_create = operation == Operation::admin && !found && found.error().error == ErrorCode::group_id_not_found;
    if (!found && !may_create) return std::unexpected(found.error());
    return and_then(table.new_state_epoch(turn, group, stored_epoch), [&](std::int32_t fresh) {
      StateDirectory states = table.find(turn, group).value()->states;
      states.initializing = without(together(states.initializing, partitions), states.initialized);
      return transformed(table.set_states(turn, group, std::move(states)), [&] { return fresh; });
    });
  });
  if (!epoch) return std::unexpected(epoch.error());
  StateClient::Operations<protocol::InitializeShareGroupStateRequest> operations;
  for (const auto& [partition, start] : starts) operations.push_back({partition.topic, {partition.index, *epoch, start}});
  const auto results = states_.call<protocol::InitializeShareGroupStateRequest>(group, operations);
  PartitionErrors errors;
  PartitionSet done;
  PartitionSet failed;
  for (std::size_t at = 0; at < results.size(); ++at) {
    errors[partitions[at]] = protocol::error_from_wire(results[at].error_code);
    (results[at].error_code == 0 ? done : failed).push_back(partitions[at]);
  }
  const auto recorded = change_states(group, [&](StateDirectory& states) {
    std::erase_if(done, [&](const GroupPartition& one) {
      return operation == Operation::check && has_topic(failed, one.topic) && !has_topic(states.initialized, one.topic);
    });
    states.initializing = without(states.initializing, done);
    states.initialized = together(states.initialized, done);
    for (const GroupPartition& one : done) states.deleting.erase(one.topic);
  });
  return transformed(recorded, [&] { return errors; });
}

// A state that exists is adopted. It may have progress, although the group's records do not list it.
bool Membership::check_states(const std::string& group) {
  StateDirectory known;
  const auto subscribed = step<PartitionSet>(group, false, [&](ShareGroups& table, const GroupTurn& turn) {
    return transformed(table.find(turn, group), [&](const ShareGroups::Group* found) {
      known = found->states;
      return ShareGroups::subscribed_partitions(turn, *found);
    });
  });
  if (!subscribed) return true;
  const auto summaries = call_patiently<Summary>(group, operations_on<Summary>(*subscribed));
  std::map<GroupPartition, std::int64_t> missing;
  PartitionSet adopted;
  std::int32_t stored_epoch = 0;
  PartitionSet failed;
  for (std::size_t at = 0; at < summaries.size(); ++at) {
    const GroupPartition& partition = (*subscribed)[at];
    const bool is_deleted = known.deleting.contains(partition.topic);
    if (summaries[at].error_code != 0) {
      failed.push_back(partition);
    } else if (is_deleted || (summaries[at].state_epoch == 0 && summaries[at].start_offset == no_start)) {
      if (holds(known.initialized, partition)) reached<"share: a lost state is initialised again">();
      // A partition that was added to a known topic is read from its start, and so is one whose state was lost.
      missing[partition] = has_topic(known.initialized, partition.topic) ? 0 : no_start;
      stored_epoch = std::max(stored_epoch, summaries[at].state_epoch);
    } else if (!holds(known.initialized, partition)) {
      adopted.push_back(partition);
    }
  }
  // All partitions of a new topic start by the same rule, so none is listed before the others have their states.
  const auto must_wait = [&](const GroupPartition& one) {
    return has_topic(failed, one.topic) && !has_topic(known.initialized, one.topic);
  };
  std::erase_if(missing, [&](const auto& one) { return must_wait(one.first); });
  if (!missing.empty()) {
    const auto errors = initialize(group, missing, stored_epoch, Operation::check);
    if (!errors) return false;
    for (const auto& [partition, error] : *errors) {
      if (error != ErrorCode::none) failed.insert(std::ranges::lower_bound(failed, partition), partition);
    }
  }
  std::erase_if(adopted, must_wait);
  const bool is_complete = failed.empty();
  if (adopted.empty()) return is_complete;
  reached<"share: a group adopts a state that it had not listed">();
  const auto recorded = change_states(group, [&](StateDirectory& states) {
    states.initializing = without(states.initializing, adopted);
    states.initialized = together(states.initialized, adopted);
  });
  return recorded && is_complete;
}

Membership::Result<Membership::PartitionErrors> Membership::reset(const std::string& group,
                                                                  const std::map<GroupPartition, std::int64_t>& starts) {
  const Exclusive exclusive{*this, group, Operation::admin};
  const auto admitted = step<void>(group, false, [&](ShareGroups& table, const GroupTurn& turn) -> Result<void> {
    const auto found = find_empty(table, turn, group);
    const bool is_free = !found && found.error().error == ErrorCode::group_id_not_found && !turn.log.is_taken(group);
    return found || is_free ? Result<void>{} : std::unexpected(found.error());
  });
  if (!admitted) return std::unexpected(admitted.error());
  PartitionSet partitions;
  for (const auto& [partition, start] : starts) partitions.push_back(partition);
  std::int32_t stored_epoch = 0;
  for (const auto& summary : call_patiently<Summary>(group, operations_on<Summary>(partitions))) {
    if (is_transient_state_error(summary.error_code)) return std::unexpected(Rejection{ErrorCode::coordinator_not_available});
    stored_epoch = std::max(stored_epoch, summary.state_epoch);
  }
  return initialize(group, starts, stored_epoch, Operation::admin);
}

Membership::Result<std::map<Uuid, ErrorCode>> Membership::delete_states(const std::string& group,
                                                                        const std::set<Uuid>* topics) {
  std::map<Uuid, ErrorCode> errors;
  PartitionSet partitions;
  const auto marked = step<void>(group, true, [&](ShareGroups& table, const GroupTurn& turn) {
    return and_then(find_empty(table, turn, group), [&](const ShareGroups::Group* found) {
      StateDirectory states = found->states;
      const auto is_chosen = [&](Uuid topic) { return topics == nullptr || topics->contains(topic); };
      for (PartitionSet* listed : {&states.initializing, &states.initialized}) {
        std::erase_if(*listed, [&](const GroupPartition& one) {
          return is_chosen(one.topic) && (states.deleting.insert(one.topic), true);
        });
      }
      for (const Uuid id : states.deleting) {
        const auto topic = is_chosen(id) ? turn.at.topics->find(turn.at.topics->name_of(id).value_or("")) : std::nullopt;
        for (std::int32_t index = 0; topic && index < topic->partitions; ++index) partitions.push_back({id, index});
      }
      return table.set_states(turn, group, std::move(states));
    });
  });
  if (!marked) return std::unexpected(marked.error());
  using Delete = protocol::DeleteShareGroupStateRequest;
  const auto results = call_patiently<Delete>(group, operations_on<Delete>(partitions));
  for (std::size_t at = 0; at < results.size(); ++at) {
    const ErrorCode error = protocol::error_from_wire(results[at].error_code);
    ErrorCode& of_topic = errors[partitions[at].topic];
    if (error != ErrorCode::none && error != ErrorCode::unknown_topic_or_partition) of_topic = error;
  }
  const auto recorded = change_states(group, [&](StateDirectory& states) {
    std::erase_if(states.deleting, [&](Uuid topic) { return errors.contains(topic) && errors.at(topic) == ErrorCode::none; });
  });
  return transformed(recorded, [&] { return errors; });
}

Membership::Result<std::map<Uuid, ErrorCode>> Membership::forget_topics(const std::string& group,
                                                                        const std::set<Uuid>& topics) {
  const Exclusive exclusive{*this, group, Operation::admin};
  return delete_states(group, &topics);
}

ErrorCode Membership::remove(const std::string& group) {
  const Exclusive exclusive{*this, group, Operation::admin};
  const auto errors = delete_states(group, nullptr);
  if (!errors) return errors.error().error;
  if (std::ranges::any_of(*errors, [](const auto& one) { return one.second != ErrorCode::none; }))
    return ErrorCode::coordinator_not_available;
  const auto removed = step<void>(group, true, [&](ShareGroups& table, const GroupTurn& turn) {
    return and_then(find_empty(table, turn, group), [&](const ShareGroups::Group* /*found*/) {
      table.remove(turn, group);
      return Result<void>{};
    });
  });
  return removed ? ErrorCode::none : removed.error().error;
}

}  // namespace squall::broker::share
