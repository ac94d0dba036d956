// Fetch: reads records below the high watermark, or for a follower all there are, waits for them if there are too few (long
// poll), and remembers what the client fetches if it wants a session (KIP-227).
#include <algorithm>
#include <limits>

#include "broker/control/control_plane.h"
#include "broker/fetch/fetch_reader.h"
#include "broker/fetch/fetch_service.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/record_access.h"
#include "broker/node/node_status.h"
#include "broker/partition/topic_lookup.h"
#include "core/base/reached.h"
#include "core/log/partition/exclusive_flush.h"
#include "core/protocol/messages/fetch.h"
#include "core/runtime/cost.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace fetch_api {
namespace {

using protocol::ErrorCode;
constexpr std::int16_t first_with_racks = 11;
constexpr std::int16_t first_with_topic_ids = 13;

struct FetchCall {
  RequestContext& context;
  FetchService& fetch;
  NodeStatus& status;
  ControlPlane& control;
  protocol::FetchRequest& request;
  protocol::FetchResponse& response;
  FetchPass& pass;
  FetchLimits limits;
  bool incremental = false;

  ~FetchCall() { pass.clear(); }
};

// Version 18: a follower tells what it knows of (KIP-1166).
Offset stated_high_watermark(const protocol::FetchRequest::FetchPartition& partition) {
  const bool stated = partition.high_watermark != std::numeric_limits<std::int64_t>::max();
  return stated ? Offset{partition.high_watermark} : no_offset;
}

// Those of the last request are written over: all that they say is said anew.
void list_partitions(const protocol::FetchRequest& request, std::vector<FetchPartition>& wanted) {
  std::size_t count = 0;
  for (const auto& topic : request.topics) count += topic.partitions.size();
  wanted.resize(count);
  auto next = wanted.begin();
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      FetchPartition& one = *next++;
      one.key.topic_id = topic.topic_id;
      one.key.topic = topic.topic;
      one.key.partition = PartitionIndex{partition.partition};
      one.fetch_offset = Offset{partition.fetch_offset};
      one.current_leader_epoch = LeaderEpoch{partition.current_leader_epoch};
      one.last_fetched_epoch = LeaderEpoch{partition.last_fetched_epoch};
      one.follower_log_start = Offset{partition.log_start_offset};
      one.max_bytes = partition.partition_max_bytes;
      one.follower_high_watermark = stated_high_watermark(partition);
      one.follower_awaits_repair = partition.replica_directory_id == awaits_repair_directory;
    }
  }
}

std::vector<FetchKey> forgotten_of(const protocol::FetchRequest& request) {
  std::vector<FetchKey> keys;
  for (const auto& topic : request.forgotten_topics_data) {
    for (const std::int32_t partition : topic.partitions) {
      keys.push_back({topic.topic_id, topic.topic, PartitionIndex{partition}});
    }
  }
  return keys;
}

ErrorCode wire_error(FetchSessionError error) {
  switch (error) {
    case FetchSessionError::none: return ErrorCode::none;
    case FetchSessionError::id_not_found: return ErrorCode::fetch_session_id_not_found;
    case FetchSessionError::invalid_epoch: return ErrorCode::invalid_fetch_session_epoch;
    case FetchSessionError::topic_id: return ErrorCode::fetch_session_topic_id_error;
  }
  return ErrorCode::unknown_server_error;
}

// What is due in the session becomes part of the call, or is to be read anew.
void take_due(FetchCall& call) {
  auto& items = call.pass.items;
  auto& due = call.pass.due;
  const std::vector<FetchPartitionState*>& taken = call.pass.session->take();
  if (items.empty()) items.reserve(taken.size());
  for (FetchPartitionState* state : taken) {
    if (!state->slot) {
      state->slot = items.size();
      FetchItem& fresh = items.emplace_back(state->request, state, state->turn);
      // What the session has told since, the follower knows, too; it states it anew only beside other news.
      Offset& known = fresh.wanted.follower_high_watermark;
      if (known != no_offset) known = std::max(known, state->told_high_watermark);
    }
    due.push_back(*state->slot);
  }
}

// What was read counts anew, and what the limits cut may have another place: what is before it may have grown.
void take_cut(FetchCall& call) {
  if (call.pass.readable_bytes == 0) return;
  const auto& items = call.pass.items;
  auto& due = call.pass.due;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (has_records(items[i])) due.push_back(i);
  }
  std::ranges::sort(due, {}, [&](std::size_t index) { return items[index].turn; });
  due.erase(std::ranges::unique(due).begin(), due.end());
}

