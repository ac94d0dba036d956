// ListConfigResources (KIP-1142): the resources that have settings. Version 0 lists only client metrics subscriptions.
#include <algorithm>
#include <set>

#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/node/metadata_image.h"
#include "broker/node/metadata_source.h"
#include "core/protocol/cluster_link.h"
#include "core/protocol/messages/list_config_resources.h"

namespace squall::broker {
namespace list_config_resources_api {
namespace {

constexpr std::int8_t topic = 2;
constexpr std::int8_t one_broker = 4;
constexpr std::int8_t broker_logger = 8;
constexpr std::int8_t client_metrics = 16;
constexpr std::int8_t group = 32;

void list(const MetadataImage& image, std::int8_t type, protocol::ListConfigResourcesResponse& response) {
  const auto add = [&](std::string name) { response.config_resources.push_back({std::move(name), type}); };
  if (type == topic) {
    for (const auto& [name, unused] : image.topics) add(name);
  } else if (type == one_broker || type == broker_logger) {
    for (const auto& [id, unused] : image.brokers) add(std::to_string(id.value()));
  } else {
    for (const auto& [resource, unused] : image.configs) {
      if (static_cast<std::int8_t>(resource.first) == type) add(resource.second);
    }
  }
}

Disposition handle(RequestContext& context, const MetadataSource& metadata) {
  protocol::ListConfigResourcesRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  const std::set<std::int8_t> known{topic, one_broker, broker_logger, client_metrics, group};
  std::set<std::int8_t> types{request.resource_types.begin(), request.resource_types.end()};
  if (types.empty()) types = context.version == 0 ? std::set<std::int8_t>{client_metrics} : known;
  protocol::ListConfigResourcesResponse response;
  // Links are listed only on request, because Kafka's clients do not know their type.
  if (std::ranges::includes(known, types) || types == std::set<std::int8_t>{protocol::link_resource_type}) {
    for (const std::int8_t type : types) list(*metadata.image(), type, response);
  } else {
    response.error_code = wire(protocol::ErrorCode::unsupported_version);
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace list_config_resources_api

ApiHandler list_config_resources_handler(const MetadataSource& metadata) {
  return {.key = 74,
          .min = 0,
          .max = 1,
          .advertised_min = 0,
          .access = Access::on_cluster(AclOperation::describe_configs),
          .handle = bind_handler(&list_config_resources_api::handle, metadata),
          .refuse = &refuse_request<protocol::ListConfigResourcesRequest>};
}

}  // namespace squall::broker
