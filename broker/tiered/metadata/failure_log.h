// Logs the failures of tiered storage. An outage fails every partition at each retry, so each operation is logged at most once
// in ten seconds, with the number of failures that were left out.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "core/runtime/events.h"
#include "core/runtime/world.h"

namespace squall::broker {

class RemoteFailureLog {
 public:
  explicit RemoteFailureLog(runtime::World& world) : world_{world} {}

  // `operation` is a literal.
  void report(std::string_view operation, std::string_view partition, std::string_view reason) {
    if (is_muted_) return;
    Limit& limit = limits_[operation];
    const Instant now = world_.now();
    if (now < limit.next) {
      ++limit.suppressed;
      return;
    }
    limit.next = now + std::chrono::seconds{10};
    const std::int64_t suppressed = std::exchange(limit.suppressed, 0);
    world_.emit(runtime::EventName::remote_storage_failed,
                {{"operation", operation}, {"partition", partition}, {"reason", reason}, {"suppressed", suppressed}});
  }
  // For a shutdown, which fails the calls in flight.
  void mute() { is_muted_ = true; }

 private:
  struct Limit {
    Instant next{};
    std::int64_t suppressed = 0;
  };

  runtime::World& world_;
  std::map<std::string_view, Limit> limits_;
  bool is_muted_ = false;
};

}  // namespace squall::broker