void all_due(FetchPass& pass) {
  pass.due.clear();
  for (std::size_t i = 0; i < pass.items.size(); ++i) pass.due.push_back(i);
}

void enter_session(FetchCall& call, FetchSessionCache::SessionRef session) {
  call.pass.session = std::move(session);
  call.pass.session_epoch = call.pass.session->next_epoch();
  call.pass.session->read_by(
      {call.limits.replica, call.limits.replica_epoch, call.limits.read_committed, call.limits.acl_version});
  // Where the consumer should read may change at any time, without news of the partition (KIP-392).
  if (!call.limits.rack.empty() && call.fetch.selects_by_rack) call.pass.session->make_all_due();
  take_due(call);
}

void read_without_session(FetchPass& pass) {
  pass.items.reserve(pass.named.size());
  for (FetchPartition& partition : pass.named) pass.items.emplace_back().wanted = std::move(partition);
  all_due(pass);
}

// Settles what is to be read. An error here is an error of the whole request.
ErrorCode enter_session(FetchCall& call) {
  FetchSessionCache& sessions = call.fetch.sessions;
  const Instant now = call.context.world.now();
  const bool by_topic_id = call.context.version >= first_with_topic_ids;
  const std::int32_t id = call.request.session_id;
  const std::int32_t epoch = call.request.session_epoch;
  std::vector<FetchPartition>& wanted = call.pass.named;
  list_partitions(call.request, wanted);
  if (epoch == FetchSessionCache::final_epoch || epoch == FetchSessionCache::initial_epoch) {
    if (id != 0) sessions.close(id);
    // A consumer's session is not told of appends.
    const bool opens = epoch == FetchSessionCache::initial_epoch && !call.limits.reads_to_log_end;
    auto session = opens ? sessions.open(by_topic_id, wanted, now, call.limits.from_replica()) : nullptr;
    if (session != nullptr) {
      enter_session(call, std::move(session));
    } else {
      read_without_session(call.pass);
    }
    return ErrorCode::none;
  }
  auto found = sessions.resume(id, epoch, by_topic_id, wanted, forgotten_of(call.request), now);
  if (found.error != FetchSessionError::none) return wire_error(found.error);
  if (found.session == nullptr) return ErrorCode::none;
  call.incremental = true;
  enter_session(call, std::move(found.session));
  return ErrorCode::none;
}

bool is_interrupted(const FetchCall& call) {
  return call.status.is_stopping() || (call.pass.session != nullptr && !call.pass.owns_session());
}

bool enough(const FetchCall& call) {
  // More than a response may hold is not worth waiting for. A request that named nothing has no session, and nothing to wait
  // for.
  return call.pass.readable_bytes >= std::min<std::int64_t>(call.request.min_bytes, call.limits.max_bytes) ||
         call.pass.answer_at_once || (call.pass.session == nullptr && call.pass.items.empty()) || is_interrupted(call);
}

// What was only noted waits for other news, or until the time is up: a follower's own fetch may have raised the high watermark.
bool may_have_news(const FetchCall& call) { return call.pass.session == nullptr || call.pass.session->has_news(); }

// Whether there is something to be read that was not there at the last reading; if so, it is due.
bool find_news(FetchCall& call) {
  if (call.pass.session != nullptr) {
    if (!call.pass.owns_session() || !call.pass.session->has_due()) return false;
    take_due(call);
    take_cut(call);
    return true;
  }
  const bool news =
      std::ranges::any_of(call.pass.items, [&](const FetchItem& item) { return has_news(item.read, call.limits); });
  if (news) all_due(call.pass);
  return news;
}

// A session watches its partitions itself.
void watch_partitions(const FetchCall& call, Watch& watch, std::vector<PartitionRef>& held) {
  if (call.pass.session != nullptr) return watch.add(call.pass.session->changes());
  for (const FetchItem& item : call.pass.items) {
    const PartitionRef& partition = item.read.partition;
    watch.add(call.limits.from_replica() ? partition->replica_watchers() : partition->watchers());
    held.push_back(partition);
  }
}

bool has_no_download(const FetchCall& call) { return !awaits_download(call.pass) || is_interrupted(call); }

