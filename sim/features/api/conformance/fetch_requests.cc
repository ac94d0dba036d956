// Fetch: byte limits (KIP-74), offsets at and beyond the ends of a log, leader epochs (KIP-320) and sessions (KIP-227).
#include <map>

#include "core/client/versions.h"
#include "core/protocol/messages/fetch.h"
#include "sim/features/api/conformance/exchanges.h"
#include "sim/features/api/conformance/record_round.h"

namespace squall::scenarios::conformance {
namespace {

using protocol::FetchRequest;
using FetchedData = protocol::FetchResponse::PartitionData;

constexpr std::int16_t first_fetch_with_sessions = 7;
constexpr std::int16_t first_fetch_with_zstd = 10;
constexpr std::int32_t ample_bytes = 1 << 20;

FetchRequest new_fetch(const RecordTopic& topic) {
  FetchRequest request;
  auto& wanted = request.topics.emplace_back();
  wanted.topic = topic.name;
  wanted.topic_id = topic.id;
  return request;
}

FetchRequest::FetchPartition& add_fetch(FetchRequest& request, std::int32_t partition, std::int64_t offset) {
  auto& wanted = request.topics.front().partitions.emplace_back();
  wanted.partition = partition;
  wanted.fetch_offset = offset;
  wanted.partition_max_bytes = ample_bytes;
  return wanted;
}

// Kafka does not serve zstd batches to older versions.
std::int16_t fetch_version(RecordRound& round, std::int16_t lowest) {
  for (const PartitionLog& log : round.logs) {
    const auto is_zstd = [](const LoggedBatch& batch) { return batch.view().codec() == protocol::Codec::zstd; };
    if (std::ranges::any_of(log.batches, is_zstd)) lowest = std::max(lowest, first_fetch_with_zstd);
  }
  return round.api.version<FetchRequest>(lowest);
}

const FetchedData* only_partition(ApiClient& api, const std::optional<protocol::FetchResponse>& response) {
  if (!response || !api.expect_code(response->error_code, Code::none, "a fetch without a session")) return nullptr;
  const auto* const topic = api.only(response->responses);
  return topic == nullptr ? nullptr : api.only(topic->partitions);
}

std::vector<LoggedBatch>::const_iterator batch_at(const PartitionLog& log, std::int64_t offset) {
  return std::ranges::upper_bound(log.batches, offset, {}, &LoggedBatch::end);
}

std::int64_t first_batch_bytes(const PartitionLog& log, std::int64_t offset) {
  return offset < log.end && batch_at(log, offset) != log.batches.end() ? std::ssize(batch_at(log, offset)->bytes) : 0;
}

// The records must be a prefix of the log from the batch that holds `offset`. The last batch may be incomplete.
void check_fetched(ApiClient& api, const PartitionLog& log, std::int64_t offset, const FetchedData& data,
                   std::int16_t version) {
  constexpr std::int16_t first_with_log_start = 5;
  api.expect(data.high_watermark == log.end && data.last_stable_offset == log.end &&
                 (version < first_with_log_start || data.log_start_offset == log.start),
             "returned log start {}, last stable offset {} and high watermark {} for a log from {} to {}",
             data.log_start_offset, data.last_stable_offset, data.high_watermark, log.start, log.end);
  api.expect(data.diverging_epoch.end_offset < 0 && data.preferred_read_replica < 0 &&
                 (!data.aborted_transactions || data.aborted_transactions->empty()),
             "at offset {} returned a divergence, another replica or an aborted transaction", offset);
  ByteView rest = data.records.bytes;
  for (auto batch = batch_at(log, offset); batch != log.batches.end() && !rest.empty(); ++batch) {
    const std::size_t size = std::min(rest.size(), batch->bytes.size());
    if (!std::ranges::equal(rest.first(size), ByteView{batch->bytes}.first(size))) break;
    rest = rest.subspan(size);
  }
  api.expect(rest.empty(), "at offset {} returned other bytes than the log has", offset);
}

std::int32_t sample_byte_limit(ApiClient& api, const PartitionLog& log, std::int64_t offset) {
  std::int64_t bytes = 0;
  std::int32_t batches = api.between(0, 4);
  for (auto batch = batch_at(log, offset); batch != log.batches.end() && batches-- > 0; ++batch)
    bytes += std::ssize(batch->bytes);
  return api.random.chance(1, 4) ? INT32_MAX : std::max(0, api.between(bytes - 1, bytes + 1));
}

// Only the first batch of the response may exceed the limits, and it is never left out.
void test_byte_limits(RecordRound& round) {
  ApiClient& api = round.api;
  FetchRequest request = new_fetch(round.topic);
  request.isolation_level = api.one_of<std::int8_t>({0, 1});
  for (const PartitionLog& log : round.logs) {
    auto& wanted = add_fetch(request, log.index, round.sample_offset(log));
    wanted.partition_max_bytes = sample_byte_limit(api, log, wanted.fetch_offset);
  }
  const auto& wanted = request.topics.front().partitions;
  request.max_bytes = sample_byte_limit(api, round.logs.front(), wanted.front().fetch_offset);
  const std::int16_t version = fetch_version(round, 0);
  const auto response = api.call(request, version);
  const auto* const topic = response ? api.only(response->responses) : nullptr;
  if (topic == nullptr || !api.expect(topic->partitions.size() == wanted.size(), "left out a partition")) return;
  std::int64_t total = 0;
  for (std::size_t at = 0; at < wanted.size(); ++at) {
    const FetchedData& data = topic->partitions[at];
    if (!api.expect_code(data.error_code, Code::none, "an offset within the log")) return;
    check_fetched(api, round.logs[at], wanted[at].fetch_offset, data, version);
    const std::int64_t least = total == 0 ? first_batch_bytes(round.logs[at], wanted[at].fetch_offset) : 0;
    const std::int64_t most =
        std::max(least, std::min<std::int64_t>(wanted[at].partition_max_bytes, request.max_bytes - total));
    const std::int64_t size = std::ssize(data.records.bytes);
    api.expect(size >= least && size <= most, "at offset {} returned {} bytes instead of {} to {}", wanted[at].fetch_offset,
               size, least, most);
    total += size;
  }
}

// A fetch waits only if it has no error and too few bytes.
void test_fetch_position(RecordRound& round, const PartitionLog& log) {
  ApiClient& api = round.api;
  FetchRequest request = new_fetch(round.topic);
  const std::int64_t offset = api.one_of({log.start - 1, log.end + 1, log.end, round.sample_offset(log), log.start});
  auto& wanted = add_fetch(request, log.index, offset);
  const StatedEpoch stated = sample_stated_epoch(api, log);
  wanted.current_leader_epoch = stated.epoch;
  Code error = stated.error;
  if (error == Code::none && (offset < log.start || offset > log.end)) error = Code::offset_out_of_range;
  if (api.random.chance(1, 12)) {
    wanted.partition = api.one_of({-1, round.topic.partitions});
    error = Code::unknown_topic_or_partition;
  }
  const std::int64_t available = error == Code::none ? first_batch_bytes(log, offset) : 0;
  request.min_bytes = api.one_of({0, 1, static_cast<std::int32_t>(available)});
  const bool must_wait = error == Code::none && available < request.min_bytes;
  const Duration wait = std::chrono::milliseconds{must_wait ? std::min(10, api.timeout_ms()) : api.timeout_ms()};
  request.max_wait_ms = static_cast<std::int32_t>(to_ms(wait));
  constexpr std::int16_t first_with_epochs = 9;
  const std::int16_t version = fetch_version(round, stated.epoch < 0 ? 0 : first_with_epochs);
  const Instant sent = api.cluster.now();
  const auto response = api.call(request, version);
  const FetchedData* const data = only_partition(api, response);
  if (data == nullptr) return;
  const std::string subject = fmt::format("offset {} in epoch {} of a log from {} to {} in epoch {}", offset, stated.epoch,
                                          log.start, log.end, log.epoch);
  if (!api.expect_code(data->error_code, error, subject)) return;
  if (error == Code::none) check_fetched(api, log, offset, *data, version);
  api.expect(error == Code::none || data->records.bytes.empty(), "returned records with an error");
  constexpr std::int16_t first_with_leader = 16;
  if (error == Code::fenced_leader_epoch && version >= first_with_leader && api.is_quiet()) {
    const std::int32_t self = api.broker().plan->id.value();
    api.expect(data->current_leader.leader_id == self && data->current_leader.leader_epoch == log.epoch &&
                   response->node_endpoints.size() == 1 && response->node_endpoints.front().node_id == self,
               "for {} did not return the current leader (KIP-951)", subject);
  }
  // An offset beyond the end waits until the controller has confirmed the leader.
  if (!api.is_quiet() || offset > log.end) return;
  const Duration took = api.cluster.now() - sent;
  api.expect(must_wait ? took >= wait / 2 : took < std::max(wait, api.model.quiet.allowances().response),
             "for {} took {} ms with min_bytes {} and max_wait_ms {}", subject, to_ms(took), request.min_bytes, to_ms(wait));
}

void test_divergence(RecordRound& round, const PartitionLog& log) {
  ApiClient& api = round.api;
  const std::int32_t epoch = api.between(0, log.epoch);
  const std::optional<EpochEnd> end = test_epoch_end(round, log, epoch);
  if (!end) return;
  FetchRequest request = new_fetch(round.topic);
  const std::int64_t offset = std::max(log.start, api.one_of({end->offset, end->offset + 1, round.sample_offset(log)}));
  add_fetch(request, log.index, offset).last_fetched_epoch = epoch;
  constexpr std::int16_t first_with_divergence = 12;
  const std::int16_t version = fetch_version(round, first_with_divergence);
  const auto response = api.call(request, version);
  const FetchedData* const data = only_partition(api, response);
  if (data == nullptr || !api.expect_code(data->error_code, Code::none, "a known last fetched epoch")) return;
  if (end->epoch == epoch && offset <= end->offset) return check_fetched(api, log, offset, *data, version);
  api.expect(data->diverging_epoch.epoch == end->epoch && data->diverging_epoch.end_offset == end->offset &&
                 data->records.bytes.empty(),
             "at offset {} after epoch {} returned the divergence {} in epoch {} instead of {} in epoch {}", offset, epoch,
             data->diverging_epoch.end_offset, data->diverging_epoch.epoch, end->offset, end->epoch);
}

// The client's side of a fetch session.
class SessionTest {
 public:
  SessionTest(RecordRound& round, bool deletes)
      : round_{round}, api_{round.api}, version_{fetch_version(round, first_fetch_with_sessions)}, deletes_{deletes} {}

