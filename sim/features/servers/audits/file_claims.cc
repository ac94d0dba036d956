#include "sim/features/servers/audits/file_claims.h"

#include <algorithm>

#include "broker/config/config.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "raft/metadata/metadata_topic.h"
#include "sim/engine/retention_bound.h"
#include "sim/features/storage/nodes/storage_invariants.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

constexpr Offset whole_log{INT64_MAX};

}  // namespace

void check_durability_claim(CheckList& checks, const DurabilityClaim& claim) {
  const Offset unsynced = claim.first_unsynced.value_or(claim.end);
  Subject records = claim.replica;
  records.offsets = {std::min(unsynced, claim.end).value(), claim.end.value()};
  if (unsynced < claim.end && claim.log_start_max >= claim.end)
    checks.waivers().open(recovery_point_at_log_start_waiver, records, {checks.now(), "retention or DeleteRecords reached it"});
  Check{checks, durability_claims_true_check}.expect(
      unsynced >= claim.end, "unsynced", records,
      "{} writes {}, which declares offset {} of {}-{} durable, but has not synced that batch", claim.server, claim.file,
      unsynced, records.topic, records.partition);
}

void FileClaims::writes(const ServerNode& server, std::string_view path, ByteView bytes) {
  sample();
  const std::string_view name = path.substr(path.rfind('/') + 1);
  if (name.starts_with(log::clean_shutdown_name)) {
    for (const auto& [log, writes] : scope_.appends.logs()) {
      if (log != raft::metadata_log_name && writes.replicas.contains(server.node)) expect_synced(server, path, log, whole_log);
    }
  } else if (name.starts_with(log::recovery_point_checkpoint_name)) {
    for (const auto& [partition, offset] : log::parse_offset_checkpoint(as_text(bytes)).value_or(log::OffsetCheckpoint{}))
      expect_synced(server, path, fmt::format("{}-{}", partition.topic, partition.partition), offset);
  }
}

void FileClaims::expect_synced(const ServerNode& server, std::string_view file, const std::string& log, Offset end) const {
  if (end <= Offset{0} || scope_.has_lost_track()) return;
  const std::size_t name_at = file.rfind('/') + 1;
  const auto unsynced =
      scope_.cluster.target.server_programs()->first_unsynced_offset(server.node, std::string{file.substr(0, name_at)} + log);
  const Subject replica = log_subject(log, server.plan->id);
  const bool needs_log_start = unsynced && *unsynced < end && end != whole_log;
  check_durability_claim(
      scope_.checks, {.replica = replica,
                      .server = server.name,
                      .file = file.substr(name_at),
                      .end = end,
                      .first_unsynced = unsynced,
                      .log_start_max = Offset{needs_log_start ? permitted_log_start(scope_.cluster, scope_.model, replica.topic,
                                                                                    replica.partition, end.value())
                                                              : 0}});
}

void FileClaims::failed_to_sync(const ServerNode& server, std::string_view path) {
  if (!path.ends_with(log::log_suffix)) return;
  const std::string_view directory = path.substr(0, path.rfind('/'));
  std::string_view log = directory.substr(directory.rfind('/') + 1);
  if (log.ends_with("-future")) log = log.substr(0, log.rfind('.'));
  failed_syncs_.push_back({&server, scope_.cluster.target.incarnation(server.node), std::string{log}, scope_.cluster.now()});
}

void FileClaims::sample() {
  Target& target = scope_.cluster.target;
  std::erase_if(failed_syncs_, [&](const FailedSync& one) {
    if (target.has_process(one.server->node) && target.incarnation(one.server->node) == one.incarnation) return false;
    scope_.checks.waivers().open(failed_sync_forgotten_waiver, log_subject(one.log, one.server->plan->id),
                                 {one.at, fmt::format("a sync of {} failed on {}", one.log, one.server->name)});
    return true;
  });
}

void FileClaims::compare_cluster_ids() {
  constexpr std::string_view key = "\ncluster.id=";
  if (scope_.has_lost_track()) return;
  for (const ServerNode& server : scope_.cluster.servers) {
    if (server.absent) continue;
    std::vector<std::string> directories{server.config->log_dirs.begin(), server.config->log_dirs.end()};
    directories.push_back(server.config->metadata_log_dir);
    for (const std::string& directory : directories) {
      const std::string text =
          "\n" + scope_.cluster.target.server_programs()->read_file(server.node, directory + "/meta.properties").value_or("");
      const std::size_t at = text.find(key);
      if (at == std::string::npos) continue;  // a new disk
      const std::string_view rest = std::string_view{text}.substr(at + key.size());
      identity_.started(server.name, rest.substr(0, rest.find('\n')));
    }
  }
}

}  // namespace squall::scenarios
