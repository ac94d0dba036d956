// Between two episodes, writes to each partition and reads all its records. The checks treat it as one more consumer.
#pragma once

#include <optional>
#include <string>

#include "core/client/consumer.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/records/history/history_checks.h"

namespace squall::scenarios {

class InterimRead {
 public:
  InterimRead(ClusterRun& run, HistoryChecks& checks) : run_{run}, checks_{checks} {}

  // Advances the run. Returns the first problem for which no check has failed yet.
  [[nodiscard]] std::optional<std::string> run(Duration limit);

 private:
  // Returns the rest of a sentence about the partition's problem, or an empty text.
  [[nodiscard]] std::string_view read(runtime::World& world, client::Consumer& consumer, PartitionId id, Instant deadline);
  void report(PartitionId id, std::span<const client::ConsumedRecord> records, ReadSession& session);

  ClusterRun& run_;
  HistoryChecks& checks_;
  std::optional<std::string> problem_;
};

}  // namespace squall::scenarios
