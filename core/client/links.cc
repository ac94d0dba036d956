#include "core/client/links.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/config_text.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/list_config_resources.h"
#include "core/runtime/deadline.h"

namespace squall::client {
namespace link_calls {
namespace {

using protocol::ErrorCode;
using Described = protocol::DescribeConfigsResponse::DescribeConfigsResult;

// A broker that hangs must not use up the time of the others.
constexpr Duration attempt_timeout = std::chrono::seconds{5};
constexpr Duration poll_interval = std::chrono::milliseconds{100};

std::unexpected<LinkError> failure(LinkError::Kind kind, std::string message) {
  return std::unexpected{LinkError{.kind = kind, .code = {}, .message = std::move(message)}};
}

std::unexpected<LinkError> rejection(std::int16_t wire_code, const std::optional<std::string>& message) {
  const ErrorCode code = protocol::error_from_wire(wire_code);
  return std::unexpected{
      LinkError{.kind = LinkError::Kind::rejected,
                .code = code,
                .message = message ? fmt::format("{} ({})", *message, to_string(code)) : std::string{to_string(code)}}};
}

// Asks any broker until the response's code is final. `attempts` counts the requests.
template <class Request, class CodeOf>
LinkResult<typename Request::Response> ask(Cluster& cluster, const Request& request, const CodeOf& code_of, Instant deadline,
                                           std::uint32_t& attempts) {
  for (attempts = 1;; ++attempts) {
    const Instant until = std::min(deadline, runtime::deadline_in(cluster.world(), attempt_timeout));
    if (cluster.nodes().empty()) (void)cluster.refresh(until);
    const auto connection = cluster.any_connection(until);
    auto response = connection ? (*connection)->call(request, until)
                               : Result<typename Request::Response>{std::unexpected{connection.error()}};
    if (response && (code_of(*response) == 0 || !is_retriable(protocol::error_from_wire(code_of(*response))))) {
      return *std::move(response);
    }
    const Error error = response ? refused_with(protocol::error_from_wire(code_of(*response))) : response.error();
    if (error.failure == Failure::unsupported)
      return rejection(protocol::to_wire(ErrorCode::unsupported_version), std::nullopt);
    if (connection) (*connection)->close();
    cluster.ask_another();
    const bool may_pass = is_retriable(error) || (error.failure == Failure::closed && !cluster.closed());
    if (!may_pass || !cluster.wait_before_retry(attempts, deadline)) {
      return failure(LinkError::Kind::unreachable, "the destination cluster did not respond: " + error.to_string());
    }
  }
}

template <class Results>
std::int16_t only_code(const Results& results) {
  return results.size() == 1 ? results.front().error_code : protocol::to_wire(ErrorCode::unknown_server_error);
}

void parse_mirror_entry(std::string_view key, const std::string& value, std::map<std::string, MirrorDescription>& mirrors) {
  const std::size_t dot = key.find('.');
  if (dot == std::string_view::npos) return;
  const std::string_view field = key.substr(0, dot);
  const std::string topic{key.substr(dot + 1)};
  MirrorDescription& mirror = mirrors[topic];
  mirror.topic = topic;
  if (field == "state") mirror.state = protocol::mirror_state_named(value);
  if (field == "partitions") mirror.partitions = static_cast<std::int32_t>(config_text::parse_integer(value).value_or(0));
  if (field == "lag") mirror.lag = config_text::parse_integer(value);
  if (field == "reason") mirror.reason = value;
  if (field.starts_with("warning-")) mirror.warnings.push_back(protocol::parse_mirror_warning(value));
}

LinkDescription parse(const Described& described) {
  LinkDescription link;
  link.name = described.resource_name;
  link.health = "unknown";
  std::map<std::string, MirrorDescription> mirrors;
  for (const auto& entry : described.configs) {
    const std::string value = entry.value.value_or("");
    const std::int64_t number = config_text::parse_integer(value).value_or(-1);
    if (!entry.read_only) link.settings[entry.name] = entry.value;
    if (entry.name == protocol::link_state_key) link.state = protocol::link_state_named(value).value_or(link.state);
    if (entry.name == protocol::link_source_cluster_key) link.source_cluster_id = value;
    if (entry.name == protocol::link_epoch_key) link.epoch = number;
    if (entry.name == protocol::link_coordinator_key) link.coordinator = NodeId{static_cast<std::int32_t>(number)};
    if (entry.name == protocol::link_health_key) link.health = value;
    if (entry.name == protocol::link_error_key) link.error = value;
    if (entry.name.starts_with(protocol::link_mirror_key_prefix)) {
      parse_mirror_entry(std::string_view{entry.name}.substr(protocol::link_mirror_key_prefix.size()), value, mirrors);
    }
  }
  for (auto& [topic, mirror] : mirrors) link.mirrors.push_back(std::move(mirror));
  return link;
}

std::optional<LinkDescription> ask_coordinator(Cluster& cluster, NodeId coordinator,
                                               const protocol::DescribeConfigsRequest& request, Instant deadline) {
  const Instant until = std::min(deadline, runtime::deadline_in(cluster.world(), std::chrono::seconds{2}));
  if (!cluster.nodes().contains(coordinator)) (void)cluster.refresh(until);
  const auto connection = cluster.connection_to(coordinator, until);
  if (!connection) return std::nullopt;
  const auto response = (*connection)->call(request, until);
  if (!response) (*connection)->close();
  if (!response || only_code(response->results) != 0) return std::nullopt;
  return parse(response->results.front());
}

// False if the deadline leaves no time for another request.
bool wait_to_poll(Cluster& cluster, Instant deadline) {
  const Instant next = runtime::deadline_in(cluster.world(), poll_interval);
  if (next + poll_interval >= deadline || cluster.closed()) return false;
  cluster.world().sleep_until(next);
  cluster.ask_another();
  return true;
}

LinkSettings topic_fields(std::span<const std::string> topics) {
  if (topics.empty()) return {};
  std::string list;
  for (const std::string& topic : topics) list += topic + ",";
  return {{std::string{protocol::link_action_topics_key}, list}};
}

}  // namespace
}  // namespace link_calls

LinkResult<void> LinkAdmin::act(const std::string& link, std::string_view action, const LinkSettings& fields,
                                Instant deadline) {
  protocol::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = protocol::link_resource_type;
  resource.resource_name = link;
  resource.configs.push_back(
      {.name = std::string{protocol::link_action_key}, .config_operation = 0, .value = std::string{action}});
  for (const auto& [key, value] : fields) {
    const AlterOperation operation = value ? AlterOperation::set : AlterOperation::remove;
    resource.configs.push_back({.name = key, .config_operation = std::to_underlying(operation), .value = value});
  }
  const auto code_of = [](const auto& response) { return link_calls::only_code(response.responses); };
  std::uint32_t attempts = 0;
  const auto response = link_calls::ask(admin_.cluster(), request, code_of, deadline, attempts);
  if (!response) return std::unexpected{response.error()};
  const std::int16_t code = code_of(*response);
  const auto message = response->responses.empty() ? std::nullopt : response->responses.front().error_message;
  if (action == "delete") {
    epochs_.erase(link);
    if (code == 0 || (attempts > 1 && code == protocol::to_wire(protocol::ErrorCode::resource_not_found))) return {};
  }
  if (code != 0) return link_calls::rejection(code, message);
  epochs_[link] = config_text::parse_integer(message.value_or("")).value_or(-1);
  return {};
}

LinkResult<void> LinkAdmin::create(const std::string& link, const LinkSettings& settings, Instant deadline) {
  return act(link, "create", settings, deadline);
}

LinkResult<void> LinkAdmin::alter(const std::string& link, const LinkSettings& changes, Instant deadline) {
  return act(link, "alter", changes, deadline);
}

LinkResult<void> LinkAdmin::remove(const std::string& link, Instant deadline) { return act(link, "delete", {}, deadline); }

LinkResult<void> LinkAdmin::pause(const std::string& link, std::span<const std::string> topics, Instant deadline) {
  return act(link, "pause", link_calls::topic_fields(topics), deadline);
}

LinkResult<void> LinkAdmin::resume(const std::string& link, std::span<const std::string> topics, Instant deadline) {
  return act(link, "resume", link_calls::topic_fields(topics), deadline);
}

LinkResult<std::vector<std::string>> LinkAdmin::list(Instant deadline) {
  protocol::ListConfigResourcesRequest request;
  request.resource_types = {protocol::link_resource_type};
  std::uint32_t attempts = 0;
  const auto response =
      link_calls::ask(admin_.cluster(), request, [](const auto& listed) { return listed.error_code; }, deadline, attempts);
  if (!response) return std::unexpected{response.error()};
  if (response->error_code != 0) return link_calls::rejection(response->error_code, "The links cannot be listed.");
  std::vector<std::string> names;
  for (const auto& resource : response->config_resources) names.push_back(resource.resource_name);
  return names;
}

LinkResult<LinkDescription> LinkAdmin::describe(const std::string& link, Instant deadline) {
  Cluster& cluster = admin_.cluster();
  protocol::DescribeConfigsRequest request;
  request.resources.push_back(
      {.resource_type = protocol::link_resource_type, .resource_name = link, .configuration_keys = std::nullopt});
  const auto code_of = [](const auto& response) { return link_calls::only_code(response.results); };
  const std::int64_t epoch_min = epochs_.contains(link) ? epochs_.at(link) : -1;
  do {
    std::uint32_t attempts = 0;
    const auto response = link_calls::ask(cluster, request, code_of, deadline, attempts);
    if (!response) return std::unexpected{response.error()};
    const std::int16_t code = code_of(*response);
    if (code == protocol::to_wire(protocol::ErrorCode::resource_not_found) && epoch_min >= 0) continue;
    if (code != 0) {
      return link_calls::rejection(code, response->results.empty() ? std::nullopt : response->results.front().error_message);
    }
    LinkDescription described = link_calls::parse(response->results.front());
    if (described.health == "unknown") {
      auto live = link_calls::ask_coordinator(cluster, described.coordinator, request, deadline);
      if (live && live->epoch >= described.epoch) described = *std::move(live);
    }
    if (described.epoch >= epoch_min) return described;
  } while (link_calls::wait_to_poll(cluster, deadline));
  return link_calls::failure(LinkError::Kind::timed_out, "the change is stored, but the brokers have not applied it yet");
}

LinkResult<LinkDescription> LinkAdmin::wait_until_connected(const std::string& link, Instant deadline) {
  do {
    auto described = describe(link, deadline);
    if (!described) return described;
    if (described->health == "error") return link_calls::failure(LinkError::Kind::source, described->error);
    if (described->health == "ok" || described->health == "degraded") return described;
    const bool is_idle = described->state == protocol::LinkState::paused || described->state == protocol::LinkState::stopped;
    if (described->health == "unknown" && is_idle) return described;
  } while (link_calls::wait_to_poll(admin_.cluster(), deadline));
  return link_calls::failure(LinkError::Kind::timed_out, "the link has not reached its source yet");
}

LinkResult<LinkDescription> LinkAdmin::finish(const std::string& link, std::string_view action,
                                              std::span<const std::string> topics, Instant deadline) {
  using protocol::MirrorState;
  if (auto started = act(link, action, link_calls::topic_fields(topics), deadline); !started) {
    return std::unexpected{std::move(started.error())};
  }
  std::string waiting = "the brokers have not applied the change";
  do {
    auto described = describe(link, deadline);
    if (!described && described.error().kind == LinkError::Kind::rejected) return described;
    if (!described) break;
    waiting = topics.empty() && described->state == protocol::LinkState::draining ? "the link is draining" : "";
    bool has_reason = false;
    for (const MirrorDescription& mirror : described->mirrors) {
      if (!topics.empty() && std::ranges::find(topics, mirror.topic) == topics.end()) continue;
      if (mirror.state ? protocol::is_writable(*mirror.state) : waiting.empty()) continue;
      const std::string text =
          fmt::format("topic '{}' is {}{}{}", mirror.topic, mirror.state ? name_of(*mirror.state) : "not mirrored",
                      mirror.reason.empty() ? "" : ": ", mirror.reason);
      if (mirror.state == MirrorState::failed) return link_calls::failure(LinkError::Kind::source, text);
      if (mirror.state == MirrorState::active || mirror.state == MirrorState::paused) {
        return link_calls::failure(LinkError::Kind::rejected, "another command cancelled the operation: " + text);
      }
      if (!has_reason || (mirror.state && !mirror.reason.empty())) waiting = text;
      has_reason = has_reason || !mirror.reason.empty();
    }
    if (waiting.empty()) return described;
    if (!described->error.empty()) waiting += "; " + described->error;
  } while (link_calls::wait_to_poll(admin_.cluster(), deadline));
  return link_calls::failure(LinkError::Kind::timed_out, "timed out: " + waiting);
}

LinkResult<LinkDescription> LinkAdmin::promote(const std::string& link, std::span<const std::string> topics, Instant deadline) {
  return finish(link, "promote", topics, deadline);
}

LinkResult<LinkDescription> LinkAdmin::fail_over(const std::string& link, std::span<const std::string> topics,
                                                 Instant deadline) {
  return finish(link, "failover", topics, deadline);
}

}  // namespace squall::client