  void run() {
    FetchRequest request = new_fetch(round_.topic);
    for (const PartitionLog& log : round_.logs) move(request, log, log.end);
    for (std::int32_t left = api_.between(2, 6); left > 0; --left) {
      if (!exchange(std::move(request))) return;
      request = next_request();
    }
    misuse();
  }

 private:
  struct Position {
    std::int64_t offset = 0;
    std::int64_t known_end = -1;  // the last high watermark received
    std::int64_t known_start = -1;
  };

  void move(FetchRequest& request, const PartitionLog& log, std::int64_t offset) {
    add_fetch(request, log.index, offset);
    positions_[log.index].offset = offset;
  }

  FetchRequest next_request() {
    FetchRequest request = new_fetch(round_.topic);
    PartitionLog& log = api_.one_of(round_.logs);
    const std::uint64_t choice = api_.random.below(5);
    if (choice == 0) append_and_commit(round_, log);
    if (deletes_ && (choice == 0 || choice == 4)) {
      test_delete_records(round_, log);
      if (positions_.contains(log.index) && positions_[log.index].offset < log.start) move(request, log, log.end);
    }
    if (choice == 1 || choice == 2) move(request, log, choice == 1 ? log.end : round_.sample_offset(log));
    if (choice == 3 && positions_.size() > 1 && positions_.erase(log.index) > 0) {
      request.forgotten_topics_data.push_back({round_.topic.name, round_.topic.id, {log.index}});
    }
    if (request.topics.front().partitions.empty()) request.topics.clear();
    return request;
  }

