#include "sim/targets/sim/exchange_tap.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "core/base/fifo.h"
#include "core/protocol/api.h"
#include "core/protocol/frame_splitter.h"
#include "sim/targets/sim/handshake_filter.h"
#include "sim/world/deferred_bytes.h"

namespace squall::scenarios {

class ExchangeTap::Tapped final : public sim::SelectiveObserver {
 public:
  Tapped(ExchangeTap& tap, std::unique_ptr<sim::ConnectionObserver> next, NodeIndex client, NodeIndex server)
      : tap_{tap},
        next_{std::move(next)},
        client_{client},
        server_{server},
        entry_{tap.connections_.insert(tap.connections_.end(), this)} {}
  ~Tapped() override { tap_.connections_.erase(entry_); }
  Tapped(const Tapped&) = delete;
  Tapped& operator=(const Tapped&) = delete;

  [[nodiscard]] bool has_pending_request(NodeIndex server, protocol::ApiKey api, Instant time) const {
    if (server != server_ || closed_[1] || pending_.empty()) return false;
    return pending_.front().key() == static_cast<std::int16_t>(api) && pending_.front().sent < time;
  }

  void written(std::size_t side, ByteView bytes, Instant at) override {
    next_->written(side, bytes, at);
    written_ = bytes;
    bytes = handshake_.skip(side, bytes);
    while (!bytes.empty()) side == 0 ? take_request(bytes, at) : take_response(bytes, at);
  }
  [[nodiscard]] bool ignores(std::size_t side, std::size_t count) const override {
    return side == 1 && responses_.ignores(count) && sim::is_ignored_by(next_.get(), side, count);
  }
  void taken(std::size_t side, std::size_t count, Instant at) override { next_->taken(side, count, at); }
  void gone(std::size_t side) override {
    next_->gone(side);
    const bool first = !std::exchange(closed_[side], true) && !closed_[1 - side];
    if (side == 0 && first && !pending_.empty() && listener_ != nullptr) {
      listener_->abandoned(exchange_of(pending_.front()));
    }
  }

 private:
  static constexpr std::size_t small_response_bytes = 4'096;
  static constexpr std::size_t large_response_bytes = std::size_t{16} << 20;

  struct Request {
    Instant sent{};
    std::size_t captured = 0;
    std::array<std::uint8_t, 160> bytes{};

    [[nodiscard]] std::int16_t key() const { return load_be<std::int16_t>(bytes.data() + 4); }
    [[nodiscard]] std::uint32_t correlation() const { return load_be<std::uint32_t>(bytes.data() + 8); }
  };

  [[nodiscard]] Exchange exchange_of(const Request& request) const {
    return {.client = client_,
            .server = server_,
            .api = static_cast<protocol::ApiKey>(request.key()),
            .version = load_be<std::int16_t>(request.bytes.data() + 6),
            .sent = request.sent,
            .first_in_line = std::max(request.sent, last_response_),
            .request =
                ByteView{request.bytes}.subspan(protocol::request_head_bytes, request.captured - protocol::request_head_bytes),
            .response = {},
            .awaited = !closed_[0],
            .connection = number_};
  }

  // Whether the request is a Produce with acks=0 and no transactional id, which gets no response.
  static bool is_one_way(const Request& request) {
    const std::uint8_t* const bytes = request.bytes.data();
    if (request.key() != 0 || request.captured < protocol::request_head_bytes + 2) return false;
    const auto client_id_bytes = static_cast<std::size_t>(std::max<std::int16_t>(0, load_be<std::int16_t>(bytes + 12)));
    // Then either empty tagged fields and a compact null, or a null string of two bytes.
    const std::size_t acks_at = protocol::request_head_bytes + 2 + client_id_bytes + 2;
    return acks_at + 2 <= request.captured && load_be<std::int16_t>(bytes + acks_at) == 0;
  }

  void offer_to_faults(const Request& request, bool is_response) const {
    if (tap_.faults_ != nullptr && tap_.faults_->has_rules()) tap_.faults_->offer(exchange_of(request), is_response, written_);
  }

  void take_request(ByteView& bytes, Instant at) {
    if (requests_.is_between_frames()) request_.sent = at;
    const ByteView start = requests_.next(bytes, [this](const std::uint8_t*, std::size_t) { return request_.bytes.size(); });
    if (start.empty()) return;
    request_.captured = start.size();
    std::memcpy(request_.bytes.data(), start.data(), start.size());
    if (protocol::api_info(request_.key()) == nullptr) return;
    if (!is_one_way(request_)) pending_.push_back(request_);
    if (listener_ != nullptr) listener_->requested(exchange_of(request_));
    offer_to_faults(request_, false);
  }

  [[nodiscard]] bool captures(std::size_t whole) const {
    if (listener_ == nullptr || pending_.empty() || whole > large_response_bytes) return false;
    return whole <= small_response_bytes || listener_->wants_large_response(exchange_of(pending_.front()));
  }

  void take_response(ByteView& bytes, Instant at) {
    const ByteView frame =
        responses_.next(bytes, [this](const std::uint8_t*, std::size_t whole) { return captures(whole) ? whole : 0; });
    if (frame.empty()) return;
    const auto correlation = load_be<std::uint32_t>(frame.data() + protocol::frame_size_bytes);
    while (!pending_.empty() && pending_.front().correlation() != correlation) pending_.pop_front();
    if (pending_.empty()) return;
    Exchange exchange = exchange_of(pending_.front());
    exchange.response = frame.subspan(protocol::response_head_bytes);
    exchange.injected = tap_.faults_ != nullptr && tap_.faults_->take_replaced(client_, server_, pending_.front().key(),
                                                                               static_cast<std::int32_t>(correlation));
    if (listener_ != nullptr) listener_->answered(exchange);
    offer_to_faults(pending_.front(), true);
    pending_.pop_front();
    last_response_ = at;
  }

  ExchangeTap& tap_;
  HandshakeFilter handshake_;
  std::unique_ptr<sim::ConnectionObserver> next_;
  NodeIndex client_;
  NodeIndex server_;
  std::uint64_t number_ = ++tap_.connection_count_;
  ExchangeListener* const& listener_ = std::prev(tap_.listeners_.upper_bound(server_))->second;
  std::list<const Tapped*>::iterator entry_;
  Fifo<Request> pending_;
  ByteView written_;  // valid during `written`
  Request request_;   // the one that is being written
  protocol::FrameSplitter requests_{protocol::request_head_bytes};
  protocol::FrameSplitter responses_{protocol::response_head_bytes};
  Instant last_response_{};
  std::array<bool, 2> closed_{};  // by side
};

std::unique_ptr<sim::ConnectionObserver> ExchangeTap::connected(std::uint32_t from, std::uint32_t to) {
  auto next = next_.connected(from, to);
  if (next == nullptr) return nullptr;
  return std::make_unique<Tapped>(*this, std::move(next), from, to);
}

bool ExchangeTap::has_pending_request(NodeIndex server, protocol::ApiKey api, Instant time) const {
  return std::ranges::any_of(connections_, [&](const Tapped* one) { return one->has_pending_request(server, api, time); });
}

}  // namespace squall::scenarios
