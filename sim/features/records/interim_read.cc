#include "sim/features/records/interim_read.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "core/client/offsets.h"
#include "sim/engine/retention_bound.h"
#include "sim/features/records/read_pace.h"
#include "sim/features/records/reader.h"
#include "sim/features/records/record_clients.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {

std::optional<std::string> InterimRead::run(Duration limit) {
  if (run_.model.partitions.empty()) return std::nullopt;
  const bool has_ended = run_.driver.run_control_task(load_phase, limit, [this](runtime::World& world, Instant deadline) {
    const std::vector<PartitionId> partitions = run_.model.partitions;
    probe_partitions(run_.cluster, run_.model, checks_, world, partitions, deadline,
                     [this](const PartitionHistory& partition, bool worked) {
                       if (!worked && !problem_) problem_ = partition.name() + " is not writable and readable";
                     });
    client::ConsumerOptions options;
    options.reset = client::OffsetReset::none;
    options.fetch_wait_max = std::chrono::milliseconds{10};
    options.request_timeout = control_read_timeout(run_.cluster);
    client::Consumer consumer{world, run_.cluster.cluster_options("sweep", options.request_timeout), options};
    consumer.stamp_fetches_by([this] { return run_.cluster.now(); });
    for (const PartitionId id : partitions) {
      const std::string_view problem = problem_ ? "" : read(world, consumer, id, deadline);
      if (!problem.empty()) problem_ = fmt::format("{} {}", run_.model.history.partition(id).name(), problem);
      consumer.assign({});
    }
    consumer.close();
  });
  return has_ended ? problem_ : "a read does not end";
}

std::string_view InterimRead::read(runtime::World& world, client::Consumer& consumer, PartitionId id, Instant deadline) {
  using enum client::IsolationLevel;
  constexpr Duration pause = std::chrono::milliseconds{250};
  const PartitionHistory& history = run_.model.history.partition(id);
  const client::TopicPartition partition{history.topic(), PartitionIndex{history.partition()}};
  const auto offset_of = [&](client::OffsetSpec spec, client::IsolationLevel isolation) -> std::int64_t {
    const auto found = client::find_offset(consumer.cluster(), partition, spec, isolation, deadline);
    return found ? found->offset.value() : -1;
  };
  const std::int64_t end = offset_of(client::OffsetSpec::latest(), read_uncommitted);
  if (end < 0) return "reports no high watermark";
  while (run_.cluster.plan.uses_transaction_coordinator() && offset_of(client::OffsetSpec::latest(), read_committed) < end) {
    if (world.now() + pause >= deadline) {
      // The audit at the end of the run judges only the transactions of other workloads.
      if (run_.cluster.plan.is_table(history.topic()))
        run_.hooks.add_interim_anomaly(fmt::format("a transaction in {} stayed open", history.name()));
      return "has an open transaction";
    }
    world.sleep_until(world.now() + pause);
  }
  if (run_.cluster.plan.is_table(history.topic())) return "";  // its restores check it
  // The cleaner removes aborted records, which must therefore not count as read.
  if (history.has_gaps() && history.compacted_keys() == nullptr && run_.cluster.plan.may_be_compacted(history.topic()))
    return "";

  consumer.assign(std::array{partition});
  for (; world.now() < deadline; world.sleep_until(world.now() + pause)) {
    const std::int64_t start = offset_of(client::OffsetSpec::earliest(), read_uncommitted);
    if (start > permitted_log_start(run_.cluster, run_.model, history.topic(), history.partition(), start)) {
      // Retention may permit that start by the end of the run.
      run_.hooks.add_interim_anomaly(fmt::format("{} had lost its first records", history.name()));
      return "has lost its first records";
    }
    // Old records are read again, because a later episode's waiver could cover their loss.
    const std::int64_t from = std::max(start, history.preload().end());
    if (start < 0 || !consumer.seek(partition, Offset{from})) continue;
    ReadSession session;
    while (world.now() < deadline && consumer.position(partition) < Offset{end}) {
      const auto polled = consumer.poll(world.now() + pause);
      if (!polled) break;  // retention may have overtaken it
      if (!polled->empty()) report(id, *polled, session);
    }
    if (consumer.position(partition) >= Offset{end}) return "";
  }
  return "cannot be read to its end";
}

void InterimRead::report(PartitionId id, std::span<const client::ConsumedRecord> records, ReadSession& session) {
  std::vector<ObservedRecord> observed;
  for (const client::ConsumedRecord& one : records) {
    observed.push_back({.offset = one.record.offset.value(), .timestamp_ms = one.record.timestamp_ms, .tag = {}});
    checks_.identify(id, one.record.value.value_or(ByteView{}), observed.back());
  }
  const std::uint64_t read_by_workloads = run_.model.tally.records_read;
  checks_.read({.partition = id,
                .records = observed,
                .session = &session,
                .begun = records.front().fetch_sent,
                .at = run_.cluster.now(),
                .high_watermark = -1,
                .log_start = -1,
                .create_time = run_.cluster.plan.keeps_create_time(records.front().partition->topic),
                .sweep = false});
  run_.model.tally.records_read = read_by_workloads;
  note_read_keys(run_.model.history.partition(id), records, observed);
}

}  // namespace squall::scenarios
