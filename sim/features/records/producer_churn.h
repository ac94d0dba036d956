// Imitates an application that keeps creating producers (the key `churn`).
//
// Each new producer gets its id from the cluster and starts its sequences at 0, so brokers keep state for every one. The
// producers share one client's connections and metadata, which keeps millions of them cheap.
#pragma once

#include <deque>
#include <optional>

#include "core/client/producer.h"
#include "core/runtime/condition.h"
#include "core/runtime/task.h"

namespace squall::scenarios {

class ProducerChurn {
 public:
  // `producer` is idempotent, and outlives this object.
  ProducerChurn(runtime::World& world, client::Producer& producer, Duration interval);

  // Starts the next producer if it is due and has an id. Never waits.
  void before_record();

 private:
  void fetch_ids();

  runtime::World& world_;
  client::Producer& producer_;
  Duration interval_;
  std::optional<Instant> due_;
  std::deque<ProducerId> ids_;
  runtime::Condition id_taken_;
  runtime::Task<void> fetcher_;
};

}  // namespace squall::scenarios
