#include "sim/components/transactions/transactions_driver.h"

#include <algorithm>
#include <map>

#include "broker/transactions/core/transaction_coordinator.h"
#include "core/protocol/framing.h"
#include "core/protocol/record_batch_builder.h"
#include "sim/components/transactions/transactions_model.h"

namespace squall::components::transactions_search {
namespace {

using protocol::ErrorCode;
using std::chrono::milliseconds;

constexpr std::int32_t partitions_per_topic = 3;

Producer to_model(const broker::TransactionalProducer& producer) { return {producer.id.value(), producer.epoch.value()}; }

Partitions to_model(const broker::TransactionPartitions& topics) {
  Partitions partitions;
  for (const auto& [topic, indexes] : topics)
    for (const std::int32_t index : indexes) partitions.insert((topic[0] - 'a') * partitions_per_topic + index);
  return partitions;
}

std::optional<IdState> to_model(const broker::TransactionMetadata* state) {
  if (state == nullptr) return std::nullopt;
  return IdState{static_cast<Phase>(state->state), to_model(state->producer), state->previous_id.value(),
                 state->next_id.value(),           state->last_epoch.value(), state->timeout_ms,
                 to_model(state->partitions),      state->start_ms,           state->update_ms,
                 state->client_version >= 2};
}

broker::TransactionPartitions to_server(const Partitions& partitions) {
  broker::TransactionPartitions topics;
  for (const std::int32_t partition : partitions)
    topics[std::string(1, static_cast<char>('a' + partition / partitions_per_topic))].insert(partition % partitions_per_topic);
  return topics;
}

broker::TransactionRequest to_server(const std::string& id, const Request& request) {
  std::optional<broker::TransactionalProducer> producer;
  if (request.producer)
    producer = {ProducerId{request.producer->id}, ProducerEpoch{static_cast<std::int16_t>(request.producer->epoch)}};
  const std::int16_t version = request.new_protocol ? 2 : 0;
  const ProducerId unused{request.unused_id};
  switch (request.api) {
    case Api::init: return {id, broker::InitTransactions{request.timeout_ms, producer}, unused};
    case Api::add: return {id, broker::AddToTransaction{*producer, to_server(request.partitions), version}, unused};
    case Api::verify: return {id, broker::VerifyInTransaction{*producer, to_server(request.partitions)}, unused};
    case Api::end: return {id, broker::EndTransaction{*producer, request.commit, version}, unused};
    case Api::describe: break;
  }
  return {id, broker::DescribeTransaction{}, unused};
}

std::int32_t timeout_ms_of(std::string_view timeout) {
  if (timeout == "medium") return 400;
  if (timeout == "short") return 1;
  if (timeout == "long") return 2000;
  if (timeout == "zero") return 0;
  return timeout == "max" ? timeout_ms_max : timeout_ms_max + 1;
}

class Driver {
 public:
  explicit Driver(ComponentRun& run) : run_{run}, ids_(static_cast<std::size_t>(run.settings().number("ids"))) {
    const Operation& settings = run.settings();
    cluster_ = {1'700'000'000'000, static_cast<std::int16_t>(settings.word("version")[0] - '0'),
                settings.flag("near_last_epoch") ? last_client_epoch - settings.int32("epochs_left") : 0};
    config_.timeout_ms_max = timeout_ms_max;
    config_.timeout_check_interval = milliseconds{200};
    config_.id_expiration = milliseconds{settings.number("id_expiration_ms")};
    config_.expiration_check_interval = milliseconds{500};
    config_.initial_epoch = ProducerEpoch{static_cast<std::int16_t>(cluster_.initial_epoch)};
    if (const std::int32_t fitting = settings.int32("partition_limit"); fitting > 0) {
      Partitions partitions;
      for (std::int32_t partition = 0; partition < fitting; ++partition) partitions.insert(partition);
      config_.batch_bytes_max = broker::transaction_batch_bytes("t0", to_server(partitions));
    }
    for (std::size_t at = 0; at < ids_.size(); ++at) ids_[at].name = fmt::format("t{}", at);
    load(false);
  }

