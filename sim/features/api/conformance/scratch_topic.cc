#include "sim/features/api/conformance/scratch_topic.h"

#include <array>
#include <set>

#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/produce.h"

namespace squall::scenarios::conformance {
namespace {

// Adds the records that a read_committed consumer delivers, and returns its next position.
std::int64_t consume_committed(ScratchTopic& topic, const protocol::FetchResponse::PartitionData& data, std::int64_t offset,
                               std::vector<ScratchRecord>& into) {
  auto aborted = data.aborted_transactions;
  if (!topic.api.expect(aborted.has_value(), "returned no list of aborted transactions")) return offset;
  std::set<std::int64_t> aborting;
  protocol::BatchCursor cursor{data.records.bytes};
  ByteBuffer scratch;
  for (protocol::RecordBatchView batch; cursor.next(batch); offset = batch.next_offset().value()) {
    const std::int64_t producer = batch.producer_id().value();
    const auto has_begun = [&](const auto& one) { return one.producer_id == producer && one.first_offset <= offset; };
    if (std::erase_if(*aborted, has_begun) > 0) aborting.insert(producer);
    auto reader = protocol::RecordReader::open(batch, topic.compressor, scratch, std::size_t{1} << 20);
    protocol::RecordView record;
    if (!topic.api.expect(batch.validate() && reader && reader->next(record), "returned a corrupt batch")) break;
    if (batch.is_control() && protocol::control_type_of(record) == protocol::ControlType::abort) aborting.erase(producer);
    if (batch.is_control() || aborting.contains(producer)) continue;
    protocol::RecordHeader header;
    topic.api.expect(!record.key && record.headers().next(header) && !header.value, "changed a null key or a header");
    into.push_back({batch.base_offset().value(), record.timestamp_ms, std::string{as_text(record.value.value_or(ByteView{}))},
                    producer, batch.codec()});
  }
  return offset;
}

}  // namespace

bool may_use_groups(const ApiClient& api) { return std::ranges::count(api.plan.operations, AdminOperation::test_groups) > 0; }

bool ScratchTopic::create(const std::string& compression) {
  api.use(leader);
  std::vector<std::int32_t> replicas{leader.server->plan->id.value()};
  for (const std::int32_t other : api.broker_ids()) {
    if (replicas.size() < 3 && other != replicas.front()) replicas.push_back(other);
  }
  protocol::CreateTopicsRequest request;
  request.timeout_ms = api.timeout_ms();
  request.topics.push_back({name, -1, -1, {{0, replicas}, {1, replicas}}, {}});
  const std::string unlimited = std::to_string(INT64_MAX);
  request.topics.front().configs = {{"compression.type", compression},
                                    {"cleanup.policy", "delete"},
                                    {"retention.ms", "-1"},
                                    {"retention.bytes", "-1"},
                                    {"min.insync.replicas", "1"},
                                    {"max.message.bytes", "200000"},
                                    {"segment.bytes", "200000"},
                                    {"segment.ms", api.one_of({"1", "3600000"})},
                                    {"message.timestamp.type", "CreateTime"},
                                    {"message.timestamp.before.max.ms", unlimited},
                                    {"message.timestamp.after.max.ms", unlimited}};
  constexpr std::int16_t first_with_id = 7;
  const auto response = api.call(request, first_with_id);
  const auto* const result = response ? api.only(response->topics) : nullptr;
  if (result == nullptr || !api.expect_code(result->error_code, Code::none, "a new topic",
                                            {Code::topic_already_exists, Code::invalid_replica_assignment})) {
    return false;
  }
  id = result->topic_id;
  return poll_until(api, "the leader of a new topic", [this] { return has_first_leader(); });
}

protocol::FetchRequest ScratchTopic::fetch_from(std::int32_t partition, std::int64_t offset) const {
  protocol::FetchRequest request;
  request.isolation_level = 1;
  request.topics.push_back(
      {name,
       id,
       {{.partition = partition, .fetch_offset = offset, .partition_max_bytes = 1 << 20, .replica_directory_id = {}}}});
  return request;
}

// Only a leader serves the older version, and only the newer one has topic ids.
bool ScratchTopic::has_first_leader() {
  api.use(leader);
  protocol::FetchRequest request = fetch_from(0, 0);
  auto& wanted = request.topics.front().partitions;
  wanted.emplace_back().partition = 1;
  for (auto& one : wanted) one.current_leader_epoch = 0;
  request.max_bytes = 0;
  std::vector<Code> codes;
  for (const std::int16_t version : {client::topic_ids_from, std::int16_t{10}}) {
    if (const auto response = api.call(request, version)) collect_codes(*response, codes);
  }
  return std::ranges::count(codes, Code::none) == 2 * partitions;
}

ScratchRecord ScratchTopic::write(std::int32_t partition, const protocol::BatchOptions& options, const Expected& expected,
                                  const std::optional<std::string>& transactional_id, std::size_t bytes) {
  ScratchRecord record{-1, to_ms(api.world.wall_now()), {}, options.producer_id.value(), options.codec};
  while (record.value.size() < bytes) record.value += fmt::format("{:016x}", api.random.next());
  protocol::RecordBatchBuilder builder;
  builder.start(options);
  builder.append(record.timestamp_ms, std::nullopt, as_bytes(record.value),
                 std::array{protocol::RecordHeader{"h", std::nullopt}});
  protocol::ProduceRequest request{transactional_id, -1, api.timeout_ms(), {{name, id, {{partition, {}}}}}};
  request.topic_data.front().partition_data.front().records.bytes = builder.finish(compressor);
  api.use(leader);
  if (const auto response = send_expecting(api, request, expected))
    record.offset = response->responses.front().partition_responses.front().base_offset;
  return record;
}

void ScratchTopic::expect_records(std::int32_t partition, std::vector<ScratchRecord> records, std::int64_t offset) {
  api.use(leader);
  std::erase_if(records, [offset](const ScratchRecord& record) { return record.offset < offset; });
  std::vector<ScratchRecord> consumed;
  for (std::int64_t before = -1; std::exchange(before, offset) != offset;) {
    protocol::FetchRequest request = fetch_from(partition, offset);
    request.max_bytes = api.one_of({1, 250, INT32_MAX, INT32_MAX});
    const auto response = send_expecting(api, request, {.subject = "an offset within the log", .lowest = 10});
    if (!response) return;
    offset = consume_committed(*this, response->responses.front().partitions.front(), offset, consumed);
  }
  api.expect(consumed == records, "returned {} records of {}/{}, which differ from the {} committed ones", consumed.size(),
             name, partition, records.size());
}

}  // namespace squall::scenarios::conformance
