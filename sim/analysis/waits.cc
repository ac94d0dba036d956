#include "sim/analysis/waits.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>
#include <ranges>
#include <span>
#include <utility>

#include "core/base/sort.h"
#include "sim/analysis/settings.h"
#include "sim/runner/runner.h"
#include "sim/scenario/plan/zookeeper_mode.h"
#include "sim/verdict/impact/explain.h"

namespace squall::scenarios {
namespace {

constexpr Duration long_wait_min = std::chrono::seconds{1};
// For round trips, a fetch's wait, and the polling of a target that cannot be inspected.
constexpr Duration wait_slack = std::chrono::milliseconds{600};

// A setting, and the times after its start at which it can end a wait.
struct WaitTimer {
  std::string_view key;
  Duration value;
  Duration earliest;
  Duration latest;
  bool is_broker_session = false;

  [[nodiscard]] bool matches(Duration elapsed) const {
    return value > Duration{} && elapsed >= earliest - std::min(wait_slack, value / 8) && elapsed <= latest + wait_slack;
  }
};

WaitPart wait_part(Instant end, std::string until, const WaitTimer& timer) {
  return {end, std::move(until), std::string{timer.key}, timer.value > Duration{} ? show(timer.value) : ""};
}

struct IsrSize {
  int in_sync = 0;
  int replicas = 0;
};

// From "ISR becomes [1, 3], 2 of 3 replicas". Empty for any other step.
std::optional<IsrSize> isr_size_of(const ExplanationStep& step) {
  const std::string_view text = step.text;
  const std::size_t size_at = text.rfind("], ");
  const std::size_t total_at = text.rfind(" of ");
  if (step.kind != "isr" || !text.starts_with("ISR becomes") || size_at == text.npos || total_at == text.npos)
    return std::nullopt;
  IsrSize size;
  std::from_chars(text.begin() + size_at + 3, text.end(), size.in_sync);
  std::from_chars(text.begin() + total_at + 4, text.end(), size.replicas);
  return size;
}

class WaitSplitter {
 public:
  WaitSplitter(const Plan& plan, const RunResult& result, const std::vector<InjectedFault>& faults, const Outage& outage)
      : plan_{plan},
        result_{result},
        faults_{faults},
        outage_{outage},
        topic_{outage.partition.substr(0, outage.partition.rfind('/'))} {
    std::ranges::replace(log_name_, '/', '-');
    find_suspects();
    for (const WorkloadPlan& one : plan.workloads) {
      const bool has_kind = one.uses(topic_) && (one.kind == WorkloadKind::consume) == is_read();
      if (workload_ == nullptr && (outage.workload.empty() ? has_kind : one.name == outage.workload)) workload_ = &one;
    }
  }

  LongWait split() && {
    add_time_below_min_isr();
    for (const Journal::Entry& entry : result_.journal) {
      if (entry.step.at > outage_.begin && entry.step.at <= outage_.end + wait_slack) add_event(entry);
    }
    if (parts_.empty() || outage_.end - cursor() >= std::max(long_wait_min, outage_.length() / 8)) add_last_parts();
    LongWait wait{outage_, {}, std::move(parts_)};
    for (const InjectedFault* fault : suspects_) wait.faults.push_back({fault->at, "fault", {}, fault->text()});
    return wait;
  }