  void apply(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "write_markers") {
      std::size_t at = operation.index("transaction", ids_.size());
      for (std::size_t left = ids_.size(); left > 0 && !ids_[at].is_prepared(); --left) at = (at + 1) % ids_.size();
      write_markers(ids_[at]);
    } else if (name == "replicate") {
      committed_ = log_.size() - uncommitted(operation.number("except_last"));
      run_.result("committed {} of {} records", committed_, log_.size());
    } else if (name == "failover") {
      const std::size_t lost = uncommitted(operation.number("lose"));
      log_.resize(log_.size() - lost);
      if (lost > 0) run_.result("lost {} records", lost);
      load(operation.flag("compacted"));
    } else if (name == "wait") {
      wait(now_ + milliseconds{operation.number("ms")}, operation.flag("pause"));
    } else if (name == "step_clock") {
      cluster_.wall_ms += operation.flag("back") ? -operation.number("ms") : operation.number("ms");
      run_.result("stepped to {}", cluster_.wall_ms);
    } else if (name == "set_version") {
      cluster_.version = static_cast<std::int16_t>(operation.number("version"));
      run_.result("set");
    } else {
      apply_request(ids_[operation.index("id", ids_.size())], operation);
    }
    run_timers();
    compare_all();
  }

 private:
  struct Id {
    std::string name;
    std::optional<IdState> state;
    std::size_t log_end = 0;  // after its last record
    Instant ongoing_since{};
    std::optional<Instant> overdue_since;  // for its timeout or expiry
    std::int64_t replaced_id = -1;
    std::vector<Request> sent;

    [[nodiscard]] bool is_prepared() const { return state && state->is_prepared(); }
  };
  struct Record {
    Id* id = nullptr;
    std::optional<protocol::TransactionLogValue> value;
    std::optional<IdState> state;
  };
  struct Pending {
    Id* id;
    Request request;
    Instant since;
  };

  [[nodiscard]] broker::TransactionMoment moment() const { return {now_, cluster_.wall_ms, cluster_.version}; }
  [[nodiscard]] std::size_t uncommitted(std::int64_t limit) const {
    return std::min(static_cast<std::size_t>(limit), log_.size() - committed_);
  }
  [[nodiscard]] broker::CoordinatorPosition position(std::size_t log_end) const {
    return broker::loaded_position + std::max(log_end, loaded_) - loaded_;
  }

  // ---- requests ----

  void apply_request(Id& id, const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "resend") {
      if (id.sent.empty()) return run_.result("skipped");
      Request request = id.sent[id.sent.size() - std::min(id.sent.size(), static_cast<std::size_t>(operation.number("back")))];
      request.commit = request.commit != operation.flag("opposite_outcome");
      send(id, request);
    } else if (name == "transaction") {
      if (id.is_prepared()) write_markers(id);
      send_new(id, Api::add, "current", operation);
      send_new(id, Api::end, "current", operation);
      if (id.is_prepared()) write_markers(id);
    } else if (name == "init" || name == "describe") {
      send_new(id, name == "init" ? Api::init : Api::describe, "", operation);
    } else {
      const Api api = name == "bump" ? Api::init : name == "add" ? Api::add : name == "end" ? Api::end : Api::verify;
      send_new(id, api, operation.word("producer"), operation);
    }
  }

  static Producer sender(const Id& id, std::string_view which) {
    Producer producer{0, 0};
    if (id.state) producer = id.state->next_id >= 0 ? Producer{id.state->next_id, 0} : id.state->producer;
    const bool wants_previous_id = which == "previous_id" || (which == "previous_epoch" && producer.epoch == 0);
    if (wants_previous_id && id.replaced_id >= 0) return {id.replaced_id, last_client_epoch};
    if (which == "older_epoch" && producer.epoch == 0 && id.replaced_id >= 0) return {id.replaced_id, last_client_epoch - 1};
    if (which == "unknown_id") producer.id += 1000;
    if (which == "previous_epoch") producer.epoch -= 1;
    if (which == "older_epoch") producer.epoch -= 2;
    if (which == "next_epoch") producer.epoch += 1;
    producer.epoch = std::clamp(producer.epoch, 0, last_client_epoch);
    return producer;
  }

