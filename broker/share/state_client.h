// Sends the operations of this broker's partition leaders and group coordinators to the share coordinators, local or remote.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "broker/control/broker_channel.h"
#include "broker/share/state_coordinator.h"
#include "broker/share/state_messages.h"

namespace squall::broker::share {

class StateClient {
 public:
  template <class Request>
  using Operations = std::vector<std::pair<Uuid, StateData<Request>>>;  // with the topic id
  using Write = protocol::WriteShareGroupStateRequest;

  StateClient(ShareNode& node, StateCoordinator& local);

  // May wait. Makes one attempt, and returns the results in the same order. After an error the operation may still take effect.
  template <class Request>
  [[nodiscard]] std::vector<StateResult<Request>> call(const std::string& group, const Operations<Request>& operations);
  // The same for one write. The writes of a group that wait for the same broker share a request.
  [[nodiscard]] protocol::ErrorCode write(const ShareKey& key, StateData<Write> data);

  // Ends the calls to a broker that no longer coordinates anything. Never waits.
  void follow(const MetadataImage& image);
  void stop() { channel_.stop(); }

 private:
  struct WriteRound;
  struct Outbox {
    std::shared_ptr<WriteRound> next;  // not sent yet
    int in_flight = 0;
  };

  // May wait, to create the state topic.
  [[nodiscard]] NodeId coordinator_of(const ShareKey& key);
  template <class Request>
  [[nodiscard]] std::vector<StateResult<Request>> send(NodeId broker, const std::string& group,
                                                       const Operations<Request>& operations);

  ShareNode& node_;
  StateCoordinator& local_;
  BrokerChannel channel_;
  std::map<std::pair<NodeId, std::string>, Outbox> outboxes_;
  MetadataImage::Topic state_topic_;  // at the last `follow`
};

}  // namespace squall::broker::share
