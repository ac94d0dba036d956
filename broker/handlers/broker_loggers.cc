#include "broker/handlers/broker_loggers.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "broker/handlers/authorization.h"
#include "broker/handlers/serve_instead.h"
#include "core/base/config_text.h"
#include "core/base/quote.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/runtime/events.h"
#include "raft/controller/decision.h"

namespace squall::broker {
namespace logger_updates {
namespace {

using protocol::ErrorCode;
using raft::Refusal;
using raft::Verdict;
using Request = protocol::IncrementalAlterConfigsRequest;
using Resource = Request::AlterConfigsResource;

constexpr std::int8_t set_level = 0;
constexpr std::int8_t delete_level = 1;

bool is_logger(const Resource& resource) { return resource.resource_type == logger_resource_type; }

Verdict check_change(const runtime::Loggers& loggers, const Request::AlterableConfig& change) {
  const bool sets = change.config_operation == set_level;
  if (!sets && change.config_operation != delete_level) {
    return Refusal{ErrorCode::invalid_request, "Only SET and DELETE are allowed for the BROKER_LOGGER resource"};
  }
  if (sets && !change.value) {
    return Refusal{ErrorCode::invalid_request, fmt::format("Null value not supported for : {}", quote(change.name))};
  }
  if (!loggers.contains(change.name)) {
    return Refusal{ErrorCode::invalid_config, fmt::format("Logger {} does not exist!", quote(change.name))};
  }
  if (!sets && change.name == runtime::root_logger) {
    return Refusal{ErrorCode::invalid_request, "The root logger must have a level"};
  }
  const std::string level = change.value.value_or("");
  if (!sets || runtime::logger_level_named(level)) return std::nullopt;
  return Refusal{ErrorCode::invalid_config,
                 fmt::format("Cannot set the log level of {} to {}; use TRACE, DEBUG, INFO, WARN, ERROR or FATAL", change.name,
                             quote(level))};
}

struct Handler {
  ApiHandler::Handle next;
  NodeId node;
  runtime::Loggers& loggers;

  [[nodiscard]] Verdict check(const RequestContext& context, const Resource& resource) const {
    // The permissions differ in Kafka too.
    const bool on_controller = context.connection.listener->kind == ListenerKind::controller;
    if (!may_on_cluster(context, on_controller ? AclOperation::cluster_action : AclOperation::alter_configs)) {
      return Refusal{ErrorCode::cluster_authorization_failed, "Cluster authorization failed."};
    }
    if (config_text::parse_integer(resource.resource_name) != node.value()) {
      return Refusal{ErrorCode::invalid_request,
                     fmt::format("Unexpected node id, expected {}, but received {}", node, quote(resource.resource_name))};
    }
    std::set<std::string_view> seen;
    for (const auto& change : resource.configs) {
      if (!seen.insert(change.name).second) return Refusal{ErrorCode::invalid_request, "Error due to duplicate config keys"};
      if (auto wrong = check_change(loggers, change)) return wrong;
    }
    return std::nullopt;
  }

  // The event comes first, so that a change that silences the log leaves a trace.
  void apply(runtime::World& world, const Resource& resource) const {
    for (const auto& change : resource.configs) {
      const auto level =
          change.config_operation == set_level ? runtime::logger_level_named(change.value.value_or("")) : std::nullopt;
      world.emit(runtime::EventName::config_changed, {{"type", std::int64_t{logger_resource_type}},
                                                      {"name", change.name},
                                                      {"value", level ? to_string(*level) : "inherited"}});
      loggers.set(change.name, level);
    }
  }

  Disposition operator()(RequestContext& context) const {
    Request request;
    protocol::Reader body = context.body;
    if (!decode(body, context.version, request) || std::ranges::none_of(request.resources, is_logger)) return next(context);
    Request others = request;
    std::erase_if(others.resources, is_logger);
    std::erase_if(request.resources, std::not_fn(is_logger));
    Request::Response response;
    if (!others.resources.empty()) {
      if (const Disposition outcome = serve_instead(context, next, others, response); outcome != Disposition::respond)
        return outcome;
    }
    std::map<std::string_view, int> times;
    for (const Resource& resource : request.resources) ++times[resource.resource_name];
    for (const Resource& resource : request.resources) {
      const Verdict wrong = times[resource.resource_name] > 1
                                ? Refusal{ErrorCode::invalid_request, "Each resource must appear at most once."}
                                : check(context, resource);
      if (!wrong && !request.validate_only) apply(context.world, resource);
      auto& result = response.responses.emplace_back();
      result.resource_type = resource.resource_type;
      result.resource_name = resource.resource_name;
      raft::note(result, wrong);
      context.metrics.error(result.error_code);
    }
    return context.answer(response);
  }
};

}  // namespace
}  // namespace logger_updates

ApiHandler with_logger_updates(ApiHandler handler, NodeId node, runtime::Loggers& loggers) {
  if (handler.key == logger_updates::Request::api_key) handler.handle = logger_updates::Handler{handler.handle, node, loggers};
  return handler;
}

}  // namespace squall::broker