  void send_new(Id& id, Api api, std::string_view producer, const Operation& operation) {
    Request request{api};
    if (!producer.empty()) request.producer = sender(id, producer);
    if (api == Api::init) request.timeout_ms = timeout_ms_of(operation.word("timeout"));
    if (api == Api::end) request.commit = !operation.flag("abort");
    if (api == Api::add || api == Api::end) {
      const std::string_view chosen = operation.word("protocol");
      request.new_protocol = chosen == "new" || (chosen == "by_version" && cluster_.version == 2);
    }
    if (api == Api::add || api == Api::verify) {
      for (std::int32_t at = 0; at < operation.int32("partitions"); ++at)
        request.partitions.insert(operation.int32("partition") + at);
    }
    if (api != Api::describe && api != Api::verify) id.sent.push_back(request);
    send(id, request);
  }

  void send(Id& id, const Request& request) {
    if (run_.mismatch()) return;
    const broker::CoordinatorRequestId request_id = ++last_request_;
    pending_.emplace(request_id, Pending{&id, request, now_});
    effects_ = server_->step(moment(), request_id, to_server(id.name, request));
    finish_step();
    if (pending_.contains(request_id)) run_.result("held {}", text(request));
  }

  void check_reply(Id& id, const Request& request, const broker::TransactionReply& reply) {
    const broker::TransactionResponse& response = reply.response;
    run_.result("{} for {}", to_string(response.error), text(request));
    Decision decision = decide(id.state, request, cluster_);
    // A request that would fail after the markers may fail before them.
    if (id.is_prepared() && response.error != ErrorCode::none &&
        decide(completed(*id.state, cluster_), request, cluster_).error == response.error)
      decision = {response.error};
    if (request.api == Api::add && decision.next &&
        broker::transaction_batch_bytes(id.name, to_server(decision.next->partitions)) > config_.batch_bytes_max)
      decision = {ErrorCode::unknown_server_error};
    if (!run_.expect_equal(to_string(response.error), to_string(decision.error), "response_error", "the error")) return;
    if (decision.producer) {
      compare(to_model(response.producer), *decision.producer, "response_producer", id);
      run_.expect(decision.producer->epoch <= last_client_epoch, "marker_epoch_given_out",
                  "the producer of {} cannot be fenced", id.name);
    }
    compare(to_model(response.missing), decision.missing, "verified_partitions", id);
    if (request.api == Api::describe)
      compare(to_model(response.described ? &*response.described : nullptr), id.state, "described_state", id);
    if (decision.next) transition(id, decision.next);
    check_waits_for_commit(id, reply.after, "response_before_commit");
  }

  // ---- effects: each transition of the model takes its record and markers from `effects_`, and nothing may remain ----

  void finish_step() {
    std::vector<Pending> repeats;
    for (const broker::TransactionReply& reply : effects_.replies) {
      const auto found = pending_.find(reply.request);
      if (!run_.expect(found != pending_.end(), "second_response", "request {} is not in flight", reply.request)) return;
      const Pending& pending = found->second;
      if (reply.response.needs_producer_id && pending.request.unused_id < 0) {
        repeats.push_back(pending);
      } else {
        check_reply(*pending.id, pending.request, reply);
      }
      pending_.erase(found);
    }
    run_.expect(effects_.records.empty(), "unexpected_record", "the server wrote a record without a transition");
    run_.expect(effects_.markers.empty(), "unexpected_markers", "the server sent markers without a decision");
    for (Pending& repeat : repeats) {
      repeat.request.unused_id = next_producer_id_++;
      send(*repeat.id, repeat.request);
    }
  }

  // Null if the next record is missing or has no known key.
  Id* next_record_id() {
    if (effects_.records.empty()) return nullptr;
    const auto key = protocol::decode_transaction_key(effects_.records.front().key);
    if (!key) return nullptr;
    const auto found = std::ranges::find(ids_, std::get<protocol::TransactionLogKey>(*key).transactional_id, &Id::name);
    return found == ids_.end() ? nullptr : &*found;
  }

