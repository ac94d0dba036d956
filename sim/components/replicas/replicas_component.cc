// Predicts the content and the time of each response from the model's records and the offsets that ReplicaSet has checked.
#include "sim/components/replicas/replicas_component.h"

#include "core/log/partition/log_state.h"
#include "core/protocol/messages/delete_records.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/protocol/messages/produce.h"
#include "core/runtime/deadline.h"
#include "sim/components/node/simulated_node.h"
#include "sim/components/replicas/overlapping_faults.h"
#include "sim/components/replicas/replica_set.h"

namespace squall::components {
namespace replicas_search {
namespace {

using protocol::ErrorCode;
using enum ErrorCode;
using Fetched = protocol::FetchResponse::PartitionData;

constexpr std::int32_t timeout_ms = 1500;

struct SessionEntry {
  protocol::FetchRequest::FetchPartition wanted{};
  std::array<std::int64_t, 3> reported{-1};  // the high watermark, last stable offset and log start offset
};

struct Session {
  protocol::FetchRequest request{};
  std::int32_t version = 0;
  std::vector<SessionEntry> entries{};  // in the order of service
};

struct ExpectedRead {
  ErrorCode error = none;
  std::array<std::int64_t, 3> offsets{};
  std::int32_t preferred = -1;
  std::int64_t next = 0;
  std::int64_t bytes = 0;
  std::int64_t readable_bytes = 0;  // they count towards min_bytes
};

class Client {
 public:
  Client(ComponentRun& run, runtime::World& world, sim::Simulation& simulation, Brokers& brokers)
      : run_{run}, world_{world}, brokers_{brokers}, set_{run, simulation, brokers} {
    brokers_.on_replica_request = [this](const Machine& sender) { set_.check_truncation(sender); };
  }
  ~Client() { brokers_.on_replica_request = {}; }

  void apply(const Operation& operation) {
    const std::string_view name = operation.name();
    index_ = operation.int32("partition");
    step_ = operation.int32("step");
    target_ = &set_.machine(set_.state(index_).leader.value() + step_);
    if (target_->connection == nullptr) {
      target_->connection = client::Connection::open(world_, {target_->node.host(), 9092}, {}).value_or(nullptr);
      if (!run_.expect(target_->connection != nullptr, "no-response", "broker {} accepts no connection", target_->id)) return;
      sessions_.erase(target_->id);
    }
    if (name == "produce") produce(operation);
    if (name == "fetch") fetch(operation);
    if (name == "list_offsets") list_offsets(operation);
    if (name == "epoch_end") epoch_end(operation);
    if (name == "delete_records") delete_records(operation);
    if (name == "wait") runtime::sleep_for(world_, (step_ + 1) * 1s);
    set_.change(name, index_, step_);
    set_.settle();
  }

 private:
  template <class Request>
  struct Call {
    client::ResponseBody body;
    typename Request::Response response;
  };

  template <class Request>
  std::shared_ptr<Call<Request>> send(const Request& request, std::int32_t version) {
    auto call = std::make_shared<Call<Request>>();
    sent_at_ = world_.now();
    received_at_.reset();
    world_.spawn("request", [this, call, request, version, connection = target_->connection] {
      const auto done =
          connection->call_into(call->response, request, call->body, end_of_time, static_cast<std::int16_t>(version));
      if (run_.expect(done.has_value(), "no-response", "the request fails")) received_at_ = world_.now();
    });
    brokers_.wait_until([&] { return received_at_.has_value(); }, promptly);
    return call;
  }

  // The response must follow as soon as `is_due` holds, or else at the timeout.
  bool await(const std::function<bool()>& is_due) {
    for (Instant due_at = sent_at_ + timeout_ms * 1ms; !received_at_ && !run_.mismatch();
         runtime::sleep_for(world_, promptly / 2)) {
      due_at = is_due() ? std::min(due_at, world_.now()) : sent_at_ + timeout_ms * 1ms;
      run_.expect(world_.now() <= due_at + promptly, "late-response", "a request keeps waiting");
    }
    return !run_.mismatch();
  }
  [[nodiscard]] bool has_timed_out() const { return *received_at_ >= sent_at_ + timeout_ms * 1ms; }
  void change_meanwhile(const Operation& operation) {
    if (received_at_ || run_.mismatch()) return;
    run_.result("waited");
    set_.change(operation.word("meanwhile"), index_, operation.int32("meanwhile_step"));
  }

