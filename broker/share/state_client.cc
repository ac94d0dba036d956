#include "broker/share/state_client.h"

#include <algorithm>
#include <set>

#include "broker/groups/core/coordinator_key.h"
#include "core/base/reached.h"
#include "core/protocol/internal_topics.h"
#include "core/runtime/deadline.h"

namespace squall::broker::share {
namespace {

constexpr std::size_t state_connections_per_broker = 8;
constexpr int writes_in_flight_max = 4;  // of one group to one broker

}  // namespace

struct StateClient::WriteRound {
  explicit WriteRound(runtime::World& world) : changed{world} {}

  Operations<Write> operations;
  std::vector<StateResult<Write>> results;
  runtime::WaitQueue changed;
};

StateClient::StateClient(ShareNode& node, StateCoordinator& local)
    : node_{node},
      local_{local},
      channel_{node.world, node.config, node.control, "share-state", state_connections_per_broker} {}

void StateClient::follow(const MetadataImage& image) {
  const MetadataImage::Topic before = std::exchange(state_topic_, image.find(protocol::share_state_topic_name));
  if (before == nullptr || state_topic_ == nullptr || before == state_topic_) return;
  std::set<NodeId> deposed;
  for (std::size_t index = 0; index < before->partitions.size(); ++index) deposed.insert(before->partitions[index].leader);
  for (std::size_t index = 0; index < state_topic_->partitions.size(); ++index)
    deposed.erase(state_topic_->partitions[index].leader);
  for (const NodeId broker : deposed) channel_.disconnect(broker);
}

NodeId StateClient::coordinator_of(const ShareKey& key) {
  const auto count = local_.partitions();
  return count ? node_.leader_of(protocol::share_state_topic_name, coordinator_partition(key.coordinator_key(), *count))
               : no_node;
}

template <class Request>
std::vector<StateResult<Request>> StateClient::send(NodeId broker, const std::string& group,
                                                    const Operations<Request>& operations) {
  Request request;
  request.group_id = group;
  for (const auto& [topic_id, data] : operations) {
    auto topic = std::ranges::find(request.topics, topic_id, [](const auto& one) { return one.topic_id; });
    if (topic == request.topics.end()) topic = request.topics.insert(topic, {topic_id, {}});
    topic->partitions.push_back(data);
  }
  typename Request::Response response;
  if (broker == node_.config.node_id) {
    response = local_.serve(request);
  } else if (broker != no_node) {
    const Duration timeout = node_.config.milliseconds("share.coordinator.write.timeout.ms") + std::chrono::seconds{1};
    auto answered = channel_.call(broker, request, runtime::deadline_in(node_.world, timeout));
    if (answered) response = std::move(*answered);
    if (!answered) reached<"share: a request to the coordinator gets no response">();
  }
  // Kafka does not keep the order.
  std::map<std::pair<Uuid, std::int32_t>, const StateResult<Request>*> by_partition;
  for_each_state_partition(response.results,
                           [&](Uuid topic_id, const auto& result) { by_partition[{topic_id, result.partition}] = &result; });
  std::vector<StateResult<Request>> results(operations.size());
  for (std::size_t at = 0; at < results.size(); ++at) {
    const auto found = by_partition.find({operations[at].first, operations[at].second.partition});
    found == by_partition.end() ? void(results[at].error_code = to_wire(protocol::ErrorCode::coordinator_not_available))
                                : void(results[at] = *found->second);
  }
  return results;
}

template <class Request>
std::vector<StateResult<Request>> StateClient::call(const std::string& group, const Operations<Request>& operations) {
  const bool has_topic = !operations.empty() && local_.partitions().has_value();
  std::map<NodeId, std::vector<std::size_t>> by_broker;
  for (std::size_t at = 0; at < operations.size(); ++at)
    by_broker[has_topic ? coordinator_of({group, operations[at].first, operations[at].second.partition}) : no_node].push_back(
        at);
  std::vector<StateResult<Request>> results(operations.size());
  for (const auto& [broker, indexes] : by_broker) {
    Operations<Request> own;
    for (const std::size_t at : indexes) own.push_back(operations[at]);
    auto own_results = send<Request>(broker, group, own);
    for (std::size_t at = 0; at < indexes.size(); ++at) results[indexes[at]] = std::move(own_results[at]);
  }
  return results;
}

// No fiber belongs to an outbox: a writer that finds a free slot sends all writes that wait.
protocol::ErrorCode StateClient::write(const ShareKey& key, StateData<Write> data) {
  const std::pair route{coordinator_of(key), key.group};
  if (route.first == node_.config.node_id)
    return protocol::error_from_wire(send<Write>(route.first, key.group, {{key.topic_id, std::move(data)}}).front().error_code);
  std::shared_ptr<WriteRound>& next = outboxes_[route].next;
  if (next == nullptr) next = std::make_shared<WriteRound>(node_.world);
  const std::shared_ptr<WriteRound> round = next;
  const std::size_t own = round->operations.size();
  // A retired leader of the same partition may still wait here, and a response cannot tell two such writes apart.
  const auto is_same = [&](const auto& one) { return one.first == key.topic_id && one.second.partition == key.partition; };
  if (std::ranges::any_of(round->operations, is_same)) return protocol::ErrorCode::coordinator_not_available;
  round->operations.emplace_back(key.topic_id, std::move(data));
  while (round->results.empty()) {
    Outbox& outbox = outboxes_.at(route);
    if (outbox.next != round || outbox.in_flight == writes_in_flight_max) {
      (void)round->changed.wait();
      continue;
    }
    outbox.next.reset();
    ++outbox.in_flight;
    round->results = send<Write>(route.first, key.group, round->operations);
    round->changed.wake_all();
    if (outbox.next != nullptr) outbox.next->changed.wake_one();
    if (--outbox.in_flight == 0 && outbox.next == nullptr) outboxes_.erase(route);
  }
  return protocol::error_from_wire(round->results[own].error_code);
}

#define SQUALL_STATE_CALL(Request)                                                           \
  template std::vector<StateResult<protocol::Request>> StateClient::call<protocol::Request>( \
      const std::string&, const Operations<protocol::Request>&);
SQUALL_STATE_CALL(InitializeShareGroupStateRequest)
SQUALL_STATE_CALL(ReadShareGroupStateRequest)
SQUALL_STATE_CALL(DeleteShareGroupStateRequest)
SQUALL_STATE_CALL(ReadShareGroupStateSummaryRequest)
#undef SQUALL_STATE_CALL

}  // namespace squall::broker::share
