// The impact bounds of `[expect]`. Each is checked as soon as its figure changes, so that a run stops at the breach.
#include <fmt/format.h>

#include <charconv>

#include "core/base/plural.h"
#include "sim/engine/cluster.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

std::deque<CheckInfo> register_impact_bounds() noexcept {
  std::deque<CheckInfo> checks;
  for (const ImpactBoundKey& key : impact_bound_keys)
    checks.emplace_back(key.name, CheckKind::liveness, Listed::never, key.property);
  return checks;
}

const std::deque<CheckInfo> impact_bound_checks = register_impact_bounds();

Subject bound_subject(const MeteredPartition& partition) { return {.topic = partition.topic, .partition = partition.index}; }

// `partition` is a name such as "orders/0".
Subject bound_subject(const ConsumerMeter& consumer, std::string_view partition) {
  const std::size_t slash = partition.rfind('/');
  Subject subject{.topic = partition.substr(0, slash)};
  std::from_chars(partition.begin() + slash + 1, partition.end(), subject.partition);
  (consumer.is_group() ? subject.group : subject.item) = consumer.name();
  return subject;
}

}  // namespace

void ImpactMeter::breach(std::string_view key, std::string what, const Subject& subject) {
  const auto bound = std::ranges::find(impact_bound_checks, key, &CheckInfo::name);
  SQUALL_ASSERT(bound != impact_bound_checks.end(), "the key is an impact bound");
  if (const Check check{checks_, *bound}; check.violations() == 0) check.fail("exceeded", subject, std::move(what));
}

void ImpactMeter::check_loss() {
  const auto& bound = cluster_.scenario.expect.impact.lost_max;
  if (!bound) return;
  std::int64_t lost = 0;
  for (const MeteredPartition& one : partitions_) lost += one.ledger.lost() * cluster_.plan.scale;
  if (lost <= bound->least()) return;
  const auto worst = std::ranges::max_element(partitions_, {}, [](const MeteredPartition& one) { return one.ledger.lost(); });
  breach("lost_max",
         fmt::format("{} acknowledged records were lost ({} on {}), but lost_max is {}", lost,
                     worst->ledger.lost() * cluster_.plan.scale, worst->name, bound->least()),
         bound_subject(*worst));
}

void ImpactMeter::check_duplicates(const MeteredPartition& partition) {
  const auto& bound = cluster_.scenario.expect.impact.duplicates_max;
  if (!bound) return;
  std::int64_t duplicated = 0;
  for (const MeteredPartition& one : partitions_) duplicated += one.ledger.duplicated() * cluster_.plan.scale;
  if (duplicated <= bound->least()) return;
  breach("duplicates_max",
         fmt::format("{} duplicate records were read (the last from {}), but duplicates_max is {}", duplicated, partition.name,
                     bound->least()),
         bound_subject(partition));
}

// An outage cannot grow faster than time passes, so most samples need not visit the producers.
void ImpactMeter::check_outages() {
  const auto& bound = cluster_.scenario.expect.impact.outage_max;
  const Instant now = cluster_.now();
  if (!bound || now - no_outage_before_ <= Duration{bound->least()}) return;
  no_outage_before_ = now;
  for (const MeteredPartition& partition : partitions_) {
    for (const auto& [client, sender] : partition.ledger.senders()) {
      no_outage_before_ = std::min(no_outage_before_, sender.outages.earliest_begin(now));
      const Duration longest = sender.outages.longest(now);
      if (longest.count() <= bound->least()) continue;
      return breach("outage_max",
                    fmt::format("a producer got no acknowledgement from {} for {}, but outage_max is {}", partition.name,
                                show(longest), bound->to_string()),
                    bound_subject(partition));
    }
  }
}