  // Empty if the session was evicted, which any small cache may do.
  std::optional<protocol::FetchResponse> send(FetchRequest request, std::int32_t epoch, std::int16_t version) {
    request.session_id = id_;
    request.session_epoch = epoch;
    auto response = api_.call(request, version);
    if (response && epoch > 0 && static_cast<Code>(response->error_code) == Code::fetch_session_id_not_found) response.reset();
    return response;
  }

  bool exchange(FetchRequest request) {
    const auto response = send(std::move(request), epoch_, version_);
    if (!response || !api_.expect_code(response->error_code, Code::none, "the next request of a session")) return false;
    if (epoch_++ == 0) id_ = response->session_id;
    api_.expect(response->session_id == id_, "returned session {} instead of {}", response->session_id, id_);
    bool has_records = false;
    for (const auto& topic : response->responses) {
      for (const FetchedData& data : topic.partitions) {
        if (!check_partition(data)) return false;
        has_records = has_records || !data.records.bytes.empty();
      }
    }
    for (const PartitionLog& log : round_.logs) {
      const auto position = positions_.find(log.index);
      if (position == positions_.end()) continue;
      api_.expect(position->second.known_end == log.end && (has_records || position->second.offset == log.end),
                  "left out the records or the new high watermark of partition {} in its session", log.index);
      api_.expect(position->second.known_start == log.start, "left out the new log start of partition {}", log.index);
    }
    return id_ != 0;
  }

