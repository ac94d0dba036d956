// Attributes what happens on one connection to the API and client id of its current request. It caches the table entries,
// so a request from the same client for the same topic costs no look-up.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/metrics/broker_metrics.h"
#include "core/runtime/world.h"

namespace squall::broker {

// In order; a phase that a request does not have is empty.
struct RequestTimes {
  Instant arrived{};   // its first bytes
  Instant complete{};  // its last bytes
  Instant started{};   // its handler
  Instant parked{};    // the handler began to wait for others
  Instant handled{};
  Instant sending{};
  Instant done{};
};

struct ProducedBatch {
  std::uint64_t bytes = 0;
  std::uint64_t records = 0;
  std::int16_t acks = 0;
};

// Belongs to the fiber that creates it, and must not outlive `node`.
class ConnectionMetrics {
 public:
  ConnectionMetrics(runtime::World& world, BrokerMetrics& node);
  ~ConnectionMetrics();
  ConnectionMetrics(const ConnectionMetrics&) = delete;
  ConnectionMetrics& operator=(const ConnectionMetrics&) = delete;

  [[nodiscard]] BrokerMetrics& node() { return node_; }

  // The earliest time at which bytes that are read now can have been waiting for this node.
  [[nodiscard]] Instant input_time() const {
    const auto& woke_at = runtime_.machine().loop_woke_at;
    return woke_at ? std::max(*woke_at, last_done_) : world_.now();
  }
  void begin_request(std::int16_t api_key, std::string_view client_id);
  // The last request came from this client.
  [[nodiscard]] bool is_client(std::string_view client_id) const { return client_id == client_id_; }
  // For a request inside an Envelope. Its client is connected to another node.
  void begin_forwarded_request(std::int16_t api_key) { api_ = api_slot_of(api_key); }
  void set_api(ApiSlot api) { api_ = api; }
  void end_request(const RequestTimes& times);

  // An error code in the response; 0 is ignored.
  void error(std::int16_t code) {
    if (code != 0) count_error(code);
  }
  // ---- only after `begin_request` ----
  void produced(std::string_view topic, const ProducedBatch& batch);
  void duplicate_batch() { ++client_->duplicate_batches; }
  void sent_to_consumer(std::string_view topic, std::uint64_t bytes);
  void sent_to_follower(std::string_view topic, std::uint64_t bytes, bool is_reassignment);

 private:
  void count_error(std::int16_t code);
  void select_topic(std::string_view topic);

  runtime::World& world_;
  runtime::Metrics& runtime_;
  BrokerMetrics& node_;
  runtime::FiberId fiber_;
  ApiSlot api_ = other_api_slot;
  Instant last_done_{};
  std::uint64_t cold_read_bytes_;  // of the fiber, at the end of the last request
  std::string client_id_;
  ClientTraffic* client_ = nullptr;
  std::string topic_name_;
  std::uint64_t generation_ = 0;  // of the two pointers below; 0: they are not set
  TopicTraffic* topic_ = nullptr;
  ClientFlow* flow_ = nullptr;
};

}  // namespace squall::broker
