// Produce: unusual batches, invalid ones, and the sequence numbers and epochs of idempotent producers (KIP-98, KIP-360).
#include <array>

#include "broker/config/config.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/record_batch_builder.h"
#include "sim/features/api/conformance/exchanges.h"
#include "sim/features/api/conformance/record_round.h"

namespace squall::scenarios::conformance {
namespace {

constexpr std::int16_t first_produce_with_zstd = 7;
constexpr std::size_t batches_remembered = 5;  // per producer, to detect duplicates

// A Produce request for one partition, and the outcome that it must have.
struct Write {
  ByteBuffer batch{};
  std::string_view subject = "a valid batch";
  Code error = Code::none;
  std::optional<std::int64_t> duplicate_of{};  // a base offset
  std::int16_t acks = -1;
  std::optional<std::int32_t> partition{};  // instead of the log's
  std::int16_t version = -1;                // negative: any
};

struct BatchShape {
  protocol::BatchOptions options{};
  std::int32_t records = 1;
  std::int64_t last_time_shift_ms = 0;
  bool last_lacks_key = false;
  bool last_skips_offset = false;
};

// Timestamps are close together, so that they repeat and are out of order.
ByteBuffer build_batch(RecordRound& round, const BatchShape& shape) {
  ApiClient& api = round.api;
  protocol::RecordBatchBuilder builder;
  builder.start(shape.options);
  for (std::int32_t index = 0; index < shape.records; ++index) {
    const bool is_last = index == shape.records - 1;
    const std::int64_t time = to_ms(api.world.wall_now()) + api.between(-8, 8) + (is_last ? shape.last_time_shift_ms : 0);
    const std::string text = fmt::format("{:x}", api.random.next());
    protocol::NullableBytes key = as_bytes(text);
    if ((is_last && shape.last_lacks_key) || (!round.topic.compacts && api.random.chance(1, 2))) key.reset();
    const protocol::NullableBytes value = api.one_of<protocol::NullableBytes>({std::nullopt, ByteView{}, as_bytes(text)});
    const std::array headers{protocol::RecordHeader{"h", value}};
    const Offset offset{index + (is_last && shape.last_skips_offset ? 1 : 0)};
    builder.append_at(offset, time, key, value, std::span{headers}.first(api.random.below(2)));
  }
  const MutableBytes bytes = builder.finish(round.compressor);
  return {bytes.begin(), bytes.end()};
}

ByteBuffer build_batch_of_size(RecordRound& round, std::size_t size) {
  const std::string key = fmt::format("{:x}", round.api.random.next());
  protocol::RecordBatchBuilder builder;
  // The lengths in a record of this size take two bytes each, so the second attempt is exact.
  ByteBuffer value(size);
  for (int attempt = 0; attempt < 2; ++attempt) {
    if (attempt > 0) value.resize(2 * size - builder.size_bytes());
    builder.start({});
    builder.append(to_ms(round.api.world.wall_now()), as_bytes(key), ByteView{value});
  }
  const MutableBytes bytes = builder.finish();
  return {bytes.begin(), bytes.end()};
}

void send_write(RecordRound& round, PartitionLog& log, Write write) {
  ApiClient& api = round.api;
  if (!api.is_active()) return;
  protocol::ProduceRequest request;
  request.acks = write.acks;
  request.timeout_ms = api.timeout_ms();
  auto& topic = request.topic_data.emplace_back();
  topic.name = round.topic.name;
  topic.topic_id = round.topic.id;
  auto& data = topic.partition_data.emplace_back();
  data.index = write.partition.value_or(log.index);
  data.records.bytes = write.batch;
  const std::int16_t version = write.version >= 0 ? write.version : api.version<protocol::ProduceRequest>();
  const auto response = api.call(request, version);
  round.topic.has_unanswered_write = round.topic.has_unanswered_write || !response;
  const auto* const results = response ? api.only(response->responses) : nullptr;
  const auto* const result = results != nullptr ? api.only(results->partition_responses) : nullptr;
  if (result == nullptr || !api.expect_code(result->error_code, write.error, write.subject)) return;
  const std::int64_t offset = write.error != Code::none ? -1 : write.duplicate_of.value_or(log.end);
  api.expect(result->index == data.index && result->base_offset == offset, "for {} returned offset {} instead of {}",
             write.subject, result->base_offset, offset);
  if (write.error != Code::none) return;
  constexpr std::int16_t first_with_log_start = 5;
  api.expect(version < first_with_log_start || result->log_start_offset == log.start, "returned log start {} instead of {}",
             result->log_start_offset, log.start);
  if (write.duplicate_of) return;
  api.expect((result->log_append_time_ms >= 0) == round.topic.uses_append_time, "returned the log append time {}",
             result->log_append_time_ms);
  protocol::set_base_offset(write.batch, Offset{log.end});
  protocol::set_partition_leader_epoch(write.batch, LeaderEpoch{log.epoch});
  if (round.topic.uses_append_time) protocol::set_log_append_time(write.batch, result->log_append_time_ms);
  round.add(log, write.batch, true);
  log.end = protocol::RecordBatchView{write.batch}.next_offset().value();
  log.is_committed = write.acks == -1;
}

Write sample_valid_write(RecordRound& round) {
  ApiClient& api = round.api;
  if (api.random.chance(1, 6)) {
    const auto limit = static_cast<std::size_t>(round.topic.batch_bytes_max);
    return {.batch = build_batch_of_size(round, limit), .subject = "a batch of the maximum size"};
  }
  BatchShape shape{.records = api.between(1, 4)};
  Write write{.acks = api.one_of<std::int16_t>({-1, 1})};
  if (api.random.chance(1, 8)) {
    using enum protocol::Codec;
    shape.options.codec = api.one_of({gzip, snappy, lz4, zstd});
    write.version = api.one_of<std::int16_t>({3, first_produce_with_zstd - 1, first_produce_with_zstd, 13});
    if (shape.options.codec == zstd && write.version < first_produce_with_zstd) {
      write.subject = "a zstd batch";
      write.error = Code::unsupported_compression_type;
    }
  }
  write.batch = build_batch(round, shape);
  return write;
}

Write sample_invalid_write(RecordRound& round) {
  ApiClient& api = round.api;
  const RecordTopic& topic = round.topic;
  BatchShape shape{.records = api.between(1, 3)};
  const auto with = [&](std::string_view subject, Code error) { return Write{build_batch(round, shape), subject, error}; };
  Write write;
  switch (api.random.below(11)) {
    case 0:
      write = with("an unknown acks value", Code::invalid_required_acks);
      write.acks = api.one_of<std::int16_t>({-2, 2});
      return write;
    case 1:
      write = with("a partition that does not exist", Code::unknown_topic_or_partition);
      write.partition = api.one_of({-1, topic.partitions});
      return write;
    case 2:
      write = with("a batch with a wrong checksum", Code::corrupt_message);
      write.batch.back() ^= 1U;
      return write;
    case 3: {
      write = with("two batches", Code::invalid_record);
      const ByteBuffer second = build_batch(round, {});
      write.batch.insert(write.batch.end(), second.begin(), second.end());
      return write;
    }
    case 4: return {{}, "no batch", Code::invalid_record};
    case 5:
      return {build_batch_of_size(round, static_cast<std::size_t>(topic.batch_bytes_max) + 1), "a batch of one byte too many",
              topic.limited_by_segment ? Code::record_list_too_large : Code::message_too_large};
    case 6:
      shape.last_time_shift_ms = api.one_of({-2, 2}) * timestamp_tolerance_ms;
      return with("a timestamp far from the broker's clock", topic.uses_append_time ? Code::none : Code::invalid_timestamp);
    case 7:
      shape.last_lacks_key = true;
      return with("a record without a key", topic.compacts ? Code::invalid_record : Code::none);
    case 8: shape.last_skips_offset = true; return with("a batch with an offset gap", Code::invalid_record);
    case 9:
      shape.options.producer_id = ProducerId{0};
      shape.options.producer_epoch = ProducerEpoch{0};
      return with("a producer id without a sequence number", Code::invalid_record);
    default: shape.records = 0; return with("a batch without records", Code::invalid_record);
  }
}

// The newest batches of the producer that wrote last, newest first. They all have its current epoch.
std::vector<const LoggedBatch*> last_producer_batches(const PartitionLog& log) {
  std::vector<const LoggedBatch*> found;
  for (auto batch = log.batches.rbegin(); batch != log.batches.rend(); ++batch) {
    const protocol::RecordBatchView view = batch->view();
    if (!view.has_producer_id()) continue;
    const protocol::RecordBatchView newest = found.empty() ? view : found.front()->view();
    if (view.producer_id() == newest.producer_id() && view.producer_epoch() == newest.producer_epoch())
      found.push_back(&*batch);
  }
  return found;
}

// A snapshot of the producer state has only the last batch, so earlier ones are certain only if this process appended them.
Write sample_retry(RecordRound& round, const std::vector<const LoggedBatch*>& batches) {
  std::size_t age = std::min(batches.size() - 1, round.api.one_of<std::size_t>({0, 1, 2, 4, 4, 5, 5}));
  if (age < batches_remembered && !batches[age]->is_from_this_round) age = 0;
  const protocol::RecordBatchView original = batches[age]->view();
  BatchShape shape{.records = original.record_count()};
  shape.options.producer_id = original.producer_id();
  shape.options.producer_epoch = original.producer_epoch();
  shape.options.base_sequence = original.base_sequence();
  if (age >= batches_remembered) return {build_batch(round, shape), "a sixth-last batch", Code::out_of_order_sequence_number};
  if (round.api.random.chance(3, 4)) return {build_batch(round, shape), "a duplicate", Code::none, batches[age]->first()};
  // Only one end of its sequence range matches.
  if (shape.records > 1 && round.api.random.chance(1, 2)) {
    shape.options.base_sequence = protocol::sequence_after(original.base_sequence(), 1);
    --shape.records;
  } else {
    ++shape.records;
  }
  return {build_batch(round, shape), "a batch that overlaps another", Code::out_of_order_sequence_number};
}

Write sample_idempotent_write(RecordRound& round, const PartitionLog& log) {
  ApiClient& api = round.api;
  const std::vector<const LoggedBatch*> batches = last_producer_batches(log);
  BatchShape shape{.records = api.between(1, 3)};
  protocol::BatchOptions& options = shape.options;
  const auto with = [&](std::string_view subject, Code error) { return Write{build_batch(round, shape), subject, error}; };
  const std::uint64_t choice = api.random.below(20);
  if (batches.empty() || choice == 0) {
    // Ids are only compared within a partition, and nobody else writes to this one.
    options.producer_id = ProducerId{round.topic.next_producer_id++};
    options.producer_epoch = ProducerEpoch{api.one_of<std::int16_t>({0, 0, 1})};
    options.base_sequence = log.end > 0 && api.random.chance(1, 2) ? INT32_MAX - api.between(0, 4) : 0;
    return with("the first batch of a producer", Code::none);
  }
  if (choice < 7) return sample_retry(round, batches);
  const protocol::RecordBatchView last = batches.front()->view();
  const std::int16_t epoch = last.producer_epoch().value();
  options.producer_id = last.producer_id();
  options.producer_epoch = last.producer_epoch();
  options.base_sequence = protocol::sequence_after(last.last_sequence(), 1);
  if (choice == 7) {
    options.base_sequence = protocol::sequence_after(options.base_sequence, 1);
    return with("a sequence gap", Code::out_of_order_sequence_number);
  }
  if (choice <= 9 && epoch > 0) {
    options.producer_epoch = ProducerEpoch{static_cast<std::int16_t>(epoch - 1)};
    if (choice == 9) {
      options.base_sequence = last.base_sequence();
      shape.records = last.record_count();
    }
    return with("an old producer epoch", Code::invalid_producer_epoch);
  }
  if (choice == 10 || choice == 11) {
    options.producer_epoch = ProducerEpoch{static_cast<std::int16_t>(epoch + 1)};
    if (choice == 10) options.base_sequence = 0;
    return with("a new producer epoch", options.base_sequence == 0 ? Code::none : Code::out_of_order_sequence_number);
  }
  return with("the next batch of a producer", Code::none);
}

// Overwrites a field of the batch header, and computes the checksum again.
template <class Field>
void patch_header(ByteBuffer& batch, std::size_t position, Field value) {
  store_be(batch.data() + position, value);
  const protocol::RecordBatchView view{batch};
  protocol::set_producer_state(batch, view.producer_id(), view.producer_epoch(), view.base_sequence());
}

Write sample_wrong_header(RecordRound& round) {
  constexpr std::size_t magic_at = 16;
  constexpr std::size_t attributes_at = 21;
  constexpr std::size_t count_at = 57;
  Write write{build_batch(round, {.records = 2}), "", Code::invalid_record};
  const auto with = [&](std::string_view subject, std::size_t position, auto value) {
    write.subject = subject;
    patch_header(write.batch, position, value);
    return write;
  };
  switch (round.api.random.below(4)) {
    case 0: return with("a base offset", 0, std::int64_t{1});
    case 1: write.batch[magic_at] = 1; return {write.batch, "an old format", Code::invalid_record};
    case 2: return with("a control batch", attributes_at, std::int16_t{0x20});
    default: return with("a wrong record count", count_at, round.api.one_of({1, 3}));
  }
}

// Also adds the batch to `log` if it must be appended.
Write sample_pipelined_write(RecordRound& round, PartitionLog& log, std::int16_t acks, std::int16_t version) {
  ApiClient& api = round.api;
  const bool keeps_producers = api.broker().config->milliseconds("producer.id.expiration.ms") >= std::chrono::days{1};
  const std::uint64_t choice = api.random.below(keeps_producers ? 12 : 4);
  Write write = choice == 0   ? sample_wrong_header(round)
                : choice == 1 ? sample_invalid_write(round)
                : choice < 4  ? sample_valid_write(round)
                              : sample_idempotent_write(round, log);
  if (write.version >= 0 && protocol::RecordBatchView{write.batch}.codec() == protocol::Codec::zstd)
    write.error = version < first_produce_with_zstd ? Code::unsupported_compression_type : Code::none;
  // With acks=0, any error closes the connection.
  if (write.error == Code::invalid_required_acks || (acks == 0 && write.error != Code::none)) write = {build_batch(round, {})};
  if (write.error != Code::none || write.duplicate_of) return write;
  if (acks != 0 && api.random.chance(1, 12)) {
    // The rejected batch must not use up its sequence numbers.
    write.batch.back() ^= 1U;
    return {write.batch, "a batch with a wrong checksum", Code::corrupt_message};
  }
  ByteBuffer stored = write.batch;
  protocol::set_base_offset(stored, Offset{log.end});
  protocol::set_partition_leader_epoch(stored, LeaderEpoch{log.epoch});
  round.add(log, stored, true);
  log.end = protocol::RecordBatchView{stored}.next_offset().value();
  // Some clients leave the maximum timestamp to the broker.
  constexpr std::size_t max_timestamp_at = 35;
  if (api.random.chance(1, 4)) patch_header(write.batch, max_timestamp_at, std::int64_t{-1});
  return write;
}

void send_pipelined_write(RecordRound& round, Pipeline& pipeline) {
  struct Part {
    PartitionLog* log = nullptr;
    std::int64_t offset = 0;  // the log's end before the write
    Write write{};
  };
  ApiClient& api = round.api;
  const auto acks = api.one_of<std::int16_t>({-1, -1, 1, round.topic.uses_append_time ? std::int16_t{1} : std::int16_t{0}});
  const std::int16_t version = api.version<protocol::ProduceRequest>();
  std::vector<Part> parts;
  for (PartitionLog& log : round.logs) {
    if (parts.empty() || api.random.chance(1, 2))
      parts.push_back({&log, log.end, sample_pipelined_write(round, log, acks, version)});
  }
  if (api.random.chance(1, 2)) std::ranges::reverse(parts);
  protocol::ProduceRequest request{std::nullopt, acks, api.timeout_ms(), {{round.topic.name, round.topic.id, {}}}};
  for (const Part& part : parts) {
    auto& data = request.topic_data.front().partition_data.emplace_back();
    data.index = part.write.partition.value_or(part.log->index);
    data.records.bytes = part.write.batch;
  }
  if (acks == 0) return pipeline.send(request, version, nullptr);
  pipeline.send(request, version, [&round, &api, parts](const protocol::ProduceResponse& response) {
    const auto* const topic = api.only(response.responses);
    if (topic == nullptr || !api.expect(topic->partition_responses.size() == parts.size(), "left out a partition")) return;
    for (std::size_t at = 0; at < parts.size(); ++at) {
      const auto& result = topic->partition_responses[at];
      const Write& write = parts[at].write;
      const std::int64_t offset = write.error != Code::none ? -1 : write.duplicate_of.value_or(parts[at].offset);
      if (!api.expect_code(result.error_code, write.error, write.subject)) return;
      api.expect(result.base_offset == offset, "for {} in a pipeline returned offset {} instead of {}", write.subject,
                 result.base_offset, offset);
      if (offset < 0 || write.duplicate_of || !round.topic.uses_append_time) continue;
      LoggedBatch& batch = *std::ranges::find(parts[at].log->batches, offset, &LoggedBatch::first);
      protocol::set_log_append_time(batch.bytes, result.log_append_time_ms);
      std::ranges::fill(batch.timestamps, result.log_append_time_ms);
    }
  });
}

}  // namespace

void append_and_commit(RecordRound& round, PartitionLog& log) { send_write(round, log, {.batch = build_batch(round, {})}); }

void test_produce(RecordRound& round, PartitionLog& log) {
  ApiClient& api = round.api;
  const std::uint64_t choice = api.random.below(4);
  const bool keeps_producers = api.broker().config->milliseconds("producer.id.expiration.ms") >= std::chrono::days{1};
  if (choice == 0) return send_write(round, log, sample_invalid_write(round));
  if (choice == 1 || !keeps_producers) return send_write(round, log, sample_valid_write(round));
  for (std::int32_t left = api.one_of({1, 1, 2, 8}); left > 0; --left)
    send_write(round, log, sample_idempotent_write(round, log));
}

// A broker must act as if it handled the requests of a connection one at a time.
void test_pipelined_writes(RecordRound& round) {
  ApiClient& api = round.api;
  if (!api.is_active()) return;
  Pipeline pipeline{api};
  if (api.random.chance(2, 3)) send_blocking_fetch(round, pipeline);
  for (std::int32_t left = api.between(3, 14); left > 0 && api.is_active(); --left) {
    send_pipelined_write(round, pipeline);
    if (!api.random.chance(1, 6)) continue;
    // A replica gets the log end instead of the high watermark.
    const PartitionLog& log = api.one_of(round.logs);
    const protocol::ListOffsetsRequest request{0, 0, {{round.topic.name, {{log.index, -1, -1}}}}, api.timeout_ms()};
    pipeline.send(request, api.version<protocol::ListOffsetsRequest>(),
                  [&api, end = log.end](const protocol::ListOffsetsResponse& response) {
                    const auto* const topic = api.only(response.topics);
                    const auto* const listed = topic != nullptr ? api.only(topic->partitions) : nullptr;
                    if (listed != nullptr && api.expect_code(listed->error_code, Code::none, "the log end"))
                      api.expect(listed->offset == end, "in a pipeline returned the log end {} instead of {}", listed->offset,
                                 end);
                  });
  }
  if (!pipeline.finish()) round.topic.has_unanswered_write = true;
}

}  // namespace squall::scenarios::conformance
