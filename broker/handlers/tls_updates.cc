#include "broker/handlers/tls_updates.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/config/local_checks.h"
#include "broker/config/security_keys.h"
#include "broker/config/stored_settings.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/serve_instead.h"
#include "core/base/quote.h"
#include "core/protocol/messages/alter_configs.h"
#include "core/protocol/messages/incremental_alter_configs.h"

namespace squall::broker {
namespace {

struct TlsUpdateCheck {
  ApiHandler::Handle next;
  const BrokerConfig& config;
  ControlPlane& control;
  NodeTls& tls;

  // Returns the TLS keys that the request names or removes. `values` become the node's settings after it.
  template <class Resource>
  [[nodiscard]] static std::vector<std::string> apply(const Resource& resource, ConfigValues& values) {
    constexpr bool is_incremental = std::is_same_v<Resource, protocol::IncrementalAlterConfigsRequest::AlterConfigsResource>;
    std::vector<std::string> keys;
    if (!is_incremental) {
      for (const auto& [key, value] : std::exchange(values, {})) keys.push_back(key);
    }
    for (const auto& change : resource.configs) {
      bool sets = change.value.has_value();
      if constexpr (is_incremental) sets = sets && change.config_operation == 0;
      keys.push_back(change.name);
      values.erase(change.name);
      if (sets) values.emplace(change.name, *change.value);
    }
    std::erase_if(keys, [](const std::string& key) { return !is_reloadable_tls_key(key); });
    return keys;
  }

  template <class Resource>
  [[nodiscard]] std::optional<std::string> local_problem_of(const RequestContext& context, const Resource& resource) const {
    if (static_cast<raft::ConfigResource>(resource.resource_type) != raft::ConfigResource::broker) return std::nullopt;
    constexpr std::int8_t set = 0;
    constexpr std::int8_t append = 2;
    for (const auto& one : resource.configs) {
      std::int8_t operation = set;
      if constexpr (requires { one.config_operation; }) operation = one.config_operation;
      if (!one.value || (operation != set && operation != append)) continue;
      const SettingChange change{resource.resource_name, one.name, *one.value, operation == append,
                                 context.connection.listener->config.name};
      const auto problem = check_on_node(change, *control.image(), config);
      if (problem && may_on_cluster(context, AclOperation::alter_configs, Audit::none))
        return fmt::format("{}: {}", quote(one.name), *problem);
    }
    return std::nullopt;
  }

  // May wait.
  template <class Resource>
  [[nodiscard]] std::optional<std::string> problem_of(const RequestContext& context, const Resource& resource,
                                                      bool validate_only) const {
    if (static_cast<raft::ConfigResource>(resource.resource_type) != raft::ConfigResource::broker) return std::nullopt;
    const bool is_own = resource.resource_name == std::to_string(config.node_id.value());
    const ConfigValues current = is_own ? node_settings(*control.image(), config) : ConfigValues{};
    ConfigValues proposed = current;
    const std::vector<std::string> keys = apply(resource, proposed);
    // The controller rejects a client without the permission. Such a client must not learn about this node's files.
    if (keys.empty() || !may_on_cluster(context, AclOperation::alter_configs, Audit::none)) return std::nullopt;
    for (const std::string& key : keys) {
      if (!proposed.contains(key)) continue;
      if (resource.resource_name.empty()) return fmt::format("{} can be set only for one broker; give its id", quote(key));
      if (!control.forwards_requests() && find_broker_config_key(key)->type == ConfigType::password) {
        return fmt::format("{} would be stored unencrypted in ZooKeeper; set it in server.properties", quote(key));
      }
    }
    if (!is_own) return std::nullopt;
    if (auto problem = tls.check(proposed, keys)) return problem;
    // As in Kafka, setting the present values again reloads the files.
    if (proposed == current && !validate_only) tls.reload(current, NodeTls::Rules::replacement);
    return std::nullopt;
  }

  template <class Request>
  Disposition handle(RequestContext& context) const {
    Request request;
    protocol::Reader body = context.body;
    if (!decode(body, context.version, request)) return next(context);
    typename Request::Response response;
    for (auto& resource : std::exchange(request.resources, {})) {
      auto problem = local_problem_of(context, resource);
      if (!problem) {
        request.resources.push_back(std::move(resource));
        continue;
      }
      response.responses.push_back({.error_code = wire(protocol::ErrorCode::invalid_request),
                                    .error_message = std::move(problem),
                                    .resource_type = resource.resource_type,
                                    .resource_name = resource.resource_name});
      context.metrics.error(response.responses.back().error_code);
    }
    if (response.responses.empty()) return check_stores(context, request);
    if (request.resources.empty()) return context.answer(response);
    typename Request::Response rest;
    const Disposition outcome =
        serve_instead(context, [&](RequestContext& inner) { return check_stores(inner, request); }, request, rest);
    response.responses.insert(response.responses.end(), rest.responses.begin(), rest.responses.end());
    return outcome == Disposition::respond ? context.answer(response) : outcome;
  }

  template <class Request>
  Disposition check_stores(RequestContext& context, const Request& request) const {
    for (const auto& resource : request.resources) {
      const auto problem = problem_of(context, resource, request.validate_only);
      if (!problem) continue;
      typename Request::Response response;
      for (const auto& other : request.resources) {
        auto& result = response.responses.emplace_back();
        result.resource_type = other.resource_type;
        result.resource_name = other.resource_name;
        result.error_code = wire(protocol::ErrorCode::invalid_request);
        result.error_message = &other == &resource ? *problem : "Not applied, because the request has invalid TLS settings.";
        context.metrics.error(result.error_code);
      }
      return context.answer(response);
    }
    return next(context);
  }
};

}  // namespace

ApiHandler with_tls_update_check(ApiHandler handler, const BrokerConfig& config, ControlPlane& control, NodeTls& tls) {
  const bool is_incremental = handler.key == protocol::IncrementalAlterConfigsRequest::api_key;
  if (!is_incremental && handler.key != protocol::AlterConfigsRequest::api_key) return handler;
  handler.handle = [check = TlsUpdateCheck{handler.handle, config, control, tls}, is_incremental](RequestContext& context) {
    return is_incremental ? check.handle<protocol::IncrementalAlterConfigsRequest>(context)
                          : check.handle<protocol::AlterConfigsRequest>(context);
  };
  return handler;
}

}  // namespace squall::broker
