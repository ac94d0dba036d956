#include "reports/run/seeds_impact.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/plural.h"
#include "reports/run/report.h"

namespace squall::tools {

void SeedsImpact::add(std::uint64_t seed, const scenarios::RunResult& result) {
  for (const scenarios::CheckResult& check : result.checks) {
    if (check.waived == 0) continue;
    if (const auto total = std::ranges::find(waived_, check.name, &scenarios::CheckResult::name); total != waived_.end()) {
      total->anomalies += check.anomalies;
      total->is_wholly_waived = total->is_wholly_waived || check.is_wholly_waived;
    } else {
      waived_.push_back(check);
    }
  }
  const scenarios::Impact& impact = result.impact;
  scale_ = impact.scale;
  acked_ += impact.records_acked + impact.records_preloaded;
  lost_ += impact.records_lost;
  expired_ += impact.records_expired;
  skipped_ += impact.records_skipped.value_or(0);
  if (const auto& times = impact.cluster.replication; times && times->under_replicated.longest > under_replicated_.longest) {
    under_replicated_ = times->under_replicated;
    under_replicated_seed_ = seed;
  }
  duplicated_ += impact.records_duplicated;
  if (impact.records_lost > lost_max_) {
    lost_max_ = impact.records_lost;
    lost_max_seed_ = seed;
  }
  if (impact.write_outage > outage_max_) {
    outage_max_ = impact.write_outage;
    outage_max_seed_ = seed;
  }
  if (const auto& link = impact.link; link && !link->cutover.empty()) {
    ++cutovers_.count;
    cutovers_.has_failover = cutovers_.has_failover || link->cutover == "failover";
    cutovers_.lost += link->records_lost;
    if (link->records_lost > cutovers_.lost_max) {
      cutovers_.lost_max = link->records_lost;
      cutovers_.lost_max_seed = seed;
    }
    if (const Duration recovery = link->recovery_time.value_or(Duration{}); recovery > cutovers_.recovery_max) {
      cutovers_.recovery_max = recovery;
      cutovers_.recovery_max_seed = seed;
    }
  }
  has_records_ = has_records_ || !impact.partitions.empty();
  if (const auto& run = impact.transactions) {
    auto& total = workloads_.transactions ? *workloads_.transactions : workloads_.transactions.emplace();
    total.committed += run->committed;
    total.aborted += run->aborted;
    total.unknown += run->unknown;
    total.torn += run->torn;
    total.lost += run->lost;
    total.aborted_reads += run->aborted_reads;
    total.inputs_duplicated += run->inputs_duplicated;
    total.inputs_skipped += run->inputs_skipped;
  }
  if (const auto& run = impact.tables) {
    auto& total = workloads_.tables ? *workloads_.tables : workloads_.tables.emplace();
    total.keys += run->keys;
    total.keys_lost += run->keys_lost;
    total.keys_returned += run->keys_returned;
    total.complete = total.complete && run->complete;
  }
}

std::string SeedsImpact::summary() const {
  if (cutovers_.count == 0) return source_summary() + scenarios::waiver_clauses(waived_);
  std::string text = fmt::format("the {} lost {}", cutovers_.has_failover ? "failovers" : "promotions",
                                 counted(cutovers_.lost, "committed record"));
  if (cutovers_.lost > 0) text += fmt::format(" (worst: seed {})", cutovers_.lost_max_seed);
  if (cutovers_.recovery_max > Duration{}) {
    text += fmt::format("; longest recovery {} (seed {})", scenarios::show_rounded(cutovers_.recovery_max),
                        cutovers_.recovery_max_seed);
  }
  return text + "; at the source: " + source_summary() + scenarios::waiver_clauses(waived_);
}

std::string SeedsImpact::source_summary() const {
  std::string text;
  if (workloads_.transactions || workloads_.tables) text = summary_of(workloads_);
  if (has_records_ || text.empty())
    text += fmt::format("{}{} of {} acknowledged records lost", text.empty() ? "" : "; ", lost_, acked_);
  if (lost_ > 0) text += fmt::format(" (worst: seed {})", lost_max_seed_);
  if (expired_ > 0) text += fmt::format("; {} expired unread", expired_);
  if (skipped_ > 0) text += fmt::format("; {} skipped by consumers", skipped_);
  if (duplicated_ > 0) text += fmt::format("; {} duplicated", duplicated_);
  text += outage_max_ == Duration{}
              ? "; no write outage"
              : fmt::format("; longest write outage {} (seed {})", scenarios::show_rounded(outage_max_), outage_max_seed_);
  if (scale_ > 1) text += fmt::format("; scale 1:{}", scale_);
  if (under_replicated_.longest == Duration{}) return text;
  return text + fmt::format("; under-replicated for {}{} (seed {})", under_replicated_.partitions_left > 0 ? "at least " : "",
                            scenarios::show_long_time(under_replicated_.longest), under_replicated_seed_);
}

}  // namespace squall::tools
