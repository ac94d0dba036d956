#include "broker/handlers/controller/denials.h"

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace squall::broker {
namespace controller_denials {
namespace {

using protocol::ErrorCode;

template <class Result>
Result& add_result(std::vector<Result>& results, ErrorCode code) {
  Result& result = results.emplace_back();
  result.error_code = wire(code);
  result.error_message = std::nullopt;
  if (code != ErrorCode::unknown_topic_or_partition) result.error_message = "Authorization failed.";
  return result;
}

// A repeated name has one result.
template <class Topics, class Results, class Permits>
void take_topics(Topics& topics, Results& results, Permits permits) {
  std::set<std::string> denied;
  std::erase_if(topics, [&](const auto& topic) {
    if (permits(topic.name)) return false;
    if (denied.insert(topic.name).second) add_result(results, ErrorCode::topic_authorization_failed).name = topic.name;
    return true;
  });
}

template <class Request>
typename Request::Response take_resources(const RequestContext& context, Request& request) {
  typename Request::Response denied;
  std::erase_if(request.resources, [&](const auto& resource) {
    const ErrorCode code =
        check_config_access(context, AclOperation::alter_configs, resource.resource_type, resource.resource_name);
    if (code == ErrorCode::none) return false;
    auto& result = add_result(denied.responses, code);
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    return true;
  });
  return denied;
}

// Only a client with Describe learns whether the topic exists.
bool take_by_name(const RequestContext& context, const MetadataImage& image, const std::string& name,
                  protocol::DeleteTopicsResponse& denied) {
  const bool deletes = may_access(context, name);
  const bool describes = may(context, AclOperation::describe, AclResource::topic, name, deletes ? Audit::denials : Audit::none);
  if (deletes && describes) return false;
  const bool is_unknown = describes && image.find(name) == nullptr;
  add_result(denied.responses, is_unknown ? ErrorCode::unknown_topic_or_partition : ErrorCode::topic_authorization_failed)
      .name = name;
  return true;
}

// Only a client with Describe learns the topic's name. The controller rejects an unknown id.
bool take_by_id(const RequestContext& context, const MetadataImage& image, Uuid id, protocol::DeleteTopicsResponse& denied) {
  const MetadataImage::Topic topic = image.find(id);
  if (topic == nullptr || may_access(context, topic->name)) return false;
  auto& result = add_result(denied.responses, ErrorCode::topic_authorization_failed);
  result.topic_id = id;
  result.name = std::nullopt;
  if (may(context, AclOperation::describe, AclResource::topic, topic->name, Audit::none)) result.name = topic->name;
  return true;
}

}  // namespace
}  // namespace controller_denials

protocol::CreateTopicsResponse take_denied(const RequestContext& context, const ControlPlane& /*plane*/,
                                           protocol::CreateTopicsRequest& request) {
  protocol::CreateTopicsResponse denied;
  controller_denials::take_topics(request.topics, denied.topics,
                                  [&](const std::string& name) { return may_create_topic(context, name); });
  return denied;
}

protocol::DeleteTopicsResponse take_denied(const RequestContext& context, const ControlPlane& plane,
                                           protocol::DeleteTopicsRequest& request) {
  protocol::DeleteTopicsResponse denied;
  if (may_on_cluster(context, AclOperation::remove, Audit::none)) return denied;
  const ImageRef image = plane.decision_image();
  std::erase_if(request.topic_names,
                [&](const std::string& name) { return controller_denials::take_by_name(context, *image, name, denied); });
  std::erase_if(request.topics, [&](const auto& topic) {
    return topic.name ? controller_denials::take_by_name(context, *image, *topic.name, denied)
                      : controller_denials::take_by_id(context, *image, topic.topic_id, denied);
  });
  return denied;
}

protocol::CreatePartitionsResponse take_denied(const RequestContext& context, const ControlPlane& /*plane*/,
                                               protocol::CreatePartitionsRequest& request) {
  protocol::CreatePartitionsResponse denied;
  controller_denials::take_topics(request.topics, denied.results,
                                  [&](const std::string& name) { return may_access(context, name); });
  return denied;
}

protocol::AlterConfigsResponse take_denied(const RequestContext& context, const ControlPlane& /*plane*/,
                                           protocol::AlterConfigsRequest& request) {
  return controller_denials::take_resources(context, request);
}

protocol::IncrementalAlterConfigsResponse take_denied(const RequestContext& context, const ControlPlane& /*plane*/,
                                                      protocol::IncrementalAlterConfigsRequest& request) {
  return controller_denials::take_resources(context, request);
}

void add_denied(const RequestContext& context, protocol::CreateTopicsResponse& response,
                const protocol::CreateTopicsResponse& denied) {
  for (auto& topic : response.topics) {
    if (topic.error_code != 0 || may(context, AclOperation::describe_configs, AclResource::topic, topic.name, Audit::none))
      continue;
    topic.topic_config_error_code = wire(protocol::ErrorCode::topic_authorization_failed);
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    topic.configs.emplace();
  }
  std::ranges::copy(denied.topics, std::back_inserter(response.topics));
}

}  // namespace squall::broker
