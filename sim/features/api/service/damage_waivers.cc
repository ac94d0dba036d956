#include "sim/features/api/service/damage_waivers.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/reached.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"
#include "raft/metadata/metadata_topic.h"
#include "sim/features/api/history/api_waivers.h"
#include "sim/features/quorum/history/quorum_waivers.h"
#include "sim/features/zookeeper/history/zookeeper_waivers.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {

DamageWaivers::DamageWaivers(Cluster& cluster, ClusterModel& model, WaiverLedger& ledger)
    : cluster_{cluster}, model_{model}, ledger_{ledger} {
  model.atlas.on_metadata_destroyed([this] {
    ledger_.open(service_without_metadata_waiver, {},
                 {cluster_.now(), "a fault destroyed the metadata of half of the controllers"});
  });
}

void DamageWaivers::event(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  const bool ends_damage = event.name == log_repaired || event.name == log_refilled || event.name == records_lost;
  const ServerNode* const server = ends_damage || event.name == log_damaged ? cluster_.server_at(event.node) : nullptr;
  // The warnings of an unclean election neither start nor end damage.
  if (server == nullptr || event.text("reason").value_or("").starts_with("unclean-")) return;
  const std::string log{event.text("partition").value_or("")};
  if (ends_damage) {
    reported_.erase({log, server->plan->id});
  } else if (model_.atlas.was_damaged_anywhere(log) || model_.atlas.wipes(server->plan->id) > 0 ||
             model_.quiet.had_disk_errors(event.node) || model_.quiet.had_fault(FaultKind::power_cut)) {
    reported_.emplace(log, server->plan->id);
    update();
  }
}

void DamageWaivers::renew(const Subject& scope, std::string_view what, NodeId server) {
  WaiverRecord& waiver = ledger_.open(damaged_log_errors_waiver, scope,
                                      {cluster_.now(), fmt::format("a fault damaged {} on node {}", what, server.value())});
  std::erase_if(renewed_, [&](const auto& one) { return one.first == &waiver; });
  renewed_.emplace_back(&waiver, cluster_.now());
}

void DamageWaivers::renew_replica(const std::string& log, NodeId server) {
  // Any replica may have copied a log that cannot be repaired.
  const Subject replica = log_subject(log, model_.atlas.beyond_repair().contains(log) ? no_node : server);
  renew(log == raft::metadata_log_name ? Subject{.server = server} : replica, log, server);
  if (log.starts_with("__")) renew({.item = control_requests}, log, server);
  const auto image = cluster_.newest_image();
  if (const auto topic = image == nullptr ? nullptr : image->find(replica.topic)) topics_.emplace(topic->id, replica.topic);
}

void DamageWaivers::update() {
  constexpr Duration reopening = std::chrono::seconds{5};  // a broker stores the result of a repair before it serves again
  const Atlas& atlas = model_.atlas;
  const Instant now = cluster_.now();
  const auto lacks_metadata = [](const WaiverRecord& one) {
    return one.until == end_of_time && (one.rule == &voter_wiped_waiver || one.rule == &metadata_unknown_waiver);
  };
  const auto lacks_znodes = [](const WaiverRecord& one) {
    return one.until == end_of_time &&
           (one.rule == &zookeeper_server_wiped_waiver || one.rule == &zookeeper_server_corrupt_waiver ||
            one.rule == &znodes_lost_waiver || one.rule == &metadata_unknown_waiver);
  };
  // A wiped voter of a static quorum catches up. In a dynamic quorum, its old directory id may stay a voter.
  const bool is_lost = atlas.metadata_destroyed() ||
                       (atlas.are_znodes_lost() && std::ranges::any_of(ledger_.records(), lacks_znodes)) ||
                       (atlas.may_lose_metadata() && (atlas.controller_corrupted() || cluster_.plan.dynamic_voters ||
                                                      std::ranges::any_of(ledger_.records(), lacks_metadata)));
  const bool was_lost = std::exchange(has_lost_metadata_, is_lost);
  if (was_lost && !is_lost) ledger_.close(metadata_copy_lost_waiver, {}, now);
  if (is_lost && !was_lost)
    ledger_.open(metadata_copy_lost_waiver, {}, {now, "a controller or ZooKeeper server was wiped or corrupted"});
  for (const NodeId server : atlas.unlocated_damage()) renew({}, "an unknown file", server);
  for (const auto& [log, server] : reported_) renew_replica(log, server);
  for (const auto& [log, server] : atlas.damaged_replicas()) {
    if (atlas.is_unrepaired(server, log)) renew_replica(log, server);
  }
  // A fault that slows the broker also delays that.
  const bool is_delayed = now - reopening < std::max(model_.quiet.undelayed_from(), model_.quiet.limited_until());
  const auto is_offline = [&](const StoredSubject& replica) {
    if (replica.partition < 0 || cluster_.inspector == nullptr) return false;
    return std::ranges::any_of(cluster_.servers, [&](const ServerNode& server) {
      const ServerInspector* const process =
          server.plan->id == replica.server ? cluster_.inspector->server(server.node) : nullptr;
      return process != nullptr && !process->log_extent(replica.topic, replica.partition);
    });
  };
  std::erase_if(renewed_, [&](const auto& one) {
    if (now >= one.second + reopening && !(is_delayed && is_offline(one.first->scope))) one.first->until = now;
    if (now >= one.second + reopening && one.first->until != now) reached<"regression: a slowed broker reopens a log late">();
    return one.first->until == now;
  });
}

}  // namespace squall::scenarios
