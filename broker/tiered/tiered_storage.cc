#include "broker/tiered/tiered_storage.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <span>
#include <vector>

#include "base/reached.h"
#include "broker/tiered/store/store_settings.h"
#include "raft/shell/metadata_loader.h"
#include "runtime/deadline.h"
#include "runtime/metric_page.h"

namespace squall::broker {
namespace {

constexpr std::size_t tiered_partitions_exported_max = 20'000;

void collect_remote_segments(const RemotePartition& remote, const runtime::Labels& labels, runtime::MetricPage& page) {
  std::uint64_t bytes = 0;
  std::uint64_t finished = 0;
  std::uint64_t deleting = 0;
  for (const auto& [id, segment] : remote.segments()) {
    if (segment->state == RemoteSegmentState::delete_started) ++deleting;
    if (segment->state != RemoteSegmentState::copy_finished) continue;
    bytes += segment->size_bytes;
    ++finished;
  }
  page.family("squall_partition_remote_size_bytes").add(labels, bytes);
  page.family("squall_partition_remote_segments").add(labels, finished);
  page.family("squall_partition_remote_delete_lag_segments").add(labels, deleting);
}

}  // namespace

TieredStorage::TieredStorage(runtime::World& world, const BrokerConfig& config, const NodeStatus& status,
                             const std::string& cluster_id, ControlPlane& control, const LocalPartitions& partitions)
    : world_{world},
      status_{status},
      settings_{resolve_tiered_settings(config)},
      store_{create_object_store(world, *config.object_store)},
      failures_{world},
      metadata_{world, config, control, failures_,
                [this](const RemotePartitionId& id) {
                  if (const PartitionRef partition = context_.replica(id)) (void)context_.update_copied_end(partition->log());
                }},
      context_{.world = world,
               .config = config,
               .settings = settings_,
               .cluster_id = cluster_id,
               .control = control,
               .partitions = partitions,
               .store = *store_,
               .metadata = metadata_,
               .failures = failures_},
      uploader_{context_, [this](const RemotePartitionId& id) { cleanups_.wake(id); }},
      cleaner_{context_},
      uploads_{world, "remote-upload", settings_, settings_.copiers,
               [this](const RemotePartitionId& id) { return uploader_.upload_next(id); }},
      cleanups_{world, "remote-cleanup", settings_, settings_.expirers,
                [this](const RemotePartitionId& id) { return cleaner_.clean(id); }},
      changes_{world},
      fibers_{world},
      collector_{world.metrics().add_collector([this](runtime::MetricPage& page) { collect(page); })} {}

void TieredStorage::start() {
  const auto spawn = [this](std::string_view name, auto work) {
    auto inside = fibers_.enter();
    if (!inside) return;
    // The members are destroyed in reverse order, so the gate is left while the node is still alive.
    struct Running {
      std::shared_ptr<void> node;
      runtime::Gate::Inside inside;
    };
    world_.spawn(name, [running = Running{.node = status_.keep_alive(), .inside = std::move(*inside)}, work] { work(); });
  };
  spawn("remote-metadata", [this] { metadata_.run(); });
  spawn("remote-uploads", [this] { uploads_.run(); });
  spawn("remote-cleanups", [this] { cleanups_.run(); });
  spawn("remote-partitions", [this] { watch_partitions(); });
}

void TieredStorage::stop() {
  fibers_.close();
  changes_.tell();
  uploads_.stop();
  cleanups_.stop();
  failures_.mute();
  metadata_.stop();
  fibers_.close_and_wait();
}

void TieredStorage::configure(const MetadataImage& image) {
  settings_ = resolve_tiered_settings(context_.config, node_settings(image, context_.config),
                                      image.config_of(ConfigResource::broker, ""));
}

void TieredStorage::follow(const MetadataImage& before, const MetadataImage& image, const ImageChange& change) {
  context_.applied_end = image.end_offset;
  // Settings are compared by identity, because one delta may disable remote storage and enable it again.
  const auto may_have_changed = [&](const std::string& topic) {
    return change.all || &before.config_of(ConfigResource::topic, topic) != &image.config_of(ConfigResource::topic, topic);
  };
  std::vector<std::string> all;
  if (change.all) std::ranges::copy(std::views::keys(context_.tiered_since), std::back_inserter(all));
  for (const std::string& name : change.all ? std::span<const std::string>{all} : std::span<const std::string>{change.topics}) {
    if (may_have_changed(name) && context_.tiered_since.erase(name) > 0) distrust_copies(image.find(name));
  }
  metadata_.image_changed();
  changes_.tell();
}

bool TieredStorage::fence_deletions(const PartitionRef& partition) {
  if (!partition->online()) return false;
  if (context_.is_fenced(partition->log())) return true;
  const RemotePartitionId id = remote_id_of(partition->log());
  if (!context_.tiered_since.contains(id.topic)) return false;
  reached<"tiered: a follower fences earlier deletions before it restores">();
  if (!metadata_.catch_up(id, context_.control.image()->end_offset)) return false;
  return partition->online() && context_.is_fenced(partition->log());
}

// A pass visits every replica, so a burst of images gets one. The pause also lets the last image be published.
void TieredStorage::watch_partitions() {
  constexpr Duration pause = std::chrono::milliseconds{100};
  while (!fibers_.closed()) {
    const std::uint64_t seen = changes_.count();
    enqueue_partitions();
    if (!changes_.wait_for_more(seen, runtime::deadline_in(world_, settings_.task_interval))) continue;
    (void)changes_.wait_until(runtime::deadline_in(world_, pause), [this] { return fibers_.closed(); });
  }
}

void TieredStorage::enqueue_partitions() {
  for (const PartitionRef& partition : context_.partitions.table().all()) {
    if (!partition->online()) continue;
    log::Log& log = partition->log();
    const bool is_tiered = log.config().remote_storage;
    const bool has_remote_records = log.log_start_offset() < log.local_log_start_offset();
    if (!is_tiered && !has_remote_records) continue;
    (void)context_.update_copied_end(log);
    if (partition->leads()) cleanups_.add(remote_id_of(log));
    // After a disabling, a new follower may find no restore point until its leader has moved the log start offset.
    if (!is_tiered || context_.needs_fence(log)) cleanups_.wake(remote_id_of(log));
    if (partition->leads() && is_tiered && !log.config().remote_copy_disabled) uploads_.add(remote_id_of(log));
  }
  // Topics that were tiered once.
  metadata_.for_each([this](const RemotePartitionId& id, const RemotePartition& remote, bool is_led_here) {
    const PartitionRef partition = context_.replica(id);
    if (partition == nullptr ? is_led_here && cleaner_.needs_removal(id, remote) : partition->leads()) cleanups_.add(id);
  });
}

void TieredStorage::distrust_copies(const MetadataImage::Topic& topic) const {
  for (std::size_t index = 0; topic != nullptr && index < topic->partitions.size(); ++index) {
    const PartitionRef& partition = context_.partitions.table().find(topic->id, static_cast<std::int32_t>(index));
    if (partition != nullptr && partition->online()) partition->log().set_copied_end(partition->log().local_log_start_offset());
  }
}

void TieredStorage::collect(runtime::MetricPage& page) const {
  if (!context_.partitions.is_loaded()) return;
  std::size_t exported = 0;
  for (const PartitionRef& partition : context_.partitions.table().all()) {
    if (!partition->online() || !partition->leads() || !partition->log().config().remote_storage) continue;
    if (++exported > tiered_partitions_exported_max) return;
    const log::Log& log = partition->log();
    const RemotePartitionId id = remote_id_of(log);
    const runtime::Labels labels = runtime::Labels{}.with("topic", id.topic).with("partition", id.partition);
    const bool is_due = !log.config().remote_copy_disabled && !uploader_.is_deferred(id);
    const log::SegmentTotals lag = is_due ? log::closed_segments_after(log, context_.recorded_end(log)) : log::SegmentTotals{};
    page.family("squall_partition_remote_copy_lag_bytes").add(labels, lag.bytes);
    page.family("squall_partition_remote_copy_lag_segments").add(labels, lag.segments);
    page.family("squall_partition_local_log_start_offset").add(labels, log.local_log_start_offset().value());
    if (const RemotePartition* const remote = metadata_.find(id)) collect_remote_segments(*remote, labels, page);
  }
}

}  // namespace squall::broker
