#include "broker/control/producer_ids.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "broker/config/config.h"
#include "broker/control/control_plane.h"
#include "broker/node/node_observer.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/runtime/deadline.h"
#include "raft/metadata/links.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

using protocol::ErrorCode;

ErrorCode error_for_producer(ErrorCode rejection) {
  return rejection == ErrorCode::unknown_server_error ? rejection : ErrorCode::coordinator_load_in_progress;
}

// The metadata of ZooKeeper mode omits the brokers that are down.
bool has_foreign_producer_ids(const raft::MetadataImage& image, const BrokerConfig& config) {
  return config.uses_znodes() || image.brokers.size() > (image.brokers.contains(config.node_id) ? 1U : 0U) ||
         !raft::link_names(image).empty();
}

std::expected<ProducerId, ErrorCode> ProducerIds::next() {
  constexpr Duration patience = std::chrono::seconds{5};
  const Instant deadline = runtime::deadline_in(world_, patience);
  // The client asks again after either: without a controller, nobody waits for longer than for one answer.
  if (rejects_next_ ? !turn_.try_lock() : !turn_.lock_until(deadline))
    return std::unexpected(ErrorCode::coordinator_load_in_progress);
  const std::lock_guard lock{turn_, std::adopt_lock};
  if (left_ == 0) {
    protocol::AllocateProducerIdsRequest request;
    request.broker_id = self_.value();
    request.broker_epoch = control_.broker_epoch();
    const auto block = control_.ask(request, deadline);
    if (!block) {
      reached<"broker: no producer id can be had from the controller">();
      return std::unexpected(ErrorCode::coordinator_load_in_progress);
    }
    if (block->error_code != 0) return std::unexpected(error_for_producer(static_cast<ErrorCode>(block->error_code)));
    if (block->producer_id_len <= 0) return std::unexpected(ErrorCode::unknown_server_error);  // 2^63 ids are used up
    next_ = block->producer_id_start;
    left_ = block->producer_id_len;
    if (observer_ != nullptr) observer_->producer_ids_received(next_, left_);
    is_checked_ = false;
  }
  if (!is_checked_) {
    const std::int64_t end = next_ + left_;
    const std::optional<std::int64_t> used = highest_used_ ? highest_used_(next_, end) : -1;
    if (!used) return std::unexpected(ErrorCode::coordinator_load_in_progress);
    is_checked_ = true;
    next_ = std::max(next_, *used + 1);
    left_ = end - next_;
    if (std::exchange(rejects_next_, false) || left_ == 0) return std::unexpected(ErrorCode::coordinator_load_in_progress);
    reached<"regression: own: a first request waits instead of failing">();
  }
  SQUALL_ASSERT(left_ > 0, "a producer id comes from an allocated block");
  --left_;
  return ProducerId{next_++};
}

}  // namespace squall::broker