  bool leads(std::int32_t index) { return set_.state(index).leader == target_->id; }
  std::int32_t stated_epoch(const Operation& operation, std::int32_t index) {
    const std::int32_t epoch = set_.state(index).leader_epoch.value();
    return std::array{-1, epoch, epoch - 1, epoch + 1}[operation.index("leader_epoch", 4)];
  }
  ErrorCode admission(std::int32_t index, std::int32_t epoch = -1, bool followers_serve = false) {
    const std::int32_t current = set_.state(index).leader_epoch.value();
    if (!set_.state(index).replicas.contains(target_->id)) return not_leader_or_follower;
    if (epoch >= 0 && epoch != current) return epoch < current ? fenced_leader_epoch : unknown_leader_epoch;
    return followers_serve || leads(index) ? none : not_leader_or_follower;
  }
  // Returns whether both are a success.
  bool check_error(std::int16_t code, ErrorCode expected) {
    run_.result("{}", to_string(expected));
    return run_.expect_equal(to_string(protocol::error_from_wire(code)), to_string(expected), "error", "the error") &&
           code == 0;
  }
  // KIP-951
  void check_hint(std::int32_t index, const auto& hint, const auto& endpoints, bool has_endpoints) {
    const auto is_leader = [&](const auto& one) {
      return one.node_id == hint.leader_id && one.host == set_.leader(index).node.host();
    };
    run_.expect(hint.leader_id == set_.state(index).leader.value() &&
                    hint.leader_epoch == set_.state(index).leader_epoch.value() &&
                    (!has_endpoints || std::ranges::any_of(endpoints, is_leader)),
                "leader-hint", "the response does not name the leader of partition {}", index);
  }
  std::int64_t position(const Operation& operation, std::int32_t index) {
    const Offsets own{set_.state(index).replicas.contains(target_->id) ? *target_ : set_.leader(index), index};
    const std::int64_t distance = operation.number("distance") % (own.end - own.start + 1);
    return std::array{std::max(own.high_watermark - distance, own.start),
                      own.stable,
                      own.start + distance,
                      own.end - distance,
                      own.end + 1,
                      own.start - 1}[operation.index("at", 6)];
  }

