// The messages that nodes sent each other, as far as they speak Kafka's protocol: for those who want to see why a run went as
// it did.
#pragma once

#include <bit>
#include <cstdint>
#include <list>
#include <memory>
#include <set>
#include <vector>

#include "sim/targets/messages.h"
#include "sim/world/traffic.h"

namespace squall::scenarios {

class MessageLog final : public sim::TrafficObserver {
 public:
  // Keeps the last so many, at least one.
  explicit MessageLog(std::size_t kept) : kept_{kept}, mask_{std::bit_ceil(kept) - 1}, messages_(mask_ + 1) {}

  // Nodes from this index on speak another protocol, among each other and with everybody.
  void leave_out_from(std::uint32_t node) { foreign_from_ = node; }
  // Nodes from this index on speak Kafka's protocol again.
  void leave_out_until(std::uint32_t node) { foreign_until_ = node; }
  // Connections to this node carry the protocol of an application.
  void leave_out_listener(std::uint32_t node) { foreign_listeners_.insert(node); }

  std::unique_ptr<sim::ConnectionObserver> connected(std::uint32_t from, std::uint32_t to) override;

  // In the order in which they were sent.
  [[nodiscard]] std::vector<Message> messages() const;
  // In the order in which the connections were made, however long ago they were sent. A Produce with acks=0 is among them.
  [[nodiscard]] std::vector<OpenRequest> open_requests() const;

 private:
  class Conversation;
  void add(const Message& message) { messages_[count_++ & mask_] = message; }
  void read(std::uint64_t number, Instant at) {
    if (number + kept_ >= count_) messages_[number & mask_].read = at;
  }

  std::size_t kept_;
  std::size_t mask_;
  std::uint32_t foreign_from_ = UINT32_MAX;
  std::uint32_t foreign_until_ = UINT32_MAX;
  std::set<std::uint32_t> foreign_listeners_;
  std::vector<Message> messages_;  // a ring: number n is at n & mask_
  std::uint64_t count_ = 0;        // of all messages
  std::list<const Conversation*> conversations_;
};

}  // namespace squall::scenarios
