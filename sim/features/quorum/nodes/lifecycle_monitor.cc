#include "sim/features/quorum/nodes/lifecycle_monitor.h"

namespace squall::scenarios {

void LifecycleMonitor::directory_failed(bool holds_metadata) {
  failed_at_start_ = failed_at_start_ || !has_registered_;
  if (has_registered_ && !holds_metadata) ++failures_;
}

void LifecycleMonitor::sending(const protocol::BrokerRegistrationRequest& request) {
  has_registered_ = true;
  epoch_.reset();
  // The marker in a failed directory may not have been read.
  check_.expect(request.previous_broker_epoch == marker_epoch_ || failed_at_start_, "previous_broker_epoch", {.node = node_},
                "{} registers with the previous broker epoch {}, but its clean-shutdown markers say {}", node_,
                request.previous_broker_epoch, marker_epoch_);
}

void LifecycleMonitor::sending(const protocol::BrokerHeartbeatRequest& request) {
  epoch_ = request.broker_epoch;
  check_.expect(request.want_shut_down || request.offline_log_dirs.size() >= failures_to_report_, "offline_directories",
                {.node = node_}, "{} reports {} offline log directories, but {} had failed before its previous heartbeat",
                node_, request.offline_log_dirs.size(), failures_to_report_);
  failures_to_report_ = failures_;
}

void LifecycleMonitor::stopped(std::int64_t marker_epoch) const {
  check_.expect(!epoch_ || marker_epoch == *epoch_, "marker_epoch", {.node = node_},
                "{} had broker epoch {}, but wrote {} to its clean-shutdown marker", node_, epoch_.value_or(-1), marker_epoch);
}

}  // namespace squall::scenarios