  void produce(const Operation& operation) {
    struct Part {
      ErrorCode error = none;
      ByteBuffer bytes = encode_batch(std::array{Record{}});
      std::int64_t base = 0, end = 0, log_start = 0;
      bool is_committed = false;
      bool is_committed_in_time = false;
    };
    const bool waits = !operation.flag("acks_1");
    protocol::ProduceRequest request{
        {}, static_cast<std::int16_t>(waits ? -1 : 1), timeout_ms, {{topic_name, brokers_.topic_id, {}}}};
    std::map<std::int32_t, Part> parts;
    for (std::int32_t index = index_; std::ssize(parts) < operation.number("partitions"); index = (index + 1) % 3) {
      Part& part = parts[index];
      part.error = leads(index) && waits && !set_.has_min_isr(index) ? not_enough_replicas : admission(index);
      if (const History& log = set_.history(index, *target_); part.error == none) {
        part.log_start = Offsets{*target_, index}.start;
        const Record last = log.records.empty() ? Record{} : log.records.back();
        const bool retries = operation.flag("retry") && last.kind == Kind::idempotent && last.batch >= part.log_start;
        part.base = retries ? last.batch : log.end();
        part.bytes = retries ? encode_batch({log.records.begin() + part.base, log.records.end()})
                             : set_.add_batch(index, Kind::idempotent, operation.number("records"));
        part.end = log.end();
      }
      request.topic_data[0].partition_data.emplace_back().index = index;
      request.topic_data[0].partition_data.back().records.bytes = part.bytes;
    }
    const auto is_due = [&] {
      bool has_outcomes = true;
      for (auto& [index, part] : parts) {
        if (part.error != none || !leads(index)) continue;
        part.is_committed = !waits || Offsets{*target_, index}.high_watermark >= part.end;
        if (world_.now() < sent_at_ + timeout_ms * 1ms) part.is_committed_in_time = part.is_committed;
        has_outcomes = has_outcomes && part.is_committed;
      }
      return has_outcomes;
    };
    const std::int32_t version = 13 - 2 * operation.int32("older");
    const auto call = send(request, version);
    if (!received_at_) set_.settle();
    if (!is_due()) change_meanwhile(operation);
    if (!await(is_due)) return;
    run_.expect(is_due() || has_timed_out(), "early-response", "Produce does not wait for the ISR");
    for (const auto& result : call->response.responses.at(0).partition_responses) {
      const Part& part = parts.at(result.index);
      ErrorCode expected = part.error != none || part.is_committed ? part.error : request_timed_out;
      // The commit may have followed the timeout.
      const bool may_time_out = waits && expected == none && has_timed_out() && !part.is_committed_in_time;
      if (may_time_out && protocol::error_from_wire(result.error_code) == request_timed_out) expected = request_timed_out;
      if (expected == not_leader_or_follower && version >= 10 && *received_at_ < sent_at_ + promptly)
        check_hint(result.index, result.current_leader, call->response.node_endpoints, true);
      if (!check_error(result.error_code, expected)) continue;
      run_.expect_equal(result.base_offset, part.base, "produce", "the base offset");
      if (version >= 5) run_.expect_equal(result.log_start_offset, part.log_start, "produce", "the log start offset");
    }
  }

  void delete_records(const Operation& operation) {
    const std::int64_t wanted = position(operation, index_);
    const Offsets led{set_.leader(index_), index_};
    const std::int64_t offset = wanted < 0 ? led.high_watermark : wanted;
    const ErrorCode error = leads(index_) && offset > led.high_watermark ? offset_out_of_range : admission(index_);
    const auto call = send(protocol::DeleteRecordsRequest{{{topic_name, {{index_, wanted}}}}, timeout_ms}, 2);
    const Offsets after{set_.leader(index_), index_};
    const auto is_deleted = [&] { return leads(index_) && target_->partition(index_).low_watermark().value() >= offset; };
    set_.settle();
    if (!is_deleted()) change_meanwhile(operation);
    if (!await([&] { return !leads(index_) || is_deleted(); }) || after.high_watermark != led.high_watermark) return;
    run_.expect_equal(after.start, std::max(led.start, error == none ? offset : 0), "delete-records", "the log start offset");
    const auto& result = call->response.topics.at(0).partitions.at(0);
    if (has_timed_out() && protocol::error_from_wire(result.error_code) == request_timed_out) return;
    if (check_error(result.error_code, leads(index_) ? error : not_leader_or_follower))
      run_.expect(is_deleted() && result.low_watermark >= offset, "early-response",
                  "DeleteRecords does not wait for all replicas");
  }

  // The first offset from `from` on with a later epoch, or the log end.
  std::int64_t end_of_epoch(std::int32_t epoch, std::int64_t from) {
    const auto& records = set_.history(index_, *target_).records;
    return std::max(from, std::ranges::upper_bound(records, epoch, {}, &Record::epoch) - records.begin());
  }

  void epoch_end(const Operation& operation) {
    const std::int32_t current = set_.state(index_).leader_epoch.value();
    const std::int32_t epoch = std::max(current + 1 - operation.int32("back"), -1);
    const std::int32_t stated = stated_epoch(operation, index_);
    const auto call = send(protocol::OffsetForLeaderEpochRequest{-1, {{topic_name, {{index_, stated, epoch}}}}}, 4);
    if (!await([] { return true; })) return;
    const auto& result = call->response.topics.at(0).partitions.at(0);
    if (!check_error(result.error_code, admission(index_, stated))) return;
    const std::int64_t start = Offsets{*target_, index_}.start;
    const std::int64_t end = epoch < 0 || epoch > current ? -1 : end_of_epoch(epoch, start);
    run_.expect_equal(result.end_offset, end, "epoch-end", "the end offset");
    run_.expect_equal(result.leader_epoch,
                      end < 0                            ? -1
                      : end == start || epoch == current ? epoch
                                                         : set_.history(index_, *target_).at(end - 1).epoch,
                      "epoch-end", "the epoch");
  }

