#include "broker/link/mirror/mirror_service.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/config/link_settings.h"
#include "broker/control/quorum_member.h"
#include "broker/link/mirror/copy_installer.h"
#include "broker/link/mirror/mirror_replica.h"
#include "broker/link/mirror/source_link.h"
#include "core/runtime/metric_page.h"
#include "raft/controller/mirror_partitions.h"
#include "raft/metadata/links.h"
#include "raft/metadata/staged_copy.h"
#include "raft/shell/metadata_loader.h"

namespace squall::broker {
namespace {

constexpr Duration mirror_report_timeout = std::chrono::seconds{5};
constexpr Duration mirror_report_pause_min = std::chrono::milliseconds{20};
constexpr Duration mirror_report_pause_max = std::chrono::milliseconds{500};
// A report takes up to three records, and the controller commits a request in one batch.
constexpr std::size_t mirror_reports_max = 500;
// The same limit as for the other per-partition metrics.
constexpr std::size_t exported_mirror_partitions_max = 20'000;

bool follows_source_start(const std::optional<raft::LinkImage>& link) {
  return !link || link_text(link->settings, "follow.log.start") != "false";
}

MirrorReplicaRef start_mirror_replica(Instant now, const PartitionRef& partition, const raft::MirrorImage& mirror,
                                      const raft::MetadataImage& image) {
  const auto link = raft::find_link(image, mirror.link);
  const auto fetch_bytes = static_cast<std::uint64_t>(link ? source_limits(*link).partition_bytes : 0);
  const raft::ConfigValues& settings = image.config_of(raft::ConfigResource::topic, partition->name().topic);
  const auto copy_of = settings.find(raft::copy_of_key);
  const MirrorSetup setup{.state = mirror.state,
                          .leader_epoch = partition->leader_epoch(),
                          .source_topic_id = mirror.source_topic_id,
                          .window_bytes = 2 * fetch_bytes,
                          .follows_log_start = follows_source_start(link),
                          .is_start_known = settings.contains(protocol::mirror_starts_known_key),
                          .is_staged = copy_of != settings.end()};
  const protocol::MirrorNotes notes = protocol::mirror_notes_of(settings, partition->name().partition.value());
  return std::make_shared<MirrorReplica>(
      MirrorReplica{.partition = partition,
                    .link = mirror.link,
                    .mirror_epoch = mirror.epoch,
                    .core = MirrorCore{setup, notes},
                    .fetched_at = now,
                    .source_topic = setup.is_staged ? copy_of->second : partition->name().topic});
}

// A leader that could not read the staged copy has begun a copy of its own, which the staged one must not continue.
void start_installation(const std::shared_ptr<MirrorContext>& context, const MirrorReplicaRef& replica,
                        const raft::StagedCopy& copy) {
  const auto index = static_cast<std::size_t>(replica->index());
  const protocol::MirrorNotes notes = replica->core.next_notes();
  if (copy.phase != raft::StagedCopy::Phase::installing || index >= copy.notes.size()) return;
  if (notes.copy >= protocol::CopyState::unverified || notes.sync.source_epoch != no_epoch) return;
  replica->installation = {.copy = nullptr, .end = copy.notes[index].sync.offset, .progress_at = context->world.now()};
  auto installer = context->installer.lock();
  if (installer == nullptr) context->installer = installer = std::make_shared<CopyInstaller>(context);
  installer->add(replica);
}

}  // namespace

MirrorService::MirrorService(runtime::World& world, QuorumMember& member)
    : world_{world},
      member_{member},
      context_{std::make_shared<MirrorContext>(world)},
      collector_{world.metrics().add_collector([this](runtime::MetricPage& page) { collect(page); })} {}

MirrorService::~MirrorService() = default;

void MirrorService::follow(const raft::MetadataImage& image, const ImageChange& change, const PartitionTable& table) {
  if (is_stopped_) return;
  if (change.all || has_changed_link(image)) return follow(image, table);
  bool has_changed = false;
  for (const std::string& name : change.topics) has_changed = follow_topic(image, name, table) || has_changed;
  if (has_changed) follow_links(image);
}

void MirrorService::follow(const raft::MetadataImage& image, const PartitionTable& table) {
  if (is_stopped_) return;
  std::vector<std::string> names;
  names.reserve(topics_.size());
  for (const auto& [name, replicas] : topics_) names.push_back(name);
  for (const std::string& link : raft::link_names(image)) {
    for (std::string& name : raft::mirror_topics(image, link)) names.push_back(std::move(name));
    for (std::string& name : raft::staged_copies(image, link)) names.push_back(std::move(name));
  }
  for (const std::string& name : names) (void)follow_topic(image, name, table);
  follow_links(image);
}

// Returns whether a replica has started or ended.
bool MirrorService::follow_topic(const raft::MetadataImage& image, const std::string& name, const PartitionTable& table) {
  const auto mirror = raft::find_mirror(image, name);
  if (!mirror && !topics_.contains(name)) return false;
  const Replicas before = std::move(topics_[name]);
  Replicas after;
  const auto topic = image.find(name);
  const auto count = static_cast<std::int32_t>(mirror && topic != nullptr ? topic->partitions.size() : 0);
  const raft::ConfigValues& settings = image.config_of(raft::ConfigResource::topic, name);
  const bool follows_start = mirror && follows_source_start(raft::find_link(image, mirror->link));
  const auto copy = raft::staged_copy_of(image, name);
  for (std::int32_t index = 0; index < count; ++index) {
    const PartitionRef& partition = table.find(name, index);
    if (!mirror || partition == nullptr || !partition->leads() || !partition->is_mirror()) continue;
    const auto known = before.find(index);
    const bool has_same_log = known != before.end() && known->second->partition == partition;
    const bool continues = has_same_log && known->second->is_live() && known->second->mirror_epoch == mirror->epoch &&
                           known->second->core.setup().follows_log_start == follows_start;
    after[index] = continues ? known->second : start_mirror_replica(world_.now(), partition, *mirror, image);
    MirrorCore& core = after[index]->core;
    if (continues) core.notes_stored(protocol::mirror_notes_of(settings, index));
    if (!continues && has_same_log) core.succeed(known->second->core);
    if (copy && !continues) start_installation(context_, after[index], *copy);
    if (auto& installation = after[index]->installation; installation && copy)
      installation->copy = table.find(copy->topic->id, index);
    if (core.has_new_notes()) context_->report_due.notify_all();
  }
  for (const auto& [index, replica] : before) replica->is_retired = !after.contains(index) || after.at(index) != replica;
  const bool has_changed = after != before;
  if (after.empty()) {
    topics_.erase(name);
  } else {
    topics_[name] = std::move(after);
  }
  return has_changed;
}

bool MirrorService::has_changed_link(const raft::MetadataImage& image) const {
  return std::ranges::any_of(links_,
                             [&](const auto& entry) { return raft::find_link(image, entry.first) != entry.second->image(); });
}

void MirrorService::follow_links(const raft::MetadataImage& image) {
  std::map<std::string, std::vector<MirrorReplicaRef>> fetching;
  for (const auto& [name, replicas] : topics_) {
    for (const auto& [index, replica] : replicas) {
      if (protocol::is_fetching(replica->core.setup().state)) fetching[replica->link].push_back(replica);
    }
  }
  std::erase_if(links_, [&](const auto& entry) {
    const bool continues = fetching.contains(entry.first) && raft::find_link(image, entry.first) == entry.second->image();
    if (!continues) entry.second->stop();
    return !continues;
  });
  for (auto& [name, replicas] : fetching) {
    auto link = raft::find_link(image, name);
    if (!link) continue;
    std::shared_ptr<SourceLink>& source = links_[name];
    if (source == nullptr) {
      source = std::make_shared<SourceLink>(context_, std::move(*link));
      source->start();
    }
    source->set_replicas(std::move(replicas));
  }
  if (!reporter_ && !topics_.empty()) {
    // The fiber waits on the context, also while a crash destroys the node.
    reporter_ = runtime::start_task(world_, "mirror-reports", [this, context = context_] { send_reports(); });
  }
  context_->report_due.notify_all();
}

bool MirrorService::has_report() const {
  return std::ranges::any_of(topics_, [](const auto& topic) {
    return std::ranges::any_of(topic.second,
                               [](const auto& entry) { return entry.second->is_live() && entry.second->has_report(); });
  });
}

void MirrorService::send_reports() {
  Duration pause = mirror_report_pause_min;
  bool omits_notes = false;
  while (true) {
    if (!has_report()) pause = mirror_report_pause_min;
    context_->report_due.wait([this] { return has_report(); });
    protocol::IncrementalAlterConfigsRequest request;
    std::size_t count = 0;
    for (const auto& [name, replicas] : topics_) {
      std::map<std::int32_t, protocol::MirrorReport> reports;
      std::map<std::int32_t, raft::ReportedNotes> notes;
      for (const auto& [index, replica] : replicas) {
        if (!replica->is_live() || !replica->has_report() || count >= mirror_reports_max) continue;
        auto report = replica->core.report(replica->log());
        const bool stops = report && report->kind == protocol::MirrorReport::Kind::stop;
        if (!omits_notes && (stops || replica->has_notes_to_store())) {
          notes[index] = {.leader_epoch = replica->core.setup().leader_epoch,
                          .notes = stops ? replica->final_notes() : replica->core.next_notes()};
        }
        if (report || notes.contains(index)) ++count;
        if (report) reports.emplace(index, std::move(*report));
      }
      if (reports.empty() && notes.empty()) continue;
      const MirrorReplica& any = *replicas.begin()->second;
      request.resources.push_back(
          raft::encode_mirror_reports(name, any.partition->topic_id(), any.mirror_epoch, reports, notes));
    }
    // A report is repeated until the metadata shows its effect. During an upgrade, an older controller rejects notes, which
    // must not hold up a failover.
    omits_notes = false;
    if (count > 0) {
      const auto response = member_.client_channel().ask(request, world_.now() + mirror_report_timeout);
      omits_notes = response && std::ranges::any_of(response->responses, [](const auto& result) {
                      return result.error_code == protocol::to_wire(protocol::ErrorCode::invalid_request);
                    });
    }
    world_.sleep_until(world_.now() + pause);
    pause = std::min(pause * 2, mirror_report_pause_max);
  }
}

void MirrorService::stop() {
  is_stopped_ = true;
  for (const auto& [name, replicas] : std::exchange(topics_, {})) {
    for (const auto& [index, replica] : replicas) replica->is_retired = true;
  }
  for (const auto& [name, link] : std::exchange(links_, {})) link->stop();
  reporter_ = {};
  context_->fibers.close_and_wait();
}

void MirrorService::collect(runtime::MetricPage& page) const {
  std::size_t count = 0;
  for (const auto& [name, replicas] : topics_) {
    for (const auto& [index, replica] : replicas) {
      if (!replica->is_live() || !protocol::is_fetching(replica->core.setup().state)) continue;
      if (++count > exported_mirror_partitions_max) continue;
      const auto labels = runtime::Labels{}.with("link", replica->link).with("topic", name).with("partition", index);
      page.family("squall_mirror_partition_last_fetch_age_seconds")
          .add(labels, Duration{world_.metrics().machine().now - replica->fetched_at});
      const Offset source_end = replica->core.source_high_watermark();
      if (source_end == no_offset) continue;
      page.family("squall_mirror_partition_lag")
          .add(labels, std::max<std::int64_t>(source_end - replica->partition->high_watermark(), 0));
    }
  }
  if (count == 0) return;
  page.family("squall_metrics_omitted")
      .add(runtime::Labels{}.with("kind", "mirror_partitions"), count - std::min(count, exported_mirror_partitions_max));
}

}  // namespace squall::broker
