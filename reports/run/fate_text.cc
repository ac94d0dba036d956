#include "reports/run/fate_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "sim/verdict/impact/impact.h"
#include "sim/verdict/injected_faults.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view keep_consuming_fix =
    "keep consuming after an error or a rebalance, and exit if the consuming thread or task ends";
constexpr std::string_view respond_late_fix =
    "respond with 2xx only when the result is stored: wait for the record's acknowledgement, with acks=all, and respond with "
    "5xx if that fails or times out";
constexpr std::string_view retry_call_fix =
    "check the status, and retry after 5xx, 429, a timeout or a connection error; commit or acknowledge the input only after "
    "the call has succeeded";

std::string record_place_text(const RecordPlace& place) {
  using enum RecordPlace::Kind;
  const std::string time = place.at ? " at " + show_time(*place.at) : "";
  if (place.kind == call) return fmt::format("the service {} in an HTTP call{}", place.name, time);
  if (place.kind == partition) return fmt::format("{}/{} offset {}{}", place.name, place.partition, place.offset, time);
  return fmt::format("{} {} {}{}", place.name, place.kind == request ? "request" : "line", place.offset, time);
}

std::string service_names_text(const ServiceNames& services) {
  return services.empty() ? "the program" : fmt::format("{}", fmt::join(services, " or "));
}

std::string_view process_end_verb(ProcessEnd how) {
  constexpr std::array verbs{"was killed", "was stopped", "crashed", "exited"};
  return verbs.at(std::to_underlying(how));
}

// Such as "was killed 2ms later".
std::string process_exit_text(const ProcessExit& exit, Instant after) {
  return fmt::format("{} {}", process_end_verb(exit.how),
                     exit.at > after ? show_rounded(exit.at - after) + " later" : "at once");
}

std::string call_ending_text(const ServiceCall& call) {
  switch (call.end) {
    case ServiceCall::End::responded: return fmt::format("got status {}", call.status);
    case ServiceCall::End::caller_closed:
      return fmt::format("closed the connection after {} without a response", show_rounded(call.ended - call.sent));
    case ServiceCall::End::callee_closed: return "lost the connection before a response";
    case ServiceCall::End::refused: return "could not connect";
    default: return "never got a response";
  }
}

std::vector<TimelineEntry> faults_with_target(std::span<const TimelineEntry> timeline) {
  std::vector<TimelineEntry> hits;
  std::ranges::copy_if(timeline, std::back_inserter(hits), [](const TimelineEntry& one) {
    return one.kind == EntryKind::fault && one.code != EntryCode::no_target;
  });
  return hits;
}

// The distance counts to the fault's whole duration. A fault that begins after `latest` cannot have contributed.
std::string nearest_fault_clause(std::optional<Instant> time, Instant latest, std::span<const TimelineEntry> timeline) {
  const std::vector<TimelineEntry> hits = faults_with_target(timeline);
  std::vector<InjectedFault> faults = injected_faults(hits);
  if (faults.empty()) return "; no fault was injected";
  std::erase_if(faults, [latest](const InjectedFault& one) { return one.at > latest; });
  if (faults.empty()) return "; no fault was injected until then";
  if (!time) return {};
  const InjectedFault& nearest = *std::ranges::min_element(faults, {}, [target = *time](const InjectedFault& one) {
    return std::pair{std::max({Duration{}, one.at - target, target - one.at - one.lasts}), abs(one.at - target)};
  });
  return fmt::format("; the nearest fault, at {}, is {}", show_time(nearest.at), nearest.text());
}

class FateWording {
 public:
  FateWording(const InputFate& fate, std::span<const TimelineEntry> timeline)
      : fate_{fate},
        has_faults_{!faults_with_target(timeline).empty()},
        fault_{nearest_fault_clause(
            fate.critical_at,
            fate.kind >= InputFate::Kind::aborted_copy && fate.next ? fate.next->at.value_or(end_of_time) : end_of_time,
            timeline)} {}

