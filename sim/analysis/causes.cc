#include "sim/analysis/causes.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "sim/analysis/harm_scope.h"
#include "sim/analysis/settings.h"
#include "sim/runner/runner.h"

namespace squall::scenarios {
namespace {

using CauseKind = HarmCause::Kind;

// A fault may be injected this much before its first effect.
constexpr Duration fault_lead = std::chrono::seconds{1};

bool moves_replicas(FaultKind kind) {
  return kind == FaultKind::reassign || kind == FaultKind::remove_broker || kind == FaultKind::replace_broker;
}

bool has_large_share(const ResourceShares& users, ResourceUser::Kind kind) {
  std::int64_t own = 0;
  std::int64_t total = 0;
  for (const auto& [user, amount] : users) {
    total += amount;
    if (user.kind == kind) own += amount;
  }
  return own > total / 5;
}

// The resource with the most time, and that time. An even load exhausts the same resource on every broker.
std::pair<std::optional<Bottleneck>, Duration> busiest_resource(std::span<const WaitPart> parts, const RunRecord& record) {
  const auto resource_time = [](const WaitPart& part) {
    return !part.obstacles.empty() && part.obstacles.front().first.is_resource() ? part.length : Duration{};
  };
  const WaitPart& longest = *std::ranges::max_element(parts, {}, resource_time);
  if (resource_time(longest) == Duration{}) return {};
  Bottleneck found{longest.obstacles.front().first, longest.users};
  Duration time{};
  std::set<RecordIndex> exhausted;
  for (const WaitPart& part : parts) {
    if (part.obstacles.empty() || part.obstacles.front().first.kind != found.resource.kind) continue;
    time += part.length;
    if (part.length >= longest.length / 5) exhausted.insert(part.obstacles.front().first.node);
  }
  found.other_nodes = exhausted.size() - 1;
  if (found.resource.fault != not_recorded) {
    const FaultKind kind = record.faults[found.resource.fault].kind;
    if (kind == FaultKind::disk_hang || kind == FaultKind::disk_stall) found.users.clear();
  }
  return {found, time};
}

// Servers that failed without a fault explain most of the time, so a fault with a few moments of it is not the cause.
bool is_mostly_after_exits(std::span<const WaitPart> parts) {
  Duration of_exits{};
  Duration of_faults{};
  for (const WaitPart& part : parts) {
    for (const auto& [obstacle, time] : part.obstacles) {
      if (obstacle.fault != not_recorded) {
        of_faults += time;
      } else if (obstacle.exit != not_recorded) {
        of_exits += time;
      }
    }
  }
  return of_exits > total_length(parts) / 2 && of_faults < of_exits / 20;
}

class CauseFinder {
 public:
  CauseFinder(const Plan& plan, const RunResult& result, std::span<const LongWait> waits)
      : plan_{plan}, result_{result}, record_{result.record}, impact_{result.impact}, waits_{waits} {}

  HarmCause find(std::optional<HarmKind> kind) && {
    if (kind) {
      find_for(*kind);
    } else {
      guess_from_faults_before(end_of_time);
    }
    add_shortage();
    return std::move(cause_);
  }

 private:
  void find_for(HarmKind kind) {
    using enum HarmKind;
    if (kind == violation) return find_for_violation();
    if (kind == loss && impact_.records_lost > 0 && !impact_.losses.empty()) return find_for_loss();
    if (kind == skipped && !impact_.skipped.empty()) return find_for_skip(impact_.skipped.front());
    if (kind == expired && !impact_.expired.empty()) {
      if (!has_old_timestamps(impact_.expired.front()) && !measure_totals(expired))
        guess_from_faults_before(impact_.expired.front().at);
      cause_.focus_at = impact_.expired.front().at;
      return;
    }
    if (kind == write_outage || kind == read_outage)
      return find_for_outage(kind == write_outage ? OutageKind::write : OutageKind::read);
    add_exposed_producer(kind);
    if ((kind == failed_sends && has_large_records()) || measure_totals(kind)) return;
    guess_from_faults_before(kind == failed_sends && !impact_.failed_sends.empty() ? impact_.failed_sends.front().end
                                                                                   : end_of_time);
  }

