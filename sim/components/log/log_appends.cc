// Builds batches and appends them. Sequences and producer epochs are always valid: the component `producers` varies them.
#include <algorithm>
#include <array>

#include "core/log/partition/append_group.h"
#include "core/log/partition/log_state.h"
#include "core/protocol/record_batch_builder.h"
#include "sim/components/log/log_driver.h"

namespace squall::components::log_search {
namespace {

constexpr std::int64_t transactional_producers = 3;

protocol::BatchOptions next_batch_options(const log::Log& log, const LogModel& model, std::int64_t producer) {
  protocol::BatchOptions options{.base_offset = Offset{model.end}, .partition_leader_epoch = LeaderEpoch{model.latest_epoch()}};
  if (producer == 0) return options;
  const log::ProducerEntry* const entry = log.producers().find(ProducerId{producer});
  options.transactional = producer <= transactional_producers;
  options.producer_id = ProducerId{producer};
  options.producer_epoch = entry == nullptr ? ProducerEpoch{0} : entry->producer_epoch;
  options.base_sequence = entry == nullptr ? 0 : entry->last_sequence() + 1;
  return options;
}

// `index` counts the operation's records.
void add_record(protocol::RecordBatchBuilder& builder, SearchState& state, const Operation& operation, std::int64_t index) {
  const std::string_view order = state.run.settings().flag("without_timestamps") ? "none" : operation.word("timestamps");
  const std::string_view flaw = index + 1 == operation.number("records") ? operation.word("flaw") : "none";
  const std::string_view content = index == 0 ? operation.word("first_record") : "value";
  std::int64_t timestamp_ms = state.legal.began_ms - operation.number("age_ms");
  if (order != "equal") timestamp_ms += order == "rising" ? 2 * index : -2 * index;
  if (order == "none") timestamp_ms = protocol::no_timestamp;
  if (flaw == "future_timestamp") timestamp_ms = state.legal.began_ms + state.config.timestamp_after_max_ms + 1'000;
  const std::int64_t key_index = operation.number("key") + (index * operation.number("key_step"));
  const std::string key = fmt::format("k{}", key_index % state.run.settings().number("keys"));
  const std::string id = std::to_string(++state.values_written);
  const auto padding = static_cast<std::size_t>(index == 0 ? operation.number("padding") : 0);
  const std::string value = content == "value" ? id + std::string(padding, '.') : "";
  const std::array headers{protocol::RecordHeader{.key = id, .value = std::nullopt}};
  builder.append(timestamp_ms, flaw == "no_key" ? std::nullopt : protocol::NullableBytes{as_bytes(key)},
                 content == "tombstone" ? std::nullopt : protocol::NullableBytes{as_bytes(value)}, headers);
}

// The server may report any of them. A follower does not apply the topic's limits.
std::vector<log::LogError> errors_of(std::string_view flaw, std::int64_t bytes, const log::LogConfig& config, bool leads) {
  using enum log::LogError;
  std::vector<log::LogError> errors;
  if (flaw == "bad_crc") errors.push_back(corrupt_message);
  if (flaw == "old_offset" && !leads) errors.push_back(unexpected_append_offset);
  if (!leads) return errors;
  if (flaw == "no_key" && config.cleanup_compact) errors.push_back(invalid_record);
  if (flaw == "future_timestamp" && config.timestamp_type == log::TimestampType::create_time)
    errors.push_back(invalid_timestamp);
  if (bytes > config.max_message_bytes) errors.push_back(message_too_large);
  if (bytes > config.segment_bytes) errors.push_back(record_list_too_large);
  return errors;
}

}  // namespace

void LogDriver::append_records(const Operation& operation, std::int64_t producer, log::AppendOrigin origin) {
  const bool leads = origin == log::AppendOrigin::client;
  const bool has_gaps = !leads && config_.cleanup_compact;
  const std::int32_t records = operation.int32("records");
  protocol::BatchOptions options = next_batch_options(log_, model_, producer);
  options.codec = static_cast<protocol::Codec>(operation.number("codec"));
  // The wider gap fits in no segment, so it lies between two.
  if (has_gaps && operation.flag("gap_of_32_bits")) options.base_offset = options.base_offset + std::int64_t{UINT32_MAX};
  if (has_gaps && operation.flag("gap_of_31_bits")) options.base_offset = options.base_offset + (INT32_MAX - 30);
  for (std::int64_t count = 0; count < operation.number("batches"); ++count) {
    if (has_gaps) options.base_offset = options.base_offset + operation.number("gap");
    if (!leads)
      options.partition_leader_epoch = LeaderEpoch{options.partition_leader_epoch.value() + operation.int32("epoch_step")};
    protocol::RecordBatchBuilder builder;
    builder.start(options);
    for (std::int64_t index = 0; index < records; ++index) add_record(builder, state_, operation, (count * records) + index);
    const MutableBytes bytes = builder.finish(state_.compressor);
    const std::string_view flaw = count == 0 ? operation.word("flaw") : "none";
    if (const auto errors = errors_of(flaw, std::ssize(bytes), config_, leads); !errors.empty()) {
      if (count > 0) break;
      if (flaw == "bad_crc") bytes.back() ^= 1U;
      if (flaw == "old_offset") protocol::set_base_offset(bytes, Offset{model_.end - 1});
      const auto appended = log_.append(bytes, options.partition_leader_epoch, origin);
      if (!run_.expect(!appended, "invalid-append", "the log accepts a batch despite {}", log::to_string(errors[0]))) return;
      if (std::ranges::count(errors, appended.error().code) == 0 && model_.end > 0) fail(appended.error().code);
      return run_.result("rejected with {}", log::to_string(appended.error().code));
    }
    if (leads || count == 0) legal_.requests.emplace_back();
    legal_.requests.back().insert(legal_.requests.back().end(), bytes.begin(), bytes.end());
    options.base_offset = options.base_offset + records;
    if (producer != 0) options.base_sequence += records;
  }
  legal_.stamps_requests = leads && config_.timestamp_type == log::TimestampType::log_append_time;
  write_requests(origin, producer != 0);
}

void LogDriver::end_transaction(const Operation& operation) {
  std::int64_t producer = operation.number("producer");
  for (int tried = 0; tried < transactional_producers && model_.transaction_at(producer, model_.end) == nullptr; ++tried)
    producer = (producer % transactional_producers) + 1;
  protocol::BatchOptions options = next_batch_options(log_, model_, producer);
  options.control = true;
  options.base_sequence = protocol::no_sequence;
  options.producer_epoch =
      ProducerEpoch{static_cast<std::int16_t>(options.producer_epoch.value() + operation.int32("bump_epoch"))};
  protocol::RecordBatchBuilder builder;
  builder.start(options);
  builder.append_end_transaction_marker(now_ms(), !operation.flag("abort"), 0);
  const ByteView bytes = builder.finish();
  legal_.requests.emplace_back(bytes.begin(), bytes.end());
  write_requests(operation.flag("as_follower") ? log::AppendOrigin::replication : log::AppendOrigin::coordinator,
                 operation.flag("bump_epoch"));
  run_.result("producer {}", producer);
}

// The requests have the offsets and epochs that the model expects.
void LogDriver::write_requests(log::AppendOrigin origin, bool sets_producer_state) {
  const std::int64_t old_end = model_.end;
  log::AppendGroup group;
  std::vector<Range> offsets;
  for (ByteBuffer& request : legal_.requests) {
    const std::int64_t first = protocol::RecordBatchView{request}.base_offset().value();
    for (Batch& batch : reader_.decode(request)) {
      batch.written_ms = legal_.began_ms;
      model_.append(std::move(batch), sets_producer_state);
    }
    offsets.push_back({first, model_.end - 1});
    group.items.emplace_back().bytes = request;
    if (origin == log::AppendOrigin::replication) continue;
    protocol::set_base_offset(request, Offset{0});
    protocol::set_partition_leader_epoch(request, no_epoch);
  }
  legal_.end.most = model_.end;
  const LeaderEpoch epoch{model_.latest_epoch()};
  if (group.items.size() == 1) {
    group.items[0].result = log_.append(legal_.requests[0], epoch, origin);
  } else {
    log::append_group(log_, group, epoch);
  }
  for (std::size_t at = 0; at < offsets.size(); ++at) {
    const auto& result = group.items[at].result;
    if (!result) return fail(result.error().code);
    run_.expect_equal(result->first_offset.value(), offsets[at].least, "append-offsets", "the first offset");
    run_.expect_equal(result->last_offset.value(), offsets[at].most, "append-offsets", "the last offset");
    run_.expect_equal(result->log_start_offset.value(), model_.start, "append-offsets", "the log start offset");
    const std::int64_t stamp_ms = protocol::RecordBatchView{legal_.requests[at]}.max_timestamp_ms();
    run_.expect_equal(result->log_append_time_ms, legal_.stamps_requests ? stamp_ms : -1, "log-append-time", "the response");
    if (legal_.stamps_requests) expect_within(stamp_ms, {legal_.began_ms, now_ms()}, "log-append-time");
  }
  legal_.end.least = model_.end;
  expect_within(log_.recovery_point().value(), {model_.end - config_.flush_messages + 1, model_.end}, "flush-policy");
  const log::Segment& active = log_.state().active();
  const std::int64_t base = active.base_offset().value();
  run_.result("appended {} to {} in epoch {} and segment {}", offsets[0].least, model_.end - 1, epoch.value(), base);
  if (base >= old_end) return;
  const std::int64_t first_ms = model_.from(base)[0].max_timestamp_ms;
  const std::int64_t last_ms = protocol::RecordBatchView{legal_.requests.back()}.max_timestamp_ms();
  run_.expect(std::cmp_less_equal(active.size(), config_.segment_bytes) && model_.end - 1 - base <= INT32_MAX &&
                  (first_ms < 0 || last_ms - first_ms <= config_.segment_ms),
              "segment-not-rolled", "segment {} exceeds segment.bytes, segment.ms or 31 bits of offsets", base);
}

void LogDriver::accept_append_times() {
  auto batch = model_.batches.end() - std::ssize(legal_.requests);
  for (const ByteBuffer& request : legal_.requests) {
    ByteBuffer bytes(batch->bytes.begin(), batch->bytes.end());
    protocol::set_log_append_time(bytes, protocol::RecordBatchView{request}.max_timestamp_ms());
    *batch++ = reader_.decode(bytes).at(0);
  }
}

}  // namespace squall::components::log_search