  [[nodiscard]] FateText text() const {
    using enum InputFate::Kind;
    if (fate_.kind == read_uncommitted) return {"the consumer reads uncommitted records", "set isolation.level=read_committed"};
    if (fate_.kind == unknown_input) {
      return {"the result was written, but its input was not recorded",
              "record the input first, as in an outbox; leave out other lines with `where`"};
    }
    FateText text = fate_.kind >= overtaken ? reordered() : fate_.kind >= aborted_copy ? repeated() : missing();
    text.is_guess = text.is_guess || fate_.kind == aborted_copy || fate_.kind == redelivered || fate_.kind == overtaken ||
                    fate_.kind == processed_concurrently;
    if (fate_.kind >= aborted_copy && fate_.kind < overtaken && !fate_.is_next_a_result) {
      text.cause = fmt::format("{} {} the first such input {} times to {}{}; {}",
                               service_names_text(fate_.next_writers.empty() ? fate_.services : fate_.next_writers),
                               fate_.is_next_a_topic ? "wrote" : "sent", fate_.copies, fate_.is_next_a_topic ? "topic " : "",
                               next_.name, text.cause);
      if (fate_.kind != call_repeated || !fate_.last_services.contains(next_.name))
        text.fix += fmt::format("; or let {} skip the ids that it has stored", service_names_text(fate_.last_services));
    } else if (!fate_.is_first_place && fate_.kind != truncated) {
      text.cause = fmt::format("the first such input reached {}; {}", record_place_text(fate_.place), text.cause);
    }
    if (fate_.has_new_idempotency_key) {
      text.cause += "; the second call had another Idempotency-Key";
      text.fix = "derive the Idempotency-Key from the input's id, so that all attempts have the same one";
    }
    const bool is_placed = fate_.kind == diverted || fate_.kind == truncated || fate_.kind == written_after_restart ||
                           fate_.kind == concurrent_calls || fate_.kind >= split;
    if (fate_.next_writers.empty() || is_placed) return text;
    const std::string writer = service_names_text(fate_.next_writers);
    if (fate_.kind < aborted_copy && !fate_.exit && !fate_.next) {
      if (const std::optional<ProcessExit>& exit = fate_.writer_exit) {
        return {
            fmt::format(
                "the first such input reached {}; {}, which writes the next place, {}, and its successor never wrote it",
                record_place_text(fate_.place), exit->replica, process_exit_text(*exit, fate_.place.at.value_or(Instant{}))),
            fmt::format("let {} mark a record as done only after its write is acknowledged", writer)};
      }
      text.cause = fmt::format("{} never wrote it to the next place; before that, {}", writer, text.cause);
      text.fix = fmt::format(
          "let {} mark a record as done only after its write is acknowledged, and retry it otherwise; let {} store it before "
          "it responds or commits",
          writer, service_);
    }
    text.cause += fmt::format("; Squall cannot see how {} hands records to {}, so either may be at fault", service_, writer);
    text.is_guess = true;
    return text;
  }

 private:
  // Such as "app-1 committed offset 2 at 2.0 s".
  [[nodiscard]] std::string step_text() const {
    return fmt::format("{} {} at {}", step_.replica,
                       step_.is_commit ? fmt::format("committed offset {}", step_.offset) : "fetched it", show_time(step_.at));
  }

  // Continues a sentence about what the service did at `at`.
  [[nodiscard]] std::string without_result(Instant at) const {
    if (fate_.was_callee_down)
      return fmt::format(" without a result, while {}, which it calls, was down or starting{}", fate_.omitted_callee, fault_);
    if (fate_.exit) return fmt::format(" and {}, before the result was stored", process_exit_text(*fate_.exit, at));
    return fmt::format(", but no result was stored{}{}", omitted_call(), fault_);
  }

  [[nodiscard]] std::string omitted_call() const {
    if (const std::optional<ServiceCall>& call = fate_.failed_lookup)
      return fmt::format("; meanwhile it called {} and {}", call->callee, call_ending_text(*call));
    return fate_.omitted_callee.empty() ? "" : fmt::format(", and it never called {} for this input", fate_.omitted_callee);
  }

