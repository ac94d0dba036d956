// The impact of a run: what its clients experienced, whether or not Kafka permits it. docs/reference/impact.md defines each
// figure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "sim/verdict/impact/cluster_impact.h"
#include "sim/verdict/impact/link_impact.h"
#include "sim/verdict/impact/transaction_counts.h"
#include "sim/verdict/waiver_ledger.h"

namespace squall::scenarios {

// Shorter waits count towards the longest outage, but are not listed one by one.
inline constexpr Duration listed_outage_min = std::chrono::milliseconds{500};

// The verdict names a lag of this length.
inline constexpr Duration long_lag_min = std::chrono::minutes{1};

// Nearest-rank percentiles, one sample per record or operation.
struct LatencySummary {
  std::int64_t count = 0;
  Duration p50{};
  Duration p99{};
  Duration max{};
};

struct AcksLatency {
  std::string acks;
  LatencySummary produce;
  LatencySummary end_to_end;
};

struct Lag {
  std::int64_t records = 0;
  Duration time{};  // age of the oldest record that waits

  // Combines two partitions at one moment.
  void add(const Lag& other) { *this = {records + other.records, std::max(time, other.time)}; }
  // Combines two moments.
  void keep_max(const Lag& other) { *this = {std::max(records, other.records), std::max(time, other.time)}; }
};

enum class LossCause : std::uint8_t {
  acks0,
  acks1_truncation,
  unclean_election,
  power_cut,
  disk_wipe,
  disk_error,
  corruption,
  unexplained,
  broker_lost,
};

// Acknowledged records of one partition that were lost together.
struct Loss {
  std::string partition;
  std::int64_t first_offset = -1;  // -1: the producer was given no offsets
  std::int64_t last_offset = -1;
  std::int64_t records = 0;
  LossCause cause = LossCause::unexplained;
  Instant first_acked{};
  Instant last_acked{};
  Instant at{};  // when the loss was detected
};

// Records that were deleted before a consumer read them.
struct Expiry {
  std::string consumer;
  std::string partition;
  std::int64_t first_offset = 0;
  std::int64_t last_offset = 0;
  Instant at{};

  [[nodiscard]] std::int64_t records() const { return last_offset - first_offset + 1; }
};

enum class SkipCause : std::uint8_t {
  offsets_expired,
  offsets_lost,
  no_committed_offset,
  out_of_range,
  corrupt_batch,
  new_partition,
  delivery_limit,  // of a share group; this is no offset reset
};

// Records that were in the log when an offset reset moved a consumer past them. In real units, also in a scaled run.
struct Skip {
  std::string consumer;
  std::string partition;
  std::int64_t first_offset = 0;
  std::int64_t last_offset = 0;
  SkipCause cause = SkipCause::no_committed_offset;
  Instant at{};

  [[nodiscard]] std::int64_t records() const { return last_offset - first_offset + 1; }
};

// The offset resets with one cause that moved a consumer back. In real units, like `Backlog`.
struct Reread {
  std::string consumer;
  SkipCause cause = SkipCause::out_of_range;
  Instant at{};  // of the first
  std::int64_t records = 0;
};

// Records that a consumer had not read when the run ended.
struct Backlog {
  std::string consumer;
  std::int64_t records = 0;
  std::int64_t records_per_second = 0;    // by which it was shrinking
  std::optional<Instant> expected_end{};  // at that rate
};

enum class OutageKind : std::uint8_t { write, read };

struct Outage {
  std::string partition;
  OutageKind kind = OutageKind::write;
  Instant begin{};
  Instant end{};
  std::string workload{};          // set for the outage of an `Operation`, whose `partition` may be a topic or a path
  std::string group{};             // set for the read outage of a real client's group
  std::size_t workload_index = 0;  // if `workload` is set
  // These three fields describe `group`.
  std::vector<std::string> member_nodes{};
  Duration session_timeout{};
  std::vector<std::string> transactional_ids{};  // of its members, and of the real clients that write the topic

  [[nodiscard]] Duration length() const { return end - begin; }
};

// The measured operations of the workload kinds other than produce and consume.
enum class Operation : std::uint8_t {
  transaction,
  committed_read,
  table_write,
  table_restore,
  admin_change,
  admin_query,
  znode_request,
};

struct OperationImpact {
  std::string workload;
  Operation operation = Operation::transaction;
  std::int64_t failed = 0;
  Duration outage{};  // the longest of any client
  LatencySummary latency{};
};

struct ClientErrorCount {
  std::string name;    // Kafka's
  std::string client;  // "producer" or "consumer"
  std::int64_t count = 0;
  std::int64_t omitted = 0;       // in a scaled run: the further records that a producer would have rejected with this error
  std::int64_t failed_sends = 0;  // the records whose last error it was

