// Broker 0 leads. The model predicts each commit and AlterPartition request, so a late one is a mismatch like an early one.
#include "sim/components/leader/leader_component.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "broker/partition/core/partition_core.h"

namespace squall::components {
namespace leader_search {
namespace {

using broker::BrokerEpoch;
using broker::contains;
using protocol::ErrorCode;

constexpr NodeId self{0};
constexpr std::int32_t followers_max = 3;
constexpr Duration time_step = std::chrono::milliseconds{50};
constexpr broker::ReplicationConfig timers{.lag_max = 8 * time_step, .alter_retry_backoff = time_step};
constexpr Instant long_ago{};

struct Follower {
  broker::FollowerFetch last{};
  Instant fetched_at = long_ago;
  Instant caught_up_at = long_ago;
};

struct Proposal {
  std::vector<NodeId> isr{};  // empty if none is pending
  Instant retry_at = end_of_time;
  Instant uncertain_until = long_ago;
};

class Driver {
 public:
  explicit Driver(ComponentRun& run) : run_{run} {
    for (std::int32_t id = 0; id <= followers_max; ++id) brokers_.push_back({NodeId{id}, BrokerEpoch{10 + id}});
    for (std::int32_t id = 0; id < run.settings().int32("replicas"); ++id) state_.replicas.emplace_back(id);
    state_.in_sync = state_.replicas;
    state_.leader = self;
    compare(change_partition("regain_leadership", self));
  }

  void apply(const Operation& operation) { compare(step(operation)); }

 private:
  broker::LeaderEffects step(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "fetch") return fetch(operation);
    if (name == "respond") return respond(operation);
    if (name == "change_partition") return change_partition(operation.word("change"), NodeId{operation.int32("broker")});
    if (name == "wait") {
      now_ += time_step * operation.number("steps");
      must_send_ = now_ >= proposal_.retry_at;
      return leader().step(now_, broker::Tick{});
    }
    may_commit_ = true;
    if (name == "change_broker") return change_broker(operation);
    if (name == "set_min_isr") {
      min_isr_ = operation.int32("value");
      return core_.step(now_, broker::MinInSyncChanged{min_isr_});
    }
    if (name == "check_isr") {
      std::vector<NodeId> isr = state_.in_sync;
      if (std::erase_if(isr, [&](NodeId id) { return id != self && !is_caught_up(id); }) > 0) propose(std::move(isr));
      run_.expect(!must_send_ || leader().needs_isr_check(), "isr-change", "the leader would skip a check that is due");
      return leader().step(now_, broker::IsrCheck{});
    }
    if (name == "delete_records") {
      log_.log_start = log_.high_watermark;
    } else {
      log_.log_end = log_.log_end + operation.number("records");
      if (!operation.flag("awaits_flush")) log_.policy_end = log_.log_end;
    }
    return leader().step(now_, broker::LocalLogMoved{state_.leader_epoch, log_});
  }

  broker::LeaderEffects fetch(const Operation& operation) {
    constexpr std::array shifts{0, -1, 1};
    const NodeId id{operation.int32("broker")};
    Follower& follower = followers_[id];
    const std::array offsets{log_.log_end, follower.last.leader_end, log_.high_watermark, epoch_start_};
    const Offset offset = std::max(offsets[operation.index("at", offsets.size())] - operation.number("back"), log_.log_start);
    const broker::FollowerFetch request{
        .fetch_offset = offset,
        .log_start = operation.flag("old_log_start") ? Offset{0} : log_.log_start,
        .broker_epoch = BrokerEpoch{standing(id).epoch.value() + shifts[operation.index("broker_epoch", shifts.size())]},
        .leader_end = log_.log_end,
        .leader_start = log_.log_start,
        .awaits_repair = operation.flag("awaits_repair")};
    const LeaderEpoch epoch = state_.leader_epoch + shifts[operation.index("leader_epoch", shifts.size())];
    auto effects = leader().step(now_, broker::ReplicaFetched{epoch, id, request});
    may_commit_ = epoch == state_.leader_epoch && contains(state_.replicas, id) && request.broker_epoch >= standing(id).epoch;
    run_.expect_equal(effects.error == ErrorCode::none, may_commit_, "fetch-error", "the fetch is accepted");
    if (!may_commit_) return effects;
    if (request.broker_epoch != follower.last.broker_epoch && !may_be_in_isr(id)) follower = {};
    if (offset >= follower.last.leader_end) follower.caught_up_at = std::max(follower.caught_up_at, follower.fetched_at);
    follower = {request, now_, offset == log_.log_end ? now_ : follower.caught_up_at};
    if (!may_be_in_isr(id) && is_eligible(id) && offset >= std::max(log_.high_watermark, epoch_start_) && now_ >= expand_at_) {
      std::vector<NodeId> isr = state_.in_sync;
      isr.push_back(id);
      propose(std::move(isr));
    }
    return effects;
  }