  [[nodiscard]] std::string fix_of_receiver() const {
    return std::string{fate_.was_callee_down || fate_.failed_lookup ? retry_call_fix : respond_late_fix};
  }

  [[nodiscard]] FateText missing() const {
    using enum InputFate::Kind;
    const Instant arrived = fate_.place.at.value_or(Instant{});
    switch (fate_.kind) {
      case truncated:
        return {fmt::format("{} wrote it to {}, and it was lost when that log was truncated",
                            service_names_text(fate_.next_writers.empty() ? fate_.services : fate_.next_writers),
                            record_place_text(next_)),
                "send with acks=all, set min.insync.replicas=2, and turn unclean elections off"};
      case diverted:
        return {fmt::format("{} wrote it to {}, {}", service_, record_place_text(next_),
                            fate_.is_next_read ? "unlike the inputs that have a result" : "which no service read"),
                "process that topic again, or add it to the outcome's `results` if it is a valid end"};
      case line_not_delivered:
        return {fate_.exit ? fmt::format("{} reported it, and {}", fate_.exit->replica, process_exit_text(*fate_.exit, arrived))
                           : "it is listed as an input, but was not delivered" + fault_,
                "report a record as sent only after its acknowledgement, with acks=all; handle delivery errors, and flush "
                "before exiting"};
      case request_not_stored:
        return {fmt::format("{} responded with {}{}", fate_.place.name, fate_.place.ending, without_result(arrived)),
                fix_of_receiver()};
      case call_not_stored: {
        const ServiceCall& call = fate_.calls.back();
        return {fmt::format("{} responded to {} with status {}{}", call.callee, call.caller, call.status,
                            without_result(call.ended)),
                fix_of_receiver()};
      }
      case stub_call_failed:
        return {fmt::format("its last HTTP call ({}) ended with {}, and {} did not repeat it{}", record_place_text(next_),
                            next_.ending, service_, fault_),
                std::string{retry_call_fix}};
      case call_failed: return failed_call();
      case transaction_stuck:
        return {
            fmt::format("its result ({}) is in a transaction that was not committed, and {} committed no later offset{}",
                        record_place_text(next_), service_, fault_),
            "after an error, exit, or abort and seek back; if a call to the client library never returns, update the library "
            "or add a watchdog"};
      case transaction_not_repeated:
        return {
            fmt::format("its result ({}) is in a transaction that was not committed, and {} did not write it again",
                        record_place_text(next_), service_),
            "commit the offsets inside the transaction, and after an abort seek back to the committed offsets or send again"};
      default: return fate_.kind <= share_not_accepted ? missing_in_share_group() : missing_in_partition();
    }
  }

  [[nodiscard]] FateText failed_call() const {
    const ServiceCall& call = fate_.calls.back();
    const std::string attempts = fate_.calls.size() > 1 ? fmt::format(", the last of {} attempts,", fate_.calls.size()) : "";
    const std::string commit =
        step_.is_commit ? fmt::format(", but it committed offset {} at {}", step_.offset, show_time(step_.at)) : "";
    return {fmt::format("{} called {} with it at {}{} and {}; no later call with it arrived{}{}", call.caller, call.callee,
                        show_time(call.sent), attempts, call_ending_text(call), commit, fault_),
            call.end == ServiceCall::End::open ? "give each call a timeout, and retry it" : std::string{retry_call_fix}};
  }

  [[nodiscard]] FateText missing_in_share_group() const {
    constexpr std::int16_t default_delivery_limit = 5;
    if (fate_.kind == InputFate::Kind::share_accepted) {
      return {fmt::format("{} accepted or rejected it at {}{}", step_.replica, show_time(step_.at), without_result(step_.at)),
              "acknowledge a record only after its result is stored; unless share.acknowledgement.mode is explicit, each poll "
              "and commit accepts all records of the last poll"};
    }
    if (fate_.kind == InputFate::Kind::share_not_received)
      return {"the share group never received it",
              "a share group starts at the latest offset, so list it in the application's `share_groups`"};
    return {
        fmt::format("{} got its delivery number {} at {}, and did not accept it{}", step_.replica, step_.delivery_count,
                    show_time(step_.at), fault_),
        std::string{
            step_.delivery_count < default_delivery_limit
                ? keep_consuming_fix
                : "Kafka drops a record at the group's delivery limit; retry in place, instead of releasing it or exiting"}};
  }

