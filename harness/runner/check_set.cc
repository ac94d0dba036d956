#include "harness/runner/check_set.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/assert.h"
#include "harness/runner/node_checks.h"
#include "harness/scenario/language/impact_bounds.h"

namespace squall::scenarios {
namespace {

// The order of checks in results. A check that is not listed comes last.
constexpr auto report_order = std::to_array<std::string_view>({
    // clang-format off
    "acknowledged_survive", "no_duplicates", "order_kept", "bytes_intact", "nothing_invented", "reads_stable",
    "offsets_dense", "watermarks_monotonic", "timestamps_kept", "offsets_for_times", "positions_kept", "metadata_durable",
    "stays_available", "nothing_leaks", "identity_kept", "one_leader_an_epoch", "log_matching", "committed_never_truncated",
    "leader_completeness", "replayed_equally", "replicas_equal", "high_watermark_monotonic", "metadata_linearizable",
    "recovers", "migration_ends", "one_owner_a_generation", "released_before_given", "generations_grow", "commits_kept",
    "delivered_at_least_once", "groups_settle", "zxids_in_order", "no_lost_update", "session_order_kept", "znodes_survive",
    "ephemerals_end_with_sessions", "watches_tell_once", "trees_equal", "one_zab_leader_an_epoch", "ensemble_recovers",
    // clang-format on
});

// Checks that have no `Check` object: the runner or a sweep reports them by name.
constexpr auto other_checks = std::to_array<CheckInfo>({
    {"expected_events", "No server event happens more often than the scenario allows."},
    {"voters_agree", "Every requested change of voters completes, and all nodes agree on the voters."},
    {"steps_finish", "Every operator step that starts also finishes."},
    {"core_recovers", "The cluster recovers while one redundant server is isolated."},
    {"time_moves", "The cluster never livelocks: virtual time always advances."},
    {"command_succeeds", "The command of `squall serve` exits with code 0, and the session stays within its limits."},
    {"nothing_asserts", "No assertion fails."},
    {"run_did_something",
     "The run meets its minimum-activity requirements; otherwise it is inconclusive. Results call this check gate."},
    {"gate", "The name under which sweep results list an unmet minimum-activity requirement."},
    {"process_ends", "In a sweep, the run's process exits normally and within the time limit."},
    {"harness", "In a sweep, the run ends without an error in the scenario or in the simulator."},
});

}  // namespace

bool CheckSet::is_listed(std::string_view name) const {
  return std::ranges::count(checks_, name, &Check::name) > 0 || std::ranges::count(other_checks, name, &CheckInfo::name) > 0 ||
         std::ranges::count(impact_bound_keys, name, &ImpactBoundKey::name) > 0;
}

void CheckSet::report(Finding finding) {
  SQUALL_ASSERT(is_listed(finding.check), "`squall list checks` lists every check that reports a violation");
  const bool first = findings_.empty();
  if (findings_.size() < findings_kept) findings_.push_back(std::move(finding));
  if (first && on_first_) on_first_();
}

CheckSet::CheckSet(AvailabilityBounds bounds)
    : HistoryChecks{bounds, [this](Finding finding) { report(std::move(finding)); }},
      nodes_{std::make_unique<NodeChecks>([this](Finding finding) { report(std::move(finding)); })} {
  const auto insert = [this](const Check* check) {
    const auto rank = [](const Check* one) { return std::ranges::find(report_order, one->name()); };
    checks_.insert(std::ranges::upper_bound(checks_, rank(check), {}, rank), check);
  };
  for (const auto& check : history_checks()) insert(check.get());
  for (const auto& check : nodes_->list.checks()) insert(check.get());
}

CheckSet::~CheckSet() = default;

bool CheckSet::inspects_nodes(const Check& check) const {
  return std::ranges::any_of(nodes_->list.checks(), [&](const auto& one) { return one.get() == &check; });
}

void CheckSet::forget_metadata() {
  nodes_->forget_metadata();
  linearizable().forget_all();
}

void CheckSet::forget_znodes() {
  znodes().forget_all();
  nodes_->forget_znodes();
}

void CheckSet::znodes_damaged() {
  forget_znodes();
  znodes().recovers->forget_all();
}

const Check& CheckSet::named(std::string_view name) const {
  const auto found = std::ranges::find(checks_, name, [](const auto& check) { return check->name(); });
  SQUALL_ASSERT(found != checks_.end(), "a check is asked for by its name");
  return **found;
}

std::vector<CheckInfo> all_checks() {
  std::vector<CheckInfo> list;
  const CheckSet set{AvailabilityBounds{}};
  for (const auto& check : set.checks()) list.push_back({check->name(), check->property()});
  for (const ImpactBoundKey& key : impact_bound_keys) list.push_back({key.name, key.property});
  list.insert(list.end(), other_checks.begin(), other_checks.end());
  return list;
}

std::vector<std::string> closed_gates(const Gates& gates, const Tally& tally, std::uint64_t faults_that_hit) {
  std::vector<std::string> closed;
  const auto gate = [&](std::int64_t wanted, std::uint64_t had, std::string_view what) {
    if (wanted > 0 && had < static_cast<std::uint64_t>(wanted)) {
      closed.push_back(fmt::format("only {} of at least {} {}", had, wanted, what));
    }
  };
  gate(gates.acked_min, tally.records_acked, "records were acknowledged");
  gate(gates.read_min, tally.records_read, "records were read");
  gate(gates.faults_min, faults_that_hit, "faults had an effect");
  gate(gates.operations_min, tally.operations, "operations succeeded");
  return closed;
}

}  // namespace squall::scenarios