 private:
  // The faults that were active when the outage began, or else those that ended shortly before. An outage counts from the last
  // response or its first request, which may precede its fault.
  void find_suspects() {
    using namespace std::chrono_literals;
    for (const auto& [after, before] : {std::pair<Duration, Duration>{wait_slack, 1s}, {long_wait_min, 10s}}) {
      for (const InjectedFault& fault : faults_) {
        if (fault.at <= outage_.begin + after && end_of(fault) + before >= outage_.begin) suspects_.push_back(&fault);
      }
      if (!suspects_.empty()) break;
    }
    // A step without a duration, such as a change of a setting, may act much later.
    const auto is_lasting = [this](const InjectedFault& fault) {
      return fault.lasts == Duration{} && fault.at <= outage_.begin;
    };
    for (const InjectedFault& fault : suspects_.empty() ? std::span{faults_} : std::span<const InjectedFault>{}) {
      if (is_lasting(fault)) suspects_.push_back(&fault);
    }
    // A short wait, such as a group's first rebalance, may have been prolonged by a fault.
    for (const InjectedFault& fault : suspects_.empty() ? std::span{faults_} : std::span<const InjectedFault>{}) {
      if (fault.at > outage_.begin && fault.at < outage_.end - outage_.length() / 4) suspects_.push_back(&fault);
    }
    const auto distance = [this](const InjectedFault* fault) { return std::chrono::abs(fault->at - outage_.begin); };
    if (!suspects_.empty()) fault_ = std::ranges::min(suspects_, {}, distance);
  }

  [[nodiscard]] bool is_read() const { return outage_.kind == OutageKind::read; }
  [[nodiscard]] bool needs_followers() const { return !is_read() && (workload_ == nullptr || workload_->acks == "all"); }
  [[nodiscard]] Instant cursor() const { return parts_.empty() ? outage_.begin : parts_.back().end; }
  [[nodiscard]] Duration setting(std::string_view key) const { return server_time_setting(plan_, key); }
  [[nodiscard]] Duration since_fault(Instant at) const { return at - (fault_ != nullptr ? fault_->at : outage_.begin); }

  // The heal ends every fault.
  [[nodiscard]] Instant end_of(const InjectedFault& fault) const {
    const auto heal = std::ranges::find(result_.timeline, EntryCode::healed, &TimelineEntry::code);
    const bool is_healed = heal != result_.timeline.end() && heal->at >= fault.at;
    return is_healed ? std::min(heal->at, fault.at + fault.lasts) : fault.at + fault.lasts;
  }

  [[nodiscard]] std::string_view kind_of(const InjectedFault& fault) const {
    const bool is_listed = fault.first_id > 0 && fault.first_id <= result_.faults.size();
    return is_listed ? std::string_view{result_.faults[fault.first_id - 1].kind} : "";
  }

  // The fault that ended last within `margin` before `at`, and during the outage.
  [[nodiscard]] const InjectedFault* fault_ended_before(Instant at, Duration margin) const {
    const InjectedFault* last = nullptr;
    for (const InjectedFault& fault : faults_) {
      const Instant end = end_of(fault);
      const bool is_near = end > std::max(outage_.begin, fault.at) && end <= at + wait_slack && at - end <= margin;
      if (is_near && (last == nullptr || end > end_of(*last))) last = &fault;
    }
    return last;
  }

  // A migration changes the timers when the quorum takes over, and a rollback changes them again.
  [[nodiscard]] bool has_zookeeper_controller() const {
    for (const TimelineEntry& entry : result_.timeline | std::views::reverse) {
      const bool is_change = entry.code == EntryCode::quorum_takes_over || entry.code == EntryCode::zookeeper_takes_over;
      if (is_change && entry.at <= event_at_) return entry.code == EntryCode::zookeeper_takes_over;
    }
    return in_zookeeper_mode(plan_);
  }

  [[nodiscard]] WaitTimer broker_session() const {
    if (has_zookeeper_controller()) {
      const Duration session = setting("zookeeper.session.timeout.ms");
      return {"zookeeper.session.timeout.ms", session, session * 2 / 3, session + std::chrono::seconds{2}, true};
    }
    const Duration session = setting("broker.session.timeout.ms");
    return {"broker.session.timeout.ms", session, session - setting("broker.heartbeat.interval.ms"), session * 9 / 8, true};
  }

