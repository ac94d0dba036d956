// Requests on the records of a topic that only this client writes.
//
// A round reads the leader's logs, adds each acknowledged batch to that copy, and predicts every response from it. The
// prediction is exact while the leader epoch and the broker's process stay the same, so violations count only if both are
// unchanged at the end. A write without a response may arrive at any later time, so the topic is replaced after one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/uuid.h"
#include "core/protocol/compression.h"
#include "core/protocol/record_batch.h"
#include "sim/features/api/conformance/api_client.h"
#include "sim/features/api/conformance/topic_requests.h"

namespace squall::scenarios::conformance {

// Timestamps may differ from the broker's clock by this much.
inline constexpr std::int64_t timestamp_tolerance_ms = std::int64_t{100} * 86'400'000;

class Pipeline;

struct RecordTopic {
  std::string name;
  Uuid id{};
  std::int32_t partitions = 1;
  std::int32_t batch_bytes_max = 0;
  bool limited_by_segment = false;  // segment.bytes is that limit, and not max.message.bytes
  bool uses_append_time = false;
  bool compacts = false;
  bool deletes = true;
  std::int64_t next_producer_id = 0;
  bool has_unanswered_write = false;
};

struct LoggedBatch {
  ByteBuffer bytes;
  std::vector<std::int64_t> timestamps;  // of its records
  bool is_from_this_round = false;

  [[nodiscard]] protocol::RecordBatchView view() const { return protocol::RecordBatchView{bytes}; }
  [[nodiscard]] std::int64_t first() const { return view().base_offset().value(); }
  [[nodiscard]] std::int64_t end() const { return view().next_offset().value(); }
  [[nodiscard]] std::int32_t epoch() const { return view().partition_leader_epoch().value(); }
};

// A copy of a leader's log.
struct PartitionLog {
  std::int32_t index = 0;
  std::int32_t epoch = 0;
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::vector<LoggedBatch> batches{};  // the first may begin before `start`
  std::vector<std::int32_t> replicas{};
  bool is_committed = true;  // up to `end`
};

struct RecordRound {
  ApiClient& api;
  RecordTopic& topic;
  std::vector<PartitionLog> logs{};  // those that the broker leads
  protocol::Compressor compressor{};

  // Adds a batch, as the leader stores it, to the end of `log`.
  void add(PartitionLog& log, ByteView batch, bool is_from_this_round);
  // An offset of the log, most often one at or near its ends.
  [[nodiscard]] std::int64_t sample_offset(const PartitionLog& log);
};

// Each creates `topic` if it is empty.
void run_record_round(ApiClient& api, std::optional<RecordTopic>& topic, UnusedTopics& unused);
void run_pipelining_round(ApiClient& api, std::optional<RecordTopic>& topic, UnusedTopics& unused);

// produce_requests.cc
void append_and_commit(RecordRound& round, PartitionLog& log);
void test_produce(RecordRound& round, PartitionLog& log);
void test_pipelined_writes(RecordRound& round);

// fetch_requests.cc
// Fills `log.batches`.
void read_log(RecordRound& round, PartitionLog& log);
void test_fetch(RecordRound& round);
void test_fetch_session(RecordRound& round);
void test_session_with_deletions(RecordRound& round);
// Sends a Fetch that waits briefly at the end of the log, so that the next requests queue up in the broker.
void send_blocking_fetch(RecordRound& round, Pipeline& pipeline);
void test_long_poll(RecordRound& round, PartitionLog& log);
void test_session_fairness(RecordRound& round);
// Sends a follower's Fetch that the leader must reject.
void test_stale_follower(RecordRound& round, const PartitionLog& log);

// misrouted_requests.cc
// A partition that another broker leads.
struct RemotePartition {
  std::int32_t index = 0;
  std::int32_t leader = -1;
  std::int32_t epoch = 0;
  bool has_replica = false;  // on the round's broker
};
void test_misrouted_requests(RecordRound& round, const RemotePartition& partition);

// offset_requests.cc
// Sets `log.start` and `log.end`. False if the broker does not lead in `log.epoch`, or has uncommitted records.
[[nodiscard]] bool find_log_range(RecordRound& round, PartitionLog& log);
[[nodiscard]] bool still_leads(RecordRound& round, const PartitionLog& log);
void test_list_offsets(RecordRound& round, const PartitionLog& log);
struct EpochEnd {
  std::int32_t epoch = -1;
  std::int64_t offset = -1;
};
// Returns the validated response of OffsetForLeaderEpoch.
std::optional<EpochEnd> test_epoch_end(RecordRound& round, const PartitionLog& log, std::int32_t epoch);
void test_delete_records(RecordRound& round, PartitionLog& log);
void test_log_dirs(RecordRound& round, const PartitionLog& log);

// A value for a request's current leader epoch, and the error that it must cause (KIP-320).
struct StatedEpoch {
  std::int32_t epoch = -1;
  Code error = Code::none;
};
[[nodiscard]] StatedEpoch sample_stated_epoch(ApiClient& api, const PartitionLog& log);

}  // namespace squall::scenarios::conformance
