#include "reports/run/recovery_text.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "core/base/plural.h"
#include "reports/run/cluster_report.h"
#include "reports/run/json.h"
#include "reports/run/wait_report.h"

namespace squall::scenarios {
namespace {

std::string feedback_loop_text(const FeedbackLoop& loop, const WaitReport& report) {
  using enum FeedbackLoop::Kind;
  switch (loop.kind) {
    case controller_storm:
      return fmt::format("a controller storm: a controller lost its role after a long collection or an exit, {}",
                         counted(loop.steps, "time"));
    case spreading_crash:
      return fmt::format("a spreading crash: {} exited one after another while leaders moved, {} in all",
                         counted(loop.effects, "server"), counted(loop.steps, "time"));
    case crash_loop:
      return fmt::format("a crash loop: {} restarted and exited again, {} in all", counted(loop.effects, "server"),
                         counted(loop.steps, "time"));
    case gc_spiral:
      return fmt::format("a GC spiral: {} came with {}", counted(loop.steps, "long collection"),
                         counted(loop.effects, "leader change"));
    case connection_storm:
      return fmt::format(
          "a connection storm: clients failed while they waited for {}, and their callers added {} retries to {}",
          report.resource_text(loop.resource), loop.steps, counted(loop.effects, "call"));
    case controller_saturation:
      return fmt::format("controller saturation: {} timed out while they waited for {}, and the clients sent more",
                         counted(loop.steps, "admin request"), report.resource_text(loop.resource));
    case probe_loop:
      return fmt::format("a probe loop: the liveness probe stopped a server before it had started, {}{}",
                         counted(loop.steps, "time"),
                         loop.effects == 0 ? "" : fmt::format(", {} of them while it loaded its logs", loop.effects));
    case page_cache:
      return fmt::format("a page-cache spiral: {} missed the page cache, and waited for each other's reads from {}",
                         counted(loop.steps, "workload"), report.resource_text(loop.resource));
  }
  return "";
}

std::string recovery_state_text(const Recovery& recovery) {
  using enum Recovery::State;
  const Instant trigger = recovery.trigger_ended.value_or(Instant{});
  const auto since_trigger = [&](Instant time) {
    if (!recovery.trigger_ended || time <= trigger) return std::string{};
    return fmt::format(", {} after the last fault or burst had ended", show_rounded(time - trigger));
  };
  const std::string_view end = recovery.has_stopped ? "the run stopped" : "run.duration ended";
  switch (recovery.state) {
    case recovered: return "recovered at " + show_moment(recovery.harm_ended) + since_trigger(recovery.harm_ended);
    case unknown:
      return fmt::format("not known: {} at {}, too soon after the last {}", end, show_moment(recovery.load_ended),
                         recovery.is_trigger_recent && recovery.trigger_ended ? "fault or burst" : "harm");
    case lasting:
      return fmt::format("NOT recovered when {}; the harm went on until {}{}", end, show_moment(recovery.harm_ended),
                         since_trigger(recovery.harm_ended));
  }
  return "";
}

}  // namespace

std::string recovery_text(const Recovery& recovery, const WaitReport& report) {
  if (!recovery.loop && !recovery.is_by_load) return "";
  const std::string state = recovery_state_text(recovery);
  if (recovery.loop) return fmt::format("{}. There was {}", state, feedback_loop_text(*recovery.loop, report));
  if (recovery.overloaded)
    return fmt::format("{}. Clients still waited for {}", state, report.resource_text(recovery.overloaded));
  return recovery.state == Recovery::State::lasting ? state + ". No feedback loop was found" : state;
}

Json recovery_json(const Recovery& recovery) {
  constexpr std::array states{"recovered", "unknown", "lasting"};
  constexpr std::array loops{"controller-storm", "spreading-crash",       "crash-loop", "gc-spiral",
                             "connection-storm", "controller-saturation", "page-cache", "probe-loop"};
  return Json::object({{"state", states.at(std::to_underlying(recovery.state))},
                       {"trigger_ended_s", recovery.trigger_ended ? seconds_json(*recovery.trigger_ended) : Json{}},
                       {"harm_ended_s", seconds_json(recovery.harm_ended)},
                       {"load_ended_s", seconds_json(recovery.load_ended)},
                       {"ends_overloaded", static_cast<bool>(recovery.overloaded)},
                       {"loop", recovery.loop ? Json{loops.at(std::to_underlying(recovery.loop->kind))} : Json{}}});
}

}  // namespace squall::scenarios
