#include "tools/squall/sweep/known_kafka_bugs.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <vector>

#include "sim/runner/cluster_episodes.h"

namespace squall::tools {
namespace {

struct KnownKafkaBug {
  std::string_view name;
  std::string_view log_line;  // an error, or a phrase of sim/features/servers/log_timeline.cc
  std::string_view checks;
  std::string_view code{};  // empty: any
};

constexpr auto known_kafka_bugs = std::to_array<KnownKafkaBug>({
    {"log recovery deletes intact segments", "Found invalid offset during recovery",
     "acknowledged_survive reads_stable offsets_dense stays_available metadata_durable replicas_equal log_matching"},
    {"a partition without a leader gets no marker", "Couldn't find leader endpoint",
     "reads_committed transactions_atomic no_hanging_transaction transactions_progress exactly_once table_aborts_hidden "
     "transaction_decisions_valid"},
    {"a cleared ELR leaves a partition offline", "Removed ELRs", "recovers stays_available steps_finish"},
    {"retention deletes a new segment after a power cut", "largestRecordTimestamp=0)",
     "acknowledged_survive reads_stable replicas_equal"},
    {"a truncated replica skips a voter change", "Truncating to offset", "metadata_state_committed", "snapshot_voters"},
});

}  // namespace

std::string_view resembled_kafka_bug(JsonView report) {
  const std::vector<JsonView> findings = report["findings"].elements();
  const JsonView evidence = report["server_evidence"];
  const auto is_new = [](JsonView failure) { return !failure["explanation"].string() && !failure["known_bug"].string(); };
  if (findings.empty() || report["interim_anomalies"].exists() ||
      std::ranges::any_of(evidence["failures"].elements(), is_new) ||
      std::ranges::any_of(evidence["exceptions"].elements(), is_new))
    return {};
  if (const auto bug = evidence["first_finding"]["known_bug"].string()) return *bug;
  const std::string_view check = findings.front()["check"].string().value_or("?");
  for (const JsonView entry : report["timeline"].elements() | std::views::reverse) {
    const std::string_view text = entry["text"].string().value_or("");
    if (text == scenarios::episode_checked_text) break;
    for (const KnownKafkaBug& bug : known_kafka_bugs) {
      if (!bug.code.empty() && findings.front()["code"].string() != bug.code) continue;
      if (bug.checks.contains(check) && text.contains(bug.log_line) && !text.contains(" from 0 partitions")) return bug.name;
    }
  }
  return {};
}

}  // namespace squall::tools