  void list_offsets(const Operation& operation) {
    const History& log = set_.history(index_, *target_);
    const std::int64_t at = position(operation, index_);
    const std::int64_t time_ms =
        std::array<std::int64_t, 4>{at < 0 || at >= log.end() ? log.max_time(0) + 1 : log.at(at).time_ms, -1, earliest,
                                    max_timestamp}[operation.index("query", 4)];
    const std::int32_t stated = stated_epoch(operation, index_);
    const std::int32_t version = time_ms == max_timestamp ? 7 : std::max(11 - 2 * operation.int32("older"), 4);
    protocol::ListOffsetsRequest request;
    request.replica_id = std::array{-1, -2, 1}[operation.index("reader", 3)];
    request.isolation_level = operation.flag("read_committed") ? 1 : 0;
    request.topics.push_back({topic_name, {{index_, stated, time_ms}}});
    const auto before = set_.snapshot();
    const auto call = send(request, version);
    if (!await([] { return true; }) || before != set_.snapshot()) return;
    const auto& result = call->response.topics.at(0).partitions.at(0);
    if (const ErrorCode error = admission(index_, stated, request.replica_id == -2); error != none)
      return (void)check_error(result.error_code, error);
    const Offsets own{*target_, index_};
    if (time_ms == max_timestamp && own.start > 0) return;  // deleted records may count
    const std::int32_t epoch = set_.state(index_).leader_epoch.value();
    const std::int64_t end = request.replica_id != -1       ? own.end
                             : request.isolation_level == 1 ? own.stable
                                                            : own.high_watermark;
    const std::int64_t offset = time_ms == -1         ? end
                                : time_ms == earliest ? own.start
                                                      : log.find_time(time_ms < 0 ? log.max_time(0) : time_ms, own.start, end);
    // KIP-207
    const bool is_unknown = request.replica_id == -1 && own.high_watermark < end_of_epoch(epoch - 1, 0) &&
                            (time_ms == -1 || (time_ms >= 0 && offset < 0));
    if (!check_error(result.error_code, !is_unknown ? none : version < 5 ? leader_not_available : offset_not_available)) return;
    run_.expect_equal(result.offset, offset, "list-offsets", "the offset");
    if (offset >= 0 && leads(index_))
      run_.expect_equal(result.leader_epoch, time_ms == -1 || offset == own.end ? epoch : log.at(offset).epoch, "list-offsets",
                        "the epoch");
  }

  // `used` is the size of the earlier partitions' records. Only the first batch of a response may exceed a limit (KIP-74).
  ExpectedRead predict(const Session& session, const SessionEntry& entry, std::int64_t used) {
    const std::int32_t index = entry.wanted.partition;
    const std::int64_t from = entry.wanted.fetch_offset;
    ExpectedRead read{.error = admission(index, entry.wanted.current_leader_epoch, session.version >= 11), .next = from};
    if (read.error != none) return read;
    const Offsets own{*target_, index};
    if (from < own.start || from > own.end) return {.error = offset_out_of_range};
    read.offsets = {own.high_watermark, own.stable, own.start};
    for (const NodeId id : set_.state(index).in_sync_replicas) {
      if (!leads(index) || id == target_->id || set_.machine(id.value()).node.host() != session.request.rack_id ||
          !run_.settings().flag("racks"))
        continue;
      const broker::ReplicaProgress& known = *set_.progress(index, id);
      if (known.log_start().value() <= from && from <= known.log_end().value()) read.preferred = id.value();
    }
    const History& log = set_.history(index, *target_);
    const std::int64_t visible_end =
        std::min(log.end(), session.request.isolation_level == 1 ? own.stable : own.high_watermark);
    if (read.preferred >= 0 || from >= visible_end) return read;
    std::int64_t end = visible_end;
    for (const auto& segment : target_->partition(index).log().state().segments) {
      if (segment->base_offset().value() > from) end = std::min(end, segment->base_offset().value());
    }
    const std::int64_t room = std::min<std::int64_t>(session.request.max_bytes - used, entry.wanted.partition_max_bytes);
    for (std::int64_t next = from + 1; next <= end; ++next) {
      if (next < log.end() && log.at(next).batch != next) continue;
      const std::int64_t bytes = (next - log.at(from).batch) * record_bytes;
      read.readable_bytes = std::max(read.bytes, room);
      if (bytes > room && used + read.bytes > 0) break;
      read.next = next;
      read.readable_bytes = read.bytes = bytes;
    }
    if (read.bytes > 0 && end < visible_end) read.readable_bytes = INT32_MAX;  // a closed segment does not grow
    return read;
  }