  // Only a definite rejection withdraws a proposal. After any other error, an earlier attempt may have succeeded (KAFKA-14144).
  broker::LeaderEffects respond(const Operation& operation) {
    using enum ErrorCode;
    constexpr std::array errors{none,           ineligible_replica,  operation_not_attempted, request_timed_out,
                                not_controller, fenced_leader_epoch, invalid_update_version,  new_leader_elected};
    const ErrorCode error = errors[operation.index("error", errors.size())];
    const bool is_stale = operation.flag("to_previous_request");
    const broker::PartitionEpoch epoch{state_.partition_epoch.value() + 1};
    const broker::AlterPartitionAnswered response{is_stale ? previous_tag_ : tag_, error, state_.leader_epoch, epoch,
                                                  proposal_.isr};
    const bool is_rejection = error == ineligible_replica || error == operation_not_attempted;
    if (is_stale || proposal_.isr.empty()) {
      run_.result("ignored");
    } else if (error == none) {
      state_.in_sync = std::exchange(proposal_, {}).isr;
      state_.partition_epoch = epoch;
      may_commit_ = true;
    } else if (is_rejection && (proposal_.isr.size() < state_.in_sync.size() || now_ >= proposal_.uncertain_until)) {
      proposal_ = {};
      expand_at_ = now_ + timers.alter_retry_backoff;
    } else if (is_rejection || error == request_timed_out || error == not_controller) {
      proposal_.retry_at = now_ + timers.alter_retry_backoff;
      if (!is_rejection) proposal_.uncertain_until = now_ + timers.lag_max;
    }
    return leader().step(now_, response);
  }

  broker::LeaderEffects change_partition(std::string_view change, NodeId id) {
    may_commit_ = published_.partition_epoch == state_.partition_epoch || change != "repeat_previous";
    if (change == "remove_from_isr" || change == "reassign") {
      // Squall: the leader waits for a replica that the controller has removed only after its next fetch.
      if (std::erase(state_.in_sync, id) > 0) followers_[id] = {followers_[id].last};
      if (change == "reassign") followers_[id] = {};
      if (change == "reassign" && std::erase(state_.replicas, id) == 0) state_.replicas.push_back(id);
    } else if (change.ends_with("leadership")) {
      const bool continues = change == "renew_leadership";
      state_.leader_epoch = state_.leader_epoch + (continues ? 1 : 2);
      epoch_start_ = log_.log_end;
      for (const NodeId replica : state_.replicas) {
        const Instant since = contains(state_.in_sync, replica) ? now_ : long_ago;
        followers_[replica] = {continues ? followers_[replica].last : broker::FollowerFetch{}, since, since};
        followers_[replica].last.leader_end = log_.log_end;
      }
    }
    if (!change.starts_with("repeat")) {
      state_.partition_epoch = broker::PartitionEpoch{state_.partition_epoch.value() + 1};
      proposal_ = {};
      expand_at_ = now_;
    }
    if (change != "repeat_previous") published_ = state_;
    return core_.step(now_, {published_, std::make_shared<broker::BrokerDirectory>(brokers_), log_}).leader;
  }

  broker::LeaderEffects change_broker(const Operation& operation) {
    broker::BrokerStanding& changed = standing(NodeId{operation.int32("broker")});
    changed.fenced = operation.word("to") == "fenced";
    changed.shutting_down = operation.word("to") == "shutting_down";
    if (operation.word("to") == "restarted") changed.epoch = BrokerEpoch{changed.epoch.value() + 1};
    expand_at_ = now_;
    return leader().step(now_, broker::BrokersChanged{std::make_shared<broker::BrokerDirectory>(brokers_)});
  }

  void propose(std::vector<NodeId> isr) {
    must_send_ = proposal_.isr.empty();
    if (must_send_) proposal_.isr = std::move(isr);
  }

  void compare_request(const broker::AlterPartitionAsk& request) {
    const bool is_retry = std::exchange(proposal_.retry_at, end_of_time) != end_of_time;
    run_.result("{} an ISR of {}", is_retry ? "retries" : "proposes", request.in_sync.size());
    previous_tag_ = std::exchange(tag_, request.tag);
    run_.expect(std::ranges::equal(request.in_sync, proposal_.isr, {}, &broker::IsrMember::id) &&
                    tag_.leader_epoch == state_.leader_epoch && tag_.partition_epoch == state_.partition_epoch,
                "isr-change", "the request has other members or epochs than the model");
    for (const auto& [id, epoch] : request.in_sync) {
      run_.expect(is_retry || epoch == (id == self ? standing(id).epoch : followers_[id].last.broker_epoch), "isr-change",
                  "the request has a wrong epoch for broker {}", id.value());
    }
  }

