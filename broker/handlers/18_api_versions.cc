// ApiVersions: what this broker serves, from the table of handlers.
#include "broker/control/control_plane.h"
#include "broker/handlers/handler.h"
#include "core/protocol/messages/api_versions.h"
#include "raft/controller/feature_support.h"
#include "raft/metadata/record_version.h"

namespace squall::broker {
namespace api_versions_api {
namespace {

void list_apis(const RequestContext& context, protocol::ApiVersionsResponse& response) {
  for (const ApiHandler& handler : context.apis.handlers()) {
    auto& api = response.api_keys.emplace_back();
    api.api_key_ = handler.key;
    api.min_version = handler.advertised_min;
    api.max_version = handler.max;
  }
}

// KIP-511: a client says who it is in words that fit a metric's name.
bool is_software_word(std::string_view text) {
  if (text.empty()) return false;
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9'); };
  for (const char c : text) {
    if (!plain(c) && c != '.' && c != '-') return false;
  }
  return plain(text.front()) && plain(text.back());
}

void list_features(const RequestContext& context, const ControlPlane& control, protocol::ApiVersionsResponse& response) {
  // Java's clients from 3.3 to 3.7 throw over a feature that may be at level 0, at every connection (KAFKA-17492).
  constexpr std::int16_t first_with_level_0 = 4;
  for (const auto& [name, levels] : raft::accepted_features()) {
    if (levels.min == 0 && context.version < first_with_level_0) continue;
    response.supported_features.push_back({name, levels.min, levels.max});
  }
  const auto& image = control.image();
  for (const auto& [name, level] : image->features) {
    auto& feature = response.finalized_features.emplace_back();
    feature.name = name;
    feature.max_version_level = level;
    feature.min_version_level = level;
  }
  response.finalized_features_epoch = image->end_offset.value() - 1;
  // A matter of the quorum, and not of the image; level 0 is that of a cluster which never heard of it.
  if (const std::int16_t level = control.kraft_version(); level > 0) {
    auto& feature = response.finalized_features.emplace_back();
    feature.name = raft::kraft_version_feature;
    feature.max_version_level = level;
    feature.min_version_level = level;
  }
}

// KIP-1242: a client with stale metadata may reach another node, or another cluster, at an address that it knows.
protocol::ErrorCode check_destination(const protocol::ApiVersionsRequest& request, NodeId node, const std::string& cluster) {
  if (request.cluster_id.has_value() != (request.node_id != -1)) return protocol::ErrorCode::invalid_request;
  const bool is_other = request.cluster_id && (*request.cluster_id != cluster || request.node_id != node.value());
  return is_other ? protocol::ErrorCode::rebootstrap_required : protocol::ErrorCode::none;
}

Disposition handle(RequestContext& context, const BrokerConfig& config, const NodeIdentity& identity, ControlPlane& control) {
  protocol::ApiVersionsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::ApiVersionsResponse response;
  constexpr std::int16_t first_with_software = 3;
  if (context.version >= first_with_software &&
      (!is_software_word(request.client_software_name) || !is_software_word(request.client_software_version))) {
    response.error_code = wire(protocol::ErrorCode::invalid_request);
    return context.answer(response);
  }
  response.error_code = wire(check_destination(request, config.node_id, identity.cluster_id));
  if (response.error_code != 0) return context.answer(response);
  list_apis(context, response);
  list_features(context, control, response);
  return context.answer(response);
}

// Responds in version 0 to a request in a version that is not known (KIP-511).
Disposition reject_version(RequestContext& context, protocol::ErrorCode code) {
  protocol::ApiVersionsResponse response;
  response.error_code = wire(code);
  list_apis(context, response);
  const auto done = encode(context.response, 0, response);
  return done ? Disposition::respond : Disposition::close;
}

}  // namespace
}  // namespace api_versions_api

ApiHandler api_versions_handler(const BrokerConfig& config, const NodeIdentity& identity, ControlPlane& control) {
  return {.key = 18,
          .min = 0,
          .max = 5,
          .advertised_min = 0,
          .access = Access::anyone(),
          .handle = bind_handler(&api_versions_api::handle, config, identity, control),
          .refuse = &api_versions_api::reject_version};
}

}  // namespace squall::broker
