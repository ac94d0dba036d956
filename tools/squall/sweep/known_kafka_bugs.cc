#include "tools/squall/sweep/known_kafka_bugs.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>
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

// From the reproducers of docs/reference/bugs-found.md.
constexpr auto known_triggers = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"log recovery deletes intact segments", "a start on a full or failing disk, after an unclean shutdown"},
    {"a partition without a leader gets no marker", "a partition without a leader while its transaction ends"},
    {"a cleared ELR leaves a partition offline", "a change of min.insync.replicas while the last in-sync replica is fenced"},
    {"retention deletes a new segment after a power cut", "a power cut soon after a flushed segment has rolled"},
    {"a truncated replica skips a voter change", "a controller election that truncates a log, and then a voter change"},
    {"a full index stops a follower", "a small segment.index.bytes, and a follower that catches up, as after a restart"},
    {"log recovery overfills an index", "a small segment.index.bytes, and an unclean shutdown"},
    {"the cleaner overfills an index", "no fault, but a small segment.index.bytes on a compacted topic"},
    {"a removed voter's late response kills the leader", "the removal of a voter whose response is delayed"},
    {"remote segments stay after tiered storage is disabled", "the deletion of remote segments while their leader starts"},
    {"a cancelled move between disks throws", "a cancelled move between log directories"},
    {"a cancelled move races with its copy", "a cancelled move between log directories"},
});

}  // namespace

static_assert(std::ranges::all_of(known_kafka_bugs, [](const KnownKafkaBug& bug) {
  return std::ranges::count(known_triggers, bug.name, [](const auto& one) { return one.first; }) == 1;
}));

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

std::string_view trigger_of_kafka_bug(std::string_view bug) {
  const auto* const found = std::ranges::find(known_triggers, bug, [](const auto& one) { return one.first; });
  return found == known_triggers.end() ? "" : found->second;
}

}  // namespace squall::tools
