// ISR changes. A leader asks the controller for them (KIP-497, since Kafka 2.7), or, before that, writes the `state` znode
// itself and leaves a note.
#include <algorithm>
#include <utility>

#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/assert.h"

namespace squall::zookeeper {
namespace {

using protocol::AlterPartitionRequest;
using protocol::AlterPartitionResponse;

Nodes wanted_isr(const AlterPartitionRequest::PartitionData& asked) {
  Nodes nodes;
  for (const std::int32_t id : asked.new_isr) nodes.emplace_back(id);
  for (const auto& member : asked.new_isr_with_epochs) nodes.emplace_back(member.broker_id);
  return nodes;
}

// A member that stays, and, if the leader says in which life it means it, in that one (KIP-841, KIP-903).
// Unlike in Kafka, the leader may be shutting down: it still leads only if it has no in-sync successor, and its controlled
// shutdown cannot finish until it has added one.
bool is_eligible(const Cluster& cluster, NodeId leader, NodeId id, std::int64_t broker_epoch) {
  const auto broker = cluster.brokers.find(id);
  return broker != cluster.brokers.end() && (id == leader || !broker->second.shutting_down) &&
         (broker_epoch == -1 || broker_epoch == broker->second.epoch.value());
}

// The rules and their order are Kafka's: what is there already is fine, whatever partition epoch it is asked under, or a leader
// whose answer was lost could never go on (KAFKA-14144).
protocol::ErrorCode judge(const Cluster& cluster, const LeaderAndIsr& now, const LeaderAndIsr& wanted,
                          const AlterPartitionRequest::PartitionData& asked) {
  using enum protocol::ErrorCode;
  if (wanted.partition_epoch > now.partition_epoch || wanted.leader_epoch > now.leader_epoch) return not_controller;
  if (wanted.leader_epoch < now.leader_epoch || wanted.leader != now.leader) return fenced_leader_epoch;
  if (wanted.in_sync == now.in_sync && wanted.recovery == now.recovery) return none;
  if (wanted.partition_epoch < now.partition_epoch) return invalid_update_version;
  const bool recovering = wanted.recovery == LeaderRecovery::recovering;
  if (recovering && (wanted.in_sync.size() > 1 || now.recovery == LeaderRecovery::recovered)) return invalid_request;
  if (!has(wanted.in_sync, wanted.leader)) return invalid_request;
  const auto stays = [&](NodeId id) { return is_eligible(cluster, now.leader, id, -1); };
  const auto lives = [&](const auto& member) {
    return is_eligible(cluster, now.leader, NodeId{member.broker_id}, member.broker_epoch);
  };
  if (!std::ranges::all_of(wanted.in_sync, stays) || !std::ranges::all_of(asked.new_isr_with_epochs, lives)) {
    return ineligible_replica;
  }
  return none;
}

void fill(AlterPartitionResponse::PartitionData& result, const LeaderAndIsr& state) {
  result.leader_id = state.leader.value();
  result.leader_epoch = state.leader_epoch.value();
  for (const NodeId node : state.in_sync) result.isr.push_back(node.value());
  result.leader_recovery_state = static_cast<std::int8_t>(state.recovery);
  result.partition_epoch = state.partition_epoch;
}

// A change that is to be written, and where its outcome goes.
struct IsrChange {
  PartitionRef ref;
  LeaderAndIsr state;
  AlterPartitionResponse::PartitionData* result;
};

// Says in `result` what becomes of one partition, unless it is to be written.
std::optional<IsrChange> consider(const Cluster& cluster, NodeId asker, const Topic& topic,
                                  const AlterPartitionRequest::PartitionData& asked,
                                  AlterPartitionResponse::PartitionData& result) {
  const PartitionRef ref{topic.number, PartitionIndex{asked.partition_index}};
  const Partition* const partition = cluster.find(ref);
  if (partition == nullptr || !partition->state || topic.deletion) {
    result.error_code = protocol::to_wire(protocol::ErrorCode::unknown_topic_or_partition);
    return std::nullopt;
  }
  const LeaderAndIsr& now = *partition->state;
  LeaderAndIsr wanted{.leader = asker,
                      .leader_epoch = LeaderEpoch{asked.leader_epoch},
                      .recovery = static_cast<LeaderRecovery>(asked.leader_recovery_state),
                      .partition_epoch = asked.partition_epoch,
                      .in_sync = wanted_isr(asked)};
  const protocol::ErrorCode error = judge(cluster, now, wanted, asked);
  result.error_code = protocol::to_wire(error);
  if (error != protocol::ErrorCode::none) return std::nullopt;
  if (wanted.in_sync == now.in_sync && wanted.recovery == now.recovery) {
    fill(result, now);
    return std::nullopt;
  }
  for (const NodeId id : wanted.in_sync) {
    const bool is_repeated = std::ranges::count(wanted.in_sync, id) > 1;
    if (!is_repeated && (has(partition->assignment.replicas, id) || has(now.in_sync, id))) continue;
    // After INVALID_REQUEST a leader waits for a new partition state, which a change of the assignment alone does not bring.
    result.error_code =
        protocol::to_wire(is_repeated ? protocol::ErrorCode::invalid_request : protocol::ErrorCode::ineligible_replica);
    return std::nullopt;
  }
  SQUALL_ASSERT(asker == now.leader && wanted.leader_epoch == now.leader_epoch, "only the current leader changes the ISR");
  SQUALL_ASSERT(wanted.partition_epoch == now.partition_epoch, "an ISR change is based on the current partition state");
  SQUALL_ASSERT(has(wanted.in_sync, asker), "a leader stays in the ISR that it proposes");
  return IsrChange{ref, std::move(wanted), &result};
}

// One result for each partition that is asked about, and the changes that are to be written; they point into it.
std::vector<IsrChange> sort_out(const Cluster& cluster, const AlterPartitionRequest& request,
                                AlterPartitionResponse& response) {
  std::vector<IsrChange> changes;
  response.topics.resize(request.topics.size());
  for (std::size_t t = 0; t < request.topics.size(); ++t) {
    const auto& topic = request.topics[t];
    const Topic* const known = cluster.find(topic.topic_id);
    response.topics[t].topic_id = topic.topic_id;
    response.topics[t].partitions.resize(topic.partitions.size());
    for (std::size_t p = 0; p < topic.partitions.size(); ++p) {
      auto& result = response.topics[t].partitions[p];
      result.partition_index = topic.partitions[p].partition_index;
      if (known == nullptr) {
        result.error_code = protocol::to_wire(protocol::ErrorCode::unknown_topic_id);
      } else if (auto change = consider(cluster, NodeId{request.broker_id}, *known, topic.partitions[p], result)) {
        changes.push_back(std::move(*change));
      }
    }
  }
  return changes;
}

}  // namespace

void Controller::begin(const AlterPartitionAsked& job) {
  const auto response = std::make_shared<AlterPartitionResponse>();
  const auto broker = cluster_.brokers.find(NodeId{job.request.broker_id});
  if (broker == cluster_.brokers.end() || broker->second.epoch.value() != job.request.broker_epoch) {
    response->error_code = protocol::to_wire(protocol::ErrorCode::stale_broker_epoch);
    return answer(job.tag, std::move(*response));
  }
  const auto changes = std::make_shared<std::vector<IsrChange>>(sort_out(cluster_, job.request, *response));
  const auto stale = std::make_shared<std::vector<PartitionRef>>();
  const auto set = [this, changes](std::size_t i) -> MultiOperation {
    auto& [ref, state, result] = (*changes)[i];
    state.controller_epoch = term_->epoch;
    return SetDataRequest{.path = state_path_of(ref),
                          .data = encode_state(state, cluster_.newest_isr_epoch(state)),
                          .version = state.partition_epoch};
  };
  const auto written = [this, changes, response, stale](std::size_t i, ErrorCode error, const MultiResult& done) {
    auto& [ref, state, result] = (*changes)[i];
    const auto* const set_data = std::get_if<StatResponse>(&done);
    if (set_data == nullptr) {
      if (error == ErrorCode::bad_version) stale->push_back(ref);
      result->error_code = protocol::to_wire(protocol::ErrorCode::invalid_update_version);
      return;
    }
    state.partition_epoch = set_data->stat.version;
    fill(*result, state);
    cluster_.find(ref)->state = std::move(state);
    batch_.publish(ref);
  };
  write(changes->size(), set, written);
  work_.then([this, tag = job.tag, response, stale] {
    answer(tag, std::move(*response));
    read_states(*stale);  // somebody else has written: the next ask is judged by what stands there
    work_.then([this, stale] {
      for (const PartitionRef ref : *stale) batch_.tell(ref, cluster_.find(ref)->assignment.replicas, false);
      flush();
    });
  });
}

void Controller::begin(FindIsrChanges) {
  list(isr_changes_path, [this](std::vector<std::string> names) {
    const auto notes = std::make_shared<const std::vector<std::string>>(std::move(names));
    const auto changed = std::make_shared<std::set<PartitionRef>>();
    const auto path = [notes](std::size_t i) -> ZnodeRequest {
      return GetDataRequest{.path = child_path(isr_changes_path, (*notes)[i])};
    };
    const auto read = [this, changed](std::size_t, ErrorCode, ZnodeResponse& response) {
      const auto* const znode = std::get_if<GetDataResponse>(&response);
      const auto partitions = znode == nullptr ? std::nullopt : decode_partitions(znode->data.value_or(ByteBuffer{}));
      if (!partitions) return;
      for (const PartitionName& name : *partitions) {
        const Topic* const topic = cluster_.find(name.topic);
        if (topic != nullptr && cluster_.find({topic->number, name.partition}) != nullptr) {
          changed->insert({topic->number, name.partition});
        }
      }
    };
    work_.ask({.count = notes->size(), .request = path, .answer = read});
    work_.then([this, changed] { read_states({changed->begin(), changed->end()}); });
    work_.then([this, notes, changed] {
      for (const PartitionRef ref : *changed) batch_.publish(ref);
      flush();
      remove_children(isr_changes_path, *notes);
    });
  });
}

}  // namespace squall::zookeeper
