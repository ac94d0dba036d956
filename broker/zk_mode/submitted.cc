// What clients and this broker want decided: written as znodes by this broker, or asked of the active controller.
#include <algorithm>
#include <utility>

#include "broker/partition/topic_lookup.h"
#include "broker/zk_mode/config_writes.h"
#include "broker/zk_mode/topic_writes.h"
#include "broker/zk_mode/znode_plane.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/client/connection.h"
#include "core/runtime/deadline.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

constexpr Duration controller_retry_pause = std::chrono::milliseconds{50};
constexpr Duration controller_connect_max = std::chrono::seconds{2};  // one that is gone is soon another

const raft::ControllerSettings& decision_settings() {
  static const raft::ControllerSettings settings;
  return settings;
}

}  // namespace

template <class Request, class Decide>
auto ZnodePlane::decided(const Request& request, Instant deadline, Decide decide) {
  const Image image = image_;
  const raft::DecisionContext context{*image, decision_settings(), schema_, random_};
  FencedZnodes znodes{session_};
  return decide(znodes, context, request, deadline);
}

// A client that asks this broker next finds what it made.
ControllerResult<protocol::CreateTopicsResponse> ZnodePlane::submit(const protocol::CreateTopicsRequest& request,
                                                                    Instant deadline) {
  auto response = decided(request, deadline, &create_topics);
  for (const auto& topic : response.topics) {
    if (topic.error_code != 0 || request.validate_only) continue;
    const auto known = [&] { return image_->find(topic.name) != nullptr; };
    (void)news_.wait_until(deadline, [&] { return is_unreachable() || known(); });
  }
  return response;
}

ControllerResult<protocol::DeleteTopicsResponse> ZnodePlane::submit(const protocol::DeleteTopicsRequest& request,
                                                                    Instant deadline) {
  auto response = decided(request, deadline, &delete_topics);
  for (auto& topic : response.responses) {
    if (topic.error_code == 0 && !wait_until_deleted(*topic.name, deadline)) {
      topic.error_code = protocol::to_wire(ErrorCode::request_timed_out);
    }
  }
  return response;
}

// The last that the controller removes is the mark: from then on there can be another topic of that name.
bool ZnodePlane::wait_until_deleted(const std::string& topic, Instant deadline) {
  const zookeeper::ExistsRequest mark{.path = zookeeper::child_path(zookeeper::delete_topics_path, topic)};
  while (true) {
    const auto there = session_.call(mark, deadline);
    if (!there) return there.error().code == zookeeper::ErrorCode::no_node;
    const Instant next = std::min(deadline, runtime::deadline_in(setup_.world, controller_retry_pause));
    if (news_.wait_until(next, [this] { return is_unreachable(); }) || setup_.world.now() >= deadline) return false;
  }
}

ControllerResult<protocol::CreatePartitionsResponse> ZnodePlane::submit(const protocol::CreatePartitionsRequest& request,
                                                                        Instant deadline) {
  auto response = decided(request, deadline, &create_partitions);
  for (const auto& result : response.results) {
    if (result.error_code != 0 || request.validate_only) continue;
    const auto asked =
        std::ranges::find(request.topics, result.name, &protocol::CreatePartitionsRequest::CreatePartitionsTopic::name);
    const auto known = [&] {
      const auto topic = image_->find(result.name);
      return topic == nullptr || topic->partitions.size() >= static_cast<std::size_t>(asked->count);
    };
    (void)news_.wait_until(deadline, [&] { return is_unreachable() || known(); });
  }
  return response;
}

ControllerResult<protocol::IncrementalAlterConfigsResponse> ZnodePlane::submit(
    const protocol::IncrementalAlterConfigsRequest& request, Instant deadline) {
  auto response = decided(request, deadline, &alter_configs);
  for (const auto& result : response.responses) {
    if (result.error_code != 0 || request.validate_only) continue;
    if (static_cast<raft::ConfigResource>(result.resource_type) == raft::ConfigResource::topic) {
      take_config(result.resource_name, deadline);
    } else {
      read_broker_configs(deadline);
    }
  }
  return response;
}

