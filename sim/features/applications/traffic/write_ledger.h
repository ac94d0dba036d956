// The writes of outside clients to one partition, and their comparison with the log at the end of the run.
//
// It keeps 4 bytes per acknowledged record and 56 per batch, until retention has deleted them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "sim/features/applications/traffic/retry_chains.h"
#include "sim/targets/logged_batch.h"
#include "sim/verdict/impact/write_outages.h"

namespace squall::scenarios {

// Numbers the transactions of all outside clients, from 1.
using TransactionSerial = std::uint32_t;
using CommittedTransactions = std::vector<bool>;  // by serial

// The leader's log after the cluster has recovered.
struct FinalLog {
  struct Election {
    Instant at{};
    bool unclean = false;
  };

  std::int64_t start = 0;
  std::int64_t end = 0;
  std::vector<LoggedBatch> batches{};
  std::vector<Election> elections{};  // oldest first
  bool is_replicated = true;
  LossCause storage_fault = LossCause::unexplained;
};

// Empty if the log cannot be read.
using FinalLogReader = std::function<std::optional<FinalLog>(const NamedPartition&)>;

struct SentRecord {
  std::uint64_t content = 0;  // `content_digest`
  std::int64_t timestamp_ms = 0;
};

struct SentBatch {
  const ClientActivity* client = nullptr;
  TrafficConnectionId connection = 0;
  std::int16_t acks = 0;
  bool is_idempotent = false;
  TransactionSerial transaction = 0;  // 0: none
  std::int64_t value_bytes = 0;
  std::vector<SentRecord> records;                         // not empty
  std::pair<std::int64_t, std::int16_t> producer{-1, -1};  // id and epoch
  std::int32_t sequence = -1;
};

struct StoredCopy;

class WriteLedger {
 public:
  struct Acknowledged {
    Load load;
    Duration latency{};  // since the first attempt
  };

  // Returns the batch's serial. Unless acks is 0, one call of `acknowledged` or `failed` with it follows.
  std::uint64_t sent(SentBatch batch, Instant now);
  // `base_offset` is -1 if the broker did not tell it.
  Acknowledged acknowledged(std::uint64_t serial, std::int64_t base_offset, Instant now);
  // `is_final`: the error is one that clients pass to the application.
  void failed(std::uint64_t serial, bool is_final, Instant now);
  void disconnected(TrafficConnectionId connection);
  // Frees the entries of deleted records from time to time.
  void log_starts_at(std::int64_t offset, const CommittedTransactions& committed);
  void topic_deleted(const CommittedTransactions& committed);

  [[nodiscard]] bool needs_log() const {
    return !acked_.empty() || !unconfirmed_.empty() || !by_content_.empty() || !unacked_.empty();
  }
  // `log` is null if it could not be read, or is not needed.
  // A record without a key may be resent to another partition, so the caller compares `keyless` for the whole topic.
  void report(const NamedPartition& name, const FinalLog* log, const CommittedTransactions& committed, Instant now,
              FindingLog& findings, Impact& impact, std::vector<StoredCopy>& keyless) const;

 private:
  struct Writer {
    const ClientActivity* client = nullptr;
    std::int16_t acks = 0;
    std::int64_t in_flight = 0;
    std::optional<Instant> waiting_since{};
    Instant failed_at{};
    // These fields describe the last acknowledged batch.
    Instant acked_at{};
    Instant acked_batch_sent{};
    std::int64_t acked_timestamp_ms = -1;
    TrafficConnectionId connection = 0;
    bool lost_connection = false;
  };

  struct InFlight {
    SentBatch batch;
    std::uint32_t writer = 0;
    Instant sent{};
    Instant first_sent{};
    bool in_doubt = false;
  };

  struct AckedBatch {
    std::int64_t base = 0;
    std::size_t first_digest = 0;  // index in `digests_`
    std::int32_t count = 0;
    std::uint32_t writer = 0;
    TransactionSerial transaction = 0;
    Instant at{};
    std::uint64_t serial = 0;
    bool was_slow = false;
    std::pair<std::int64_t, std::int16_t> producer{};
    std::int32_t sequence = -1;
  };

  // The last failed attempt to write a record that has no acknowledgement.
  struct Unacked {
    const ClientActivity* client = nullptr;
    Instant sent{};
    std::uint64_t serial = 0;
    std::pair<std::int64_t, std::int16_t> producer;
    std::int32_t sequence = -1;
    TransactionSerial transaction = 0;
    bool is_final = false;
  };