  [[nodiscard]] WaitTimer controller_timer() const {
    if (has_zookeeper_controller()) return broker_session();
    const Duration fetch = setting("controller.quorum.fetch.timeout.ms");
    return {"controller.quorum.fetch.timeout.ms", fetch, fetch / 2,
            2 * (fetch + setting("controller.quorum.election.timeout.ms"))};
  }

  [[nodiscard]] WaitTimer member_session(const GroupPlan& group) const {
    return {group.protocol == "consumer" ? "group.consumer.session.timeout.ms" : "session.timeout.ms", group.session_timeout,
            group.session_timeout - group.heartbeat_interval, group.session_timeout};
  }

  // Adds a part if one of the timers has run since the previous part or the nearest fault, or else since another fault.
  bool add_if_matched(Instant at, std::string_view until, std::initializer_list<WaitTimer> timers) {
    for (const bool is_any_fault : {false, true}) {
      for (const WaitTimer& timer : timers) {
        const auto ran_since = [&](const InjectedFault* fault) {
          return (is_any_fault || fault == fault_) && timer.matches(at - fault->at) &&
                 (!timer.is_broker_session || may_end_session(*fault));
        };
        if (std::ranges::none_of(suspects_, ran_since) && !timer.matches(at - cursor())) continue;
        parts_.push_back(wait_part(std::min(at, outage_.end), std::string{until}, timer));
        return true;
      }
    }
    return false;
  }

  void add_event(const Journal::Entry& entry) {
    const ExplanationStep& step = entry.step;
    event_at_ = step.at;
    const bool is_partition = entry.subject == log_name_ || (!outage_.workload.empty() && step.kind != "rebalance");
    // A change that is seen after the end may have ended the outage, but not if a leader had been elected already.
    if (has_new_leader_ && is_partition && step.at > outage_.end) return;
    has_new_leader_ = has_new_leader_ || (entry.subject == log_name_ && step.kind == "election");
    if (std::min(step.at, outage_.end) - cursor() < listed_outage_min) return;
    if (entry.subject == "cluster" && step.kind == "election") {
      // Partitions keep working without a controller, unless they also need a new leader.
      const bool has_elections = in_zookeeper_mode(plan_) || plan_.first_voters().size() > 1;
      if (has_elections && (!outage_.workload.empty() || is_elected_after(step.at)))
        add_if_matched(step.at, "until a new controller was elected", {controller_timer()});
    } else if (is_partition && (step.kind == "election" || step.kind == "isr")) {
      add_leader_change(step);
    } else if (step.kind == "transaction" && step.text.contains("times out") && is_read()) {
      parts_.push_back({std::min(step.at, outage_.end), "until an open transaction timed out", "transaction.timeout.ms"});
    } else if (step.kind == "rebalance" && is_read()) {
      add_rebalance(entry);
    }
  }

  [[nodiscard]] std::optional<IsrSize> isr_size_at(Instant at) const {
    std::optional<IsrSize> size;
    for (const Journal::Entry& one : result_.journal) {
      const auto changed = one.subject == log_name_ && one.step.at <= at ? isr_size_of(one.step) : std::nullopt;
      if (changed) size = changed;
    }
    return size;
  }

  // If writes stop when the ISR falls below its minimum, they wait for that whatever happens to the leader meanwhile.
  void add_time_below_min_isr() {
    const std::string min_text = topic_setting(plan_, topic_, "min.insync.replicas");
    int min_isr = 1;
    std::from_chars(min_text.data(), min_text.data() + min_text.size(), min_isr);
    const Instant from = outage_.begin + wait_slack;
    const std::optional<IsrSize> first = isr_size_at(from);
    if (!needs_followers() || !first || first->in_sync == 0 || first->in_sync >= std::min(min_isr, first->replicas)) return;
    const auto restored = std::ranges::find_if(result_.journal, [&](const Journal::Entry& one) {
      return one.subject == log_name_ && one.step.at > from && isr_size_of(one.step).value_or(IsrSize{}).in_sync >= min_isr;
    });
    if (restored == result_.journal.end() || restored->step.at > outage_.end + wait_slack) return;
    parts_.push_back(until_enough_replicas());
    parts_.back().end = std::min(restored->step.at, outage_.end);
  }

