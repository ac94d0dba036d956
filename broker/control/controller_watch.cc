#include "broker/control/controller_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "core/protocol/messages/controller_registration.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "raft/controller/decision.h"
#include "raft/controller/feature_support.h"
#include "raft/metadata/record_version.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/metadata_loader.h"
#include "raft/shell/quorum_node.h"

namespace squall::broker {
namespace {

void tell_listeners(const NodeIdentity& identity, protocol::ControllerRegistrationRequest& request) {
  for (const ListenerState& listener : identity.listeners) {
    if (listener.kind != ListenerKind::controller) continue;
    auto& told = request.listeners.emplace_back();
    told.name = listener.config.name;
    told.host = listener.advertised_host;
    told.port = listener.advertised_port;
    told.security_protocol = wire_id(listener.config.protocol);
  }
}

void tell_features(protocol::ControllerRegistrationRequest& request) {
  for (const auto& [name, levels] : raft::accepted_features()) {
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

runtime::FiberId announce_controller(runtime::World& world, const BrokerConfig& config, NodeStatus& status,
                                     const NodeIdentity& identity, QuorumMember& member) {
  return world.spawn("announce-controller", [&, alive = status.keep_alive()] {
    protocol::ControllerRegistrationRequest request;
    request.controller_id = config.node_id.value();
    request.incarnation_id = identity.incarnation;
    tell_listeners(identity, request);
    tell_features(request);
    constexpr Duration pause = std::chrono::seconds{1};
    Watch stop{world, 1};
    stop.add(status.stop_watchers());
    while (!status.is_stopping() && !status.failure()) {
      const auto image = member.loader().image();
      const raft::ControllerImage* known = image->controllers.get(config.node_id);
      const bool due = raft::MetadataVersion::of(*image).has_controller_registration() &&
                       (known == nullptr || known->incarnation != identity.incarnation);
      if (due) {
        (void)member.client_channel().ask(request, runtime::deadline_in(world, pause));
      }
      (void)stop.wait_until(runtime::deadline_in(world, pause));
    }
  });
}

void watch_controller(runtime::World& world, const BrokerConfig& config, NodeStatus& status, QuorumMember& member) {
  world.spawn("watch-controller", [&, alive = status.keep_alive()] {
    constexpr Duration interval = std::chrono::seconds{5};
    const raft::QuorumNode& quorum = member.quorum();
    // What an idle controller commits all the time shows that it is there: a voter remembers a leader that is gone.
    const auto idle = config.milliseconds("metadata.max.idle.interval.ms");
    const bool shows_life = idle > Duration{0} && idle < interval;
    Instant seen = world.now();
    Offset committed = quorum.committed();
    bool was_missing = false;
    Watch stop{world, 1};
    stop.add(status.stop_watchers());
    while (!status.is_stopping() && !status.failure()) {
      (void)stop.wait_until(runtime::deadline_in(world, interval));
      // An image that lags may hold a level that was lowered since.
      if (member.loader().lag() == 0 && !status.is_stopping()) {
        if (auto why = raft::unsupported_feature(*member.loader().image()))
          status.fail(std::move(*why), ExitCode::not_admitted);
      }
      const Instant now = world.now();
      const Offset before = std::exchange(committed, quorum.committed());
      const bool missing = !quorum.leader().has_value() || (shows_life && committed == before);
      if (!missing) seen = now;
      const bool tell = missing && (was_missing || status.is_starting()) && !status.is_stopping();
      was_missing = missing;
      if (!tell) continue;
      const std::string voters = voters_text(quorum.core());
      world.emit(runtime::EventName::controller_missing, {{"for_ms", to_ms(now - seen)},
                                                          {"epoch", quorum.core().epoch().value()},
                                                          {"voters", voters},
                                                          {"starting", std::int64_t{status.is_starting()}}});
    }
  });
}

}  // namespace squall::broker
