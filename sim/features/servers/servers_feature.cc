#include "sim/features/servers/servers_feature.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "sim/engine/cluster_run.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/features/servers/audits/file_claims.h"
#include "sim/features/servers/audits/metadata_audit.h"
#include "sim/features/servers/audits/partition_audit.h"
#include "sim/features/servers/audits/response_audit.h"
#include "sim/features/servers/audits/share_state_audit.h"
#include "sim/features/servers/audits/transaction_audit.h"
#include "sim/features/servers/group_tombstones.h"
#include "sim/features/servers/isr_recovery.h"
#include "sim/features/servers/late_markers.h"
#include "sim/features/servers/log_timeline.h"
#include "sim/features/servers/replica_comparison.h"
#include "sim/features/servers/server_failures.h"
#include "sim/targets/server_programs.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {

struct ServersFeature::Parts final : ServerProgramObserver {
  Parts(ClusterRun& its_run, Journal& journal, GroupChecks& groups, TransactionChecks& transactions)
      : run{its_run},
        lines{its_run.cluster, journal},
        tombstones{scope, groups, transactions},
        markers{its_run.cluster, transactions} {}

  void logged(NodeIndex node, const ServerLogLine& line) override {
    ++evidence.log_lines;
    if (line.level == ServerLogLine::Level::warning) ++evidence.warnings;
    if (line.level == ServerLogLine::Level::error) ++evidence.errors;
    if (line.level >= ServerLogLine::Level::info) evidence.observations.insert(line.statement());
    if (on_output) on_output({.at = run.cluster.now(), .node = run.cluster.node_names[node], .text = std::string{line.text}});
    const bool is_trigger = run.faults.program_activity({.node = node, .source = TriggerSource::log, .name = line.text});
    lines.add(node, line, is_trigger);
    tombstones.logged(node, line.text);
    failures.logged(node, line);
    if (line.text.contains("$SessionExpiredException")) responses.lost_zookeeper_session(node);
    if (line.text.contains("Stopping serving logs in dir ") || line.text.contains(" event=log-dir-failed ")) {
      failures.log_directory_failed(node, line);
      note_failed_directory(node);
    }
  }
  // The heal restarts such a server, as an operator would.
  void note_failed_directory(NodeIndex node) {
    ServerNode* const server = run.cluster.server_at(node);
    if (server == nullptr) return;
    server->dir_failed = true;
    run.model.atlas.flushes_stopped(server->plan->id, run.cluster.now());
    run.faults.event({run.cluster.now(), node, server->name, runtime::EventName::log_dir_failed, {}});
  }
  void exited_by_itself(NodeIndex node, const std::string& reason, bool was_ready) override {
    failures.exited(node, reason, was_ready);
  }
  bool first_start_failed() override { return failures.check_failed_set_up(); }
  void writes(NodeIndex node, std::string_view path, ByteView bytes) override {
    run.model.written.add(path, bytes);
    const ServerNode* const server = run.cluster.server_at(node);
    if (server == nullptr) return;
    claims.writes(*server, path, bytes);
    metadata.writes(node, path, bytes);
    appends.parse(node, path, bytes, run.cluster.now(), [this](const SegmentAppend& append) {
      tombstones.appended(append);
      markers.appended(append);
      metadata.appended(append);
      partitions.appended(append);
      decisions.appended(append);
      responses.appended(append);
      epochs.appended(append);
    });
  }
  void got_disk_error(NodeIndex node) override { failures.got_disk_error(node); }
  void lost_power(NodeIndex node) override { failures.lost_power(node); }
  void failed_to_sync(NodeIndex node, std::string_view path) override {
    const ServerNode* const server = run.cluster.server_at(node);
    if (server == nullptr) return;
    run.model.atlas.lost_writes_to(server->plan->id, path);
    claims.failed_to_sync(*server, path);
  }
  void compare_replicas() {
    evidence.replicas = comparison.run();
    if (!comparison.missed().empty()) run.hooks.add_unmet_requirement(comparison.missed());
  }
  void finish_audits() {
    claims.compare_cluster_ids();
    check_share_state_pruned(scope, run.driver);
    if (auto why = decisions.replay())
      evidence.unaudited.push_back({"the states and markers of transactions", *std::move(why)});
    if (metadata.has_undecided_join())
      run.hooks.add_unmet_requirement("a replica joined the ISR with a short log, and the later metadata was not committed");
    if (metadata.is_incomplete())
      evidence.unaudited.push_back({"the later metadata records", "their writes were not all seen or understood"});
  }
  // Retention may delete a segment before the end of the run.
  void sample_store() {
    if (run.cluster.now() < next_store_sample) return;
    next_store_sample = run.cluster.now() + std::chrono::seconds{1};
    for (std::string& path : run.cluster.target.server_programs()->list_stored_segments())
      stored_segments.insert(std::move(path));
    evidence.stored_segments = stored_segments.size();
  }
  void require_uploads() {
    const std::int64_t wanted = run.cluster.scenario.expect.uploads_min;
    if (std::cmp_less(stored_segments.size(), wanted) && !run.cluster.plan.outside_clients)
      run.hooks.add_unmet_requirement(
          fmt::format("only {} of at least {} segments were uploaded", stored_segments.size(), wanted));
  }

