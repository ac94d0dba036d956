// ListOffsets: the offset of a time, or of the start or the end, in both tiers (KIP-405, KIP-1005, KIP-1023, KIP-1075).
#include <algorithm>
#include <map>

#include "broker/fetch/fetch_service.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/partition/topic_lookup.h"
#include "core/log/damage/repair.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/runtime/cost.h"
#include "core/runtime/deadline.h"
#include "core/runtime/together.h"

namespace squall::broker {
namespace list_offsets_api {
namespace {

using protocol::ErrorCode;
using Answer = protocol::ListOffsetsResponse::ListOffsetsPartitionResponse;

// Timestamps with a meaning of their own, and the first version of the request that knows them.
constexpr std::int64_t latest = -1;
constexpr std::int64_t earliest = -2;
constexpr std::int64_t max_timestamp = -3;            // from version 7
constexpr std::int64_t earliest_local = -4;           // from version 8
constexpr std::int64_t latest_tiered = -5;            // from version 9
constexpr std::int64_t earliest_pending_upload = -6;  // from version 11

ErrorCode check_timestamp(std::int16_t version, std::int64_t timestamp) {
  const bool known = timestamp >= earliest || (timestamp == max_timestamp && version >= 7) ||
                     (timestamp == earliest_local && version >= 8) || (timestamp == latest_tiered && version >= 9) ||
                     (timestamp == earliest_pending_upload && version >= 11);
  return known ? ErrorCode::none : ErrorCode::unsupported_version;
}

using Found = std::expected<std::optional<log::TimestampOffset>, ErrorCode>;

// Who asks: it decides where the log ends.
enum class Reader : std::uint8_t { consumer, committed_consumer, replica };

Offset end_for(const log::Log& log, Reader reader) {
  switch (reader) {
    case Reader::consumer: return log.high_watermark();
    case Reader::committed_consumer: return log.last_stable_offset();
    case Reader::replica: break;
  }
  return log.log_end_offset();
}

// KIP-207: a new leader that has not committed anything of its epoch does not know yet how far its predecessors came. Whoever
// asked before would see the end go back.
bool is_available(const Found& found, std::int64_t timestamp, Offset end, Offset epoch_start) {
  if (epoch_start <= end) return true;
  if (timestamp == latest) return false;
  return timestamp < 0 || (found && found->has_value());
}

// What all partitions of a request share.
struct Lookup {
  RemoteTier* remote = nullptr;
  Reader reader = Reader::consumer;
  std::int16_t version = 0;
  Instant remote_deadline = end_of_time;
};

bool searches_records(std::int64_t timestamp) { return timestamp >= 0 || timestamp == max_timestamp; }
bool has_remote_records(const log::Log& log) { return log.log_start_offset() < log.local_log_start_offset(); }

log::TimestampOffset with_epoch(const log::Log& log, Offset offset) { return {-1, offset, log.epoch_at(offset)}; }

Found upload_progress(const RemoteTier* remote, const log::Log& log, std::int64_t timestamp) {
  if (remote == nullptr || !log.config().remote_storage) return std::nullopt;
  const auto end = remote->tiered_end(log);
  if (!end) return std::unexpected{end.error()};
  if (timestamp == earliest_pending_upload) return with_epoch(log, std::max(*end, log.log_start_offset()));
  if (*end == no_offset) return std::nullopt;
  return with_epoch(log, *end - 1);
}

Found search_local(log::Log& log, std::int64_t timestamp, Offset end) {
  const auto found = timestamp == max_timestamp ? log.offset_of_max_timestamp() : log.offset_for_timestamp(timestamp, end);
  if (!found) return std::unexpected{error_code_of(found.error())};
  return *found;
}

// The local log comes first: whatever local retention deletes during that search is then covered by the remote one.
Found search(const Lookup& lookup, Partition& partition, std::int64_t timestamp, Offset end) {
  log::Log& log = partition.log();
  const Found local = search_local(log, timestamp, end);
  if (!local || !has_remote_records(log)) return local;
  if (lookup.remote == nullptr) return std::unexpected{ErrorCode::kafka_storage_error};
  const PartitionRef held = partition.shared_from_this();
  const Offset local_start = log.local_log_start_offset();
  if (timestamp == max_timestamp)
    return lookup.remote->offset_of_max_timestamp(held, *local, local_start, lookup.remote_deadline);
  const Found remote = lookup.remote->offset_for_timestamp(held, timestamp, std::min(local_start, end), lookup.remote_deadline);
  return remote && !*remote ? local : remote;
}

Found look_up(const Lookup& lookup, Partition& partition, std::int64_t timestamp, Offset end) {
  const log::Log& log = partition.log();
  switch (timestamp) {
    case latest: return log::TimestampOffset{-1, end, log.latest_epoch()};
    case earliest: return with_epoch(log, log.log_start_offset());
    case earliest_local: return with_epoch(log, log.local_log_start_offset());
    case latest_tiered:
    case earliest_pending_upload: return upload_progress(lookup.remote, log, timestamp);
    default: break;
  }
  const Found found = search(lookup, partition, timestamp, end);
  if (found && *found && (*found)->offset >= end) return std::nullopt;  // not to be read yet
  return found;
}

void answer_with(const Found& found, std::int16_t version, Answer& answer) {
  constexpr std::int16_t first_with_epoch = 4;
  if (!found) {
    answer.error_code = wire(found.error());
  } else if (found->has_value()) {
    answer.timestamp = (*found)->timestamp_ms;
    answer.offset = (*found)->offset.value();
    if (version >= first_with_epoch) answer.leader_epoch = (*found)->leader_epoch.value();
  }
}

void look_up_for(const Lookup& lookup, Partition& partition, std::int64_t timestamp, Answer& answer) {
  constexpr std::int16_t first_with_not_available = 5;
  const Reader reader = lookup.reader;
  const std::int16_t version = lookup.version;
  if (reader == Reader::committed_consumer && log::rejects_appends(partition.log())) {
    answer.error_code = wire(ErrorCode::kafka_storage_error);  // the last stable offset is unknown until the repair ends
    return;
  }
  const Offset end = end_for(partition.log(), reader);
  const Offset epoch_start = partition.epoch_start();
  // An open transaction holds the last stable offset back however far the leader has committed.
  // The high watermark is read together with `end`, because it can rise while the lookup waits for the disk.
  const Offset committed = std::max(end, partition.log().high_watermark());
  const LeaderEpoch epoch = partition.leader_epoch();
  const PartitionRef held = partition.shared_from_this();
  const Offset log_start = partition.log().log_start_offset();
  const Found found = look_up(lookup, partition, timestamp, end);
  if (!found && found.error() == ErrorCode::offset_out_of_range) {
    if (!partition.online() || partition.leader_epoch() != epoch)
      return answer_with(std::unexpected{ErrorCode::not_leader_or_follower}, version, answer);
    // A remote segment was deleted during its download. The result is among the remaining records.
    if (partition.log().log_start_offset() > log_start) return look_up_for(lookup, partition, timestamp, answer);
  }
  if (reader == Reader::replica || is_available(found, timestamp, committed, epoch_start))
    return answer_with(found, version, answer);
  answer.error_code =
      wire(version >= first_with_not_available ? ErrorCode::offset_not_available : ErrorCode::leader_not_available);
}

ErrorCode admit(const Partition& partition, std::int32_t replica_id, std::int32_t epoch) {
  return replica_id == debugging_replica_id ? check_leader_epoch(partition, epoch) : check_leads(partition, epoch);
}

// An index into the topics of the response, and one into that topic's partitions.
using Position = std::pair<std::size_t, std::size_t>;

struct RemoteSearch {
  PartitionRef partition;
  LeaderEpoch epoch = no_epoch;
  std::int64_t timestamp = 0;
  Position position;
};

// These wait for the store, so they run together, and without the request's slot.
void search_remotely(RequestContext& context, const Lookup& lookup, const std::vector<RemoteSearch>& searches,
                     protocol::ListOffsetsResponse& response) {
  constexpr std::size_t fibers_max = 16;
  context.slot.release();
  std::size_t next = 0;
  runtime::together(context.world, "remote-list-offsets", std::min(searches.size(), fibers_max), [&] {
    while (next < searches.size()) {
      const RemoteSearch& one = searches[next++];
      Answer& answer = response.topics[one.position.first].partitions[one.position.second];
      if (answer.error_code != 0) continue;  // the request repeats the partition
      const auto is_current = [&] { return one.partition->online() && one.partition->leader_epoch() == one.epoch; };
      if (is_current()) look_up_for(lookup, *one.partition, one.timestamp, answer);
      if (!is_current())
        answer = {.partition_index = answer.partition_index, .error_code = wire(ErrorCode::not_leader_or_follower)};
      context.metrics.error(answer.error_code);
    }
  });
}

Lookup lookup_for(const RequestContext& context, const protocol::ListOffsetsRequest& request, RemoteTier* remote) {
  const Reader consumer = request.isolation_level == 1 ? Reader::committed_consumer : Reader::consumer;
  Lookup lookup{.remote = remote, .reader = request.replica_id != -1 ? Reader::replica : consumer, .version = context.version};
  if (remote == nullptr) return lookup;
  const Duration timeout =
      request.timeout_ms > 0 ? std::chrono::milliseconds{request.timeout_ms} : remote->list_offsets_timeout();
  lookup.remote_deadline = runtime::deadline_in(context.world, timeout);
  return lookup;
}

Disposition handle(RequestContext& context, FetchService& fetch) {
  protocol::ListOffsetsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  if (ReplicaWait closed{fetch.partitions}; closed.is_needed()) {
    for (const auto& topic : request.topics) {
      for (const auto& one : topic.partitions) closed.add(TopicNaming::by_name, topic.name, {}, one.partition_index);
    }
    closed.wait_until(context.world.now() + ReplicaWait::patience);
  }
  const Lookup lookup = lookup_for(context, request, fetch.remote);
  protocol::ListOffsetsResponse response;
  std::map<std::pair<std::string_view, std::int32_t>, Position> positions;  // of each partition's result
  std::vector<RemoteSearch> searches;
  for (const auto& topic : request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    context.world.charge(runtime::Cost::partition, topic.partitions.size());
    const bool permitted = may_access(context, topic.name);
    for (const auto& partition : topic.partitions) {
      const auto [position, is_new] =
          positions.try_emplace({topic.name, partition.partition_index}, response.topics.size() - 1, answers.partitions.size());
      if (!is_new && !permitted) continue;
      if (!is_new) {
        // A repeated partition has a single result, which is an error.
        Answer& first = response.topics[position->second.first].partitions[position->second.second];
        first = {.partition_index = partition.partition_index, .error_code = wire(ErrorCode::invalid_request)};
        context.metrics.error(first.error_code);
        continue;
      }
      Answer& answer = answers.partitions.emplace_back();
      answer.partition_index = partition.partition_index;
      ErrorCode error =
          permitted ? check_timestamp(context.version, partition.timestamp) : ErrorCode::topic_authorization_failed;
      FoundPartition found;
      if (error == ErrorCode::none) {
        found = find_partition(fetch.partitions, TopicNaming::by_name, topic.name, {}, partition.partition_index);
        error = found.error;
      }
      if (error == ErrorCode::none) error = admit(*found.partition, request.replica_id, partition.current_leader_epoch);
      answer.error_code = wire(error);
      if (error == ErrorCode::none && searches_records(partition.timestamp) && has_remote_records(found.partition->log())) {
        searches.push_back({found.partition, found.partition->leader_epoch(), partition.timestamp, position->second});
        continue;
      }
      if (error == ErrorCode::none) look_up_for(lookup, *found.partition, partition.timestamp, answer);
      context.metrics.error(answer.error_code);
    }
  }
  if (!searches.empty()) search_remotely(context, lookup, searches, response);
  return context.answer(response);
}

}  // namespace
}  // namespace list_offsets_api

ApiHandler list_offsets_handler(FetchService& fetch) {
  return {.key = 2,
          .min = 1,
          .max = 11,
          .advertised_min = 1,
          .access = Access::per_resource(AclOperation::describe, AclResource::topic),
          .handle = bind_handler(&list_offsets_api::handle, fetch)};
}

}  // namespace squall::broker
