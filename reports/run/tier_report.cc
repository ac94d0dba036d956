#include "reports/run/tier_report.h"

#include <fmt/core.h>

#include "core/base/plural.h"
#include "reports/run/json.h"
#include "sim/scenario/language/value.h"

namespace squall::scenarios {

std::string tier_text(const TierMeasures& tiers) {
  const auto size = [](std::uint64_t bytes) { return show_quantity(static_cast<std::int64_t>(bytes), Unit::bytes); };
  return fmt::format("  tiering        {} uploaded, {} deleted; {}; {} restored\n", counted(tiers.segments_uploaded, "segment"),
                     tiers.segments_deleted, counted(tiers.remote_reads, "remote read"),
                     counted(tiers.replicas_restored, "replica")) +
         fmt::format("  upload lag     max {}, max {} in one partition\n", show(tiers.upload_lag_time),
                     counted(tiers.upload_lag_records, "record")) +
         fmt::format("  object store   {}, {} failed; {} written, {} read; {} in {} at the end, max {}\n",
                     counted(tiers.requests, "request"), tiers.failed_requests, size(tiers.bytes_written),
                     size(tiers.bytes_read), size(tiers.bytes_stored), counted(tiers.objects, "object"),
                     size(tiers.bytes_stored_max));
}

Json tier_json(const TierMeasures& tiers) {
  return Json::object({{"segments_uploaded", tiers.segments_uploaded},
                       {"segments_deleted", tiers.segments_deleted},
                       {"remote_reads", tiers.remote_reads},
                       {"replicas_restored", tiers.replicas_restored},
                       {"upload_lag_records", tiers.upload_lag_records},
                       {"upload_lag_s", seconds_json(tiers.upload_lag_time)},
                       {"requests", tiers.requests},
                       {"failed_requests", tiers.failed_requests},
                       {"bytes_written", tiers.bytes_written},
                       {"bytes_read", tiers.bytes_read},
                       {"objects", tiers.objects},
                       {"bytes_stored", tiers.bytes_stored},
                       {"bytes_stored_max", tiers.bytes_stored_max}});
}

}  // namespace squall::scenarios