  [[nodiscard]] FateText missing_in_partition() const {
    using enum InputFate::Kind;
    switch (fate_.kind) {
      case skipped:
        return {fmt::format("no replica fetched it: at {}, {} was at offset {}, as after an offset reset or a seek",
                            show_time(step_.at), step_.replica, step_.offset),
                "set auto.offset.reset=earliest, commit only the offset after the last processed record, and check retention"};
      case not_fetched:
        return {fmt::format("no replica{} fetched this far in the partition{}", fate_.services.empty() ? "" : " of " + service_,
                            fault_),
                std::string{keep_consuming_fix} + "; subscribe to all partitions, including added ones"};
      case ended_before_result: {
        const bool may_be_removed = !fate_.is_next_a_topic && fate_.is_next_a_result && fate_.place.offset == 0;
        return {
            step_text() + without_result(step_.at) + (may_be_removed ? ", or else the restart removed the stored results" : ""),
            fmt::format(
                "commit an offset only after its result is {}, and turn off auto-commit if work continues after the poll{}",
                fate_.is_next_a_result && !fate_.is_next_a_topic ? "written and flushed" : "acknowledged",
                step_.is_commit ? "" : "; set auto.offset.reset=earliest"),
            may_be_removed};
      }
      case stopped_processing:
        return {step_text() + ", but stopped processing: it has neither a result nor a commit" + fault_,
                std::string{keep_consuming_fix}};
      case committed_without_result:
        return {step_text() + " in a transaction without its result" + fault_,
                "abort the transaction if a send fails, and then seek back to the committed offsets"};
      case dropped:
        return {
            fmt::format("{}, but no result was stored{}, although there was no fault{}", step_text(), omitted_call(),
                        has_faults_ ? " until then" : ""),
            "if the program skips some inputs by design, give the outcome's `inputs` a `where` or `unless`; otherwise check "
            "every write, and flush the results before the commit"};
      default:
        return {
            step_text() + without_result(step_.at),
            std::string{!fate_.omitted_callee.empty() || fate_.failed_lookup ? retry_call_fix
                        : fate_.is_next_a_topic
                            ? "send with acks=all, check every delivery, and do not move past a record whose send has failed"
                            : "flush results before the commit and keep them across restarts; retry a record that fails"}};
    }
  }

  [[nodiscard]] FateText repeated() const {
    using enum InputFate::Kind;
    switch (fate_.kind) {
      case aborted_copy:
        return {fmt::format("an aborted transaction has a copy of this input, which {} may read", service_),
                "set isolation.level=read_committed in " + service_};
      case stub_call_repeated:
        return {fmt::format("its HTTP call was recorded ({}), ended with {}, and was sent again by {}{}",
                            record_place_text(next_), next_.ending, service_, fault_),
                "a call can always be repeated, so send the input's id in the header Idempotency-Key, which the stub honours"};
      case call_repeated: {
        const ServiceCall& first = fate_.calls.front();
        return {
            fmt::format("{} {} at {} and called again, so {} may have acted on both calls{}", first.caller,
                        call_ending_text(first), show_time(std::min(first.ended, fate_.calls.at(1).sent)), next_.name, fault_),
            fmt::format("a call that timed out or failed may have had its effect, so let {} ignore a repeated id", next_.name)};
      }
      case written_again:
        return {fmt::format("{} wrote the result again without a redelivery{}",
                            service_names_text(fate_.next_writers.empty() ? fate_.services : fate_.next_writers), fault_),
                fate_.is_next_a_topic ? "set enable.idempotence=true and leave retries to the client; a send or an HTTP call "
                                        "that timed out may have succeeded"
                                      : "make the write idempotent; if one input has several lines, select one with `where`"};
      case written_after_restart: {
        const ProcessExit exit = fate_.exit.value_or(ProcessExit{});
        return {
            fmt::format("{} wrote it, {} at {}, and its successor wrote it again", exit.replica, process_end_verb(exit.how),
                        show_time(exit.at)),
            "a write can be repeated after any restart, also with idempotence, so give the record an id that stays the same"};
      }
      default: return redelivery();
    }
  }