  // Retention by time has deleted records that had existed for far less than that time.
  bool has_old_timestamps(const Expiry& expiry) {
    const std::string topic = EventSubject::of_partition_name(expiry.partition, '/').name;
    const auto declared = std::ranges::find(plan_.topics, topic, &TopicPlan::name);
    if (declared == plan_.topics.end() || declared->is_preloaded() || topic_setting(plan_, topic, "retention.bytes") != "-1")
      return false;
    const auto retention_ms = parse_quantity(topic_setting(plan_, topic, "retention.ms"), Unit::count).value_or(-1);
    const auto jumps_clock = [this](RecordIndex fault) { return record_.faults[fault].kind == FaultKind::clock_jump; };
    std::vector<RecordIndex> jumps = faults_during({}, expiry.at);
    std::erase_if(jumps, std::not_fn(jumps_clock));
    // DeleteRecords and a changed retention delete young records too.
    if (jumps.empty() || retention_ms <= to_ms(expiry.at.time_since_epoch())) return false;
    cause_ = {.kind = CauseKind::old_timestamps, .faults = std::move(jumps), .topic = topic};
    return true;
  }

  bool has_large_records() {
    const ClientErrorCount* const error = main_send_error(impact_);
    if (error == nullptr || error->name != "MESSAGE_TOO_LARGE" || plan_.workloads.empty()) return false;
    cause_.kind = CauseKind::large_records;
    cause_.topic = std::ranges::max_element(plan_.workloads, {}, &WorkloadPlan::record_size_max)->topic;
    return true;
  }

  // It is known only if all producers have the setting, because the counts are not by workload.
  void add_exposed_producer(HarmKind harm) {
    constexpr std::int64_t few_retries_max = 10;
    if (harm != HarmKind::duplicates && (harm != HarmKind::failed_sends || impact_.records_failed == 0)) return;
    const auto kind = harm == HarmKind::duplicates ? ExposedProducer::Kind::not_idempotent : ExposedProducer::Kind::few_retries;
    std::optional<ExposedProducer> first;
    for (const WorkloadPlan& one : plan_.workloads) {
      if (one.kind != WorkloadKind::produce) continue;
      if (harm == HarmKind::duplicates ? one.idempotence || one.fleet > 0 : one.client.retries > few_retries_max) return;
      if (!first) first = {kind, one.index};
    }
    cause_.producer = first;
  }

  // A breached bound has the cause of the harm that it limits.
  void find_for_violation() {
    const Finding& finding = result_.findings.front();
    const std::string_view check = finding.check;
    if (check == "lost_max" && !impact_.losses.empty()) return find_for_loss();
    if (check == "commit_gap_max" && measure_totals(HarmKind::commit_gap)) return;
    if ((check == "lag_max" || check == "expired_max") && measure_totals(HarmKind::lag)) return;
    if (check == "latency_p99_max" && measure_totals(HarmKind::latency)) return;
    if (check == "outage_max" || check == "read_outage_max") {
      const LongWait* const wait = long_wait_of(check == "outage_max" ? OutageKind::write : OutageKind::read);
      if (wait != nullptr && measure_outage(*wait)) return;
    }
    if (check == "stays_available" && is_stalled_by_load(finding.at)) return;
    guess_from_scope(scope_of(finding, result_));
    // A bug may have done its damage long before, and elsewhere.
    const Instant focus = cause_.focus_at;
    guess_from_faults_before(finding.at);
    cause_.focus_at = focus;
    cause_.is_of_check = !check.ends_with("_max");
  }

