// Partitions that get other replicas (KIP-455).
//
//   begun     the partition has all that it had and all that it is to have. Its leader epoch is the next one, by which its
//   leader
//             and the new replicas take notice
//   finished  all that are to stay are in sync: it has them alone. Who goes removes its log
//
// Between two jobs, what can be finished is. The topic's znode and the states change at once, where Kafka writes one after the
// other: so the next controller finds a reassignment begun or finished, and needs to repeat nothing.
#include <algorithm>
#include <expected>
#include <utility>

#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/moves.h"
#include "broker/zookeeper/controller/znodes.h"

namespace squall::zookeeper {
namespace {

using protocol::AlterPartitionReassignmentsRequest;
using protocol::AlterPartitionReassignmentsResponse;
using MoveResult = AlterPartitionReassignmentsResponse::ReassignablePartitionResponse;

// Partitions of a topic that change in one multi: a server takes no more than a megabyte.
constexpr std::ptrdiff_t moved_at_once_max = 100;

struct Wish {
  Nodes target;
  MoveResult* result;
};
using Wishes = std::map<PartitionRef, Wish>;

struct MoveRefusal {
  protocol::ErrorCode code;
  std::string why;
};

std::size_t index_of(PartitionRef ref) { return static_cast<std::size_t>(ref.partition.value()); }

void note_refusal(MoveResult& result, MoveRefusal refusal) {
  result.error_code = protocol::to_wire(refusal.code);
  result.error_message = std::move(refusal.why);
}

// Where the partition is to be; of a cancellation, where it was.
std::expected<Nodes, MoveRefusal> judge_move(const Cluster& cluster, const Assignment& now,
                                             const AlterPartitionReassignmentsRequest::ReassignablePartition& asked,
                                             bool factor_may_change) {
  using enum protocol::ErrorCode;
  const auto refused = [](protocol::ErrorCode code, std::string why) {
    return std::unexpected{MoveRefusal{code, std::move(why)}};
  };
  Nodes origin = origin_of(now);
  if (!asked.replicas) {
    if (!is_moving(now)) return refused(no_reassignment_in_progress, "No partition reassignment is in progress.");
    return origin;
  }
  Nodes target;
  for (const std::int32_t id : *asked.replicas) {
    const NodeId node{id};
    if (has(target, node)) return refused(invalid_replica_assignment, "Duplicate replica in the assignment.");
    if (!has(origin, node) && !cluster.is_live(node)) return refused(invalid_replica_assignment, "A new replica is not alive.");
    target.push_back(node);
  }
  if (target.empty()) return refused(invalid_replica_assignment, "The replica list is empty.");
  if (!factor_may_change && target.size() != now.replicas.size() - now.removing.size()) {
    return refused(invalid_replication_factor, "The replication factor would change.");
  }
  return target;
}

// One result for each partition that is asked about, and what is to be done; it points into the results.
Wishes sort_out_moves(const Cluster& cluster, const AlterPartitionReassignmentsRequest& request,
                      AlterPartitionReassignmentsResponse& response) {
  Wishes wishes;
  response.error_message = std::nullopt;
  response.allow_replication_factor_change = request.allow_replication_factor_change;
  response.responses.resize(request.topics.size());
  for (std::size_t t = 0; t < request.topics.size(); ++t) {
    const auto& topic = request.topics[t];
    const Topic* const known = cluster.find(topic.name);
    response.responses[t].name = topic.name;
    response.responses[t].partitions.resize(topic.partitions.size());
    for (std::size_t p = 0; p < topic.partitions.size(); ++p) {
      const auto& asked = topic.partitions[p];
      MoveResult& result = response.responses[t].partitions[p];
      result.partition_index = asked.partition_index;
      result.error_message = std::nullopt;
      const PartitionRef ref{known == nullptr ? TopicNumber{} : known->number, PartitionIndex{asked.partition_index}};
      if (known == nullptr || known->deletion || cluster.find(ref) == nullptr) {
        note_refusal(result, {protocol::ErrorCode::unknown_topic_or_partition, "The partition does not exist."});
      } else if (wishes.contains(ref)) {
        note_refusal(result, {protocol::ErrorCode::invalid_request, "Duplicate partition in the request."});
      } else if (auto target =
                     judge_move(cluster, cluster.find(ref)->assignment, asked, request.allow_replication_factor_change)) {
        wishes.emplace(ref, Wish{std::move(*target), &result});
      } else {
        note_refusal(result, std::move(target.error()));
      }
    }
  }
  return wishes;
}

}  // namespace

void Controller::begin(const AlterReassignmentsAsked& job) {
  const auto response = std::make_shared<AlterPartitionReassignmentsResponse>();
  const auto wishes = std::make_shared<const Wishes>(sort_out_moves(cluster_, job.request, *response));
  std::vector<PartitionRef> partitions, unled;
  for (const auto& [ref, wish] : *wishes) {
    partitions.push_back(ref);
    if (!cluster_.find(ref)->state) unled.push_back(ref);
  }
  reassign(partitions, [this, wishes](PartitionRef ref, const Partition& partition) {
    auto next = begin_move(cluster_, ref, partition, wishes->at(ref).target);
    if (next && next->assignment == partition.assignment) next.reset();  // it is so already
    return next;
  });
  work_.then([this, unled = std::move(unled)] { create_states(unled); });
  work_.then([this, tag = job.tag, response, wishes] {
    for (const auto& [ref, wish] : *wishes) {
      if (target_of(cluster_.find(ref)->assignment) == wish.target) continue;
      note_refusal(*wish.result, {protocol::ErrorCode::invalid_replica_assignment,
                                  "Only replicas that the partition would lose at once are in sync."});
    }
    flush();
    answer(tag, std::move(*response));
  });
}

void Controller::begin(const ListReassignmentsAsked& job) {
  std::map<std::string_view, std::set<std::int32_t>> wanted;
  if (job.request.topics) {
    for (const auto& topic : *job.request.topics) {
      wanted[topic.name].insert(topic.partition_indexes.begin(), topic.partition_indexes.end());
    }
  }
  const auto ids = [](const Nodes& nodes) {
    std::vector<std::int32_t> numbers;
    for (const NodeId node : nodes) numbers.push_back(node.value());
    return numbers;
  };
  protocol::ListPartitionReassignmentsResponse response;
  response.error_message = std::nullopt;
  for (const PartitionRef ref : moving_) {
    const std::string& name = cluster_.find(ref.topic)->name;
    if (job.request.topics && !wanted[name].contains(ref.partition.value())) continue;
    if (response.topics.empty() || response.topics.back().name != name) response.topics.emplace_back().name = name;
    const Assignment& assignment = cluster_.find(ref)->assignment;
    response.topics.back().partitions.push_back({.partition_index = ref.partition.value(),
                                                 .replicas = ids(assignment.replicas),
                                                 .adding_replicas = ids(assignment.adding),
                                                 .removing_replicas = ids(assignment.removing)});
  }
  answer(job.tag, std::move(response));
}

bool Controller::finish_moves() {
  std::erase_if(moving_, [this](PartitionRef ref) {
    const Topic* const topic = cluster_.find(ref.topic);
    return topic == nullptr || topic->deletion;
  });
  const auto finish = [this](PartitionRef ref, const Partition& partition) { return finish_move(cluster_, ref, partition); };
  std::vector<PartitionRef> ready;
  std::ranges::copy_if(moving_, std::back_inserter(ready),
                       [&](PartitionRef ref) { return finish(ref, *cluster_.find(ref)).has_value(); });
  if (ready.empty()) return false;
  reassign(ready, finish);
  work_.then([this] { flush(); });
  return true;
}

void Controller::reassign(const std::vector<PartitionRef>& partitions, const DecideMove& decide) {
  for (auto first = partitions.begin(); first != partitions.end();) {
    const auto next_topic = std::find_if(first, partitions.end(), [&](PartitionRef ref) { return ref.topic != first->topic; });
    const auto last = first + std::min(next_topic - first, moved_at_once_max);
    work_.then([this, some = std::vector(first, last), decide] { reassign_some(some, decide); });
    first = last;
  }
}

// Again if somebody has written one of the znodes in between: a broker that adds partitions, or this controller, whose answer
// was lost. What cannot be read is left as it is, and not tried again in this term.
void Controller::reassign_some(const std::vector<PartitionRef>& partitions, const DecideMove& decide) {
  const Topic& known = *cluster_.find(partitions.front().topic);
  ask(GetDataRequest{.path = topic_path(known.name)}, [this, &known, partitions, decide](ErrorCode, ZnodeResponse& response) {
    const auto* const znode = std::get_if<GetDataResponse>(&response);
    auto topic = znode == nullptr ? std::nullopt : decode_topic(znode->data.value_or(ByteBuffer{}));
    if (!topic || topic->id != known.id || topic->partitions.size() < known.partitions.size()) return stop_moving(partitions);
    for (const PartitionRef ref : partitions) take_assignment(ref, topic->partitions[index_of(ref)]);
    read_states(partitions);
    work_.then([this, partitions, decide, topic = std::move(*topic), version = znode->stat.version] {
      write_moves(partitions, decide, topic, version);
    });
  });
}

void Controller::write_moves(const std::vector<PartitionRef>& partitions, const DecideMove& decide, TopicAssignment topic,
                             std::int32_t version) {
  const auto moved = std::make_shared<std::map<PartitionRef, Partition>>();
  std::vector<MultiOperation> operations;
  for (const PartitionRef ref : partitions) {
    auto next = decide(ref, *cluster_.find(ref));
    if (!next) continue;
    topic.partitions[index_of(ref)] = next->assignment;
    if (next->state) {
      LeaderAndIsr& state = *next->state;
      state.controller_epoch = term_->epoch;
      operations.emplace_back(SetDataRequest{.path = state_path_of(ref),
                                             .data = encode_state(state, cluster_.newest_isr_epoch(state)),
                                             .version = state.partition_epoch});
      ++state.partition_epoch;  // by that write
    }
    moved->emplace(ref, std::move(*next));
  }
  if (moved->empty()) return;
  operations.emplace_back(SetDataRequest{
      .path = topic_path(cluster_.find(partitions.front().topic)->name), .data = encode_topic(topic), .version = version});
  write_together(std::move(operations), [this, partitions, decide, moved](ErrorCode error) {
    if (error == ErrorCode::bad_version) return reassign_some(partitions, decide);
    if (error != ErrorCode::ok) return stop_moving(partitions);
    for (auto& [ref, next] : *moved) {
      take_assignment(ref, std::move(next.assignment));
      Partition& partition = *cluster_.find(ref);
      partition.state = std::move(next.state);
      batch_.tell(ref, origin_of(partition.assignment), false);
      batch_.tell(ref, partition.assignment.adding, true);
    }
  });
}

// Who is no replica any more lets go of it. Who cannot be told finds out when it is back: it hears of all partitions then.
void Controller::take_assignment(PartitionRef ref, Assignment next) {
  Assignment& assignment = cluster_.find(ref)->assignment;
  for (const NodeId node : assignment.replicas) {
    if (!has(next.replicas, node)) batch_.stop(ref, node, true);
  }
  assignment = std::move(next);
  if (is_moving(assignment)) {
    moving_.insert(ref);
  } else {
    moving_.erase(ref);
  }
}

void Controller::stop_moving(const std::vector<PartitionRef>& partitions) {
  for (const PartitionRef ref : partitions) moving_.erase(ref);
}

}  // namespace squall::zookeeper
