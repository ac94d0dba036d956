#include "sim/features/api/rare_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/client/fetch_session.h"
#include "core/client/producer.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/alter_replica_log_dirs.h"
#include "core/protocol/messages/assign_replicas_to_dirs.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/describe_log_dirs.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/sync_group.h"
#include "sim/scenario/plan/node_config.h"

namespace squall::scenarios {
namespace {

// Would shrink the ISR to the leader. Exactly one of its three epochs is wrong.
protocol::AlterPartitionRequest isr_change_with_wrong_epoch(const Uuid& topic_id, PartitionIndex index,
                                                            const PartitionView& partition, std::int64_t broker_epoch,
                                                            Random& random) {
  constexpr std::int32_t far_ahead = 1'000'000;  // no run gets there while the request is in flight
  protocol::AlterPartitionRequest request;
  request.broker_id = partition.leader.value();
  request.broker_epoch = broker_epoch;
  request.topics.emplace_back().topic_id = topic_id;
  auto& change = request.topics.back().partitions.emplace_back();
  change.partition_index = index.value();
  change.leader_epoch = partition.leader_epoch.value();
  change.partition_epoch = partition.partition_epoch;
  change.new_isr_with_epochs = {{partition.leader.value(), broker_epoch}};
  const std::int32_t error = random.chance(1, 3) ? far_ahead : -1;
  switch (random.below(3)) {
    case 0: request.broker_epoch += error; break;
    case 1: change.leader_epoch += error; break;
    default: change.partition_epoch += error; break;
  }
  return request;
}

bool accepts_isr_change(const protocol::AlterPartitionResponse& response) {
  if (response.error_code != 0 || response.topics.empty() || response.topics.front().partitions.empty()) return false;
  return response.topics.front().partitions.front().error_code == 0;
}

}  // namespace

client::Result<std::shared_ptr<client::Connection>> RareRequests::connect(const runtime::Endpoint& endpoint) const {
  return client::Connection::open(client_.world(), endpoint, client_.options().connection, deadline());
}

bool RareRequests::fetch_out_of_order(const client::TopicPartition& partition) {
  // `work_bounded` takes many more for a client that does not recover from stale state.
  constexpr std::int32_t rejections_max = 8;
  if (fetches_out_of_order_ == rejections_max) return true;
  const auto led = client_.led_partition(partition.topic, partition.partition, deadline());
  if (!led) return false;
  const std::array targets{client::FetchTarget{&partition, client_.find_topic(partition.topic)->id, Offset{0}}};
  const auto connection = client_.connection_to((*led)->leader, deadline());
  if (!connection) return false;
  const auto version = (*connection)->versions().choose<protocol::FetchRequest>(INT16_MAX);
  if (!version) return false;
  ++fetches_out_of_order_;

  client::FetchSession session{true};
  protocol::FetchRequest request;
  request.max_wait_ms = 0;
  session.build(targets, 1, *version, request);
  const auto opened = (*connection)->call(request, deadline());
  if (!opened || opened->session_id == 0) return opened.has_value();
  if (!opened->responses.empty() && !opened->responses.front().partitions.empty() &&
      client::is_stale_metadata(static_cast<protocol::ErrorCode>(opened->responses.front().partitions.front().error_code))) {
    client_.invalidate();
    return false;
  }
  session.succeeded(opened->session_id);
  session.build(targets, 1, *version, request);
  if (!(*connection)->call(request, deadline())) return false;
  request.session_epoch += random_.chance(1, 2) ? 0 : 2;
  const auto response = (*connection)->call(request, deadline());
  if (!response) return false;
  responses_.expect(response->error_code != 0, "wrong_session_epoch", {.topic = partition.topic}, [&] {
    return fmt::format("a Fetch of {} with session epoch {} succeeded, but epoch 2 was next", partition.topic,
                       request.session_epoch);
  });
  return true;
}

bool RareRequests::send_wrong_epoch(const client::TopicPartition& partition) {
  if (cluster_.plan.ensemble > 0 || !cluster_.plan.is_cluster()) return false;
  const auto topic = client_.topic(partition.topic, deadline());
  if (!topic) return false;
  const Uuid topic_id = (*topic)->id;
  // The view holds only committed records, so an older epoch is stale for every controller that can still commit.
  const PartitionView state = cluster_.view().partition(partition.topic, partition.partition.value()).value_or(PartitionView{});
  const std::optional<std::int64_t> broker_epoch = cluster_.broker_epoch(state.leader);
  const auto controller = std::ranges::find(cluster_.plan.servers, cluster_.view().active_controller(), &ServerPlan::id);
  if (!broker_epoch || controller == cluster_.plan.servers.end()) return false;
  const auto connection = connect(Cluster::controller_endpoint(*controller));
  if (!connection) return false;

  std::optional<bool> accepted;
  std::string_view name = protocol::AlterPartitionRequest::message_name;
  const auto send_as_previous_incarnation = [&]<class Request>(Request request) {
    name = Request::message_name;
    request.broker_id = state.leader.value();
    request.broker_epoch = *broker_epoch - 1;
    if (const auto response = (*connection)->call(request, deadline())) accepted = response->error_code == 0;
  };
  const std::uint64_t choice = random_.below(12);
  if (choice < 2) {
    protocol::BrokerHeartbeatRequest request;
    request.want_fence = true;
    send_as_previous_incarnation(request);
  } else if (choice == 2) {
    send_as_previous_incarnation(protocol::AllocateProducerIdsRequest{});
  } else if (choice == 3) {
    send_as_previous_incarnation(protocol::AssignReplicasToDirsRequest{});
  } else {
    const auto request = isr_change_with_wrong_epoch(topic_id, partition.partition, state, *broker_epoch, random_);
    if (const auto response = (*connection)->call(request, deadline())) accepted = accepts_isr_change(*response);
  }
  (*connection)->close();
  if (!accepted) return false;
  // A deposed controller may accept a request that changes nothing in its stale state.
  const bool is_current = cluster_.view().active_controller() == controller->id && quiet_.since().has_value();
  responses_.expect(!*accepted || !is_current, "wrong_epoch_accepted", {.server = controller->id}, [&] {
    return fmt::format("{} accepted the {} of broker {} with a wrong epoch", controller->name, name, state.leader);
  });
  return true;
}

bool RareRequests::move_replica(const client::TopicPartition& partition) {
  const auto led = client_.led_partition(partition.topic, partition.partition, deadline());
  if (!led || (*led)->replicas.empty()) return false;
  const NodeId broker = (*led)->replicas[random_.below((*led)->replicas.size())];
  protocol::AlterReplicaLogDirsRequest request;
  auto& dir = request.dirs.emplace_back();
  dir.path = log_dir(static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(cluster_.plan.disks))));
  dir.topics.push_back({.name = partition.topic, .partitions = {partition.partition.value()}});
  const auto connection = client_.connection_to(broker, deadline());
  if (!connection) return false;
  if (cluster_.inspector == nullptr) {  // a program has its directories below its own folder
    protocol::DescribeLogDirsRequest query;
    query.topics.reset();  // all
    const auto described = (*connection)->call(query, deadline());
    if (!described || described->results.empty()) return false;
    dir.path = described->results[random_.below(described->results.size())].log_dir;
  }
  const auto response = (*connection)->call(request, deadline());
  if (!response) return false;
  const bool has_one_result = response->results.size() == 1 && response->results.front().partitions.size() == 1;
  responses_.expect(has_one_result, "move_results", {.topic = partition.topic, .server = broker}, [&] {
    return fmt::format("broker {} did not return one result for the move of one replica of {}", broker, partition.topic);
  });
  if (has_one_result && response->results.front().partitions.front().error_code == 0) return true;
  client_.invalidate();
  return false;
}