void wait_and_read(FetchCall& call, Instant deadline, bool (&is_done)(const FetchCall&)) {
  runtime::World& world = call.context.world;
  call.context.slot.release();
  Watch watch{world, call.pass.session != nullptr ? 2 : call.pass.items.size() + 1};
  std::vector<PartitionRef> held;  // keeps the watched lists alive
  watch_partitions(call, watch, held);
  watch.add(call.status.stop_watchers());
  call.context.metrics.node().requests_waiting->add(1);
  while (!is_done(call)) {
    const bool news = may_have_news(call) && find_news(call);
    if (!news) (void)watch.wait_until(deadline);
    if (news || find_news(call)) read_partitions(call.fetch, call.limits, call.pass);  // at the deadline: what was only noted
    if (runtime::has_passed(world, deadline)) break;
  }
  call.context.metrics.node().requests_waiting->add(-1);
}

// Kafka needs the log's lock to count a follower's progress towards the high watermark.
void wait_for_flushes(const FetchPass& pass) {
  for (const FetchItem& item : pass.items) {
    const PartitionRef& partition = item.read.partition;
    if (partition != nullptr && partition->online()) log::wait_for_exclusive_flush(partition->log());
  }
}

// As in Kafka, a read from remote storage may take remote.fetch.max.wait.ms, however little the request wants to wait.
void read_and_wait(FetchCall& call) {
  runtime::World& world = call.context.world;
  world.charge(runtime::Cost::partition, call.pass.items.size());
  read_partitions(call.fetch, call.limits, call.pass);
  call.limits.counts = false;
  if (!call.fetch.groups_flushes && call.limits.from_replica()) wait_for_flushes(call.pass);
  const Instant remote_deadline =
      call.pass.has_downloads ? runtime::deadline_in(world, call.fetch.remote->fetch_max_wait()) : Instant{};
  if (!enough(call) && call.request.max_wait_ms > 0)
    wait_and_read(call, runtime::deadline_in(world, std::chrono::milliseconds{call.request.max_wait_ms}), enough);
  if (!has_no_download(call) && !runtime::has_passed(world, remote_deadline))
    wait_and_read(call, remote_deadline, has_no_download);
}

// An offset beyond the log's end may lie within the log of a successor.
void confirm_ranges(FetchCall& call) {
  if (call.limits.from_replica()) return;  // it states its leader epoch
  std::optional<Instant> since;
  for (FetchItem& item : call.pass.items) {
    PartitionRead& read = item.read;
    if (read.error != ErrorCode::offset_out_of_range || item.wanted.fetch_offset < read.log_start) continue;
    if (!read.partition->core().config().confirms_leadership) continue;
    call.context.slot.release();
    if (!since) since = call.context.world.now();
    if (call.control.confirms_leadership(*read.partition, read.epoch, *since)) continue;
    reached<"regression: own: an unconfirmed error is withheld">();
    read.error = ErrorCode::not_leader_or_follower;
  }
}

std::int64_t bytes_of(const log::FileRange& range) { return static_cast<std::int64_t>(range.bytes); }

// KIP-951: the leader from version 12 on, where it is from version 16 on.
bool is_hinted(std::int16_t error) {
  return error == wire(ErrorCode::not_leader_or_follower) || error == wire(ErrorCode::fenced_leader_epoch);
}

void hint_leader(const FetchCall& call, const FetchKey& key, protocol::FetchResponse::PartitionData& data,
                 std::vector<NodeId>& leaders) {
  constexpr std::int16_t first_with_leaders = 12;
  constexpr std::int16_t first_with_endpoints = 16;
  if (call.context.version < first_with_leaders || !is_hinted(data.error_code)) return;
  const LeaderHint hint =
      leader_hint(*call.control.image(), call.limits.naming, key.topic, key.topic_id, key.partition.value());
  data.current_leader = {.leader_id = hint.leader.value(), .leader_epoch = hint.epoch.value()};
  if (call.context.version >= first_with_endpoints && hint.leader != no_node) leaders.push_back(hint.leader);
}

void count_sent(const FetchCall& call, Partition& partition, std::uint64_t bytes) {
  const NodeId replica = call.limits.replica;
  if (call.limits.from_replica()) {
    const bool is_added = !contains(partition.core().registration().in_sync, replica) &&
                          is_adding_replica(*call.control.image(), partition, replica);
    return call.context.metrics.sent_to_follower(partition.name().topic, bytes, is_added);
  }
  if (bytes > 0) partition.change_traffic().fetched_bytes += bytes;
  call.context.metrics.sent_to_consumer(partition.name().topic, bytes);
}