  // A waiting fetch need not notice a new log start offset or read replica.
  bool is_fetch_due(const Session& session, bool is_waiting) {
    std::int64_t used = 0;
    std::int64_t readable = 0;
    for (const SessionEntry& entry : session.entries) {
      const ExpectedRead read = predict(session, entry, used);
      if (read.error == offset_out_of_range || read.preferred >= 0) return !is_waiting;
      if (read.error != none) return true;
      used += read.bytes;
      readable += read.readable_bytes;
    }
    return readable >= std::min(session.request.min_bytes, session.request.max_bytes);
  }

  void check_fetch(const Session& session, const protocol::FetchResponse& response, std::span<const Fetched> left) {
    run_.expect_equal(has_timed_out(), !is_fetch_due(session, false), "long-poll", "Fetch waits until its timeout");
    std::int64_t used = 0;
    for (const SessionEntry& entry : session.entries) {
      const std::int32_t index = entry.wanted.partition;
      ExpectedRead read = predict(session, entry, used);
      // Squall: only a leader reports an offset after its log end as out of range.
      if (read.error == offset_out_of_range && entry.wanted.fetch_offset > Offsets{*target_, index}.end && !leads(index))
        read.error = not_leader_or_follower;
      if (read.error == none && read.preferred < 0 && read.bytes == 0 && read.offsets == entry.reported) continue;
      if (!run_.expect(!left.empty() && left[0].partition_index == index, "fetch-session",
                       "partition {} is not next in the response", index))
        return;
      const Fetched& data = std::exchange(left, left.subspan(1)).front();
      if ((read.error == not_leader_or_follower || read.error == fenced_leader_epoch) && session.version >= 12)
        check_hint(index, data.current_leader, response.node_endpoints, session.version >= 16);
      if (read.preferred >= 0) run_.result("redirected");
      if (!check_error(data.error_code, read.error)) continue;
      run_.expect(read.offsets == std::array{data.high_watermark, data.last_stable_offset, data.log_start_offset}, "fetch",
                  "partition {} has stale offsets", index);
      run_.expect_equal(data.preferred_read_replica, read.preferred, "read-replica", "the preferred read replica");
      const std::int64_t next = check_records(run_, set_.history(index, *target_), data, entry.wanted.fetch_offset,
                                              session.request.isolation_level == 1, entry.wanted.partition_max_bytes);
      run_.expect_equal(next, read.next, "fetch", "the end of the records");
      used += std::ssize(data.records.bytes);
    }
    run_.expect(left.empty(), "fetch-session", "the response has a partition without a change");
  }

