// Every transition and error of the transaction coordinator's state machine.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/slice.h"
#include "broker/transactions/core/transaction_coordinator.h"
#include "core/protocol/framing.h"

namespace squall::broker {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;
using State = TransactionState;

constexpr std::int16_t old_protocol = 0;
constexpr std::int16_t new_protocol = 2;
constexpr std::int32_t timeout_ms = 60'000;

TransactionalProducer producer(std::int64_t id, std::int16_t epoch) { return {ProducerId{id}, ProducerEpoch{epoch}}; }

TransactionPartitions orders(std::set<std::int32_t> indexes) { return {{"orders", std::move(indexes)}}; }

// Drives one transactional id. Producer ids are allocated from 7 on.
struct Transactions : testing::Test {
  Transactions() { reload(); }

  void take(TransactionEffects effects) {
    for (CoordinatorRecord& record : effects.records) log.push_back(std::move(record));
    for (TransactionMarkers& one : effects.markers) markers.push_back(std::move(one));
    for (TransactionReply& reply : effects.replies) EXPECT_TRUE(replies.emplace(reply.request, std::move(reply)).second);
  }
  // A failover: a new state machine replays the log.
  void reload() {
    coordinator = TransactionCoordinator{config};
    markers.clear();
    for (const CoordinatorRecord& record : log) {
      const auto key = std::get<protocol::TransactionLogKey>(protocol::decode_transaction_key(record.key).value());
      if (record.value) {
        const auto value =
            std::get<protocol::TransactionLogValue>(protocol::decode_transaction_value(0, *record.value).value());
        coordinator.replay(key.transactional_id, &value);
      } else {
        coordinator.replay(key.transactional_id, nullptr);
      }
    }
    take(coordinator.loaded(at));
  }
  void start_at_epoch(std::int16_t epoch) {
    config.initial_epoch = ProducerEpoch{epoch};
    reload();
  }
  void pass(Duration time) {
    at.now += time;
    at.wall_ms += to_ms(time);
    if (coordinator.next_deadline() <= at.now) take(coordinator.tick(at));
  }
  void write_markers() { take(coordinator.markers_written(at, id)); }

  using Body = decltype(TransactionRequest::body);
  CoordinatorRequestId send(const Body& body, ProducerId unused = no_producer) {
    take(coordinator.step(at, ++last_request, {id, body, unused}));
    return last_request;
  }
  TransactionResponse ask(const Body& body) {
    const TransactionResponse first = replies.at(send(body)).response;
    return first.needs_producer_id ? replies.at(send(body, ProducerId{next_id++})).response : first;
  }
  // The error of a request that must change nothing.
  ErrorCode rejection(const Body& body) {
    const std::size_t records = log.size();
    const TransactionMetadata before = stored();
    const ErrorCode error = ask(body).error;
    EXPECT_EQ(log.size(), records);
    EXPECT_EQ(stored(), before);
    return error;
  }
  TransactionalProducer init() { return ask(InitTransactions{timeout_ms}).producer; }
  TransactionalProducer begin(std::int16_t version) {
    const TransactionalProducer self = init();
    EXPECT_EQ(ask(AddToTransaction{self, orders({0, 1}), version}).error, ErrorCode::none);
    return self;
  }
  [[nodiscard]] TransactionMetadata stored() const {
    const TransactionMetadata* found = coordinator.find(id);
    return found == nullptr ? TransactionMetadata{} : *found;
  }

