// The fault message_hold: one Kafka request or response stays in the network until a related state change.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "core/runtime/product_event.h"
#include "sim/targets/exchange.h"
#include "sim/targets/fault_injector.h"

namespace squall::raft {
struct MetadataImage;
}

namespace squall::sim {
class Simulation;
}

namespace squall::scenarios {

class SimulatedNodes;

// `RequestScope::on_effect` is called twice: when the message is held, and when it is released.
class MessageHold : public std::enable_shared_from_this<MessageHold> {
 public:
  MessageHold(const FaultSpec& spec, RequestScope scope, SimulatedNodes& nodes, Random& random);
  [[nodiscard]] AppliedFault inject();

  // `written` are the bytes of the write in progress, which completes the exchange's request or response.
  void offer(const Exchange& exchange, bool is_response, ByteView written);
  void event(const runtime::ProductEvent& event);
  // Ends the fault. `reason` completes "released ...".
  void release(std::string_view reason);
  [[nodiscard]] bool is_over() const { return is_over_; }

 private:
  using Changes = unsigned;  // a bit for each kind of state change

  void note_state();
  void find_partition();
  void compare_brokers(NodeIndex node);
  void count(Changes change, const std::function<std::string()>& text);
  // The position after a Kafka string in `body_`, or npos.
  [[nodiscard]] std::size_t end_of_string(std::string_view text) const;
  [[nodiscard]] bool is_own_partition(std::string_view name) const;
  [[nodiscard]] bool is_own_transaction(const runtime::ProductEvent& event) const;

  RequestScope scope_;
  SimulatedNodes& nodes_;
  sim::Simulation& simulation_;
  std::string api_;
  std::string client_id_;
  std::string until_;
  bool holds_response_;
  std::uint64_t messages_left_;
  std::uint64_t changes_left_;
  Duration lag_;
  Duration lasts_;
  FaultId id_ = 0;
  bool is_over_ = false;

  // These are set when the message is held.
  std::function<void()> deliver_;
  NodeIndex client_ = 0;
  NodeIndex server_ = 0;
  Changes related_ = 0;
  Changes awaited_ = 0;
  std::string body_;  // the start of the request, after the client id
  bool is_flexible_ = false;
  std::string partition_;  // the first one in `body_`, if any
  std::int64_t quorum_epoch_ = -1;
  std::shared_ptr<const raft::MetadataImage> first_image_;
  std::shared_ptr<const raft::MetadataImage> newest_image_;
};

}  // namespace squall::scenarios