ControllerResult<protocol::AllocateProducerIdsResponse> ZnodePlane::submit(const protocol::AllocateProducerIdsRequest& request,
                                                                           Instant deadline) {
  FencedZnodes znodes{session_};
  return allocate_producer_ids(znodes, request, deadline);
}

// Each follower has the epoch of its last Fetch, so the controller rejects one that has restarted since (KIP-903).
ControllerResult<protocol::AlterPartitionResponse> ZnodePlane::submit(const protocol::AlterPartitionRequest& request,
                                                                      Instant deadline) {
  protocol::AlterPartitionRequest asked = request;
  asked.broker_epoch = session_.broker_epoch().value();
  return ask_active(asked, deadline);
}

ControllerResult<protocol::ElectLeadersResponse> ZnodePlane::submit(const protocol::ElectLeadersRequest& request,
                                                                    Instant deadline) {
  return ask_active(request, deadline);
}

ControllerResult<protocol::AlterPartitionReassignmentsResponse> ZnodePlane::submit(
    const protocol::AlterPartitionReassignmentsRequest& request, Instant deadline) {
  return ask_active(request, deadline);
}

ControllerResult<protocol::ListPartitionReassignmentsResponse> ZnodePlane::submit(
    const protocol::ListPartitionReassignmentsRequest& request, Instant deadline) {
  return ask_active(request, deadline);
}

bool ZnodePlane::begin_controlled_shutdown(Instant deadline) {
  while (!stopped_ && !led_by_quorum_ && setup_.world.now() < deadline) {
    const protocol::ControlledShutdownRequest request{.broker_id = setup_.config.node_id.value(),
                                                      .broker_epoch = session_.broker_epoch().value()};
    const auto answer = ask_active(request, deadline);
    if (answer && answer->error_code == 0 && answer->remaining_partitions.empty()) return true;
    (void)news_.wait_until(runtime::deadline_in(setup_.world, controller_retry_pause), [this] { return stopped_; });
  }
  return false;
}

std::shared_ptr<client::Connection> ZnodePlane::connection_to(NodeId broker, Instant deadline) {
  if (connection_ != nullptr && connected_to_ == broker && !connection_->broken()) return connection_;
  const raft::BrokerImage* const known = image_->brokers.get(broker);
  const auto* const endpoint = known == nullptr ? nullptr : endpoint_of(*known, setup_.config.inter_broker_listener);
  if (endpoint == nullptr) return nullptr;
  client::ConnectionOptions options;
  options.client_id = "broker-" + std::to_string(setup_.config.node_id.value());
  options.security = setup_.config.inter_broker_security;
  options.expected = {setup_.config.cluster_id, broker};
  const Instant patience = std::min(deadline, runtime::deadline_in(setup_.world, controller_connect_max));
  auto opened = connector_.open({endpoint->host, endpoint->port}, options, patience);
  if (!opened || stopped_) return nullptr;
  connected_to_ = broker;
  connection_ = std::move(*opened);
  return connection_;
}

template <class Request>
ControllerResult<typename Request::Response> ZnodePlane::ask_active(const Request& request, Instant deadline) {
  while (!stopped_ && !led_by_quorum_ && setup_.world.now() < deadline) {
    const NodeId active = driver_.core().seen_controller();
    if (active == setup_.config.node_id) {
      auto answer = driver_.ask(request, deadline);
      if (answer || answer.error() != ErrorCode::not_controller) return answer;
    } else if (const auto connection = active == no_node ? nullptr : connection_to(active, deadline)) {
      auto answer = connection->call(request, deadline);
      if (answer && answer->error_code != protocol::to_wire(ErrorCode::not_controller)) return std::move(*answer);
    }
    (void)news_.wait_until(runtime::deadline_in(setup_.world, controller_retry_pause), [this] { return stopped_; });
  }
  return std::unexpected(ErrorCode::not_controller);
}

}  // namespace squall::broker