  [[nodiscard]] FateText redelivery() const {
    const OffsetStep again = fate_.second_step.value_or(OffsetStep{});
    if (fate_.kind == InputFate::Kind::other_group) {
      return {fmt::format(R"({} fetched it in group "{}", and {} in group "{}")", step_.replica, step_.group, again.replica,
                          again.group),
              "each group reads every record, so give all replicas and restarts of the service the same group.id"};
    }
    std::string between =
        step_.replica == again.replica ? "went back after a rebalance or a seek" : "lost the partition in a rebalance";
    if (fate_.kind == InputFate::Kind::redelivered_after_pause) between = "was paused until it lost the partition";
    if (fate_.exit) between = process_exit_text(*fate_.exit, step_.at);
    return {fmt::format("{} and {}; {} fetched it again at {}", step_text(), between, again.replica, show_time(again.at)),
            fate_.is_next_a_topic ? "write the results and the offsets in one Kafka transaction"
                                  : "store each result atomically with its id or offset, and skip inputs that are stored"};
  }

  [[nodiscard]] FateText reordered() const {
    const std::string writer = service_names_text(fate_.next_writers.empty() ? fate_.services : fate_.next_writers);
    if (fate_.kind == InputFate::Kind::keyless) {
      return {fmt::format("{} wrote the records of one key to {} without a common key, so they can go to any partition", writer,
                          next_.name),
              fmt::format("let {} pass each record's key on", writer)};
    }
    if (fate_.kind == InputFate::Kind::split) {
      return {fmt::format("{} wrote the records of one key to different partitions of {}, so their readers get no order",
                          writer, next_.name),
              "send each result with its key, and use a partitioner that depends only on the key"};
    }
    if (fate_.kind == InputFate::Kind::rerouted) {
      return {fmt::format("{} wrote it to {}, and went on with later inputs of its key{}", service_, record_place_text(next_),
                          fault_),
              "retry in place, or send the later records of that key to the retry topic too"};
    }
    if (fate_.kind == InputFate::Kind::concurrent_calls) {
      return {fmt::format("{} called {} with it and with a later input of its key at the same time", writer, next_.name),
              "wait for the response before the next call for that key, and give each key to one worker"};
    }
    if (fate_.kind == InputFate::Kind::overtaken) {
      return {fmt::format(
                  "{} wrote a later input to {} first; a retry, concurrent sends or its own queue may have changed the order{}",
                  writer, next_.name, fault_),
              "set enable.idempotence=true, leave retries to the client, and send the records of a key from one thread"};
    }
    return {
        fmt::format("{} passed a later input on first; concurrent work, a retry or its own queue may have changed the order{}",
                    writer, fault_),
        "give each key to one worker, retry in place, and finish or drop pending work when a partition is revoked"};
  }

  const InputFate& fate_;
  bool has_faults_;
  std::string fault_;
  std::string service_ = service_names_text(fate_.services);
  RecordPlace next_ = fate_.next.value_or(RecordPlace{});
  OffsetStep step_ = fate_.step.value_or(OffsetStep{});
};

