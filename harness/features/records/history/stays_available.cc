#include "harness/features/records/history/stays_available.h"

#include <fmt/format.h>

#include <algorithm>

#include "harness/scenario/language/value.h"

namespace squall::scenarios {

void StaysAvailable::on_acked(const PartitionHistory& partition, const AckedBatch& batch) {
  if (!possible_ || batch.sent < possible_since_) {
    if (!batch.probe) ++latencies_.excused;
    return;
  }
  const Duration latency = batch.at - batch.sent;
  if (!batch.probe) latencies_.add(latency);
  if (!bounds_.latency_max) return;
  check_.during(batch.sent, batch.at).expect(latency <= *bounds_.latency_max, "latency", partition.subject(), [&] {
    return fmt::format("{} was acknowledged after {}, but at most {} is expected",
                       describe(partition, batch.client, batch.first_sequence, batch.base_offset), show(latency),
                       show(*bounds_.latency_max));
  });
}

void StaysAvailable::sending(std::size_t workload, Instant at) {
  if (workload >= last_ack_.size()) last_ack_.resize(workload + 1);
  last_ack_[workload] = at;
}

void StaysAvailable::stopped(std::size_t workload, Instant at) {
  if (workload >= last_ack_.size() || !last_ack_[workload]) return;
  acknowledged(workload, at);
  last_ack_[workload].reset();
}

void StaysAvailable::acknowledged(std::size_t workload, Instant at) {
  if (workload >= last_ack_.size() || !last_ack_[workload]) return;
  const Duration gap = at - std::max(*last_ack_[workload], possible_since_);
  last_ack_[workload] = at;
  if (!possible_) return;
  longest_gap_ = std::max(longest_gap_, gap);
  if (!bounds_.unavailable_max) return;
  check_.at(at).expect(gap <= *bounds_.unavailable_max, "gap", {}, [&] {
    return fmt::format("workload {} got no acknowledgement for {}, but at most {} is expected", workload + 1, show(gap),
                       show(*bounds_.unavailable_max));
  });
}

void StaysAvailable::possible(bool is, Instant at) {
  if (!healed_at_) suspended_ = suspended(at);
  looked_at_ = at;
  if (is && !possible_) possible_since_ = at;
  possible_ = is;
}

void StaysAvailable::controlled(bool is, bool could, Instant at) {
  lacked_quorum_ |= !could;
  if (uncontrolled_since_ && could) {
    const Duration lasted = at - *uncontrolled_since_;
    const bool told = bounds_.controller_failover && longest_failover_ > *bounds_.controller_failover;
    longest_failover_ = std::max(longest_failover_, lasted);
    if (is) check_.at(at).pass("controller_failover", {});
    if (bounds_.controller_failover && !told && longest_failover_ > *bounds_.controller_failover) {
      check_.at(at).fail("controller_failover", {},
                         fmt::format("there was no active controller for {}, but at most {} is expected", show(lasted),
                                     show(*bounds_.controller_failover)));
    }
  }
  if (is || !could) {
    uncontrolled_since_.reset();
  } else if (!uncontrolled_since_) {
    uncontrolled_since_ = at;
  }
}

void StaysAvailable::works(const PartitionHistory& partition, Instant at) {
  const Duration after = at - healed_at_.value_or(at);
  available_after_ = std::max(available_after_, after);
  const Duration bound = bounds_.after_heal.value_or(Duration::max());
  check_.at(at).expect(after <= bound, "slow_recovery", partition.subject(), [&] {
    return fmt::format("{} became writable and readable only {} after the heal, but at most {} is expected", partition.name(),
                       show(after), show(bound));
  });
}

void StaysAvailable::never_worked(const PartitionHistory& partition, Instant at) {
  check_.at(at).fail("no_recovery", partition.subject(),
                     fmt::format("{} did not become writable and readable within {} after the heal", partition.name(),
                                 show(at - healed_at_.value_or(at))));
}

void StaysAvailable::stands_still(std::string_view client, std::string_view lacks, Instant at, const Subject& subject) {
  check_.at(at).fail("no_progress", subject, fmt::format("{} makes no progress after the heal: {}", client, lacks));
}

}  // namespace squall::scenarios