void ImpactMeter::check_consumers() {
  const ImpactBounds& bounds = cluster_.scenario.expect.impact;
  std::int64_t expired = 0;
  for (const ConsumerMeter& consumer : consumers_) {
    const Lag lag{consumer.lag().records * cluster_.plan.scale, consumer.lag().time};
    const std::string_view kind = consumer.is_group() ? "group" : "workload";
    if (bounds.lag_max && (bounds.lag_max->unit() == Unit::count ? lag.records : lag.time.count()) > bounds.lag_max->least()) {
      breach("lag_max",
             fmt::format("{} \"{}\" lags by {} records and {} (most on {}), but lag_max is {}", kind, consumer.name(),
                         lag.records, show(lag.time), consumer.most_lagging()->name, bounds.lag_max->to_string()),
             bound_subject(consumer, consumer.most_lagging()->name));
    }
    if (const auto& [length, partition] = consumer.longest_outage();
        bounds.read_outage_max && length.count() > bounds.read_outage_max->least()) {
      breach("read_outage_max",
             fmt::format("{} \"{}\" could not read {} for {}, but read_outage_max is {}", kind, consumer.name(),
                         partition->name, show(length), bounds.read_outage_max->to_string()),
             bound_subject(consumer, partition->name));
    }
    if (!bounds.expired_max || consumer.expired().empty()) continue;
    expired += consumer.records_expired() * cluster_.plan.scale;
    if (expired <= bounds.expired_max->least()) continue;
    breach("expired_max",
           fmt::format("retention removed {} records unread ({} \"{}\" on {}), but expired_max is {}", expired, kind,
                       consumer.name(), consumer.expired().back().partition, bounds.expired_max->least()),
           bound_subject(consumer, consumer.expired().back().partition));
  }
}

void ImpactMeter::check_commit_gaps() {
  const auto& bound = cluster_.scenario.expect.impact.commit_gap_max;
  if (!bound) return;
  for (const auto& [group, meter] : commit_gaps_) {
    if (meter.longest().count() <= bound->least()) continue;
    breach("commit_gap_max",
           fmt::format("group \"{}\" committed no offset for {}, but commit_gap_max is {}", group, show(meter.longest()),
                       bound->to_string()),
           {.group = group});
  }
}

void ImpactMeter::check_skips() {
  const auto& bound = cluster_.scenario.expect.impact.skipped_max;
  if (!bound) return;
  std::int64_t skipped = 0;
  for (const ConsumerMeter& consumer : consumers_) {
    skipped += consumer.records_skipped();
    if (skipped <= bound->least()) continue;
    const Skip& last = consumer.skips().back();
    return breach("skipped_max",
                  fmt::format("consumers skipped {}, but skipped_max is {}; {} \"{}\" skipped the last on {} because {}",
                              counted(skipped, "record"), bound->least(), consumer.is_group() ? "group" : "workload",
                              last.consumer, last.partition, describe(last.cause)),
                  bound_subject(consumer, last.partition));
  }
}

void ImpactMeter::check_operations() {
  const ImpactBounds& bounds = cluster_.scenario.expect.impact;
  for (const auto& [key, meter] : operations_) {
    const bool writes = outage_kind_of(meter.operation()) == OutageKind::write;
    const auto& bound = writes ? bounds.outage_max : bounds.read_outage_max;
    if (!bound || !counts_for_run(meter.operation())) continue;
    Duration longest = meter.longest_outage();
    if (meter.operation() == Operation::committed_read)
      longest = std::max(longest, committed_reads_.at(key.first).longest_open_outage(cluster_.now()));
    if (longest.count() <= bound->least() || (!writes && longest < listed_outage_min)) continue;
    const std::string_view name = writes ? "outage_max" : "read_outage_max";
    breach(name,
           fmt::format("a client of workload \"{}\" made no progress for {} ({}), but {} is {}", meter.workload(),
                       show(longest), to_string(meter.operation()), name, bound->to_string()),
           {.item = meter.workload()});
  }
}

void ImpactMeter::transactions_judged(TransactionCounts counts) {
  const ImpactBounds& bounds = cluster_.scenario.expect.impact;
  for (std::int64_t* const count : {&counts.torn, &counts.lost, &counts.aborted_reads}) *count *= cluster_.plan.scale;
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
  if (cluster_.load_shed_at) on_finish([](Impact& impact) { impact.was_load_shed = true; });
  check_outages();
  check_operations();
  const auto& bound = cluster_.scenario.expect.impact.latency_p99_max;
  if (!bound) return;
  const LatencySummary latency = produce_latency();
  if (latency.p99.count() <= bound->least()) return;
  breach("latency_p99_max", fmt::format("the p99 produce latency of {} records is {}, but latency_p99_max is {}", latency.count,
                                        show(latency.p99), bound->to_string()));
}

}  // namespace squall::scenarios
