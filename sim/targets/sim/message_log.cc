#include "sim/targets/sim/message_log.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "core/base/fifo.h"
#include "core/protocol/api.h"
#include "core/protocol/frame_splitter.h"
#include "sim/world/deferred_bytes.h"

namespace squall::scenarios {

// Cuts the two directions of a connection into messages.
class MessageLog::Conversation final : public sim::SelectiveObserver {
 public:
  Conversation(MessageLog& log, std::uint32_t client, std::uint32_t server)
      : log_{log}, nodes_{client, server}, place_{log.conversations_.insert(log.conversations_.end(), this)} {}
  ~Conversation() override { log_.conversations_.erase(place_); }
  Conversation(const Conversation&) = delete;
  Conversation& operator=(const Conversation&) = delete;

  [[gnu::flatten]] void written(std::size_t side, ByteView bytes, Instant at) override {
    const auto on_head = [&](const std::uint8_t* head, std::size_t frame_bytes) {
      directions_[side].end += frame_bytes;
      begin(side, head, at);
      return std::size_t{0};
    };
    while (!bytes.empty()) (side == 0 ? requests_ : responses_).next(bytes, on_head);
  }

  [[nodiscard]] bool ignores(std::size_t side, std::size_t count) const override {
    return side == 1 && responses_.ignores(count);
  }

  [[gnu::flatten]] void taken(std::size_t side, std::size_t count, Instant at) override {
    Direction& direction = directions_[side];
    direction.taken += count;
    while (!direction.under_way.empty() && direction.under_way.front().end <= direction.taken) {
      log_.read(direction.under_way.front().number, at);
      direction.under_way.pop_front();
    }
  }

  void gone(std::size_t side) override { abandoned_ = abandoned_ || side == 0; }

  [[nodiscard]] std::optional<OpenRequest> open_request() const {
    using enum OpenRequest::Stage;
    const bool is_answered = !directions_[1].under_way.empty();
    if (abandoned_ || (!is_answered && asked_.empty())) return std::nullopt;
    const Asked& request = is_answered ? directions_[1].under_way.front().request : asked_.front();
    const auto stage = is_answered ? answered : request.end <= directions_[0].taken ? unanswered : unread;
    return OpenRequest{request.sent, nodes_[0], nodes_[1], request.api, stage};
  }

 private:
  struct Asked {
    std::uint32_t correlation = 0;
    std::string_view api = "?";
    Instant sent;
    std::uint64_t end = 0;  // in its direction
  };
  struct UnderWay {
    std::uint64_t number = 0;  // of the message
    std::uint64_t end = 0;     // where it ends in its direction
    Asked request;             // that it is, or answers
  };
  struct Direction {
    std::uint64_t end = 0;     // of the last message that was begun
    std::uint64_t taken = 0;   // bytes
    Fifo<UnderWay> under_way;  // seldom more than one
  };

  // The head of a message is whole.
  void begin(std::size_t side, const std::uint8_t* head, Instant at) {
    Direction& direction = directions_[side];
    const std::uint64_t whole = std::uint64_t{4} + load_be<std::uint32_t>(head);
    const bool is_answer = side == 1;
    const Asked request = is_answer ? take_answer(load_be<std::uint32_t>(head + 4), at) : take_request(head, at);
    direction.under_way.push_back({log_.count_, direction.end, request});
    log_.add({.sent = at,
              .from = nodes_[side],
              .to = nodes_[1 - side],
              .api = request.api,
              .is_answer = is_answer,
              .bytes = static_cast<std::uint32_t>(whole)});
  }

  Asked take_request(const std::uint8_t* head, Instant at) {
    const protocol::ApiInfo* api = protocol::api_info(load_be<std::int16_t>(head + 4));
    asked_.push_back({load_be<std::uint32_t>(head + 8), api == nullptr ? "?" : api->name, at, directions_[0].end});
    return asked_.back();
  }

  // Those that were asked before it got no answer: a Produce with acks=0.
  Asked take_answer(std::uint32_t correlation, Instant at) {
    if (!asked_.empty() && asked_.front().correlation == correlation) [[likely]] {
      const Asked request = asked_.front();
      asked_.pop_front();
      return request;
    }
    const auto question = std::ranges::find(asked_, correlation, &Asked::correlation);
    if (question == asked_.end()) return {.sent = at};
    const Asked request = *question;
    for (auto left = question - asked_.begin(); left >= 0; --left) asked_.pop_front();
    return request;
  }

  MessageLog& log_;
  std::array<std::uint32_t, 2> nodes_;   // by side
  std::array<Direction, 2> directions_;  // by the writer's side
  protocol::FrameSplitter requests_{protocol::request_head_bytes};
  protocol::FrameSplitter responses_{protocol::response_head_bytes};
  Fifo<Asked> asked_;
  bool abandoned_ = false;  // by who asks
  std::list<const Conversation*>::iterator place_;
};

std::unique_ptr<sim::ConnectionObserver> MessageLog::connected(std::uint32_t from, std::uint32_t to) {
  const auto is_foreign = [this](std::uint32_t node) { return node >= foreign_from_ && node < foreign_until_; };
  if (is_foreign(from) || is_foreign(to) || foreign_listeners_.contains(to)) return nullptr;
  return std::make_unique<Conversation>(*this, from, to);
}

std::vector<Message> MessageLog::messages() const {
  std::vector<Message> list;
  for (std::uint64_t number = count_ - std::min<std::uint64_t>(count_, kept_); number < count_; ++number) {
    list.push_back(messages_[number & mask_]);
  }
  return list;
}

std::vector<OpenRequest> MessageLog::open_requests() const {
  std::vector<OpenRequest> list;
  for (const Conversation* conversation : conversations_) {
    if (const auto request = conversation->open_request()) list.push_back(*request);
  }
  return list;
}

}  // namespace squall::scenarios
