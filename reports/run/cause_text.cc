#include "reports/run/cause_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/chain/explanations.h"
#include "reports/run/cluster_report.h"
#include "sim/analysis/settings.h"

namespace squall::scenarios {
namespace {

// Describes one or two faults, and only names more.
std::string listed_faults_text(const std::vector<RecordIndex>& faults, const RunResult& result, bool is_guess) {
  constexpr std::size_t names_max = 8;
  constexpr std::size_t described_max = 2;
  constexpr std::size_t width_max = 320;
  std::vector<std::string> texts;
  std::vector<std::string> names;
  for (const ExplanationStep& step : fault_steps(faults, result))
    texts.push_back(fmt::format("at {}, {}", show_moment(step.at), step.text));
  for (const RecordIndex index : faults) {
    const RecordedFault& fault = result.record.faults.at(index);
    const std::string_view kind = fault_info(fault.kind).name;
    // A default name says what the fault is.
    const bool has_default_name = fault.name.starts_with(std::string{kind} + '#') || fault.name.starts_with("swarm#");
    std::string name = has_default_name || fault.is_of_workload ? fault.name : fmt::format("{} ({})", fault.name, kind);
    std::erase(names, name);
    names.push_back(std::move(name));
  }
  if (texts.empty()) return "";
  const std::string_view guess = is_guess ? " (a guess from the timing)" : "";
  if (texts.size() <= described_max) return fmt::format("{}{}", fmt::join(texts, "; "), guess);
  // These have one cause, so they are no alternatives. The first shows what began the series.
  if (std::ranges::all_of(faults, [&](RecordIndex index) { return result.record.faults[index].is_by_load; }))
    return fmt::format("{}; {} more long collections or exits followed{}", texts.front(), texts.size() - 1, guess);
  if (names.size() == 1) return fmt::format("{}; after {}{}", texts.back(), counted(texts.size() - 1, "earlier one"), guess);
  const std::string list =
      fmt::format("{}{}", names.size() > names_max ? fmt::format("{} faults, the latest being ", names.size()) : "",
                  fmt::join(std::span{names}.last(std::min(names.size(), names_max)), ", "));
  return is_guess ? fmt::format("one or more of {}; `squall explain` tests which", without_middle(list, width_max)) : list;
}

// How the faults led to the loss.
std::string loss_clause_of(const HarmCause& cause) {
  if (cause.loss == LossCause::disk_wipe) return "; no replica was left with the records";
  if (cause.loss == LossCause::power_cut) return "; no replica had flushed the records";
  if (!cause.loss || !cause.election) return "";
  return fmt::format("; {} made {} the leader at {}, without the records",
                     cause.loss == LossCause::unclean_election ? "an unclean election" : "an election", cause.election->node,
                     show_moment(cause.election->at));
}

std::string full_disk_text(const HarmCause& cause, const RunResult& result, const Plan& plan) {
  const Shortage shortage = cause.shortage.value_or(Shortage{});
  const auto largest = std::ranges::max_element(shortage.users, {}, [](const auto& one) { return one.second; });
  if (largest == shortage.users.end() || largest->first.kind != ResourceUser::Kind::topic)
    return "the disk of " + result.nodes.at(shortage.node) + " was full";
  const std::string& topic = plan.topics.at(largest->first.index).name;
  return fmt::format("the retention of topic {} (retention.ms = {}, retention.bytes = {}) keeps more than the disk of {} holds",
                     topic, topic_setting(plan, topic, "retention.ms"), topic_setting(plan, topic, "retention.bytes"),
                     result.nodes.at(shortage.node));
}

std::string overload_text(const HarmCause& cause, const RunResult& result, const WaitReport& report) {
  const Bottleneck bottleneck = cause.bottleneck.value_or(Bottleneck{});
  const bool has_others = bottleneck.other_nodes > 0 && bottleneck.resource.kind != Obstacle::Kind::quota;
  return fmt::format(
      "the load exceeded {}{}{}{}{}", report.resource_text(bottleneck.resource),
      has_others ? " and of " + counted(bottleneck.other_nodes, "other node") : "",
      bottleneck.credits_ran_out ? ", after its burst credits ran out at " + show_moment(*bottleneck.credits_ran_out) : "",
      cause.faults.empty() ? "" : "; active meanwhile: ", listed_faults_text(cause.faults, result, false));
}

std::string origin_text(const HarmCause& cause, const Plan& plan, const RunResult& result) {
  using enum HarmCause::Kind;
  const std::string guess = listed_faults_text(cause.faults, result, true);
  const std::string meanwhile = guess.empty() ? "" : "; before it: " + guess;
  switch (cause.kind) {
    case awaited_faults: return listed_faults_text(cause.faults, result, false) + loss_clause_of(cause);
    case overload: return overload_text(cause, result, WaitReport{plan, result});
    case full_disk: return full_disk_text(cause, result, plan);
    case fatal_error: return "a server's fatal error";
    case long_poll: return "the records of one poll take longer than the poll interval" + meanwhile;
    case expired_locks:
      return "the records of one poll take longer than their locks last, so other members get them too" + meanwhile;
    case consumer_work:
      if (!cause.skew) return "the consumer's own work on each record" + meanwhile;
      return fmt::format(
          "a hot partition: {} gets {}% of the records of {} partitions, and only one member of a group can do the work on "
          "them{}",
          cause.skew->partition, cause.skew->percent, cause.skew->partitions, meanwhile);
    case stopped_client: return "a client of the workload was not running";
    case open_transaction: return "a producer left a transaction open" + meanwhile;
    case small_requests:
      return "the producer needs more requests than one connection completes at this round-trip time; larger batches need "
             "fewer" +
             meanwhile;
    case large_records:
      return fmt::format("records are larger than topic {} accepts (max.message.bytes = {}), or than the producer sends",
                         cause.topic, topic_setting(plan, cause.topic, "max.message.bytes"));
    case old_timestamps:
      return fmt::format("by the broker's clock, the records were older than retention.ms = {}, after a jump of a clock: {}",
                         topic_setting(plan, cause.topic, "retention.ms"), listed_faults_text(cause.faults, result, false));
    case earlier_faults: return std::string{guess};
    case earlier_exit: return "a server's fatal error (a guess from the timing)";
    default:
      if (cause.shortage && cause.shortage->kind == Shortage::Kind::descriptors)
        return result.nodes.at(cause.shortage->node) + " had reached its limit of open files (a guess from the timing)";
      if (cause.has_idle_faults || (!result.record.faults.empty() && result.faults_that_hit == 0))
        return "no fault had an effect before it";
      return cause.is_of_check ? "no fault was injected before it"
                               : "the load or the settings: no fault was injected before it";
  }
}

}  // namespace

std::string cause_text(const HarmCause& cause, const Plan& plan, const RunResult& result) {
  std::string text = origin_text(cause, plan, result);
  if (!cause.producer || cause.kind == HarmCause::Kind::large_records) return text;
  const WorkloadPlan& producer = plan.workloads.at(cause.producer->workload);
  if (cause.producer->kind == ExposedProducer::Kind::not_idempotent)
    return fmt::format("{}; \"{}\" sent stored records again, and is not idempotent", text, producer.name);
  return fmt::format("{}; \"{}\" has only retries = {}", text, producer.name, producer.client.retries);
}

std::string bottleneck_text(const HarmCause& cause, const RunResult& result, const WaitReport& report) {
  if (const std::optional<Shortage>& shortage = cause.shortage) {
    return fmt::format("{} ran out of {} at {}; {} used by {}", result.nodes.at(shortage->node),
                       shortage->kind == Shortage::Kind::disk_space ? "disk space" : "file descriptors",
                       show_moment(shortage->at), shortage->kind == Shortage::Kind::disk_space ? "it was" : "they were",
                       report.users_text(shortage->users));
  }
  const std::string users = cause.bottleneck ? report.users_text(cause.bottleneck->users) : "";
  if (!cause.bottleneck || users.empty()) return "";
  const std::string text = fmt::format("{} was used by {}", report.resource_text(cause.bottleneck->resource), users);
  if (!misses_page_cache(cause.bottleneck->users)) return std::string{text};
  return fmt::format("{}; its page cache holds {}", text, show_size(result.record.page_cache_bytes));
}

Json cause_json(const HarmCause& cause, const RunResult& result) {
  constexpr std::array names{"faults",        "overload",       "full-disk",      "fatal-error",      "long-poll",
                             "expired-locks", "consumer-work",  "stopped-client", "open-transaction", "small-requests",
                             "large-records", "old-timestamps", "earlier-faults", "earlier-exit",     "no-fault"};
  static_assert(names.size() == std::to_underlying(HarmCause::Kind::no_fault) + 1U);
  return Json::object(
      {{"kind", names.at(std::to_underlying(cause.kind))},
       {"measured", cause.is_measured()},
       {"faults", Json::array(cause.faults, [&](RecordIndex fault) { return Json{result.record.faults.at(fault).name}; })}});
}

}  // namespace squall::scenarios
