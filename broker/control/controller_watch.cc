#include "broker/control/controller_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "protocol/messages/controller_registration.h"
#include "raft/metadata/record_version.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/metadata_loader.h"
#include "raft/shell/quorum_node.h"
#include "runtime/deadline.h"
#include "runtime/events.h"

namespace squall::broker {
namespace {

void tell_listeners(const NodeIdentity& identity, protocol::ControllerRegistrationRequest& request) {
  for (const ListenerState& listener : identity.listeners) {
    if (listener.kind != ListenerKind::controller) continue;
    auto& told = request.listeners.emplace_back();
    told.name = listener.config.name;
    told.host = listener.advertised_host;
    told.port = listener.advertised_port;
  }
}

void tell_features(protocol::ControllerRegistrationRequest& request) {
  for (const auto& [name, levels] : raft::supported_features()) {
    auto& feature = request.features.emplace_back();
    feature.name = name;
    feature.min_supported_version = levels.min;
    feature.max_supported_version = levels.max;
  }
}

std::string voters_text(const raft::Quorum& quorum) {
  std::string text;
  for (const raft::Voter& voter : quorum.voters().voters()) {
    text += fmt::format("{}{}", text.empty() ? "" : ",", voter.key.id);
    if (!voter.endpoints.empty()) text += fmt::format("@{}:{}", voter.endpoints.front().host, voter.endpoints.front().port);
  }
  return text;
}

}  // namespace

runtime::FiberId announce_controller(const ControlPlaneSetup& node, QuorumMember& member) {
  return node.world.spawn("announce-controller", [node, &member, alive = node.status.keep_alive()] {
    protocol::ControllerRegistrationRequest request;
    request.controller_id = node.config.node_id.value();
    request.incarnation_id = node.identity.incarnation;
    tell_listeners(node.identity, request);
    tell_features(request);
    constexpr Duration pause = std::chrono::seconds{1};
    Watch stop{node.world, 1};
    stop.add(node.status.stop_watchers());
    while (!node.status.is_stopping() && !node.status.failure()) {
      const auto image = member.loader().image();
      const raft::ControllerImage* known = image->controllers.get(node.config.node_id);
      const bool due = raft::MetadataVersion::of(*image).has_controller_registration() &&
                       (known == nullptr || known->incarnation != node.identity.incarnation);
      if (due) (void)member.client_channel().ask(request, runtime::deadline_in(node.world, pause));
      (void)stop.wait_until(runtime::deadline_in(node.world, pause));
    }
  });
}

void watch_controller(const ControlPlaneSetup& node, QuorumMember& member) {
  node.world.spawn("watch-controller", [node, &member, alive = node.status.keep_alive()] {
    constexpr Duration interval = std::chrono::seconds{5};
    const raft::QuorumNode& quorum = member.quorum();
    // What an idle controller commits all the time shows that it is there: a voter remembers a leader that is gone.
    const auto idle = node.config.milliseconds("metadata.max.idle.interval.ms");
    const bool shows_life = idle > Duration{0} && idle < interval;
    Instant seen = node.world.now();
    Offset committed = quorum.committed();
    bool was_missing = false;
    Watch stop{node.world, 1};
    stop.add(node.status.stop_watchers());
    while (!node.status.is_stopping() && !node.status.failure()) {
      (void)stop.wait_until(runtime::deadline_in(node.world, interval));
      const Instant now = node.world.now();
      const Offset before = std::exchange(committed, quorum.committed());
      const bool missing = !quorum.leader().has_value() || (shows_life && committed == before);
      if (!missing) seen = now;
      const bool tell = missing && (was_missing || node.status.is_starting()) && !node.status.is_stopping();
      was_missing = missing;
      if (!tell) continue;
      const std::string voters = voters_text(quorum.core());
      node.world.emit(runtime::EventName::controller_missing, {{"for_ms", to_ms(now - seen)},
                                                               {"epoch", quorum.core().epoch().value()},
                                                               {"voters", voters},
                                                               {"starting", std::int64_t{node.status.is_starting()}}});
    }
  });
}

}  // namespace squall::broker
