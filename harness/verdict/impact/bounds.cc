// The impact bounds of `[expect]`. Each is checked as soon as its figure changes, so that a run stops at the breach.
#include <fmt/format.h>

#include "base/plural.h"
#include "harness/engine/context.h"
#include "harness/features/transactions/history/transaction_checks.h"
#include "harness/verdict/impact/meter.h"

namespace squall::scenarios {

void ImpactMeter::breach(std::string_view key, std::string what) {
  if (std::ranges::count(run_.checks.findings(), key, &Finding::check) > 0) return;
  run_.checks.report({key, std::move(what), run_.now()});
}

void ImpactMeter::check_loss() {
  const auto& bound = run_.scenario.expect.impact.lost_max;
  if (!bound) return;
  std::int64_t lost = 0;
  for (const MeteredPartition& one : partitions_) lost += one.ledger.lost() * run_.plan.scale;
  if (lost <= bound->least()) return;
  const auto worst = std::ranges::max_element(partitions_, {}, [](const MeteredPartition& one) { return one.ledger.lost(); });
  breach("lost_max", fmt::format("{} acknowledged records were lost ({} on {}), but lost_max is {}", lost,
                                 worst->ledger.lost() * run_.plan.scale, worst->name, bound->least()));
}

void ImpactMeter::check_duplicates(const MeteredPartition& partition) {
  const auto& bound = run_.scenario.expect.impact.duplicates_max;
  if (!bound) return;
  std::int64_t duplicated = 0;
  for (const MeteredPartition& one : partitions_) duplicated += one.ledger.duplicated() * run_.plan.scale;
  if (duplicated <= bound->least()) return;
  breach("duplicates_max", fmt::format("{} duplicate records were read (the last from {}), but duplicates_max is {}",
                                       duplicated, partition.name, bound->least()));
}

// An outage cannot grow faster than time passes, so most samples need not visit the producers.
void ImpactMeter::check_outages() {
  const auto& bound = run_.scenario.expect.impact.outage_max;
  const Instant now = run_.now();
  if (!bound || now - no_outage_before_ <= Duration{bound->least()}) return;
  no_outage_before_ = now;
  for (const MeteredPartition& partition : partitions_) {
    for (const auto& [client, sender] : partition.ledger.senders()) {
      no_outage_before_ = std::min(no_outage_before_, sender.outages.earliest_begin(now));
      const Duration longest = sender.outages.longest(now);
      if (longest.count() <= bound->least()) continue;
      return breach("outage_max", fmt::format("a producer got no acknowledgement from {} for {}, but outage_max is {}",
                                              partition.name, show(longest), bound->to_string()));
    }
  }
}

void ImpactMeter::check_consumers() {
  const ImpactBounds& bounds = run_.scenario.expect.impact;
  std::int64_t expired = 0;
  for (const ConsumerMeter& consumer : consumers_) {
    const Lag lag{consumer.lag().records * run_.plan.scale, consumer.lag().time};
    const std::string_view kind = consumer.is_group() ? "group" : "workload";
    if (bounds.lag_max && (bounds.lag_max->unit() == Unit::count ? lag.records : lag.time.count()) > bounds.lag_max->least()) {
      breach("lag_max",
             fmt::format("{} \"{}\" lags by {} records and {} (most on {}), but lag_max is {}", kind, consumer.name(),
                         lag.records, show(lag.time), consumer.most_lagging()->name, bounds.lag_max->to_string()));
    }
    if (const auto& [length, partition] = consumer.longest_outage();
        bounds.read_outage_max && length.count() > bounds.read_outage_max->least()) {
      breach("read_outage_max",
             fmt::format("{} \"{}\" could not read {} for {}, but read_outage_max is {}", kind, consumer.name(),
                         partition->name, show(length), bounds.read_outage_max->to_string()));
    }
    if (!bounds.expired_max || consumer.expired().empty()) continue;
    expired += consumer.records_expired() * run_.plan.scale;
    if (expired <= bounds.expired_max->least()) continue;
    breach("expired_max", fmt::format("retention removed {} records unread ({} \"{}\" on {}), but expired_max is {}", expired,
                                      kind, consumer.name(), consumer.expired().back().partition, bounds.expired_max->least()));
  }
}

void ImpactMeter::check_skips() {
  const auto& bound = run_.scenario.expect.impact.skipped_max;
  if (!bound) return;
  std::int64_t skipped = 0;
  for (const ConsumerMeter& consumer : consumers_) {
    skipped += consumer.records_skipped();
    if (skipped <= bound->least()) continue;
    const Skip& last = consumer.skips().back();
    return breach("skipped_max",
                  fmt::format("offset resets skipped {}, but skipped_max is {}; {} \"{}\" was reset on {} because {}",
                              counted(skipped, "record"), bound->least(), consumer.is_group() ? "group" : "workload",
                              last.consumer, last.partition, describe(last.cause)));
  }
}

void ImpactMeter::check_operations() {
  const ImpactBounds& bounds = run_.scenario.expect.impact;
  for (const auto& [key, meter] : operations_) {
    const bool writes = outage_kind_of(meter.operation()) == OutageKind::write;
    const auto& bound = writes ? bounds.outage_max : bounds.read_outage_max;
    if (!bound || !counts_for_run(meter.operation())) continue;
    Duration longest = meter.longest_outage();
    if (meter.operation() == Operation::committed_read)
      longest = std::max(longest, committed_reads_.at(key.first).longest_open_outage(run_.now()));
    if (longest.count() <= bound->least() || (!writes && longest < listed_outage_min)) continue;
    const std::string_view name = writes ? "outage_max" : "read_outage_max";
    breach(name, fmt::format("a client of workload \"{}\" made no progress for {} ({}), but {} is {}", meter.workload(),
                             show(longest), to_string(meter.operation()), name, bound->to_string()));
  }
}

void ImpactMeter::transactions_judged() {
  const ImpactBounds& bounds = run_.scenario.expect.impact;
  TransactionCounts counts = run_.checks.transactions().counts();
  for (std::int64_t* const count : {&counts.torn, &counts.lost, &counts.aborted_reads}) *count *= run_.plan.scale;
  if (bounds.torn_max && counts.torn + counts.lost > bounds.torn_max->least()) {
    breach("torn_max", fmt::format("{} and {} lost, but torn_max is {}", counted(counts.torn, "torn transaction"), counts.lost,
                                   bounds.torn_max->least()));
  }
  if (bounds.aborted_reads_max && counts.aborted_reads > bounds.aborted_reads_max->least()) {
    breach("aborted_reads_max", fmt::format("{} of aborted transactions can be read, but aborted_reads_max is {}",
                                            counted(counts.aborted_reads, "record"), bounds.aborted_reads_max->least()));
  }
}

// A percentile of the whole run is not known before the last acknowledgement.
void ImpactMeter::producers_finished() {
  check_outages();
  check_operations();
  const auto& bound = run_.scenario.expect.impact.latency_p99_max;
  if (!bound) return;
  const LatencySummary latency = produce_latency();
  if (latency.p99.count() <= bound->least()) return;
  breach("latency_p99_max", fmt::format("the p99 produce latency of {} records is {}, but latency_p99_max is {}", latency.count,
                                        show(latency.p99), bound->to_string()));
}

}  // namespace squall::scenarios
