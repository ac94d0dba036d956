// ShareFetch and ShareAcknowledge: sessions, acknowledgements and the responses. share_fetcher.cc acquires the records.
#include <algorithm>

#include "broker/share/handlers/share_fetcher.h"
#include "broker/share/handlers/share_handlers.h"
#include "core/protocol/messages/share_acknowledge.h"
#include "core/runtime/deadline.h"

namespace squall::broker::share {
namespace {

using protocol::ErrorCode;
using protocol::ShareAcknowledgeRequest;
using protocol::ShareFetchRequest;
using AcknowledgeErrors = std::map<GroupPartition, ErrorCode>;

// Empty if the batches are invalid.
template <class Batch>
std::optional<std::vector<Acknowledgement>> parse_acknowledgements(const std::vector<Batch>& batches, bool may_renew) {
  const std::int8_t type_max = std::to_underlying(may_renew ? AcknowledgeType::renew : AcknowledgeType::reject);
  std::vector<Acknowledgement> runs;
  for (const Batch& batch : batches) {
    const auto& types = batch.acknowledge_types;
    const bool is_ordered =
        batch.first_offset > (runs.empty() ? -1 : runs.back().last) && batch.first_offset <= batch.last_offset;
    if (!is_ordered || batch.last_offset == INT64_MAX ||
        (types.size() != 1 && std::ssize(types) != batch.last_offset + 1 - batch.first_offset))
      return std::nullopt;
    for (std::int64_t offset = batch.first_offset; const std::int8_t code : types) {
      if (code < 0 || code > type_max) return std::nullopt;
      const Acknowledgement next{offset, types.size() == 1 ? batch.last_offset : offset, static_cast<AcknowledgeType>(code)};
      const bool continues = !runs.empty() && runs.back().last + 1 == offset && runs.back().type == next.type;
      continues ? void(runs.back().last = next.last) : runs.push_back(next);
      ++offset;
    }
  }
  return runs;
}

// A change that must be stored before it is confirmed.
struct PendingAcknowledgement {
  GroupPartition partition;
  std::shared_ptr<LeaderShare> share;
  std::uint64_t version = 0;
};

ErrorCode apply_acknowledgements(RequestContext& context, ShareParts& parts, const ShareSession& session,
                                 const GroupPartition& partition, std::span<const Acknowledgement> runs,
                                 std::vector<PendingAcknowledgement>& pending) {
  const ErrorCode refused = find_led_partition(context, parts.node, partition).error;
  if (refused != ErrorCode::none) return refused;
  const std::shared_ptr<LeaderShare> share = parts.shares.find({session.group, partition.topic, partition.index});
  if (share == nullptr) return ErrorCode::unknown_topic_or_partition;
  SharePartition* const state = share->state();
  if (state == nullptr) return ErrorCode::invalid_record_state;
  if (const ErrorCode error = state->acknowledge(session.member, runs, share->settings(), context.world.now());
      error != ErrorCode::none)
    return error;
  share->changed();
  // Offsets below the start changed nothing, but the start itself may not be stored yet.
  const bool only_renews =
      std::ranges::all_of(runs, [](const Acknowledgement& one) { return one.type == AcknowledgeType::renew; });
  if (!only_renews) pending.push_back({partition, share, state->version()});
  return ErrorCode::none;
}

// May wait, until they are stored.
template <class Request>
AcknowledgeErrors acknowledge_all(RequestContext& context, ShareParts& parts, const ShareSession& session,
                                  const Request& request) {
  AcknowledgeErrors errors;
  std::vector<PendingAcknowledgement> pending;
  for (const auto& topic : request.topics) {
    for (const auto& data : topic.partitions) {
      if (data.acknowledgement_batches.empty()) continue;
      const GroupPartition partition{topic.topic_id, data.partition_index};
      const auto runs = parse_acknowledgements(data.acknowledgement_batches, request.is_renew_ack);
      const bool is_valid = runs && !errors.contains(partition);
      errors[partition] =
          is_valid ? apply_acknowledgements(context, parts, session, partition, *runs, pending) : ErrorCode::invalid_request;
    }
  }
  if (pending.empty()) return errors;
  context.slot.park(context.frame.size());
  const Instant deadline =
      runtime::deadline_in(context.world, parts.node.config.milliseconds("share.coordinator.write.timeout.ms"));
  for (const PendingAcknowledgement& one : pending) {
    if (const ErrorCode error = one.share->wait_until_stored(one.version, deadline); error != ErrorCode::none)
      errors[one.partition] = error;
  }
  return errors;
}

template <class Request>
std::optional<Rejection> check_share_member(const RequestContext& context, const Request& request) {
  if (!request.group_id || request.group_id->size() > INT16_MAX)
    return Rejection{ErrorCode::invalid_request, "The group id is missing or too long."};
  if (!may_access(context, *request.group_id)) return Rejection{ErrorCode::group_authorization_failed};
  const std::size_t length = request.member_id.value_or("").size();
  if (length == 0 || length > MemberId::size_max)
    return Rejection{ErrorCode::invalid_request, "The member id must have 1 to 36 bytes."};
  return std::nullopt;
}

// Adds the partitions of a response in ascending order.
template <class Response>
class ShareResponse {
 public:
  ShareResponse(RequestContext& context, const ShareNode& node, ShareSession& session) : context_{context}, node_{node} {
    response_.acquisition_lock_timeout_ms =
        static_cast<std::int32_t>(to_ms(session.settings.get(node, session.group).lock_duration));
  }