  [[nodiscard]] bool is_elected_after(Instant from) const {
    return std::ranges::any_of(result_.journal, [&](const Journal::Entry& one) {
      return one.subject == log_name_ && one.step.kind == "election" && one.step.at >= from && one.step.at <= outage_.end;
    });
  }

  // The text of an ISR change lists the members.
  [[nodiscard]] bool is_isr_expansion(const ExplanationStep& step) const {
    auto commas_before = std::ranges::count(step.text, ',');
    for (const Journal::Entry& one : result_.journal) {
      if (&one.step == &step) break;
      if (one.subject == log_name_ && one.step.kind == "isr") commas_before = std::ranges::count(one.step.text, ',');
    }
    return std::ranges::count(step.text, ',') > commas_before;
  }

  // Whether the journal has a matching entry within `margin` of the end of the outage.
  template <class Matches>
  [[nodiscard]] bool has_event_near_end(Duration margin, const Matches& matches) const {
    return std::ranges::any_of(result_.journal, [&](const Journal::Entry& one) {
      return std::chrono::abs(one.step.at - outage_.end) <= margin && matches(one);
    });
  }

  [[nodiscard]] bool lacked_replicas() const {
    constexpr std::string_view error = "NOT_ENOUGH_REPLICAS";
    const auto injects_it = [&](const InjectedFault* fault) { return fault->text().contains(error); };
    return !is_read() && std::ranges::count(result_.impact.errors, error, &ClientErrorCount::name) > 0 &&
           std::ranges::none_of(suspects_, injects_it);
  }

  [[nodiscard]] WaitPart until_enough_replicas() const {
    return {outage_.end, "until enough replicas were back", "min.insync.replicas",
            topic_setting(plan_, topic_, "min.insync.replicas")};
  }

  [[nodiscard]] bool never_recovered() const {
    const auto is_own = [this](const UnrecoveredPartition& one) {
      return one.state != LastingState::under_replicated && fmt::format("{}/{}", one.topic, one.index) == outage_.partition;
    };
    const bool is_last = std::ranges::none_of(result_.impact.outages, [this](const Outage& one) {
      return one.partition == outage_.partition && one.begin >= outage_.end;
    });
    return is_last && std::ranges::any_of(result_.impact.server_loss.partitions, is_own);
  }

  void add_leader_change(const ExplanationStep& step) {
    const bool is_election = step.kind == "election" || std::ranges::any_of(result_.journal, [&](const Journal::Entry& one) {
                               return one.subject == log_name_ && one.step.kind == "election" &&
                                      std::chrono::abs(one.step.at - step.at) < listed_outage_min;
                             });
    const Duration lag = setting("replica.lag.time.max.ms");
    if (!is_election) {
      // Only a write waits for a follower, and it ends when the follower leaves the ISR.
      if (needs_followers() && outage_.end - step.at < long_wait_min && !is_isr_expansion(step)) {
        const bool has_session =
            std::ranges::any_of(suspects_, [this](const InjectedFault* fault) { return may_end_session(*fault); });
        add_if_matched(step.at, "until a follower left the ISR",
                       {has_session ? broker_session() : WaitTimer{}, {"replica.lag.time.max.ms", lag, lag, lag * 3 / 2}});
      }
      return;
    }
    const bool has_one_replica = plan_.replication_of(topic_) == 1;
    if (!has_one_replica && add_if_matched(step.at, "until a new leader was elected", {broker_session()})) return;
    const InjectedFault* const ended = fault_ended_before(step.at, broker_session().latest + long_wait_min);
    if (ended == nullptr || since_fault(step.at) < broker_session().earliest) return;
    const std::string until = "until a replica that could lead was back";
    const Instant end = std::min(step.at, outage_.end);
    if (has_one_replica) return parts_.push_back({end, until, "replication.factor", "1"});
    // With a full ISR, no replica was kept from leading. A target may also report one election twice.
    const std::optional<IsrSize> isr = isr_size_at(step.at - long_wait_min);
    if (!isr || isr->in_sync == isr->replicas) {
      if (parts_.empty() || !parts_.back().until.ends_with("leader was elected"))
        parts_.push_back({end, "until a leader was elected"});
      return;
    }
    if (!parts_.empty() && parts_.back().until == until) parts_.pop_back();
    const bool was_unclean_allowed = topic_setting(plan_, topic_, "unclean.leader.election.enable") == "true";
    parts_.push_back(was_unclean_allowed || has_lost_controllers()
                         ? WaitPart{end, until}
                         : WaitPart{end, until, "unclean.leader.election.enable", "false"});
  }