bool RareRequests::sync_large_assignment(const std::string& group) {
  const auto any = client_.any_connection(deadline());
  if (!any) return false;
  protocol::FindCoordinatorRequest lookup;
  lookup.coordinator_keys.push_back(group);
  const auto found = (*any)->call(lookup, deadline());
  if (!found || found->coordinators.size() != 1 || found->coordinators.front().error_code != 0) return false;
  const auto& coordinator = found->coordinators.front();
  const auto connection = connect({.host = coordinator.host, .port = static_cast<std::uint16_t>(coordinator.port)});
  if (!connection) return false;

  protocol::JoinGroupRequest join;
  join.group_id = group;
  join.session_timeout_ms = join.rebalance_timeout_ms = 6000;
  join.protocol_type = "connect";  // its assignments are opaque to the coordinator
  join.protocols.push_back({"default", {}});
  auto joined = (*connection)->call(join, deadline());
  if (joined && joined->error_code == protocol::to_wire(protocol::ErrorCode::member_id_required)) {
    join.member_id = joined->member_id;
    joined = (*connection)->call(join, deadline());
  }
  bool synced = false;
  if (joined && joined->error_code == 0) {
    protocol::SyncGroupRequest sync;
    sync.group_id = group;
    sync.generation_id = joined->generation_id;
    sync.member_id = joined->member_id;
    sync.assignments.push_back({joined->member_id, ByteBuffer(random_.below(16 << 10))});
    synced = (*connection)->call(sync, deadline()).has_value();
    protocol::LeaveGroupRequest leave;
    leave.group_id = group;
    leave.members.push_back({joined->member_id, std::nullopt, std::nullopt});
    static_cast<void>((*connection)->call(leave, deadline()));
  }
  (*connection)->close();
  return synced;
}

TopicUser::TopicUser(runtime::World& world, const client::ClusterOptions& options, std::string topic, Duration timeout)
    : world_{world},
      partition_{std::move(topic), PartitionIndex{0}},
      timeout_{timeout},
      consumer_{
          world, options, {.reset = client::OffsetReset::earliest, .fetch_wait_max = timeout / 4, .request_timeout = timeout}} {
  consumer_.assign({&partition_, 1});
}

void TopicUser::write_and_read() {
  client::ProducerOptions options;
  options.block_max = options.request_timeout = options.delivery_timeout = timeout_;
  client::Producer producer{world_, consumer_.cluster().options(), options};
  static_cast<void>(producer.send_and_wait({.topic = partition_.topic,
                                            .partition = partition_.partition,
                                            .timestamp_ms = {},
                                            .key = {},
                                            .value = as_bytes("record"),
                                            .headers = {}}));
  static_cast<void>(consumer_.poll(world_.now() + timeout_ / 2));
}

}  // namespace squall::scenarios