  [[nodiscard]] std::int64_t real_count() const { return count + omitted; }
};

// A period in which records of produce workloads failed. Others may have been acknowledged meanwhile.
struct FailedSends {
  Instant begin{};
  Instant end{};
  std::int64_t records = 0;  // in real units
};

struct Load {
  std::int64_t records = 0;  // acknowledged
  std::int64_t bytes = 0;    // of their values
};

struct PartitionImpact {
  std::string partition;
  Load load{};
  std::int64_t lost = 0;
  std::int64_t duplicated = 0;
  Duration write_outage{};
  Duration read_outage{};
  Lag lag{};
};

struct BrokerImpact {
  std::int32_t broker = 0;
  Load load{};
  Lag lag{};
};

// A consumer group, or a consume workload without a group.
struct ConsumerImpact {
  std::string consumer;
  std::int64_t records = 0;
  std::int64_t redelivered = 0;
  std::int64_t expired = 0;
  Lag lag{};
  std::map<SkipCause, std::int64_t> skipped{};  // records, in real units
};

// A group's longest time without commits.
struct CommitGap {
  std::string group;
  Duration length{};
  Instant begin{};
};

struct MemberImpact {
  std::string consumer;
  std::string member;
  std::int64_t records = 0;
  Lag lag{};
};

struct RebalanceCount {
  std::string group;
  std::string reason;
  std::int64_t count = 0;
  Instant first{};
};

// Totals over all table workloads.
struct TableImpact {
  std::int64_t keys = 0;
  std::int64_t keys_lost = 0;      // the final restore lacks their last acknowledged write
  std::int64_t keys_returned = 0;  // a restore returned them after their deletion
  bool complete = true;            // every partition has had its final restore
};

// A disk that filled without a fault.
struct FullDisk {
  std::string node;
  Instant at{};
};

// The waivers of one rule in one cluster.
struct Waiver {
  std::vector<std::string_view> checks;
  std::string subject;
  std::string reason;
  std::string_view rule{};
  std::string cluster{};
  std::uint64_t opened = 0;
  std::uint64_t comparisons = 0;
  std::uint64_t anomalies = 0;
  std::vector<WaiverRecord> records{};  // a sample; those with anomalies come first
};

// The counts that a feature reports for one of its subjects, such as a group. All views are literals.
struct FeatureFigures {
  struct Count {
    std::string_view key;    // in JSON
    std::string_view words;  // after the number
    std::int64_t value = 0;
  };
  std::string_view key;    // of the JSON list that has all subjects
  std::string_view label;  // of the report's row
  std::string subject;
  std::vector<Count> counts;
};

struct Impact {
  bool complete = false;  // the final read covered every partition; otherwise loss and duplicates are lower bounds
  std::int64_t records_acked = 0;
  std::int64_t records_preloaded = 0;
  std::int64_t records_lost = 0;
  std::int64_t records_duplicated = 0;
  std::int64_t records_redelivered = 0;
  std::int64_t records_expired = 0;
  std::int64_t records_failed = 0;
  std::optional<std::int64_t> records_unsent;   // empty unless a produce workload runs at a rate
  std::optional<std::int64_t> records_skipped;  // in real units; empty without a consume workload
  Duration write_outage{};                      // the longest of any partition or operation
  Duration read_outage{};
  Lag lag;  // the highest of any consumer, over all its partitions
  LatencySummary produce_latency;
  LatencySummary end_to_end_latency;
  std::optional<TransactionCounts> transactions;  // if a workload has any
  std::optional<TableImpact> tables;              // likewise
  std::optional<LinkImpact> link;
  ClusterImpact cluster;
  std::vector<PartitionIncrease> added_partitions;
  ServerLoss server_loss;
  std::vector<AcksLatency> latency_by_acks;
  std::vector<OperationImpact> operations;
  std::vector<Loss> losses;
  std::vector<Expiry> expired;
  std::vector<Skip> skipped;
  std::vector<Reread> rereads;
  std::vector<Backlog> backlogs;
  std::vector<FullDisk> full_disks;  // the earliest first
  std::vector<Outage> outages;
  std::vector<ClientErrorCount> errors;
  std::vector<PartitionImpact> partitions;
  std::vector<BrokerImpact> brokers;
  std::vector<ConsumerImpact> consumers;
  std::vector<MemberImpact> members;
  std::vector<CommitGap> commit_gaps;
  std::vector<RebalanceCount> rebalances;
  std::vector<Waiver> waived;
  std::vector<std::string> notes;
  std::int64_t scale = 1;              // run.scale
  std::vector<std::string> distorted;  // the JSON keys of the figures that scaling distorts
  bool has_real_clients = false;
  bool was_load_shed = false;  // an overload outlasted the heal, so recovery times are lower bounds
  // Copies of real clients' records that no retry or resend explains. They may be duplicates, or equal by design.
  std::int64_t records_ambiguous = 0;
  std::vector<FailedSends> failed_sends;
  // The longest that a record would have waited if it had been committed just before a read outage.
  Duration stranded_record_wait{};
  std::vector<FeatureFigures> features;
};

// The stable name for programs, and a clause for people.
[[nodiscard]] std::string_view to_string(LossCause cause);
[[nodiscard]] std::string_view describe(LossCause cause);
[[nodiscard]] std::string_view to_string(SkipCause cause);
[[nodiscard]] std::string_view describe(SkipCause cause);
[[nodiscard]] std::string_view to_string(Operation operation);
[[nodiscard]] OutageKind outage_kind_of(Operation operation);
// "3208 acknowledged records lost at offsets 600-3807"
[[nodiscard]] std::string describe(const Loss& loss);

// The error with which most sends failed, or null. Errors that a retry overcame do not count.
[[nodiscard]] const ClientErrorCount* main_send_error(const Impact& impact);
[[nodiscard]] Duration time_of_failed_sends(const Impact& impact);

// Empty without a group.
[[nodiscard]] std::optional<Duration> longest_commit_gap(const Impact& impact);

// One line for a verdict: "3208 of 5002 acknowledged records lost; longest write outage 10.2s".
[[nodiscard]] std::string summary_of(const Impact& impact);
[[nodiscard]] std::string summary_of(const TransactionCounts& counts);

// A time to three significant digits.
[[nodiscard]] std::string show_rounded(Duration time);
// Likewise, and from an hour on also in hours or days: "5000s (1.4h)".
[[nodiscard]] std::string show_long_time(Duration time);

[[nodiscard]] LatencySummary summarize(std::vector<Duration> samples);

}  // namespace squall::scenarios
