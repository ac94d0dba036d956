#include "sim/model/content/preloaded_log.h"

#include <algorithm>

#include "core/base/uint128.h"
#include "core/log/files.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/log/segment/indexes.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t preload_day_ms = 86'400'000;

// value * factor / divisor, for numbers that are not negative. It saturates.
std::int64_t times_ratio(std::int64_t value, std::int64_t factor, std::int64_t divisor) {
  const uint128 result = static_cast<uint128>(value) * static_cast<uint128>(factor) / static_cast<uint128>(divisor);
  return static_cast<std::int64_t>(std::min<uint128>(result, INT64_MAX / 2));
}

struct TopicTraffic {
  std::int64_t records_per_day = 0;  // at the initial rates
  std::int64_t value_bytes = 1'000;
  protocol::Codec codec = protocol::Codec::none;  // of the busiest producer
  std::int64_t batch_records_max = INT64_MAX;
};

std::int64_t mean_value_bytes(const Value& size) {
  constexpr std::int64_t samples = 4'096;
  Random random{1};
  std::int64_t sum = 0;
  for (std::int64_t left = samples; left > 0; --left) sum += std::max<std::int64_t>(size.draw(random), payload_bytes_min);
  return sum / samples;
}

TopicTraffic traffic_into(const Plan& plan, const TopicPlan& topic) {
  TopicTraffic traffic;
  uint128 bytes_per_day = 0;
  std::int64_t busiest = -1;
  const auto writes = [&](const WorkloadPlan& one) {
    return (one.kind == WorkloadKind::produce || one.kind == WorkloadKind::transactions || one.table) &&
           one.topic == topic.name;
  };
  Duration first_start = Duration::max();
  for (const WorkloadPlan& workload : plan.workloads) {
    if (writes(workload) && workload.interval_ns > 0) first_start = std::min(first_start, workload.start);
  }
  for (const WorkloadPlan& workload : plan.workloads) {
    if (!writes(workload) || workload.start > first_start) continue;
    const std::int64_t interval_ns = workload.interval_after({}).count();
    const auto clients = static_cast<std::int64_t>(workload.clients);
    const std::int64_t records = interval_ns == 0 ? 0 : times_ratio(clients, preload_day_ms * 1'000'000, interval_ns);
    traffic.value_bytes = mean_value_bytes(workload.record_size);
    traffic.records_per_day += records;
    bytes_per_day += static_cast<uint128>(records) * static_cast<uint128>(traffic.value_bytes);
    if (records > busiest) traffic.codec = protocol::codec_named(workload.compression).value_or(protocol::Codec::none);
    // A scaled record's size allows for the batch headers of its producer.
    if (records > busiest && plan.scale > 1) {
      const bool is_sticky =
          workload.partition == "sticky" || (workload.partition == "default" && workload.keys.greatest() == 0);
      const std::int64_t lingering =
          workload.linger.count() / std::max<std::int64_t>(1, interval_ns) / (is_sticky ? 1 : topic.partitions);
      traffic.batch_records_max = std::min(1 + lingering, (workload.batch_size - 61) / (traffic.value_bytes + 9));
    }
    busiest = std::max(busiest, records);
  }
  if (traffic.records_per_day > 0) {
    traffic.value_bytes = static_cast<std::int64_t>(bytes_per_day / static_cast<uint128>(traffic.records_per_day));
  }
  return traffic;
}

// A size is spread over the time that the producers would need for it, unless retention would then delete some at once.
std::int64_t preload_span_ms(const TopicPlan& topic, const TopicTraffic& traffic, std::int64_t records,
                             const log::LogConfig& config) {
  if (topic.preload_bytes == 0) return to_ms(topic.preload_time);
  const std::int64_t longest = 3'650 * preload_day_ms;
  const std::int64_t kept = config.retention_ms < 0 ? longest : std::min(config.retention_ms, longest);
  if (traffic.records_per_day == 0) return std::min(kept / 2, preload_day_ms);
  const std::int64_t needed = times_ratio(records, preload_day_ms, traffic.records_per_day);
  return needed <= kept ? needed : kept / 2;
}

