// The transactional ids of one partition of `__transaction_state`, as a pure state machine (docs/internals/transactions.md).
//
// A step changes the state at once and returns the records that describe the change. Replies and markers name the position
// that must be committed first. If the records are lost, the caller discards the state machine and loads a new one.
//
// Invariant: a request that gets an error has changed nothing, except that InitTransactions aborts an ongoing transaction.
// Invariant: markers are requested once for each prepared transaction, and only `markers_written` completes it.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/transactions/core/types.h"

namespace squall::broker {

class TransactionCoordinator {
 public:
  explicit TransactionCoordinator(const TransactionConfig& config) : config_{config} {}

  // ---- loading ----
  // A null `value` is a tombstone.
  void replay(const std::string& id, const protocol::TransactionLogValue* value);
  // Requests the markers of the transactions that an earlier coordinator prepared.
  [[nodiscard]] TransactionEffects loaded(const TransactionMoment& at);

  // ---- steps ----
  // Every request gets one reply, from this step or a later one.
  [[nodiscard]] TransactionEffects step(const TransactionMoment& at, CoordinatorRequestId request_id,
                                        TransactionRequest request);
  [[nodiscard]] TransactionEffects markers_written(const TransactionMoment& at, const std::string& id);
  // Aborts and expires one slice of ids. The deadline stays due while more are left.
  [[nodiscard]] TransactionEffects tick(const TransactionMoment& at);
  [[nodiscard]] Instant next_deadline() const;

  // ---- state, including what is not committed yet ----
  // Null if the id is unknown.
  [[nodiscard]] const TransactionMetadata* find(const std::string& id) const;
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const auto& [id, entry] : entries_) visit(id, entry.metadata);
  }
  [[nodiscard]] const std::set<std::string>& open_ids() const { return open_; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] std::size_t open_count() const { return open_.size(); }
  [[nodiscard]] CoordinatorPosition position() const { return position_; }

  // A request that waits for a prepared transaction to complete.
  struct Held {
    CoordinatorRequestId request_id = 0;
    TransactionRequest request;
    Instant until{};
  };
  struct Entry {
    TransactionMetadata metadata;
    CoordinatorPosition position = loaded_position;  // of its last record
    std::vector<Held> held;                          // in order of arrival
    Instant ongoing_since{};                         // when this coordinator began or loaded the transaction
  };
  [[nodiscard]] const std::map<std::string, Entry, std::less<>>& entries() const { return entries_; }

 private:
  // The context of a step for one transactional id.
  struct Step {
    const TransactionMoment& at;
    TransactionEffects& effects;
    const std::string& id;
    Entry* entry = nullptr;  // null if the id is unknown
    ProducerId unused_id = no_producer;
  };
  // No response: the request is held.
  using Decision = std::optional<TransactionResponse>;
  using Cause = TransactionChange::Cause;

  void decide(const TransactionMoment& at, Held request, TransactionEffects& effects);
  Decision handle(Step& step, const InitTransactions& request);
  Decision handle(Step& step, const AddToTransaction& request);
  Decision handle(Step& step, const EndTransaction& request);
  static Decision handle(Step& step, const VerifyInTransaction& request);
  static Decision handle(Step& step, const DescribeTransaction& request);

  // ---- init_producer.cc ----
  TransactionResponse create_id(Step& step, const InitTransactions& request);
  TransactionResponse bump_epoch(Step& step, const InitTransactions& request);

  // ---- end_transaction.cc ----
  TransactionResponse end_keeping_epoch(Step& step, const EndTransaction& request);
  TransactionResponse end_bumping_epoch(Step& step, const EndTransaction& request);
  TransactionResponse repeat_end(Step& step, const EndTransaction& request);
  void abort_and_fence(Step& step, Cause cause);
  void prepare(Step& step, TransactionMetadata next, bool commit, Cause cause);
  void complete(Step& step);
  static void request_markers(Step& step);

  // Replaces the state of `step.entry`, and writes its record.
  void store(Step& step, TransactionMetadata next, Cause cause = Cause::progress);
  void reject_overdue(const TransactionMoment& at, TransactionEffects& effects);
  void abort_timed_out(const TransactionMoment& at, TransactionEffects& effects);
  void expire_ids(const TransactionMoment& at, TransactionEffects& effects);

  TransactionConfig config_;
  std::map<std::string, Entry, std::less<>> entries_;
  std::set<std::string> holding_;  // the ids with held requests
  std::set<std::string> open_;     // the ids with an open transaction
  std::string expire_from_;        // the next id of an expiration check in slices
  CoordinatorPosition position_ = loaded_position;
  CoordinatorPosition last_tombstone_ = loaded_position;
  Instant next_hold_check_ = end_of_time;
  Instant next_timeout_check_ = end_of_time;
  Instant next_expiration_check_ = end_of_time;
};

}  // namespace squall::broker
