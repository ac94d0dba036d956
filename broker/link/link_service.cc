#include "broker/link/link_service.h"

#include <fmt/format.h>

#include <utility>

#include "broker/config/link_settings.h"
#include "broker/control/quorum_member.h"
#include "broker/link/link_coordinator.h"
#include "broker/link/mirror_warnings.h"
#include "core/base/reached.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "core/runtime/metric_page.h"

namespace squall::broker {
namespace {

void log_link_status(runtime::World& world, const std::string& link, const LinkCoordinator& coordinator,
                     const LinkStatus* before, const LinkStatus& now) {
  if (before != nullptr && before->error == now.error) return;
  if (now.error.empty()) {
    world.emit(runtime::EventName::link_connected, {{"link", link}, {"source_cluster", coordinator.source_cluster_id()}});
  } else {
    world.emit(runtime::EventName::link_failed, {{"link", link}, {"reason", now.error}});
  }
}

std::string_view link_health(const LinkStatus& status) {
  if (!status.is_connected) return "error";
  return status.error.empty() ? "ok" : "degraded";
}

void describe_link_mirrors(const MetadataImage& image, const std::string& link, const LinkStatus& status,
                           std::vector<LinkEntry>& entries) {
  const auto add = [&](std::string_view field, const std::string& topic, std::string_view value) {
    entries.push_back(
        {.key = fmt::format("{}{}.{}", protocol::link_mirror_key_prefix, field, topic), .value = std::string{value}});
  };
  std::map<std::string, std::string> reasons = status.problems;
  for (const std::string& topic : raft::mirror_topics(image, link)) {
    const raft::MirrorImage mirror = *raft::find_mirror(image, topic);
    const bool is_followed = protocol::is_fetching(mirror.state) || mirror.state == protocol::MirrorState::paused;
    add("state", topic, name_of(mirror.state));
    add("partitions", topic, std::to_string(image.find(topic)->partitions.size()));
    if (is_followed && status.lag.contains(topic)) add("lag", topic, std::to_string(status.lag.at(topic)));
    if (!is_followed) reasons[topic] = mirror.reason;
  }
  for (const auto& [topic, reason] : reasons) {
    if (!reason.empty()) add("reason", topic, reason);
  }
}

}  // namespace

LinkService::LinkService(runtime::World& world, const BrokerConfig& config, const NodeStatus& status, MetadataSource& metadata,
                         const QuorumMember& member)
    : world_{world},
      config_{config},
      status_{status},
      metadata_{metadata},
      member_{member},
      applied_{world},
      collector_{world.metrics().add_collector([this](runtime::MetricPage& page) { collect(page); })} {}

LinkService::~LinkService() = default;

bool LinkService::is_responsible(const MetadataImage& image, const std::string& link) const {
  return !stopped_ && raft::link_epoch(image, link) >= 0 && raft::link_coordinator(image, link) == config_.node_id;
}

void LinkService::follow(const MetadataImage& image) {
  applied_end_ = image.end_offset;
  if (!workers_.empty()) applied_.notify_all();
  for (const std::string& link : raft::link_names(image)) {
    if (workers_.contains(link) || !is_responsible(image, link)) continue;
    Worker& worker = workers_[link];
    worker.fiber = world_.spawn("link-coordinator", [this, link, &worker, alive = status_.keep_alive()] {
      coordinate(link, worker);
      workers_.erase(link);
    });
  }
}

void LinkService::stop() {
  stopped_ = true;
  for (const auto& [link, worker] : workers_) {
    if (!worker.is_reporting) world_.cancel(worker.fiber);
  }
}

void LinkService::cancel_reports() {
  for (const auto& [link, worker] : workers_) {
    if (worker.is_reporting) {
      reached<"regression: a shutdown cancels a link's report">();
      world_.cancel(worker.fiber);
    }
  }
}

void LinkService::coordinate(const std::string& link, Worker& worker) {
  const auto report = [&](const protocol::IncrementalAlterConfigsRequest& request) {
    worker.is_reporting = true;
    auto response = member_.client_channel().ask(request, runtime::deadline_in(world_, std::chrono::seconds{5}));
    worker.is_reporting = false;
    if (stopped_) world_.cancel(worker.fiber);
    return response;
  };
  std::optional<LinkCoordinator> coordinator;
  Instant next_pass = Instant::min();
  for (;;) {
    // `follow` does not start a second worker, so this one must decide on an image that is as new as the one that it saw.
    while (metadata_.image()->end_offset < applied_end_) {
      if (!metadata_.wait_until_published(applied_end_, end_of_time)) return;
    }
    const ImageRef image = metadata_.image();
    if (!is_responsible(*image, link)) return;
    const raft::LinkImage stored = *raft::find_link(*image, link);
    if (!coordinator || coordinator->epoch() != raft::link_epoch(*image, link)) {
      coordinator.emplace(world_, config_, metadata_, stored, report);
      next_pass = Instant::min();
    }
    if (world_.now() < next_pass) {
      (void)applied_.wait_until(next_pass);
      continue;
    }
    if (LinkCoordinator::is_idle(*image, stored)) {
      // Only an operator's action ends that. A new object has no connections.
      coordinator.emplace(world_, config_, metadata_, stored, report);
      worker.status = nullptr;
      next_pass = end_of_time;
      continue;
    }
    auto status = std::make_shared<const LinkStatus>(coordinator->run_pass());
    log_link_status(world_, link, *coordinator, worker.status.get(), *status);
    worker.status = std::move(status);
    next_pass = runtime::deadline_in(world_, coordinator->time_to_next_pass());
  }
}

std::optional<std::vector<LinkEntry>> LinkService::describe(const MetadataImage& image, const std::string& link) const {
  const auto stored = raft::find_link(image, link);
  if (!stored) return std::nullopt;
  std::vector<LinkEntry> entries;
  for (const auto& [key, value] : stored->settings) {
    entries.push_back({.key = key, .value = is_secret_link_key(key) ? std::nullopt : std::optional{value}, .is_setting = true});
  }
  const auto add = [&](std::string_view key, std::string_view value) {
    entries.push_back({.key = std::string{key}, .value = std::string{value}});
  };
  const std::int64_t epoch = raft::link_epoch(image, link);
  add(protocol::link_state_key, name_of(stored->state));
  add(protocol::link_source_cluster_key, stored->source_cluster_id);
  add(protocol::link_epoch_key, std::to_string(epoch));
  add(protocol::link_coordinator_key, std::to_string(raft::link_coordinator(image, link).value()));
  const LinkStatus none;
  const LinkStatus* status = &none;
  if (is_responsible(image, link) && !LinkCoordinator::is_idle(image, *stored)) {
    const auto worker = workers_.find(link);
    if (worker != workers_.end() && worker->second.status && worker->second.status->epoch == epoch) {
      status = worker->second.status.get();
    }
    add(protocol::link_health_key, status == &none ? "connecting" : link_health(*status));
    add(protocol::link_error_key, status->error);
  }
  describe_link_mirrors(image, link, *status, entries);
  for (const auto& [topic, warnings] : mirror_warnings(image, link, config_, to_ms(world_.wall_now()))) {
    for (std::size_t index = 0; index < warnings.size(); ++index) {
      add(fmt::format("{}warning-{}.{}", protocol::link_mirror_key_prefix, index, topic),
          protocol::mirror_warning_text(warnings[index]));
    }
  }
  return entries;
}

void LinkService::collect(runtime::MetricPage& page) const {
  for (const auto& [link, worker] : workers_) {
    const MetadataImage& image = *metadata_.image();
    if (!is_responsible(image, link)) continue;
    const runtime::Labels labels = runtime::Labels{}.with("link", link);
    page.family("squall_link_state").add(labels.with("state", name_of(raft::find_link(image, link)->state)), 1);
    for (const std::string& topic : raft::mirror_topics(image, link)) {
      page.family("squall_mirror_topic_state")
          .add(labels.with("topic", topic).with("state", name_of(raft::find_mirror(image, topic)->state)), 1);
    }
    // A scrape must not read the clock, so it omits warnings that depend on the time.
    for (const auto& [topic, warnings] : mirror_warnings(image, link, config_, 0)) {
      std::map<std::string, std::int64_t> counts;
      for (const protocol::MirrorWarning& warning : warnings) ++counts[warning.kind];
      for (const auto& [kind, count] : counts)
        page.family("squall_mirror_warnings").add(labels.with("topic", topic).with("kind", kind), count);
    }
    if (!worker.status) continue;
    page.family("squall_link_healthy").add(labels, worker.status->error.empty());
    for (const auto& [topic, lag] : worker.status->lag)
      page.family("squall_link_mirror_lag").add(labels.with("topic", topic), lag);
  }
}

}  // namespace squall::broker