void fill(protocol::FetchResponse::PartitionData& data, PartitionRead& read, const FetchCall& call,
          std::vector<log::FileRange>& files) {
  constexpr std::int16_t first_with_storage_error = 6;
  const bool is_unknown_error =
      read.is_remote && read.error == ErrorCode::kafka_storage_error && call.context.version < first_with_storage_error;
  data.error_code = wire(is_unknown_error ? ErrorCode::not_leader_or_follower : read.error);
  data.high_watermark = read.high_watermark.value();
  data.last_stable_offset = read.last_stable.value();
  data.log_start_offset = read.log_start.value();
  data.aborted_transactions = std::nullopt;
  data.preferred_read_replica = read.preferred.value();
  if (read.diverging) {
    data.diverging_epoch.epoch = read.diverging->epoch.value();
    data.diverging_epoch.end_offset = read.diverging->end_offset.value();
  }
  if (call.limits.read_committed && read.error == ErrorCode::none) {
    auto& aborted = data.aborted_transactions.emplace();
    for (const log::AbortedTransaction& one : read.aborted) {
      aborted.push_back({.producer_id = one.producer_id.value(), .first_offset = one.first_offset.value()});
    }
  }
  data.records = protocol::Records{};
  if (read.range.bytes > 0) {
    if (read.listed) call.fetch.leader_throttle.record(call.context.world.now(), bytes_of(read.range));
    count_sent(call, *read.partition, read.range.bytes);
    data.records = protocol::Records::external(read.range.bytes);
    files.push_back(std::move(read.range));
  }
}

bool must_be_told(const PartitionRead& read) {
  return read.error != ErrorCode::none || read.diverging.has_value() || read.preferred != no_node;
}

// Whether the client is told of the partition: of each that was read, or in a session of those with news. The session takes the
// answer for made.
bool settle(FetchCall& call, const FetchItem& item) {
  if (!call.pass.owns_session()) return true;
  const PartitionRead& read = item.read;
  const bool news = FetchSession::must_tell(*item.state, {.high_watermark = read.high_watermark,
                                                          .log_start = read.log_start,
                                                          .last_stable = read.last_stable,
                                                          .has_records = read.range.bytes > 0,
                                                          .has_error = must_be_told(read)});
  if (read.range.bytes > 0) call.pass.session->serve_last(*item.state);
  call.pass.session->settle(*item.state, is_settled(item, call.limits));
  // Only a response makes a follower check whether its repair is complete, and an idle partition has no news.
  return news || !call.incremental || item.wanted.follower_awaits_repair;
}

// In a session, partitions are told of in its order, however they became due.
void put_in_order(FetchPass& pass) {
  all_due(pass);
  const auto turn = [&](std::size_t index) { return pass.items[index].turn; };
  if (!std::ranges::is_sorted(pass.due, {}, turn)) std::ranges::sort(pass.due, {}, turn);
}

void build_response(FetchCall& call) {
  put_in_order(call.pass);
  auto& topics = call.response.responses;
  std::vector<NodeId> leaders;
  std::size_t used = 0;  // those of the last response are used again
  for (const std::size_t index : call.pass.due) {
    FetchItem& item = call.pass.items[index];
    if (!settle(call, item)) continue;
    const FetchKey& key = item.wanted.key;
    if (used == 0 || topics[used - 1].topic_id != key.topic_id || topics[used - 1].topic != key.topic) {
      if (used == topics.size()) topics.emplace_back();
      auto& topic = topics[used++];
      topic.topic = key.topic;
      topic.topic_id = key.topic_id;
      topic.partitions.clear();
    }
    auto& data = topics[used - 1].partitions.emplace_back();
    data.partition_index = key.partition.value();
    fill(data, item.read, call, call.context.files);
    hint_leader(call, key, data, leaders);
    call.context.metrics.error(data.error_code);
  }
  topics.resize(used);
  call.response.node_endpoints.clear();
  if (!leaders.empty()) {
    list_leaders(*call.control.image(), call.context.connection.listener->config.name, std::move(leaders),
                 call.response.node_endpoints);
  }
  call.response.session_id = call.pass.session == nullptr ? 0 : call.pass.session->id();
  call.context.metrics.node().records_bytes_out->add(static_cast<std::uint64_t>(call.pass.bytes));
}

void apply_quota_limits(FetchCall& call) {
  RequestContext& context = call.context;
  if (call.limits.from_replica()) {
    context.quotas = nullptr;
    context.throttle = {};
  } else {
    call.limits.max_bytes = std::min(call.limits.max_bytes, context.quotas->fetch_bytes_max(context));
  }
}