  std::string id = "payments";
  TransactionConfig config;
  TransactionMoment at{.now = Instant{}, .wall_ms = 1'000'000, .cluster_version = new_protocol};
  TransactionCoordinator coordinator{config};
  std::vector<CoordinatorRecord> log;
  std::vector<TransactionMarkers> markers;
  std::map<CoordinatorRequestId, TransactionReply> replies;
  CoordinatorRequestId last_request = 0;
  std::int64_t next_id = 7;
};

// ---- InitProducerId ----

TEST_F(Transactions, EachNewProducerGetsTheNextEpochAndFencesItsPredecessor) {
  EXPECT_EQ(init(), producer(7, 0));
  EXPECT_EQ(replies.at(last_request).after, coordinator.position());
  EXPECT_EQ(init(), producer(7, 1));
  EXPECT_EQ(rejection(InitTransactions{timeout_ms, producer(7, 0)}), ErrorCode::producer_fenced);
  EXPECT_EQ(rejection(InitTransactions{timeout_ms, producer(8, 1)}), ErrorCode::producer_fenced);
  EXPECT_EQ(rejection(AddToTransaction{producer(7, 0), orders({0})}), ErrorCode::producer_fenced);
}

TEST_F(Transactions, InvalidTimeoutsAndIdsCreateNothing) {
  for (const std::int32_t timeout : {-1, 0, config.timeout_ms_max + 1}) {
    EXPECT_EQ(rejection(InitTransactions{timeout}), ErrorCode::invalid_transaction_timeout);
  }
  EXPECT_EQ(ask(InitTransactions{config.timeout_ms_max}).error, ErrorCode::none);
  id.assign(32'768, 'x');
  EXPECT_EQ(rejection(InitTransactions{timeout_ms}), ErrorCode::invalid_request);
  EXPECT_EQ(coordinator.size(), 1U);
}

TEST_F(Transactions, ARetriedEpochBumpBumpsOnce) {
  const InitTransactions bump{timeout_ms, init()};
  for (int attempt = 0; attempt < 3; ++attempt) EXPECT_EQ(ask(bump).producer, producer(7, 1));
  EXPECT_EQ(init(), producer(7, 2));
  EXPECT_EQ(rejection(bump), ErrorCode::producer_fenced);
}

TEST_F(Transactions, ANewProducerAbortsTheOngoingTransactionWithOneEpochBump) {
  for (const std::int16_t version : {old_protocol, new_protocol}) {
    at.cluster_version = version;
    const TransactionalProducer zombie = begin(version);
    EXPECT_EQ(ask(InitTransactions{timeout_ms}).error, ErrorCode::concurrent_transactions);
    EXPECT_EQ(stored().state, State::prepare_abort);
    EXPECT_EQ(markers.back().producer.epoch, zombie.epoch + 1);
    EXPECT_FALSE(markers.back().commit);
    write_markers();
    EXPECT_EQ(init().epoch, zombie.epoch + 2);
    EXPECT_EQ(rejection(EndTransaction{zombie, true, version}), ErrorCode::producer_fenced);
  }
}

TEST_F(Transactions, AZombieCannotAbortItsSuccessorsTransaction) {
  const TransactionalProducer zombie = init();
  begin(old_protocol);
  EXPECT_EQ(rejection(InitTransactions{timeout_ms, zombie}), ErrorCode::producer_fenced);
}

TEST_F(Transactions, InitProducerIdReplacesAnExhaustedIdAndCanBeRetried) {
  start_at_epoch(32'765);
  const InitTransactions last_bump{timeout_ms, init()};
  for (int attempt = 0; attempt < 2; ++attempt) EXPECT_EQ(ask(last_bump).producer, producer(7, 32'766));
  for (int attempt = 0; attempt < 3; ++attempt) {
    EXPECT_EQ(ask(InitTransactions{timeout_ms, producer(7, 32'766)}).producer, producer(8, 0));
  }
  EXPECT_EQ(init(), producer(8, 1));
  EXPECT_EQ(rejection(InitTransactions{timeout_ms, producer(7, 32'766)}), ErrorCode::producer_fenced);
}

// ---- partitions ----

TEST_F(Transactions, AnUnknownIdOrProducerIsRejected) {
  for (const ErrorCode described : {ErrorCode::transactional_id_not_found, ErrorCode::none}) {
    EXPECT_EQ(rejection(DescribeTransaction{}), described);
    EXPECT_EQ(rejection(AddToTransaction{producer(9, 0), orders({0})}), ErrorCode::invalid_producer_id_mapping);
    EXPECT_EQ(rejection(VerifyInTransaction{producer(9, 0), orders({0})}), ErrorCode::invalid_producer_id_mapping);
    EXPECT_EQ(rejection(EndTransaction{producer(9, 0), false, old_protocol}), ErrorCode::invalid_producer_id_mapping);
    EXPECT_EQ(rejection(EndTransaction{producer(9, 0), false, new_protocol}), ErrorCode::invalid_producer_id_mapping);
    if (coordinator.size() == 0) begin(old_protocol);
  }
}

TEST_F(Transactions, PartitionsAccumulateAndARepeatedAdditionWaitsForTheFirst) {
  const TransactionalProducer self = begin(old_protocol);
  const std::int64_t start_ms = at.wall_ms;
  pass(1s);
  EXPECT_EQ(ask(AddToTransaction{self, orders({1, 2})}).error, ErrorCode::none);
  EXPECT_EQ(stored().partitions, orders({0, 1, 2}));
  EXPECT_EQ(stored().start_ms, start_ms);
  EXPECT_EQ(rejection(AddToTransaction{self, orders({2})}), ErrorCode::none);
  EXPECT_EQ(replies.at(last_request).after, coordinator.position());
}

TEST_F(Transactions, VerificationNamesMissingPartitionsAndIsNeverHeld) {
  const TransactionalProducer self = begin(old_protocol);
  EXPECT_EQ(ask(VerifyInTransaction{self, orders({1, 2})}).missing, orders({2}));
  EXPECT_EQ(rejection(VerifyInTransaction{producer(7, 1), orders({1})}), ErrorCode::producer_fenced);
  ask(EndTransaction{self, false, old_protocol});
  EXPECT_EQ(rejection(VerifyInTransaction{self, orders({1})}), ErrorCode::concurrent_transactions);
  write_markers();
  EXPECT_EQ(ask(VerifyInTransaction{self, orders({1})}).missing, orders({1}));
}

TEST_F(Transactions, ATransactionCannotOutgrowABatch) {
  config.batch_bytes_max = 300;
  reload();
  const TransactionalProducer self = begin(old_protocol);
  EXPECT_EQ(rejection(AddToTransaction{self, {{std::string(200, 't'), {0}}}}), ErrorCode::unknown_server_error);
}

// ---- EndTxn ----

TEST_F(Transactions, TheOldProtocolKeepsTheEpochAndAcceptsOnlyRetriesWithTheSameOutcome) {
  EXPECT_EQ(rejection(EndTransaction{init(), false, old_protocol}), ErrorCode::invalid_txn_state);
  for (const bool commit : {true, false}) {
    const TransactionalProducer self = begin(old_protocol);
    EXPECT_EQ(rejection(EndTransaction{{self.id, self.epoch + 1}, commit, old_protocol}), ErrorCode::producer_fenced);
    EXPECT_EQ(ask(EndTransaction{self, commit, old_protocol}).error, ErrorCode::none);
    EXPECT_EQ(stored().state, commit ? State::prepare_commit : State::prepare_abort);
    EXPECT_EQ(markers.back().producer, self);
    EXPECT_EQ(markers.back().commit, commit);
    EXPECT_EQ(markers.back().partitions, orders({0, 1}));
    EXPECT_EQ(markers.back().after, coordinator.position());
    EXPECT_EQ(rejection(EndTransaction{self, commit, old_protocol}), ErrorCode::concurrent_transactions);
    write_markers();
    EXPECT_EQ(stored().state, commit ? State::complete_commit : State::complete_abort);
    EXPECT_EQ(rejection(EndTransaction{self, commit, old_protocol}), ErrorCode::none);
    EXPECT_EQ(rejection(EndTransaction{self, !commit, old_protocol}), ErrorCode::invalid_txn_state);
  }
}

TEST_F(Transactions, TheNewProtocolBumpsTheEpochAndRecognisesRetriesAfterAFailover) {
  for (const bool commit : {true, false}) {
    const TransactionalProducer self = begin(new_protocol);
    const TransactionalProducer next{self.id, self.epoch + 1};
    EXPECT_EQ(ask(EndTransaction{self, commit, new_protocol}).producer, next);
    EXPECT_EQ(markers.back().producer, next);
    EXPECT_EQ(markers.back().version, new_protocol);
    write_markers();
    reload();
    EXPECT_EQ(ask(EndTransaction{self, commit, new_protocol}).producer, next);
    EXPECT_EQ(rejection(EndTransaction{self, !commit, new_protocol}), ErrorCode::invalid_txn_state);
    EXPECT_EQ(rejection(EndTransaction{next, true, new_protocol}), ErrorCode::invalid_txn_state);
    EXPECT_EQ(rejection(AddToTransaction{self, orders({0}), new_protocol}), ErrorCode::producer_fenced);
  }
}

TEST_F(Transactions, ADelayedEndTxnEndsTheNextTransactionOnlyUnderTheOldProtocol) {
  for (const std::int16_t version : {new_protocol, old_protocol}) {
    id += "+";
    const EndTransaction delayed{begin(version), true, version};
    ask(delayed);
    write_markers();
    ask(AddToTransaction{stored().producer, orders({0}), version});
    EXPECT_EQ(ask(delayed).error, version == new_protocol ? ErrorCode::producer_fenced : ErrorCode::none);
    EXPECT_EQ(stored().state, version == new_protocol ? State::ongoing : State::prepare_commit);
  }
}

TEST_F(Transactions, AnEmptyAbortBumpsTheEpochInEveryIdleState) {
  TransactionalProducer self = init();
  EXPECT_EQ(rejection(EndTransaction{self, true, new_protocol}), ErrorCode::invalid_txn_state);
  for (const State from : {State::empty, State::complete_abort, State::complete_commit}) {
    if (from == State::complete_commit) {
      ask(AddToTransaction{self, orders({0}), new_protocol});
      self = ask(EndTransaction{self, true, new_protocol}).producer;
      write_markers();
    }
    ASSERT_EQ(stored().state, from);
    const TransactionalProducer next = ask(EndTransaction{self, false, new_protocol}).producer;
    EXPECT_EQ(next.epoch, self.epoch + 1);
    EXPECT_TRUE(markers.back().partitions.empty());
    write_markers();
    self = next;
  }
}

TEST_F(Transactions, EndTxnReplacesAnExhaustedIdAcrossAFailover) {
  start_at_epoch(32'766);
  const EndTransaction commit{begin(new_protocol), true, new_protocol};
  EXPECT_EQ(ask(commit).producer, producer(8, 0));
  reload();
  EXPECT_EQ(markers.at(0).producer, producer(7, 32'767));
  write_markers();
  reload();
  EXPECT_EQ(ask(commit).producer, producer(8, 0));
  EXPECT_EQ(ask(AddToTransaction{producer(8, 0), orders({0}), new_protocol}).error, ErrorCode::none);
  EXPECT_EQ(rejection(commit), ErrorCode::invalid_producer_id_mapping);
}

// ---- held requests ----

TEST_F(Transactions, TheNextTransactionBeginsWhenTheMarkersAreWritten) {
  const TransactionalProducer self = begin(new_protocol);
  const TransactionalProducer next = ask(EndTransaction{self, true, new_protocol}).producer;
  const CoordinatorRequestId late = send(AddToTransaction{self, orders({4}), new_protocol});
  const CoordinatorRequestId early = send(AddToTransaction{next, orders({5}), new_protocol});
  EXPECT_FALSE(replies.contains(late) || replies.contains(early));
  write_markers();
  EXPECT_EQ(replies.at(late).response.error, ErrorCode::producer_fenced);
  EXPECT_EQ(replies.at(early).response.error, ErrorCode::none);
  EXPECT_EQ(replies.at(early).after, coordinator.position());
  EXPECT_EQ(stored().partitions, orders({5}));
}

TEST_F(Transactions, AnOverdueRequestIsRejectedEvenIfNoTimerRan) {
  ask(EndTransaction{begin(old_protocol), true, old_protocol});
  const CoordinatorRequestId first = send(InitTransactions{timeout_ms});
  pass(config.hold_max - 1ms);
  const CoordinatorRequestId second = send(InitTransactions{timeout_ms});
  EXPECT_FALSE(replies.contains(first));
  pass(1ms);
  EXPECT_EQ(replies.at(first).response.error, ErrorCode::concurrent_transactions);
  EXPECT_FALSE(replies.contains(second));
  at.now += 1min;
  write_markers();
  EXPECT_EQ(replies.at(second).response.error, ErrorCode::concurrent_transactions);
  EXPECT_EQ(stored().producer, producer(7, 0));
}

// ---- timers ----

TEST_F(Transactions, ATimeoutAbortsAndOnlyTheNewProtocolLetsTheProducerResume) {
  for (const std::int16_t version : {old_protocol, new_protocol}) {
    at.cluster_version = version;
    const TransactionalProducer self = begin(version);
    reload();
    pass(std::chrono::milliseconds{timeout_ms});
    EXPECT_EQ(stored().state, State::ongoing);
    pass(config.timeout_check_interval);
    ASSERT_EQ(stored().state, State::prepare_abort);
    EXPECT_EQ(markers.at(0).producer.epoch, self.epoch + 1);
    write_markers();
    const bool is_new = version == new_protocol;
    EXPECT_EQ(rejection(EndTransaction{self, true, version}),
              is_new ? ErrorCode::invalid_txn_state : ErrorCode::producer_fenced);
    reload();
    EXPECT_EQ(ask(InitTransactions{timeout_ms, self}).error, is_new ? ErrorCode::none : ErrorCode::producer_fenced);
  }
}

TEST_F(Transactions, AWallClockThatStepsBackDoesNotDelayTheTimeout) {
  for (const bool fails_over : {false, true}) {
    pass(1h);
    at.wall_ms += to_ms(24h);
    const TransactionalProducer self = begin(old_protocol);
    at.wall_ms -= to_ms(24h);
    if (fails_over) {
      pass(30s);
      reload();
    }
    pass(std::chrono::milliseconds{timeout_ms});
    ASSERT_EQ(stored().state, State::ongoing);
    EXPECT_EQ(ask(AddToTransaction{self, orders({2}), old_protocol}).error, ErrorCode::none);  // does not extend the timeout
    pass(config.timeout_check_interval);
    ASSERT_EQ(stored().state, State::prepare_abort);
    write_markers();
  }
}

TEST_F(Transactions, AFailoverDoesNotRestartTheTimeout) {
  begin(old_protocol);
  pass(std::chrono::milliseconds{timeout_ms});
  reload();
  pass(config.timeout_check_interval);
  EXPECT_EQ(stored().state, State::prepare_abort);
}

TEST_F(Transactions, TheFinalEpochFencesAnExhaustedProducerAndIsNeverHandedOut) {
  start_at_epoch(32'766);
  for (const bool resumes_by_abort : {true, false}) {
    id += "+";
    const TransactionalProducer self = begin(new_protocol);
    pass(2min);
    EXPECT_EQ(markers.back().producer.epoch, final_epoch);
    write_markers();
    EXPECT_EQ(rejection(AddToTransaction{{self.id, final_epoch}, orders({0})}), ErrorCode::producer_fenced);
    EXPECT_EQ(rejection(EndTransaction{{self.id, final_epoch}, false, new_protocol}), ErrorCode::producer_fenced);
    const Body resume = resumes_by_abort ? Body{EndTransaction{self, false, new_protocol}} : InitTransactions{timeout_ms, self};
    for (int attempt = 0; attempt < 2; ++attempt) EXPECT_EQ(ask(resume).producer, producer(self.id.value() + 1, 0));
  }
}

TEST_F(Transactions, ManyIdsTimeOutAndExpireInSlices) {
  for (std::size_t i = 0; i < 3 * coordinator_slice; ++i) {
    id = std::to_string(i);
    begin(old_protocol);
  }
  for (std::size_t slices = 1; slices <= 3; ++slices) {
    pass(slices == 1 ? 2min : 0min);
    EXPECT_EQ(markers.size(), slices * coordinator_slice);
  }
  for (const TransactionMarkers& one : std::exchange(markers, {})) take(coordinator.markers_written(at, one.id));
  for (std::size_t slices = 1; slices <= 3; ++slices) {
    pass(slices == 1 ? config.id_expiration : Duration{});
    EXPECT_EQ(coordinator.size(), (3 - slices) * coordinator_slice);
  }
}

TEST_F(Transactions, OnlyIdleIdsExpire) {
  const TransactionalProducer self = begin(old_protocol);
  ask(EndTransaction{self, true, old_protocol});
  pass(2 * config.id_expiration);
  ASSERT_EQ(stored().state, State::prepare_commit);
  write_markers();
  pass(config.id_expiration - config.expiration_check_interval);
  EXPECT_EQ(coordinator.size(), 1U);
  pass(config.expiration_check_interval);
  EXPECT_EQ(rejection(AddToTransaction{self, orders({0})}), ErrorCode::invalid_producer_id_mapping);
  EXPECT_EQ(replies.at(last_request).after, coordinator.position());
  reload();
  EXPECT_EQ(coordinator.size(), 0U);
  EXPECT_EQ(coordinator.next_deadline(), end_of_time);
}

// ---- records ----

TEST_F(Transactions, EveryStateSurvivesAFailoverAndPreparedTransactionsResume) {
  const auto fail_over = [&](std::size_t resumed, std::size_t open) {
    const TransactionMetadata before = stored();
    reload();
    EXPECT_EQ(stored(), before);
    EXPECT_EQ(markers.size(), resumed);
    EXPECT_EQ(coordinator.open_count(), open);
  };
  for (const bool commit : {true, false}) {
    const TransactionalProducer self = init();
    fail_over(0, 0);
    ask(AddToTransaction{self, orders({0, 3}), new_protocol});
    fail_over(0, 1);
    ask(EndTransaction{self, commit, new_protocol});
    fail_over(1, 1);
    EXPECT_EQ(markers.at(0).commit, commit);
    EXPECT_EQ(markers.at(0).after, loaded_position);
    write_markers();
    fail_over(0, 0);
  }
}

TEST_F(Transactions, RecordsHaveKafkasLayout) {
  id = "a";
  at = {.now = Instant{}, .wall_ms = 5, .cluster_version = old_protocol};
  init();
  EXPECT_EQ(log.at(0).key, (ByteBuffer{0, 0, 0, 1, 'a'}));
  const ByteBuffer value{0,    0,                                          // version
                         0,    0,    0,    0,    0,    0,    0,    7,      // producer id
                         0,    0,    0,    0,    0xEA, 0x60, 0,            // epoch, timeout, state
                         0xFF, 0xFF, 0xFF, 0xFF,                           // no partitions
                         0,    0,    0,    0,    0,    0,    0,    5,      // last update
                         0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF};  // start
  EXPECT_EQ(log.at(0).value, value);
  at.cluster_version = 1;
  init();
  EXPECT_EQ(log.at(1).value.value_or(value).at(1), 1) << "version";
}

}  // namespace
}  // namespace squall::broker
