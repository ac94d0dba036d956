// What the traffic of outside clients shows about them. Client ids, group ids and topic names are users' text, and not escaped.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "sim/features/applications/traffic/activity_log.h"
#include "sim/features/applications/traffic/traffic_profile.h"
#include "sim/features/applications/traffic/traffic_source.h"
#include "sim/scenario/language/application_findings.h"
#include "sim/scenario/language/impact_bounds.h"
#include "sim/verdict/check.h"
#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {

struct ApplicationFinding {
  static constexpr std::size_t evidence_max = 3;

  FindingKind kind{};
  std::string client_id;
  std::int64_t count = 0;  // see `describe`
  std::int64_t occurrences = 0;
  Instant first_at{};
  std::string_view setting;           // what to look at; a literal
  std::vector<std::string> evidence;  // of the first occurrences
  TrafficSource source{};             // of the first occurrence; all have its application
  FindingLevel level{};
  bool has_reused_sequence = false;  // the cause of a loss
};

// "12 acknowledged records lost"
[[nodiscard]] std::string describe(const ApplicationFinding& finding);

// `application "billing"`, or `client "checkout"` under `squall serve`. Escaped.
[[nodiscard]] std::string culprit_of(const ApplicationFinding& finding);
// Whole sentences.
[[nodiscard]] std::string_view cause_of(FindingKind kind);
[[nodiscard]] std::string_view usual_fix_of(FindingKind kind);
[[nodiscard]] std::string_view cause_of(const ApplicationFinding& finding);
[[nodiscard]] std::string_view usual_fix_of(const ApplicationFinding& finding);

struct ClientActivity;

// Keeps one finding per level, kind, application and client.id.
class FindingLog {
 public:
  // Without `is_proven`, a correct program may have caused the case, and it is at most a warning.
  ApplicationFinding& add(FindingKind kind, const ClientActivity& client, std::int64_t count, Instant at, std::string evidence,
                          std::string_view setting, bool is_proven = true);
  // Errors first.
  [[nodiscard]] std::vector<ApplicationFinding> list() const;

 private:
  std::map<std::tuple<FindingLevel, FindingKind, std::string, std::string>, ApplicationFinding> findings_;
};

// The totals of all connections with one application and client.id.
struct ClientTotals {
  std::string client_id;
  std::int64_t requests = 0;
  std::int64_t records_acked = 0;
  std::int64_t records_fetched = 0;
  std::string application{};
};

struct ApplicationReport {
  std::vector<ApplicationFinding> findings;
  std::vector<ClientTotals> clients;
  Impact impact;  // of the outside clients alone
  std::vector<TrafficProfile> profiles{};
  RequestLog requests{};
  std::vector<std::string> idle_faults{};  // a sentence for each fault that had no effect
  std::vector<Silence> silences{};
};

// Adds the impact on outside clients to that on the workloads. Of two latency percentiles it keeps the higher.
void merge_impact(const Impact& outside, Impact& total);

// Whether the finding fails a run. `lost_max` and `duplicates_max` take the place of the finding that they bound.
[[nodiscard]] bool fails_run(const ApplicationFinding& finding, const ImpactBounds& bounds);
// The findings that fail the run, and the bounds that `total` breaches.
[[nodiscard]] std::vector<Finding> application_failures(const ApplicationReport& report, const Impact& total,
                                                        const ImpactBounds& bounds, Instant now);

}  // namespace squall::scenarios
