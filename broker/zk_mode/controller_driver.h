// Drives this broker's znode controller (broker/zookeeper/controller): one fiber hands it its events in the order in which they
// came, and carries out what it wants done.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "broker/control/controller_channel.h"
#include "broker/zk_mode/core_link.h"
#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/controller_observer.h"
#include "core/runtime/news.h"
#include "core/runtime/world.h"

namespace squall::broker {

struct ControllerDriverOptions {
  zookeeper::ControllerSettings controller;
  // What every fiber of the driver holds; null when there are to be no more.
  std::function<std::shared_ptr<void>()> life;
  zookeeper::ControllerObserver* observer = nullptr;  // optional; outlives the driver
  std::shared_ptr<client::Security> security{};       // of connections to brokers; null means plaintext
  std::shared_ptr<const std::string> cluster_id{};    // see `client::ExpectedNode`
};

class ControllerDriver {
 public:
  using SessionRef = CoreLink::SessionRef;

  ControllerDriver(runtime::World& world, ControllerDriverOptions options);
  ~ControllerDriver();
  ControllerDriver(const ControllerDriver&) = delete;
  ControllerDriver& operator=(const ControllerDriver&) = delete;
  void start();
  void stop();  // never waits; who asks gets NOT_CONTROLLER

  // None of them waits.
  void opened(SessionRef session);
  void expired() { post(zookeeper::SessionExpired{}); }
  void watch_fired(zookeeper::WatchFired event) { post(std::move(event)); }

  // May wait. NOT_CONTROLLER, too, if the answer says so.
  [[nodiscard]] ControllerResult<protocol::AlterPartitionResponse> ask(const protocol::AlterPartitionRequest& request,
                                                                       Instant deadline);
  [[nodiscard]] ControllerResult<protocol::ControlledShutdownResponse> ask(const protocol::ControlledShutdownRequest& request,
                                                                           Instant deadline);
  [[nodiscard]] ControllerResult<protocol::ElectLeadersResponse> ask(const protocol::ElectLeadersRequest& request,
                                                                     Instant deadline);
  [[nodiscard]] ControllerResult<protocol::AlterPartitionReassignmentsResponse> ask(
      const protocol::AlterPartitionReassignmentsRequest& request, Instant deadline);
  [[nodiscard]] ControllerResult<protocol::ListPartitionReassignmentsResponse> ask(
      const protocol::ListPartitionReassignmentsRequest& request, Instant deadline);

  [[nodiscard]] const zookeeper::Controller& core() const { return core_; }

 private:
  using Event = std::variant<CoreLink::Opened, zookeeper::SessionExpired, zookeeper::ZnodeAnswered, zookeeper::WatchFired,
                             zookeeper::BrokerAnswered, zookeeper::AlterPartitionAsked, zookeeper::ControlledShutdownAsked,
                             zookeeper::ElectLeadersAsked, zookeeper::AlterReassignmentsAsked,
                             zookeeper::ListReassignmentsAsked, zookeeper::Tick>;

  void post(Event event);
  void run();
  [[nodiscard]] zookeeper::Effects step(Event event);
  void carry_out(zookeeper::Effects effects);
  void tell(const zookeeper::PhaseReached& phase);
  template <class Asked, class Request>
  ControllerResult<typename Request::Response> wait_for(const Request& request, Instant deadline);

  runtime::World& world_;
  ControllerDriverOptions options_;
  zookeeper::Controller core_;
  std::deque<Event> events_;
  runtime::News news_;
  bool stopped_ = false;
  std::map<zookeeper::AskTag, std::optional<zookeeper::Answer>> asks_;  // that somebody waits for
  runtime::News answered_;
  zookeeper::AskTag next_ask_{1};
  CoreLink link_;
};

}  // namespace squall::broker
