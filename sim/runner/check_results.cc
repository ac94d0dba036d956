#include "sim/runner/check_results.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include "core/base/plural.h"
#include "sim/runner/runner.h"

namespace squall::scenarios {
namespace {

// The order of released versions. Other checks follow by name.
constexpr std::string_view released_check_order =
    " acknowledged_survive no_duplicates order_kept bytes_intact nothing_invented reads_stable offsets_dense"
    " watermarks_monotonic timestamps_kept offsets_for_times positions_kept metadata_durable stays_available nothing_leaks"
    " identity_kept one_leader_an_epoch log_matching committed_never_truncated leader_completeness replayed_equally"
    " replicas_equal high_watermark_monotonic metadata_linearizable recovers migration_ends one_owner_a_generation"
    " released_before_given generations_grow commits_kept delivered_at_least_once groups_settle zxids_in_order"
    " no_lost_update session_order_kept znodes_survive ephemerals_end_with_sessions watches_tell_once trees_equal"
    " one_zab_leader_an_epoch ensemble_recovers responses_valid timely_when_quiet stable_when_quiet work_bounded"
    " leaders_handed_over api_conforms nothing_without_grant quotas_enforced transactions_atomic reads_committed"
    " exactly_once zombies_fenced producer_epochs_valid no_hanging_transaction transactions_progress table_records_intact"
    " table_latest_survives table_deletes_kept table_aborts_hidden table_lag_respected compaction_progresses"
    " group_responses_committed group_state_matches_log group_errors_correct group_membership_valid group_timeouts_enforced"
    " group_rebalances_valid group_assignments_valid group_offsets_retained group_requests_answered group_members_progress"
    " mirror_is_prefix mirror_read_only mirror_catches_up promotion_loses_nothing mirrored_offsets_valid"
    " failover_ends_transactions destination_writes_survive quorum_commit_durable votes_valid quorum_leader_valid"
    " metadata_state_committed controller_decisions_valid partition_changes_valid ids_unique isr_has_committed"
    " logs_never_diverge durability_claims_true stale_controller_rejected zab_commit_durable producer_state_matches_log"
    " server_messages_valid compaction_valid transaction_decisions_valid tiered_copies_identical tiered_deletes_safe"
    " tiered_uploads_progress tiered_no_leaks lost_max duplicates_max expired_max outage_max lag_max latency_p99_max"
    " torn_max aborted_reads_max link_lag_max failover_lost_max recovery_time_max read_outage_max skipped_max"
    " under_replicated_max below_min_isr_max leader_imbalance_max rebuild_max disk_space_max disk_load_max network_load_max"
    " producer_ids_max expected_events voters_agree steps_finish core_recovers time_moves command_succeeds nothing_asserts"
    " run_did_something gate process_ends harness ";

std::pair<std::size_t, std::string_view> report_rank(std::string_view check) {
  static const auto ranks = [] {
    std::map<std::string_view, std::size_t> by_name;
    for (const auto name : std::views::split(released_check_order, ' '))
      by_name.emplace(std::string_view{name.begin(), name.end()}, by_name.size());
    return by_name;
  }();
  const auto rank = ranks.find(check);
  return {rank == ranks.end() ? SIZE_MAX : rank->second, check};
}

bool is_listed_in_result(const CheckInfo& check, const CheckCounts& counts, bool has_inspector) {
  return check.listed != Listed::never && (check.listed == Listed::always || counts.violations > 0 ||
                                           (check.listed == Listed::with_inspector ? has_inspector : counts.is_used));
}

void add_check_counts(const CheckCounts& counts, CheckResult& sum) {
  for (const auto count : {&CheckCounts::compared, &CheckCounts::waived, &CheckCounts::waived_by_faults,
                           &CheckCounts::violations, &CheckCounts::anomalies}) {
    sum.*count += counts.*count;
  }
  sum.precondition = sum.compared + sum.waived == 0 ? counts.precondition : std::string_view{};
  if (counts.compared > 0) return;
  if (counts.waived > 0) sum.is_wholly_waived = true;
  if (counts.waived_by_faults > 0) sum.is_wholly_waived_by_faults = true;
}

// Leaves out the ranges and the numbers of transactions, which the records have.
std::string waived_subjects_text(const std::vector<const WaiverRecord*>& records) {
  constexpr std::size_t named_max = 6;
  std::vector<std::string> names;
  std::set<std::string> known;
  std::set<std::int64_t> transactions;
  for (const WaiverRecord* record : records) {
    StoredSubject scope = record->scope;
    scope.offsets = scope.sequences = {};
    if (scope.transaction >= 0) {
      transactions.insert(scope.transaction);
    } else if (const auto [name, is_new] = known.insert(record->name_of(scope)); is_new && names.size() < named_max) {
      names.push_back(*name);
    }
  }
  if (known.size() > named_max) names.back() += fmt::format(" and {} more", known.size() - named_max);
  if (!transactions.empty()) names.push_back(counted(transactions.size(), "transaction"));
  return fmt::format("{}", fmt::join(names, ", "));
}

Waiver summary_of_rule(const std::vector<const WaiverRecord*>& records, std::string_view cluster) {
  constexpr std::size_t records_kept = 20;
  const WaiverRule& rule = *records.front()->rule;
  Waiver summary{.checks = rule.check_names(),
                 .subject = waived_subjects_text(records) + (cluster.empty() ? "" : fmt::format(" at the {}", cluster)),
                 .reason = std::string{rule.reason},
                 .rule = rule.id,
                 .cluster = std::string{cluster},
                 .opened = records.size()};
  std::multimap<std::pair<bool, bool>, const WaiverRecord*> ranked;
  for (const WaiverRecord* record : records)
    ranked.emplace(std::pair{record->anomalies == 0, record->comparisons == 0}, record);
  for (const WaiverRecord* record : std::views::values(ranked)) {
    summary.comparisons += record->comparisons;
    summary.anomalies += record->anomalies;
    if (summary.records.size() < records_kept) summary.records.push_back(*record);
  }
  return summary;
}

}  // namespace

std::vector<const CheckInfo*> checks_in_report_order() {
  std::map<std::pair<std::size_t, std::string_view>, const CheckInfo*> ranked;
  for (const CheckInfo* check : all_checks()) ranked[report_rank(check->name)] = check;
  const auto checks = std::views::values(ranked);
  return {checks.begin(), checks.end()};
}

void add_check_results(const CheckList& checks, bool has_inspector, std::string_view cluster, RunResult& result) {
  for (const Finding& finding : checks.findings()) result.findings.emplace_back(finding).cluster = cluster;
  auto place = result.checks.begin();
  for (const CheckInfo* check : checks_in_report_order()) {
    if (place == result.checks.end() || place->name != check->name) {
      const CheckCounts& counts = checks.counts(*check);
      const bool has_read_files = result.hosted && counts.compared + counts.waived > 0;
      if (!is_listed_in_result(*check, counts, has_inspector || has_read_files)) continue;
      place = result.checks.insert(
          place, {{}, std::string{check->name}, std::string{check->property}, check->kind == CheckKind::safety});
    }
    add_check_counts(checks.counts(*check), *place++);
  }
  std::vector<std::vector<const WaiverRecord*>> by_rule;
  for (const WaiverRecord& record : checks.waivers().records()) {
    const auto same = std::ranges::find(by_rule, record.rule, [](const auto& records) { return records.front()->rule; });
    (same == by_rule.end() ? by_rule.emplace_back() : *same).push_back(&record);
  }
  const auto is_safety = [](const WaiverRule::Target& one) { return one.check->kind == CheckKind::safety; };
  for (const bool safety : {true, false}) {
    for (const auto& records : by_rule) {
      if (std::ranges::any_of(records.front()->rule->targets(), is_safety) == safety)
        result.impact.waived.push_back(summary_of_rule(records, cluster));
    }
  }
}

std::optional<LanguageError> find_unknown_expected_name(const Scenario& scenario) {
  const ExpectSpec& expect = scenario.expect;
  if (expect.enforced.empty() && expect.waivers.empty()) return std::nullopt;
  const auto find_unknown = [&](const std::string& key, std::string_view kind, const std::vector<std::string>& names,
                                std::vector<std::string_view>& known) -> std::optional<LanguageError> {
    const auto name = std::ranges::find_if(names, [&](const std::string& one) { return std::ranges::count(known, one) == 0; });
    if (name == names.end()) return std::nullopt;
    std::ranges::sort(known);
    return LanguageError{scenario.file, find_place(expect.places, key, {}), "expect." + key,
                         fmt::format("\"{}\" is not a {}{}", *name, kind, suggestion(*name, known))};
  };
  std::vector<std::string_view> checks;
  for (const CheckInfo* check : all_checks()) {
    if (check->listed != Listed::never) checks.push_back(check->name);
  }
  if (auto error = find_unknown("enforced", "check that counts comparisons", expect.enforced, checks)) return error;
  std::vector<std::string_view> rules(all_waiver_rules().size());
  std::ranges::transform(all_waiver_rules(), rules.begin(), &WaiverRule::id);
  return find_unknown("waivers", "waiver rule", expect.waivers, rules);
}

std::vector<std::string> unmet_waiver_requirements(const ExpectSpec& expect, const RunResult& result) {
  std::vector<std::string> unmet;
  for (const CheckResult& check : result.checks) {
    if (expect.enforces_all && check.is_safety && check.is_wholly_waived_by_faults)
      unmet.push_back(fmt::format("faults waived every comparison of {}, which expect.enforced forbids", check.name));
  }
  for (const std::string& name : expect.enforced) {
    const auto check = std::ranges::find(result.checks, name, &CheckResult::name);
    const bool is_waived = check != result.checks.end() && check->is_wholly_waived;
    if (is_waived || check == result.checks.end() || check->compared == 0)
      unmet.push_back(fmt::format("{} {}, which expect.enforced forbids", name,
                                  is_waived ? "was wholly waived" : "had nothing to compare"));
  }
  for (const std::string& id : expect.waivers) {
    if (std::ranges::count(result.impact.waived, id, &Waiver::rule) == 0)
      unmet.push_back(fmt::format("no {} waiver was opened, but expect.waivers requires one", id));
  }
  return unmet;
}

}  // namespace squall::scenarios
