// What the drivers of the two cores that work on znodes share, a broker's controller and the migration to a quorum: the session
// that the core knows of, and what it wants sent, to the ensemble in that session and to brokers.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "broker/zk_mode/control_sender.h"
#include "broker/zookeeper/client/session.h"
#include "broker/zookeeper/controller/cluster.h"
#include "broker/zookeeper/controller/effects.h"
#include "core/runtime/world.h"

namespace squall::broker {

class CoreLink {
 public:
  using SessionRef = std::shared_ptr<zookeeper::Session>;
  // Of the driver's events: from now on the core works in this session.
  struct Opened {
    SessionRef session;
  };
  struct Options {
    NodeId node_id;
    std::string listener;  // on which brokers speak to each other
    // What every fiber holds; null when there are to be no more.
    std::function<std::shared_ptr<void>()> life;
    // Neither may wait.
    std::function<void(zookeeper::ZnodeAnswered)> on_znode;
    std::function<void(zookeeper::BrokerAnswered)> on_broker;
    std::shared_ptr<client::Security> security{};     // of `listener`; null means plaintext
    std::shared_ptr<const std::string> cluster_id{};  // see `client::ExpectedNode`
  };

  CoreLink(runtime::World& world, Options options);
  ~CoreLink();
  CoreLink(const CoreLink&) = delete;
  CoreLink& operator=(const CoreLink&) = delete;

  // Gives the core its next event, and returns the effects. `event` is a variant: Opened, and what the core takes.
  template <class Core, class Event>
  [[nodiscard]] auto step(Core& core, Event event) {
    const Instant now = world_.now();
    return std::visit(
        [&](auto& each) {
          using Each = std::decay_t<decltype(each)>;
          if constexpr (std::is_same_v<Each, Opened>) {
            session_ = std::move(each.session);
            const WallTime wall = world_.wall_now();
            return core.step(now, zookeeper::SessionEstablished{session_->id(), wall});
          } else {
            if constexpr (std::is_same_v<Each, zookeeper::SessionExpired>) session_ = nullptr;
            return core.step(now, std::move(each));
          }
        },
        event);
  }

  // May wait for a connection: what was asked before one was lost may have been done or not, and can be asked only there.
  void send(const zookeeper::ZnodeAsk& ask);
  // Nothing, if the broker is none of `brokers`.
  void send(zookeeper::ControlRequest request, const std::map<NodeId, zookeeper::LiveBroker>& brokers);
  void drop(const zookeeper::BrokerGone& broker) { senders_.erase({broker.broker, broker.broker_epoch}); }
  void drop_brokers() { senders_.clear(); }
  void stop();  // never waits

 private:
  runtime::World& world_;
  Options options_;
  bool stopped_ = false;
  SessionRef session_;
  std::map<std::pair<NodeId, zookeeper::Zxid>, std::unique_ptr<ControlSender>> senders_;
};

}  // namespace squall::broker
