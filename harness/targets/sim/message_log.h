// The messages that nodes sent each other, as far as they speak Kafka's protocol: for those who want to see why a run went as
// it did.
#pragma once

#include <bit>
#include <cstdint>
#include <list>
#include <memory>
#include <string_view>
#include <vector>

#include "sim/traffic.h"

namespace squall::scenarios {

struct Message {
  Instant sent;
  Instant read = end_of_time;  // whole, by the process it was for; `end_of_time`: it never was
  std::uint32_t from = 0;      // nodes, by index
  std::uint32_t to = 0;
  std::string_view api;  // of the request, or of that which it answers
  bool is_answer = false;
  std::uint32_t bytes = 0;
};

// The oldest request on an open connection whose answer its sender has not read.
struct OpenRequest {
  enum class Stage : std::uint8_t { unread, unanswered, answered };
  Instant sent;
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::string_view api;
  Stage stage{};
};

class MessageLog final : public sim::TrafficObserver {
 public:
  // Keeps the last so many, at least one.
  explicit MessageLog(std::size_t kept) : kept_{kept}, mask_{std::bit_ceil(kept) - 1}, messages_(mask_ + 1) {}

  // Nodes from this index on speak another protocol, among each other and with everybody.
  void leave_out_from(std::uint32_t node) { foreign_from_ = node; }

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
  std::vector<Message> messages_;  // a ring: number n is at n & mask_
  std::uint64_t count_ = 0;        // of all messages
  std::list<const Conversation*> conversations_;
};

}  // namespace squall::scenarios