  [[nodiscard]] bool has_lost_controllers() const { return result_.longest_failover > controller_timer().latest + wait_slack; }

  // A rebalance may only have begun when a consumer, or the only copy of the group's offsets, was back.
  void add_absence(Instant stable) {
    const InjectedFault* const fault = fault_ended_before(stable, (stable - cursor()) / 2);
    if (fault == nullptr || !stops_process(*fault)) return;
    const Instant end = std::min(end_of(*fault), outage_.end);
    if (!fault->text().contains("broker-")) {
      parts_.push_back({end, "until a consumer was back"});
    } else if (plan_.broker_value("offsets.topic.replication.factor") == "1") {
      parts_.push_back(
          {end, "until the only replica of the group's offsets was back", "offsets.topic.replication.factor", "1"});
    }
  }

  // A new coordinator starts every session again, including that of a dead member.
  void add_coordinator_change(Instant stable, const GroupPlan& group) {
    for (const Journal::Entry& one : result_.journal | std::views::reverse) {
      const Instant at = one.step.at;
      if (one.step.kind != "election" || at - cursor() < long_wait_min || at > stable) continue;
      if (std::chrono::abs(stable - at - group.session_timeout) > wait_slack) continue;
      parts_.push_back({at, "until a failover"});
      return parts_.push_back(
          wait_part(std::min(stable, outage_.end), "until a silent member's session had run again", member_session(group)));
    }
  }

  [[nodiscard]] bool stops_process(const InjectedFault& fault) const {
    const std::string_view kind = kind_of(fault);
    return kind == "pause" || kind == "crash" || kind == "power_cut" || kind == "restart" || kind.ends_with("_client");
  }

  // Whether a broker's heartbeats may have stopped.
  [[nodiscard]] bool may_end_session(const InjectedFault& fault) const {
    const std::string text = fault.text();
    const bool has_controller_nodes =
        std::ranges::none_of(plan_.servers, [](const ServerPlan& one) { return one.is_broker && one.is_controller; });
    // The loss of a controller ends no session, because its successor starts each one again.
    if (!text.contains("broker-") && !text.contains("more")) return false;
    return !has_controller_nodes || !text.contains(" and ") || text.contains("controller-") || text.contains("zookeeper-") ||
           text.contains("more");
  }

