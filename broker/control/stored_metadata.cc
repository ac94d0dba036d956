#include "broker/control/stored_metadata.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "broker/config/config_schema.h"
#include "broker/storage/format.h"
#include "raft/controller/feature_support.h"
#include "raft/controller/features.h"
#include "raft/metadata/image_builder.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/metadata/record_version.h"
#include "raft/shell/format.h"
#include "raft/shell/metadata_log.h"

namespace squall::broker {
namespace {

std::unexpected<StartError> stored_metadata_error(const std::string& message) {
  return cannot_start(raft::reports_disk_failure(message) ? ExitCode::storage_failed : ExitCode::corrupt_metadata, message);
}

// Kafka's storage tool leaves it to the first leader to pin `min.insync.replicas` (KIP-966). Squall's does it itself.
void complete_bootstrap_records(const BrokerConfig& config, raft::Records& records) {
  raft::ImageBuilder builder{raft::MetadataImage{}};
  for (const protocol::MetadataRecord& record : records) (void)builder.replay(record, Offset{0});
  const auto image = builder.finish(Offset{0});
  if (raft::elr_enabled(*image)) raft::pin_min_in_sync_replicas(*image, BrokerConfigSchema{config}, records);
}

// Stops at the first error; `builder` then holds everything before it.
raft::MetadataLogResult<void> replay_snapshot_and_log(const std::string& dir, raft::MetadataLog& log,
                                                      raft::ImageBuilder& builder) {
  constexpr std::uint64_t piece_bytes = std::uint64_t{1} << 20;
  const auto conflict = [&](Offset offset) {
    return std::unexpected(
        fmt::format("{}: the metadata at offset {} conflicts with earlier records; restore the directory from a backup, or "
                    "see `squall-broker repair-metadata --help`",
                    dir, offset));
  };
  Offset next = log.log_start();
  if (const auto snapshots = log.snapshots(); !snapshots.empty() && snapshots.back().id != raft::bootstrap_snapshot) {
    next = snapshots.back().id.offset;
    bool consistent = true;
    const auto head = log.read_snapshot(snapshots.back().id, [&](const protocol::MetadataRecord& record) {
      consistent = consistent && builder.replay(record, next);
    });
    if (!head) return std::unexpected(head.error());
    if (!consistent) return conflict(next);
  }
  while (next < log.log_end()) {
    const auto batches = log.read_records(next, log.log_end(), piece_bytes);
    if (!batches) return std::unexpected(batches.error());
    if (batches->empty()) break;
    for (const raft::CommittedBatch& batch : *batches) {
      Offset offset = batch.base;
      for (const protocol::MetadataRecord& record : batch.records) {
        if (!builder.replay(record, offset)) return conflict(offset);
        ++offset;
      }
    }
    next = batches->back().end;
  }
  return {};
}

}  // namespace

std::expected<raft::Records, StartError> load_bootstrap_records(runtime::World& world, const BrokerConfig& config,
                                                                raft::MetadataLog& log) {
  auto from_file = raft::read_bootstrap_records(world, config.metadata_log_dir);
  if (!from_file && log.log_end() > Offset{0} && !raft::reports_disk_failure(from_file.error())) {
    return cannot_start(
        ExitCode::corrupt_metadata,
        fmt::format("{}/{}: the file is corrupt; restore it from a backup, or delete it if the cluster has run before",
                    config.metadata_log_dir, raft::bootstrap_file_name));
  }
  if (!from_file) return stored_metadata_error(from_file.error());
  raft::Records records = std::move(*from_file).value_or(raft::Records{});
  if (const auto snapshots = log.snapshots();
      records.empty() && !snapshots.empty() && snapshots.front().id == raft::bootstrap_snapshot) {
    const auto head =
        log.read_snapshot(raft::bootstrap_snapshot, [&](const protocol::MetadataRecord& record) { records.push_back(record); });
    if (!head) return stored_metadata_error(head.error());
  }
  if (records.empty()) return first_records(config);
  complete_bootstrap_records(config, records);
  return records;
}

std::expected<std::shared_ptr<const raft::MetadataImage>, StartError> replay_stored_metadata(const BrokerConfig& config,
                                                                                             raft::MetadataLog& log,
                                                                                             const raft::Records& bootstrap) {
  const std::string dir = raft::metadata_log_path(config.metadata_log_dir);
  raft::ImageBuilder builder{raft::MetadataImage{}};
  const auto replayed = replay_snapshot_and_log(dir, log, builder);
  auto image = builder.finish(log.log_end());
  if (replayed && image->features.empty()) {
    raft::ImageBuilder first{raft::MetadataImage{}};
    for (const protocol::MetadataRecord& record : bootstrap) (void)first.replay(record, Offset{0});
    image = first.finish(Offset{0});
  }
  // An unsupported level explains a record that cannot be decoded, so it is reported first.
  if (const auto why = raft::unsupported_feature(*image))
    return cannot_start(ExitCode::not_admitted, fmt::format("{}: {}", dir, *why));
  if (!replayed) return stored_metadata_error(replayed.error());
  return image;
}

// A registration alone proves nothing: a start that is stopped before the response keeps the earlier marker.
bool has_served_between(raft::MetadataLog& log, NodeId broker, std::int64_t earlier_epoch, std::int64_t epoch) {
  const auto is_proof = [&](const protocol::MetadataRecord& record) {
    const auto* const change = std::get_if<protocol::BrokerRegistrationChangeRecord>(&record);
    return change != nullptr && change->broker_id == broker.value() && change->broker_epoch > earlier_epoch &&
           change->broker_epoch < epoch && change->fenced != 0;
  };
  for (Offset next{earlier_epoch}; earlier_epoch >= 0 && next < Offset{epoch};) {
    const auto batches = log.read_records(std::max(next, log.log_start()), log.log_end(), std::uint64_t{1} << 20U);
    if (!batches || batches->empty()) break;
    if (std::ranges::any_of(*batches, [&](const auto& batch) { return std::ranges::any_of(batch.records, is_proof); }))
      return true;
    next = batches->back().end;
  }
  return false;
}

}  // namespace squall::broker