  void compare(const broker::LeaderEffects& effects) {
    run_.expect_equal(effects.ask.has_value(), std::exchange(must_send_, false), "isr-change", "AlterPartition is sent");
    if (effects.ask) compare_request(*effects.ask);
    run_.expect(leader().in_sync() == state_.in_sync, "isr", "the leader's ISR is not the last one that it received");
    run_.expect(leader().next_deadline() == proposal_.retry_at, "isr-change", "the retry is due at another time");
    Offset replicated = log_.policy_end;
    Offset deleted = log_.log_start;
    for (const NodeId id : state_.replicas) {
      if (id == self) continue;
      const broker::FollowerFetch& last = followers_[id].last;
      if (may_be_in_isr(id) || (is_caught_up(id) && is_eligible(id))) replicated = std::min(replicated, last.fetch_offset);
      if (!standing(id).fenced) deleted = std::min(deleted, last.log_start);
    }
    const bool has_min_isr = std::ssize(state_.in_sync) >= std::min<std::int64_t>(min_isr_, std::ssize(state_.replicas));
    const Offset before = log_.high_watermark;
    if (std::exchange(may_commit_, false) && has_min_isr && replicated > before) {
      log_.high_watermark = replicated;
      run_.result("committed up to {}", replicated.value());
    }
    const Offset end = log_.high_watermark;
    run_.expect_equal(effects.high_watermark.value_or(before).value(), end.value(), "high-watermark", "the high watermark");
    run_.expect_equal(leader().low_watermark().value(), deleted.value(), "low-watermark", "the low watermark");
    run_.expect((leader().admit_produce(-1) == ErrorCode::none) == has_min_isr && !leader().outcome(end + 1) &&
                    (leader().outcome(end) == ErrorCode::none) == has_min_isr && leader().admit_produce(1) == ErrorCode::none,
                "produce", "a Produce response contradicts the high watermark or min.insync.replicas");
  }

  broker::LeaderState& leader() { return *core_.leader(); }
  broker::BrokerStanding& standing(NodeId id) { return brokers_[static_cast<std::size_t>(id.value())]; }
  [[nodiscard]] bool may_be_in_isr(NodeId id) const { return contains(state_.in_sync, id) || contains(proposal_.isr, id); }
  bool is_caught_up(NodeId id) {
    const Follower& one = followers_[id];
    return !one.last.awaits_repair && (one.last.fetch_offset == log_.log_end || now_ - one.caught_up_at <= timers.lag_max);
  }
  // KIP-841 and KIP-903. Squall also excludes a corrupt log, and one that lies wholly below the leader's.
  bool is_eligible(NodeId id) {
    const broker::FollowerFetch& last = followers_[id].last;
    return !standing(id).fenced && !standing(id).shutting_down && last.broker_epoch == standing(id).epoch &&
           !last.awaits_repair && (last.fetch_offset > last.leader_start || last.fetch_offset == last.log_start);
  }

  ComponentRun& run_;
  broker::PartitionCore core_{self, timers};
  Instant now_{std::chrono::hours{1}};
  std::vector<broker::BrokerStanding> brokers_;
  broker::PartitionRegistration state_;
  broker::PartitionRegistration published_;  // lacks the changes that the leader knows only from responses
  broker::LocalLog log_;
  Offset epoch_start_{0};
  std::int32_t min_isr_ = 1;
  std::map<NodeId, Follower> followers_;
  Proposal proposal_;
  Instant expand_at_ = long_ago;
  broker::AskTag tag_;
  broker::AskTag previous_tag_;
  // In the current operation.
  bool must_send_ = false;
  bool may_commit_ = false;
};

std::vector<OperationKind> operation_table() {
  const Parameter follower = number("broker", 1, followers_max);
  const auto epoch = [](std::string_view name) { return word(name, {"current", "stale", "future"}, 5); };
  return {
      {"append", 15, "appends records", {number("records", 0, 3), flag("awaits_flush", 15)}},
      {"fetch",
       40,
       "handles a follower's fetch",
       {follower, word("at", {"log_end", "previous_log_end", "high_watermark", "epoch_start"}, 35), number("back", 0, 2, 15),
        epoch("leader_epoch"), epoch("broker_epoch"), flag("old_log_start", 15), flag("awaits_repair", 3)}},
      {"respond",
       15,
       "delivers an AlterPartition response",
       {word("error", {"none", "ineligible", "not_attempted", "timeout", "not_controller", "fenced", "version", "new_leader"},
             45),
        flag("to_previous_request", 10)}},
      {"change_partition",
       7,
       "delivers the partition's metadata",
       {word("change", {"remove_from_isr", "reassign", "renew_leadership", "regain_leadership", "repeat", "repeat_previous"}),
        follower}},
      {"change_broker",
       5,
       "delivers a broker's metadata",
       {follower, word("to", {"active", "fenced", "shutting_down", "restarted"})}},
      {"wait", 10, "advances the clock; a follower may lag for 8 steps", {number("steps", 1, 9, 40)}},
      {"check_isr", 8, "looks for lagging followers"},
      {"set_min_isr", 2, "sets min.insync.replicas", {number("value", 1, 4, 40)}},
      {"delete_records", 2, "raises the log start to the high watermark"},
  };
}

void run_operations(ComponentRun& run) {
  Driver driver{run};
  while (const Operation* operation = run.next()) driver.apply(*operation);
}

}  // namespace
}  // namespace leader_search

const Component& leader_component() {
  static const Component component{"leader",
                                   "a partition leader: the high watermark, ISR changes and their retries",
                                   {"settings", 1, "", {number("replicas", 2, leader_search::followers_max + 1)}},
                                   leader_search::operation_table(),
                                   leader_search::run_operations};
  return component;
}

}  // namespace squall::components