  void add_rebalance(const Journal::Entry& entry) {
    const ExplanationStep& step = entry.step;
    const Instant end = std::min(step.at, outage_.end);
    const bool has_expired = step.text.ends_with("session-expired");
    const bool has_not_polled = step.text.ends_with("poll-interval-exceeded");
    if (workload_ == nullptr || !workload_->group) {
      if (plan_.outside_clients && has_expired)
        parts_.push_back({end, "until a silent member was evicted", "session.timeout.ms"});
      return;
    }
    const GroupPlan& group = *workload_->group;
    if (entry.subject != group_subject(group.name)) return;
    const WaitTimer poll{"max.poll.interval.ms", group.max_poll_interval, group.max_poll_interval, group.max_poll_interval};
    if (has_expired) {
      parts_.push_back(wait_part(end, "until a silent member was evicted", member_session(group)));
    } else if (has_not_polled) {
      parts_.push_back(wait_part(end, "until a member that did not poll left", poll));
    } else if (step.text.contains("is stable")) {
      add_absence(step.at);
      add_coordinator_change(step.at, group);
      if (end - cursor() < listed_outage_min) return;
      const Duration delay = setting("group.initial.rebalance.delay.ms");
      const WaitTimer initial{"group.initial.rebalance.delay.ms", step.text.starts_with("generation 1 ") ? delay : Duration{},
                              delay, 3 * delay};
      const WaitTimer heartbeat{"heartbeat.interval.ms", group.heartbeat_interval, {}, group.heartbeat_interval};
      // No fault starts the initial delay.
      if (initial.matches(step.at - cursor())) return parts_.push_back(wait_part(end, "until the rebalance ended", initial));
      if (!add_if_matched(step.at, "until the rebalance ended", {heartbeat, member_session(group), poll}))
        parts_.push_back({end, "until the rebalance ended"});
    }
  }

  [[nodiscard]] WaitPart until_fault_ended(const InjectedFault& fault) const {
    const std::string_view kind = kind_of(fault);
    if (end_of(fault) + wait_slack < cursor()) return after_the_fault();
    if (lacked_replicas()) return until_enough_replicas();
    if (has_new_leader_ && workload_ != nullptr && end_of(fault) - cursor() > long_wait_min) {
      // A deposed leader that answers fetches gives a consumer no reason to look for another.
      const bool hits_clients = std::ranges::any_of(fault.texts, [](std::string_view text) { return text.contains("client"); });
      const bool still_answers = is_read() && kind == "partition" && !hits_clients;
      return wait_part(
          outage_.end, "on the old leader until the fault ended",
          still_answers ? WaitTimer{"metadata.max.age.ms", workload_->client.metadata_max_age, {}, {}} : request_timer());
    }
    const bool silences_broker = stops_process(fault) && fault.text().contains("broker-");
    if (silences_broker && plan_.replication_of(topic_) == 1)
      return {outage_.end, "until the only replica was back", "replication.factor", "1"};
    if (silences_broker && !has_new_leader_ && fault.lasts <= broker_session().latest)
      return wait_part(outage_.end, "until the fault ended, too soon for a failover", broker_session());
    return {outage_.end, "until the fault ended"};
  }

  [[nodiscard]] WaitTimer request_timer() const {
    const Duration timeout = workload_->request_timeout;
    return {"request.timeout.ms", timeout, timeout,
            timeout + workload_->retry_backoff_max + workload_->client.reconnect_backoff_max};
  }