// The response states the delay that the leader throttle requires. The connection is not muted, because only the repairing
// replica knows whether clients wait for it.
Disposition respond_to_repair(FetchCall& call) {
  RequestContext& context = call.context;
  const std::chrono::milliseconds muted = context.throttle;
  if (std::ranges::any_of(call.pass.items, [](const FetchItem& item) { return item.read.listed; })) {
    const Instant now = context.world.now();
    const Duration delay = std::min<Duration>(call.fetch.leader_throttle.next_allowance(now) - now, std::chrono::minutes{1});
    context.throttle = std::max(muted, std::chrono::ceil<std::chrono::milliseconds>(delay));
  }
  const Disposition outcome = context.answer(call.response);
  context.throttle = muted;
  return outcome;
}

// As in Kafka, the response to a consumer over its quota is empty. The session offers the same partitions to the next fetch.
void build_throttled_response(FetchCall& call) {
  call.response.responses.clear();
  call.response.node_endpoints.clear();
  if (call.pass.session == nullptr) return;
  if (call.incremental) {
    call.response.session_id = call.pass.session->id();
  } else {
    call.fetch.sessions.close(call.pass.session->id());
  }
}

FetchPass& pass_of(RequestScratch& scratch) {
  auto* const pass = std::any_cast<FetchPass>(&scratch.fetch_state);
  return pass != nullptr ? *pass : scratch.fetch_state.emplace<FetchPass>();
}

Disposition handle(RequestContext& context, FetchService& fetch, NodeStatus& status, ControlPlane& control) {
  constexpr std::int64_t response_bytes_max = 0x7000'0000;  // the frame's size is a signed 32-bit number
  FetchCall call{.context = context,
                 .fetch = fetch,
                 .status = status,
                 .control = control,
                 .request = context.scratch.fetch_request,
                 .response = context.scratch.fetch_response,
                 .pass = pass_of(context.scratch),
                 .limits = {}};
  call.response.error_code = 0;
  call.response.session_id = 0;
  if (!context.decode_body(call.request)) return Disposition::close;
  call.limits.max_bytes =
      std::min({static_cast<std::int64_t>(call.request.max_bytes), fetch.response_bytes_max, response_bytes_max});
  call.limits.naming = context.version >= first_with_topic_ids ? TopicNaming::by_id : TopicNaming::by_name;
  call.limits.reads_to_log_end =
      call.request.replica_id == log_end_replica_id || call.request.replica_state.replica_id == log_end_replica_id;
  call.limits.read_committed = call.request.isolation_level == 1 && !call.limits.reads_to_log_end;
  call.limits.followers_serve =
      context.version >= first_with_racks || call.request.replica_id == debugging_replica_id || call.limits.reads_to_log_end;
  call.limits.from_mirror = is_mirror_client(context.client_id);
  call.limits.checks_every_read = fetch.repairs_logs && is_remote_metadata_client(context.client_id);
  call.limits.rack = call.request.rack_id;
  call.limits.replica = NodeId{std::max({call.request.replica_id, call.request.replica_state.replica_id, -1})};
  call.limits.replica_epoch = BrokerEpoch{call.request.replica_state.replica_epoch};
  if (context.quotas != nullptr) apply_quota_limits(call);
  if (has_authorizer(context)) {
    call.limits.check_access = fetch_access(context, control, call.limits);
    call.limits.acl_version = acl_version(context);
  }
  context.metrics.set_api(call.limits.from_replica() ? follower_fetch_slot : consumer_fetch_slot);
  if (ReplicaWait closed{fetch.partitions}; closed.is_needed()) {
    for (const auto& topic : call.request.topics) {
      for (const auto& one : topic.partitions) closed.add(call.limits.naming, topic.topic, topic.topic_id, one.partition);
    }
    closed.wait_until(context.world.now() + ReplicaWait::patience);
  }
  if (const ErrorCode error = enter_session(call); error != ErrorCode::none) {
    call.response.responses.clear();
    call.response.error_code = wire(error);
    context.metrics.error(call.response.error_code);
    return context.answer(call.response);
  }
  read_and_wait(call);
  confirm_ranges(call);
  if (context.quotas == nullptr || context.quotas->charge_fetch(context, call.pass.bytes)) {
    build_response(call);
  } else {
    build_throttled_response(call);
  }
  return call.limits.reads_to_log_end ? respond_to_repair(call) : context.answer(call.response);
}

}  // namespace
}  // namespace fetch_api

ApiHandler fetch_handler(FetchService& fetch, NodeStatus& status, ControlPlane& control) {
  return {.key = 1,
          .min = 4,
          .max = 18,
          .advertised_min = 4,
          .access = Access::per_resource(AclOperation::read, AclResource::topic),
          .handle = bind_handler(&fetch_api::handle, fetch, status, control)};
}

}  // namespace squall::broker