  bool check_partition(const FetchedData& data) {
    const auto position = positions_.find(data.partition_index);
    if (!api_.expect(position != positions_.end(), "returned partition {}, which is not in the session",
                     data.partition_index) ||
        !api_.expect_code(data.error_code, Code::none, "a partition of a session")) {
      return false;
    }
    const PartitionLog& log = *std::ranges::find(round_.logs, data.partition_index, &PartitionLog::index);
    check_fetched(api_, log, position->second.offset, data, version_);
    const bool is_new = std::exchange(position->second.known_end, log.end) != log.end;
    const bool has_new_start = std::exchange(position->second.known_start, log.start) != log.start;
    return api_.expect(is_new || has_new_start || position->second.offset < log.end,
                       "returned partition {}, which has not changed", log.index);
  }

  void misuse() {
    if (api_.random.chance(1, 2)) {
      const auto response = send({}, epoch_ + api_.one_of({-1, 1}), version_);
      if (response) api_.expect_code(response->error_code, Code::invalid_fetch_session_epoch, "a wrong session epoch");
    } else {
      const auto other = static_cast<std::int16_t>(client::topic_ids_from - (version_ >= client::topic_ids_from ? 1 : 0));
      const auto response = send({}, epoch_, other);
      if (response) api_.expect_code(response->error_code, Code::fetch_session_topic_id_error, "a change of topic naming");
    }
    if (const auto closed = send({}, -1, version_)) api_.expect(closed->session_id == 0, "did not close its session");
    api_.expect(!send({}, epoch_, version_), "continued a closed session");
  }

