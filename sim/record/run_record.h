// The facts of one run, from which its causes are measured. It has no wording: names and a server's own error are only copied.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "sim/record/wait.h"
#include "sim/scenario/language/vocabulary.h"
#include "sim/world/ledger.h"

namespace squall::scenarios {

// One injection of a fault, or one operator step.
struct RecordedFault {
  FaultKind kind{};
  std::string name{};
  Instant begin{};
  Instant end = end_of_time;
  std::vector<RecordIndex> nodes{};  // its targets, or one side of its links
  std::vector<RecordIndex> peers{};  // the other side
  sim::FaultId first_id = 0;         // its entries in the fault statistics
  sim::FaultId last_id = 0;
  bool is_of_workload = false;  // a workload's key has asked for it, and is its name
  bool is_by_load = false;      // a long collection, or an exit for lack of memory

  [[nodiscard]] bool is_active(Instant at) const { return begin <= at && at < end; }
  [[nodiscard]] bool is_on(RecordIndex node) const;
  [[nodiscard]] bool is_between(RecordIndex one, RecordIndex other) const;
};

// A server has exited by itself, or failed to start. Repetitions of its last error are only counted.
struct RecordedExit {
  RecordIndex node = 0;
  Instant first{};
  Instant last{};
  std::string error{};
  bool is_at_start = false;
  std::int64_t count = 1;
};

// A liveness probe has stopped a server that was still starting.
struct ProbeStop {
  RecordIndex node = 0;
  Instant at{};
  bool was_loading_logs = false;  // never set for a server program, which cannot be inspected
};

// The times of a group's events: the latest, or all in order.
struct RecordedGroup {
  Instant rebalance_began{};
  Instant poll_timed_out{};
  std::vector<Instant> became_stable{};
  std::vector<Instant> sessions_expired{};
  std::vector<Instant> members_left{};

  [[nodiscard]] bool is_rebalancing() const {
    return rebalance_began > (became_stable.empty() ? Instant{} : became_stable.back());
  }
};

struct TransactionTimeout {
  Instant at{};
  std::string transactional_id{};
};

// For whom a server works.
struct ResourceUser {
  enum class Kind : std::uint8_t { workload, client, replication, reassignment, catch_up, files, topic, background };

  Kind kind = Kind::background;
  RecordIndex index = 0;  // of the workload, a real client's node, the fault before a catch-up, or the plan's topic
  bool reads_disk = false;

  auto operator<=>(const ResourceUser&) const = default;
};
using ResourceShares = std::map<ResourceUser, std::int64_t>;

// Whether reads that missed the page cache are a large part of a disk's work.
[[nodiscard]] bool misses_page_cache(const ResourceShares& users);

// The first time that a server ran out of something.
struct Shortage {
  enum class Kind : std::uint8_t { descriptors, disk_space };

  Kind kind{};
  RecordIndex node = 0;
  Instant at{};
  ResourceShares users{};  // its open files and its connections by their other end, or the bytes of each topic
};

struct WaitSpan {
  Instant begin{};
  Instant end{};
  Wait wait{};
  WaitEnd ended_by = WaitEnd::other;
  ResourceShares users{};  // if the obstacle is a resource
};

// Whose waits they are.
struct WaitSubject {
  enum class Kind : std::uint8_t { write, read, lag, commit, write_operation, read_operation };

  Kind kind = Kind::write;
  std::string topic{};
  std::int32_t partition = -1;          // -1: all that the workload uses
  RecordIndex workload = not_recorded;  // none: the state of the partition itself, for any client
  RecordIndex client = not_recorded;    // none: all of the workload's

  auto operator<=>(const WaitSubject&) const = default;
};

// The events that a feedback loop repeats. A call is the work of one caller of a fleet.
enum class Repeated : std::uint8_t { call, caller_retry, admin_timeout };

struct RunRecord {
  static constexpr std::size_t exits_max = 10'000;

  std::vector<RecordedFault> faults;  // by their begin
  std::vector<RecordedExit> exits;
  std::vector<ProbeStop> probe_stops;
  std::map<std::string, RecordedGroup, std::less<>> groups;
  std::map<RecordIndex, Instant> disk_full_at;  // by server: when it last reported that
  std::vector<Shortage> shortages;
  std::int64_t page_cache_bytes = 0;
  std::vector<TransactionTimeout> transaction_timeouts;
  std::vector<std::string> node_names;
  bool has_waits = false;  // they are measured only if a report is wanted
  std::map<WaitSubject, std::vector<WaitSpan>> waits;
  // These three are recorded with the waits.
  Instant load_began{};
  std::optional<Instant> load_ended;                              // when the heal began
  std::map<std::pair<Repeated, Instant>, std::int64_t> repeated;  // by the second

  void count(Repeated event, Instant at);
  [[nodiscard]] std::int64_t count_since(Repeated event, Instant from) const;
  void add_exit(RecordIndex node, Instant at, const std::string& error, bool is_at_start);
  // The heal ends all faults. An operator step goes on.
  void end_faults(Instant at);
  // Each returns `not_recorded` if there is none.
  [[nodiscard]] RecordIndex last_exit_of(RecordIndex node) const;
  [[nodiscard]] RecordIndex fault_with_id(sim::FaultId id) const;
};

}  // namespace squall::scenarios