  void transition(Id& id, const std::optional<IdState>& next) {
    if (next) {
      run_.result("{} is the state of {}, with {}", text(next->phase), id.name, text(next->producer));
      run_.expect(next->producer.id >= 0, "producer_id_not_allocated", "{} needs a new producer id", id.name);
    }
    if (id.state && (!next || next->producer.id != id.state->producer.id || next->next_id >= 0))
      id.replaced_id = id.state->producer.id;
    if (id.state && id.state->is_idle()) id.ongoing_since = now_;
    id.state = next;
    id.overdue_since.reset();
    take_record(id);
    if (id.is_prepared()) take_markers(id);
  }

  void take_record(Id& id) {
    if (!run_.expect(next_record_id() == &id, "record_missing", "the transition of {} was not written", id.name)) return;
    const broker::CoordinatorRecord& written = effects_.records.front();
    Record& record = log_.emplace_back(Record{&id, std::nullopt, std::nullopt});
    id.log_end = log_.size();
    if (id.state) record.state = stored(*id.state, cluster_);
    broker::TransactionCoordinator reader{config_};
    if (written.value) {
      const auto value = protocol::decode_transaction_value(protocol::TransactionLogKey::record_type, *written.value);
      if (!run_.expect(value.has_value(), "record_invalid", "the record of {} cannot be decoded", id.name)) return;
      record.value = std::get<protocol::TransactionLogValue>(*value);
      reader.replay(id.name, &*record.value);
      builder_.start({});
      builder_.append(cluster_.wall_ms, ByteView{written.key}, ByteView{*written.value});
      run_.expect(builder_.size_bytes() <= config_.batch_bytes_max, "record_too_large",
                  "the log would reject a batch of {} bytes", builder_.size_bytes());
    }
    compare(to_model(reader.find(id.name)), record.state, "stored_state", id);
    effects_.records.erase(effects_.records.begin());
  }

  void take_markers(const Id& id) {
    const auto markers = std::ranges::find(effects_.markers, id.name, &broker::TransactionMarkers::id);
    if (!run_.expect(markers != effects_.markers.end(), "markers_missing", "{} is prepared, and no markers are sent", id.name))
      return;
    compare(to_model(markers->producer), id.state->producer, "marker_producer", id);
    compare(to_model(markers->partitions), id.state->partitions, "marker_partitions", id);
    run_.expect_equal(markers->commit, id.state->phase == Phase::prepare_commit, "marker_outcome", "the markers commit");
    run_.expect_equal(markers->version >= 2, id.state->new_protocol, "marker_version", "the markers use version 2");
    check_waits_for_commit(id, markers->after, "markers_before_commit");
    effects_.markers.erase(markers);
  }

  // A failover may lose any uncommitted record, including one that this coordinator loaded.
  void check_waits_for_commit(const Id& id, broker::CoordinatorPosition after, std::string_view code) {
    run_.expect(id.log_end <= committed_ || after >= position(id.log_end), code,
                "a response or marker waits for position {}, but the last record of {} has position {}", after, id.name,
                position(id.log_end));
    run_.expect(after <= server_->position(), "position_not_written", "position {} may never be committed", after);
  }

  void write_markers(Id& id) {
    if (!id.is_prepared() || run_.mismatch()) return run_.result("skipped");
    committed_ = std::max(committed_, id.log_end);
    effects_ = server_->markers_written(moment(), id.name);
    if (id.state->next_id >= 0) run_.result("replaced the exhausted producer id");
    transition(id, completed(*id.state, cluster_));
    finish_step();
  }

  void load(bool compacted) {
    server_.emplace(config_);
    pending_.clear();
    loaded_ = log_.size();
    for (Id& id : ids_) id.log_end = 0;
    for (std::size_t at = 0; at < log_.size(); ++at) log_[at].id->log_end = at + 1;
    for (std::size_t at = 0; at < log_.size(); ++at) {
      const Record& record = log_[at];
      if (!compacted || record.id->log_end == at + 1) server_->replay(record.id->name, record.value ? &*record.value : nullptr);
    }
    effects_ = server_->loaded(moment());
    for (Id& id : ids_) {
      id.state = id.log_end == 0 ? std::nullopt : log_[id.log_end - 1].state;
      id.ongoing_since = now_;
      id.overdue_since.reset();
      if (!id.is_prepared()) continue;
      run_.result("resumed the markers of {}", id.name);
      take_markers(id);
    }
    run_.result("loaded {} ids", server_->size());
    finish_step();
  }