  // Whether an outage that was still open waited for an overloaded resource.
  bool is_stalled_by_load(Instant at) {
    const auto wait = std::ranges::find_if(waits_, [at](const LongWait& one) { return one.outage.end + fault_lead >= at; });
    if (wait != waits_.end() && measure_outage(*wait) && cause_.kind == CauseKind::overload) return true;
    cause_ = {};
    return false;
  }

  // Retention has overtaken a consumer that lagged.
  void find_for_skip(const Skip& skip) {
    guess_from_scope(scope_of(skip));
    const Instant focus = cause_.focus_at;
    if (skip.cause == SkipCause::out_of_range && !impact_.expired.empty() && !has_old_timestamps(impact_.expired.front()))
      measure_totals(HarmKind::expired);
    cause_.focus_at = focus;
  }

  void find_for_loss() {
    const Loss& worst = *std::ranges::max_element(impact_.losses, {}, &Loss::records);
    const HarmScope scope = scope_of(worst, result_);
    guess_from_scope(scope);
    cause_.is_of_check = true;
    std::vector<RecordIndex> faults = faults_behind_loss(record_, worst);
    if (faults.empty()) faults = faults_on_storage(worst, scope);
    if (!faults.empty()) {
      cause_.loss = worst.cause;
      std::ranges::sort(faults);
      cause_.kind = CauseKind::awaited_faults;
      cause_.faults = std::move(faults);
    }
    const Instant from = cause_.faults.empty() ? scope.from : std::min(scope.from, record_.faults[cause_.faults.front()].begin);
    for (const RecordedEvent* event : events_in(scope, from, result_)) {
      if (event->event_class() != EventClass::election) continue;
      cause_.focus_at = event->at;
      if (event->is_unclean_election() || (worst.cause == LossCause::acks1_truncation && !cause_.election))
        cause_.election = *event;
    }
  }

  // The faults that removed data from the partition's replicas.
  [[nodiscard]] std::vector<RecordIndex> faults_on_storage(const Loss& loss, const HarmScope& scope) const {
    if (loss.cause != LossCause::disk_wipe) return {};
    std::set<RecordIndex> replicas = nodes_in(scope, result_);
    // A follower has no events of its own, but the partition waits for it.
    if (const auto spans = record_.waits.find({WaitSubject::Kind::write, scope.main.name, scope.main.partition});
        spans != record_.waits.end()) {
      for (const WaitSpan& span : spans->second) replicas.insert(span.wait.obstacle.node);
    }
    std::vector<RecordIndex> faults = faults_during(loss.first_acked, loss.at);
    std::erase_if(faults, [&](RecordIndex index) {
      const RecordedFault& fault = record_.faults[index];
      const bool removes_data =
          fault.kind == FaultKind::wipe || fault.kind == FaultKind::lose_file || fault.kind == FaultKind::replace_broker;
      return !removes_data || std::ranges::find_first_of(fault.nodes, replicas) == fault.nodes.end();
    });
    return faults;
  }

  [[nodiscard]] const LongWait* long_wait_of(OutageKind kind) const {
    const auto wait = std::ranges::find(waits_, kind, [](const LongWait& one) { return one.outage.kind; });
    return wait == waits_.end() ? nullptr : &*wait;
  }

  void find_for_outage(OutageKind kind) {
    const auto longest = std::ranges::max_element(
        impact_.outages, {}, [kind](const Outage& one) { return one.kind == kind ? one.length() : Duration{}; });
    if (longest == impact_.outages.end() || longest->kind != kind) return guess_from_faults_before(end_of_time);
    // An outage below a second is no long wait.
    const LongWait wait = long_wait_of(kind) != nullptr ? *long_wait_of(kind) : split_outage(plan_, record_, *longest);
    if (measure_outage(wait)) return;
    cause_.faults = faults_during(wait.outage.begin - fault_lead, wait.outage.end);
    cause_.kind = CauseKind::earlier_faults;
    if (cause_.faults.empty()) guess_from_faults_before(wait.outage.end);
  }