FateText delay_activity_text(const InputDelay& delay, const std::string& fault) {
  using enum InputDelay::Kind;
  const std::string service = delay.fetch ? delay.fetch->replica : service_names_text(delay.services);
  const std::string fetched = delay.fetch
                                  ? fmt::format("{} fetched it at {}{}", service, show_time(delay.fetch->at),
                                                delay.fetches > 1 ? fmt::format(", the last of {} fetches", delay.fetches) : "")
                                  : service + " had it";
  const std::string progress = fmt::format("passed on {} from there meanwhile",
                                           delay.passed_on == 0 ? "no other input" : counted(delay.passed_on, "other input"));
  const std::string failure =
      delay.failed_calls > 0 ? fmt::format("{} to {} failed, and ", counted(delay.failed_calls, "call"), delay.callee) : "";
  switch (delay.kind) {
    case open_transaction: {
      const TimedOutTransaction& open = delay.transaction;
      const std::string exit =
          delay.exit ? fmt::format(" {} at {} and", process_end_verb(delay.exit->how), show_time(delay.exit->at)) : "";
      return {fmt::format("{}{} left the transaction of \"{}\" open, until it timed out at {}", open.replica, exit,
                          open.transactional_id, show_time(open.at)),
              "keep transactional.id across restarts, end the transaction on every path, and lower transaction.timeout.ms"};
    }
    case in_calls: {
      if (delay.call_time < delay.length / 2) {
        return {
            fmt::format("{} retried {}: {} of {} failed, and it waited up to {} between two of them{}", service, delay.callee,
                        delay.failed_calls, counted(delay.calls, "call"), show_rounded(delay.longest_backoff), fault),
            "put an upper limit on the backoff, and set a record aside if its call keeps failing"};
      }
      const bool has_hung = delay.longest_call > delay.call_time / 2;
      return {fmt::format("{} spent {} in {} to {}{}{}{}", service, show_rounded(delay.call_time),
                          counted(delay.calls, "HTTP call"), delay.callee,
                          delay.failed_calls > 0 ? fmt::format(", of which {} failed", delay.failed_calls) : "",
                          has_hung && delay.calls > 1 ? "; the longest took " + show_rounded(delay.longest_call) : "", fault),
              has_hung                 ? "give each call a short timeout, and retry it"
              : delay.failed_calls > 1 ? "limit the retries and their backoff, and set a record aside if its call keeps failing"
                                       : "make the calls concurrently or in batches, or cache their results"};
    }
    case after_exit: {
      const ProcessExit exit = delay.exit.value_or(ProcessExit{});
      return {fmt::format("{} {} at {}, and {}", exit.replica, process_end_verb(exit.how), show_time(exit.at), fetched),
              "close the consumer before exiting, and lower session.timeout.ms or use static membership"};
    }
    case after_pause:
      return {fmt::format("{} was paused, and {}", delay.paused_replica, fetched),
              "lower session.timeout.ms, so that another replica takes over"};
    case not_fetched:
      return {
          fmt::format("{}{} did not fetch it for most of that time: {}, and {}{}", failure, service, fetched, progress, fault),
          delay.failed_calls > 0
              ? "shorten the backoff after a failure, and resume a paused partition sooner"
              : "poll within max.poll.interval.ms, resume paused partitions, and check how long the group rebalances"};
    default:
      if (delay.place.kind == RecordPlace::Kind::call) {
        return {fmt::format("{}{}, and {}{}", failure, fetched, progress, fault),
                fmt::format("limit what {} waits for in a call, and give its callers a timeout", service)};
      }
      return {fmt::format("{}{}, and {}{}", failure, fetched, progress, fault),
              delay.passed_on > 0 ? "do less work for each record, or add partitions and replicas"
                                  : "give each wait and retry a limit, and flush a batch after a short time"};
  }
}

}  // namespace

FateText fate_text(const InputFate& fate, std::span<const TimelineEntry> timeline) {
  const FateText text = FateWording{fate, timeline}.text();
  return {printable(text.cause), printable(text.fix), text.is_guess};
}

FateText delay_text(const InputDelay& delay, std::span<const TimelineEntry> timeline) {
  constexpr std::size_t id_size_max = 60;
  const FateText activity = delay_activity_text(
      delay, nearest_fault_clause(delay.place.at, delay.place.at.value_or(Instant{}) + delay.length, timeline));
  return {
      printable(fmt::format("the slowest input, `{}`, took {}; it reached {} and stayed for {}{}: {}",
                            delay.id.substr(0, id_size_max), show_rounded(delay.total), record_place_text(delay.place),
                            show_rounded(delay.length), delay.ends_with_commit ? ", until its commit" : "", activity.cause)),
      activity.fix};
}

}  // namespace squall::scenarios