  // The first acknowledged batch of a producer id and epoch.
  struct FirstBatch {
    std::int32_t sequence = 0;
    std::uint64_t serial = 0;
  };

  // A record sent with acks=0.
  struct Unconfirmed {
    std::uint64_t content = 0;
    std::uint32_t writer = 0;
    Instant at{};
  };

  struct WriterLoss {
    std::uint32_t writer = 0;
    Loss loss;
  };

  // A record of the final log, and the acknowledgement that accounts for it.
  struct Stored {
    const LoggedRecord* record = nullptr;
    bool is_visible = true;  // neither a marker nor aborted
    const AckedBatch* acked = nullptr;
  };

  // The base offsets that were acknowledged for two different batches with one sequence number. In write_audit.cc.
  [[nodiscard]] std::set<std::int64_t> offsets_of_reused_sequences() const;

  // write_ledger.cc
  [[nodiscard]] std::uint32_t writer_of(const SentBatch& batch);
  [[nodiscard]] static Instant estimate_creation(const Writer& writer, const SentBatch& batch, Instant now);
  [[nodiscard]] static RetryChains::Carrier carrier_of(std::uint64_t serial, const InFlight& flight);
  [[nodiscard]] static std::uint64_t timed_digest(std::uint64_t content, std::int64_t timestamp_ms);
  void put_in_doubt(std::uint64_t serial, InFlight& flight);
  void forget_below(std::int64_t offset, const CommittedTransactions& committed);

  // write_audit.cc
  static void add_loss(std::vector<WriterLoss>& losses, std::uint32_t writer, std::int64_t offset, Instant acked);
  // Checks the batches that end at or below `limit`. `stored` is what remains of the offsets below `log_end`.
  void find_losses(std::int64_t limit, std::span<Stored> stored, std::int64_t log_end, const CommittedTransactions& committed,
                   std::vector<WriterLoss>& losses) const;
  // Returns the number of records that retention or compaction leaves undecided.
  std::int64_t find_unconfirmed_losses(const FinalLog& log, std::span<const Stored> stored,
                                       std::vector<WriterLoss>& losses) const;
  [[nodiscard]] static bool is_stranger(const Stored& copy, const RetryChains::Chain& chain);
  [[nodiscard]] bool repeats_content(std::span<const Stored> stored) const;
  [[nodiscard]] const RetryChains::Chain* chain_of(const LoggedRecord& record, bool needs_time) const;
  // Returns the offsets of the extra copies.
  std::set<std::int64_t> report_duplicates(const std::string& name, std::span<const Stored> stored, FindingLog& findings) const;
  void report_outages(PartitionImpact& partition, Instant now, Impact& impact) const;

  // write_anomalies.cc
  void report_reordering(const std::string& name, std::span<const Stored> stored, FindingLog& findings) const;
  void list_copies(std::span<const Stored> stored, const std::set<std::int64_t>& retried, std::size_t partition,
                   std::vector<StoredCopy>& keyed, std::vector<StoredCopy>& keyless) const;
  void report_unacked(const std::string& name, std::span<const Stored> stored, const CommittedTransactions& committed,
                      FindingLog& findings) const;

  std::vector<Writer> writers_;
  std::map<std::uint64_t, InFlight> in_flight_;  // by serial
  std::uint64_t next_serial_ = 1;
  std::uint64_t first_fresh_serial_ = 1;  // the batches in flight below it are in doubt
  std::deque<AckedBatch> acked_;
  std::deque<std::uint32_t> digests_;
  std::deque<Unconfirmed> unconfirmed_;
  std::int64_t undecided_ = 0;  // records that were dropped from `unconfirmed_`
  std::size_t prune_at_ = 0;    // a number of entries
  std::vector<WriterLoss> pruned_losses_;
  // kafkajs gives a retry a new timestamp, so the content must do. Where an application repeats content, it does not.
  RetryChains by_content_;
  RetryChains by_content_and_time_;
  std::map<std::uint64_t, Unacked> unacked_;  // by content
  std::map<std::pair<std::int64_t, std::int16_t>, FirstBatch> first_batches_;
  Load load_;
  OutageLog outages_;
};

}  // namespace squall::scenarios