std::shared_ptr<const PreloadedBatches> make_preloaded_batches(const Plan& plan, std::uint32_t index,
                                                               const log::LogConfig& config, std::int64_t fetch_bytes,
                                                               std::int64_t now_ms) {
  // Large batches are cheap to simulate, but the size is rounded to whole ones, and two must fit into a fetch.
  constexpr std::int64_t batches_min = 128;
  const TopicPlan& topic = plan.topics[index];
  const TopicTraffic traffic = traffic_into(plan, topic);
  const bool has_keys = plan.may_be_compacted(topic.name);
  const std::int64_t record_overhead_max = has_keys ? 20 : 12;
  const protocol::Codec codec = has_keys ? protocol::Codec::none : traffic.codec;
  const std::int64_t batch_bytes_max =
      std::min<std::int64_t>({fetch_bytes, config.max_message_bytes, config.segment_bytes, (1 << 20) / plan.scale}) / 2;
  const std::int64_t wanted = topic.preload_bytes > 0
                                  ? topic.preload_bytes / traffic.value_bytes
                                  : times_ratio(traffic.records_per_day, to_ms(topic.preload_time), preload_day_ms);
  const std::int64_t fitting =
      (batch_bytes_max - std::int64_t{protocol::batch_header_bytes}) / (traffic.value_bytes + record_overhead_max);
  PreloadedRecords records{.topic = index, .has_keys = has_keys};
  records.batch_records =
      std::max<std::int64_t>(1, std::min({fitting, traffic.batch_records_max, wanted / topic.partitions / batches_min}));
  ByteBuffer pattern = preloaded_batch_pattern(records, static_cast<std::size_t>(traffic.value_bytes), codec);
  // A fetch ends in a partial batch, which counts against throttles and is sent again.
  while (records.batch_records > 1 && std::min<std::int64_t>(fetch_bytes, 1 << 20) % std::ssize(pattern) > fetch_bytes / 32) {
    records.batch_records -= 1 + records.batch_records / 64;
    pattern = preloaded_batch_pattern(records, static_cast<std::size_t>(traffic.value_bytes), codec);
  }
  const std::int64_t total = topic.preload_bytes > 0 ? topic.preload_bytes : wanted;
  const std::int64_t step = topic.partitions * (topic.preload_bytes > 0 ? std::ssize(pattern) : records.batch_records);
  records.batches = std::max<std::int64_t>(1, (total + step / 2) / step);
  records.span_ms = std::min(now_ms - 1, preload_span_ms(topic, traffic, records.end() * topic.partitions, config));
  records.first_ms = now_ms - records.span_ms;
  return std::make_shared<PreloadedBatches>(records, std::move(pattern));
}

// Adds the segment with the batches [first, end).
void add_preloaded_segment(PreloadedLog& made, std::int64_t first, std::int64_t end, const log::LogConfig& config) {
  const PreloadedBatches& batches = *made.batches;
  const PreloadedRecords& records = batches.records();
  const std::int64_t base = first * records.batch_records;
  log::OffsetIndex offsets;
  log::TimeIndex times;
  std::uint64_t indexed = 0;
  for (std::int64_t batch = 0; batch < end - first; ++batch) {
    const std::int64_t last = (batch + 1) * records.batch_records - 1;
    const std::uint64_t position = batches.position_of(batch);
    const bool is_due = std::cmp_greater(position - indexed, config.index_interval_bytes);
    if (is_due) offsets.append(last, indexed = position);
    if (is_due || first + batch + 1 == end) times.maybe_append(records.timestamp_ms(base + last), last);
  }
  const std::int64_t last_ms = times.entries().back().timestamp_ms;
  const std::int64_t age_ms = records.first_ms + records.span_ms - last_ms;
  const bool is_old = config.local_retention_ms >= 0 && age_ms > config.local_retention_ms;
  const bool is_excess = config.local_retention_bytes >= 0 &&
                         std::cmp_greater(batches.position_of(records.batches - end), config.local_retention_bytes);
  const bool is_remote = config.remote_storage && !config.remote_copy_disabled && (is_old || is_excess);
  if (config.cleanup_compact) made.cleaned_end = Offset{base};
  if (is_remote) made.local_start = Offset{end * records.batch_records};
  const auto add = [&](std::int64_t offset, std::string_view suffix, sim::Extents bytes) {
    made.files.push_back({log::segment_file_name(Offset{offset}, suffix), std::move(bytes), last_ms, is_remote});
  };
  const auto encoded = [](const auto& index) {
    ByteBuffer bytes;
    index.encode(0, bytes);
    return sim::Extents{std::move(bytes)};
  };
  add(base, ".log", sim::Extents{{made.batches, batches.position_of(first)}, batches.position_of(end - first)});
  add(base, ".index", encoded(offsets));
  add(base, ".timeindex", encoded(times));
  add(end * records.batch_records, ".snapshot", sim::Extents{log::encode_producer_snapshot({})});
}

}  // namespace

PreloadedLog make_preloaded_log(const Plan& plan, std::uint32_t topic, const log::LogConfig& config, std::int64_t fetch_bytes,
                                std::int64_t now_ms) {
  PreloadedLog made;
  made.batches = make_preloaded_batches(plan, topic, config, fetch_bytes, now_ms);
  const PreloadedRecords& records = made.batches->records();
  const std::int64_t by_size = config.segment_bytes / static_cast<std::int64_t>(made.batches->position_of(1));
  const std::int64_t by_time = times_ratio(records.batches, config.segment_ms, std::max<std::int64_t>(1, records.span_ms));
  const std::int64_t per_segment = std::max<std::int64_t>(1, std::min(by_size, by_time));
  for (std::int64_t first = 0; first < records.batches; first += per_segment) {
    add_preloaded_segment(made, first, std::min(first + per_segment, records.batches), config);
  }
  return made;
}

}  // namespace squall::scenarios
