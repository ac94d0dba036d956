// What one process of a KRaft broker reports to the controller: its last shutdown (KIP-966) and its failed log directories
// (KIP-858).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"

namespace squall::scenarios {

class LifecycleMonitor {
 public:
  // `node` outlives the monitor. `marker_epoch` is the broker epoch in the clean-shutdown markers that the process found in
  // all its log directories, or -1.
  LifecycleMonitor(CheckList& checks, std::string_view node, std::int64_t marker_epoch)
      : check_{checks, server_messages_valid_check}, node_{node}, marker_epoch_{marker_epoch} {}

  // If the directory holds the metadata log, the process exits instead of reporting it.
  void directory_failed(bool holds_metadata);
  // A start that finds a damaged log registers as after a crash.
  void damage_found() { failed_at_start_ = failed_at_start_ || !has_registered_; }
  void sending(const protocol::BrokerRegistrationRequest& request);
  void sending(const protocol::BrokerHeartbeatRequest& request);
  // The process has written a clean-shutdown marker with this broker epoch.
  void stopped(std::int64_t marker_epoch) const;

 private:
  Check check_;
  std::string_view node_;
  std::int64_t marker_epoch_;
  std::optional<std::int64_t> epoch_;  // of the last heartbeat, unless a registration followed
  bool has_registered_ = false;
  bool failed_at_start_ = false;
  std::size_t failures_ = 0;            // after the first registration
  std::size_t failures_to_report_ = 0;  // before the last heartbeat
};

}  // namespace squall::scenarios