  bool measure_outage(const LongWait& wait) {
    cause_.focus_at = wait.outage.begin;
    cause_.focus_subject = EventSubject::of_partition_name(wait.outage.partition, '/');
    return measure(wait.parts, wait.outage.begin, wait.outage.end);
  }

  bool measure_totals(HarmKind kind) {
    using enum HarmKind;
    const bool is_of_reads = kind == lag || kind == commit_gap || kind == expired;
    if (!is_of_reads && kind != failed_sends && kind != duplicates && kind != latency && kind != median_latency) return false;
    Instant from{};
    Instant until = end_of_time;
    if (kind == failed_sends && !impact_.failed_sends.empty()) {
      const FailedSends& largest = *std::ranges::max_element(impact_.failed_sends, {}, &FailedSends::records);
      from = std::max(largest.begin - fault_lead, Instant{});
      until = largest.end;
    }
    WaitSubject::Kind subject = is_of_reads ? WaitSubject::Kind::lag : WaitSubject::Kind::write;
    if (kind == commit_gap && total_length(wait_totals(record_, WaitSubject::Kind::commit, from, until)) >
                                  longest_commit_gap(impact_).value_or(Duration{}) / 2)
      subject = WaitSubject::Kind::commit;
    std::vector<WaitPart> parts = wait_totals(record_, subject, from, until);
    if (!measure(parts, from, until)) return false;
    cause_.totals = std::move(parts);
    cause_.totals_of = subject;
    return true;
  }

  // Returns false, and finds nothing, if most of the time is unexplained.
  bool measure(std::span<const WaitPart> parts, Instant from, Instant until) {
    Duration known{};
    Duration total{};
    for (const WaitPart& part : parts) {
      total += part.length;
      if (part.wait) known += part.length;
    }
    if (known <= total / 2) return false;
    const auto [bottleneck, on_resource] = busiest_resource(parts, record_);
    if (on_resource >= total / 5) cause_.bottleneck = bottleneck;
    cause_.faults = is_mostly_after_exits(parts) ? std::vector<RecordIndex>{} : awaited_faults(parts);
    std::ranges::sort(cause_.faults);
    cause_.focus_at = cause_.faults.empty() ? from : record_.faults[cause_.faults.front()].begin;
    if (bottleneck && bottleneck->resource.fault == not_recorded && on_resource > total / 2) {
      cause_.kind = CauseKind::overload;
      cause_.faults = faults_during(from, until);
      add_origin_of_load();
    } else if (cause_.faults.empty()) {
      cause_.faults = faults_during(from - fault_lead, until);
      if (cause_.faults.empty()) cause_.faults = faults_during({}, until);
      cause_.kind = kind_without_awaited_fault(parts);
      // Requests that kept up until a fault began are not too small.
      if (cause_.kind == CauseKind::small_requests && !cause_.faults.empty()) {
        const Instant first = record_.faults[cause_.faults.front()].begin;
        if (first > Instant{} && first <= from && !was_slow_before(first)) cause_.kind = CauseKind::earlier_faults;
      }
    } else {
      cause_.kind = CauseKind::awaited_faults;
    }
    return true;
  }

  [[nodiscard]] bool was_slow_before(Instant time) const {
    return total_length(wait_totals(record_, WaitSubject::Kind::write, {}, time)) > time.time_since_epoch() / 4;
  }

