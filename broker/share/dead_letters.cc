#include "broker/share/dead_letters.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include "broker/config/stored_settings.h"
#include "broker/node/pending_result.h"
#include "broker/share/log_reader.h"
#include "core/base/reached.h"
#include "core/log/partition/validation.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/record_batch_builder.h"
#include "core/runtime/deadline.h"

namespace squall::broker::share {
namespace {

using protocol::ErrorCode;

constexpr std::string_view dead_letter_switch = "errors.deadletterqueue.group.enable";
constexpr Duration dead_letter_timeout = std::chrono::seconds{5};

struct SourceRecord {
  std::optional<ByteBuffer> key;
  std::optional<ByteBuffer> value;
};

struct SourceRecords {
  std::map<std::int64_t, SourceRecord> by_offset{};
  std::int64_t end = 0;  // the log has no other record below it
};

// The first batch of the read. Empty if it cannot be read now.
std::optional<ByteBuffer> first_batch_of(const ScannedRange& scanned) {
  const log::FileRange range = scanned.slice(scanned.batches.front().first, scanned.batches.front().last);
  if (range.memory != nullptr) return ByteBuffer{range.memory->front().bytes.begin(), range.memory->front().bytes.end()};
  ByteBuffer bytes(range.bytes);
  if (runtime::pread_full(*range.file, bytes, range.position).value_or(0) < bytes.size()) return std::nullopt;
  return bytes;
}

std::optional<SourceRecords> read_source(FetchService& fetch, protocol::Compressor& compressor, Partition& source,
                                         const StateBatch& wanted) {
  if (const std::int64_t start = source.log().log_start_offset().value(); wanted.first < start)
    return SourceRecords{.end = start};
  const auto scanned = scan_log(fetch, source, {.from = wanted.first, .bytes_max = 1, .is_verified = true},
                                [](const LogBatch&) { return true; });
  if (!scanned && scanned.error() == ErrorCode::offset_out_of_range) return SourceRecords{.end = wanted.last + 1};
  const std::optional<ByteBuffer> bytes = scanned && !scanned->batches.empty() ? first_batch_of(*scanned) : std::nullopt;
  if (!bytes) return std::nullopt;
  const protocol::RecordBatchView batch{*bytes};
  SourceRecords found{.end = batch.next_offset().value()};
  if (!batch.validate() || batch.is_control()) return found;
  ByteBuffer scratch;
  auto records = protocol::RecordReader::open(batch, compressor, scratch, log::decompression_limit(source.log().config()));
  const auto copy = [](const protocol::NullableBytes& part) {
    return part ? std::optional{ByteBuffer{part->begin(), part->end()}} : std::nullopt;
  };
  for (protocol::RecordView record; records && records->next(record) && record.offset.value() <= wanted.last;) {
    if (record.offset.value() >= wanted.first) found.by_offset[record.offset.value()] = {copy(record.key), copy(record.value)};
  }
  return found;
}

}  // namespace

struct DeadLetterWriter::Job {
  const std::string& group;
  Partition& source;
  DeadLetters letters;
  bool copies = false;
};

DeadLetterWriter::DeadLetterWriter(ShareNode& node)
    : node_{node}, channel_{node.world, node.config, node.control, "dead-letters", 2} {}

std::expected<std::int32_t, std::string> DeadLetterWriter::prepare_topic(const std::string& name) {
  const ImageRef image = node_.control.image();
  const auto setting = [&](std::string_view key) { return dynamic_value(key, *image, node_.config).value_or(""); };
  if (const std::string prefix = setting("errors.deadletterqueue.topic.name.prefix"); !name.starts_with(prefix))
    return std::unexpected(fmt::format("the name of the dead-letter topic '{}' must start with '{}'", name, prefix));
  if (const MetadataImage::Topic topic = image->find(name)) {
    const ConfigValues& values = image->config_of(ConfigResource::topic, name);
    if (const auto flag = values.find(dead_letter_switch); flag == values.end() || parse_boolean(flag->second) != true)
      return std::unexpected(fmt::format("set {}=true on the dead-letter topic '{}'", dead_letter_switch, name));
    return static_cast<std::int32_t>(topic->partitions.size());
  }
  if (parse_boolean(setting("errors.deadletterqueue.auto.create.topics.enable")) != true)
    return std::unexpected(
        fmt::format("the dead-letter topic '{}' does not exist; create it with {}=true", name, dead_letter_switch));
  protocol::CreateTopicsRequest request;
  request.timeout_ms = static_cast<std::int32_t>(to_ms(dead_letter_timeout));
  auto& topic = request.topics.emplace_back();
  topic.name = name;
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  topic.configs = {{std::string{dead_letter_switch}, "true"}};
  const auto created = node_.control.ask(request, runtime::deadline_in(node_.world, dead_letter_timeout));
  if (created && !created->topics.empty() && created->topics.front().error_code == to_wire(ErrorCode::invalid_topic_exception))
    return std::unexpected(fmt::format("'{}' is not a valid name for the dead-letter topic", name));
  return 0;
}

std::int64_t DeadLetterWriter::build(const Job& job, protocol::RecordBatchBuilder& batch) {
  constexpr std::size_t batch_bytes_max = 256 << 10;
  const StateBatch& wanted = job.letters.batch;
  const auto source =
      job.copies ? read_source(node_.fetch, compressor_, job.source, wanted) : SourceRecords{.end = wanted.last + 1};
  if (!source) return 0;
  const std::string partition = std::to_string(job.source.name().partition.value());
  const std::string deliveries = std::to_string(wanted.deliveries);
  // Kafka's texts, which readers of the topic may match.
  const std::string_view cause =
      job.letters.is_rejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold.";
  batch.start({});
  for (std::int64_t offset = wanted.first;
       offset <= std::min(wanted.last, source->end - 1) && batch.size_bytes() < batch_bytes_max; ++offset) {
    const std::string number = std::to_string(offset);
    const std::array headers{protocol::RecordHeader{"__dlq.errors.topic", as_bytes(job.source.name().topic)},
                             protocol::RecordHeader{"__dlq.errors.partition", as_bytes(partition)},
                             protocol::RecordHeader{"__dlq.errors.offset", as_bytes(number)},
                             protocol::RecordHeader{"__dlq.errors.group", as_bytes(job.group)},
                             protocol::RecordHeader{"__dlq.errors.delivery.count", as_bytes(deliveries)},
                             protocol::RecordHeader{"__dlq.errors.message", as_bytes(cause)}};
    const auto found = source->by_offset.find(offset);
    const bool has_copy = found != source->by_offset.end();
    const auto view = [](const std::optional<ByteBuffer>& part) {
      return part ? protocol::NullableBytes{*part} : std::nullopt;
    };
    batch.append(to_ms(node_.world.wall_now()), has_copy ? view(found->second.key) : std::nullopt,
                 has_copy ? view(found->second.value) : std::nullopt, headers);
  }
  return batch.record_count();
}

ErrorCode DeadLetterWriter::produce(const std::string& topic, std::int32_t index, MutableBytes batch) {
  const Instant deadline = runtime::deadline_in(node_.world, dead_letter_timeout);
  const NodeId leader = node_.leader_of(topic, index);
  if (leader == no_node) return ErrorCode::leader_not_available;
  if (leader == node_.config.node_id) {
    const auto [partition, error] = find_partition(node_.fetch.partitions, TopicNaming::by_name, topic, {}, index);
    if (const ErrorCode refused = partition == nullptr ? error : partition->admit_produce(-1); refused != ErrorCode::none)
      return refused;
    const std::uint64_t leadership = partition->leaderships_ended();
    const auto appended = partition->append(batch);
    if (!appended) return error_code_of(appended.error().code);
    std::optional<ErrorCode> outcome;
    PendingResult{partition->watchers(),
                  [&] { return (outcome = partition->outcome(leadership, appended->end_offset())).has_value(); }}
        .wait(node_.world, node_.status, deadline);
    return outcome.value_or(ErrorCode::request_timed_out);
  }
  protocol::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = static_cast<std::int32_t>(to_ms(dead_letter_timeout));
  request.topic_data.emplace_back().name = topic;
  auto& data = request.topic_data.back().partition_data.emplace_back();
  data.index = index;
  data.records = protocol::Records::of(batch);
  constexpr std::int16_t last_with_names = 12;
  const auto response = channel_.call(leader, request, deadline + std::chrono::seconds{1}, last_with_names);
  if (!response || response->responses.empty() || response->responses.front().partition_responses.empty())
    return ErrorCode::request_timed_out;
  return protocol::error_from_wire(response->responses.front().partition_responses.front().error_code);
}

DeadLetterWriter::Outcome DeadLetterWriter::write(const std::string& group, Partition& source, const DeadLetters& letters,
                                                  const GroupSettings& settings) {
  const std::string topic = settings.dead_letter_topic;
  Job job{group, source, letters, settings.copies_dead_letters};
  if (topic.empty()) return {letters.batch.size(), "the group no longer has a dead-letter topic"};
  const auto partitions = prepare_topic(topic);
  if (!partitions) return {letters.batch.size(), partitions.error()};
  for (protocol::RecordBatchBuilder batch; *partitions > 0 && source.online();) {
    const std::int64_t records = build(job, batch);
    if (records == 0) break;
    const ErrorCode error = produce(topic, source.name().partition.value() % *partitions, batch.finish());
    if (error == ErrorCode::none) return {records};
    // Its owner can grant the permission, and a record that waits is not lost.
    if (protocol::is_retriable(error) || error == ErrorCode::topic_authorization_failed) break;
    if (error == ErrorCode::message_too_large || error == ErrorCode::record_list_too_large) {
      reached<"share: dead letters exceed the limit of their topic">();
      job.letters.batch.last = job.letters.batch.first + (records / 2) - (records > 1 ? 1 : 0);
      if (records > 1 || std::exchange(job.copies, false)) continue;
    }
    return {records, fmt::format("the dead-letter topic '{}' rejected them with {}", topic, to_string(error))};
  }
  return {};
}

}  // namespace squall::broker::share