  ClusterRun& run;
  LogTimeline lines;
  ServerEvidence evidence;
  SegmentAppends appends{[this](std::string_view topic) { return run.cluster.plan.may_be_compacted(topic); }};
  AuditScope scope{run.cluster, run.model, run.checks, appends};
  GroupTombstones tombstones;
  LateMarkers markers;
  FileClaims claims{scope};
  EpochAudit epochs{scope};
  MetadataAudit metadata{scope, epochs};
  PartitionAudit partitions{scope};
  TransactionAudit decisions{scope};
  ResponseAudit responses{scope, epochs, evidence.observations};
  ServerFailures failures{run.cluster, run.model, run.checks, evidence};
  IsrRecovery recovery{run.cluster, run.driver, run.checks};
  ReplicaComparison comparison{scope, run.driver, run.checks};
  // Clients are active between episodes, so only the final comparison may fail the run.
  CheckList interim_checks;
  ReplicaComparison interim_comparison{scope, run.driver, interim_checks};
  std::set<std::string> stored_segments;
  Instant next_store_sample{};
  std::function<void(const OutputLine&)> on_output;
};

ServersFeature::ServersFeature(ClusterRun& run, ImpactMeter& impact, GroupChecks& groups, TransactionChecks& transactions) {
  ServerPrograms* const programs = run.cluster.target.server_programs();
  if (programs == nullptr) return;
  parts_ = std::make_unique<Parts>(run, impact.journal(), groups, transactions);
  programs->observe_servers(*parts_);
  run.hooks.on(RunStage::start, [this] { parts_->lines.cluster_started(); });
  run.hooks.on(RunStage::start, [this, &listener = run.cluster.on_ensemble_damage] {
    listener = [this, other = listener](NodeIndex node, bool is_corrupt) {
      other(node, is_corrupt);
      parts_->failures.zookeeper_damaged(node, is_corrupt);
    };
  });
  run.hooks.on_sample([this] { parts_->failures.sample(); });
  run.hooks.on(RunStage::stop, [this] { parts_->lines.cluster_stopping(); });
  run.hooks.on(RunStage::set_up_failed, [this] { parts_->failures.check_failed_set_up(); });
  run.hooks.on(RunStage::finish, [this] { parts_->failures.check(); });
  if (!run.cluster.plan.has_brokers()) return;
  run.hooks.on(RunStage::start, [this, &run] { run.cluster.target.observe_exchanges(&parts_->responses); });
  run.hooks.on(RunStage::start, [this] { parts_->claims.compare_cluster_ids(); });
  run.hooks.on(RunStage::stop, [&run] { run.cluster.target.observe_exchanges(nullptr); });
  run.hooks.on_sample([this] { parts_->claims.sample(); });
  run.hooks.on_sample([this] { parts_->metadata.sample(); });
  run.hooks.on_sample([this] { parts_->responses.sample(); });
  run.hooks.on(RunStage::compare, [this] { parts_->finish_audits(); });
  if (run.cluster.plan.store) {
    run.hooks.on_sample([this] { parts_->sample_store(); });
    run.hooks.on(RunStage::compare, [this] { parts_->require_uploads(); });
  }
  run.hooks.on(RunStage::healed, [this] { parts_->recovery.healed(); });
  run.hooks.on_sample([this] { parts_->recovery.sample(); });
  run.hooks.on(RunStage::recover, [this] { parts_->recovery.await(); });
  run.hooks.on(RunStage::compare, [this] { parts_->recovery.confirm(); });
  run.hooks.on(RunStage::compare, [this] { parts_->compare_replicas(); }, Turn::late);
}

ServersFeature::~ServersFeature() = default;

void ServersFeature::observe_output(std::function<void(const OutputLine&)> observer) {
  if (parts_) parts_->on_output = std::move(observer);
}

std::optional<std::string> ServersFeature::end_episode() {
  if (!parts_) return std::nullopt;
  if (parts_->run.cluster.plan.has_brokers()) static_cast<void>(parts_->interim_comparison.run());
  if (const auto& found = parts_->interim_checks.findings(); !found.empty()) {
    // Retention may remove the difference before the final comparison.
    parts_->run.hooks.add_interim_anomaly(found.front().what);
    return found.front().what;
  }
  if (const std::string& missed = parts_->interim_comparison.missed(); !missed.empty()) return missed;
  return parts_->failures.end_episode();
}

ServerEvidence ServersFeature::finish(std::vector<TimelineEntry>& timeline) {
  const bool has_failed = !parts_->run.checks.findings().empty();
  if (has_failed) parts_->failures.check();  // a violation has ended the run before its last stage
  parts_->lines.finish(timeline, has_failed);
  return parts_->evidence;
}

}  // namespace squall::scenarios
