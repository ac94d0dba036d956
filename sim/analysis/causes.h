// The cause of a run's worst harm, from its record. reports/run/cause_text.h has the wording.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sim/analysis/harm.h"
#include "sim/analysis/waits.h"
#include "sim/record/events.h"

namespace squall::scenarios {

struct Bottleneck {
  Obstacle resource{};
  ResourceShares users{};       // empty if a fault has stalled it
  std::size_t other_nodes = 0;  // on which the same resource was exhausted
  std::optional<Instant> credits_ran_out{};
};

// The partition with the most lag gets far more than an even share of its topic's records.
struct LagSkew {
  std::string partition{};
  std::int64_t percent = 0;
  std::int64_t partitions = 0;
};

// A producer whose settings have turned a wait into duplicates or failed sends.
struct ExposedProducer {
  enum class Kind : std::uint8_t { not_idempotent, few_retries };

  Kind kind{};
  std::size_t workload = 0;
};

struct HarmCause {
  enum class Kind : std::uint8_t {
    // Clients waited for it.
    awaited_faults,
    overload,
    full_disk,
    fatal_error,
    long_poll,
    expired_locks,
    consumer_work,
    stopped_client,
    open_transaction,
    small_requests,
    // The settings reject or delete the records at once.
    large_records,
    old_timestamps,
    // It only came before the harm.
    earlier_faults,
    earlier_exit,
    no_fault,
  };

  Kind kind = Kind::no_fault;
  // In order. Unless the kind is about faults, they were only active at the time.
  std::vector<RecordIndex> faults{};
  std::optional<Bottleneck> bottleneck{};
  std::optional<Shortage> shortage{};
  std::optional<LagSkew> skew{};
  std::optional<ExposedProducer> producer{};
  std::string topic{};  // of large records or old timestamps
  std::optional<LossCause> loss{};
  std::optional<RecordedEvent> election{};  // that lost the records
  bool is_of_check = false;                 // a guarantee has failed, which no load or setting excuses
  bool has_idle_faults = false;             // faults came before the harm, but slowed no thread
  std::vector<WaitPart> totals{};           // if the harm consists of many waits
  WaitSubject::Kind totals_of = WaitSubject::Kind::write;
  Instant focus_at{};  // the moment that shows it best
  std::optional<EventSubject> focus_subject{};

  [[nodiscard]] bool is_measured() const { return kind < Kind::earlier_faults; }
};

// `waits` are the run's long waits. Without `kind`, the harm is that of a cluster link.
[[nodiscard]] HarmCause cause_of_harm(std::optional<HarmKind> kind, const Plan& plan, const RunResult& result,
                                      std::span<const LongWait> waits);

}  // namespace squall::scenarios
