// Metadata: brokers, topics, leaders; makes a topic that does not exist if both sides allow it.
#include <algorithm>
#include <set>

#include "broker/control/control_plane.h"
#include "broker/groups/core/coordinator_key.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/cluster_nodes.h"
#include "broker/handlers/forwarding.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/internal_topics.h"
#include "broker/partition/local_partitions.h"
#include "broker/partition/topic_lookup.h"
#include "broker/storage/node_storage.h"
#include "core/base/reached.h"
#include "core/log/log_manager.h"
#include "core/protocol/messages/metadata.h"
#include "core/runtime/cost.h"
#include "core/runtime/deadline.h"
#include "raft/controller/decision.h"
#include "raft/metadata/staged_copy.h"

namespace squall::broker {
namespace metadata_api {
namespace {

using protocol::ErrorCode;
using Answer = protocol::MetadataResponse::MetadataResponseTopic;

struct Subsystems {
  const BrokerConfig& config;
  const NodeStorage& storage;
  const LocalPartitions& local;
  ControlPlane& control;
  const CoordinatorKinds& coordinators;
};

// Who serves clients, looked up once for all that is described.
struct Cluster {
  Cluster(const RequestContext& context, const Subsystems& its_broker)
      : broker{its_broker},
        image{broker.control.image()},
        brokers{*image, context.connection.listener->config.name},
        version{context.version},
        may_be_offline{!broker.storage.logs().all_usable()} {}
  const Subsystems& broker;
  std::shared_ptr<const MetadataImage> image;
  ListenerView brokers;
  std::int16_t version;
  bool may_be_offline;  // replicas of this broker
};

// Replicas that nobody can read: this broker knows of its own failed directory before the metadata does.
void list_offline(const Cluster& cluster, const PartitionImage& partition, bool held_offline,
                  std::vector<std::int32_t>& offline) {
  for (const NodeId id : partition.replicas) {
    const bool ours = id == cluster.broker.config.node_id;
    if (cluster.brokers.is_offline(partition, id) || (ours && held_offline)) offline.push_back(id.value());
  }
}

void describe(const Cluster& cluster, const TopicImage& topic, Answer& answer) {
  answer.name = topic.name;
  answer.topic_id = topic.id;
  answer.is_internal = is_internal_topic(topic.name) || raft::is_staged_copy_name(topic.name);
  answer.partitions.reserve(topic.partitions.size());
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    const PartitionImage& image = topic.partitions[i];
    auto& partition = answer.partitions.emplace_back();
    partition.partition_index = static_cast<std::int32_t>(i);
    partition.leader_id = image.leader.value();
    partition.leader_epoch = image.leader_epoch.value();
    partition.replica_nodes = image.replicas.ids();
    partition.isr_nodes = image.in_sync_replicas.ids();
    bool held_offline = false;
    if (cluster.may_be_offline) {
      const PartitionRef& held = cluster.broker.local.table().find(topic.name, partition.partition_index);
      held_offline = held != nullptr && !held->online();
    }
    list_offline(cluster, image, held_offline, partition.offline_replicas);
    if (image.leader == no_node || (image.leader == cluster.broker.config.node_id && held_offline)) {
      partition.error_code = wire(ErrorCode::leader_not_available);
      partition.leader_id = -1;
    } else if (cluster.brokers.lacks_listener(image.leader)) {
      constexpr std::int16_t first_with_listener_error = 6;
      partition.error_code =
          wire(cluster.version >= first_with_listener_error ? ErrorCode::listener_not_found : ErrorCode::leader_not_available);
      partition.leader_id = -1;
    }
  }
}

// Clients fail their writes at an error that they do not expect in Metadata, so a temporary one becomes LEADER_NOT_AVAILABLE.
// An expired ZooKeeper session is an UNKNOWN_SERVER_ERROR.
ErrorCode metadata_error_for(ErrorCode creation) {
  if (creation == ErrorCode::topic_already_exists) return ErrorCode::none;
  const bool is_temporary = protocol::is_retriable(creation) || creation == ErrorCode::unknown_server_error;
  return is_temporary ? ErrorCode::leader_not_available : creation;
}

ErrorCode create_missing(const RequestContext& context, const Subsystems& broker, const std::vector<std::string>& names,
                         std::map<std::string, ErrorCode, std::less<>>& errors) {
  protocol::CreateTopicsRequest request;
  for (const std::string& name : names) {
    if (is_internal_topic(name)) {
      // The defaults of topics do not apply.
      const auto kind = std::ranges::find(broker.coordinators, name, &CoordinatorKind::topic);
      if (kind != broker.coordinators.end()) (void)kind->partitions();
      continue;
    }
    // What is not set on this broker is left to the controller's defaults.
    const ConfigValues& given = broker.config.given();
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = given.contains("num.partitions") ? broker.config.num_partitions : -1;
    topic.replication_factor =
        given.contains("default.replication.factor") ? broker.config.default_replication_factor : std::int16_t{-1};
  }
  if (request.topics.empty()) return ErrorCode::none;
  constexpr Duration patience = std::chrono::seconds{5};
  request.timeout_ms = static_cast<std::int32_t>(to_ms(patience));
  const Instant deadline = runtime::deadline_in(context.world, patience);
  const auto created = has_authorizer(context) ? create_topics_as_client(context, broker.control, request, deadline)
                                               : broker.control.ask(request, deadline);
  if (!created) return ErrorCode::leader_not_available;
  for (const auto& topic : created->topics) errors[topic.name] = metadata_error_for(static_cast<ErrorCode>(topic.error_code));
  // The controller knows of them before this broker does.
  const auto is_unknown = [&](const auto& one) {
    return one.second == ErrorCode::none && broker.control.image()->find(one.first) == nullptr;
  };
  while (std::ranges::any_of(errors, is_unknown)) {
    if (!broker.control.wait_until_published(broker.control.image()->end_offset + 1, deadline)) break;
  }
  return ErrorCode::none;
}

// Names of the request that are no topics yet and may become some.
std::vector<std::string> missing_names(const MetadataImage& image, const protocol::MetadataRequest& request) {
  std::vector<std::string> names;
  for (const auto& topic : *request.topics) {
    if (!topic.name || !topic.topic_id.is_zero() || image.find(*topic.name) != nullptr || raft::check_topic_name(*topic.name))
      continue;
    if (std::ranges::find(names, *topic.name) == names.end()) names.push_back(*topic.name);
  }
  return names;
}

void describe_wanted(RequestContext& context, const Subsystems& broker, const protocol::MetadataRequest& request,
                     protocol::MetadataResponse& response) {
  std::map<std::string, ErrorCode, std::less<>> errors;
  const bool may_create = broker.config.auto_create_topics && request.allow_auto_topic_creation;
  std::vector<std::string> missing = may_create ? missing_names(*broker.control.image(), request) : std::vector<std::string>{};
  std::erase_if(missing, [&](const std::string& name) {
    const bool permitted = may_access(context, name, Audit::none) && may_create_topic(context, name);
    if (!permitted) errors[name] = ErrorCode::topic_authorization_failed;
    return !permitted;
  });
  ErrorCode creation = ErrorCode::none;
  if (!missing.empty()) {
    context.slot.release();  // the controller may be long in coming
    creation = create_missing(context, broker, missing, errors);
    if (broker.config.boolean("squall.first.request.wait.enable")) missing.clear();
    if (missing.empty()) reached<"regression: own: a first request waits instead of failing">();
  }
  const Cluster cluster{context, broker};
  const MetadataImage& image = *cluster.image;
  std::set<std::pair<Uuid, std::string>> seen;
  for (const auto& wanted : *request.topics) {
    const bool by_id = !wanted.topic_id.is_zero();
    const MetadataImage::Topic topic = by_id ? image.find(wanted.topic_id) : image.find(wanted.name.value_or(""));
    if (!seen.emplace(topic != nullptr ? topic->id : wanted.topic_id, topic != nullptr || by_id ? "" : wanted.name.value_or(""))
             .second)
      continue;
    Answer& answer = response.topics.emplace_back();
    // The error does not disclose whether a name exists, nor the name or id that the client did not send.
    const bool denied =
        topic != nullptr ? !may_access(context, topic->name) : !by_id && !may_access(context, wanted.name.value_or(""));
    if (topic != nullptr && !denied && std::ranges::count(missing, topic->name) == 0) {
      describe(cluster, *topic, answer);
      continue;
    }
    answer.name = by_id ? std::nullopt : wanted.name;
    answer.topic_id = wanted.topic_id;
    ErrorCode error = by_id ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition;
    if (!by_id && raft::check_topic_name(wanted.name.value_or(""))) error = ErrorCode::invalid_topic_exception;
    if (const auto told = errors.find(wanted.name.value_or("")); told != errors.end() && told->second != ErrorCode::none) {
      error = told->second;
    }
    if (!by_id && creation != ErrorCode::none && error != ErrorCode::topic_authorization_failed)
      error = ErrorCode::leader_not_available;
    if (denied) error = ErrorCode::topic_authorization_failed;
    answer.error_code = wire(error);
    context.metrics.error(answer.error_code);
    constexpr std::int16_t first_with_null_names = 12;
    if (context.version < first_with_null_names && !answer.name) answer.name = "";
  }
}

void list_nodes(const MetadataImage& image, std::string_view listener, protocol::MetadataResponse& response) {
  for (const ClusterNode& known : cluster_nodes(image, listener)) {
    auto& node = response.brokers.emplace_back();
    node.node_id = known.id.value();
    node.host = known.endpoint->host;
    node.port = known.endpoint->port;
    node.rack = known.broker->rack;
  }
}

// Admin clients wait for the controller to appear among the brokers, librdkafka until its next refresh minutes later. This
// broker is not listed while its image shows it fenced, which includes the moment after it starts to serve.
void name_listed_controller(const MetadataImage& image, const BrokerConfig& config, const ListenerState& listener,
                            protocol::MetadataResponse& response) {
  const std::int32_t self = config.node_id.value();
  // With other brokers registered, an empty list is better: clients ignore it and keep the addresses that they know.
  if (response.brokers.empty() && image.brokers.size() == 1 && image.brokers.contains(config.node_id)) {
    auto& node = response.brokers.emplace_back();
    node.node_id = self;
    node.host = listener.advertised_host;
    node.port = listener.advertised_port;
    node.rack = config.rack;
  }
  const bool listed = std::ranges::any_of(response.brokers, [&](const auto& node) { return node.node_id == self; });
  const std::int32_t other = response.brokers.empty() ? no_node.value() : response.brokers.front().node_id;
  response.controller_id = listed ? self : other;
}

Disposition handle(RequestContext& context, const BrokerConfig& config, const NodeIdentity& identity,
                   const NodeStorage& storage, const LocalPartitions& local, ControlPlane& control,
                   const CoordinatorKinds& coordinators) {
  const Subsystems broker{config, storage, local, control, coordinators};
  protocol::MetadataRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::MetadataResponse response;
  const ListenerState& listener = *context.connection.listener;
  response.cluster_id = identity.cluster_id;
  const bool all = !request.topics || (context.version == 0 && request.topics->empty());
  if (all) {
    const Cluster cluster{context, broker};
    for (const auto& [name, topic] : cluster.image->topics) {
      if (raft::is_unlisted_copy(*cluster.image, name)) continue;
      if (may_access(context, name, Audit::none)) describe(cluster, *topic, response.topics.emplace_back());
    }
  } else {
    describe_wanted(context, broker, request, response);
  }
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = authorized_cluster_operations(context);
  if (request.include_topic_authorized_operations) {
    for (Answer& topic : response.topics) {
      if (topic.error_code == wire(ErrorCode::topic_authorization_failed) || (!topic.name && has_authorizer(context))) continue;
      topic.topic_authorized_operations = authorized_operations(context, AclResource::topic, topic.name.value_or(""));
    }
  }
  list_nodes(*broker.control.image(), listener.config.name, response);
  name_listed_controller(*broker.control.image(), config, listener, response);
  context.world.charge(runtime::Cost::partition, response.topics.size());
  return context.answer(response);
}

}  // namespace
}  // namespace metadata_api

ApiHandler metadata_handler(const BrokerConfig& config, const NodeIdentity& identity, const NodeStorage& storage,
                            const LocalPartitions& local, ControlPlane& control, const CoordinatorKinds& coordinators) {
  return {.key = 3,
          .min = 0,
          .max = 13,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::topic),
          .handle = bind_handler(&metadata_api::handle, config, identity, storage, local, control, coordinators)};
}

}  // namespace squall::broker