  typename Response::PartitionData& add(const GroupPartition& partition, ErrorCode error, ErrorCode other = ErrorCode::none) {
    auto& topics = response_.responses;
    if (topics.empty() || topics.back().topic_id != partition.topic) topics.emplace_back().topic_id = partition.topic;
    auto& data = topics.back().partitions.emplace_back();
    data.partition_index = partition.index;
    data.error_code = wire(error);
    context_.metrics.error(wire(error == ErrorCode::none ? other : error));
    if (error != ErrorCode::not_leader_or_follower && other != ErrorCode::not_leader_or_follower) return data;
    const LeaderHint hint = leader_hint(*node_.control.image(), TopicNaming::by_id, {}, partition.topic, partition.index);
    data.current_leader = {hint.leader.value(), hint.epoch.value()};
    if (hint.leader != no_node) leaders_.push_back(hint.leader);
    return data;
  }

  [[nodiscard]] Response finish() && {
    list_leaders(*node_.control.image(), context_.connection.listener->config.name, std::move(leaders_),
                 response_.node_endpoints);
    return std::move(response_);
  }

 private:
  RequestContext& context_;
  const ShareNode& node_;
  Response response_;
  std::vector<NodeId> leaders_;
};

protocol::ShareAcknowledgeResponse serve_share_acknowledge(RequestContext& context, ShareParts& parts,
                                                           const ShareAcknowledgeRequest& request) {
  if (const auto rejection = check_share_member(context, request)) return reject_whole(request, *rejection);
  if (request.share_session_epoch == first_session_epoch)
    return reject_whole(request, {ErrorCode::invalid_share_session_epoch});
  const auto session =
      parts.sessions.resume(request.group_id.value_or(""), request.member_id.value_or(""), request.share_session_epoch);
  if (!session) return reject_whole(request, {session.error()});
  AcknowledgeErrors errors = acknowledge_all(context, parts, **session, request);
  // As in Kafka, a partition without acknowledgements is listed only if it is denied.
  for (const auto& topic : request.topics) {
    for (const auto& data : topic.partitions) {
      const GroupPartition partition{topic.topic_id, data.partition_index};
      if (data.acknowledgement_batches.empty() &&
          find_led_partition(context, parts.node, partition).error == ErrorCode::topic_authorization_failed)
        errors[partition] = ErrorCode::topic_authorization_failed;
    }
  }
  if (request.share_session_epoch == last_session_epoch) parts.sessions.close(*session);
  ShareResponse<protocol::ShareAcknowledgeResponse> response{context, parts.node, **session};
  for (const auto& [partition, error] : errors) response.add(partition, error);
  return std::move(response).finish();
}

std::expected<ShareSessions::SessionRef, Rejection> enter_share_session(RequestContext& context, ShareParts& parts,
                                                                        const ShareFetchRequest& request) {
  if (auto rejection = check_share_member(context, request)) return std::unexpected(std::move(*rejection));
  if (request.is_renew_ack &&
      (request.max_bytes != 0 || request.min_bytes != 0 || request.max_records != 0 || request.max_wait_ms != 0))
    return std::unexpected(Rejection{ErrorCode::invalid_request, "A request that renews locks must have 0 for each limit."});
  const bool opens = request.share_session_epoch == first_session_epoch;
  const auto acknowledges = [](const auto& topic) {
    return std::ranges::any_of(topic.partitions, [](const auto& one) { return !one.acknowledgement_batches.empty(); });
  };
  if (opens && std::ranges::any_of(request.topics, acknowledges))
    return std::unexpected(Rejection{ErrorCode::invalid_request, "The first request of a session cannot acknowledge records."});
  const std::string group = request.group_id.value_or("");
  const std::string member = request.member_id.value_or("");
  auto session = opens ? parts.sessions.open(group, member, context.connection)
                       : parts.sessions.resume(group, member, request.share_session_epoch);
  if (!session) return std::unexpected(Rejection{session.error()});
  if (request.share_session_epoch == last_session_epoch) return *session;
  for (const auto& topic : request.topics) {
    for (const auto& data : topic.partitions) (*session)->partitions.try_emplace({topic.topic_id, data.partition_index});
  }
  for (const GroupPartition& forgotten : opens ? PartitionSet{} : partition_set(request.forgotten_topics_data))
    (*session)->partitions.erase(forgotten);
  return *session;
}

protocol::ShareFetchResponse respond_to_share_fetch(RequestContext& context, const ShareNode& node, ShareSession& session,
                                                    std::vector<FetchedShare> fetched, const AcknowledgeErrors& acknowledged) {
  std::map<GroupPartition, FetchedShare*> listed;
  for (const auto& [partition, error] : acknowledged) listed[partition] = nullptr;
  // The session keeps some partitions that do not exist, because this broker's metadata may be older than the client's.
  std::int64_t unknown_left = 10'000;
  for (FetchedShare& one : fetched) {
    const auto slot = session.partitions.find(one.partition);
    const bool has_error = one.error != ErrorCode::none;
    const bool was_due = slot != session.partitions.end() && std::exchange(slot->second.must_report, has_error);
    if (was_due || has_error || !one.acquired.empty()) listed[one.partition] = &one;
    if (has_error && one.error != ErrorCode::not_leader_or_follower && --unknown_left < 0)
      session.partitions.erase(one.partition);
  }
  ShareResponse<protocol::ShareFetchResponse> response{context, node, session};
  for (const auto& [partition, one] : listed) {
    const ErrorCode of_acknowledgement = acknowledged.contains(partition) ? acknowledged.at(partition) : ErrorCode::none;
    auto& data = response.add(partition, one == nullptr ? ErrorCode::none : one->error, of_acknowledgement);
    data.acknowledge_error_code = wire(of_acknowledgement);
    data.records = protocol::Records{};
    if (one == nullptr || one->acquired.empty()) continue;
    for (const StateBatch& batch : one->acquired) data.acquired_records.push_back({batch.first, batch.last, batch.deliveries});
    Partition& source = *one->share->partition();
    source.change_traffic().fetched_bytes += one->records.bytes;
    context.metrics.sent_to_consumer(source.name().topic, one->records.bytes);
    context.metrics.node().records_bytes_out->add(one->records.bytes);
    data.records = protocol::Records::external(one->records.bytes);
    context.files.push_back(std::move(one->records));
  }
  return std::move(response).finish();
}

// The acknowledgements are stored first. The response waits for them anyway, and the new locks then start later.
protocol::ShareFetchResponse serve_share_fetch(RequestContext& context, ShareParts& parts, const ShareFetchRequest& request) {
  const Duration max_wait = std::chrono::milliseconds{std::max(request.max_wait_ms, 0)};
  const Instant deadline = runtime::deadline_in(context.world, max_wait);
  const auto session = enter_share_session(context, parts, request);
  if (!session) {
    if (session.error().error == ErrorCode::share_session_limit_reached) {
      context.slot.release();
      (void)parts.node.sleep(max_wait);  // the client would otherwise retry in a tight loop
    }
    return reject_whole(request, session.error());
  }
  const AcknowledgeErrors acknowledged = acknowledge_all(context, parts, **session, request);
  if (request.share_session_epoch == last_session_epoch) parts.sessions.close(*session);
  const bool fetches = request.share_session_epoch != last_session_epoch && !request.is_renew_ack;
  return respond_to_share_fetch(
      context, parts.node, **session,
      fetches ? fetch_shares(context, parts, **session, request, deadline) : std::vector<FetchedShare>{}, acknowledged);
}

}  // namespace

void add_record_apis(ApiTable& table, ShareParts& parts) {
  const Access access = Access::per_resource(AclOperation::read, AclResource::group);
  add_share_api<ShareFetchRequest>(table, parts, {access, serve_share_fetch, reject_whole});
  add_share_api<ShareAcknowledgeRequest>(table, parts, {access, serve_share_acknowledge, reject_whole});
}

}  // namespace squall::broker::share
