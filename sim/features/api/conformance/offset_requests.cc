// ListOffsets, OffsetForLeaderEpoch, DeleteRecords and DescribeLogDirs.
#include "core/protocol/messages/delete_records.h"
#include "core/protocol/messages/describe_log_dirs.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "sim/features/api/conformance/record_round.h"

namespace squall::scenarios::conformance {
namespace {

using protocol::ListOffsetsRequest;
using ListedOffset = protocol::ListOffsetsResponse::ListOffsetsPartitionResponse;

constexpr std::int16_t first_listing_with_epochs = 4;

// A timestamp with a special meaning.
struct OffsetQuery {
  std::int64_t timestamp;
  std::int16_t first_version;
};
constexpr OffsetQuery latest_query{-1, 1};
constexpr OffsetQuery earliest_query{-2, 1};
constexpr OffsetQuery max_timestamp_query{-3, 7};    // KIP-734
constexpr OffsetQuery earliest_local_query{-4, 8};   // KIP-405
constexpr OffsetQuery latest_tiered_query{-5, 9};    // KIP-1005
constexpr OffsetQuery pending_upload_query{-6, 11};  // KIP-1023

ListOffsetsRequest new_listing(const RecordRound& round, const PartitionLog& log, std::int64_t timestamp, std::int32_t epoch) {
  ListOffsetsRequest request;
  request.replica_id = -1;
  request.timeout_ms = round.api.timeout_ms();
  request.topics.push_back({round.topic.name, {{log.index, epoch, timestamp}}});
  return request;
}

std::optional<ListedOffset> send_listing(ApiClient& api, const ListOffsetsRequest& request, std::int16_t version) {
  const auto response = api.call(request, version);
  const auto* const topic = response ? api.only(response->topics) : nullptr;
  const ListedOffset* const listed = topic != nullptr ? api.only(topic->partitions) : nullptr;
  return listed != nullptr ? std::optional{*listed} : std::nullopt;
}

// Empty after any error. A replica gets the log end instead of the high watermark.
std::optional<std::int64_t> list_in_epoch(RecordRound& round, const PartitionLog& log, OffsetQuery query, bool as_replica) {
  ListOffsetsRequest request = new_listing(round, log, query.timestamp, log.epoch);
  if (as_replica) request.replica_id = 0;
  const auto listed = send_listing(round.api, request, round.api.version<ListOffsetsRequest>(first_listing_with_epochs));
  return listed && listed->error_code == 0 ? std::optional{listed->offset} : std::nullopt;
}

ListedOffset first_record_since(const PartitionLog& log, std::int64_t timestamp) {
  ListedOffset found;
  for (const LoggedBatch& batch : log.batches) {
    for (std::int64_t offset = std::max(batch.first(), log.start); offset < batch.end(); ++offset) {
      const std::int64_t time = batch.timestamps[static_cast<std::size_t>(offset - batch.first())];
      if (time < timestamp) continue;
      found.timestamp = time;
      found.offset = offset;
      found.leader_epoch = batch.epoch();
      return found;
    }
  }
  return found;
}

std::int64_t newest_timestamp(const PartitionLog& log) {
  std::int64_t newest = 0;
  for (const LoggedBatch& batch : log.batches) newest = std::max(newest, std::ranges::max(batch.timestamps));
  return newest;
}

// Empty if the copy of the log does not determine the result.
std::optional<ListedOffset> predict_listing(const PartitionLog& log, std::int64_t timestamp, const ListedOffset& listed) {
  if (timestamp >= 0) return first_record_since(log, timestamp);
  if (timestamp == max_timestamp_query.timestamp) {
    // Deleted records count until their segment is deleted.
    if (listed.offset >= 0 && listed.offset < log.start) return std::nullopt;
    return first_record_since(log, newest_timestamp(log));
  }
  ListedOffset predicted;
  if (timestamp == latest_query.timestamp) {
    predicted.offset = log.end;
    predicted.leader_epoch = log.epoch;
  } else if (timestamp == earliest_query.timestamp || timestamp == earliest_local_query.timestamp) {
    predicted.offset = log.start;
    predicted.leader_epoch = log.batches.empty() ? listed.leader_epoch : log.batches.front().epoch();
  }
  return predicted;
}

OffsetQuery sample_query(ApiClient& api, const PartitionLog& log) {
  if (api.random.chance(1, 2)) {
    return api.one_of({latest_query, latest_query, earliest_query, earliest_query, max_timestamp_query, max_timestamp_query,
                       earliest_local_query, latest_tiered_query, pending_upload_query});
  }
  if (log.batches.empty() || api.random.chance(1, 6)) return {api.one_of<std::int64_t>({0, newest_timestamp(log) + 1}), 1};
  const std::vector<std::int64_t>& times = log.batches[api.random.below(log.batches.size())].timestamps;
  const std::int64_t time = times[api.random.below(times.size())];
  return {time + api.one_of({-1, 0, 0, 1}), 1};
}

void test_repeated_partition(RecordRound& round, const PartitionLog& log) {
  ListOffsetsRequest request = new_listing(round, log, latest_query.timestamp, -1);
  request.topics.front().partitions.push_back({log.index, -1, earliest_query.timestamp});
  const auto listed = send_listing(round.api, request, round.api.version<ListOffsetsRequest>());
  if (listed) round.api.expect_code(listed->error_code, Code::invalid_request, "a partition that is named twice");
}

}  // namespace

bool find_log_range(RecordRound& round, PartitionLog& log) {
  const auto start = list_in_epoch(round, log, earliest_query, false);
  const auto committed = start ? list_in_epoch(round, log, latest_query, false) : std::nullopt;
  if (!committed || committed != list_in_epoch(round, log, latest_query, true)) return false;
  log.start = *start;
  log.end = *committed;
  return true;
}

bool still_leads(RecordRound& round, const PartitionLog& log) {
  return list_in_epoch(round, log, earliest_query, false).has_value();
}

void test_list_offsets(RecordRound& round, const PartitionLog& log) {
  ApiClient& api = round.api;
  if (api.random.chance(1, 30)) return test_repeated_partition(round, log);
  const OffsetQuery query = sample_query(api, log);
  std::int16_t version = api.version<ListOffsetsRequest>();
  if (query.first_version > 1 && api.random.chance(1, 2))
    version = static_cast<std::int16_t>(query.first_version - api.between(0, 1));
  const StatedEpoch stated = version >= first_listing_with_epochs ? sample_stated_epoch(api, log) : StatedEpoch{};
  ListOffsetsRequest request = new_listing(round, log, query.timestamp, stated.epoch);
  if (version >= 2) request.isolation_level = api.one_of<std::int8_t>({0, 1});
  const auto listed = send_listing(api, request, version);
  const Code error = version < query.first_version ? Code::unsupported_version : stated.error;
  const std::string subject = fmt::format("timestamp {} in epoch {} of {}", query.timestamp, stated.epoch, log.epoch);
  if (!listed || !api.expect_code(listed->error_code, error, subject) || error != Code::none) return;
  const std::optional<ListedOffset> predicted = predict_listing(log, query.timestamp, *listed);
  if (!predicted) return;
  api.expect(listed->offset == predicted->offset && listed->timestamp == predicted->timestamp &&
                 (version < first_listing_with_epochs || listed->leader_epoch == predicted->leader_epoch),
             "for {} returned offset {}, timestamp {} and epoch {} instead of {}, {} and {}", subject, listed->offset,
             listed->timestamp, listed->leader_epoch, predicted->offset, predicted->timestamp, predicted->leader_epoch);
}

// An epoch ends where the next higher one starts (KIP-101, KIP-279).
std::optional<EpochEnd> test_epoch_end(RecordRound& round, const PartitionLog& log, std::int32_t epoch) {
  ApiClient& api = round.api;
  const StatedEpoch stated = sample_stated_epoch(api, log);
  protocol::OffsetForLeaderEpochRequest request;
  request.replica_id = -1;
  request.topics.push_back({round.topic.name, {{log.index, stated.epoch, epoch}}});
  const auto response = api.call(request, api.version<protocol::OffsetForLeaderEpochRequest>());
  const auto* const topic = response ? api.only(response->topics) : nullptr;
  const auto* const result = topic != nullptr ? api.only(topic->partitions) : nullptr;
  const std::string subject = fmt::format("epoch {} in epoch {} of {}", epoch, stated.epoch, log.epoch);
  if (result == nullptr || !api.expect_code(result->error_code, stated.error, subject) || stated.error != Code::none) {
    return std::nullopt;
  }
  const auto next = std::ranges::upper_bound(log.batches, epoch, {}, &LoggedBatch::epoch);
  std::int64_t end = next == log.batches.end() ? log.end : std::max(next->first(), log.start);
  // Epochs without records may or may not be known.
  std::int32_t lowest = epoch == log.epoch ? epoch : next == log.batches.begin() ? 0 : std::prev(next)->epoch();
  std::int32_t highest = epoch;
  if (epoch < 0 || epoch > log.epoch) end = lowest = highest = -1;
  const bool is_right = result->end_offset == end && result->leader_epoch >= lowest && result->leader_epoch <= highest;
  api.expect(is_right, "for {} returned offset {} in epoch {} instead of {} in an epoch from {} to {}", subject,
             result->end_offset, result->leader_epoch, end, lowest, highest);
  return is_right ? std::optional{EpochEnd{result->leader_epoch, result->end_offset}} : std::nullopt;
}

void test_delete_records(RecordRound& round, PartitionLog& log) {
  ApiClient& api = round.api;
  if (!log.is_committed) append_and_commit(round, log);
  if (!api.is_active()) return;
  constexpr std::int64_t high_watermark = -1;
  const std::int64_t inside = round.sample_offset(log);
  const auto offset = api.one_of<std::int64_t>({-2, high_watermark, 0, log.end, log.end + 1, inside, inside, inside});
  protocol::DeleteRecordsRequest request;
  request.timeout_ms = api.timeout_ms();
  request.topics.push_back({round.topic.name, {{log.index, offset}}});
  const auto response = api.call(request, api.version<protocol::DeleteRecordsRequest>());
  round.topic.has_unanswered_write = round.topic.has_unanswered_write || !response;
  const auto* const topic = response ? api.only(response->topics) : nullptr;
  const auto* const result = topic != nullptr ? api.only(topic->partitions) : nullptr;
  Code error = offset < high_watermark || offset > log.end ? Code::offset_out_of_range : Code::none;
  if (!round.topic.deletes) error = Code::policy_violation;
  const std::string subject = fmt::format("offset {} of a log from {} to {}", offset, log.start, log.end);
  if (result == nullptr || !api.expect_code(result->error_code, error, subject)) return;
  if (error == Code::none) {
    const std::int64_t wanted = offset == high_watermark ? log.end : offset;
    log.start = std::max(log.start, wanted);
    std::erase_if(log.batches, [&](const LoggedBatch& batch) { return batch.end() <= log.start; });
    api.expect(result->low_watermark >= wanted && result->low_watermark <= log.start, "for {} returned the low watermark {}",
               subject, result->low_watermark);
  }
  const auto start = list_in_epoch(round, log, earliest_query, false);
  if (start) api.expect(*start == log.start, "returned log start {} after DeleteRecords for {}", *start, subject);
  test_list_offsets(round, log);
}

void test_log_dirs(RecordRound& round, const PartitionLog& log) {
  ApiClient& api = round.api;
  protocol::DescribeLogDirsRequest request;
  const bool wants_all = api.random.chance(1, 3);
  request.topics.emplace().push_back({round.topic.name, {log.index}});
  if (wants_all) request.topics.reset();
  const auto response = api.call(request, api.version<protocol::DescribeLogDirsRequest>());
  if (!response) return;
  std::int64_t bytes = 0;
  for (const LoggedBatch& batch : log.batches) bytes += std::ssize(batch.bytes);
  std::int32_t copies = 0;
  for (const auto& directory : response->results) {
    if (!api.expect_code(directory.error_code, Code::none, "a log directory")) return;
    for (const auto& topic : directory.topics) {
      for (const auto& partition : topic.partitions) {
        const bool is_wanted = topic.name == round.topic.name && partition.partition_index == log.index;
        api.expect(is_wanted || wants_all, "returned {}/{}, which was not requested", topic.name, partition.partition_index);
        if (!is_wanted) continue;
        ++copies;
        api.expect((log.start > 0 ? partition.partition_size >= bytes : partition.partition_size == bytes) &&
                       partition.offset_lag == 0,
                   "returned size {} and lag {} for a log of {} bytes", partition.partition_size, partition.offset_lag, bytes);
      }
    }
  }
  api.expect(copies == 1, "returned a leader's log {} times", copies);
}

}  // namespace squall::scenarios::conformance
