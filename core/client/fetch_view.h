// How fetching goes in a consumer of any kind, for an observer. No method waits or changes anything.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "core/client/request_state.h"
#include "core/client/topic_partition.h"

namespace squall::client {

class Cluster;

// For one assigned partition.
struct FetchState {
  std::uint64_t responses = 0;  // successful fetches since it was assigned, with or without records
  bool awaits_poll = false;     // the next fetch waits until the application has polled buffered records
};
using FetchStateVisitor = std::function<void(const TopicPartition&, const FetchState&)>;

class FetchView {
 public:
  virtual ~FetchView() = default;

  virtual void visit_fetch_states(const FetchStateVisitor& visit) const = 0;
  // Empty if the partition is not assigned.
  [[nodiscard]] virtual std::optional<RequestState> request_state(const TopicPartition& partition) const = 0;
  [[nodiscard]] virtual const Cluster& cluster() const = 0;
};

}  // namespace squall::client