  // ---- time: a timeout or expiry must not be early, and may be late by one check interval ----

  [[nodiscard]] std::int64_t overdue_ms(const Id& id) const {
    if (!id.state || id.is_prepared()) return -1;
    if (id.state->is_idle()) return cluster_.wall_ms - id.state->update_ms - to_ms(config_.id_expiration);
    // Unlike Kafka, Squall also uses the monotonic clock (docs/internals/transactions.md).
    return std::max(cluster_.wall_ms - id.state->start_ms, to_ms(now_ - id.ongoing_since)) - id.state->timeout_ms;
  }

  void wait(Instant until, bool paused) {
    while (now_ < until && !run_.mismatch()) {
      const Instant next = paused ? until : std::clamp(server_->next_deadline(), now_, until);
      cluster_.wall_ms += to_ms(next - now_);
      now_ = next;
      run_timers();
    }
    run_.result("waited until {}", cluster_.wall_ms);
  }

  void run_timers() {
    if (server_->next_deadline() <= now_ && !run_.mismatch()) tick();
    for (Id& id : ids_) {
      if (overdue_ms(id) <= 0) {
        id.overdue_since.reset();
        continue;
      }
      if (!id.overdue_since) id.overdue_since = now_;
      const bool idle = id.state->is_idle();
      run_.expect(now_ - *id.overdue_since <= (idle ? config_.expiration_check_interval : config_.timeout_check_interval),
                  idle ? "expiry_missed" : "timeout_missed", "{} is overdue by {} ms", id.name, overdue_ms(id));
    }
    for (const auto& [request_id, pending] : pending_) {
      run_.expect(pending.id->is_prepared() && may_be_held(pending.request) && now_ - pending.since <= config_.hold_max,
                  "response_missing", "a request for {} has no response after {} ms", pending.id->name,
                  to_ms(now_ - pending.since));
    }
  }

  void tick() {
    effects_ = server_->tick(moment());
    while (Id* id = next_record_id()) {
      if (!run_.expect(overdue_ms(*id) >= 0, "timer_early", "a timer changed {}, which is not due", id->name)) return;
      const bool expires = id->state->is_idle();
      run_.result("{} {}", expires ? "expired" : "timed_out", id->name);
      transition(*id, expires ? std::nullopt : std::optional{fenced(*id->state, cluster_)});
    }
    finish_step();
    run_.expect(server_->next_deadline() > now_, "timer_spins", "a timer is still due after it fired");
  }

  // ---- state ----

  template <class Value>
  void compare(const Value& server, const Value& model, std::string_view code, const Id& id) {
    const bool same = server == model;
    run_.expect(same, code, "{}: the server has {}, and the model {}", id.name, same ? "" : text(server),
                same ? "" : text(model));
  }

  void compare_all() {
    std::size_t open = 0;
    for (const Id& id : ids_) {
      compare(to_model(server_->find(id.name)), id.state, "live_state", id);
      if (id.state && !id.state->is_idle()) ++open;
    }
    run_.expect_equal(server_->open_count(), open, "open_count", "open transactions");
    run_.expect_equal(server_->position(), position(log_.size()), "position", "the position of the last record");
  }

  ComponentRun& run_;
  std::vector<Id> ids_;
  Cluster cluster_;
  Instant now_{std::chrono::hours{1}};
  broker::TransactionConfig config_;
  std::optional<broker::TransactionCoordinator> server_;
  broker::TransactionEffects effects_;
  protocol::RecordBatchBuilder builder_;
  std::vector<Record> log_;
  std::size_t committed_ = 0;
  std::size_t loaded_ = 0;
  std::map<broker::CoordinatorRequestId, Pending> pending_;
  broker::CoordinatorRequestId last_request_ = 0;
  std::int64_t next_producer_id_ = 0;
};

}  // namespace

void run_sequence(ComponentRun& run) {
  Driver driver{run};
  while (const Operation* operation = run.next()) driver.apply(*operation);
}

}  // namespace squall::components::transactions_search