  void prepare_fetch(const Operation& operation, Session& session) {
    protocol::FetchRequest& request = session.request;
    const bool is_full = request.session_id == 0 || operation.word("session") != "continue";
    if (is_full) {
      session.entries.clear();
      session.version = std::max(18 - 2 * operation.int32("older"), 9);
      request.session_epoch = operation.word("session") == "none" ? -1 : 0;
      request.isolation_level = operation.flag("read_committed") ? 1 : 0;
      request.rack_id =
          session.version < 11 || !operation.flag("rack") ? "" : set_.machine(operation.int32("rack")).node.host();
    }
    request.max_wait_ms = timeout_ms;
    request.min_bytes = operation.int32("min_bytes");
    request.max_bytes = operation.flag("max_records") ? operation.int32("max_records") * std::int32_t{record_bytes} : INT32_MAX;
    request.topics = {{topic_name, brokers_.topic_id, {}}};
    request.forgotten_topics_data.clear();
    for (std::int32_t count = 0; count < std::max(operation.int32("partitions"), is_full ? 1 : 0); ++count) {
      const std::int32_t index = (index_ + count) % 3;
      auto entry = std::ranges::find(session.entries, index, [](const SessionEntry& one) { return one.wanted.partition; });
      if (operation.flag("forget") && entry != session.entries.end() && session.entries.size() > 1) {
        session.entries.erase(entry);
        request.forgotten_topics_data.push_back({topic_name, brokers_.topic_id, {index}});
        continue;
      }
      if (entry == session.entries.end()) entry = session.entries.emplace(entry);
      auto& wanted = entry->wanted;
      if (std::exchange(wanted.current_leader_epoch, stated_epoch(operation, index)) != stated_epoch(operation, index))
        entry->reported = {-1};
      wanted.partition = index;
      wanted.fetch_offset = position(operation, index);
      wanted.partition_max_bytes = operation.int32("partition_half_records") * std::int32_t{record_bytes / 2};
      request.topics[0].partitions.push_back(wanted);
    }
  }

  void fetch(const Operation& operation) {
    Session& session = sessions_[target_->id];
    prepare_fetch(operation, session);
    const auto before = set_.snapshot();
    const auto call = send(session.request, session.version);
    change_meanwhile(operation);
    if (!await([&] { return is_fetch_due(session, true); })) return;
    const protocol::FetchResponse& response = call->response;
    session.request.session_id = response.session_id;
    const bool may_evict = run_.settings().flag("one_session_slot");
    if (may_evict && protocol::error_from_wire(response.error_code) == fetch_session_id_not_found)
      return run_.result("evicted");
    run_.expect(response.error_code == 0 && (may_evict || (response.session_id == 0) == (session.request.session_epoch < 0)),
                "fetch-session", "the session is lost");
    ++session.request.session_epoch;
    const auto parts = response.responses.empty() ? std::span<const Fetched>{} : std::span{response.responses[0].partitions};
    // An eviction interrupts a fetch.
    if (before == set_.snapshot() && (!may_evict || response.session_id == 0)) check_fetch(session, response, parts);
    for (const Fetched& data : parts) {
      const auto entry = std::ranges::find(session.entries, data.partition_index,
                                           [](const SessionEntry& one) { return one.wanted.partition; });
      if (!run_.expect(entry != session.entries.end(), "fetch-session", "the response has a forgotten partition")) return;
      entry->reported = {data.error_code != 0 || data.preferred_read_replica >= 0 ? -1 : data.high_watermark,
                         data.last_stable_offset, data.log_start_offset};
      if (!data.records.bytes.empty()) std::rotate(entry, entry + 1, session.entries.end());
    }
  }