  RecordRound& round_;
  ApiClient& api_;
  std::int16_t version_;
  bool deletes_;  // records, between its requests
  std::int32_t id_ = 0;
  std::int32_t epoch_ = 0;
  std::map<std::int32_t, Position> positions_;  // by partition
};

}  // namespace

void read_log(RecordRound& round, PartitionLog& log) {
  ApiClient& api = round.api;
  for (std::int64_t offset = log.start; offset < log.end && api.is_active();) {
    FetchRequest request = new_fetch(round.topic);
    add_fetch(request, log.index, offset);
    const auto response = api.call(request, api.version<FetchRequest>(first_fetch_with_zstd));
    const FetchedData* const data = only_partition(api, response);
    if (data == nullptr || !api.expect_code(data->error_code, Code::none, "an offset within the log")) return;
    const std::int64_t before = offset;
    protocol::BatchCursor cursor{data->records.bytes};
    for (protocol::RecordBatchView batch; api.is_active() && cursor.next(batch);) {
      const std::int64_t first = batch.base_offset().value();
      const std::int64_t end = batch.next_offset().value();
      api.expect((first == offset || (offset == log.start && first < offset)) && end > offset && end <= log.end,
                 "returned a batch from {} to {} at offset {} of a log that ends at {}", first, end, offset, log.end);
      round.add(log, batch.bytes(), false);
      offset = end;
    }
    api.expect(offset > before, "returned no batch at offset {} of a log that ends at {}", offset, log.end);
  }
}

void test_fetch(RecordRound& round) {
  const std::uint64_t choice = round.api.random.below(5);
  if (choice < 2) return test_byte_limits(round);
  const PartitionLog& log = round.api.one_of(round.logs);
  choice < 4 ? test_fetch_position(round, log) : test_divergence(round, log);
}

// KIP-903. No registration has broker epoch 0, so it is stale for every broker that the leader knows.
void test_stale_follower(RecordRound& round, const PartitionLog& log) {
  ApiClient& api = round.api;
  const auto unregisters = [](const FaultSpec& one) {
    return one.kind == FaultKind::unregister_broker || one.kind == FaultKind::remove_broker;
  };
  if (api.cluster.plan.ensemble > 0 || std::ranges::any_of(api.cluster.plan.faults, unregisters)) return;
  std::vector<std::int32_t> senders = log.replicas;
  std::ranges::replace(senders, api.broker().plan->id.value(), unknown_broker_id);
  FetchRequest request = new_fetch(round.topic);
  request.replica_state.replica_id = api.one_of(senders);
  request.replica_state.replica_epoch = 0;
  add_fetch(request, log.index, log.end).current_leader_epoch = api.one_of({-1, log.epoch, log.epoch});
  constexpr std::int16_t first_with_broker_epoch = 15;
  const auto response = api.call(request, api.version<FetchRequest>(first_with_broker_epoch));
  const FetchedData* const data = only_partition(api, response);
  if (data == nullptr) return;
  api.expect(data->error_code != 0, "accepted a fetch of broker {} with a stale broker epoch",
             request.replica_state.replica_id);
}

void test_fetch_session(RecordRound& round) { SessionTest{round, false}.run(); }

void test_session_with_deletions(RecordRound& round) { SessionTest{round, true}.run(); }

void send_blocking_fetch(RecordRound& round, Pipeline& pipeline) {
  FetchRequest request = new_fetch(round.topic);
  add_fetch(request, round.logs.front().index, round.logs.front().end);
  request.min_bytes = 1;
  request.max_wait_ms = 10;
  pipeline.send(request, fetch_version(round, 0), [&api = round.api](const protocol::FetchResponse& response) {
    for (const auto& topic : response.responses) {
      for (const FetchedData& data : topic.partitions)
        api.expect(data.records.bytes.empty(), "returned the records of a later request");
    }
  });
}

// Appends on another connection must complete a waiting Fetch. Some clients abandon it and continue their session instead.
void test_long_poll(RecordRound& round, PartitionLog& log) {
  ApiClient& api = round.api;
  const ApiClient::Channel writer = api.channel();
  const ApiClient::Channel reader = api.open_channel(api.broker().plan->id);
  const std::int16_t version = fetch_version(round, first_fetch_with_sessions);
  const std::int64_t offset = log.end;
  FetchRequest request = new_fetch(round.topic);
  add_fetch(request, log.index, offset);
  request.session_epoch = api.one_of({-1, 0, 0});
  const auto opened = api.call(request, version);
  if (!opened) return;
  request.session_id = opened->session_id;
  request.session_epoch = request.session_id == 0 ? -1 : 1;
  if (request.session_id != 0) request.topics.clear();
  const std::int32_t batches = api.between(1, 3);
  request.min_bytes = batches * static_cast<std::int32_t>(protocol::batch_header_bytes);
  request.max_wait_ms = api.timeout_ms();
  const Instant expiry = api.cluster.now() + std::chrono::milliseconds{request.max_wait_ms};
  Instant appended{};
  const auto check = [&](const protocol::FetchResponse& response) {
    if (response.error_code != 0 || !api.is_quiet() || appended + api.model.quiet.allowances().response > expiry) return;
    const auto* const topic = api.only(response.responses);
    const FetchedData* const data = topic != nullptr ? api.only(topic->partitions) : nullptr;
    api.expect(data != nullptr && !data->records.bytes.empty() && api.cluster.now() < expiry,
               "kept waiting after min_bytes had arrived");
  };
  api.use(reader);
  Pipeline pipeline{api};
  pipeline.send(request, version, check);
  api.use(writer);
  const bool abandons = request.session_id != 0 && api.random.chance(1, 2);
  for (std::int32_t left = abandons ? 1 : batches; left > 0; --left) append_and_commit(round, log);
  appended = api.cluster.now();
  if (!abandons) {
    pipeline.finish();
    return api.use(writer);
  }
  reader.connection->close();
  request.session_epoch = 2;
  request.min_bytes = 1;
  const auto response = api.call(request, version);
  // The abandoned request may not have arrived.
  const FetchedData* const data = response && response->error_code == 0 ? only_partition(api, response) : nullptr;
  if (data == nullptr || !api.expect_code(data->error_code, Code::none, "a partition of a session")) return;
  check_fetched(api, log, offset, *data, version);
  api.expect(!data->records.bytes.empty(), "left out the records that an abandoned request was waiting for");
}

// If only one batch fits in a response, the partitions take turns. A session without partitions is closed.
void test_session_fairness(RecordRound& round) {
  ApiClient& api = round.api;
  const std::int16_t version = fetch_version(round, first_fetch_with_sessions);
  FetchRequest request = new_fetch(round.topic);
  for (const PartitionLog& log : round.logs) add_fetch(request, log.index, log.start);
  request.max_bytes = 1;
  std::vector<std::int32_t> served;
  for (request.session_epoch = 0; request.session_epoch < std::ssize(round.logs); ++request.session_epoch) {
    const auto response = api.call(request, version);
    if (!response || response->session_id == 0) return;
    request.session_id = response->session_id;
    request.topics.clear();
    for (const auto& topic : response->responses) {
      for (const FetchedData& data : topic.partitions) {
        if (!api.expect_code(data.error_code, Code::none, "a partition of a session")) return;
        if (!data.records.bytes.empty()) served.push_back(data.partition_index);
      }
    }
  }
  api.expect(std::ranges::equal(served, round.logs, {}, {}, &PartitionLog::index),
             "did not serve a session's partitions in turn");
  request.forgotten_topics_data.push_back({round.topic.name, round.topic.id, served});
  if (const auto closed = api.call(request, version)) api.expect(closed->session_id == 0, "kept an empty session");
}

}  // namespace squall::scenarios::conformance
