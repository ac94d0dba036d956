// How the handlers of groups ask the coordinator.
#pragma once

#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/groups/group_service.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "raft/metadata/record_version.h"

namespace squall::broker {

// As in Kafka, only offsets may be committed, fetched, described and deleted under the empty group id, for old clients.
template <class Request>
inline constexpr bool needs_group_id =
    std::is_same_v<Request, protocol::SyncGroupRequest> || std::is_same_v<Request, protocol::HeartbeatRequest> ||
    std::is_same_v<Request, protocol::LeaveGroupRequest> || std::is_same_v<Request, protocol::OffsetDeleteRequest> ||
    std::is_same_v<Request, DescribeConsumerGroup>;

// Limits a regular expression to the topics that the client may describe.
class DescribableTopics final : public TopicFilter {
 public:
  explicit DescribableTopics(const RequestContext& context) : context_{context} {}
  [[nodiscard]] bool passes(std::string_view topic) const override {
    return may(context_, AclOperation::describe, AclResource::topic, topic, Audit::none);
  }
  [[nodiscard]] std::uint64_t version() const override { return acl_version(context_); }

 private:
  const RequestContext& context_;
};

// May wait for long, as members do for each other. The caller has checked the client's permission on the group.
template <class Request>
auto ask_permitted(RequestContext& context, GroupService& groups, const Request& request) {
  constexpr std::int16_t offset_commit_key = 8;
  // A commit waits for replicas. Most other requests wait for members of the group.
  context.slot.park(context.api_key == offset_commit_key ? context.frame.size() : 0);
  const DescribableTopics describable{context};
  const GroupAsker asker{.version = context.version,
                         .client_id = context.client_id,
                         .client_host = context.connection.peer_host,
                         .connection = context.connection.id,
                         .topic_filter = has_authorizer(context) ? &describable : nullptr};
  if (needs_group_id<Request> && request.group_id.empty()) {
    return decltype(groups.ask(asker, request)){std::unexpect, protocol::ErrorCode::invalid_group_id};
  }
  return groups.ask(asker, request);
}

// The same, after checking the permission that the API declares.
template <class Request>
auto ask_coordinator(RequestContext& context, GroupService& groups, const Request& request) {
  if (may_access(context, request.group_id)) return ask_permitted(context, groups, request);
  return decltype(ask_permitted(context, groups, request)){std::unexpect, protocol::ErrorCode::group_authorization_failed};
}

// Whether the cluster has come so far that groups may use the consumer protocol.
[[nodiscard]] inline bool has_consumer_protocol(const GroupService& groups) {
  return groups.image()->feature(raft::group_version_feature) >= 1;
}

// For APIs that name several groups: an answer or an error for each, which `Ask` asks for.
template <class Ask, class Answers>
void ask_for_each(RequestContext& context, GroupService& groups, const std::vector<std::string>& ids, Answers& answers) {
  for (const std::string& group : ids) {
    auto& result = answers.emplace_back();
    if (auto answer = ask_coordinator(context, groups, Ask{group})) {
      result = std::move(*answer);
    } else {
      result.group_id = group;
      result.error_code = wire(answer.error());
    }
    context.metrics.error(result.error_code);
  }
}

// The whole handler of an API whose answer has one error for all.
template <class Request>
Disposition answer_by_coordinator(RequestContext& context, GroupService& groups) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  typename Request::Response response;
  if (auto answer = ask_coordinator(context, groups, request)) {
    response = std::move(*answer);
  } else {
    response.error_code = wire(answer.error());
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace squall::broker
