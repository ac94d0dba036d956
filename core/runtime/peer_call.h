// Measures one request to another node, including its connect. It counts as failed unless `answered` or `cancel` is called.
#pragma once

#include <cstdint>

#include "core/runtime/world.h"

namespace squall::runtime {

class PeerCall {
 public:
  PeerCall(World& world, PeerChannel channel, std::int32_t node)
      : world_{world}, peer_{&world.metrics().peer(channel, node)}, began_{world.now()} {
    if (!peer_->is_trying(began_)) peer_->trying_since = began_;
    ++peer_->in_flight;
  }
  PeerCall(const PeerCall&) = delete;
  PeerCall& operator=(const PeerCall&) = delete;
  ~PeerCall() {
    if (peer_ == nullptr) return;
    ++peer_->requests;
    ++peer_->failures;
    peer_->failed_at = world_.now();
    cancel();
  }

  // At most one of these two, once.
  void answered() {
    ++peer_->requests;
    peer_->trying_since = world_.now();
    peer_->answered_time += peer_->trying_since - began_;
    peer_->failed_at.reset();
    cancel();
  }
  // The sender no longer needs the response.
  void cancel() {
    --peer_->in_flight;
    peer_ = nullptr;
  }

 private:
  World& world_;
  PeerMetrics* peer_;  // null once the outcome is counted
  Instant began_;
};

}  // namespace squall::runtime
