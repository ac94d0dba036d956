#include "sim/features/api/conformance/record_round.h"

#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/metadata.h"
#include "sim/features/api/conformance/exchanges.h"

namespace squall::scenarios::conformance {
namespace {

constexpr std::size_t batches_kept = 24;  // per partition: every round reads them all

// Every setting that a prediction depends on is explicit, because the cluster's defaults may be anything.
std::optional<RecordTopic> create_record_topic(ApiClient& api, UnusedTopics& unused) {
  RecordTopic topic{.name = api.new_name()};
  topic.partitions = api.between(1, 4);
  topic.batch_bytes_max = api.between(400, 900);
  topic.limited_by_segment = api.random.chance(1, 4);
  topic.uses_append_time = api.random.chance(1, 6);
  topic.compacts = api.random.chance(1, 5);
  topic.deletes = !topic.compacts || api.random.chance(1, 2);
  protocol::CreateTopicsRequest request;
  request.timeout_ms = api.timeout_ms();
  auto& wanted = request.topics.emplace_back();
  wanted.name = topic.name;
  wanted.num_partitions = topic.partitions;
  wanted.replication_factor = static_cast<std::int16_t>(std::min<std::size_t>(3, api.broker_ids().size()));
  const auto set = [&](const char* key, const auto& value) { wanted.configs.push_back({key, fmt::format("{}", value)}); };
  set("max.message.bytes", topic.limited_by_segment ? 1 << 20 : topic.batch_bytes_max);
  set("segment.bytes", topic.batch_bytes_max * (topic.limited_by_segment ? 1 : api.one_of({1, 2, 4, 1000})));
  set("index.interval.bytes", api.one_of({0, 1, 100, 300, 4096}));
  set("message.timestamp.type", topic.uses_append_time ? "LogAppendTime" : "CreateTime");
  set("message.timestamp.before.max.ms", timestamp_tolerance_ms);
  set("message.timestamp.after.max.ms", timestamp_tolerance_ms);
  set("cleanup.policy", !topic.compacts ? "delete" : topic.deletes ? "compact,delete" : "compact");
  // No record gets old enough for the cleaner, which would change the log during a round.
  set("min.compaction.lag.ms", 10 * timestamp_tolerance_ms);
  set("max.compaction.lag.ms", INT64_MAX);
  set("compression.type", "producer");
  set("retention.ms", -1);
  set("retention.bytes", -1);
  set("min.insync.replicas", 1);
  const auto response = api.call(request, api.version<protocol::CreateTopicsRequest>());
  const auto* const result = response ? api.only(response->topics) : nullptr;
  if (result != nullptr && api.expect_code(result->error_code, Code::none, "a new topic",
                                           {Code::topic_already_exists, Code::invalid_replication_factor})) {
    api.await_metadata();
    return topic;
  }
  unused.push_back(topic.name);
  return std::nullopt;
}

using DescribedPartitions = std::vector<protocol::MetadataResponse::MetadataResponsePartition>;

// Also sets the topic's id. Empty if the broker does not know the topic.
DescribedPartitions describe_partitions(RecordRound& round) {
  protocol::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace().emplace_back().name = round.topic.name;
  constexpr std::int16_t first_with_topic_ids = 10;
  auto response = round.api.call(request, round.api.version<protocol::MetadataRequest>(first_with_topic_ids));
  if (!response || round.api.only(response->topics) == nullptr) return {};
  round.topic.id = response->topics.front().topic_id;
  return std::move(response->topics.front().partitions);
}

// The responses are certain if the partition has had only its first leader, and every broker has had time to learn of it.
void test_other_leader(RecordRound& round, const DescribedPartitions& partitions) {
  ApiClient& api = round.api;
  const std::int32_t self = api.broker().plan->id.value();
  const auto& partition = partitions[api.random.below(partitions.size())];
  if (!api.is_quiet() || partition.leader_epoch != 0 || partition.leader_id < 0 || partition.leader_id == self) return;
  api.await_metadata();
  api.hold_violations();
  const bool has_replica = std::ranges::count(partition.replica_nodes, self) > 0;
  test_misrouted_requests(round, {partition.partition_index, partition.leader_id, 0, has_replica});
  api.resume_round();
  const bool is_unchanged = describe_partitions(round) == partitions;
  api.release_violations(is_unchanged && api.is_quiet());
}

// Connects to the leader of a random partition, and reads the logs that it leads.
void open_logs(RecordRound& round) {
  ApiClient& api = round.api;
  DescribedPartitions partitions = describe_partitions(round);
  if (partitions.empty()) return;
  if (api.random.chance(1, 2)) test_other_leader(round, partitions);
  if (round.topic.has_unanswered_write) return;
  const std::int32_t leader = api.one_of(partitions).leader_id;
  if (!api.connect_to(NodeId{leader})) return;
  api.hold_violations();
  for (const auto& partition : partitions) {
    PartitionLog log{.index = partition.partition_index, .epoch = partition.leader_epoch, .replicas = partition.replica_nodes};
    if (partition.leader_id != leader || !find_log_range(round, log)) continue;
    read_log(round, round.logs.emplace_back(std::move(log)));
  }
}

void test_reads(RecordRound& round, PartitionLog& log) {
  ApiClient& api = round.api;
  if (!log.is_committed) append_and_commit(round, log);
  const std::uint64_t choice = api.random.below(17);
  if (choice == 16) return test_stale_follower(round, log);
  if (choice < 6) return test_list_offsets(round, log);
  if (choice < 8) return static_cast<void>(test_epoch_end(round, log, api.between(-1, log.epoch + 1)));
  if (choice == 8) return test_log_dirs(round, log);
  for (PartitionLog& other : round.logs) {
    if (!other.is_committed) append_and_commit(round, other);
  }
  choice == 9 ? test_fetch_session(round) : test_fetch(round);
}

void send_single_requests(RecordRound& round) {
  ApiClient& api = round.api;
  for (std::int32_t left = api.between(8, 32); left > 0 && api.is_active(); --left) {
    PartitionLog& log = api.one_of(round.logs);
    api.random.chance(2, 5) ? test_produce(round, log) : test_reads(round, log);
  }
}

void send_concurrent_requests(RecordRound& round) {
  ApiClient& api = round.api;
  test_pipelined_writes(round);
  for (PartitionLog& log : round.logs) {
    append_and_commit(round, log);
    PartitionLog stored{log.index, log.epoch, log.start, log.end};
    read_log(round, stored);
    if (!api.is_active()) return;
    api.expect(std::ranges::equal(stored.batches, log.batches, {}, &LoggedBatch::bytes, &LoggedBatch::bytes),
               "returned other batches than the pipelined requests wrote");
  }
  PartitionLog& log = api.one_of(round.logs);
  test_list_offsets(round, log);
  test_long_poll(round, log);
  test_session_fairness(round);
  MetricsScrape scrape{api};
  const std::string labels = fmt::format(R"({{topic="{}",partition="{}"}})", round.topic.name, log.index);
  scrape.expect("squall_partition_log_start_offset" + labels, log.start);
  scrape.expect("squall_partition_log_end_offset" + labels, log.end);
  scrape.expect("squall_partition_high_watermark" + labels, log.end);
  scrape.expect("squall_partition_leader" + labels, api.broker().plan->id.value());
  test_session_with_deletions(round);
}

void run_on_record_topic(ApiClient& api, std::optional<RecordTopic>& topic, UnusedTopics& unused, void (&send)(RecordRound&)) {
  if (!topic && has_room_for_topic(api, unused)) topic = create_record_topic(api, unused);
  if (!topic) return;
  RecordRound round{api, *topic};
  open_logs(round);
  if (!round.logs.empty()) send(round);
  bool is_too_long = false;
  for (PartitionLog& log : round.logs) {
    if (log.batches.size() > batches_kept || api.random.chance(1, 4)) test_delete_records(round, log);
    is_too_long = is_too_long || log.batches.size() > 2 * batches_kept;
  }
  const bool was_complete = api.is_active();
  api.resume_round();
  api.release_violations(std::ranges::all_of(round.logs, [&](const PartitionLog& log) { return still_leads(round, log); }));
  if (!was_complete) api.end_round();
  if (topic->has_unanswered_write || is_too_long) unused.push_back(std::exchange(topic, std::nullopt)->name);
}

}  // namespace

void RecordRound::add(PartitionLog& log, ByteView batch, bool is_from_this_round) {
  LoggedBatch logged{.bytes = {batch.begin(), batch.end()}, .timestamps = {}, .is_from_this_round = is_from_this_round};
  if (!api.expect(logged.view().validate().has_value(), "returned a corrupt batch at offset {}", logged.first())) return;
  ByteBuffer scratch;
  auto records = protocol::RecordReader::open(logged.view(), compressor, scratch, std::size_t{1} << 20);
  for (protocol::RecordView record; records && records->next(record);) logged.timestamps.push_back(record.timestamp_ms);
  if (!api.expect(std::ssize(logged.timestamps) == logged.end() - logged.first(), "returned a batch that lacks records"))
    return;
  log.batches.push_back(std::move(logged));
}

std::int64_t RecordRound::sample_offset(const PartitionLog& log) {
  if (api.random.chance(2, 3)) return api.random.between(log.start, log.end);
  return std::clamp(api.one_of({log.start, log.start + 1, log.end - 1, log.end}), log.start, log.end);
}

StatedEpoch sample_stated_epoch(ApiClient& api, const PartitionLog& log) {
  const std::uint64_t choice = api.random.below(12);
  if (choice == 0) return {log.epoch + 1, Code::unknown_leader_epoch};
  if (choice == 1 && log.epoch > 0) return {api.one_of({0, log.epoch - 1}), Code::fenced_leader_epoch};
  return {choice < 7 ? log.epoch : -1, Code::none};
}

void run_record_round(ApiClient& api, std::optional<RecordTopic>& topic, UnusedTopics& unused) {
  run_on_record_topic(api, topic, unused, send_single_requests);
}

void run_pipelining_round(ApiClient& api, std::optional<RecordTopic>& topic, UnusedTopics& unused) {
  run_on_record_topic(api, topic, unused, send_concurrent_requests);
}

}  // namespace squall::scenarios::conformance