  ComponentRun& run_;
  runtime::World& world_;
  Brokers& brokers_;
  ReplicaSet set_;
  std::map<NodeId, Session> sessions_;
  // In the current operation.
  std::int32_t index_ = 0;
  std::int32_t step_ = 0;
  Machine* target_ = nullptr;
  Instant sent_at_{};
  std::optional<Instant> received_at_;
};

std::vector<OperationKind> replica_operations() {
  const Parameter older = number("older", 0, 5, 40);
  const Parameter epoch = word("leader_epoch", {"none", "current", "stale", "future"}, 20);
  const Parameter at = word("at", {"high_watermark", "last_stable", "start", "end", "after_end", "before_start"}, 40);
  const Parameter distance = number("distance", 0, 40);
  const Parameter meanwhile =
      word("meanwhile", {"append", "transact", "resume", "elect", "shrink_isr", "set_min_isr", "reassign"});
  const Parameter its_step = number("meanwhile_step", 0, 2);
  std::vector<OperationKind> kinds{
      {"produce",
       16,
       "send Produce to the broker that is `step` after the leader",
       {number("partitions", 1, 3, 40), number("records", 1, 3), flag("acks_1", 40), flag("retry", 25), older, meanwhile,
        its_step}},
      {"fetch",
       40,
       "send a consumer's Fetch",
       {word("session", {"continue", "open", "none"}, 25), number("partitions", 0, 3), flag("forget", 10), at, distance, epoch,
        older, flag("read_committed"), number("rack", 0, 3, 50), number("min_bytes", 0, 400, 25),
        number("max_records", 0, 6, 40), number("partition_half_records", 1, 20), meanwhile, its_step}},
      {"list_offsets",
       12,
       "send ListOffsets",
       {word("query", {"time", "latest", "earliest", "max_timestamp"}),
        word("reader", {"consumer", "debugging", "replica"}, 20), flag("read_committed"), at, distance, epoch, older}},
      {"epoch_end", 5, "send OffsetForLeaderEpoch", {number("back", 0, 6), epoch}},
      {"delete_records", 2, "send DeleteRecords", {at, distance, meanwhile, its_step}},
      {"append", 6, "append `step` + 1 records"},
      {"transact", 5, "start a transaction, or end the open one"},
      {"elect", 4, "elect the broker that is `step` after the leader, also outside the ISR"},
      {"elect_and_append", 7, "elect it, and append before the followers truncate"},
      {"stall", 6, "hold the responses to that broker's fetchers"},
      {"resume", 3, "release them, or all with `step` 0"},
      {"shrink_isr", 2, "remove that broker from the ISR"},
      {"reassign", 2, "remove or add its replica"},
      {"restart", 1, "shut it down and start it"},
      {"crash", 1, "crash it and start it"},
      {"retention", 1, "run its retention by size"},
      {"set_min_isr", 1, "set min.insync.replicas to `step` + 1"},
      {"throttle", 2, "throttle nothing, leaders or followers, until a follower lags for 5 s"},
      {"fail_expansions", 1, "fail the next `step` + 1 ISR expansions"},
      {"wait", 2, "wait for `step` + 1 seconds"}};
  for (OperationKind& kind : kinds)
    kind.parameters.insert(kind.parameters.begin(),
                           {number("partition", 0, 2, 35), number("step", 0, 2, kind.parameters.empty() ? 0 : 20)});
  kinds.push_back(overlapping_fault_kind());
  return kinds;
}

void run_replicas(ComponentRun& run) {
  const Operation& settings = run.settings();
  raft::ConfigValues values{{"replica.lag.time.max.ms", std::to_string(settings.number("lag_seconds") * 1000)},
                            {"num.replica.fetchers", settings.flag("two_fetchers") ? "2" : "1"},
                            {"replica.fetch.max.bytes", std::to_string(settings.number("fetch_bytes"))},
                            {"replica.fetch.response.max.bytes", std::to_string(2 * settings.number("fetch_bytes"))},
                            {"max.incremental.fetch.session.cache.slots", settings.flag("one_session_slot") ? "1" : "100000"},
                            {"replication.quota.window.num", "2"}};
  if (settings.flag("racks")) values["replica.selector.class"] = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
  SimulatedNode node{run};
  Brokers brokers{run, node.simulation(), node.node(), values};
  node.run([&](runtime::World& world) {
    Client client{run, world, node.simulation(), brokers};
    const Operation* operation = run.next();
    for (; operation != nullptr && operation->name() != "overlap"; operation = run.next()) client.apply(*operation);
    if (operation != nullptr) run_overlapping_faults(run, world, brokers, *operation);
  });
}

}  // namespace
}  // namespace replicas_search

const Component& replicas_component() {
  static const Component component{
      "replicas",
      "three partitions on three brokers: replication, and the responses of the record APIs",
      {"settings",
       1,
       "",
       {number("segment_records", 3, 100), number("fetch_bytes", 70, 4000), number("lag_seconds", 4, 12), flag("racks", 60),
        flag("two_fetchers", 20), flag("one_session_slot", 15)}},
      replicas_search::replica_operations(),
      replicas_search::run_replicas};
  return component;
}

}  // namespace squall::components