  // The copies of a reassignment or a catch-up are part of the load, and burst credits part of the capacity.
  void add_origin_of_load() {
    if (!cause_.bottleneck) return;
    Bottleneck& bottleneck = *cause_.bottleneck;
    std::vector<RecordIndex> steps = cause_.faults;
    std::erase_if(steps, [this](RecordIndex fault) { return !moves_replicas(record_.faults[fault].kind); });
    if (!steps.empty() && has_large_share(bottleneck.users, ResourceUser::Kind::reassignment)) {
      cause_.kind = CauseKind::awaited_faults;
      cause_.faults = std::move(steps);
    }
    if (has_large_share(bottleneck.users, ResourceUser::Kind::catch_up)) {
      std::set<RecordIndex> stops;
      for (const auto& [user, amount] : bottleneck.users) {
        if (user.kind == ResourceUser::Kind::catch_up) stops.insert(user.index);
      }
      cause_.kind = CauseKind::awaited_faults;
      cause_.faults = {stops.begin(), stops.end()};
    }
    if (bottleneck.resource.kind != Obstacle::Kind::disk) return;
    const auto server = std::ranges::find(plan_.servers, result_.nodes.at(bottleneck.resource.node), &ServerPlan::name);
    for (const ResourcePeaks& broker : impact_.cluster.resources) {
      if (server == plan_.servers.end() || broker.broker != server->id.value()) continue;
      for (const CreditUse& credits : broker.credits) {
        if (credits.ran_out && !was_slow_before(*credits.ran_out)) bottleneck.credits_ran_out = credits.ran_out;
      }
    }
  }

  CauseKind kind_without_awaited_fault(std::span<const WaitPart> parts) {
    if (std::ranges::any_of(parts, [](const WaitPart& part) { return part.wait.obstacle.exit != not_recorded; }))
      return CauseKind::fatal_error;
    const Awaited longest = std::ranges::max_element(parts, {}, &WaitPart::length)->wait.awaited;
    const auto is_often_evicted = [total = total_length(parts)](const WaitPart& part) {
      return part.wait.awaited == Awaited::evicted_member && part.length > total / 10;
    };
    if (std::ranges::any_of(parts, is_often_evicted)) return CauseKind::long_poll;
    const auto has_lost_locks = [total = total_length(parts)](const WaitPart& part) {
      return part.wait.awaited == Awaited::expired_lock && part.length > total / 10;
    };
    if (std::ranges::any_of(parts, has_lost_locks)) return CauseKind::expired_locks;
    if (longest == Awaited::transaction) return CauseKind::open_transaction;
    if (longest == Awaited::in_flight_limit) return CauseKind::small_requests;
    if (longest == Awaited::application) {
      cause_.skew = lag_skew();
      return CauseKind::consumer_work;
    }
    if (!cause_.faults.empty()) return CauseKind::earlier_faults;
    return longest == Awaited::client ? CauseKind::stopped_client : CauseKind::no_fault;
  }

  [[nodiscard]] std::optional<LagSkew> lag_skew() const {
    if (impact_.partitions.empty()) return std::nullopt;
    const PartitionImpact& top =
        *std::ranges::max_element(impact_.partitions, {}, [](const PartitionImpact& one) { return one.lag.records; });
    const auto topic_of = [](const PartitionImpact& one) { return EventSubject::of_partition_name(one.partition, '/').name; };
    const auto topic = std::ranges::find(plan_.topics, topic_of(top), &TopicPlan::name);
    // The members of a share group can all work on one partition.
    const auto shares = [&](const WorkloadPlan& one) { return one.other_group && one.uses(topic_of(top)); };
    if (std::ranges::any_of(plan_.workloads, shares)) return std::nullopt;
    std::int64_t total = 0;
    for (const PartitionImpact& one : impact_.partitions) total += topic_of(one) == topic_of(top) ? one.load.records : 0;
    if (topic == plan_.topics.end() || 2 * top.load.records * topic->partitions <= 3 * total) return std::nullopt;
    return LagSkew{top.partition, 100 * top.load.records / total, topic->partitions};
  }

  [[nodiscard]] std::vector<RecordIndex> faults_during(Instant from, Instant until) const {
    std::vector<RecordIndex> faults;
    for (RecordIndex index = 0; index < record_.faults.size(); ++index) {
      if (record_.faults[index].begin <= until && record_.faults[index].end >= from) faults.push_back(index);
    }
    return faults;
  }

