#include "sim/features/records/producer_churn.h"

#include <algorithm>

#include "core/protocol/messages/init_producer_id.h"
#include "core/runtime/deadline.h"

namespace squall::scenarios {

ProducerChurn::ProducerChurn(runtime::World& world, client::Producer& producer, Duration interval)
    : world_{world}, producer_{producer}, interval_{interval}, id_taken_{world} {
  fetcher_ = runtime::start_task(world, "producer churn", [this] { fetch_ids(); });
}

void ProducerChurn::before_record() {
  const Instant now = world_.now();
  // Half an interval keeps timer jitter from skipping a producer when there is one for each record.
  if (!due_) due_ = now + interval_ / 2;
  if (now < *due_ || ids_.empty()) return;
  due_ = std::max(*due_ + interval_, now - std::chrono::seconds{1});
  producer_.continue_as(ids_.front());
  ids_.pop_front();
  id_taken_.notify_all();
}

// Keeps 100 ms of ids in stock. The requests have their own connection, because a broker responds in order, and a Produce
// request may wait for replication.
void ProducerChurn::fetch_ids() {
  const std::int64_t stock = std::clamp<std::int64_t>(std::chrono::milliseconds{100} / interval_, 1, 1'000);
  client::Cluster cluster{world_, producer_.cluster().options()};
  protocol::InitProducerIdRequest request;
  request.transactional_id.reset();
  request.transaction_timeout_ms = INT32_MAX;
  for (std::uint32_t failures = 0;;) {
    id_taken_.wait([&] { return std::ssize(ids_) < stock; });
    const Instant deadline = runtime::deadline_in(world_, cluster.options().connection.request_timeout);
    if (const auto connection = cluster.any_connection(deadline)) {
      if (const auto response = (*connection)->call(request, deadline); response && response->error_code == 0) {
        ids_.emplace_back(response->producer_id);
        failures = 0;
        continue;
      }
      if (failures > 0) (*connection)->close();  // try another broker
    }
    (void)cluster.wait_before_retry(++failures, end_of_time);
  }
}

}  // namespace squall::scenarios
