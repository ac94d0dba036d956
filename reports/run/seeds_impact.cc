#include "reports/run/seeds_impact.h"

#include <fmt/format.h>

namespace squall::tools {

void SeedsImpact::add(std::uint64_t seed, const scenarios::Impact& impact) {
  acked_ += impact.records_acked;
  lost_ += impact.records_lost;
  expired_ += impact.records_expired;
  duplicated_ += impact.records_duplicated;
  if (impact.records_lost > lost_max_) {
    lost_max_ = impact.records_lost;
    lost_max_seed_ = seed;
  }
  if (impact.write_outage > outage_max_) {
    outage_max_ = impact.write_outage;
    outage_max_seed_ = seed;
  }
}

std::string SeedsImpact::summary() const {
  std::string text = fmt::format("{} of {} acknowledged records lost", lost_, acked_);
  if (lost_ > 0) text += fmt::format(" (worst: seed {})", lost_max_seed_);
  if (expired_ > 0) text += fmt::format("; {} expired unread", expired_);
  if (duplicated_ > 0) text += fmt::format("; {} duplicated", duplicated_);
  if (outage_max_ == Duration{}) return text + "; no write outage";
  return text + fmt::format("; longest write outage {} (seed {})", scenarios::show_rounded(outage_max_), outage_max_seed_);
}

}  // namespace squall::tools