  // A fault that has slowed no thread, for example because no name matched.
  [[nodiscard]] bool has_slowed_nothing(RecordIndex index) const {
    const RecordedFault& fault = record_.faults[index];
    if (!has_trait(fault.kind, FaultTrait::slows_process) || fault.first_id == 0 || fault.last_id > result_.faults.size())
      return false;
    return std::all_of(result_.faults.begin() + fault.first_id - 1,
                       result_.faults.begin() + std::max(fault.first_id, fault.last_id),
                       [](const FaultEntry& one) { return one.effects == 0; });
  }

  void drop_idle_faults() {
    cause_.has_idle_faults = std::erase_if(cause_.faults, [this](RecordIndex index) { return has_slowed_nothing(index); }) > 0;
  }

  void guess_from_scope(const HarmScope& scope) {
    cause_.faults = faults_in(scope, result_);
    drop_idle_faults();
    cause_.kind = cause_.faults.empty() ? CauseKind::no_fault : CauseKind::earlier_faults;
    cause_.focus_at = cause_.faults.empty() ? scope.until : record_.faults[cause_.faults.back()].begin;
    cause_.focus_subject = scope.main;
  }

  void guess_from_faults_before(Instant time) {
    cause_.faults = faults_during({}, time);
    drop_idle_faults();
    if (cause_.faults.empty()) {
      const bool has_exit = !record_.exits.empty() && record_.exits.front().first <= time;
      cause_.kind = has_exit ? CauseKind::earlier_exit : CauseKind::no_fault;
      return;
    }
    cause_.kind = CauseKind::earlier_faults;
    cause_.focus_at = record_.faults[time == end_of_time ? cause_.faults.front() : cause_.faults.back()].begin;
  }

  [[nodiscard]] bool has_failed_safety() const {
    return cause_.is_of_check && (result_.findings.empty() || result_.findings.front().check != "stays_available");
  }

  // A shortage counts if the cause is the fault that set the limit, or if the server could not go on without any fault.
  void add_shortage() {
    for (const Shortage& shortage : record_.shortages) {
      const bool is_space = shortage.kind == Shortage::Kind::disk_space;
      const auto is_its_limit = [&](RecordIndex index) {
        const RecordedFault& fault = record_.faults[index];
        return fault.kind == (is_space ? FaultKind::disk_capacity : FaultKind::fd_limit) && fault.is_on(shortage.node);
      };
      const RecordIndex exit = record_.last_exit_of(shortage.node);
      const bool has_exited =
          cause_.kind == CauseKind::fatal_error && exit != not_recorded && record_.exits[exit].last >= shortage.at;
      const bool is_only_event =
          !cause_.is_of_check && (cause_.kind == CauseKind::no_fault || (is_space && cause_.kind == CauseKind::earlier_exit));
      // The clients of a server at its own limit see only closed connections and timeouts, which name no resource.
      const bool is_at_own_limit = !is_space && !cause_.bottleneck && !has_failed_safety() &&
                                   std::ranges::none_of(faults_during({}, shortage.at), is_its_limit);
      if (!has_exited && !is_only_event && !is_at_own_limit &&
          (!cause_.is_measured() || std::ranges::none_of(cause_.faults, is_its_limit)))
        continue;
      cause_.shortage = shortage;
      if (is_space && has_exited) cause_.kind = CauseKind::full_disk;
      return;
    }
  }

  const Plan& plan_;
  const RunResult& result_;
  const RunRecord& record_;
  const Impact& impact_;
  std::span<const LongWait> waits_;
  HarmCause cause_;
};

}  // namespace

HarmCause cause_of_harm(std::optional<HarmKind> kind, const Plan& plan, const RunResult& result,
                        std::span<const LongWait> waits) {
  return CauseFinder{plan, result, waits}.find(kind);
}

}  // namespace squall::scenarios