  [[nodiscard]] WaitPart last_part() const {
    const Duration backoff =
        workload_ != nullptr ? std::max(workload_->retry_backoff_max, workload_->client.reconnect_backoff_max) : long_wait_min;
    if (never_recovered()) {
      return {outage_.end, "until the run ended, for lack of a replica", "replication.factor",
              std::to_string(plan_.replication_of(topic_))};
    }
    const auto is_expansion = [this](const Journal::Entry& one) {
      return one.subject == log_name_ && one.step.kind == "isr" && is_isr_expansion(one.step);
    };
    if (lacked_replicas() && has_event_near_end(backoff + wait_slack, is_expansion)) return until_enough_replicas();
    if (const InjectedFault* fault = fault_ended_before(outage_.end, wait_slack)) return until_fault_ended(*fault);
    const auto is_shrink = [this](const Journal::Entry& one) {
      return one.subject == log_name_ && one.step.kind == "isr" && !is_isr_expansion(one.step);
    };
    // No timer explains a change of the ISR that was slow to reach the controller.
    if (needs_followers() && !has_new_leader_ && has_event_near_end(wait_slack, is_shrink))
      return {outage_.end, "until a follower left the ISR"};
    if (workload_ != nullptr && request_timer().matches(outage_.length()))
      return wait_part(outage_.end, "until a request timed out", request_timer());
    const auto is_rebalance = [](const Journal::Entry& one) { return one.step.kind == "rebalance"; };
    if (is_read() && !parts_.empty() && has_event_near_end(wait_slack, is_rebalance))
      return {outage_.end, "during a rebalance"};
    if (workload_ != nullptr && !parts_.empty() && outage_.end - cursor() <= 2 * backoff + wait_slack)
      return wait_part(outage_.end, "until the client retried",
                       {"reconnect.backoff.max.ms and retry.backoff.max.ms", backoff, {}, {}});
    // After packets were dropped, TCP's next retransmission may take as long as the fault did.
    if (const InjectedFault* fault = fault_ended_before(outage_.end, std::max(2 * backoff, outage_.length() / 2))) {
      WaitPart part = until_fault_ended(*fault);
      const Instant end = end_of(*fault);
      if (end - cursor() >= long_wait_min && outage_.end - end > std::max(2 * backoff + wait_slack, outage_.length() / 8))
        part.end = end;
      return part;
    }
    if (is_read() && has_event_near_end(long_wait_min + wait_slack, is_rebalance)) return {outage_.end, "during a rebalance"};
    return {outage_.end, "for an unknown reason"};
  }

  void add_last_parts() {
    parts_.push_back(last_part());
    if (cursor() < outage_.end) parts_.push_back(after_the_fault());
  }

  [[nodiscard]] WaitPart after_the_fault() const { return {outage_.end, "more, after the fault had ended"}; }

  const Plan& plan_;
  const RunResult& result_;
  const std::vector<InjectedFault>& faults_;
  const Outage& outage_;
  std::string topic_;
  std::string log_name_ = outage_.partition;  // as the journal writes it
  std::vector<const InjectedFault*> suspects_;
  const InjectedFault* fault_ = nullptr;    // the suspect that began nearest to the outage
  const WorkloadPlan* workload_ = nullptr;  // null for real clients
  Instant event_at_ = outage_.begin;        // of the journal entry that was read last
  bool has_new_leader_ = false;
  std::vector<WaitPart> parts_;
};

std::vector<Outage> longest_separate_outages(std::vector<Outage> outages, std::size_t count_max) {
  stable_sort_by(outages,
                 [](const Outage& one) { return one.kind == OutageKind::write ? -one.length() : -one.length() / 5 * 4; });
  std::vector<Outage> chosen;
  for (const Outage& outage : outages) {
    if (chosen.size() == count_max) break;
    const auto overlaps = [&](const Outage& other) {
      const Duration shared = std::min(outage.end, other.end) - std::max(outage.begin, other.begin);
      return shared > (outage.kind == other.kind ? outage.length() : std::max(outage.length(), other.length())) / 2;
    };
    if (outage.length() >= long_wait_min && std::ranges::none_of(chosen, overlaps)) chosen.push_back(outage);
  }
  return chosen;
}

}  // namespace

std::vector<LongWait> long_waits(const Scenario& scenario, const RunResult& result, std::size_t count_max) {
  const std::vector<Outage> outages = longest_separate_outages(result.impact.outages, count_max);
  if (outages.empty()) return {};
  const Plan plan = make_plan(scenario, result.seed);
  std::vector<InjectedFault> faults = injected_faults(result.timeline);
  std::erase_if(faults, [](const InjectedFault& fault) { return fault.texts.front().ends_with("no matching target"); });
  std::vector<LongWait> waits;
  waits.reserve(outages.size());
  for (const Outage& outage : outages) waits.push_back(WaitSplitter{plan, result, faults, outage}.split());
  return waits;
}

}  // namespace squall::scenarios
